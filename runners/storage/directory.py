"""Result directories: their format version, their write lock, and the local copy of a directory at a URL."""

import contextlib
import inspect
import logging
import os
import secrets
import shutil
import tempfile
import threading
import time
import weakref
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, final

from filelock import FileLock, Timeout
from upath import UPath

from ...topology._support.file_locks import has_file_locks
from ...topology._support.json_text import load_json, load_record
from .atomic import DRAFT, write_json
from .paths import RunPath, StorageError, listing, reaching, real_path

# --- notes in about.json ---------------------------------------------------------------------------------------------

FORMAT = 11
"""The storage format that this version writes. The module `formats` converts the others."""

REQUESTS = "requests"
"""An optional key in the `about.json` of a run."""


class NewerVersionError(ValueError):
    """A file cannot be read because a newer version of the program wrote it.

    Unlike with `RunDirectoryError` or `StudyError`, nothing is damaged.
    """


def format_of(folder: RunPath) -> int | None:
    """Returns the format number in the `about.json` of a run or study, or None if there is none."""
    return _read_note(folder, "format")


def require_readable(where: RunPath, stored: int | None) -> None:
    """Raises `NewerVersionError` if the format number `stored` is higher than `FORMAT`.

    `where` is the place at which the number was found. No error is raised if `stored` is None.
    """
    if stored is not None and stored > FORMAT:
        raise NewerVersionError(
            f"{where} was made by a newer nashgossip: it has format {stored}, and this version reads formats up to "
            f"{FORMAT}; update nashgossip"
        )


def write_format(folder: RunPath) -> None:
    """Writes the current format number to the `about.json` of a run or study that this version continues."""
    if format_of(folder) != FORMAT:
        write_note(folder, "format", FORMAT)


def write_requests(folder: RunPath, requests: Iterable[str]) -> None:
    """Records in `about.json` what a run must produce beside its results; see `runs.requests`."""
    write_note(folder, REQUESTS, sorted(requests))


def write_consent(folder: Path) -> None:
    """Records in `about.json` that a run may send its metrics to the destinations in its current experiment file.

    The stored value is the change time (ctime) of `experiment.yaml`. A user cannot set that time to a chosen value, so
    the consent does not apply to an edited file, a copy of the directory, or a directory from another machine.
    """
    write_note(folder, "consent", (folder / "experiment.yaml").stat().st_ctime_ns)


def has_consent(experiment: RunPath) -> bool:
    """Returns whether a run is allowed to send its metrics to the destinations that its experiment file names.

    This is true if `write_consent` was called for the run, and the experiment file has not changed since.
    """
    if not isinstance(experiment, Path):
        return False
    consent = _read_note(experiment.parent, "consent")
    return consent is not None and consent == experiment.stat().st_ctime_ns


def write_note(folder: RunPath, key: str, value: object) -> None:
    """Sets one key in the `about.json` of a run or study."""
    file = folder / "about.json"
    about = load_record(file, "remove it, and resume again") or {}
    write_json(file, {**about, key: value})


def _read_note(folder: RunPath, key: str) -> int | None:
    try:
        about: dict[str, int] = load_json(folder / "about.json", dict)
    except (OSError, ValueError):
        return None  # missing or damaged; damage is reported where the whole file is read
    return about.get(key)


# --- one writer ------------------------------------------------------------------------------------------------------

_LOCK = ".lock"

_LEASE = ".lease"
"""The lease in a local folder. It has its own name, because a lock file remains after its holder has ended."""

_SETTLE_S = 1.0
"""The time in seconds after which, of several processes that wrote a lease at once, the last one is known."""

_RENEWED_S = 10.0
"""The interval, in seconds, at which a lease is renewed. A lease replaces the write lock on storage without locks."""

_SILENT_S = 3 * _RENEWED_S
"""The time without renewal, in seconds, after which the holder of a lease is assumed to have ended."""


class BusyError(ValueError):
    """Another process is writing into a directory.

    Unlike with `RunDirectoryError`, the directory is valid and can be read.
    """


@contextlib.contextmanager
def only_writer(folder: RunPath) -> Iterator[None]:
    """Locks an existing directory for writing, until the block or this process ends for any reason.

    If the file system has locks, the operating system holds the lock. On other file systems and on remote storage, a
    small file serves as a lease. The lease is renewed every 10 seconds, and expires after 30 seconds without renewal.

    Raises:
        BusyError: another process holds the lock.
        StorageError: a symbolic link points outside the directory, so that unrelated files could be overwritten, or the
            remote storage is not writable.
    """
    if not isinstance(folder, Path):
        with _leased(folder / _LOCK):
            yield
        return
    _require_inside(folder)
    with contextlib.ExitStack() as stack:
        if locks := has_file_locks(folder):
            try:
                stack.enter_context(FileLock(folder / _LOCK, timeout=0, thread_local=False))
            except Timeout:
                raise _busy(folder) from None
        else:
            logging.getLogger(__name__).warning("the file system of %s has no locks, so a lease is used", folder)
        if not locks or (folder / _LEASE).exists():  # Another node may have mounted the folder without locks.
            stack.enter_context(_leased(UPath(folder.absolute() / _LEASE)))
        yield


