"""A forecast names what it leaves out, shows its uncertainty and leaves no rows; `auto` waits for what must arrive."""

from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from scipy import stats

import nashgossip as ng
from nashgossip.agents import PPCAModel
from nashgossip.games.model_traits import ModelTags
from nashgossip.runners.experiments.prepare import prepare

from .test_forecast import COMMAND, LOSSY, PATH, ROLES, SITES, auto_moves, call, experiment, forecast, sites
from .test_forecast import folder as folder


def by_site():
    return {site: rows.drop(columns="site") for site, rows in sites().groupby("site")}


def cached_files():
    return sorted(path for path in Path("cache").rglob("*") if path.is_file())


# --- what a forecast leaves out ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("column", ["u", "kind"])
def test_a_variable_that_one_site_lacks_is_named_first(column):
    data = by_site()
    data["f"] = data["f"].drop(columns=column)
    found = ng.forecast(data, label="kind", graph=["ring", "star"], settings={"seeds": 1})
    assert found.answer.startswith(f"The distances leave out {column},")


@pytest.mark.slow
@pytest.mark.parametrize("line", ["study {} --forecast", "topology {}", "topology {} --optimise"])
def test_the_commands_name_a_variable_that_one_site_lacks(line):
    assert "leave out" not in call(line.format(COMMAND)).output
    Path("rows-optimised.graphml").unlink(missing_ok=True)
    table = sites()
    table.assign(u=table["u"].mask(table["site"] == "f")).to_csv("rows.csv", index=False)
    assert "distances leave out u," in call(line.format(COMMAND)).output


def test_topology_names_a_site_that_its_graph_lacks():
    nx.write_graphml(nx.path_graph(SITES[:5]), "fewer.graphml")
    refused = call(f"topology {COMMAND} --set topology.file=fewer.graphml", 2)
    assert "'f' are not in the graph" in refused.stderr


def test_a_site_that_leaves_is_named_as_missing_from_the_pooled_data():
    changes = [{}, {"kind": "membership", "events": [[3, "f", "leave"]]}]
    first, *_ = forecast(settings={"play.runner": "virtual", "play.moves": 12}, vary={"changes": changes}).answer.split(
        "\n"
    )
    assert first.startswith("With changes=")
    assert first.endswith("absent at the end: f.")


# --- chance -----------------------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_errors_and_ties_are_those_of_a_paired_test_over_the_seeds():
    graphs = {"path": PATH, "shifted": nx.path_graph(list("bacdfe"))}
    lossy = LOSSY | {"network.read_at": "end"}  # With `start`, these seeds give both graphs the same times.
    single = [forecast(graphs, lossy | {"seeds": [seed]}) for seed in range(3)]
    assert "one seed cannot show" in single[0].answer
    assert single[0].frame()["time_to_target_error"].isna().all()

    found = forecast(graphs, lossy | {"seeds": [0, 1, 2]})
    assert "one seed" not in found.answer
    fastest = found.answer.splitlines()[0]
    assert "±" in fastest
    points = found.frame().set_index("topology")
    for column in ("bytes_to_target", "time_to_target"):
        values = pd.DataFrame([one.frame().set_index("topology")[column] for one in single])[points.index]
        np.testing.assert_allclose(points[column], values.mean())
        np.testing.assert_allclose(points[f"{column}_error"], values.sem())
    assert stats.ttest_rel(values["path"], values["shifted"]).pvalue > 0.05
    assert fastest.endswith(f"not distinguishable from topology={points.index[1]}.")


@pytest.mark.slow
def test_a_clear_lead_is_no_tie():
    slow = {"play.runner": "virtual", "play.mode": "synchronous", "network.compute.kind": "exponential", "seeds": 4}
    found = forecast(settings=slow, vary={"network.compute.mean": [1, 100]})
    fastest = found.answer.splitlines()[0]
    assert "±" in fastest
    assert "distinguishable" not in fastest


def test_random_durations_of_rounds_need_all_seeds():
    rounds = {"play.runner": "virtual", "play.mode": "synchronous", "network.compute.kind": "exponential", "seeds": 3}
    assert forecast(settings=rounds).frame()["time_to_target_error"][0] > 0


