"""What was played is kept, whatever fails at the end: the disk, a picture, the terminal."""

import errno
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner, Result

from nashgossip.runners import read_run
from nashgossip.runners.cli import main as command
from nashgossip.runners.reports import figures
from nashgossip.runners.reports.run_page import render_report
from nashgossip.runners.runs import writer

from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

RUN = ["run", "ring", "--out", "run", "--set", "play.moves=5"]


@pytest.fixture(autouse=True)
def desk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


def call(*arguments: str) -> Result:
    return CliRunner().invoke(command.app, list(arguments), catch_exceptions=False)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("full_from", ["summary.json", "players.json"])
def test_a_disk_that_fills_at_the_end_loses_nothing(
    full_from: str, desk: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    full, write = [False], writer.write_whole

    def refuse(path: Any, data: bytes) -> None:
        full[0] |= path.name == full_from
        if full[0]:
            raise OSError(errno.ENOSPC, "No space left on device")
        write(path, data)

    with monkeypatch.context() as change:
        change.setattr(writer, "write_whole", refuse)
        result = call(*RUN, "--json")
    assert result.exit_code == 1
    told = re.sub(r"\s+", " ", result.stderr)
    assert f"{full_from} cannot be written: OSError: [Errno 28] No space left on device" in told
    assert "error: not all results are stored; free disk space, then run: nashgossip resume run" in told
    summary = json.loads(result.stdout)
    assert call("conclude", "run").exit_code == 0
    assert json.loads((desk / "run" / "summary.json").read_text("utf-8")) == summary
    assert {"diagnosis.json", "players.json"} <= set(os.listdir(desk / "run"))


def test_a_picture_that_cannot_be_drawn_is_a_warning(desk: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: Any) -> None:
        raise RuntimeError("no font")

    monkeypatch.setattr(figures, "draw_run", fail)
    result = call(*RUN)
    assert result.exit_code == 0
    assert "no figure: RuntimeError: no font" in result.stderr
    assert (desk / "run" / "summary.json").exists()


@pytest.mark.slow
def test_nobody_has_to_read_what_a_run_says(desk: Path) -> None:
    """Its output is a pipe that is closed, or cannot show α."""
    reader, writer = os.pipe()
    os.close(reader)
    started = [sys.executable, "-m", "nashgossip.runners"]
    environment = {**os.environ, "PYTHONIOENCODING": "ascii", "LC_ALL": "C"}
    with os.fdopen(writer, "wb") as closed:
        subprocess.run([*started, *RUN], stdout=closed, stderr=closed, check=True, env=environment, timeout=300)
    assert (desk / "run" / "summary.json").exists()
    shown = subprocess.run(
        [*started, "topology", "ring"], capture_output=True, check=True, env=environment, timeout=300
    )
    assert shown.stdout.decode("ascii")


@pytest.mark.slow
def test_a_page_a_terminal_and_a_summary_name_one_prediction(desk: Path) -> None:
    """Formulas know no floor of messages that come late; a replay of the moves does."""
    late = ["--runner", "virtual", "--set", "network.latency.mean=2", "--set", "play.moves=60"]
    shown = " ".join(call("run", "ring", "--out", "late", *late).output.split())
    run = read_run("late")
    assert json.loads((desk / "late" / "prediction.json").read_text())["noise_floor_rms"] is None
    assert run.summary is not None
    assert run.prediction is not None
    floor = run.prediction["noise_floor_rms"]
    assert floor == run.summary["predicted"]["noise_floor_rms"] > 0
    assert len(run.prediction["floors"]) == len(run.names)
    page = render_report(run)
    assert f"predicted noise floor {floor:.3g}" in page
    assert "not predicted" not in page
    assert f"from the equilibrium, predicted noise floor {floor:.3g}" in shown


@pytest.mark.slow
def test_a_floor_of_0_is_told_as_that_of_the_long_run(desk: Path) -> None:
    shown = call("run", "decreasing-step", "--out", "falling", "--runner", "rounds", "--moves", "20").output
    assert "predicted 0 in the long run" in " ".join(shown.split())
    assert "predicted 0 in the long run" in render_report(read_run("falling"))
