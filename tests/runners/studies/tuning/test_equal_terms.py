"""Budgets, tuning on validation rows, and the figures that compare methods."""

import numpy as np
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.games import load_dataset
from nashgossip.runners import compare, read_study, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.studies import StudyError, draw_figure
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.page import render_study
from nashgossip.runners.studies.tuning.choice import plan_tuning

RING = {
    "experiment": "ring",
    "set": {
        "topology.arguments": {"n": 3},
        "play.runner": "virtual",
        "play.mode": "synchronous",
        "network.compute": "1 s",
        "play.moves": 8,
        "play.measurements": 5,
        "play.measure": 0,
    },
    "vary": {"play.samples": [10, 100]},
    "seeds": [1],
    "objective": "max:mean_held_out",
}


def measurements(found, trial, column="held_out"):
    return [row for row in found.curves.to_pylist() if row["trial"] == trial and row[column] is not None]


@pytest.fixture(scope="module")
def ring(tmp_path_factory):
    return study(RING | {"budget": {"seconds": "5 s"}}, out=tmp_path_factory.mktemp("ring") / "study", jobs=1)


@pytest.fixture(scope="module")
def digits(tmp_path_factory):
    """An experiment on a file of digits, and the settings that replace its test rows by validation rows."""
    folder, batch = tmp_path_factory.mktemp("digits"), load_dataset("digits").batch
    for name, rows in {"train": slice(300), "validation": slice(300, 400), "test": slice(400, 500)}.items():
        np.savez(folder / f"{name}.npz", x=batch["x"][rows], label=batch["label"][rows])
    data = {"source": "npz", "file": str(folder / "train.npz"), "label": "label", "holdout": 0.0}
    experiment = {
        "name": "few-digits",
        "topology": {"generator": "ring", "arguments": {"n": 3}},
        "data": data | {"test": {"file": str(folder / "test.npz")}},
        "model": {"kind": "low-rank-mixture"},
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0, "baseline": False},
    }
    return experiment, {"data.test.file": str(folder / "validation.npz")}


def test_a_result_is_the_last_measurement_that_fits_the_budget(ring):
    for row in ring.table.to_pylist():
        (expected,) = [one for one in measurements(ring, row["trial"]) if one["simulated_time"] == 4]
        assert row["held_out_within_budget"] == expected["held_out"]
        assert (row["time_within_budget"], row["bytes_within_budget"]) == (4, expected["bytes"])
    assert ring.summary()["objective"] == "max:held_out_within_budget"
    assert not ring.notes


@pytest.mark.slow
def test_budgets_change_without_playing_again_and_say_what_is_unequal(ring):
    exact = measurements(ring, 0)[0]["bytes"]
    budgets = {"tight": {"bytes": exact}, "long": {"seconds": "1 min"}, "between": {"seconds": 3.9, "bytes": "1 GB"}}
    played = []
    found = study(RING | {"budget": budgets}, out=ring.path, jobs=1, on_trial=played.append)
    assert not played
    assert found.table["bytes_within_tight"].to_pylist() == [exact, None]
    assert found.table["time_within_between"].to_pylist() == [2, 2]
    assert "Only play.samples=10 has a value of held_out_within_tight" in found.answer
    none, ended, rare = found.notes
    assert "trials of play.samples=100 have no score within it" in none
    assert "budget of 60 s: trials of play.samples=10; play.samples=100 ended before they had used 80 %" in ended
    assert "were last measured before they had used 80 % of it; raise play.measurements" in rare
    assert read_study(ring.path).notes == found.notes


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"budget": {}}, "is no budget, expected bytes, seconds or both"),
        ({"budget": {"byte": 1}}, "is no budget"),
        ({"budget": {"bytes": "2 min"}}, "bytes is '2 min'"),
        ({"budget": {"a": {"seconds": 0}}}, "seconds is 0, expected a finite number above 0"),
        ({"curves": False}, "a budget is read from the curves"),
        ({"objective": "max:gain_mean"}, "has no value within a budget"),
        ({"objective": "max:held_out_within_small"}, "did you mean 'held_out_within_budget'"),
        ({"set": {"play.runner": "rounds"}}, "the engine rounds does not simulate them"),
        ({"set": {"play.runner": "virtual"}}, "the network's times have no unit"),
    ],
)
def test_a_budget_that_cannot_be_applied_is_refused(change, message, tmp_path):
    with pytest.raises(StudyError, match=message):
        study(RING | {"budget": {"seconds": 5}} | change, out=tmp_path / "study", jobs=1)