def is_vacant(folder: RunPath) -> bool:
    """Returns whether a directory is free for a new run or study.

    A directory is free if it holds nothing but a lock file and temporary files.
    """
    return all(file.name in (_LOCK, _LEASE) or file.suffix == DRAFT for file in listing(real_path(folder)))


def _busy(folder: RunPath) -> BusyError:
    return BusyError(f"another process is writing into {folder}; wait until it has ended, or end it")


def _require_inside(folder: Path) -> None:
    """Raises StorageError for symbolic links that point outside a folder, because writes would follow them."""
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
    """Locks a directory with a lease, which is a lock file that expires unless it is renewed.

    The lease is renewed until the `with` block ends.
    """
    storage: Any = lock.fs
    token, ended = secrets.token_hex(8), threading.Event()

    def renew(**options: Any) -> None:
        storage.pipe_file(lock.path, f"{token} {time.time()}".encode(), **options)

    def taken_by_another() -> bool:
        return token.encode() not in (_lease(lock) or token.encode())

    def acquire() -> bool:
        # Older versions of fsspec have no exclusive creation, and for local files it is not atomic.
        if not isinstance(lock, Path) and "mode" in inspect.signature(storage.pipe_file).parameters:
            with contextlib.suppress(FileExistsError):
                if _lease(lock) is None:
                    renew(mode="create")
                    return True
        if _is_renewed(lock):
            return False
        renew()
        time.sleep(_SETTLE_S)  # Another process may have taken the lease at the same time. The last write wins.
        return not taken_by_another()

    def keep_renewing() -> None:
        while not ended.wait(_RENEWED_S):
            with contextlib.suppress(Exception):  # After a temporary outage, the next renewal tries again.
                if taken_by_another():
                    return  # This process was suspended, and another one has taken over.
                renew()

    with reaching(lock.parent, "written to"):
        taken = not acquire()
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
    """Returns whether a process still holds a lease.

    The holder rewrites the lock file regularly. This function waits up to 30 seconds for the file to change.
    """
    content, until = _lease(lock), time.monotonic() + _SILENT_S
    while content is not None and time.monotonic() < until:
        time.sleep(_RENEWED_S / 10)
        if (current := _lease(lock)) != content:
            return current is not None
    return False


def _lease(lock: UPath) -> bytes | None:
    """Returns the content of a lease file: the token of its holder and the time of its last renewal, as bytes.

    The result is None if there is no lease.
    """
    lock.fs.invalidate_cache()
    try:
        return lock.read_bytes()
    except FileNotFoundError:
        return None


# --- the local copy of a directory at a URL --------------------------------------------------------------------------

_ATTEMPTS = 10
"""The number of attempts to download a folder if it changes during the download."""


@final
class Mirror:
    """A local working copy of a folder at a URL.

    The local `folder` is removed when the mirror is garbage-collected, or at the latest when the process exits. The
    folder at the URL need not exist.
    """

    def __init__(self, url: UPath) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="nashgossip-"))
        self._url, self._storage, self._root = url, url.fs, url.path.rstrip("/")
        # File name → its version on each side when it was last copied.
        self._remote: dict[str, str] = {}
        self._local: dict[str, tuple[int, int]] = {}
        self._removal = weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)

    def fetch(self) -> None:
        """Downloads new and changed files, and removes the local files that no longer exist at the URL.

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
        # Skip names that would escape the folder.
        remote = {name: about for name, about in remote.items() if ".." not in name.split("/")}
        for name in (self._remote.keys() | self._local.keys()) - remote.keys():
            (self.folder / name).unlink(missing_ok=True)
            self._remote.pop(name, None)
        # Download the table `run` before the table of the players, whose rows a run writes first.
        for name in sorted(remote, reverse=True):
            if remote[name] != self._remote.get(name) and Path(name).name != _LOCK:
                file = self.folder / name
                file.parent.mkdir(parents=True, exist_ok=True)
                self._storage.get_file(f"{self._root}/{name}", str(file))
                self._remote[name] = remote[name]
        self._local = self._local_versions()

    def save(self) -> None:
        """Uploads new and changed files, and removes the remote files that were removed locally.

        An interruption at any point leaves a run that can be read and resumed. Records are uploaded before the
        checkpoints that refer to them, and the last uploads are the files that mark the run as finished. The storage
        must create files atomically, as object stores do.

        Raises:
            StorageError: the storage cannot be written to.
        """
        local = self._local_versions()
        new = sorted(name for name, version in local.items() if version != self._local.get(name))
        gone = sorted(self._local.keys() - local.keys(), reverse=True)  # the first of numbered parts is removed last
        results = [name for name in new if "/" not in name]
        others = [name for name in new if "/" in name] + gone
        # The sort is stable, so uploads still precede removals.
        others.sort(key=lambda name: name.startswith("checkpoints/"))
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
        """Prevents the removal of the local folder, and returns its path."""
        self._removal.detach()
        return self.folder

    def _local_versions(self) -> dict[str, tuple[int, int]]:
        """Returns the modification time and the size of each local file, by name."""
        files = (file for file in self.folder.rglob("*") if file.is_file() and file.suffix != DRAFT)
        stats = {file.relative_to(self.folder).as_posix(): file.stat() for file in files}
        return {name: (stat.st_mtime_ns, stat.st_size) for name, stat in stats.items()}
