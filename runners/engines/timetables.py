"""Reads a user's file of times or events."""

import csv
from pathlib import Path
from typing import Any

_LARGEST_TEXT = 1 << 26


def read_times(file: Path, *columns: str) -> list[tuple[Any, ...]]:
    """Reads a CSV file in which each line holds a time, followed by a text for each of the named columns.

    Raises:
        ValueError: the file cannot be read, or has another format.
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
