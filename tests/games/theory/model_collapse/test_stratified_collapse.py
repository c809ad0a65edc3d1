"""The laws of collapse under stratified sampling, compared with simulations of real rows."""

from dataclasses import replace
from itertools import product
from typing import Any

import numpy as np
import pytest
from scipy.stats import binom

from nashgossip.games import Bernoulli, Game, PlayerSpec
from nashgossip.games.families import synthetic_data, synthetic_family
from nashgossip.games.families.base import stratified_means
from nashgossip.games.families.discrete import Categorical
from nashgossip.games.gossip import Gossip, Memory
from nashgossip.games.theory import NoClosedFormError, predict_collapse
from nashgossip.games.theory.model_collapse.collapse import collapse_factor
from nashgossip.games.theory.model_collapse.volume import log_volume, predict_log_volume
from nashgossip.runners.engines.local.loop import rounds
from nashgossip.topology import attach_alpha, generate_graph, listening_matrix

STANDARD_ERRORS = 4
STRATIFIED = Gossip(sampling="stratified")


def game_of(graph: str, family: Any, data: Any = None, *, n: int = 10, alpha: float = 0.0, **options: Any) -> Game:
    """Five players with rows of their own, or with the same `data`."""
    weighted = attach_alpha(generate_graph(graph, n=5), alpha)
    rows = synthetic_data(family, 5, 100, np.random.default_rng(3)) if data is None else [data] * 5
    options = {"gossip": STRATIFIED, "samples": n, **options}
    specs = {player: PlayerSpec(family=family, data=own, **options) for player, own in zip(weighted, rows, strict=True)}
    return Game(weighted, specs, anchored=False)


def bits_of(*counts: int) -> tuple[Bernoulli, Any]:
    """100 rows, in which bit k is set `counts[k]` times."""
    family = Bernoulli((len(counts),))
    return family, family.space.batch({"x": np.arange(100)[:, None] < np.array(counts)})


def simulated(game: Game, moves: int, runs: int) -> np.ndarray:
    """The final mean parameters of many runs without real data, `[runs, N, size]`."""
    specs, rng = list(game.specs.values()), np.random.default_rng(0)
    family, n, w = specs[0].family, specs[0].samples, listening_matrix(game.graph)
    assert family is not None
    mu = np.tile([spec.private_mean() for spec in specs], (runs, 1, 1))
    for _ in range(moves):
        if specs[0].stratified:
            mu = w @ stratified_means(family, mu.reshape(-1, family.size), n, rng).reshape(mu.shape)
        else:
            mu = w @ family.sample_mean(mu, n, rng)
    return mu


def assert_mean(samples: np.ndarray, expected: Any, *, also: float = 0.0) -> None:
    """Compares means over the first axis. `also` is the variance of an estimated expectation over that of the means."""
    error = samples.std(axis=0, ddof=1) * np.sqrt((1 + also) / len(samples))
    assert (np.abs(samples.mean(axis=0) - expected) <= STANDARD_ERRORS * error + 1e-12).all()


@pytest.mark.parametrize("graph", ["ring", "star"])
def test_bits_in_one_cell_behave_like_messages_of_one_row(graph: str) -> None:
    predicted = predict_collapse(game_of(graph, *bits_of(3, 47, 65, 98)), 150)
    single = predict_collapse(game_of(graph, *bits_of(30, 70, 50, 80), n=1, gossip=Gossip()), 150)
    assert predicted.exact
    assert predicted.error == pytest.approx(single.error / 10**2)
    fractions = np.array([0.3, 0.7, 0.5, 0.8])
    loss = predicted.variance[0] - predicted.variance[-1]
    assert loss == pytest.approx(np.full(5, (fractions * (1 - fractions)).mean() / 10**2))
    assert (predicted.factor, predicted.half_life) == (1.0, None)


def test_a_stratified_message_of_one_row_is_an_independent_one() -> None:
    stratified, independent = (game_of("ring", Bernoulli((3,)), n=1, gossip=g) for g in (STRATIFIED, Gossip()))
    assert predict_collapse(stratified, 5).factor == predict_collapse(independent, 5).factor < 1


@pytest.mark.parametrize(("graph", "name"), [("ring", "bernoulli"), ("star", "bernoulli"), ("ring", "categorical")])
def test_players_in_different_cells_drift_as_estimated(graph: str, name: str) -> None:
    game = game_of(graph, synthetic_family(name, 8))
    predicted = predict_collapse(game, 15)
    assert not predicted.exact
    squares = (simulated(game, 15, 500) - predicted.level) ** 2
    assert_mean(squares.mean(axis=2), predicted.error[-1], also=500 / 1024)


@pytest.mark.slow
def test_rare_bits_and_categories_survive_as_predicted() -> None:
    family, counts = Categorical(6), [2, 4, 8, 13, 30, 43]  # 8 and 13 straddle a multiple of 1/10
    words = family.space.batch({"x": np.repeat(np.arange(6), counts)})
    for game, expected in (
        (game_of("complete", *bits_of(2, 7, 10, 13)), [0.2, 0.7, 1.0, 1.0]),
        (game_of("star", family, words), [0.2, 0.4, 1 - 0.6 * 0.6, 1 - 0.4 * 0.3, 1.0, 1.0]),
    ):
        assert predict_collapse(game, 60).survival == pytest.approx(np.tile(expected, (5, 1)))
        assert_mean(simulated(game, 60, 300)[:, 0] > 1e-9, expected)


