"""A directory of results: the number of its format, its one writer, and its local copy if it is at a URL."""

import contextlib
import json
import os
import secrets
import shutil
import tempfile
import threading
import time
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import Any, final

from filelock import FileLock, Timeout
from upath import UPath

from .atomic import DRAFT, write_whole
from .paths import RunPath, StorageError, listing, reaching

# --- notes in about.json ---------------------------------------------------------------------------------------------

FORMAT = 4
"""What this version writes. `runs.upgrade.upgrade_run` brings runs of earlier formats up to it.

1: records in numbered parts (`run-00000.parquet`, …), measurements as `looks`. 2: a file for each table, and `moves`.
3: the number itself, in `about.json`, `audit.json` and checkpoints. 4: experiments have `data.schema` and
`data.holdout_gaps`; mailboxes and logged moves include former neighbours. Format 3 needs no conversion.
"""


class NewerVersionError(ValueError):
    """A file that cannot be read because a newer version of the program wrote it.

    Not `RunDirectoryError` or `StudyError`: nothing is damaged.
    """


def format_of(folder: RunPath) -> int | None:
    """The format that `about.json` in the directory of a run or study names; None where it names none."""
    return _read_note(folder, "format")


def require_readable(where: RunPath, stored: int | None) -> None:
    """Raises `NewerVersionError` if the format `stored` at `where` is above `FORMAT`; None stands for no number."""
    if stored is not None and stored > FORMAT:
        raise NewerVersionError(
            f"{where} was made by a newer nashgossip: it has format {stored}, and this version reads formats up to "
            f"{FORMAT}; update nashgossip"
        )


def write_format(folder: RunPath) -> None:
    """Notes in `about.json` that a run or study of an earlier version has the format of this one from now on."""
    _write_note(folder, "format", FORMAT)


def write_consent(folder: Path) -> None:
    """Notes in `about.json` that the figures of a run may go where its experiment says, as long as that stays as it is.

    The note is when the file system last changed `experiment.yaml`. That time cannot be chosen: a copy of the
    directory, or one that comes from elsewhere, has another one.
    """
    _write_note(folder, "consent", (folder / "experiment.yaml").stat().st_ctime_ns)


def has_consent(experiment: RunPath) -> bool:
    """Whether `write_consent` was called for this file of a run, and it is unchanged since."""
    if not isinstance(experiment, Path):
        return False
    consent = _read_note(experiment.parent, "consent")
    return consent is not None and consent == experiment.stat().st_ctime_ns


def _read_note(folder: RunPath, key: str) -> int | None:
    try:
        about: dict[str, int] = json.loads((folder / "about.json").read_text("utf-8"))
    except (OSError, ValueError):
        return None  # missing or damaged; damage is reported where the whole file is read
    return about.get(key)


def _write_note(folder: RunPath, key: str, value: int) -> None:
    file = folder / "about.json"
    try:
        about = json.loads(file.read_text("utf-8")) if file.is_file() else {}
    except ValueError as error:
        raise ValueError(f"{file} is damaged ({error}); take it away, and resume again") from None
    write_whole(file, (json.dumps({**about, key: value}, indent=2) + "\n").encode())


# --- one writer ------------------------------------------------------------------------------------------------------

_LOCK = ".lock"

_RENEWED_S = 10.0
"""Between two renewals of a lock on storage without locks."""

_SILENT_S = 3 * _RENEWED_S
"""A lock that was not renewed for so long belongs to a process that has ended."""


class BusyError(ValueError):
    """Another process is writing into a directory.

    Not `RunDirectoryError`: the directory is fine, and can be read.
    """


@contextlib.contextmanager
def only_writer(folder: RunPath) -> Iterator[None]:
    """Holds an existing directory for writing, until the block or this process ends, however it ends.

    On a file system the operating system holds the lock, on NFS as well. Other storage has no locks: there a small
    object stands for one. It is renewed every 10 seconds, and is free after 30 seconds without renewal.

    Raises:
        BusyError: another process holds it.
        StorageError: a link in it leads out of it, so that files of others would be written; or the other storage
            cannot be written to.
    """
    if not isinstance(folder, Path):
        with _leased(folder / _LOCK):
            yield
        return
    _require_inside(folder)
    try:
        lock = FileLock(folder / _LOCK, timeout=0, thread_local=False).acquire()
    except Timeout:
        raise _busy(folder) from None
    with lock:
        yield


def is_vacant(folder: RunPath) -> bool:
    """Whether a directory is free for a new run or study: there is none, or it holds only what a killed one left."""
    return all(file.name == _LOCK or file.suffix == DRAFT for file in listing(folder))


def _busy(folder: RunPath) -> BusyError:
    return BusyError(f"another process is writing into {folder}; wait until it has ended, or end it")


def _require_inside(folder: Path) -> None:
    """Refuses links that lead out of a folder: what is written through them would end up elsewhere."""
    home = folder.resolve()
    for place, folders, files in os.walk(folder):
        for path in (Path(place) / name for name in (*folders, *files)):
            if path.is_symlink() and not path.resolve().is_relative_to(home):
                raise StorageError(
                    f"{path} is a link to {path.resolve()}, outside of {folder}, where nothing may be written; "
                    "put a copy in its place"
                )


