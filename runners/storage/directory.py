"""Result directories: their format version and their write lock."""

import contextlib
import logging
import os
import secrets
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from filelock import FileLock, Timeout
from upath import UPath

from ...topology._support.file_locks import has_file_locks
from ...topology._support.json_text import load_json, load_record
from ...topology._support.signatures import parameters_of
from .atomic import DRAFT, write_json
from .paths import RunPath, StorageError, listing, reaching, real_path

# --- notes in about.json ---------------------------------------------------------------------------------------------

FORMAT = 12
"""The storage format that this version writes. The package `formats` converts the others."""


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
    except OSError, ValueError:
        return None  # missing or damaged; damage is reported where the whole file is read
    return about.get(key)


# --- one writer ------------------------------------------------------------------------------------------------------

LOCK = ".lock"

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
        with _leased(folder / LOCK):
            yield
        return
    _require_inside(folder)
    with contextlib.ExitStack() as stack:
        if locks := has_file_locks(folder):
            try:
                stack.enter_context(FileLock(folder / LOCK, timeout=0, thread_local=False))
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
    return all(file.name in (LOCK, _LEASE) or file.suffix == DRAFT for file in listing(real_path(folder)))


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
    token = secrets.token_hex(8)
    ended = threading.Event()

    def renew(**options: Any) -> None:
        storage.pipe_file(lock.path, f"{token} {time.time()}".encode(), **options)

    def taken_by_another() -> bool:
        return token.encode() not in (_lease(lock) or token.encode())

    def acquire() -> bool:
        # Older versions of fsspec have no exclusive creation, and for local files it is not atomic.
        if not isinstance(lock, Path) and "mode" in parameters_of(storage.pipe_file):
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
    content = _lease(lock)
    until = time.monotonic() + _SILENT_S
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
