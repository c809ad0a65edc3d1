"""Runs side by side, and results as files for a paper."""

import json

import pytest
from typer.testing import CliRunner

from nashgossip.runners import compare, read_study, save_for_paper, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.studies import StudyError, draw_figure
from nashgossip.runners.studies.page import render_study

from ..cli.pictures import no_pictures as no_pictures
from .test_variation import printed


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    """Two seeds of each of two weights."""
    folder = tmp_path_factory.mktemp("runs")
    for weight in (0.2, 0.5):
        for seed in (1, 2):
            changes = ["--set", f"alpha.self_weight={weight}", "--seed", str(seed), "--moves", "8"]
            done = CliRunner().invoke(app, ["run", "ring", *changes, "--out", str(folder / f"{weight}-{seed}")])
            assert done.exit_code == 0, done.output
    return sorted(folder.iterdir())


@pytest.mark.slow
def test_runs_become_the_trials_of_a_study_by_what_differs(runs, tmp_path):
    found = compare(runs, out=tmp_path / "both")
    assert found.varied == ["alpha.self_weight"]
    assert [(p["alpha.self_weight"], p["trials"]) for p in found.points.to_pylist()] == [(0.2, 2), (0.5, 2)]
    summaries = [json.loads((run / "summary.json").read_text("utf-8")) for run in runs]
    rms = [summary["equilibrium_error"]["rms"] for summary in summaries]
    assert found.table["equilibrium_error_rms"].to_pylist() == rms
    assert list(found.figures) == ["pooled_mean", "error_rms", "nash_gap"]
    assert read_study(tmp_path / "both").table.equals(found.table)
    assert study(tmp_path / "both").table.equals(found.table), "it can be gone on with, and nothing is missing"


@pytest.mark.slow
def test_runs_are_named_even_if_one_key_tells_them_apart(runs, tmp_path):
    found = compare(runs, out=tmp_path / "both")
    assert found.table["run_name"].to_pylist() == [run.name for run in runs]
    legend = draw_figure(found, "error_rms").axes[0].get_legend().get_texts()
    assert [text.get_text() for text in legend] == ["0.2: 0.2-1, 0.2-2", "0.5: 0.5-1, 0.5-2"]
    assert "0.5-1, 0.5-2" in printed(found)
    assert ">0.5-1, 0.5-2</td>" in render_study(found)
    assert "runs: 0.2-1, 0.2-2" in draw_figure(compare(runs[:2], out=tmp_path / "seeds"), "error_rms").get_label()


@pytest.mark.slow
def test_runs_that_differ_in_much_keep_their_names(runs, tmp_path):
    other = tmp_path / "crowd"
    changes = ["--set", "topology.arguments={n: 4}", "--set", "play.samples=50", "--moves", "8"]
    assert CliRunner().invoke(app, ["run", "ring", *changes, "--out", str(other)]).exit_code == 0
    done = CliRunner().invoke(app, ["compare", str(runs[0]), str(other), "-o", str(tmp_path / "both")])
    assert done.exit_code == 0, done.output
    assert read_study(tmp_path / "both").table["run"].to_pylist() == ["0.2-1", "crowd"]
    assert "<svg" in (tmp_path / "both" / "report.html").read_text("utf-8")


@pytest.mark.slow
def test_runs_whose_measurements_are_drawn_can_be_gone_on_with(tmp_path):
    for seed in ("1", "2"):
        changes = ["--runner", "rounds", "--moves", "2", "--seed", seed]
        assert CliRunner().invoke(app, ["run", "digits", *changes, "--out", str(tmp_path / seed)]).exit_code == 0
    found = compare([tmp_path / "1", tmp_path / "2"], out=tmp_path / "both")
    assert "total_variation" in found.figures
    assert study(tmp_path / "both").table.equals(found.table)


@pytest.mark.slow
def test_a_run_has_the_same_curve_whether_it_is_compared_or_played_as_a_trial(runs, tmp_path):
    content = {"experiment": "ring", "set": {"alpha.self_weight": 0.2, "play.moves": 8}, "seeds": [1, 2]}
    played = study(content, out=tmp_path / "played", jobs=1).curves
    stored = compare(runs[:2], out=tmp_path / "stored").curves.drop_columns("seconds")
    assert stored.column_names == played.column_names
    assert stored["error_rms"].to_pylist() == pytest.approx(played["error_rms"].to_pylist())


@pytest.mark.exhaustive
def test_a_long_trial_keeps_the_measurements_between_its_points(tmp_path):
    settings = {"play.runner": "rounds", "play.moves": 210, "play.measurements": 8}
    curves = study({"experiment": "ring", "set": settings, "seeds": 1}, out=tmp_path / "long", jobs=1).curves
    assert [row["time"] for row in curves.to_pylist() if row["held_out"] is not None] == list(range(30, 211, 30))


def test_what_cannot_be_compared_is_refused(runs, tmp_path):
    with pytest.raises(StudyError, match="1 runs were given, expected two or more"):
        compare(runs[:1])
    (tmp_path / "half").mkdir()
    for name in ("experiment.yaml", "about.json"):
        (tmp_path / "half" / name).write_bytes((runs[0] / name).read_bytes())
    with pytest.raises(StudyError, match="half has not ended; resume with: nashgossip resume"):
        compare([runs[0], tmp_path / "half"])


@pytest.mark.parametrize("what", ["run", "study"])
@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
def test_results_are_saved_for_a_paper(what, runs, tmp_path):
    source = runs[0] if what == "run" else compare(runs, out=tmp_path / "both").path
    written = {file.name: file for file in save_for_paper(source, tmp_path / "paper")}
    name, table = ("convergence", "players") if what == "run" else ("error_rms", "points")
    assert {f"{name}.{kind}" for kind in ("pdf", "svg", "png")} <= written.keys()
    assert written[f"{name}.pdf"].read_bytes().startswith(b"%PDF")
    assert b"/Type3" not in written[f"{name}.pdf"].read_bytes()
    assert "\\toprule" in written[f"{table}.tex"].read_text("utf-8")
    rows = written[f"{table}.csv"].read_text("utf-8").splitlines()
    assert len(rows) == (11 if what == "run" else 3)
