"""Runs under every kind of schedule stay inside the band that their own moves predict."""

from typing import Any

import numpy as np
import pytest

from nashgossip.games import Bernoulli, Game, Gossip, PlayerSpec, StepSize
from nashgossip.runners import Duration, Link, Network, play
from nashgossip.runners.network.settings import Churn
from nashgossip.topology import GraphSequence, attach_alpha, generate_graph, membership

POISSON = Duration("exponential")
WORLDS: dict[str, tuple[Network, dict[str, Any]]] = {
    "random delay": (Network(compute=POISSON, link=Link(Duration("exponential", 2.0))), {}),
    "reading at the end": (Network(compute=POISSON, link=Link(0.5), read_at="end"), {}),
    "rounds with loss": (Network(link=Link(loss=0.5)), {}),
    "one neighbour": (Network(compute=POISSON), {"gossip": Gossip(fan_out=1)}),
    "fresh batches in turn": (Network(), {"gossip": Gossip(fan_out=1, order="round-robin", fresh=True)}),
    "asking two": (Network(compute=POISSON), {"gossip": Gossip(style="pull", fan_out=2)}),
    "churn": (Network(compute=POISSON, churn=Churn(20.0, 5.0)), {}),
    "stragglers": (Network(compute=Duration("pareto", shape=1.5), speed={0: 0.2}), {}),
    "half steps": (Network(compute=POISSON), {"step": StepSize(0.5)}),
    "falling steps": (Network(compute=POISSON), {"step": StepSize(horizon=10.0)}),
}


def game_of(**options: Any) -> Game:
    graph, family = attach_alpha(generate_graph("scale_free", n=12, m=2, seed=1), 0.3), Bernoulli((40,))
    means = np.random.default_rng(0).uniform(0.05, 0.95, (len(graph), 40))
    specs = {
        player: PlayerSpec(
            family, data=family.sample(mu, 100, np.random.default_rng(k)), samples=50, smoothing=1.0, **options
        )
        for k, (player, mu) in enumerate(zip(graph, means, strict=True))
    }
    return Game(graph, specs)


def inside(outcome: Any) -> float:
    """Share of single moves whose error lies within two standard deviations of the expected one."""
    replay = outcome.prediction.replay
    squares = np.stack([record.errors for record in outcome.trace]) ** 2
    known = ~np.isnan(replay.squares) & (replay.deviations > 0)
    return float((np.abs(squares - replay.squares) < 2 * replay.deviations)[known].mean())


def require_agreement(outcome: Any) -> None:
    found = {comparison.figure: comparison for comparison in outcome.diagnosis.comparisons}
    assert found["floor"].verdict == "agrees", found["floor"].sentence
    assert "rate" not in found or found["rate"].verdict == "agrees", found["rate"].sentence
    assert 0.9 < inside(outcome) < 0.99


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize("world", WORLDS)
def test_a_run_keeps_to_the_band_of_its_own_schedule(world: str) -> None:
    network, options = WORLDS[world]
    require_agreement(play(game_of(**options), "virtual", seed=1, moves=120, network=network))


def changing() -> GraphSequence:
    """Three graphs of the same players."""
    graphs = [attach_alpha(generate_graph("small_world", n=12, k=4, p=0.5, seed=seed), 0.3) for seed in range(3)]
    return GraphSequence((0.0, 40.0, 80.0), tuple(graphs))


@pytest.mark.slow
def test_a_graph_that_changes_is_foretold_too() -> None:
    options = {"network": Network(compute=POISSON), "graphs": changing()}
    require_agreement(play(game_of(), "virtual", seed=1, moves=160, **options))


@pytest.mark.slow
def test_players_who_come_and_go_are_foretold_too() -> None:
    game = game_of()
    graphs = membership(game.graph, [(30.0, 3, "join"), (60.0, 5, "leave"), (60.0, 7, "leave")])
    outcome = play(game, "virtual", seed=1, moves=150, network=Network(compute=POISSON), graphs=graphs)
    require_agreement(outcome)
    replay = outcome.prediction.replay
    assert replay is not None
    away = np.isnan(replay.squares)
    times = np.array([record.time for record in outcome.trace])
    assert away[:, 3].tolist() == (times < 30).tolist()
    assert away[:, [5, 7]].all(axis=1).tolist() == (times >= 60).tolist()
