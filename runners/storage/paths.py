"""One path type for local folders and fsspec URLs."""

import itertools
import os
import re
import shutil
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TypeAlias
from urllib.parse import unquote, urlsplit

from fsspec import get_filesystem_class
from upath import UPath

from ...topology.old_names import forward_moved_names
from .credentials import LOGIN, without_credentials
from .file_names import LONGEST_NAME, LONGEST_PATH

RunPath: TypeAlias = Path | UPath
"""A plain local path, or a path on another storage: both join by `/`, and read and write alike."""

_URL = re.compile(r"(?P<protocol>[A-Za-z][A-Za-z0-9+.-]*)(?:::[A-Za-z][A-Za-z0-9+.-]*)*://")

_LOCAL, _WEB = ("", "file", "local"), ("http", "https")


class StorageError(ValueError):
    """A URL on a storage that nothing installed here can reach, or a path that no file can have.

    Not `RunDirectoryError`: it is not known whether there is anything.
    """


def run_path(text: str | RunPath) -> RunPath:
    """The path that a text names: a plain one stays a `pathlib.Path`, a URL becomes a `UPath`.

    `file://` and `local://` name local paths, and become plain ones. Credentials are found as fsspec finds them: in the
    environment, or in its configuration files. User and password of a URL go to the storage, and are no part of the
    path, so that it can be shown; only the paths of web servers keep them.

    Arguments:
        text: a local path, or a URL such as `s3://bucket/runs/ring`; a path is handed on.

    Raises:
        StorageError: the protocol is unknown, or its package is missing; or no file can have such a name.

    >>> run_path("runs/ring"), run_path("file:///tmp/ring")
    (PosixPath('runs/ring'), PosixPath('/tmp/ring'))
    >>> run_path("memory://runs/ring") / "records"
    MemoryPath('/runs/ring/records', protocol='memory')
    """
    if isinstance(text, Path):
        return text
    if not isinstance(text, UPath):
        url = _URL.match(text)
        if url is None:
            return Path(_require_valid(text))
        text = _remote(text, url["protocol"])
    return Path(text.path) if text.protocol in _LOCAL else text


@contextmanager
def reaching(path: RunPath, what: str) -> Iterator[None]:
    """Names the storage in errors of the block: storages raise errors of their own kinds, which have no common base.

    They become a `StorageError`, which says that `path` cannot be `what`, such as `read`. Errors of a local path stay.
    """
    try:
        yield
    except Exception as error:
        if isinstance(path, Path):
            raise
        raise StorageError(
            f"{path} cannot be {what}: {type(error).__name__}: {error}; check the URL and the access to its storage"
        ) from error


def is_local(path: RunPath) -> bool:
    """Whether a path is on a file system of this machine, where files can be appended to and renamed at once."""
    return isinstance(path, Path)


def _remote(text: str, protocol: str) -> UPath:
    """The path of a URL, with user and password moved to the options of its storage."""
    shown = without_credentials(text)
    try:
        get_filesystem_class(protocol)
    except ValueError:
        raise StorageError(
            f"{shown} is on a storage {protocol!r} that is unknown here, expected a local path or a URL such as "
            "s3://bucket/run; install the package that brings this protocol to fsspec, or mend the URL"
        ) from None
    except ImportError as error:
        raise StorageError(f"{shown} is on a storage {protocol!r} whose package is not installed: {error}") from None
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # that upath knows nothing special of a protocol
        try:
            path = UPath(text)
            if protocol in _WEB or "::" in text or not LOGIN.search(str(path)):
                return path
            url = urlsplit(text)
            login = {"username": unquote(url.username or ""), "password": unquote(url.password or "")}
            return UPath(LOGIN.sub("://", text), **login)
        except (ValueError, TypeError) as error:
            raise StorageError(f"{shown} is no URL of a storage {protocol!r}: {error}; mend it") from None


def listing(folder: RunPath) -> list[RunPath]:
    """What is in a folder at this moment, by name; nothing where there is no such folder."""
    if not isinstance(folder, Path):
        folder.fs.invalidate_cache(folder.path)  # others may have written since it was last looked at
    try:
        return sorted(folder.iterdir(), key=lambda path: path.name)
    except (FileNotFoundError, NotADirectoryError):
        return []


def is_listed(file: RunPath) -> bool:
    """Whether a file is there, by its folder: NFS remembers for a while that there was no file of this name."""
    return any(path.name == file.name for path in listing(file.parent))


def new_folder(parent: Path, name: str) -> Path:
    """Makes a folder that did not exist: `parent/NAME`, or `parent/NAME-1` and so on.

    Raises:
        OSError: it cannot be made.
    """
    parent.mkdir(parents=True, exist_ok=True)
    for number in itertools.count():
        path = parent / (f"{name}-{number}" if number else name)
        with suppress(FileExistsError):
            path.mkdir()
            break
    return path


def remove_folder(folder: Path) -> None:
    """Removes a folder with all that is in it; there may be none."""
    with suppress(FileNotFoundError):
        shutil.rmtree(folder)


def set_aside(source: Path, target: Path) -> None:
    """Moves a file, or a folder with all that is in it. Files that the target has already stay.

    An interrupted call loses nothing, and the next one does the rest.
    """
    if not target.exists():
        source.rename(target)
    elif source.is_dir():
        for inner in sorted(source.iterdir()):
            set_aside(inner, target / inner.name)
        remove_folder(source)
    else:
        source.unlink()


def _require_valid(text: str) -> str:
    """Refuses a local path that no file system accepts."""
    try:
        name = os.fsencode(text)
    except UnicodeEncodeError:
        name = b"\0"
    if b"\0" in name or len(name) > LONGEST_PATH or any(len(part) > LONGEST_NAME for part in name.split(b"/")):
        raise StorageError(
            f"{text!r:.80} can name no file, expected names of at most {LONGEST_NAME} bytes without NUL; mend the path"
        )
    return text


forward_moved_names(__name__)
