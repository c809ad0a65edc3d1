"""Paths and folder operations for local file systems and fsspec URLs."""

import itertools
import os
import re
import shutil
import warnings
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from stat import S_ISREG
from urllib.parse import unquote, urlsplit

from fsspec import get_filesystem_class
from upath import UPath

from ...topology._support.phrases import error_text
from .credentials import LOGIN, without_credentials
from .file_names import LONGEST_NAME, LONGEST_PATH

RunPath = Path | UPath
"""A local path or a path on a remote storage. Both are joined with `/`, and have the same methods to read and write."""

_URL = re.compile(r"(?P<protocol>[A-Za-z][A-Za-z0-9+.-]*)(?:::[A-Za-z][A-Za-z0-9+.-]*)*://")

_LOCAL, _WEB = ("", "file", "local"), ("http", "https")


class StorageError(ValueError):
    """A storage cannot be accessed, its package is not installed, or a path is not a valid file name.

    Unlike `RunDirectoryError`, this error does not say whether anything exists at the path.
    """


def run_path(text: str | RunPath) -> RunPath:
    """Converts a string to a path, which is a `pathlib.Path` if it is local and a `UPath` if it is a URL.

    `file://` and `local://` URLs become local paths. fsspec looks for credentials in the environment and in its
    configuration files. A user name and password in the URL are passed to the storage and removed from the path, so
    that the path is safe to display. Only HTTP(S) paths keep the user name and password.

    Arguments:
        text: a local path, or a URL such as `s3://bucket/runs/ring`. A `Path` is returned unchanged.

    Raises:
        StorageError: the protocol is unknown, its package is missing, or the path is not a valid file name.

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
    """Converts the errors of a remote storage to `StorageError`, because these errors have no common base class.

    The message reads "`path` cannot be `what`", where `what` is a participle such as `read`. Errors of a local path
    propagate unchanged.
    """
    try:
        yield
    except Exception as error:
        if isinstance(path, Path):
            raise
        raise StorageError(
            f"{path} cannot be {what}: {error_text(error)}; check the URL and the access to its storage"
        ) from error


def is_local(path: RunPath) -> bool:
    """Returns whether a path is on a local file system, which supports appending and atomic renaming."""
    return isinstance(path, Path)


def real_path(path: RunPath) -> RunPath:
    """Returns the place that a local path names once its missing folders exist, without links. A URL is unchanged.

    Before that, a path such as `new/../rows.csv` does not exist, although writing to it would replace `rows.csv`.
    """
    return Path(os.path.realpath(path)) if isinstance(path, Path) else path


def listing(folder: RunPath) -> list[RunPath]:
    """Returns the current entries of a folder, sorted by name, or an empty list if the folder does not exist."""
    if not isinstance(folder, Path):
        folder.fs.invalidate_cache(folder.path)  # another process may have written since the last listing
    try:
        return sorted(folder.iterdir(), key=lambda path: path.name)
    except FileNotFoundError, NotADirectoryError:
        return []


def statuses(paths: Iterable[Path]) -> dict[Path, os.stat_result]:
    """Returns the status of each path that is a file.

    A file that no longer exists is left out, because a run in progress renames and removes files after a listing.
    """
    found = {}
    for path in paths:
        with suppress(OSError):  # On NFS, the error for a removed file can be a stale handle.
            found[path] = path.stat()
    return {path: status for path, status in found.items() if S_ISREG(status.st_mode)}


def is_listed(file: RunPath) -> bool:
    """Returns whether a file appears in the listing of its folder.

    A direct lookup of the file can give a stale answer, because NFS caches failed lookups.
    """
    return any(path.name == file.name for path in listing(file.parent))


def new_folder(parent: Path, name: str) -> Path:
    """Creates and returns a new folder at the first unused path in the series `parent/NAME`, `parent/NAME-1` and so on.

    Raises:
        OSError: the folder cannot be created.
    """
    parent.mkdir(parents=True, exist_ok=True)
    for number in itertools.count():
        path = parent / (f"{name}-{number}" if number else name)
        with suppress(FileExistsError):
            path.mkdir()
            break
    return path


def remove_folder(folder: Path) -> None:
    """Removes a folder and its contents, if it exists."""
    with suppress(FileNotFoundError):
        shutil.rmtree(folder)


def set_aside(source: Path, target: Path) -> None:
    """Moves a file, or a folder with its contents, from `source` to `target`.

    If a file already exists in the target, that file is kept, and the corresponding source file is removed.

    An interrupted call loses no data, and the next call completes the move.
    """
    if not target.exists():
        source.rename(target)
    elif source.is_dir():
        for inner in sorted(source.iterdir()):
            set_aside(inner, target / inner.name)
        remove_folder(source)
    else:
        source.unlink()


def _remote(text: str, protocol: str) -> UPath:
    """Returns the path of a URL, with the user name and password moved to the storage options."""
    shown = without_credentials(text)
    try:
        get_filesystem_class(protocol)
    except ValueError:
        raise StorageError(
            f"{shown} is on a storage {protocol!r} that is unknown here, expected a local path or a URL such as "
            "s3://bucket/run; install the package that adds this protocol to fsspec, or correct the URL"
        ) from None
    except ImportError as error:
        raise StorageError(f"{shown} is on a storage {protocol!r} whose package is not installed: {error}") from None
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # upath warns of protocols without a class of their own
        try:
            path = UPath(text)
            if protocol in _WEB or "::" in text or not LOGIN.search(str(path)):
                return path
            url = urlsplit(text)
            login = {"username": unquote(url.username or ""), "password": unquote(url.password or "")}
            return UPath(LOGIN.sub("://", text), **login)
        except (ValueError, TypeError) as error:
            raise StorageError(f"{shown} is not a valid URL of a storage {protocol!r}: {error}; correct it") from None


def _require_valid(text: str) -> str:
    """Returns a local path unchanged, or raises `StorageError` if no file system would accept it."""
    try:
        name = os.fsencode(text)
    except UnicodeEncodeError:
        name = b"\0"
    if b"\0" in name or len(name) > LONGEST_PATH or any(len(part) > LONGEST_NAME for part in name.split(b"/")):
        raise StorageError(
            f"{text!r:.80} is not a valid path, expected names of at most {LONGEST_NAME} bytes without NUL; correct "
            "the path"
        )
    return text
