"""The order in which a graph lists its nodes and edges changes neither a site's rows nor its random numbers."""

from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners import build_game, load_experiment

TEXTS = ["Aden", "Bern", "clinic 9", "clinic 10", "Eger"]
ROLES = {"label": "y", "player": "site", "progress": False}
SHORT = {"play.moves": 3, "play.samples": 50, "model.personal.kind": None, "play.measure": 0, "after_play": []}
GAUSSIAN = SHORT | {"model.family": "gaussian"}
NETWORK = {"network.compute.kind": "exponential", "network.latency.kind": "exponential", "network.latency.mean": 0.3}
NETWORK |= {"network.loss": 0.3}


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(sites):
    rng = np.random.default_rng(0)
    site = np.arange(len(sites)).repeat(40)
    return pd.DataFrame({"site": np.take(sites, site), "u": rng.normal(site)})


def two_orders(sites, kind=nx.Graph):
    """Returns a ring with a chord twice. The second has its nodes and its edges in reverse order."""
    edges = [*nx.cycle_graph(sites).edges, (sites[0], sites[2])]
    if kind is nx.DiGraph:
        edges.append((sites[4], sites[1]))
    backward = kind()
    backward.add_nodes_from(sites[::-1])
    backward.add_edges_from(edges[::-1])
    return kind(edges), backward


def play(sites, graph, settings=()):
    return ng.run_data(table(sites), player="site", graph=graph, settings=GAUSSIAN | dict(settings), progress=False)


def records(run):
    frame = run.frame("players").sort_values(["time", "player"], ignore_index=True)
    return frame[["time", "player", "moves", "error", "staleness"]]


def rows_by_site(run):
    specs = build_game(run.experiment).specs.values()
    return [(spec.owner, spec.parts[0].digest(), spec.holdout.digest()) for spec in specs]


@pytest.mark.parametrize(
    ("sites", "kind", "settings"),
    [
        (TEXTS, nx.Graph, {"gossip.fan_out": 1}),
        (TEXTS, nx.Graph, NETWORK),
        (TEXTS, nx.DiGraph, NETWORK),
        ([40, 7, 100, 9, 12], nx.Graph, NETWORK),
        (TEXTS, nx.Graph, NETWORK | {"changes": {"kind": "failing-edges"}}),
        pytest.param(TEXTS, nx.Graph, NETWORK | {"play.runner": "ray"}, marks=pytest.mark.slow),
    ],
)
def test_one_graph_in_two_orders_gives_equal_records(sites, kind, settings):
    first, second = (play(sites, graph, settings) for graph in two_orders(sites, kind))
    pd.testing.assert_frame_equal(records(first), records(second))


def test_files_and_lists_of_edges_give_the_records_of_the_generated_graph():
    sites = ["Aden", "Bern", "Cork", "Doha", "Eger"]
    edges = [[i, j] for j, i in nx.cycle_graph(sites).edges][::-1]
    pd.DataFrame(edges, columns=["from", "to"]).to_csv("links.csv", index=False)
    expected = records(play(sites, "ring", NETWORK))
    for graph in ("links.csv", {"generator": "edges", "arguments": {"edges": edges}}):
        pd.testing.assert_frame_equal(records(play(sites, graph, NETWORK)), expected)
    listed = play(sites, "links.csv", NETWORK | {"player_order": "listed"})
    assert not records(listed).equals(expected)


def test_later_graphs_of_a_sequence_are_ordered_too():
    runs = []
    for number, graph in enumerate(two_orders(TEXTS)):
        nx.write_graphml(graph, f"{number}.graphml")
        runs.append(play(TEXTS, "ring", NETWORK | {"changes": {"kind": "files", "files": [[1, f"{number}.graphml"]]}}))
    pd.testing.assert_frame_equal(*map(records, runs))


@pytest.mark.parametrize("sites", [TEXTS, [1, 2, 3, 4, 5], [-2, -1, 0, 1, 10], [0.5, 0.25, 1.5, 1.25, 3.75]])
def test_different_graphs_give_each_site_the_same_rows_and_position(sites):
    graphs = ["ring", nx.star_graph(sites[::-1]), nx.path_graph([3, 1, 4, 0, 2])]
    ring, star, numbered = (rows_by_site(play(sites, graph, {"play.moves": 1})) for graph in graphs)
    assert ring == star == numbered


