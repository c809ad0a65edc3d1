"""Design before play: the predicted error, its gradient, the optimised graph, and what is refused."""

from dataclasses import replace
from itertools import combinations, product

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import (
    Bernoulli,
    ClassConditional,
    Defence,
    Game,
    GameError,
    Gaussian,
    Gossip,
    PlayerSpec,
    Privacy,
    StepSize,
    Stream,
    equilibrium,
    optimise_graph,
    predict,
)
from nashgossip.games.privacy import release_noise
from nashgossip.games.theory import Schedule
from nashgossip.games.theory.graph_design.error_model import game_errors
from nashgossip.runners import Playthrough
from nashgossip.topology import attach_alpha, generate_graph, listening_matrix, mixing_matrix, self_weights

ROWS = np.array([30, 30, 30, 300])


def gaussian_game(truth, rows, *, variance=1.0, graph=None, seed=0, **options):
    family, rng = Gaussian(truth.shape[1:], variance=variance), np.random.default_rng(seed)
    specs = [
        PlayerSpec(family, data=family.sample(mean, n, rng), **options) for mean, n in zip(truth, rows, strict=True)
    ]
    graph = nx.complete_graph(len(specs)) if graph is None else graph
    return Game(attach_alpha(graph, 0.3, isolated="alone"), dict(enumerate(specs)))


def normal(players, statistics):
    return np.random.default_rng(1).standard_normal((players, statistics))


def senders(graph, player):
    return {j for j, edge in graph.pred[player].items() if j != player and edge["alpha"] > 0}


def assert_mean_is(values, expected):
    """The mean along the last axis, whose entries are independent, is within three standard errors."""
    error = values.std(axis=-1, ddof=1) / np.sqrt(values.shape[-1])
    assert (np.abs(values.mean(axis=-1) - expected) <= 3 * error).all(), (values.mean(axis=-1), expected, error)


def test_optimum_of_donahue_and_kleinberg():
    design = optimise_graph(
        gaussian_game(np.zeros((4, 1)), ROWS), heterogeneity=1, row_variance=10, message_noise=False
    )
    assert design.errors_alone == pytest.approx(10 / ROWS)
    assert design.errors_before == pytest.approx([0.517, 0.517, 0.517, 0.472], abs=5e-4)
    assert design.errors[:3] == pytest.approx(0.269424, abs=5e-7)
    assert design.errors[3] == pytest.approx(0.0325815, abs=5e-8)
    assert self_weights(design.graph) == pytest.approx(ROWS / 10 / (ROWS / 10 + 0.75), abs=1e-4)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("objective", ["own", "pooled"])
def test_played_error_matches_the_prediction(objective):
    """Each coordinate is an independent game. Messages are short, and smoothing pulls towards a distant prior."""
    truth = 3 + normal(4, 3000)
    game = gaussian_game(truth, ROWS, variance=10.0, samples=4, smoothing=5.0)
    design = optimise_graph(game, objective=objective, heterogeneity=1.0)
    target = truth if objective == "own" else ROWS @ truth / ROWS.sum()
    for graph, predicted in ((design.graph, design.errors), (game.graph, design.errors_before)):
        *_, last = Playthrough(Game(graph, game.specs), "rounds", moves=20)
        assert_mean_is((np.stack([view.mean for view in last.observed.players]) - target) ** 2, predicted)
    assert_mean_is((np.stack([spec.private_mean() for spec in game.specs.values()]) - target) ** 2, design.errors_alone)


def test_short_messages_raise_the_self_weights():
    short, long = (
        optimise_graph(gaussian_game(np.zeros((4, 1)), ROWS, variance=10.0, samples=n), heterogeneity=1.0)
        for n in (2, 1000)
    )
    assert (self_weights(short.graph) > self_weights(long.graph)).all()