@pytest.mark.slow
def test_the_time_of_a_personal_network_includes_its_training(digits, tmp_path):
    pytest.importorskip("torch")
    settings = {
        "play.runner": "virtual",
        "play.mode": "synchronous",
        "network.compute": "1 s",
        "network.speed": {"1": 0.5},
        "model.personal": {"kind": "cnn", "options": {"steps": 5}},
    }
    figure = {"kind": "curves", "x": "simulated_time", "y": "accuracy", "by": "network.example_time", "x_scale": "log"}
    content = {"experiment": digits[0], "set": settings, "vary": {"network.example_time": [0.01, None]}, "seeds": [1]}
    budget = {"enough": {"seconds": 9}, "short": {"seconds": 8}}
    found = study(content | {"budget": budget, "figures": {"time": figure}}, out=tmp_path / "study", jobs=1)
    timed, free = found.table.to_pylist()
    ready = timed["simulated_time"] + 5 * 64 * 0.01 / 0.5
    assert timed["time_within_enough"] == pytest.approx(ready)
    assert (timed["accuracy_within_enough"], timed["accuracy_within_short"]) == (timed["accuracy_mean"], None)
    assert any("example_time=none train personal models in no time" in note for note in found.notes)
    lines = draw_figure(found, "time").axes[0].lines
    assert [line.get_xdata().tolist() for line in lines] == [[pytest.approx(ready)], [free["simulated_time"]]]
    assert all(line.get_marker() != "none" for line in lines)


@pytest.mark.slow
def test_parameter_methods_train_on_the_clock_and_a_diverged_candidate_loses(digits, tmp_path):
    pytest.importorskip("torch")
    settings = {
        "play.runner": "virtual",
        "play.mode": "synchronous",
        "network.example_time": "1 ms",
        "model.personal": {"kind": "cnn", "options": {"steps": 5}},
    }
    candidates = {
        "data": [{"model.personal.options.rate": rate} for rate in (1e30, 0.01)],
        "fedavg": [{"play.exchange.options.rate": rate} for rate in (1e30, 0.01)],
    }
    content = {
        "experiment": digits[0],
        "set": settings,
        "vary": {"play.exchange": ["data", {"kind": "fedavg", "options": {"steps": 5}}]},
        "seeds": [1],
        "budget": {"seconds": "1 min"},
        "tune": {"for": "play.exchange", "set": digits[1], "candidates": candidates},
    }
    found = study(content, out=tmp_path / "study", jobs=1)
    assert [one.chosen for one in found.tuning.candidates] == [False, True, False, True]
    assert "diverged" in found.tuning.candidates[0].failure
    game, fedavg = found.table.to_pylist()
    assert game["time_within_budget"] == pytest.approx(game["simulated_time"] + 5 * 64 * 0.001)
    assert fedavg["time_within_budget"] == fedavg["simulated_time"] > 0


@pytest.mark.slow
@pytest.mark.parametrize("curves", [True, False])
def test_continual_training_is_charged_once_or_reported_as_free(digits, curves, tmp_path, caplog):
    pytest.importorskip("torch")
    settings = {
        "play.runner": "virtual",
        "play.mode": "synchronous",
        "model.personal": {"kind": "mlp", "training": "continual", "options": {"steps": 5}},
    }
    timed = {"network.example_time": "1 ms"}
    methods = {"timed": timed, "free": {}, "private": timed | {"privacy": {"epsilon": 50, "clip": 8, "secret": False}}}
    content = {"experiment": digits[0], "set": settings, "variants": {"m": methods}, "vary": {"m": list(methods)}}
    if curves:
        content["budget"] = {"seconds": "1 min"}
        content["objective"] = "max:best_accuracy_within_budget"
        content["figures"] = {"time": {"kind": "curves", "y": "accuracy", "by": "m"}}
    else:
        content["objective"] = "min:simulated_time"
    found = study(content | {"curves": curves, "seeds": [1]}, out=tmp_path, jobs=1)
    for text in (caplog.text, render_study(found), found.summary()["notes"][0], read_study(tmp_path).notes[0]):
        assert "trials of m=free; m=private train personal models in no time" in text
    if curves:
        assert found.table["time_within_budget"].equals(found.table["simulated_time"])
        assert "and none in others" in draw_figure(found, "time").get_label()
        assert "is optimistic" in str(found)


@pytest.mark.slow
def test_single_measurements_at_different_times_are_one_marker(tmp_path):
    settings = RING["set"] | {"play.measurements": 2, "network.compute": {"kind": "exponential", "mean": "1 s"}}
    figure = {"kind": "curves", "x": "simulated_time", "y": "held_out"}
    content = {"experiment": "ring", "set": settings, "seeds": 2, "figures": {"time": figure}}
    found = study(content, out=tmp_path / "study", jobs=1)
    (line,) = draw_figure(found, "time").axes[0].lines
    points = [measurements(found, trial)[0] for trial in (0, 1)]
    assert points[0]["simulated_time"] != points[1]["simulated_time"]
    expected = [np.mean([point[name] for point in points]) for name in ("simulated_time", "held_out")]
    assert line.get_xydata().tolist() == [pytest.approx(expected)]
    assert line.get_marker() != "none"