def test_the_default_model_and_a_fork_give_equal_records():
    rows = table(TEXTS).assign(y=lambda frame: frame.index % 2 == 0)
    runs = []
    for graph, other in (two_orders(TEXTS), two_orders(TEXTS)[::-1]):
        game = ng.start(rows, **ROLES, graph=graph, settings=SHORT | NETWORK).advance(moves=1)
        other.remove_edge(TEXTS[0], TEXTS[1])
        runs.append(game.fork(settings={"topology.file": other}).finish())
    pd.testing.assert_frame_equal(*map(records, runs))
    first, second = (ng.generate(run, "Bern", rows=20).table() for run in runs)
    pd.testing.assert_frame_equal(first, second)


def test_forecasts_studies_and_designs_are_paired():
    graphs = dict(zip(["ring", "same ring"], two_orders(TEXTS), strict=True))
    call = {"player": "site", "settings": GAUSSIAN | NETWORK, "progress": False}
    assert ng.forecast(table(TEXTS), graph=graphs, **call).frame()["pooled_worst"].nunique() == 1
    trials = ng.study_data(table(TEXTS), graph=graphs, jobs=1, **call).frame()
    assert trials.groupby("seed")["equilibrium_error_rms"].nunique().tolist() == [1, 1, 1]
    designs = [ng.design(table(TEXTS), player="site", graph=graph, progress=False) for graph in graphs.values()]
    first, second = (list(design.graph.edges(data="alpha")) for design in designs)
    assert first == second


def test_sites_get_the_same_places_in_a_physical_network():
    Path("latencies.csv").write_text("from,to,latency\na,b,10\nb,c,700\na,c,300\n")
    settings = {"network.sites.file": "latencies.csv", "network.sites.assignment": "even"}
    first, second = (play(TEXTS, graph, NETWORK | settings) for graph in two_orders(TEXTS))
    pd.testing.assert_frame_equal(records(first), records(second))


def test_a_list_by_position_needs_a_choice_of_the_order():
    content = {
        "topology": {"generator": "edges", "arguments": {"edges": [["c", "a"], ["a", "b"]]}},
        "data": {"source": "digits", "train_rows": [10, 20, 30]},
        "model": {"kind": "naive-bayes"},
    }
    with pytest.raises(ValueError, match=r"data\.train_rows.*player_order"):
        build_game(load_experiment(content))
    for order, expected in {"sorted": {"a": 10, "b": 20, "c": 30}, "listed": {"c": 10, "a": 20, "b": 30}}.items():
        game = build_game(load_experiment(content, {"player_order": order}))
        assert {player: spec.rows for player, spec in game.specs.items()} == expected


def without_the_key(*files):
    """Gives the files of a run or a study in the listed order the form that 0.11 stored."""
    for file in files:
        lines = file.read_text("utf-8").splitlines(keepends=True)
        file.write_text("".join(line for line in lines if "player_order:" not in line), "utf-8")


def test_a_run_of_0_11_continues_in_the_order_of_its_graph():
    graph = two_orders(TEXTS)[1]
    settings = NETWORK | {"player_order": "listed"}
    old = play(TEXTS, graph, settings)
    without_the_key(old.path / "experiment.yaml")
    longer = ng.start(ng.read_run(old.path), settings={"play.moves": 6}, progress=False).finish()
    assert rows_by_site(longer) == rows_by_site(play(TEXTS, graph, settings))


def test_a_study_does_not_reuse_the_unpaired_trials_of_0_11():
    graphs = dict(zip(["ring", "same ring"], two_orders(TEXTS), strict=True))
    call = {"player": "site", "graph": graphs, "out": "study", "jobs": 1, "progress": False}
    old = ng.study_data(table(TEXTS), settings=GAUSSIAN | {"seeds": 1, "player_order": "listed"}, **call)
    assert old.frame()["equilibrium_error_rms"].nunique() == 2
    without_the_key(old.path / "study.yaml", old.path / "played.yaml")
    new = ng.study_data(table(TEXTS), settings=GAUSSIAN | {"seeds": 1}, **call)
    assert new.frame()["equilibrium_error_rms"].nunique() == 1
