"""`design` proposes a graph that keeps its sites, and that reaches the pooled data as forecast."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng

ROLES = {"label": "kind", "player": "site", "progress": False}
PLAIN = {"data.test_share": 0, "data.holdout": 0, "model.personal.kind": None, "play.measure": 0, "after_play": []}


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(names, sizes=60, kinds=4):
    """Site k owns the class k modulo `kinds`."""
    rng = np.random.default_rng(0)
    site = np.arange(len(names)).repeat(sizes)
    kind = site % kinds
    columns = {"u": rng.normal(3 * kind), "v": rng.normal(3 * (kind % 2)), "kind": np.take(list("abcdefgh"), kind)}
    return pd.DataFrame({"site": np.take(names, site), **columns})


def degrees(graph):
    edges = nx.DiGraph([(j, i) for j, i, alpha in graph.edges(data="alpha") if j != i and alpha > 0])
    return max(degree for view in (edges.in_degree, edges.out_degree) for _, degree in view)


@pytest.mark.parametrize("names", [[1, 2, 3, 4], [0, 1, 2, 3], [40, 7, 100, 9], ["Oslo", "Bern", "Rome", "Riga"]])
def test_the_proposal_is_played_with_its_sites(names):
    rows = table(names, [30, 60, 120, 400])
    design = ng.design(rows, **ROLES, max_neighbours=2, settings=PLAIN)
    assert set(map(str, design.graph)) == set(map(str, names))
    assert degrees(design.graph) <= 2
    assert design.settings.items() >= PLAIN.items()
    curve = design.forecast.frame("curves")["pooled_mean"]
    again = ng.forecast(rows, **ROLES, graph=design.graph, settings=design.settings | {"seeds": [0]})
    assert again.frame("curves")["pooled_mean"][: len(curve)].tolist() == pytest.approx(curve.tolist(), rel=0.1)
    assert curve.iloc[-1] <= curve[0] / 4


@pytest.mark.slow
def test_real_models_follow_the_forecast_of_a_proposal():
    rows = table(list(range(1, 13)))
    design = ng.design(rows, **ROLES, max_neighbours=2, settings=PLAIN)
    played = ng.run_data(rows, **ROLES, graph=design.graph, settings=design.settings).frame()["pooled_mean"]
    assert played.iloc[-1] <= played[0] / 4


def test_it_beats_tuned_regular_graphs_in_time_and_in_bytes():
    rows = table(list(range(32)), 30, kinds=8)
    vary = {"alpha.self_weight": [0.02, 0.1], "play.samples": [100, 1000]}
    settings = PLAIN | {"seeds": [0]}
    graph = nx.random_regular_graph(3, 32, seed=1)
    regular = ng.forecast(rows, **ROLES, graph=graph, vary=vary, settings=settings, target_pooled=0.1).frame()
    for goal in ("time", "bytes"):
        design = ng.design(rows, **ROLES, max_neighbours=3, objective=goal, target_pooled=0.1, settings=PLAIN)
        assert design.forecast.frame()[f"{goal}_to_target"][0] <= 0.7 * regular[f"{goal}_to_target"].min()


def test_a_slow_uplink_gets_smaller_messages_and_given_settings_are_kept():
    rows = table(list(range(12)))
    arguments = ROLES | {"max_neighbours": 2, "target_pooled": 0.035}
    synchronous = PLAIN | {"play.runner": "virtual", "play.mode": "synchronous"}
    fast, slow = (ng.design(rows, **arguments, settings=synchronous | {"network.uplink": one}) for one in (1e9, 100))
    assert slow.settings["play.samples"] < fast.settings["play.samples"]

    given = {"alpha.self_weight": 0.15, "play.samples": 77, "play.moves": 9}
    design = ng.design(rows, **ROLES, graph=nx.cycle_graph(12), settings=PLAIN | given)
    assert (design.settings["play.samples"], design.settings["play.moves"]) == (77, 9)
    assert {alpha for _, _, alpha in nx.selfloop_edges(design.graph, data="alpha")} == {0.15}
    assert all((int(j) - int(i)) % 12 in (0, 1, 11) for j, i in design.graph.edges)


def test_a_target_out_of_reach_gives_the_nearest_graph_and_says_so():
    design = ng.design(table(list(range(8))), **ROLES, max_neighbours=1, target_pooled=1e-6, settings=PLAIN)
    assert design.forecast.frame()["time_to_target"].isna().all()
    assert "the players miss a distance of" in repr(design)


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        ({"max_neighbours": 0}, "whole number of at least 1"),
        ({"objective": "own"}, "expected 'time' or 'bytes'"),
        ({"target_pooled": -1}, "above 0"),
        ({"settings": {"privacy.epsilon": 4}}, "privacy budget"),
        ({"settings": {"alpha.scheme": "metropolis"}}, "leave alpha.scheme out"),
        ({"settings": {"changes.kind": "rewiring"}}, "fixed graph"),
    ],
)
def test_what_a_design_does_not_cover_is_refused(arguments, cause):
    with pytest.raises(ValueError, match=cause):
        ng.design(table(list(range(4))), **ROLES, **arguments)


def clusters(sizes, seed=0):
    rng = np.random.default_rng(seed)
    parts = [pd.DataFrame(rng.normal(size=(n, 3)) + 2 * rng.normal(size=3), columns=list("abc")) for n in sizes]
    return pd.concat([part.assign(site=f"s{k}") for k, part in enumerate(parts)], ignore_index=True)


def figures(rows, **arguments):
    design = ng.design(rows, player="site", progress=False, **arguments)
    return design, design.forecast.frame().iloc[0]


def test_two_sites_need_the_rounds_of_the_best_self_weight():
    rounds = []
    for weight in np.arange(0.05, 0.5, 0.01):
        offsets = [1.0]
        for _ in range(40):
            offsets.append(weight - (1 - weight) * offsets[-1])
        rounds.append(np.flatnonzero(np.abs(offsets) > 0.25)[-1] + 1)
    assert figures(clusters([100, 100]))[1]["time_to_target"] <= min(rounds) + 2


def test_the_equilibrium_of_unequal_sites_is_within_the_target():
    design, row = figures(clusters([40, 80, 160, 320]), max_neighbours=2)
    assert row["pooled_mean"] <= design.forecast.frame("curves")["pooled_mean"].iloc[0] / 4


def test_a_ring_with_one_neighbour_stays_connected():
    design, _ = figures(clusters([50] * 6), graph="ring", max_neighbours=1)
    assert nx.is_strongly_connected(design.graph)


def test_sites_that_are_cut_off_have_no_edges_and_can_play():
    rows = clusters([50] * 6)
    design, _ = figures(rows, graph="star", max_neighbours=1, settings={"after_play": []})
    assert max(degree for _, degree in design.graph.out_degree) == 2  # with the self-loop
    assert "separate parts" in design.summary
    assert len(ng.start(rows, player="site", graph=design.graph, settings=design.settings).sites) == 6


def test_no_edge_carries_only_the_label():
    rows = table(range(5), kinds=5).groupby("site")
    columns = {"u0": ["u"], "u1": ["u"], "both": ["u", "v"], "v0": ["v"], "v1": ["v"]}
    sites = {name: rows.get_group(k)[[*own, "kind"]] for k, (name, own) in enumerate(columns.items())}
    design = ng.design(sites, label="kind", max_neighbours=2, progress=False)
    assert all(set(columns[j]) & set(columns[i]) for j, i in design.graph.edges)


def test_a_target_that_training_alone_reaches_is_refused():
    with pytest.raises(ValueError, match="lower the target"):
        figures(clusters([50, 50]), target_pooled=5)