class Failing:
    def __init__(self, space):
        self.space = space

    def learn(self, sources, rng):
        raise RuntimeError("only in play")

    generate = learn


BROKEN = {"model.kind": Failing}


def tuned(digits, **changes):
    experiment, validation = digits
    candidates = {
        "game": [{"data.train_rows": 20}, {"data.train_rows": 100}],
        "alone": [BROKEN, {"data.train_rows": 50}],
    }
    return {
        "experiment": experiment,
        "variants": {"method": {"game": {}, "alone": {"alpha.self_weight": 1.0}}},
        "vary": {"method": ["game", "alone"], "play.samples": [50, 60]},
        "seeds": [1],
        "tune": {"for": "method", "set": validation, "seeds": [100], "candidates": candidates} | changes,
    }


@pytest.mark.slow
def test_settings_are_chosen_on_validation_rows_and_scored_on_test_rows(digits, tmp_path):
    played = []

    def interrupt(row):
        played.append(row)
        if len(played) == 2:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt, match="resume with"):
        study(tuned(digits), out=tmp_path / "study", jobs=1, on_trial=interrupt)
    found = study(tmp_path / "study", jobs=1, on_trial=interrupt)
    assert [row.get("candidate") for row in played] == [1, 2, 1, 2, None, None, None, None]
    assert [one.chosen for one in found.tuning.candidates] == [False, True, False, True]
    assert "only in play" in found.tuning.candidates[2].failure
    assert not found.failed

    def accuracy(name, seed, **settings):
        content = {"experiment": digits[0], "set": {"data.train_rows": 100, **settings}, "seeds": [seed]}
        return study(content, out=tmp_path / name, jobs=1).table["accuracy_mean"][0].as_py()

    assert found.tuning.candidates[1].value == accuracy("validation", 100, **digits[1])
    assert found.table["accuracy_mean"][0].as_py() == accuracy("test", 1)
    again = study(found.path, objective="min:accuracy_mean", jobs=1, on_trial=played.append)
    assert len(played) == 8
    assert again.tuning == read_study(found.path).tuning == found.tuning
    shown = CliRunner().invoke(app, ["study", str(found.path), "--set", "figures={}"], env={"COLUMNS": "200"})
    for text in (shown.output, render_study(found)):
        assert "chosen by max:accuracy_mean" in text
        assert "data.train_rows=100" in text


@pytest.mark.slow
def test_only_the_groups_whose_choices_are_used_are_tuned(digits, tmp_path):
    candidates = {name: [BROKEN, {"data.train_rows": 20}] for name in ("game", "alone")}
    content = tuned(digits, candidates=candidates, reuse={"play.samples": {"60": 50}})
    content["tune"]["for"] = ["method", "play.samples"]
    content["vary"]["play.samples"] = [60, 70]
    content["exclude"] = [{"method": "game", "play.samples": 70}]
    found = study(content, out=tmp_path, jobs=1)
    groups = [tuple(one.group.values()) for one in found.tuning.candidates if one.chosen]
    assert groups == [("game", 50), ("alone", 70), ("alone", 50)]
    assert found.table["error"].to_pylist() == [None] * 3
    played = []
    assert study(tmp_path, jobs=1, on_trial=played.append).tuning == found.tuning
    assert not played


@pytest.mark.slow
def test_a_method_whose_candidates_all_fail_is_not_played(digits, tmp_path):
    content = tuned(digits, candidates={"game": [{}], "alone": [BROKEN]}) | {"vary": {"method": ["game", "alone"]}}
    found = study(content, out=tmp_path / "study", jobs=1)
    game, alone = found.table["error"].to_pylist()
    assert game is None
    assert "none of its candidates has a value" in alone


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"candidates": {"game": [{}, {}], "alone": [{}]}}, "game has 2, alone has 1; expected the same number"),
        ({"candidates": {"game": [{}]}}, "no entry for method=alone"),
        ({"candidates": {"game": [{}], "alone": [{"samples": 5}]}}, "samples, which conflicts with play.samples"),
        ({"for": ["graph"]}, "tune.for has 'graph', expected varied keys: method, play.samples"),
        ({"set": {"play.moves": 2}}, "leaves the test rows among the scored rows"),
        ({"seeds": [1, 1]}, "repeats an entry"),
        ({"reuse": {"play.samples": {"60": 50}}}, "reuse has 'play.samples', expected a key of `for`"),
        ({"reuse": {"method": {"game": "alone", "alone": "game"}}}, "expected a value that is tuned itself"),
        ({"seed": 1}, "did you mean 'seeds'"),
    ],
)
def test_tuning_on_unequal_terms_is_refused(digits, change, message, tmp_path):
    with pytest.raises(StudyError, match=message):
        study(tuned(digits, **change), out=tmp_path / "study", jobs=1)
    assert not (tmp_path / "study").exists()


