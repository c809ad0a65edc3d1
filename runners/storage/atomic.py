"""Atomic writes of files and folders."""

import json
import os
import secrets
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import IO

from .paths import RunPath, remove_folder, set_aside

DRAFT = ".draft"
"""The suffix of a file that is still being written."""


def write_whole(path: RunPath, data: bytes) -> None:
    """Writes a file with `whole_file`."""
    with whole_file(path) as file:
        file.write(data)


def write_json(path: RunPath, content: object) -> None:
    """Writes indented JSON with `write_whole`."""
    write_whole(path, (json.dumps(content, indent=2) + "\n").encode())


@contextmanager
def whole_file(path: RunPath, *, durable: bool = True, mode: int = 0o666) -> Iterator[IO[bytes]]:
    """Opens a temporary file for writing. The file atomically replaces `path` if the block ends without an error.

    The folder of `path` must exist. A local file is created with the permissions `mode`, less the umask.

    The temporary file is synchronised to disk and renamed. Then the folder is synchronised. Without `durable`, the
    caller must `synchronise` both, which is faster once many small files have been written.

    For a URL, the temporary file is local and is uploaded at the end. Object stores (S3, GCS, Azure) create an object
    atomically. On SFTP, SMB and similar storages, a killed process can leave a truncated file.
    """
    if not isinstance(path, Path):
        # A remote file that is closed after an error would be stored as far as it has been written.
        with tempfile.NamedTemporaryFile(prefix="nashgossip-", suffix=DRAFT) as local:
            yield local
            local.flush()
            path.fs.put_file(local.name, path.path)
        return
    draft = path.with_name(_draft_name(path))
    try:
        with open(draft, "xb", opener=partial(os.open, mode=mode)) as file:
            yield file
            if durable:
                file.flush()
                os.fsync(file.fileno())
        os.replace(draft, path)
    except BaseException:
        draft.unlink(missing_ok=True)
        raise
    if durable:
        synchronise(path.parent)


@contextmanager
def whole_folder(path: Path) -> Iterator[Path]:
    """Creates a folder atomically, by yielding a hidden temporary folder for the caller to fill.

    The temporary folder becomes `path` if the block ends without an error, and is removed otherwise. If `path` is
    already an empty folder, that folder is kept, because it may be a mount point or a working directory. The finished
    entries are then moved into it one by one.
    """
    exists = path.is_dir()
    draft = (path if exists else path.parent) / _draft_name(path)
    draft.mkdir()
    try:
        yield draft
        if exists:
            with os.scandir(draft) as entries:
                for entry in entries:
                    os.rename(entry, path / entry.name)
            set_aside(draft, path)  # a listing may skip entries while its folder changes
        else:
            draft.rename(path)
    except BaseException:
        remove_folder(draft)
        raise


def synchronise(path: Path) -> None:
    """Synchronises the content of a file or the entries of a folder to disk, so that they survive a power failure."""
    handle = os.open(path, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


def _draft_name(path: Path) -> str:
    """Returns a hidden, unique name for a temporary version of `path`, within the length limit of file systems."""
    return f".{path.name[:56]}.{secrets.token_hex(4)}{DRAFT}"
