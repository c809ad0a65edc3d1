"""Studies: the table, what is gone on with, trials that fail, SIGKILL in the middle, and the command."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.runners import ExperimentError, load_experiment, read_study, study, study_names
from nashgossip.runners.cli import main as command
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import load_study
from nashgossip.runners.studies.figures import draw_study
from nashgossip.runners.studies.page import render_study
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.runners.studies.playing.single_trial import play_trial
from nashgossip.runners.studies.plots.chart import shown_trials

from ....ray_runs import ray_session

SMALL: dict[str, Any] = {
    "name": "small",
    "experiment": "ring",
    "set": {"play.moves": 8, "play.samples": 5000, "play.measure": 0, "topology.arguments": {"n": 4}},
    "vary": {"alpha.self_weight": [0.2, 0.4, 0.6]},
    "seeds": 2,
    "measure": ["graph"],
    "figures": {
        "rates": {"kind": "scatter", "x": "predicted_rate", "y": ["measured_rate"], "x_scale": "log"},
        "speed": {"x": "alpha.self_weight", "y": ["measured_rate", "predicted_rate"]},
        "errors": {"kind": "curves", "y": ["error_rms"], "by": "alpha.self_weight", "y_scale": "log"},
        "nothing": {"x": "alpha.self_weight", "y": ["accuracy_max"]},
    },
}
FAILING = {
    **SMALL,
    "vary": {"topology.arguments": [{"n": 4}, {"n": -1}, {"n": 5}]},
    "figures": {"wrong": {"x": "trial", "y": ["honest_error_max"]}, "right": {"x": "trial", "y": ["predicted_rate"]}},
}

QUICK = ("collapse", "delay-loss", "equilibrium", "scale", "verifiers")
FIGURES = ("figure-1", "figure-1-small", "figure-2", "figure-2-small", "figure-3")
EXHAUSTIVE = ("eight-languages", "few-labels", *FIGURES, "neural-memory", "neural-verifiers", "private-images")
"""Studies that load a large model or many images, or repeat the experiment of another study."""
TIERS = dict.fromkeys(QUICK, ()) | dict.fromkeys(EXHAUSTIVE, pytest.mark.exhaustive)


@pytest.fixture
def session() -> Iterator[None]:
    """Trials are played in the session that is open."""
    with ray_session():
        yield


def results(table: pa.Table) -> pa.Table:
    """The table without wall-clock times."""
    return table.drop_columns(["seconds"])


def file_of(tmp_path: Path, content: dict[str, Any]) -> str:
    path = tmp_path / "study.yaml"
    path.write_text(yaml.safe_dump(content), encoding="utf-8")
    return str(path)


@pytest.mark.slow
@pytest.mark.usefixtures("session")
@pytest.mark.usefixtures("unprepared")
def test_trials_are_played_side_by_side_in_workers_and_those_that_raise_stop_no_other(tmp_path: Path) -> None:
    rows: list[dict[str, Any]] = []
    found = study(FAILING, out=tmp_path / "s", jobs=2, on_trial=rows.append)
    assert sorted(row["trial"] for row in rows) == list(range(6))
    assert found.table.column("trial").to_pylist() == list(range(6))
    failed = [outcome == "failed" for outcome in found.table.column("outcome").to_pylist()]
    assert failed == [False, False, True, True, False, False]
    trial = plan_trials(found.file, found.file.base())[5]
    here = play_trial(found.file.base(), trial, found.file.measure)["row"]
    assert {**here, "seconds": 0} in [{**row, "seconds": 0} for row in rows]  # the very same in another process


@pytest.mark.slow
def test_a_study_is_played_read_back_drawn_and_gone_on_with(tmp_path: Path) -> None:
    found = study(SMALL, jobs=1, out=tmp_path / "s")
    table = found.table
    assert table.column("trial").to_pylist() == list(range(6))
    assert table.column_names[:5] == ["trial", "point", "replicate", "alpha.self_weight", "seed"]
    assert len(set(table.column("seed").to_pylist())) == 6
    assert table.column("error").null_count == 6
    assert pq.read_table(tmp_path / "s" / "table.parquet").equals(table)
    assert read_study(tmp_path / "s").table.equals(table)
    assert found.points.column("alpha.self_weight").to_pylist() == [0.2, 0.4, 0.6]
    assert found.points.column("predicted_rate_error").to_pylist() == pytest.approx([0, 0, 0], abs=1e-12)
    html = found._repr_html_()
    assert "<p>small: 6 of 6 trials;" in html
    assert html.count("<tr") == 4
    assert 2 <= html.count("<th>") <= 6
    drawn = {path.name for path in draw_study(found)}
    assert drawn == {f"{name}.{kind}" for name in ("rates", "speed", "errors") for kind in ("png", "svg")}

    assert pq.read_table(tmp_path / "s" / "points.parquet").equals(found.points)

    (tmp_path / "s" / "trials" / "000003.json").unlink()
    (tmp_path / "s" / "trials" / "000004.json").write_text('{"row": {"tri', encoding="utf-8")  # half written
    started: list[tuple[int, int]] = []
    again = study(
        SMALL, jobs=1, out=tmp_path / "s", on_start=lambda path, finished, left: started.append((finished, left))
    )
    assert started == [(4, 2)]
    assert results(again.table).equals(results(table))
    assert again.curves is not None
    assert again.curves.equals(found.curves)

    with pytest.raises(StudyError, match="holds another study: seed differs; choose another --out"):
        study(SMALL, jobs=1, out=tmp_path / "s", seed=5)
    (tmp_path / "full").mkdir()
    (tmp_path / "full" / "file").touch()
    with pytest.raises(StudyError, match="exists already and holds no study.yaml"):
        study(SMALL, jobs=1, out=tmp_path / "full")


@pytest.mark.slow
@pytest.mark.usefixtures("unprepared")
def test_failed_trials_are_rows_and_do_not_stop_the_others(tmp_path: Path) -> None:
    call = ["study", file_of(tmp_path, FAILING), "--out", str(tmp_path / "s"), "--json", "--set", "seeds=1"]
    done = CliRunner().invoke(command.app, [*call, "--concurrency", "1"])
    assert done.exit_code == 1, done.stderr
    summary = json.loads(done.stdout)
    assert (summary["trials"], summary["finished"], summary["failed"]) == (3, 3, 1)
    assert "trial 1 failed: GeneratorError: " in done.stderr
    assert "no figure wrong: no trial has values for it" in done.stderr
    assert (tmp_path / "s" / "right.svg").is_file()
    table = read_study(tmp_path / "s").table
    assert [error is None for error in table.column("error").to_pylist()] == [True, False, True]
    assert table.column("outcome").to_pylist()[1] == "failed"
    assert summary["table"] == str(tmp_path / "s" / "table.parquet")


@pytest.mark.slow
@pytest.mark.usefixtures("unprepared")
def test_trials_that_failed_are_played_again_when_the_study_goes_on(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A file of data that was missing is there the second time; whoever had a result keeps it."""
    monkeypatch.chdir(tmp_path)
    data = {"source": "npz", "file": "rows.npz", "holdout": 0.0}
    changes = {"data": data, "topology": {"generator": "ring", "arguments": {"n": 3}}, "play.moves": 5}
    content = {"experiment": "ring", "set": changes, "vary": {"alpha.self_weight": [0.2, 0.5]}, "seeds": 1}
    assert study(content, out="s", jobs=1).failed == 2
    np.savez("rows.npz", x=np.random.default_rng(0).normal(size=(60, 4)))
    played: list[int] = []
    assert study(content, out="s", jobs=1, on_trial=lambda row: played.append(row["trial"])).failed == 0
    assert played == [0, 1]
    assert study(content, out="s", jobs=1, on_trial=lambda row: played.append(row["trial"])).failed == 0
    assert played == [0, 1]


