"""One writer to a directory, on local disks as on other storage."""

import contextlib
import os
import secrets
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from filelock import FileLock, Timeout
from upath import UPath

from .paths import DRAFT, RunPath, StorageError, listing, reaching

_NAME = ".lock"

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
    """Holds a directory for writing, until the block or this process ends, however it ends.

    On a file system the operating system holds the lock, on NFS as well. Other storage has no locks: there a small
    object stands for one. It is renewed every 10 seconds, and is free after 30 seconds without renewal.

    Arguments:
        folder: the directory of a run or a study; it exists.

    Raises:
        BusyError: another process holds it.
        StorageError: a link in it leads out of it, so that files of others would be written; or the other storage
            cannot be written to.
    """
    if not isinstance(folder, Path):
        with _leased(folder / _NAME):
            yield
        return
    _require_inside(folder)
    try:
        lock = FileLock(folder / _NAME, timeout=0, thread_local=False).acquire()
    except Timeout:
        raise _busy(folder) from None
    with lock:
        yield


def is_vacant(folder: RunPath) -> bool:
    """Whether a directory is free for a new run or study: there is none, or it holds only what a killed one left."""
    return all(file.name == _NAME or file.suffix == DRAFT for file in listing(folder))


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
        return token.encode() not in (_read(lock) or token.encode())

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
    content, until = _read(lock), time.monotonic() + _SILENT_S
    while time.monotonic() < until:
        time.sleep(_RENEWED_S / 10)
        if _read(lock) != content:
            return True
    return False


def _read(lock: UPath) -> bytes | None:
    lock.fs.invalidate_cache()
    try:
        return lock.read_bytes()
    except FileNotFoundError:
        return None