@pytest.mark.parametrize("fresh", [False, True])
def test_message_noise_is_the_noise_floor_and_the_gradient_is_exact(fresh):
    options = {"step": StepSize(0.6), "gossip": Gossip(echo=0.2, fresh=fresh), "samples": 5, "smoothing": 2.0}
    game = gaussian_game(normal(5, 3), [5, 10, 20, 40, 80], graph=nx.wheel_graph(5), **options)
    alpha, errors = mixing_matrix(game.graph), game_errors(game, "own", None, None, message_noise=True)
    model = errors.at(alpha)
    floors = predict(game, Schedule("rounds", fresh=fresh)).floors
    assert model.errors(alpha) - errors.without_noise.errors(alpha) == pytest.approx(floors**2)
    direction = normal(5, 5)
    direction -= direction.mean(axis=1, keepdims=True)
    slope = (model.errors(alpha + 1e-6 * direction) - model.errors(alpha - 1e-6 * direction)).sum() / 2e-6
    assert (model.errors_and_gradient(alpha)[1] * direction).sum() == pytest.approx(slope, rel=1e-6)


@pytest.mark.slow
@pytest.mark.parametrize("statistics", [1, 30])
def test_estimated_heterogeneity_does_not_overfit(statistics):
    """The optimised weights are chosen on the same rows as the prediction, and are judged against the true means."""
    rows, excess, gains = np.geomspace(10, 100, 12).astype(int), [], []
    for seed in range(12):
        truth = 0.2 * np.random.default_rng([1, seed]).standard_normal((12, statistics))
        game = gaussian_game(truth, rows, seed=seed, graph=nx.circulant_graph(12, [1, 5]))
        design = optimise_graph(game, message_noise=False)
        actual = ((equilibrium(Game(design.graph, game.specs)) - truth) ** 2).mean()
        excess.append([actual - design.errors.mean(), (1 / rows).mean() - design.errors_alone.mean()])
        gains.append((1 / rows).mean() - actual)
    assert_mean_is(np.transpose(excess), 0.0)
    assert np.mean(gains) > 3 * np.std(gains, ddof=1) / np.sqrt(len(gains))


@pytest.mark.slow
def test_players_choose_their_own_group_within_the_limit():
    game = gaussian_game(normal(2, 60)[np.arange(8) % 2], [20] * 8)
    design = optimise_graph(game, max_neighbours=2)
    for player, weights in enumerate(listening_matrix(design.graph)):
        assert np.count_nonzero(weights) <= 2
        assert weights.argmax() % 2 == player % 2
    assert (design.errors < design.errors_alone).all()


def test_greedy_selection_finds_the_best_edges_of_a_small_game():
    game = gaussian_game(0.2 * normal(3, 20), [10, 30, 90])
    choices = product(*(combinations({0, 1, 2} - {i}, 1) for i in range(3)))
    graphs = [nx.DiGraph([(j, i) for i, (j,) in enumerate(choice)]) for choice in choices]
    best = min(optimise_graph(Game(attach_alpha(graph), game.specs)).errors.mean() for graph in graphs)
    assert optimise_graph(game, max_neighbours=1).errors.mean() == pytest.approx(best)


def test_only_candidates_are_used_and_an_isolated_player_stays_alone():
    graph = nx.path_graph(4, create_using=nx.DiGraph)
    graph.add_node(4)
    game = gaussian_game(np.zeros((5, 2)), [10] * 5, graph=graph)
    before = mixing_matrix(game.graph)
    design = optimise_graph(game, heterogeneity=0.0)
    assert [senders(design.graph, player) for player in range(5)] == [set(), {0}, {1}, {2}, set()]
    assert design.errors[4] == pytest.approx(0.1)
    assert Game(design.graph, game.specs).players == game.players
    assert (mixing_matrix(game.graph) == before).all()


