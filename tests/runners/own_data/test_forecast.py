"""Forecasts of studies, `play.moves: auto`, and `topology --optimise` on data."""

import json
import shlex
from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

import nashgossip as ng
from nashgossip.games.embedding.choice import feature_map_of
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import mixing_matrix

from ..cli.pictures import no_pictures as no_pictures

SITES = list("abcdef")
ROLES = {"label": "kind", "player": "site"}
PATH = nx.path_graph(SITES)
LOSSY = {"play.runner": "virtual", "network.compute.kind": "exponential", "network.loss": 0.3}
UNSCORED = {"model.personal.kind": None, "play.measure": 0}
COMMAND = "rows.csv --label kind --player site"


def sites(seed=0):
    rng = np.random.default_rng(seed)
    site = np.arange(480) % 6
    kind = np.where(rng.random(480) < 0.9, site // 2, rng.integers(3, size=480))
    columns = {"u": rng.normal(2 * kind), "v": rng.normal(-kind), "kind": np.take(list("xyz"), kind)}
    return pd.DataFrame({"site": np.take(SITES, site), **columns})


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    sites().to_csv("rows.csv", index=False)


def experiment(**settings):
    data = {"source": "table", "file": "rows.csv", "holdout": 0, **ROLES}
    return ng.load_experiment({"topology": PATH, "data": data, "play": {"runner": "rounds"}}, UNSCORED | settings)


def forecast(graph=PATH, settings=(), **arguments):
    whole = {"data.test_share": 0, "data.holdout": 0, "play.samples": 500, "seeds": [0], **dict(settings)}
    return ng.forecast("rows.csv", **ROLES, graph=graph, settings=whole, **arguments)


def call(line, status=0):
    result = CliRunner().invoke(app, shlex.split(line.removeprefix("nashgossip ")), catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result


def test_rounds_follow_the_linear_algebra_of_the_mean_features():
    game = prepare(experiment(), examined=False).game
    features = feature_map_of(game)
    own = np.array([features.mean(game.specs[site].parts) for site in game.players])
    heard = mixing_matrix(game.graph) - 0.3 * np.eye(6)
    equilibrium = np.linalg.solve(np.eye(6) - heard, 0.3 * own)
    pooled = np.sqrt(((equilibrium - own.mean(axis=0)) ** 2).mean(axis=1))
    variance = (1 - (equilibrium**2).mean(axis=1)) / 500
    powers = [np.linalg.matrix_power(heard, t) for t in range(200)]
    noise = np.cumsum([0, *((power**2 @ variance).mean() for power in powers[1:])])
    bias = np.array([((power @ (own - equilibrium)) ** 2).mean() for power in powers])

    found = forecast(settings={"model.sender": "generate"})  # The rows of a message are then independent.
    curve, (point,) = found.frame("curves"), found.frame().to_dict("records")
    expected = np.sqrt(bias + noise)[: len(curve)]
    np.testing.assert_allclose(curve["predicted_error_rms"], expected, rtol=2e-3)  # Effective rows are whole numbers.
    assert point["noise_floor"] == pytest.approx(np.sqrt(noise[-1]), rel=2e-3)
    assert (point["pooled_mean"], point["pooled_worst"]) == pytest.approx((pooled.mean(), pooled.max()))
    means = [equilibrium + power @ (own - equilibrium) for power in powers[: len(curve)]]
    noises = np.cumsum([np.zeros(6), *(power**2 @ variance for power in powers[1 : len(curve)])], axis=0)
    way = np.sqrt(((means - own.mean(axis=0)) ** 2).mean(axis=2) + noises).mean(axis=1)
    np.testing.assert_allclose(curve["pooled_mean"], way, rtol=2e-3)
    rounds = np.flatnonzero(way > way[-1] + (way[0] - way[-1]) / 4)[-1] + 1
    assert point["time_to_target"] == point["moves_to_target"] == rounds > 0


def test_the_forecast_has_the_schedule_and_the_bytes_of_the_run_with_its_seed():
    settings = LOSSY | {"play.moves": 4, "play.samples": 500, "network.latency.mean": 0.5, "network.speed.a": 0.4}
    played = ng.run_experiment(experiment(**settings), out="run").frame()
    curve = forecast(settings=settings).frame("curves")[:5]
    for column in ("simulated_time", "moves", "bytes"):
        np.testing.assert_allclose(curve[column], played[column])
    np.testing.assert_allclose(curve["predicted_error_rms"], played["predicted_error_rms"], rtol=0.02)
    other = forecast(settings=settings | {"seeds": [1]}).frame("curves")[:5]
    assert other["bytes"].tolist() != curve["bytes"].tolist()


def test_no_model_is_trained_and_nothing_is_written(monkeypatch):
    from nashgossip.agents import TreeModel

    monkeypatch.setattr(TreeModel, "learn", lambda *arguments: pytest.fail("a model was trained"))
    assert "assumes fully expressive models" in forecast(out="study", jobs=1).answer
    assert sorted(path.name for path in Path().iterdir() if path.name != "cache") == ["rows.csv"]


def test_the_rankings_separate_fast_graphs_from_good_ones():
    found = forecast({"path": PATH, "complete": nx.complete_graph(SITES)}, vary={"alpha.self_weight": [0.1, 0.7]})
    fastest, fewest, *_ = found.answer.splitlines()
    assert fastest.partition("): ")[2].startswith("alpha.self_weight=0.1, topology=complete (1 round)")
    assert "alpha.self_weight=0.7" not in fastest + fewest  # It is at its own equilibrium soonest, but far away.
    assert found.frame()["time_to_target"].isna().tolist()[-2:] == [True, True]
    assert "<table" in found._repr_html_()
    own, pooled = ng.draw_convergence(found, "bytes").axes
    assert (len(own.lines), len(pooled.lines)) == (4, 5)  # One line is the target.
    assert (pooled.get_xlabel(), pooled.get_xscale()) == ("bytes delivered", "log")
    given = forecast(target_pooled=0.3, settings={"alpha.self_weight": 0.1})
    assert given.frame()["time_to_target"][0] == np.argmax(given.frame("curves")["pooled_mean"] <= 0.3)


def test_a_target_below_the_noise_floor_is_not_reached():
    found = forecast(vary={"play.samples": [100, 10_000]}, target_error=0.02, settings={"play.samples": 100})
    points = found.frame().set_index("play.samples")
    assert points["time_to_target"].isna().to_dict() == {100: True, 10_000: False}
    assert points["noise_floor"][100] == pytest.approx(10 * points["noise_floor"][10_000], rel=0.01)
    assert "With play.samples=100, the noise floor is above the target 0.02" in found.answer


def test_the_floor_of_a_low_self_weight_is_the_stationary_one():
    """On a complete graph, the start vanishes at once, but the noise of the players' mean accumulates slowly."""
    floors = {
        weight: forecast("complete", {"alpha.self_weight": weight, "model.kind": "trees"}) for weight in (0.02, 0.5)
    }
    ratio = floors[0.02].frame()["noise_floor"][0] / floors[0.5].frame()["noise_floor"][0]

    def squared_floor(weight):
        modes = (1 - weight) ** 2 * np.array([1, *[1 / 25] * 5])
        return (modes / (1 - modes)).mean()

    assert ratio == pytest.approx(np.sqrt(squared_floor(0.02) / squared_floor(0.5)), rel=0.1)


def test_limited_bandwidth_delays_large_messages():
    network = {"play.runner": "virtual", "network.compute.mean": "1 s", "network.bandwidth": "20 kB/s"}
    points = forecast(settings=network, vary={"play.samples": [500, 5000]}).frame()
    assert points["play.samples"].tolist() == [500, 5000]
    assert points["time_to_target"][1] > 2 * points["time_to_target"][0]


def test_players_that_leave_change_the_equilibrium_and_the_length():
    changes = {"kind": "membership", "events": [[15, "a", "leave"], [15, "b", "leave"]]}
    found = forecast(settings={"play.runner": "virtual", "play.moves": 30, "changes": changes})
    distances = found.frame("curves")["predicted_error_rms"]
    assert distances[15] > 1.5 * distances[14]
    assert 15 < found.frame()["moves_needed"][0] <= 30


def test_a_graph_that_keeps_changing_has_a_higher_floor():
    found = forecast("ring", {"play.runner": "virtual", "play.moves": 20}, vary={"changes.kind": ["none", "base"]})
    floors = found.frame().set_index("changes.kind")["noise_floor"]
    assert floors["base"] > 2 * floors["none"]


@pytest.mark.parametrize("moves", [2, 60])
def test_a_chance_dip_below_the_floor_does_not_reach_the_target(moves):
    changing = {"play.runner": "virtual", "play.moves": moves, "changes.kind": "random-matching"}
    (point,) = forecast("ring", changing, target_error=0.1).rows()
    assert point["time_to_target"] is None
    assert point["noise_floor"] is None or point["noise_floor"] > 0.1


def test_players_without_messages_win_no_ranking():
    found = forecast(vary={"alpha.self_weight": [0, 0.3, 1]}, target_error=0.1)
    assert [row["alpha.self_weight"] for row in found.rows() if row["time_to_target"] is not None] == [0.3]
    assert "With alpha.self_weight=1, no message arrives" in found.answer
    assert "no forecast for alpha.self_weight=0," in found.answer


def test_a_setting_without_a_forecast_is_named_with_its_reason():
    found = forecast(settings={"play.moves": "auto"}, vary={"play.exchange": ["data", "relay"]})
    assert "no forecast for play.exchange=relay, because the players follow a baseline" in found.answer
    assert found.frame()["noise_floor"].isna().tolist() == [False, True]
    with pytest.raises(ValueError, match="nothing can be forecast, because a defence or a weighting rule"):
        forecast(settings={"alpha.rule": "learned"})


def test_wrong_arguments_are_refused():
    with pytest.raises(TypeError, match="'graphs'"):
        forecast(graphs=[PATH])
    with pytest.raises(ValueError, match="target is 0"):
        forecast(target_error=0)
    with pytest.raises(ValueError, match="frame is 'table'"):
        forecast().frame("table")
    with pytest.raises(ValueError, match="no wall-clock time"):
        ng.draw_convergence(forecast(), "seconds")


def test_a_budget_does_not_cover_the_forecast():
    assert "ε does not cover it" in forecast(epsilon=4).answer
    assert "ε" not in forecast().answer


@pytest.mark.slow
def test_rows_that_stay_with_their_players_give_a_forecast_unless_they_have_a_budget():
    remote = {"play.runner": "ray", "play.mode": "synchronous", "data.where": "players"}
    here, there = forecast().frame(), forecast(settings=remote).frame()
    assert there["time_to_target"][0] == pytest.approx(here["time_to_target"][0], rel=0.1)  # The scales differ.
    with pytest.raises(ValueError, match="nothing but its release may leave"):
        forecast(settings=remote | {"privacy.selection": 0}, epsilon=4)


# --- the commands -----------------------------------------------------------------------------------------------------


def test_the_command_gives_the_forecast_of_python():
    figures = json.loads(call(f"study {COMMAND} --vary topology=ring,star --forecast --json").stdout)
    found = ng.forecast("rows.csv", **ROLES, graph=["ring", "star"])
    assert figures["answer"] == found.answer
    assert figures["points"] == found.rows()
    assert "pooled" in call(f"study {COMMAND} --forecast --target-error 0.1").stdout
    assert "option of --forecast" in call(f"study {COMMAND} --target-error 0.1", status=2).stderr


def test_topology_tells_graphs_of_black_box_players_apart():
    path, complete = (
        json.loads(call(f"topology {COMMAND} --set topology.generator={name} --json").stdout)
        for name in ("path", "complete")
    )
    assert complete["forecast"]["pooled_mean"] < path["forecast"]["pooled_mean"]
    slow, fast = (figures["predicted"]["as_played"]["rate_from_start"] for figures in (path, complete))
    assert fast < 2 * slow < 0


def test_the_advised_message_size_meets_the_target():
    advice = json.loads(call(f"topology {COMMAND} --target-error 0.004 --json").stdout)["message_size"]
    rows = advice["independent"]["rows"]
    figures = json.loads(call(f"topology {COMMAND} --set play.samples={rows} --json").stdout)
    assert 0.0038 < figures["forecast"]["noise_floor"] <= 0.004
    assert advice["stratified"] is None


def test_the_graph_that_the_command_proposes_keeps_its_sites_and_holds_the_target():
    summary = json.loads(call(f"topology {COMMAND} --optimise --max-neighbours 2 --out best.graphml --json").stdout)
    assert "topology" in call(f"topology {COMMAND} --optimise --set topology=ring", status=2).stderr
    assert summary["edges"] <= 12
    assert f"play.samples={summary['settings']['play.samples']}" in summary["command"]
    assert set(ng.read_graph("best.graphml")) == set(SITES)
    curve = forecast("best.graphml").frame("curves")["pooled_mean"]
    assert (curve[int(summary["forecast"]["points"][0]["time_to_target"]) :] < 0.27 * curve[0]).all()  # It stays there.


# --- play.moves: auto -------------------------------------------------------------------------------------------------


def auto_moves(**settings):
    return prepare(experiment(**{"play.moves": "auto", "play.samples": 500, **settings}), examined=False)


def test_auto_plays_the_forecast_moves_and_stores_their_number():
    run = ng.run_experiment(experiment(**{"play.moves": "auto", "play.samples": 500}), out="run")
    assert run.experiment.play.moves == run.times[-1] == forecast().frame()["moves_needed"][0]
    assert run.outcome == "converged"


def test_auto_states_its_cap():
    ready = auto_moves(**{"gossip.every": 50})
    assert ready.experiment.play.moves == 200
    assert "its cap of 200 moves" in ready.timing_notes[0]


def test_auto_reads_no_rows_under_a_budget():
    budget = {"privacy.epsilon": 4, "privacy.secret": False, "privacy.recipe": True}
    skewed = auto_moves(**budget)
    skewed_without_budget = auto_moves().experiment.play.moves
    sites().assign(site=np.random.default_rng(0).permutation(sites()["site"])).to_csv("rows.csv", index=False)
    assert auto_moves(**budget).experiment.play.moves == skewed.experiment.play.moves
    assert auto_moves().experiment.play.moves < skewed_without_budget
    assert "no private row was read" in skewed.timing_notes[0]


def test_auto_survives_a_study_and_a_reload():
    auto = experiment(**{"play.moves": "auto", "play.samples": 500})
    assert prepare(ng.load_experiment(auto), examined=False).experiment.play.moves == auto_moves().experiment.play.moves
    gaussian = {"topology": {"generator": "path", "arguments": {"n": 6}}, "model": {"family": "gaussian"}}
    file = {"experiment": gaussian | {"play": {"moves": "auto"}}, "vary": {"alpha.self_weight": [0.3, 0.6]}, "seeds": 1}
    slow, fast = ng.study(file, out="study", jobs=1).frame("curves").groupby("trial")["time"].max()
    assert fast < slow < 200
    again = ng.study(file, settings={"play.moves": 200}, out="study", jobs=1)
    assert set(again.frame("curves").groupby("trial")["time"].max()) == {200}


def test_an_exponential_family_gets_enough_records_for_its_verdict():
    run = ng.run_experiment("ring", {"play.moves": "auto"}, out="run")
    assert run.outcome == "converged"
    assert run.experiment.play.moves < 200


def test_auto_waits_for_the_last_planned_change():
    split = [{"start": 30, "end": 40, "groups": [["a", "b"]]}]
    assert auto_moves(**{"play.runner": "virtual", "network.partitions": split}).experiment.play.moves > 40
    rewiring = {"kind": "rewiring", "every": 70, "fraction": 0.5}
    assert auto_moves(**{"play.runner": "virtual", "changes": rewiring}).experiment.play.moves > 140


def test_auto_is_refused_where_nothing_is_forecast():
    with pytest.raises(ValueError, match="play.moves is auto.*weighting rule.*give a number"):
        auto_moves(**{"alpha.rule": "learned"})
    assert "neither a whole number" in call("run ring --moves many", status=2).stderr


# --- the answer of a played study -------------------------------------------------------------------------------------


@pytest.mark.parametrize("function", [ng.forecast, ng.study_data])
def test_a_key_in_place_of_an_argument_is_directed_to_settings(function):
    with pytest.raises(TypeError, match=f"{function.__name__}.*argument 'seeds'.*go into settings"):
        function("rows.csv", **ROLES, seeds=2)


def test_a_played_study_names_the_graph_that_converges_first():
    graphs = {"path": PATH, "complete": nx.complete_graph(SITES)}
    settings = UNSCORED | {"play.baseline": False, "play.moves": 3, "play.samples": 300, "seeds": 1}
    settings["model.release"] = "public"  # Sites of 80 rows would otherwise stay above a quarter on the path.
    study = ng.study_data("rows.csv", **ROLES, graph=graphs, settings=settings, out="study", jobs=1)
    reached = study.frame("curves").query(f"trial == 1 and pooled_mean <= {study.target_pooled}")
    assert study.frame("answer")["time_to_pooled"][1] == reached["time"].min()
    assert "topology=complete reaches a distance of" in study.answer
