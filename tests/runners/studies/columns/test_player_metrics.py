"""A user's player metric in the frames, figures and rankings of runs and studies, and the curves by player."""

import json
from functools import partial

import networkx as nx
import numpy as np
import pandas as pd
import pytest
import yaml

import nashgossip as ng
from nashgossip.agents import ExponentialFamilyModel
from nashgossip.games import Bernoulli, Game, PlayerSpec
from nashgossip.runners.reports.plots.curves import draw_measurements
from nashgossip.runners.studies.columns import curves
from nashgossip.runners.studies.definition.study_file import StudyError


def level(context):
    return 10 * context.player + context.move


def generated(context):
    return float(context.model.generate(20, context.rng)["x"].mean())


RING = {"topology.arguments.n": 4, "play.moves": 4, "play.runner": "rounds"}
OWN = RING | {"play.metrics": {"level": level}}


def plan(settings=OWN, **keys):
    return {"experiment": "ring", "set": settings, "seeds": 1, "vary": {"alpha.self_weight": [0.2, 0.8]}, **keys}


def test_frames_of_a_run_have_the_metric_from_time_0(tmp_path):
    run = ng.run_experiment("ring", OWN, out=tmp_path / "run")
    (tmp_path / "run").rename(tmp_path / "moved")
    by_player = run.frame("players").pivot(index="time", columns="player", values="level")
    assert by_player.dropna(how="all").T.to_dict("list") == {0: [0, 10, 20, 30], 4: [4, 14, 24, 34]}
    np.testing.assert_array_equal(run.frame()["level"], [15, np.nan, np.nan, np.nan, 19])
    assert run.frame("outcome")["level"].tolist() == [4, 14, 24, 34]
    (panel,) = draw_measurements(run).axes
    assert panel.get_title() == "level"
    assert panel.lines[1].get_xydata().tolist() == [[0, 10], [4, 14]]


@pytest.mark.parametrize("runner", ["rounds", "virtual", pytest.param("ray", marks=pytest.mark.slow)])
def test_metric_at_time_0_does_not_change_play(runner, tmp_path):
    settings = RING | {"play.runner": runner, "play.mode": "synchronous", "play.measure": 0}
    plain = ng.run_experiment("ring", settings, out=tmp_path / "plain").frame("players")
    settings["play.metrics"] = {"generated": generated, "level": level}
    measured = ng.run_experiment("ring", settings, out=tmp_path / "measured").frame("players")
    assert measured["level"][:4].tolist() == [0, 10, 20, 30]
    assert measured["error"].tolist() == plain["error"].tolist()


def test_player_without_a_trained_model_has_a_missing_value():
    family = Bernoulli((2,))
    rows = family.space.batch({"x": [[0, 1], [1, 0], [1, 1]]})
    own = {"level": level}
    untrained = PlayerSpec(model=partial(ExponentialFamilyModel, family), space=family.space, metrics=own)
    specs = {0: PlayerSpec(family, data=rows, metrics=own), 1: untrained}
    graph = nx.DiGraph([(0, 0, {"alpha": 1.0}), (0, 1, {"alpha": 1.0})])
    first, last = ng.play(Game(graph, specs), moves=2).measurements
    assert first.figure("level") == (0, None)
    assert last.figure("level") == (2, 12)


def test_means_leave_out_attackers(tmp_path):
    settings = OWN | {"conduct.players": {3: {"kind": "poisoner", "how": "shift"}}}
    run = ng.run_experiment("ring", settings, out=tmp_path / "run")
    assert run.frame()["level"].dropna().tolist() == [10, 14]
    found = ng.study(plan(settings, measure=["players"]), out=tmp_path / "study", jobs=1)
    assert found.frame()["level"].tolist() == [14, 14]
    assert "mean_level" not in found.frame()
    assert found.frame("curves")["level"].dropna().tolist() == [10, 14, 10, 14]
    assert found.frame("players")["level"].max() == 34


def test_study_ranks_and_draws_the_metric(tmp_path):
    content = plan({"topology.arguments.n": 4, "play.metrics": {"mean_time": level}}, vary={"play.moves": [2, 4]})
    found = ng.study(content, objective="max:mean_time", out=tmp_path, jobs=1)
    assert found.summary()["best"] == {"play.moves": 4}
    for name in ("table", "points", "answer"):
        assert found.frame(name)["mean_time"].tolist() == [17, 19]
    (panel,) = ng.runners.draw_figure(found, "mean_time").axes
    assert [line.get_ydata().tolist() for line in panel.lines] == [[15, 17], [15, 19]]


@pytest.mark.parametrize("names", [["likeness"], ["mean_error"], ["own", "own_error"], ["weight"]])
def test_study_refuses_the_name_of_another_column_before_play(names, tmp_path):
    content = plan(RING | {"play.metrics": dict.fromkeys(names, level)}, measure={"weight": "builtins:id"})
    with pytest.raises(StudyError, match=f"the player metric '{names[-1]}' clashes"):
        ng.study(content, out=tmp_path, jobs=1)
    assert not (tmp_path / "trials").exists()


def test_curves_by_player_are_the_records_of_the_run(tmp_path):
    settings = OWN | {"play.runner": "virtual", "play.mode": "asynchronous", "network.latency": 1.5}
    found = ng.study({"experiment": "ring", "set": settings, "seeds": 1}, out=tmp_path / "study", jobs=1)
    run = ng.run_experiment("ring", settings | {"seed": found.table["seed"][0].as_py()}, out=tmp_path / "run")
    columns = ["time", "player", "moves", "error", "regret", "staleness", "staleness_since_sent", "level"]
    expected = run.frame("players")[columns]
    pd.testing.assert_frame_equal(ng.read_study(found).frame("players")[columns], expected)
    means = expected.groupby("time")[["staleness", "staleness_since_sent"]].mean()
    assert (means["staleness_since_sent"] > means["staleness"]).any()
    np.testing.assert_allclose(found.frame("curves")[means.columns], means)


def test_large_games_keep_fewer_records_and_all_measurements(tmp_path, monkeypatch):
    content = {"experiment": "ring", "set": OWN | {"play.moves": 12, "play.measurements": 4}, "seeds": 1}
    monkeypatch.setattr(curves, "MOST_PLAYER_ROWS", 12)
    assert ng.study(content, out=tmp_path / "a", jobs=1).frame("players")["time"].unique().tolist() == [0, 4, 6, 8, 12]
    monkeypatch.setattr(curves, "MOST_PLAYER_ROWS", 7)
    with pytest.raises(ValueError, match="expected one of: table, points, answer, curves$"):
        ng.study(content, out=tmp_path / "b", jobs=1).frame("players")


def test_stored_study_with_the_column_mean_name_opens_under_the_name(tmp_path):
    figures = {"f": {"x": "alpha.self_weight", "y": ["level"]}}
    ng.study(plan(figures=figures), objective="max:level", out=tmp_path, jobs=1)
    content = yaml.safe_load((tmp_path / "study.yaml").read_text())
    del content["experiment"]["after_play"]
    content["objective"] = "max:mean_level"
    content["figures"]["f"]["y"] = ["mean_level"]
    (tmp_path / "study.yaml").write_text(yaml.safe_dump(content))
    for file in (tmp_path / "trials").iterdir():
        result = json.loads(file.read_text())
        result["row"]["mean_level"] = result["row"].pop("level")
        file.write_text(json.dumps(result))
    found = ng.read_study(tmp_path)
    assert found.frame("answer")["level"].tolist() == [19, 19]
    assert found.figures["f"].y == ["level"]
