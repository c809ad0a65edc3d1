"""If the storage refuses a file at the end of a run, the run fails, and resuming stores the file."""

import errno
import os
from contextlib import contextmanager
from pathlib import Path

import pytest
from typer.testing import CliRunner

from nashgossip.runners import load_personal, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.reports import figures

from ...ray_runs import ray_session
from ...trees import differences
from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

SETTINGS = ["topology.arguments.n=4", "play.moves=4", "model.personal.kind=same"]
CHANGING = ["play.runner=virtual", "play.mode=synchronous", "changes.kind=one-peer-exponential"]


def call(*arguments):
    return CliRunner().invoke(app, list(map(str, arguments)), catch_exceptions=False)


def refuse(*_):
    raise OSError(errno.ENOSPC, "No space left on device")


@contextmanager
def no_room_for(name):
    """Makes the atomic write of a file, or of all files in a folder, fail."""
    rename = os.replace

    def replace(source, target):
        if name in Path(target).parts:
            refuse()
        rename(source, target)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "replace", replace)
        yield


def fail_and_resume(folder, name, settings):
    message = "not all results are stored; free disk space, then run: nashgossip resume"
    with no_room_for(name), pytest.raises(OSError, match=message):
        run_experiment("ring", settings, out=folder)
    assert "if any are missing, run: nashgossip resume" in " ".join(call("conclude", folder).output.split())
    assert call("resume", folder).exit_code == 0
    assert "nothing was changed" in " ".join(call("resume", folder).output.split())


def files_in(folder):
    return {path.relative_to(folder) for path in folder.rglob("*") if "checkpoints" not in path.parts}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("name", ["personal", "models", "expected.parquet"])
def test_resuming_stores_what_an_undisturbed_run_stores(tmp_path, name):
    whole = run_experiment("ring", SETTINGS + CHANGING, out=tmp_path / "whole")
    fail_and_resume(tmp_path / "run", name, SETTINGS + CHANGING)
    assert files_in(whole.path) <= files_in(tmp_path / "run")
    assert not differences(load_personal(whole, 0).state(), load_personal(tmp_path / "run", 0).state())


@pytest.mark.exhaustive
@pytest.mark.parametrize("mode", ["synchronous", "asynchronous"])
def test_ray_restores_the_models_although_the_records_are_complete(tmp_path, mode):
    settings = [*SETTINGS, "play.runner=ray", f"play.mode={mode}", "cluster.players_per_actor=4"]
    with ray_session():
        fail_and_resume(tmp_path / "run", "personal", settings)
    assert load_personal(tmp_path / "run", 0) is not None
    assert list((tmp_path / "run" / "models").iterdir())


def test_a_plot_that_cannot_be_stored_fails_the_command(tmp_path, monkeypatch):
    monkeypatch.setattr(figures, "draw_run", refuse)
    result = call("run", "ring", "--moves", 2, "--out", tmp_path / "run")
    assert result.exit_code == 1
    assert "error: free disk space, then run: nashgossip conclude" in result.stderr
