"""A resumed run does what its first command asked for, wherever it was stopped."""

import json
import signal
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.runners.after_play import fulfilling
from nashgossip.runners.cli.main import app
from nashgossip.runners.reports import figures, run_page
from nashgossip.runners.runs.session import Session

from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

SMALL = ["--moves", "1", "--set", "play.samples=30", "--set", "model.kind=naive-bayes"]
RUN = ["run", "rows.csv", "--pooled", "--details", *SMALL, "--out", "run"]
STEPS = {
    "pooled": (fulfilling, "keep_pooled_scores"),
    "play": (Session, "_keep_models"),
    "plots": (figures, "draw_run"),
    "report": (run_page, "write_run_report"),
}


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    values = np.random.default_rng(0).normal(size=120)
    lines = [f"{value + 3 * (k % 2):.2f},{'ab'[k % 2]}" for k, value in enumerate(values)]
    Path("rows.csv").write_text("\n".join(["x,label", *lines, ""]))


def call(*arguments):
    return CliRunner().invoke(app, list(arguments), catch_exceptions=False)


def stopped(step, error):
    def stop(*_):
        raise error

    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(*STEPS[step], stop)
        return call(*RUN)


def assert_fulfilled(result):
    assert result.exit_code == 0, result.output
    assert "pooled" in {score["training"] for score in json.loads(Path("run/scores.json").read_text())}
    assert "pooled" in Path("run/report.html").read_text()


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("step", "error", "status"),
    [*((step, KeyboardInterrupt(), 130) for step in STEPS), ("pooled", OSError(), 1), ("report", OSError(), 1)],
)
def test_resume_fulfils_the_requests(step, error, status):
    first = stopped(step, error)
    assert first.exit_code == status
    assert ("nashgossip resume run" if status == 130 else "nashgossip conclude run") in first.stderr
    stored = [] if step == "play" else Path("run/models").rglob("*")  # Without their index, they are written again.
    models = {file: file.stat().st_mtime_ns for file in stored}
    resumed = call("resume", "run")
    assert {file: file.stat().st_mtime_ns for file in models} == models
    assert_fulfilled(resumed)
    assert "records, summary.json, players.json" in resumed.stderr  # a line of --details
    assert "nothing was changed" in call("resume", "run").stderr


@pytest.mark.exhaustive
def test_a_run_that_was_killed_in_pooled_training_gets_the_scores_of_an_uninterrupted_one():
    code = (
        "import os; from nashgossip.runners.runs import driver_scores; from nashgossip.runners.cli.main import main; "
        "driver_scores.pooled_scores = lambda *_: os.kill(os.getpid(), 9); main()"
    )
    assert subprocess.run([sys.executable, "-c", code, *RUN], timeout=300).returncode == -signal.SIGKILL
    assert_fulfilled(call("resume", "run"))
    call(*RUN[:-1], "whole")
    assert Path("run/scores.json").read_text() == Path("whole/scores.json").read_text()


@pytest.mark.exhaustive
def test_conclude_fulfils_the_requests():
    stopped("pooled", KeyboardInterrupt())
    assert_fulfilled(call("conclude", "run"))


@pytest.mark.exhaustive
def test_an_extended_run_keeps_the_pooled_result_of_conclude_and_renews_its_report():
    call(*(word for word in RUN if word != "--pooled"))
    call("conclude", "run", "--pooled")
    before = Path("run/report.html").read_text()
    assert_fulfilled(call("resume", "run", "--moves", "2"))
    assert Path("run/report.html").read_text() != before
