"""Experiments whose graph depends on the players' training rows."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Gaussian, PlayerSpec, Privacy, Space, Variable
from nashgossip.games.specs.lean import without_rows
from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.sections.topology.graph_inputs import class_shares, feature_means
from nashgossip.topology import trust
from nashgossip.topology._support import names

from .....summaries import build_lean_game

CLIQUES = "topology={generator: d_cliques, arguments: {n: 20, size: 10}}"
NEAREST = "topology={generator: nearest_neighbours, arguments: {n: 20, k: 1}}"
ONE_CLASS = ["runner=rounds", "data.split.options.classes_per_player=1"]
BLACK_BOX = "model={kind: naive-bayes}"


def own_class(game, player):
    return int(game.specs[player].data["label"][0])


@pytest.mark.parametrize("model", [[], [BLACK_BOX]])
def test_cliques_mix_the_classes_and_nearest_neighbours_share_them(model):
    cliques, nearest = (build_game(load_experiment("digits", [*ONE_CLASS, *model, one])) for one in (CLIQUES, NEAREST))
    for clique in nx.utils.groups(dict(cliques.graph.nodes(data="clique"))).values():
        assert len({own_class(cliques, player) for player in clique}) == 10
    edges = [(j, i) for j, i in nearest.graph.edges if i != j]
    assert len(edges) == 20
    assert all(own_class(nearest, j) == own_class(nearest, i) for j, i in edges)


@pytest.mark.slow
@pytest.mark.parametrize("topology", [CLIQUES, NEAREST])
def test_summaries_of_released_statistics_give_the_same_graph(topology):
    settings = [topology, "model.family=class-conditional-bernoulli"]
    plan = load_experiment("private", ["privacy.secret=false", *settings])
    graph = build_game(plan).graph
    assert set(build_lean_game(load_experiment(plan, ["data.where=players", "play.runner=ray"])).graph.edges) == set(
        graph.edges
    )
    assert set(build_game(load_experiment("private", [*settings, "budget=none"])).graph.edges) != set(graph.edges)


def test_public_values_replace_the_data():
    topology = "topology={generator: nearest_neighbours, arguments: {feature_means: [[0], [5], [1]], k: 1}}"
    graph = build_game(load_experiment("ring", [topology])).graph
    assert {(j, i) for j, i in graph.edges if i != j} == {(2, 0), (2, 1), (0, 2)}


def by_first_feature(feature_means, keep=None):
    """A user's generator: a path in the order of the first feature."""
    graph = nx.empty_graph(len(feature_means[:keep]))
    nx.add_path(graph, np.argsort(feature_means[:keep, 0]).tolist())
    return graph


def test_a_users_generator_gets_the_data(monkeypatch):
    topology = f"topology={{generator: '{__name__}:by_first_feature', arguments: {{n: 5}}}}"
    monkeypatch.setattr(names, "_TRUSTED", [])
    trust(__name__)
    game = build_game(load_experiment("ring", [topology]))
    with pytest.raises(ExperimentError, match="made the players 0, 1, expected 0 to 4 in this order"):
        build_game(load_experiment("ring", [topology, "topology.arguments.keep=2"]))
    order = sorted(game.players, key=lambda player: game.specs[player].private_mean()[0])
    assert nx.shortest_path(game.graph, order[0], order[-1]) == order


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ([CLIQUES], "needs the class shares of players 0, .* the rows have no class label"),
        (
            ["topology={generator: d_cliques, arguments: {n: null}}"],
            "arguments.n is None, expected the number of players",
        ),
    ],
)
def test_wrong_experiments_are_refused(settings, message):
    with pytest.raises(ExperimentError, match=message):
        build_game(load_experiment("ring", settings))


def black_box(**values):
    space = Space(tuple(Variable(name, "real") for name in values))
    return PlayerSpec(model=object, space=space, data=space.batch(values))


def test_features_of_black_boxes_are_standardised_over_common_variables():
    specs = {0: black_box(x=[0.0, 0.0], c=[7.0, 7.0], y=[1.0, 2.0]), 1: black_box(x=[100.0, 100.0], c=[7.0, 7.0])}
    assert feature_means(specs) == pytest.approx(np.array([[0, 0], [2, 0]]))


@pytest.mark.parametrize(
    ("summary", "other", "message"),
    [
        (feature_means, replace(black_box(x=[1.0]), privacy=Privacy(1.0, seed=0)), "a privacy budget hides them"),
        (
            class_shares,
            replace(black_box(x=[1.0]), privacy=Privacy(1.0, seed=0), class_shares=np.ones(1)),
            "budget hides",
        ),
        (feature_means, without_rows(black_box(x=[1.0])), "stay with the players; set data.where=driver"),
        (feature_means, black_box(y=[1.0]), "no variable is common to all"),
        (class_shares, replace(black_box(x=[1.0]), class_shares=np.ones(2) / 2), "numbers of classes differ"),
        (feature_means, PlayerSpec(Gaussian((1,))), "there are no training rows"),
    ],
)
def test_data_that_cannot_be_summarised_is_refused(summary, other, message):
    with pytest.raises(ExperimentError, match=message):
        summary({0: replace(black_box(x=[0.0]), class_shares=np.ones(1)), 1: other})