@pytest.mark.slow
@pytest.mark.usefixtures("session")
def test_relative_paths_mean_the_same_in_the_processes_that_play_trials(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("edges.csv").write_text("from,to\na,b\nb,c\nc,a\n")
    changes = {"topology": {"file": "edges.csv"}, "play.moves": 5}
    found = study({"experiment": "ring", "set": changes, "seeds": 2}, out="s", jobs=2)
    assert found.table["error"].to_pylist() == [None, None]


def test_a_trial_counts_without_what_theory_cannot_say_of_it(tmp_path: Path) -> None:
    settings = [
        "vary={}",
        "figures={}",
        "seeds=1",
        "set.gossip.every=2",
        "set.play.moves=20",
        "measure.averaging={error: 0.1}",
    ]
    (row,) = study("collapse", settings=settings, out=tmp_path / "s", jobs=1).table.to_pylist()
    assert row["error"] is None
    assert row["variance_predicted"] is row["half_life"] is None
    assert 0 < row["variance_measured"] <= 0.25, "that of bits"


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("name", [pytest.param(n, marks=TIERS.get(n, pytest.mark.slow)) for n in study_names()])
def test_the_first_trial_of_a_built_in_study_plays(name: str, require_data: Callable[[str], None]) -> None:
    """Some are of experiments on `virtual`, some on `rounds`, some on `fleet`."""
    file = load_study(name)
    if isinstance(file.experiment, str):
        require_data(file.experiment)
    base = file.base()
    first = plan_trials(file, base)[0]
    options = experiment_of(dict(base), settings=first.settings).model.options
    steps = [f"model.options.{name}=2" for name in ("warmup", "steps") if name in options]
    if base["model"]["options"].get("model") == "tiny":  # its first use would train it for minutes
        steps += ["model.options.model={model_type: gpt2, n_embd: 16, n_layer: 1, n_head: 2}", "data.options.rows=100"]
    if base["model"]["personal"].get("kind") == "cnn":
        steps += ["model.personal.options.steps=2", "data.train_rows=200"]
    quick = ("play.moves=2", "play.samples=20", "play.measure=0", "play.measurements=2", *steps)
    found = play_trial(base, replace(first, settings=(*first.settings, *quick)), {}, curves=False)
    assert found["row"]["error"] is None


@pytest.mark.slow
def test_a_figure_shows_each_setting_with_its_best_value_of_another_key(tmp_path: Path) -> None:
    changes = ["set.play.moves=10", "set.topology.arguments={n: 4}", "seeds=2", "vary.alpha.self_weight=[0.2, 0.8]"]
    figure = (
        "figures={a: {x: alpha.self_weight, y: [equilibrium_error_rms], best: {play.samples: equilibrium_error_rms}}}"
    )
    found = study("ring", settings=["vary.play.samples=[5, 500]", *changes, figure], out=tmp_path / "a", jobs=1)
    rows = shown_trials(found, found.figures["a"])
    assert len(rows) == 4
    points = {(p["alpha.self_weight"], p["play.samples"]): p["equilibrium_error_rms"] for p in found.points.to_pylist()}
    for row in rows:
        here = row["alpha.self_weight"]
        assert row["play.samples"] == max((5, 500), key=lambda samples, here=here: points[here, samples])


@pytest.mark.usefixtures("unprepared")
def test_a_study_of_which_nothing_plays_says_so(tmp_path: Path) -> None:
    arguments = ["study", "ring", "--vary", "topology.arguments.n=-1", "--set", "seeds=1", "--jobs", "1", "--json"]
    arguments += ["--vary", "play.moves=2", "--vary", "play.samples=5"]  # figures fix a third key at its first value
    result = CliRunner().invoke(command.app, [*arguments, "--out", str(tmp_path / "none")], catch_exceptions=False)
    assert result.exit_code == 1, result.output
    assert json.loads(result.stdout)["failed"] == 1


def test_settings_that_no_trial_uses_are_refused_before_play(tmp_path: Path) -> None:
    with pytest.raises(ExperimentError, match="the runner 'rounds' does not support message loss"):
        study({**SMALL, "vary": {"network.loss": [0, 0.5]}}, settings=["play.runner=rounds"], out=tmp_path / "none")
    assert not (tmp_path / "none").exists()


@pytest.mark.slow
def test_a_point_shows_the_mean_over_the_seeds_that_know_a_figure(tmp_path: Path) -> None:
    call = [
        "study",
        file_of(tmp_path, {**SMALL, "seeds": 3, "figures": {"nothing": SMALL["figures"]["nothing"]}}),
        "--jobs",
        "1",
        "--out",
        str(tmp_path / "s"),
    ]

    def told(rates: list[float | None]) -> str:
        """What the finished study tells once its trials have these rates."""
        for number, rate in enumerate(rates):
            file = tmp_path / "s" / "trials" / f"{number:06d}.json"
            content = json.loads(file.read_text())
            file.write_text(json.dumps({**content, "row": {**content["row"], "measured_rate": rate}}))
        done = CliRunner().invoke(command.app, call)
        assert done.exit_code == 0
        return done.output

    assert CliRunner().invoke(command.app, call).exit_code == 0
    shown = told([None, -0.2, -0.4, None, None, None, -0.9, -0.9, -0.9])
    assert "9 trials in" in shown
    assert "all are finished already" in shown
    assert "0/0" not in shown
    points = pq.read_table(tmp_path / "s" / "points.parquet")
    assert points["measured_rate"].to_pylist() == [pytest.approx(-0.3), None, pytest.approx(-0.9)]
    assert points["measured_rate_count"].to_pylist() == [2, 0, 3]
    assert points["measured_rate_error"].to_pylist() == [pytest.approx(0.1), None, pytest.approx(0)]
    assert "-0.3 ± 0.1" in shown
    found = read_study(tmp_path / "s")
    assert "<th>bytes to target</th>" in found._repr_html_()
    assert ">-0.30 ± 0.10 (2 of 3)</td>" in render_study(found)
    assert "measured" in told([None] * 9), "the column stays where a rate is predicted"


def test_requests_that_are_wrong_end_with_status_2(tmp_path: Path) -> None:
    wrong = file_of(tmp_path, {**SMALL, "vary": {"alpha.self_wieght": [0.1]}})
    figures = tmp_path / "figures.yaml"
    figures.write_text(yaml.safe_dump({**SMALL, "figures": {"speed": {"x": "trial", "y": ["mesured_rate"]}}}))
    for arguments, message in (
        (
            [str(figures)],
            "error: figure 'speed' asks for column 'mesured_rate', which is not in table.parquet; did you mean "
            "'measured_rate'?",
        ),
        ([wrong], "unknown key 'alpha.self_wieght'; did you mean 'alpha.self_weight'?"),
        (["topology-zo"], "did you mean 'topology-zoo'?"),
        (["topology-zoo", "--jobs", "0"], "jobs is 0, expected at least 1"),
        (["topology-zoo", "--seed", "-1"], "seed is -1, expected a whole number of at least 0"),
    ):
        done = CliRunner().invoke(command.app, ["study", *arguments, "--out", str(tmp_path / "none")])
        assert done.exit_code == 2
        assert message in " ".join(done.stderr.split())
    assert not (tmp_path / "none").exists()
    with pytest.raises(StudyError, match="is not a study directory: it holds no study.yaml"):
        read_study(tmp_path / "none")


@pytest.mark.slow
def test_frames(tmp_path: Path) -> None:
    found = study({**SMALL, "seeds": 1, "curves": False}, jobs=1, out=tmp_path / "s")
    assert list(found.frame()["trial"]) == [0, 1, 2]
    assert len(found.frame("points")) == 3
    with pytest.raises(ValueError, match="frame is 'curves', expected one of: table, points"):
        found.frame("curves")


@pytest.mark.slow
def test_differences_are_taken_seed_by_seed(tmp_path: Path) -> None:
    found = study({**SMALL, "paired": True, "curves": False}, jobs=1, out=tmp_path / "s")
    table = found.differences("alpha.self_weight", 0.2)
    assert table.column("alpha.self_weight").to_pylist() == [0.4, 0.6]
    rows = {(r["alpha.self_weight"], r["replicate"]): r["equilibrium_error_rms"] for r in found.table.to_pylist()}
    apart = [rows[0.4, k] - rows[0.2, k] for k in range(2)]
    assert table.column("equilibrium_error_rms").to_pylist()[0] == pytest.approx(sum(apart) / 2)
    assert table.column("equilibrium_error_rms_error").to_pylist()[0] == pytest.approx(abs(apart[0] - apart[1]) / 2)
    assert table.column("trials").to_pylist() == [2, 2]
    with pytest.raises(StudyError, match="no trial has alpha.self_weight = 0.3, expected a varied key"):
        found.differences("alpha.self_weight", 0.3)
    with pytest.raises(StudyError, match="has different seeds at every point; play it with paired: true"):
        study({**SMALL, "seeds": 1, "vary": {}, "figures": {}}, jobs=1, out=tmp_path / "t").differences(
            "alpha.self_weight", 0.2
        )


@pytest.mark.slow
def test_a_study_on_another_storage(tmp_path: Path) -> None:
    where = f"memory://{tmp_path.name}/s"
    found = study({**SMALL, "seeds": 1}, jobs=1, out=where)
    assert len(draw_study(found, ["speed"])) == 2
    assert read_study(where).table.equals(found.table)
    described = study({**SMALL, "seeds": 1, "description": "other words"}, jobs=1, out=where)
    assert read_study(where).file.description == "other words"
    assert described.table.equals(found.table)


@pytest.mark.slow
def test_a_study_resumes_after_its_texts_were_reworded(tmp_path: Path) -> None:
    def worded(text: str) -> dict[str, Any]:
        claim = {"says": text, "source": "a test", "expected": [{"of": "moves", "above": 0}]}
        experiment = load_experiment("ring", [f"description={text}"]).model_dump(mode="json")
        return {**SMALL, "seeds": 1, "experiment": experiment, "claim": claim}

    first = study(worded("old words"), jobs=1, out=tmp_path / "s")
    played: list[dict[str, Any]] = []
    again = study(worded("new words"), jobs=1, out=tmp_path / "s", on_trial=played.append)
    assert played == []
    assert again.table.equals(first.table)
    assert read_study(tmp_path / "s").summary()["claim"]["says"] == "new words"


def test_columns_of_several_kinds() -> None:
    rows = [{"trial": 0, "a": 1, "b": 1, "c": None}, {"trial": 1, "a": 2.5, "b": [1, 2], "c": None}]
    table, curves = tabulate({"row": row, "curve": None} for row in rows)
    assert table.schema.types == [pa.int64(), pa.float64(), pa.string(), pa.float64()]
    assert table.column("b").to_pylist() == ["1", "[1, 2]"]
    assert curves is None


@pytest.mark.kills
@pytest.mark.slow
@pytest.mark.usefixtures("session")
def test_a_study_killed_in_the_middle_ends_with_the_same_table(tmp_path: Path) -> None:
    content = {**SMALL, "set": {**SMALL["set"], "play.moves": 150, "play.samples": 500}, "seeds": 4, "figures": {}}
    whole = study(content, out=tmp_path / "whole", jobs=2)
    out = tmp_path / "killed"
    call = [sys.executable, "-m", "nashgossip.runners", "study", file_of(tmp_path, content), "--out", str(out)]
    environment = {key: value for key, value in os.environ.items() if key != "RAY_ADDRESS"}
    with subprocess.Popen([*call, "--jobs", "1"], env=environment, stderr=subprocess.DEVNULL) as process:
        end = time.monotonic() + 90
        while len(list(out.glob("trials/*.json"))) < 3:
            assert process.poll() is None, "it ended before it could be killed"
            assert time.monotonic() < end, "no trial was finished"
            time.sleep(0.01)
        os.kill(process.pid, signal.SIGKILL)
    before = {path.name: path.read_bytes() for path in out.glob("trials/*.json")}
    assert 3 <= len(before) < 12
    again = study(content, out=out, jobs=2)
    assert results(again.table).equals(results(whole.table))
    assert again.curves is not None
    assert again.curves.equals(whole.curves)
    assert {name: (out / "trials" / name).read_bytes() for name in before} == before


@pytest.mark.slow
def test_a_study_that_is_interrupted_before_its_first_trial_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_: Any, **__: Any) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("nashgossip.runners.studies.planning.plans.plan_trials", interrupt)
    done = CliRunner().invoke(command.app, ["study", "ring"])
    assert (done.exit_code, done.stderr.strip()) == (130, "error: interrupted; nothing was played")