def test_stratification_never_makes_the_loss_of_a_rare_bit_more_likely() -> None:
    """The exact distribution of the counts in the messages of three players with four rows."""
    n, w = 4, listening_matrix(attach_alpha(generate_graph("complete", n=3), 0.0))
    counts = np.array(list(product(range(n + 1), repeat=3)))
    laws = {
        "independent": lambda mu: binom.pmf(counts, n, mu[:, None]).prod(axis=-1),
        "stratified": lambda mu: np.maximum(1 - np.abs(counts - n * mu[:, None]), 0).prod(axis=-1),
    }
    lost = {}
    for name, law in laws.items():
        first, step = law(np.full((1, 3), 0.05))[0], law(counts @ w.T / n)
        lost[name] = np.array([(first @ np.linalg.matrix_power(step, t))[0] for t in range(0, 300, 5)])
    assert (lost["stratified"] < lost["independent"]).all()
    assert 1 - lost["independent"][-1] == pytest.approx(0.05)
    assert 1 - lost["stratified"][-1] == pytest.approx(predict_collapse(game_of("ring", *bits_of(5), n=n), 0).survival)


@pytest.mark.parametrize("name", ["gaussian", "gaussian-diagonal", "gaussian-full"])
def test_gaussians_lose_variance_and_drift_more_slowly_by_a_known_factor(name: str) -> None:
    family = synthetic_family(name, 2)
    game = game_of("star", family, n=2)
    predicted, end = predict_collapse(game, 4), simulated(game, 4, 3000)
    assert predicted.exact
    assert_mean(family.variance(end)[..., :2].mean(axis=2), predicted.variance[-1])
    assert_mean(((end[..., :2] - predicted.level) ** 2).mean(axis=2), predicted.error[-1])
    if name != "gaussian":  # each half of a standard normal has the variance 1 − 2/π
        rows = np.full(5, 2 / (1 - 2 / np.pi))
        assert predicted.factor == pytest.approx(collapse_factor(listening_matrix(game.graph), rows))


@pytest.mark.slow
@pytest.mark.parametrize("gossip", [STRATIFIED, Gossip()])
@pytest.mark.parametrize(("graph", "name"), [("star", "gaussian-diagonal"), ("complete", "gaussian-full")])
def test_the_volume_of_gaussians_falls_as_predicted(graph: str, name: str, gossip: Gossip) -> None:
    family = synthetic_family(name, 3)
    game = game_of(graph, family, family.sample(family.reference, 100, np.random.default_rng(0)), n=20, gossip=gossip)
    predicted = predict_log_volume(game, 30).mean()
    end = log_volume(family, simulated(game, 30, 150)).mean(axis=1)
    assert_mean(end, predicted)
    with pytest.raises(AssertionError):
        assert_mean(end, predict_log_volume(game, 0).mean())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("name", "alpha", "policies"),
    [
        ("bernoulli", 0.0, [replace(STRATIFIED, encoding="compact-16")]),
        ("bernoulli", 0.2, [replace(STRATIFIED, memory=3), Gossip(memory="accumulate"), STRATIFIED]),
        ("gaussian", 0.1, [replace(STRATIFIED, memory=Memory(budget=25), encoding="compact")]),
    ],
)
def test_played_games_have_the_predicted_noise(name: str, alpha: float, policies: list[Gossip]) -> None:
    game = game_of("ring", synthetic_family(name, 500), alpha=alpha)
    specs = {p: replace(spec, gossip=policies[p % len(policies)]) for p, spec in game.specs.items()}
    game = Game(game.graph, specs, anchored=False)
    predicted = predict_collapse(game, 12)
    *_, last = rounds(game, seed=0, moves=12, every=12)
    squares = ((last.means - predicted.level) ** 2).mean(axis=0)
    assert_mean(squares, predicted.error[-1].mean(), also=0.0 if predicted.exact else 1 / 64)


@pytest.mark.parametrize(
    ("name", "gossip", "message"),
    [
        ("poisson", STRATIFIED, "the moments of Poisson players with stratified messages do not close"),
        ("bernoulli", replace(STRATIFIED, memory=Memory(budget=20)), "not predicted with a memory budget or a stream"),
        ("gaussian", Gossip(encoding="compact-16"), "the encoding rounds real values"),
    ],
)
def test_games_without_a_law_are_refused(name: str, gossip: Gossip, message: str) -> None:
    with pytest.raises(NoClosedFormError, match=message):
        predict_collapse(game_of("ring", synthetic_family(name, 2), gossip=gossip), 1)


def test_the_volume_is_refused_for_other_families_and_with_real_data() -> None:
    with pytest.raises(NoClosedFormError, match="the family is bernoulli, expected gaussian-diagonal or gaussian-full"):
        predict_log_volume(game_of("ring", Bernoulli((2,))), 1)
    with pytest.raises(NoClosedFormError, match="connected players without real data, memory or damping"):
        predict_log_volume(game_of("ring", synthetic_family("gaussian-full", 2), alpha=0.1), 1)
