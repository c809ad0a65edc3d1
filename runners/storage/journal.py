"""An event log in JSON Lines format. The log is bounded in size and can be read while it is written."""

import json
import os
import threading
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, final

import numpy as np

from ...topology._support.json_text import parse_json
from ..plain_values import finite
from .atomic import write_whole
from .credentials import without_credentials
from .paths import RunPath, listing, run_path

_LEVELS = ("debug", "info", "warning", "error")

_LARGEST, _LARGEST_REMOTE = 10_000_000, 1_000_000

_LONGEST = 100_000
"""The maximum number of characters in a line of the event log."""

_LOCK = threading.Lock()
"""The lock that is held while a line is written to any event log.

The lock is global so that a `Journal` can be pickled. Writes are rare, so one lock is enough.
"""


@final
class Journal:
    """An event log with lines such as `{"time": "2026-01-31T12:00:00.000Z", "level": "info", "event": "saved", …}`.

    Each line is written immediately, so that a killed process loses no lines. Remote storage does not support
    appending, so there the whole file is rewritten for each line. By default, a remote file has at most 1 MB.

    When a file reaches the size `largest`, it is rotated to `PATH.1`. The rotation replaces any earlier file of that
    name. A journal is thread-safe and can be pickled. Only one process at a time may write a file, so give each process
    its own file.

    Arguments:
        path: the file, which is created with its folder at the first write. A local path is made absolute.
        largest: the size in bytes at which the file is rotated. The default is 10 MB, or 1 MB on remote storage.

    Raises:
        ValueError: `largest` is below 1.
    """

    def __init__(self, path: RunPath | str, *, largest: int | None = None) -> None:
        if largest is not None and largest < 1:
            raise ValueError(f"largest is {largest}, expected at least 1 byte")
        self.path: RunPath = run_path(path).absolute()
        self.largest = largest or (_LARGEST if isinstance(self.path, Path) else _LARGEST_REMOTE)

    def write(self, event: str, *, level: str = "info", player: Any = None, **fields: Any) -> None:
        """Appends an event to the log, as one line.

        Arguments:
            event: a short name for the event.
            level: `debug`, `info`, `warning` or `error`.
            player: the player concerned, which is written as text, or None.
            fields: further data of the event. Non-finite numbers become null, arrays become lists, and any other value
                becomes text if JSON cannot hold it. If the line exceeds 100 kB, the fields are replaced by one field
                `cut` with the beginning of their text.

        Raises:
            ValueError: the level is unknown, or a field is named `time`.
            OSError: the file cannot be written.
        """
        if level not in _LEVELS:
            raise ValueError(f"level is {level!r}, expected one of: {', '.join(_LEVELS)}")
        if "time" in fields:
            raise ValueError("a field is called 'time', which is reserved for the timestamp; rename it")
        now = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        head = {"time": now, "level": level, "event": event, "player": None if player is None else str(player)}
        try:
            line = _json_line(head | fields)
        except (TypeError, ValueError):  # a key is not a string, or a value contains itself
            line = _json_line(head | {name: str(value) for name, value in fields.items()})
        if len(line) > _LONGEST:
            line = _json_line(head | {"cut": str(fields)[: _LONGEST // 10]})
        with _LOCK:
            self._append(line.encode() + b"\n")

    def flush(self) -> None:
        """Does nothing, because lines are written immediately. It exists for compatibility with other loggers."""

    def close(self) -> None:
        """Does nothing, because no file stays open. It exists for compatibility with other loggers."""

    def _append(self, line: bytes) -> None:
        self.path.parent.mkdir(parents=True, exist_ok=True)
        if not isinstance(self.path, Path):
            before = b"".join(line.rstrip() + b"\n" for line in _content(self.path).splitlines())
            if len(before) + len(line) > self.largest:
                write_whole(_older(self.path), before)
                before = b""
            write_whole(self.path, before + line)
            return
        if self.path.exists() and self.path.stat().st_size + len(line) > self.largest:
            self.path.replace(str(_older(self.path)))
        append_line(self.path, line)


def append_line(path: Path, line: bytes) -> None:
    """Appends a line that ends in a newline. If the previous line is incomplete, a newline is added first."""
    with path.open("ab+") as file:
        if file.tell():
            file.seek(-1, os.SEEK_END)
            if file.read(1) != b"\n":
                line = b"\n" + line
        file.write(line)


def read_journal(path: RunPath | str) -> Iterator[dict[str, Any]]:
    """Yields the entries of a journal and of its rotated file, oldest first, or nothing if there is no journal.

    Incomplete lines, such as those of a killed process, are skipped.
    """
    where = run_path(path)
    listing(where.parent)  # clears the cache of a remote storage
    newest = _content(where)  # read first, because it can become the older file meanwhile
    older = _content(_older(where))
    for line in (newest if older == newest else older + newest).splitlines(keepends=True):
        try:
            if line.endswith(b"\n"):
                yield parse_json(line.decode(), dict)
        except ValueError:
            continue


def _older(path: RunPath) -> RunPath:
    return path.with_name(path.name + ".1")


def _content(path: RunPath) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return b""


def _json_line(entry: dict[str, Any]) -> str:
    """Serialises an event as one line of ASCII JSON, without credentials."""
    plain = without_credentials(json.loads(json.dumps(entry, default=_serialisable)))
    return json.dumps(finite(plain), allow_nan=False)


def _serialisable(value: Any) -> Any:
    return value.tolist() if isinstance(value, np.generic | np.ndarray) else str(value)
