"""An event log in JSON Lines format. The log is bounded in size and can be read while it is written."""

import json
import threading
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, final

from ...topology._support.json_text import parse_json
from ..plain_values import finite
from .credentials import without_credentials
from .paths import RunPath, listing, run_path

_LARGEST, _LARGEST_REMOTE = 10_000_000, 1_000_000
"""The size in bytes at which the file is moved to `PATH.1`, which replaces any earlier file of that name."""

_LOCK = threading.Lock()
"""It is global, so that a `Journal` can be pickled."""


@final
class Journal:
    """An event log with lines such as `{"time": "2026-01-31T12:00:00.000Z", "level": "info", "event": "saved", …}`.

    Each line is written immediately. A journal is thread-safe, but each process needs its own file. The file is created
    with its folder at the first write.
    """

    def __init__(self, path: RunPath | str) -> None:
        self.path = run_path(path).absolute()

    def write(self, event: str, *, level: str = "info", player: Any = None, **fields: Any) -> None:
        """Appends an event with the level `debug`, `info`, `warning` or `error`, or raises `OSError`.

        In `fields`, credentials are removed, non-finite numbers become null, and values that JSON lacks become text.
        """
        now = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        head = {"time": now, "level": level, "event": event, "player": None if player is None else str(player)}
        plain = json.loads(json.dumps(head | fields, default=_serialisable, skipkeys=True))
        with _LOCK:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            largest = _LARGEST if isinstance(self.path, Path) else _LARGEST_REMOTE
            if self.path.exists() and self.path.stat().st_size > largest:
                _older(self.path).write_bytes(self.path.read_bytes())
                self.path.unlink()
            append_line(self.path, json.dumps(finite(without_credentials(plain))))


def append_line(path: RunPath, line: str) -> None:
    """Appends a line. If a killed process has left the previous line incomplete, that line is ended first."""
    if isinstance(path, Path):
        with path.open("ab+") as file:
            file.seek(max(0, file.tell() - 1))
            start = "" if file.read() in (b"", b"\n") else "\n"
            file.write(f"{start}{line}\n".encode())
    else:  # Remote storage does not support appending.
        path.write_bytes(b"\n".join([*_content(path).splitlines(), line.encode(), b""]))


def read_journal(path: RunPath | str) -> Iterator[dict[str, Any]]:
    """Yields the entries of a journal and of its rotated file, oldest first, or nothing if there is no journal.

    Incomplete lines, such as those of a killed process, are skipped.
    """
    where = run_path(path)
    listing(where.parent)  # clears the cache of a remote storage
    newest = _content(where)  # read first, because it can become the older file meanwhile
    older = _content(_older(where))
    for line in (newest if older == newest else older + newest).split(b"\n")[:-1]:
        with suppress(ValueError):
            yield parse_json(line.decode(), dict)


def _older(path: RunPath) -> RunPath:
    return path.with_name(path.name + ".1")


def _content(path: RunPath) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return b""


def _serialisable(value: Any) -> Any:
    return value.tolist() if hasattr(value, "tolist") else str(value)
