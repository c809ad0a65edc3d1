"""Local folders and fsspec URLs behind one path; files written whole; safe names; texts without passwords."""

import csv
import itertools
import math
import os
import re
import secrets
import shutil
import unicodedata
import warnings
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Any, TypeAlias
from urllib.parse import unquote, urlsplit

from fsspec import get_filesystem_class
from upath import UPath

# --- paths -----------------------------------------------------------------------------------------------------------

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
            if protocol in _WEB or "::" in text or not _LOGIN.search(str(path)):
                return path
            url = urlsplit(text)
            login = {"username": unquote(url.username or ""), "password": unquote(url.password or "")}
            return UPath(_LOGIN.sub("://", text), **login)
        except (ValueError, TypeError) as error:
            raise StorageError(f"{shown} is no URL of a storage {protocol!r}: {error}; mend it") from None


# --- folders ---------------------------------------------------------------------------------------------------------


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


# --- files that are written whole ------------------------------------------------------------------------------------

DRAFT = ".draft"
"""Suffix of a file while it is written."""


def write_whole(path: RunPath, data: bytes) -> None:
    """Writes a file whole or not at all; its folder must exist.

    Object stores (S3, GCS, Azure) make an object at once. On SFTP, SMB and the like a process that is killed can leave
    the beginning of a file.
    """
    if not isinstance(path, Path):
        path.write_bytes(data)
        return
    with whole_file(path) as file:
        file.write(data)


@contextmanager
def whole_file(path: Path) -> Iterator[IO[bytes]]:
    """Opens a file for writing that replaces `path` when the block ends without an error; its folder must exist.

    The data goes to a file of another name, which is synchronised to disk with its folder and then renamed.
    """
    draft = path.with_name(_draft_name(path))
    try:
        with draft.open("xb") as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
        os.replace(draft, path)
    except BaseException:
        draft.unlink(missing_ok=True)
        raise
    synchronise(path.parent)


@contextmanager
def whole_folder(path: Path) -> Iterator[Path]:
    """Yields a hidden folder that becomes `path` when the block ends without an error, and is removed otherwise.

    If `path` is an empty folder already, it stays (it may be a mount point or a working directory), and the finished
    entries are moved into it one by one.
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


def _draft_name(path: Path) -> str:
    """A hidden, unique name that stays within the length that file systems allow."""
    return f".{path.name[:56]}.{secrets.token_hex(4)}{DRAFT}"


def synchronise(folder: Path) -> None:
    """Writes a folder to disk: from then on a loss of power takes none of its files, and undoes no renaming."""
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


# --- names of files --------------------------------------------------------------------------------------------------

_ALLOWED, _BYTES = "-_.", 80
"""Signs that names of files may hold, and their length."""

_LONGEST, _LONGEST_PATH = 255, 4000
"""Bytes of a name, and of a path, that file systems take."""


def readable(name: str) -> str:
    """A text reduced to what is safe in a file name: letters, digits, `-`, `_`, and dots inside.

    At most 80 bytes of UTF-8, and maybe nothing.

    >>> readable("a b/c"), readable("..")
    ('a_b_c', '')
    """
    plain = unicodedata.normalize("NFC", name)
    kept = "".join(c if c.isalnum() or c in _ALLOWED else "_" for c in plain).strip(_ALLOWED)
    return kept.encode()[:_BYTES].decode(errors="ignore").rstrip(_ALLOWED)


def require_file_name(name: str) -> str:
    """The name again, if it names an entry of a folder and nothing else.

    Raises:
        ValueError: it is empty, hidden, too long, or leads elsewhere.
    """
    try:
        long = len(name.encode()) > _LONGEST
    except UnicodeEncodeError:
        long = True
    if not name or long or name.startswith(".") or any(c in "/\\" or not c.isprintable() for c in name):
        raise ValueError(
            f"{name!r:.80} is no file name, expected 1 to {_LONGEST} bytes without separators, control characters or a "
            "dot at the front; choose another name"
        )
    return name


def _require_valid(text: str) -> str:
    """Refuses a local path that no file system accepts."""
    try:
        name = os.fsencode(text)
    except UnicodeEncodeError:
        name = b"\0"
    if b"\0" in name or len(name) > _LONGEST_PATH or any(len(part) > _LONGEST for part in name.split(b"/")):
        raise StorageError(
            f"{text!r:.80} can name no file, expected names of at most {_LONGEST} bytes without NUL; mend the path"
        )
    return text


# --- texts without credentials ---------------------------------------------------------------------------------------

_LOGIN = re.compile(
    r"""://(?:[^\s/@:"'<>]{0,200}:(?!\d{1,5}[/?#])(?:[^\s/"'<>]{0,1000}|[^\s@"'<>]{0,1000})@"""
    r"""|(?:(?<=http://)|(?<=https://))[^\s/@"'<>]{1,1000}@)""",
    re.IGNORECASE,
)
"""User and password in a URL. A password may hold `/`, as in the URL of a database; a port is none.

A user alone stays, since it can name a container (`abfs://container@account`); before a web server it can be a token.
"""