@contextlib.contextmanager
def _leased(lock: UPath) -> Iterator[None]:
    """Holds a lock that is an object, and renews it."""
    storage: Any = lock.fs
    token, ended = secrets.token_hex(8), threading.Event()

    def renew(**options: Any) -> None:
        storage.pipe_file(lock.path, f"{token} {time.time()}".encode(), **options)

    def taken_by_another() -> bool:
        return token.encode() not in (_lease(lock) or token.encode())

    def keep_renewing() -> None:
        while not ended.wait(_RENEWED_S):
            with contextlib.suppress(Exception):  # storage that is away for a moment is asked again
                if taken_by_another():
                    return  # this process had stood still, and another one has taken over
                renew()

    with reaching(lock.parent, "written to"):
        try:
            renew(mode="create")
            taken = False
        except FileExistsError:
            taken = _is_renewed(lock)
            if not taken:
                renew()
                time.sleep(1.0)  # another one may have taken it in the same moment, and the last one has it
                taken = taken_by_another()
    if taken:
        raise _busy(lock.parent)
    renewing = threading.Thread(target=keep_renewing, daemon=True)
    renewing.start()
    try:
        yield
    finally:
        ended.set()
        renewing.join()
        with contextlib.suppress(FileNotFoundError):
            if not taken_by_another():
                storage.rm_file(lock.path)


def _is_renewed(lock: UPath) -> bool:
    """Whether a process still renews a lock. Waits up to half a minute for a renewal."""
    content, until = _lease(lock), time.monotonic() + _SILENT_S
    while time.monotonic() < until:
        time.sleep(_RENEWED_S / 10)
        if _lease(lock) != content:
            return True
    return False


def _lease(lock: UPath) -> bytes | None:
    """The token of the holder of a lock and the time of its last renewal; None if there is no lock."""
    lock.fs.invalidate_cache()
    try:
        return lock.read_bytes()
    except FileNotFoundError:
        return None


# --- the local copy of a directory at a URL --------------------------------------------------------------------------

_ATTEMPTS = 10
"""Times that a folder is copied which changes meanwhile."""


@final
class Mirror:
    """A local folder with the files of a folder at a URL.

    The local one, `folder`, is removed together with the mirror, at the latest when the process exits. The one at the
    URL need not exist.
    """

    def __init__(self, url: UPath) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="nashgossip-"))
        self._url, self._storage, self._root = url, url.fs, url.path.rstrip("/")
        # File name → its version on each side when it was last copied.
        self._remote: dict[str, str] = {}
        self._local: dict[str, tuple[int, int]] = {}
        self._removal = weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)

    def fetch(self) -> None:
        """Copies here what is new at the URL, and removes here what is gone there.

        Raises:
            StorageError: the storage cannot be read.
        """
        with reaching(self._url, "read"):
            for _ in range(_ATTEMPTS - 1):
                with contextlib.suppress(FileNotFoundError):  # a file was replaced at this moment
                    self._fetch()
                    return
            self._fetch()

    def _fetch(self) -> None:
        self._storage.invalidate_cache()
        details = self._storage.find(self._url.path, detail=True)
        remote = {path[len(self._root) :].strip("/"): str(about) for path, about in details.items()}
        remote = {name: about for name, about in remote.items() if ".." not in name.split("/")}  # leads out of here
        for name in (self._remote.keys() | self._local.keys()) - remote.keys():
            (self.folder / name).unlink(missing_ok=True)
            self._remote.pop(name, None)
        # the table `run` comes before that of the players, whose rows a run writes first
        for name in sorted(remote, reverse=True):
            if remote[name] != self._remote.get(name) and Path(name).name != _LOCK:
                file = self.folder / name
                file.parent.mkdir(parents=True, exist_ok=True)
                self._storage.get_file(f"{self._root}/{name}", str(file))
                self._remote[name] = remote[name]
        self._local = self._local_versions()

    def save(self) -> None:
        """Copies to the URL what is new here, and removes there what was removed here.

        Whenever this is interrupted, what is there is a run that can be read and gone on with: records are whole before
        the checkpoints that count them come, and what tells that the run has ended comes last. The storage has to put
        files in place whole or not at all, as object stores do.

        Raises:
            StorageError: the storage cannot be written to.
        """
        local = self._local_versions()
        new = sorted(name for name, version in local.items() if version != self._local.get(name))
        gone = sorted(self._local.keys() - local.keys(), reverse=True)  # the first of numbered parts is removed last
        results = [name for name in new if "/" not in name]
        others = [name for name in new if "/" in name] + gone
        others.sort(key=lambda name: name.startswith("checkpoints/"))  # stable: copies stay before removals
        with reaching(self._url, "written to"):
            for name in others + results:
                target = f"{self._root}/{name}"
                if name in local:
                    self._storage.makedirs(target.rpartition("/")[0], exist_ok=True)
                    self._storage.put_file(str(self.folder / name), target)
                    self._local[name] = local[name]
                else:
                    if self._storage.exists(target):
                        self._storage.rm_file(target)
                    del self._local[name]

    def keep(self) -> Path:
        """Leaves the local folder where it is, for good."""
        self._removal.detach()
        return self.folder

    def _local_versions(self) -> dict[str, tuple[int, int]]:
        """Name → modification time and size of each local file."""
        files = (file for file in self.folder.rglob("*") if file.is_file() and file.suffix != DRAFT)
        stats = {file.relative_to(self.folder).as_posix(): file.stat() for file in files}
        return {name: (stat.st_mtime_ns, stat.st_size) for name, stat in stats.items()}
