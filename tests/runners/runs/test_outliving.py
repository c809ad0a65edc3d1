"""What `read_run` and `run_experiment` return outlives its directory, and a missing directory is an error."""

import pickle
import shutil
from pathlib import Path

import numpy as np
import pytest

from nashgossip.runners import Run, read_run, read_study, run_experiment, study, write_report
from nashgossip.runners.runs.run import RunDirectoryError

MEMBERS = [
    "experiment",
    "about",
    "run",
    "detailed",
    "player_rows",
    "names",
    "prediction",
    "players",
    "summary",
    "expected",
    "diagnosis",
    "events",
    "notes",
    "ended",
    "headline",
    "floor",
    "troubles",
    "times",
    "outcome",
    "resemblance",
    "written",
    "has_records",
    "graph",
    "measurements",
]


@pytest.fixture(scope="module")
def played(tmp_path_factory):
    return run_experiment("ring", ["play.moves=5"], out=str(tmp_path_factory.mktemp("played") / "run")).path


@pytest.fixture
def folder(played, tmp_path):
    return shutil.copytree(played, tmp_path / "run")


def content(run):
    values = {name: getattr(run, name) for name in MEMBERS}
    values |= {"graph": list(run.graph.edges(data=True)), "measurements": repr(run.measurements)}
    return {name: value.tolist() if isinstance(value, np.ndarray) else value for name, value in values.items()}


def test_a_run_outlives_its_directory_and_another_run_in_its_place(played, folder):
    run = read_run(folder)
    shutil.rmtree(folder)
    assert content(run) == content(pickle.loads(pickle.dumps(run))) == content(Run.existing(played))
    other = run_experiment("ring", ["play.moves=2"], out=str(folder))
    assert content(run) == content(Run.existing(played))
    shutil.rmtree(folder)
    assert other.ended
    assert other.times.tolist() == [0, 1, 2]
    assert len(other.frame("outcome")) == 10


@pytest.mark.slow
@pytest.mark.parametrize("read", [read_run, Run.existing])
def test_a_relative_path_survives_a_change_of_directory(played, folder, monkeypatch, read):
    monkeypatch.chdir(folder.parent)
    run = read("run")
    assert run.path == Path("run")
    monkeypatch.chdir(folder / "records")
    assert content(run) == content(Run.existing(played))
    assert write_report(run) == folder / "report.html"


@pytest.mark.parametrize("name", MEMBERS)
def test_a_missing_directory_is_an_error(folder, name):
    run = Run.existing(folder)
    shutil.rmtree(folder)
    with pytest.raises(RunDirectoryError, match="was moved or removed; put it back, or open it where it is now"):
        getattr(run, name)


def test_a_failed_refresh_keeps_the_data(folder):
    run = read_run(folder)
    shutil.rmtree(folder)
    with pytest.raises(RunDirectoryError):
        run.refresh()
    assert len(run.run) == 6


def test_large_records_stay_on_disk_until_they_are_used(played, folder, monkeypatch):
    monkeypatch.setattr("nashgossip.runners.runs.run_files._LARGEST_LOADED", 0)
    run = read_run(folder)
    assert "_rows" not in vars(run)
    assert content(run) == content(Run.existing(played))


def test_a_run_that_was_read_before_its_end_notices_the_end(played, folder):
    (folder / "summary.json").unlink()
    run, abandoned = read_run(folder), read_run(folder)
    assert not run.ended
    assert run.summary is None
    shutil.copy(played / "summary.json", folder)
    assert run.ended
    assert run.summary == read_run(played).summary
    shutil.rmtree(folder)
    assert not abandoned.ended
    assert abandoned.headline.startswith("The run has not ended")


def test_a_damaged_file_raises_only_when_it_is_used(folder):
    (folder / "players.json").write_text("[{")
    run = read_run(folder)
    assert run.summary["players"] == 10
    with pytest.raises(RunDirectoryError, match="players.json is damaged"):
        run.frame("outcome")


@pytest.mark.slow
def test_a_study_outlives_its_directory(tmp_path):
    content = {"experiment": "ring", "set": {"play.moves": 2}, "vary": {"self_weight": [0.2, 0.4]}, "seeds": 1}
    results = study(content, out=tmp_path / "study", jobs=1), read_study(tmp_path / "study")
    shutil.rmtree(tmp_path / "study")
    for found in results:
        assert len(found.frame("points")) == 2
        assert len(found.frame("curves")) == 6
        assert found.answer
