"""A journal: what happened, one JSON object a line, bounded in size, and readable while it is written."""

import json
import os
import threading
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, final

import numpy as np

from ..plain_values import finite
from .atomic import write_whole
from .credentials import without_credentials
from .paths import RunPath, listing, run_path

_LEVELS = ("debug", "info", "warning", "error")

_LARGEST, _LARGEST_REMOTE = 10_000_000, 1_000_000

_LONGEST = 100_000
"""Characters of a line."""

_LOCK = threading.Lock()
"""Held while a line is written, which happens rarely; so a journal can be pickled."""


@final
class Journal:
    """Appends lines `{"time": "2026-01-31T12:00:00.000Z", "level": "info", "event": "saved", "player": "3", …}`.

    Each line is written at once, so that a killed process loses none. Other storage cannot append: there the whole
    object, of at most 1 MB, is written anew.

    A file that has grown to `largest` is renamed to `PATH.1`, in place of the one before. A journal can be used from
    several threads, and pickled. One process at a time writes a file; give each its own.

    Arguments:
        path: the file, made with its folder when it is first written to; a local one is made absolute.
        largest: bytes at which a new file is begun; 10 MB, or 1 MB elsewhere than on a local file system.

    Raises:
        ValueError: `largest` is below 1.
    """

    def __init__(self, path: RunPath | str, *, largest: int | None = None) -> None:
        if largest is not None and largest < 1:
            raise ValueError(f"largest is {largest}, expected at least 1 byte")
        self.path: RunPath = run_path(path).absolute()
        self.largest = largest or (_LARGEST if isinstance(self.path, Path) else _LARGEST_REMOTE)

    def write(self, event: str, *, level: str = "info", player: Any = None, **fields: Any) -> None:
        """Appends a line.

        Arguments:
            event: what happened, a word.
            level: `debug`, `info`, `warning` or `error`.
            player: the one concerned, written as text; None for none.
            fields: whatever belongs to it. Numbers that are not finite become null, arrays lists, and what JSON cannot
                hold text. Fields that take more than 100 kB are cut to the beginning of their text, `cut`.

        Raises:
            ValueError: another level, or a field called `time`.
            OSError: the file cannot be written.
        """
        if level not in _LEVELS:
            raise ValueError(f"level is {level!r}, expected one of: {', '.join(_LEVELS)}")
        if "time" in fields:
            raise ValueError("a field is called 'time', which is that of the line; call it otherwise")
        now = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        head = {"time": now, "level": level, "event": event, "player": None if player is None else str(player)}
        try:
            line = _json_line(head | fields)
        except (TypeError, ValueError):  # keys that are no text, or a value that holds itself
            line = _json_line(head | {name: str(value) for name, value in fields.items()})
        if len(line) > _LONGEST:
            line = _json_line(head | {"cut": str(fields)[: _LONGEST // 10]})
        with _LOCK:
            self._append(line.encode() + b"\n")

    def flush(self) -> None:
        """Every line has been written; this is for programs that call it on any log."""

    def close(self) -> None:
        """No file is open between two lines; this is for programs that call it on any log."""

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
    """Appends a line that ends in a newline. What a kill or a full disk left of the one before stays by itself."""
    with path.open("ab+") as file:
        if file.tell():
            file.seek(-1, os.SEEK_END)
            if file.read(1) != b"\n":
                line = b"\n" + line
        file.write(line)


def read_journal(path: RunPath | str) -> Iterator[dict[str, Any]]:
    """The lines of a journal, oldest first, those of the file before it included; none where there is no journal.

    What a process that was killed did not write to the end of a line is passed over.
    """
    where = run_path(path)
    listing(where.parent)  # clears the cache of other storage
    newest = _content(where)  # read first, because it can become the older file meanwhile
    older = _content(_older(where))
    for line in (newest if older == newest else older + newest).splitlines(keepends=True):
        try:
            if line.endswith(b"\n"):
                yield json.loads(line)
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
    """An event as one JSON object in ASCII, in which newlines are escaped."""
    plain = without_credentials(json.loads(json.dumps(entry, default=_serialisable)))
    return json.dumps(finite(plain), allow_nan=False)


def _serialisable(value: Any) -> Any:
    return value.tolist() if isinstance(value, np.generic | np.ndarray) else str(value)
