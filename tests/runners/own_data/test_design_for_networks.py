"""A design chooses its edges for the network, promises only what it plays, and can be compared fairly."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng

SITES = [f"s{k:02}" for k in range(12)]
ROLES = {"label": "kind", "player": "site", "progress": False}
PLAIN = {"model.personal.kind": None, "play.measure": 0, "after_play": []}
SLOW = ["s01", "s06", "s11"]
REGION = {site: ["eu", "us"][k % 2] for k, site in enumerate(SITES)}
REGIONS = {"regions": {"eu": {"us": "80 ms"}}, "within": "2 ms", "assignment": REGION}


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(kinds=None):
    """By default, each region has all three classes twice."""
    kind = np.repeat(np.arange(12) // 2 % 3 if kinds is None else kinds, 60)
    rng = np.random.default_rng(0)
    columns = {"u": rng.normal(2 * kind), "v": rng.normal(size=len(kind)), "kind": np.take(list("abcd"), kind)}
    return pd.DataFrame({"site": np.repeat(SITES, 60), **columns})


def designed(settings, rows=None, **arguments):
    rows = table() if rows is None else rows
    settings = PLAIN | {"play.runner": "virtual", "network.compute": "20 ms"} | settings
    return ng.design(rows, **ROLES, max_neighbours=3, settings=settings, **arguments)


def time_of(design):
    return design.forecast.frame()["time_to_target"][0]


def edges_of(design):
    return {(j, i) for j, i in design.graph.edges if j != i}


def graph_of(edges):
    graph = nx.empty_graph(SITES, nx.DiGraph)
    graph.add_edges_from((j, i) for j, i in edges if j != i)
    return graph


@pytest.mark.parametrize("mode", ["synchronous", "neighbours", "asynchronous"])
def test_a_free_design_is_as_fast_as_one_within_the_regions(mode):
    settings = {"network.sites": REGIONS, "play.mode": mode}
    local = graph_of((j, i) for j in SITES for i in SITES if REGION[j] == REGION[i])
    assert time_of(designed(settings)) <= 1.1 * time_of(designed(settings, graph=local)) < 0.1


@pytest.mark.parametrize(
    "obstacle",
    [
        {"network.uplink": {"default": "10 Mbit/s", **dict.fromkeys(SLOW, "50 kbit/s")}},
        {"network.edges": [{"sender": j, "listener": i, "latency": "1 s"} for j in SLOW for i in SITES if i != j]},
        {"network.edges": [{"sender": j, "listener": i, "loss": 0.9} for j in SLOW for i in SITES if i != j]},
    ],
    ids=["uplinks", "latencies", "losses"],
)
def test_a_round_does_not_wait_for_slow_senders_but_they_still_receive(obstacle):
    design = designed(obstacle | {"play.mode": "synchronous"})
    assert time_of(design) < 0.1
    assert {i for _, i in edges_of(design)} == set(SITES)
    run = ng.run_data(table(), **ROLES, graph=design.graph, settings=design.settings).frame()
    assert run["simulated_time"].iloc[-1] < 0.2
    assert run["pooled_mean"].iloc[-1] <= run["pooled_mean"].iloc[0] / 4


@pytest.mark.parametrize("mode", ["synchronous", "asynchronous"])
def test_a_slow_downlink_gets_few_senders(mode):
    settings = {"network.downlink": {"s02": "100 kbit/s", "default": "20 Mbit/s"}, "play.mode": mode}
    restricted = graph_of((j, i) for j in SITES for i in SITES if i != "s02" or j == "s00")
    assert time_of(designed(settings)) <= 1.1 * time_of(designed(settings, graph=restricted))


def test_a_time_limit_within_the_first_round_is_named():
    design = designed({"play.mode": "synchronous", "network.latency": "1 s", "play.time_limit": "1.5 s"})
    assert "before its first round" in repr(design)
    assert "beyond" not in repr(design)


def test_edges_that_were_all_kept_save_nothing():
    assert designed({}, graph=nx.cycle_graph(SITES, nx.DiGraph), target_pooled=0.3).summary.endswith("save nothing.")


def test_slow_players_do_not_delay_the_others_in_asynchronous_play():
    speeds = {"network.speed": dict.fromkeys(SLOW[:2], 0.05)}
    assert time_of(designed(speeds)) <= time_of(designed(speeds, graph=designed({}).graph))


def test_a_class_that_only_a_remote_site_has_still_reaches_everybody():
    kinds = [3, *(np.arange(11) % 3)]
    remote = REGIONS | {"assignment": {"s00": "us", "default": "eu"}}
    design = designed({"network.sites": remote, "play.mode": "synchronous"}, table(kinds), target_pooled=0.15)
    assert nx.descendants(design.graph, "s00") == set(SITES[1:])


def test_the_settings_of_single_edges_are_kept_for_the_edges_that_remain():
    given = [{"sender": j, "listener": i, "latency": "3 ms"} for j in SITES[:6] for i in SITES if i != j]
    design = designed({"network.edges": given, "play.mode": "synchronous"})
    kept = {(edge["sender"], edge["listener"]) for edge in design.settings["network.edges"]}
    assert kept == {(j, i) for j, i in edges_of(design) if j in SITES[:6]} != set()
    run = ng.run_data(table(), **ROLES, graph=design.graph, settings=design.settings).frame()
    assert run["simulated_time"].tolist() == pytest.approx(design.forecast.frame("curves")["simulated_time"].tolist())


@pytest.mark.parametrize("end", [{"play.moves": 1}, {"play.time_limit": "30 ms"}])
def test_a_target_beyond_the_end_of_the_run_is_missed(end):
    design = designed(end, target_pooled=0.02, graph="ring")
    assert np.isnan(time_of(design))
    assert "miss" in repr(design)
    assert len(design.forecast.frame("curves")) == 2
    assert design.settings.items() >= end.items()


@pytest.mark.parametrize("mode", ["synchronous", "asynchronous"])
def test_the_forecast_holds_the_target_to_the_end_with_a_margin(mode):
    design = designed({"network.sites": REGIONS, "network.uplink": "5 Mbit/s", "play.mode": mode})
    curve = design.forecast.frame("curves")
    later = curve["pooled_mean"][curve["simulated_time"] >= time_of(design)] / (curve["pooled_mean"][0] / 4)
    assert len(curve) == design.settings["play.moves"] + 1
    assert later.max() <= 1.01
    assert later.iloc[-1] <= 0.81


def test_messages_are_small_only_if_that_saves_time():
    fast, slow = (designed({"play.mode": "synchronous", "network.uplink": one}) for one in ("10 Gbit/s", "1 Mbit/s"))
    assert slow.settings["play.samples"] <= 200 < 1000 <= fast.settings["play.samples"]


def test_the_summary_says_what_the_edges_save():
    design = designed({"network.sites": REGIONS, "play.mode": "synchronous"})
    assert "misses the target with equal weights" in design.summary
    assert int(design.summary.split("save ")[1].removesuffix(" %.")) > 70


def forecast_of(graphs, settings):
    return ng.forecast(table(), **ROLES, graph=graphs, settings=PLAIN | {"seeds": [0]} | settings).frame()


def test_tuned_weights_bring_every_graph_nearer():
    graphs = {"ring": nx.cycle_graph(SITES), "star": nx.star_graph(SITES)}
    graphs["regular"] = nx.relabel_nodes(nx.random_regular_graph(3, 12, seed=1), dict(enumerate(SITES)))
    plain, tuned = (forecast_of(graphs, one).set_index("topology") for one in ({}, {"alpha.scheme": "tuned"}))
    assert (tuned["pooled_mean"] < 0.7 * plain["pooled_mean"][tuned.index]).all()


def test_weights_can_be_tuned_for_a_nearer_target():
    settings = {"alpha.scheme": "tuned", "play.samples": 5000}
    usual, near = (
        forecast_of("complete", settings | one)["pooled_mean"][0] for one in ({}, {"alpha.target_pooled": 0.02})
    )
    assert near < 0.02 < usual


def weights_in(game):
    return {(j, i): alpha for j, i, alpha in game.finish().graph.edges(data="alpha")}


@pytest.mark.parametrize("self_weight", [None, 0.3, 0.1])
def test_tuning_keeps_the_edges_and_a_given_self_weight(self_weight):
    given = {} if self_weight is None else {"alpha.self_weight": self_weight}
    ring = nx.cycle_graph(SITES)
    settings = PLAIN | {"alpha.scheme": "tuned", "play.moves": 1} | given
    weights = weights_in(ng.start(table(), **ROLES, graph=ring, settings=settings))
    own = [weights.pop((site, site)) for site in SITES]
    assert {edge for edge, alpha in weights.items() if alpha > 0} == set(ring.to_directed().edges)
    assert max(own) < 0.3 if self_weight is None else own == pytest.approx([self_weight] * 12)


def test_a_fork_can_ask_for_tuned_weights():
    settings = PLAIN | {"play.moves": 2}
    game = ng.start(table(), **ROLES, graph="ring", settings=settings).advance(moves=1)
    whole = ng.start(table(), **ROLES, graph="ring", settings=settings | {"alpha.scheme": "tuned"})
    assert weights_in(game.fork(settings={"alpha.scheme": "tuned"})) == pytest.approx(weights_in(whole))


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ({"privacy.epsilon": 4}, "privacy budget"),
        ({"changes.kind": "rewiring", "play.runner": "virtual"}, "scheme"),
        ({"alpha.target_pooled": 5}, "lower the target"),
        ({"alpha.rule": "learned"}, "weighting rule"),
        ({"alpha.self_weight": {"s00": 0.5, "default": 0.1}}, "common self-weight"),
    ],
)
def test_what_tuning_does_not_cover_is_refused(settings, cause):
    with pytest.raises(ValueError, match=cause):
        ng.start(table(), **ROLES, graph="ring", settings={"alpha.scheme": "tuned"} | settings)