def test_equal_graphs_are_tied():
    answer = forecast({"one": PATH, "same": PATH.copy()}, {"seeds": 3}).answer
    assert "The first is tied with topology=same." in answer.splitlines()[0]
    assert "chance" not in answer


# --- private rows -----------------------------------------------------------------------------------------------------


def arrays():
    table = sites()
    return {
        "x": table[["u", "v"]].to_numpy(),
        "kind": table["kind"].factorize()[0],
        "site": table["site"].to_numpy(str),
    }


@pytest.mark.parametrize(
    "arguments",
    [
        lambda: {"data": sites(), **ROLES, "settings": {"data.test": sites(1)}},
        lambda: {"data": arrays(), **ROLES, "settings": {"seeds": 1}},
        lambda: {"data": by_site(), "label": "kind", "graph": PATH},
        lambda: {"data": "rows.csv", **ROLES, "vary": {"data.test.file": [sites(1), sites(2)]}},
    ],
    ids=["frame", "arrays", "sites", "varied"],
)
def test_a_forecast_leaves_no_file(arguments):
    assert ng.forecast(**arguments()).frame()["pooled_mean"].notna().all()
    assert not cached_files()


def test_a_failed_forecast_leaves_no_file():
    with pytest.raises(ValueError, match="weighting rule"):
        ng.forecast(sites(), **ROLES, settings={"alpha.rule": "learned"})
    assert not cached_files()


@pytest.mark.slow
@pytest.mark.parametrize("line", ["study {} --forecast --set seeds=1", "topology {}", "data {}"])
def test_the_commands_leave_no_features_of_an_encoder(line):
    np.savez("images.npz", **arrays() | {"x": np.random.default_rng(0).random((480, 8, 8))})
    source = "images.npz --label kind --player site --set data.encoders.x=patches"
    call(line.format(source))
    assert not cached_files()


# --- play.moves: auto -------------------------------------------------------------------------------------------------


def write_long_path(others):
    """Writes twelve similar sites, of which only the first has all classes, and returns their graph."""
    rng = np.random.default_rng(0)
    site = np.arange(720) // 60
    kind = np.where(site == 0, rng.choice(list("xyz"), 720, p=[0.45, 0.45, 0.1]), rng.choice(others, 720))
    pd.DataFrame({"site": site, "u": rng.normal(size=720), "kind": kind}).to_csv("rows.csv", index=False)
    return nx.path_graph(12)


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("others", [[""], ["x", "y"]], ids=["label", "class"])
def test_auto_waits_until_what_one_site_has_reaches_all(others):
    graph = write_long_path(others)
    moves = auto_moves(topology=graph).experiment.play.moves
    assert moves == prepare(experiment(topology=graph), examined=False).experiment.play.moves == 12
    assert forecast(graph).frame()["moves_needed"][0] == moves
    assert auto_moves(topology=graph, **LOSSY).experiment.play.moves > 2 * moves


@pytest.mark.filterwarnings("ignore::UserWarning")
def test_auto_plays_its_cap_if_the_arrival_of_the_labels_is_unknown():
    ready = auto_moves(topology=write_long_path([""]), **{"play.runner": "virtual", "network.speed.3": 0.2})
    assert ready.experiment.play.moves == 200
    assert "unknown when all variables have arrived" in ready.timing_notes[0]


class Normal:
    def fit(self, frame):
        self.mean, self.covariance = frame.mean(), frame.cov()

    def sample(self, n):
        return np.random.default_rng(0).multivariate_normal(self.mean, self.covariance, n)


def tagged_factory(space):
    return PPCAModel(space)


tagged_factory.model_tags = ModelTags(few_exchanges=True)


@pytest.mark.parametrize("kind", [Normal, tagged_factory, "gaussian-mixture", "kernel-density", "empirical"])
def test_models_that_start_anew_get_an_automatic_length_and_no_caveat(kind):
    assert auto_moves(**{"model.kind": kind}).experiment.play.moves < 200
    assert "gradually" not in forecast(settings={"model.kind": kind}).answer


def test_a_model_that_may_train_gradually_is_refused_and_gets_a_caveat():
    with pytest.raises(ValueError, match="few_exchanges"):
        auto_moves(**{"model.kind": "ppca"})
    assert "gradually" in forecast(settings={"model.kind": "ppca"}).answer
