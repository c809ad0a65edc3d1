"""Only their owner can enter the folders that hold private rows or models."""

import os
from pathlib import Path

import pytest
from typer.testing import CliRunner

from nashgossip import read_run, run_experiment, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.topology._support.cache import user_cache
from nashgossip.topology._support.permissions import make_private

from ...small_runs import STUDY

SHORT = {"play.runner": "rounds", "play.moves": 2, "after_play": []}


@pytest.fixture(autouse=True)
def usual_umask():
    before = os.umask(0o022)
    yield
    os.umask(before)


def mode(folder):
    return Path(folder).stat().st_mode & 0o777


@pytest.mark.parametrize("exists", [False, True])
def test_a_run_is_closed_by_playing_and_resuming_but_not_by_reading(tmp_path, exists):
    out = tmp_path / "runs" / "run"
    if exists:
        out.mkdir(parents=True)
    run_experiment("ring", settings=SHORT, out=out)
    assert (mode(out), mode(out.parent)) == (0o700, 0o755)
    out.chmod(0o750)
    str(read_run(out))
    assert mode(out) == 0o750
    assert CliRunner().invoke(app, ["resume", str(out), "--moves", "3"]).exit_code == 0
    assert mode(out) == 0o700


def test_a_folder_that_is_refused_keeps_its_mode(tmp_path):
    (out := tmp_path / "used").mkdir()
    (out / "notes.txt").touch()
    with pytest.raises(ValueError, match="exists already"):
        run_experiment("ring", settings=SHORT, out=out)
    assert mode(out) == 0o755


def test_studies_checkpoints_and_cached_models_are_closed(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    study(STUDY | {"seeds": 1}, out=tmp_path / "study")
    CheckpointStore(tmp_path, "checkpoints").save({}, 0)
    user_cache("judges")
    assert {mode(tmp_path / name) for name in ("study", "checkpoints", "nashgossip/judges")} == {0o700}


def test_an_open_folder_of_another_account_is_refused(tmp_path, monkeypatch):
    (tmp_path / "open").mkdir()
    monkeypatch.setattr(Path, "chmod", lambda path, mode: None)  # A test has only one account.
    monkeypatch.setattr(os, "geteuid", lambda: -1)
    with pytest.raises(PermissionError, match="another account"):
        make_private(tmp_path / "open")