def test_each_player_with_its_own_test_rows_needs_validation_rows(tmp_path):
    rng = np.random.default_rng(0)
    files = {name: str(tmp_path / f"{name}.npz") for name in ("north", "south", "test", "validation")}
    for file in files.values():
        np.savez(file, x=rng.normal(size=(20, 2)), label=np.arange(20) % 2)
    players = {name: {"file": files[name], "test": {"file": files["test"]}} for name in ("north", "south")}
    experiment = {
        "name": "sites",
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "label": "label", "players": players},
        "model": {"kind": "conditional-gaussian"},
    }

    def tuned(*names, **others):
        changes = {f"data.players.{name}.test.file": files["validation"] for name in names}
        tune = {"for": "play.moves", "set": changes | others, "candidates": {"1": [{}]}}
        content = {"experiment": experiment, "vary": {"play.moves": [1]}, "tune": tune}
        file = parse_study(content)
        return plan_tuning(file, file.base())

    with pytest.raises(StudyError, match="leaves the test rows among the scored rows"):
        tuned("north")
    assert len(tuned("north", "south")) == 1
    with pytest.raises(StudyError, match="in each data.players.NAME.test"):
        tuned("north", **{"data.test": {"file": files["validation"]}})


def test_another_share_of_the_same_rows_is_no_validation_set(tmp_path):
    tune = {"for": "play.moves", "set": {"data.test_share": 0.2}, "candidates": {"1": [{}]}}
    with pytest.raises(StudyError, match="leaves the test rows among the scored rows"):
        study({"experiment": "hospitals", "vary": {"play.moves": [1]}, "tune": tune}, out=tmp_path / "study")


@pytest.mark.parametrize("exchange", ["fedavg", {"kind": "fedavg", "options": {"steps": 2}}])
def test_a_varied_exchange_leaves_the_default_model_open(exchange, tmp_path):
    (tmp_path / "rows.csv").write_text("a,b\n1,x\n2,y\n")
    data = {"source": "table", "file": str(tmp_path / "rows.csv")}
    content = {"experiment": {"name": "rows", "topology": {"generator": "ring", "arguments": {"n": 3}}, "data": data}}
    assert parse_study(content).base()["model"]["default_kind"] == "trees"
    varied = parse_study(content | {"vary": {"play.exchange": ["data", exchange]}})
    assert varied.base()["model"].keys().isdisjoint(["kind", "default_kind"])


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("experiment", "column", "figure"),
    [("ring", "mean_held_out", "held_out"), ("hospitals", "accuracy_mean", "accuracy")],
)
def test_other_methods_are_ranked_and_plotted_by_quality(experiment, column, figure, tmp_path):
    for method in ("data", "fedavg"):
        options = ["--runner", "rounds", "--moves", "2", "--set", f"play.exchange={method}"]
        done = CliRunner().invoke(app, ["run", experiment, *options, "--out", str(tmp_path / method)])
        assert done.exit_code == 0, done.output
    found = compare([tmp_path / "data", tmp_path / "fedavg"], out=tmp_path / "both")
    assert found.summary()["objective"] == f"max:{column}"
    assert next(iter(found.figures)) == figure
    assert not {"error_rms", "nash_gap", "total_variation"} & found.figures.keys()
    assert draw_figure(found, figure) is not None
    assert study(found.path).table.equals(found.table)


@pytest.mark.slow
def test_compared_runs_include_the_training_of_personal_networks(digits, tmp_path):
    pytest.importorskip("torch")
    content = digits[0] | {
        "model": {"kind": "low-rank-mixture", "personal": {"kind": "cnn", "options": {"steps": 5}}},
        "network": {"example_time": "1 ms"},
    }
    (tmp_path / "digits.yaml").write_text(yaml.safe_dump(content))
    for method in ("data", "d-psgd"):
        options = ["--runner", "virtual", "--set", f"play.exchange={method}", "--out", str(tmp_path / method)]
        if method != "data":
            options += ["--set", "model.personal.options={}"]
        done = CliRunner().invoke(app, ["run", str(tmp_path / "digits.yaml"), *options])
        assert done.exit_code == 0, done.output
    found = compare([tmp_path / "data", tmp_path / "d-psgd"], out=tmp_path / "both")
    added = [measurements(found, trial, "accuracy")[-1]["personal_training_time"] for trial in (0, 1)]
    assert added == [pytest.approx(5 * 64 * 0.001), 0]
    assert "leave out the training of personal models in trials of" in found.summary()["notes"][0]