def test_one_row_and_one_class_give_finite_weights():
    family, rng = ClassConditional(3, Bernoulli((4,))), np.random.default_rng(0)
    data = [{"label": [c] * n, "x": rng.integers(2, size=(n, 4))} for c, n in ((0, 1), (0, 40), (1, 1), (2, 5))]
    specs = {k: PlayerSpec(family, data=rows, smoothing=0.01) for k, rows in enumerate(data)}
    design = optimise_graph(Game(attach_alpha(nx.complete_graph(4)), specs))
    assert mixing_matrix(design.graph).sum(axis=1) == pytest.approx(1)
    assert (design.errors > 0).all()
    assert design.errors.mean() < design.errors_alone.mean()
    assert 1 in senders(design.graph, 0)


def test_held_out_rows_are_not_used():
    game = gaussian_game(0.2 * normal(4, 5), ROWS)
    specs = {k: replace(spec, holdout=game.specs[3 - k].data) for k, spec in game.specs.items()}
    with_holdout, without = (mixing_matrix(optimise_graph(one).graph) for one in (Game(game.graph, specs), game))
    assert (with_holdout == without).all()


@pytest.mark.slow
def test_privacy_uses_the_released_statistics_and_their_noise():
    from nashgossip.games.specs.lean import without_rows

    game = gaussian_game(np.zeros((4, 3)), ROWS)
    specs = {k: replace(spec, privacy=Privacy(1.0, clip=5.0, seed=k)) for k, spec in game.specs.items()}
    private, released = Game(game.graph, specs), Game(game.graph, {k: without_rows(spec) for k, spec in specs.items()})
    assert (mixing_matrix(optimise_graph(private).graph) == mixing_matrix(optimise_graph(released).graph)).all()
    noise = np.array([release_noise(spec.family, spec.rows, spec.privacy) for spec in specs.values()])
    assert optimise_graph(private, heterogeneity=1.0).errors_alone == pytest.approx(1 / ROWS + noise**2)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"objective": "mine"}, "objective is 'mine', expected 'own' or 'pooled'"),
        ({"max_neighbours": 0}, "neighbours is 0, expected a whole number of at least 1"),
        ({"max_neighbours": 1.5}, "neighbours is 1.5"),
        ({"heterogeneity": float("nan")}, "heterogeneity is nan, expected a finite variance"),
        ({"row_variance": 0}, "row variance is 0, expected a finite variance > 0"),
    ],
)
def test_wrong_arguments_are_refused(options, message):
    with pytest.raises(ValueError, match=message):
        optimise_graph(gaussian_game(np.zeros((2, 1)), [3, 3]), **options)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"stream": Stream(2)}, "a stream of new rows"),
        ({"defence": Defence(clip=1.0)}, "a weighting rule or a defence"),
        ({"gossip": Gossip(weights="rows")}, "equal weights for all rows"),
        ({"gossip": Gossip(fan_out=1)}, "a fan-out"),
        ({"gossip": Gossip(every=None)}, "a single exchange"),
        ({"commons": True}, "a commons"),
    ],
)
def test_settings_outside_the_prediction_are_refused(options, message):
    with pytest.raises(GameError, match=rf"does not cover {message} \(players 0, 1\)"):
        optimise_graph(gaussian_game(np.zeros((2, 1)), [3, 3], **options))


def test_games_that_cannot_be_optimised_are_refused():
    game = gaussian_game(np.zeros((2, 1)), [3, 3])
    with pytest.raises(GameError, match="301 players, expected at most 300"):
        optimise_graph(Game(attach_alpha(generate_graph("ring", n=301)), dict.fromkeys(range(301), game.specs[0])))
    with pytest.raises(GameError, match="there are no candidates"):
        optimise_graph(Game(attach_alpha(game.graph, 1.0), game.specs))
    specs = {0: game.specs[0], 1: replace(game.specs[1], data=None)}
    with pytest.raises(GameError, match=r"without training rows \(player 1\)"):
        optimise_graph(Game(attach_alpha(game.graph, {0: 0.3, 1: 0.0}), specs))
