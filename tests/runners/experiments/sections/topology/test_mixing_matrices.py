"""A mixing matrix gives each site its row, including the diagonal, in whichever form it arrives."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.experiments.files.loading import reloadable_content
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import mixing_matrix

W = np.array([[0.9, 0.1, 0.0], [0.2, 0.6, 0.2], [0.0, 0.7, 0.3]])
SYMMETRIC = np.array([[0.9, 0.1, 0.0], [0.1, 0.7, 0.2], [0.0, 0.2, 0.8]])


def experiment_on(graph, sites=(1, 2, 3), settings=None):
    frame = pd.DataFrame({"x": np.random.default_rng(0).normal(size=30), "site": list(sites) * 10})
    topology = graph if isinstance(graph, dict) else {"file": graph}
    plan = {
        "topology": topology,
        "data": {"source": "table", "file": frame, "player": "site"},
        "model": {"family": "gaussian"},
    }
    return load_experiment({**plan, "play": {"runner": "rounds"}}, settings or {})


def owners(game):
    return [spec.owner for spec in game.specs.values()]


@pytest.mark.parametrize(
    ("graph", "matrix"),
    [
        (W, W),
        (pd.DataFrame(W, columns=[1, 2, 3]), W),
        (nx.from_numpy_array(SYMMETRIC), SYMMETRIC),
        (nx.from_numpy_array(SYMMETRIC.astype(np.float32)), SYMMETRIC),
        (nx.from_numpy_array(W.T, create_using=nx.DiGraph), W),
        (nx.to_pandas_edgelist(nx.from_numpy_array(SYMMETRIC)), SYMMETRIC),
    ],
)
@pytest.mark.filterwarnings("error")
def test_each_site_gets_its_row(graph, matrix):
    game = build_game(experiment_on(graph))
    assert owners(game) == ["1", "2", "3"]
    np.testing.assert_allclose(mixing_matrix(game.graph), matrix, atol=1e-6)


@pytest.mark.parametrize("sites", [(0, 1, 2), (0, 2, 3), (2, 9, 10), (-2, -1, 1), (1, 2, "x"), ("a9", "a10", "b")])
def test_sites_are_in_order_however_they_are_numbered(sites):
    assert owners(build_game(experiment_on(W, [str(site) for site in reversed(sites)]))) == list(map(str, sites))


def test_the_assignment_is_reported():
    assert any("site 1 is node 0, site 2 is node 1" in note for note in prepare(experiment_on(W)).notes)


def test_a_generated_graph_matches_by_number_and_holds_out_the_same_rows():
    ordered = {spec.owner: spec.holdout for spec in build_game(experiment_on(W)).specs.values()}
    game = build_game(experiment_on({"generator": "ring", "arguments": {"n": 3}}))
    assert owners(game) == ["3", "1", "2"]
    assert {spec.owner: spec.holdout for spec in game.specs.values()} == ordered


@pytest.mark.parametrize(
    ("graph", "settings", "remedy"),
    [
        (nx.from_numpy_array(2 * SYMMETRIC), {}, "sum to 1"),
        (2 * W, {}, "sum to 1"),
        (nx.from_numpy_array(W, create_using=nx.DiGraph), {}, "reverse the edges"),
        (nx.from_numpy_array(SYMMETRIC), {"alpha.scheme": "uniform"}, "leave alpha.scheme out"),
    ],
)
def test_other_weighted_self_loops_are_refused_unless_a_self_weight_replaces_them(graph, settings, remedy):
    with pytest.raises(ValueError, match=f"self-loops of player.*{remedy}"):
        build_game(experiment_on(graph, settings=settings))
    game = build_game(experiment_on(graph, settings=settings | {"alpha.self_weight": 0.3}))
    np.testing.assert_allclose(mixing_matrix(game.graph).diagonal(), 0.3)


def test_self_loops_without_weights_get_the_default_self_weight():
    experiment = experiment_on(nx.Graph([(0, 0), (0, 1), (1, 2)]))
    np.testing.assert_allclose(mixing_matrix(build_game(experiment).graph).diagonal(), experiment.alpha.self_weight)


@pytest.mark.parametrize(
    "changes", [lambda G: {"kind": "cycle", "graphs": [G]}, lambda G: {"kind": "files", "files": [[1, G]]}]
)
def test_a_later_graph_keeps_its_self_loops(changes):
    settings = {"changes": changes(nx.from_numpy_array(SYMMETRIC)), "play.runner": "virtual"}
    graphs = prepare(experiment_on(nx.path_graph(3), settings=settings)).engine.traits.graphs
    np.testing.assert_allclose(mixing_matrix(graphs.graphs[-1]), SYMMETRIC)


@pytest.mark.parametrize("in_file", [False, True])
def test_a_given_self_weight_replaces_the_diagonal_even_if_it_is_the_default(in_file):
    unset = experiment_on(nx.from_numpy_array(SYMMETRIC))
    if in_file:
        content = {
            **reloadable_content(unset),
            "topology": {"file": unset.topology.file},
            "alpha": {"self_weight": 0.3},
        }
        experiment = load_experiment(content)
    else:
        experiment = experiment_on(nx.from_numpy_array(SYMMETRIC), settings={"alpha.self_weight": 0.3})
    for one in (experiment, load_experiment(reloadable_content(experiment))):
        np.testing.assert_allclose(np.diag(mixing_matrix(build_game(one).graph)), 0.3)
    stored = load_experiment(reloadable_content(unset))
    np.testing.assert_allclose(mixing_matrix(build_game(stored).graph), SYMMETRIC)