_KEY = re.compile(
    r"""((?:[?&]|&amp;|\\u0026)(?:[\w.-]*(?:token|secret|password|passwd|pwd|signature|credential)|"""
    r"""(?:[\w.-]*[_-])?(?:api)?(?:sig|key|auth))=)[^&#\s"'<>\\]+""",
    re.IGNORECASE,
)
"""What signs a URL, such as `?token=…` or `&sig=…`."""


def without_credentials(value: Any) -> Any:
    """The same text, or tree of dictionaries, lists and tuples, without the passwords and tokens of its URLs.

    Whatever is written or shown goes through here; what is opened does not.

    >>> without_credentials(["s3://me:secret@bucket/run", "https://host/data.npz?v=2&sig=abc"])
    ['s3://bucket/run', 'https://host/data.npz?v=2&sig=***']
    """
    if isinstance(value, str):
        return _KEY.sub(r"\1***", _LOGIN.sub("://", value)) if "://" in value else value
    if isinstance(value, dict):
        return {key: without_credentials(inner) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return type(value)(map(without_credentials, value))
    return value


# --- trees of plain values -------------------------------------------------------------------------------------------


def flat(tree: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """A tree of dictionaries as one, by dotted names.

    >>> flat({"play": {"moves": 10}, "seed": 1})
    {'play.moves': 10, 'seed': 1}
    """
    leaves: dict[str, Any] = {}
    for name, value in tree.items():
        leaves |= flat(value, f"{prefix}{name}.") if isinstance(value, Mapping) else {f"{prefix}{name}": value}
    return leaves


def finite(value: Any) -> Any:
    """The same tree of dictionaries and lists, with None for numbers that are not finite.

    >>> finite({"a": [1.5, float("inf")]})
    {'a': [1.5, None]}
    """
    if isinstance(value, dict):
        return {key: finite(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [finite(inner) for inner in value]
    return None if isinstance(value, float) and not math.isfinite(value) else value


# --- a user's file of times ------------------------------------------------------------------------------------------

_LARGEST_TEXT = 1 << 26


def read_times(file: Path, *columns: str) -> list[tuple[Any, ...]]:
    """Reads a user's text file: on each line a time, and after commas the texts of the named columns.

    Raises:
        ValueError: it cannot be read, or holds something else.
    """
    try:
        with file.open("rb") as opened:
            data = opened.read(_LARGEST_TEXT + 1)
        if len(data) > _LARGEST_TEXT:
            raise ValueError(f"it holds more than {_LARGEST_TEXT >> 20} MiB")
        rows = [row for row in csv.reader(data.decode("utf-8").splitlines()) if any(map(str.strip, row))]
    except (OSError, ValueError, csv.Error) as error:
        raise ValueError(f"{file} cannot be read as text: {error}") from None
    entries = list[tuple[Any, ...]]()
    for time, *rest in rows:
        if len(rest) != len(columns):
            expected = ",".join(("time", *columns))
            raise ValueError(f"{file} has the line {','.join((time, *rest))!r}, expected {expected}")
        try:
            entries.append((float(time), *map(str.strip, rest)))
        except ValueError:
            raise ValueError(f"{file} has {time.strip()!r} where a time is expected") from None
    return entries
