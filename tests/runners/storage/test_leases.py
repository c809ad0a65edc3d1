"""The write lock on file systems without `flock`, and on storage without exclusive creation."""

import errno
import fcntl

import pytest
from fsspec.implementations.memory import MemoryFileSystem
from upath import UPath

from nashgossip.runners import run_experiment
from nashgossip.runners.storage import directory
from nashgossip.runners.storage.directory import BusyError, is_vacant, only_writer


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    monkeypatch.setattr(directory, "_RENEWED_S", 0.02)
    monkeypatch.setattr(directory, "_SETTLE_S", 0.0)


def break_flock(monkeypatch, number=524):
    def flock(*_):
        raise OSError(number, "flock failed")

    monkeypatch.setattr(fcntl, "flock", flock)


def require_one_writer(folder):
    for _ in range(2):  # The second pass shows that the lock was released.
        with only_writer(folder), pytest.raises(BusyError), only_writer(folder):
            pass


@pytest.mark.parametrize("number", [524, errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP])
def test_lease_replaces_flock(number, tmp_path, monkeypatch, caplog):
    break_flock(monkeypatch, number)
    require_one_writer(tmp_path)
    assert "has no locks, so a lease is used" in caplog.text
    assert not list(tmp_path.iterdir())


def test_other_errors_of_flock_are_raised(tmp_path, monkeypatch):
    break_flock(monkeypatch, errno.EIO)
    with pytest.raises(OSError, match="flock failed"), only_writer(tmp_path):
        pass


def test_run_takes_over_the_lease_of_a_killed_process(tmp_path, monkeypatch):
    break_flock(monkeypatch)
    monkeypatch.setattr(directory, "_SILENT_S", 0.05)
    (tmp_path / ".lease").write_text("0123456789abcdef 1.0")
    (tmp_path / ".lock").touch()
    assert is_vacant(tmp_path)
    settings = ["play.runner=rounds", "play.moves=2", "play.samples=20"]
    assert run_experiment("ring", settings, out=str(tmp_path), progress=False).ended


def test_node_with_flock_respects_a_lease(tmp_path, monkeypatch):
    working = fcntl.flock
    break_flock(monkeypatch)
    with only_writer(tmp_path):
        monkeypatch.setattr(fcntl, "flock", working)
        with pytest.raises(BusyError), only_writer(tmp_path):
            pass


@pytest.mark.parametrize("exclusive", [True, False])
def test_remote_storage_has_one_writer(exclusive, tmp_path, monkeypatch):
    if not exclusive:  # as in fsspec 2024.5
        write = MemoryFileSystem.pipe_file
        monkeypatch.setattr(MemoryFileSystem, "pipe_file", lambda self, path, value, **_: write(self, path, value))
    require_one_writer(UPath(f"memory://leases/{tmp_path.name}"))
