"""What memory does to drift, variance and noise: predicted for every kind, and measured in `rounds`."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from nashgossip.games import Game, Gossip, Memory
from nashgossip.games.theory.model_collapse.collapse import predict_collapse
from nashgossip.runners import play
from nashgossip.runners.engines.local.loop import rounds

from .test_collapse import game_of

STANDARD_ERRORS = 4
RUNS, ROUNDS = 8, 25
MEMORIES: dict[str, Any] = {"window": 4, "accumulate": "accumulate", "budget": Memory(budget=50)}


def with_memory(game: Game, *memories: Any) -> Game:
    """The players take the memories in turn."""
    specs = {
        player: replace(game.specs[player], gossip=Gossip(memory=memories[k % len(memories)]))
        for k, player in enumerate(game.players)
    }
    return Game(game.graph, specs, anchored=False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("graph", "family", "alpha", "memory"),
    [
        pytest.param("complete", "gaussian", 0.2, "window", marks=pytest.mark.exhaustive),
        pytest.param("star", "bernoulli", 0.0, "accumulate", marks=pytest.mark.exhaustive),
        pytest.param("odd ring", "poisson", 0.2, "budget", marks=pytest.mark.exhaustive),
        ("complete", "gaussian-diagonal", 0.0, "all kinds"),
    ],
)
def test_noise_and_variance_are_the_predicted_ones(graph: str, family: str, alpha: float, memory: str) -> None:
    kinds = list(MEMORIES.values()) if memory == "all kinds" else [MEMORIES[memory]]
    game = with_memory(game_of(graph, family, alpha, size=180), *kinds)
    predicted = predict_collapse(game, ROUNDS)
    k, law = predicted.level.shape[1], game.specs[game.players[0]].family
    assert law is not None
    noise, variance = [], []
    for seed in range(RUNS):
        *_, last = rounds(game, seed=seed, moves=ROUNDS, every=ROUNDS)
        assert last.means is not None
        noise.append(((last.means[:, :k] - predicted.level) ** 2).mean())
        variance.append(law.variance(last.means)[:, :k].mean())
    for found, expected in ((noise, predicted.error[-1].mean()), (variance, predicted.variance[-1].mean())):
        standard = np.std(found, ddof=1) / np.sqrt(RUNS)
        assert abs(np.mean(found) - expected) < STANDARD_ERRORS * standard + 1e-12


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("runner", "memory"), [("rounds", "window"), ("virtual", "accumulate"), ("rounds", "budget")])
def test_a_replay_knows_the_error_whatever_is_kept(runner: str, memory: str) -> None:
    """The mean square error of 300 independent statistics over the last half of a run, by the moves that were made."""
    game = with_memory(game_of("odd ring", "bernoulli", 0.3, size=300), MEMORIES[memory])
    outcome = play(game, runner, seed=0, moves=40)
    replay = outcome.prediction.replay
    assert replay is not None
    late = np.arange(len(outcome.trace)) >= len(outcome.trace) // 2
    measured = np.mean([record.error_rms**2 for record in outcome.trace.together[len(late) // 2 :]])  # type: ignore[attr-defined]
    expected, standard = replay.mean(late)
    assert standard < np.sqrt(2 / 300) * expected, "that of a single player at a single record"
    assert abs(measured - expected) < STANDARD_ERRORS * standard


def test_who_remembers_more_loses_less() -> None:
    game = game_of("odd ring", "bernoulli", size=5)
    left = [predict_collapse(with_memory(game, m), 200).variance[-1].mean() for m in ("replace", 10, "accumulate")]
    assert left[0] < 0.5 * left[1] < left[1] < left[2]


def test_a_window_of_one_is_no_memory() -> None:
    game = game_of("star", "bernoulli", size=3)
    plain, one = (predict_collapse(with_memory(game, m), 30) for m in ("replace", Memory(budget=10**6)))
    everything = predict_collapse(with_memory(game, "accumulate"), 30)
    assert plain.factor is not None
    assert one.factor is None
    np.testing.assert_allclose(one.error, everything.error, rtol=1e-12)
