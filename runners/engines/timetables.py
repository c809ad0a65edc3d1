"""Reads a user's file of events, or a trace of durations."""

import gzip
import math
import re
import zlib
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from ...games.data.table import parse_cells
from ...topology.time_cells import TIME_WORDS, is_date, is_time, is_time_of_day, unix_unit
from .time_column import TimeColumn, parse_times, unit_in_name

T = TypeVar("T")

_LARGEST_FILE = 1 << 26
_SAMPLE = 200

_PLAYER_WORDS = frozenset(
    ["player", "node", "client", "peer", "host", "device", "worker", "machine", "user", "who", "spieler", "knoten"]
)
_DURATION_WORDS = frozenset(["duration", "latency", "delay", "rtt", "ping", "compute", "elapsed", "dauer", "latenz"])


@dataclass(frozen=True, eq=False)
class EventTable:
    """The events of a file, in the order of its lines.

    Arguments:
        times: the time of each event.
        players: the name of the player of each event.
        events: the kind of each event.
        places: the location of each event in the file, for error messages.
        notes: sentences that describe how the file was interpreted.
    """

    times: TimeColumn
    players: list[str]
    events: list[str]
    places: list[str]
    notes: tuple[str, ...]


def read_events(file: Path, known: Sequence[str], *, plain_until: float = 0.0) -> EventTable:
    """Reads a table with a time, a player and an event in each row.

    The columns are identified by their names and their values. If that is not possible, the time column is assumed to
    come before the player column. A table with a header may have other columns too.

    Arguments:
        file: a text file with any usual separator and encoding, or a table in another format of `load_table`.
        known: the names of the events, in lower case.
        plain_until: a threshold for recognising Unix times. Numbers are read as Unix times only if all of them exceed
            it.

    Raises:
        ValueError: the file cannot be read, lacks a column, or has a cell that is not a time or an event.
    """
    return _read(file, known, lambda cells: _events(cells, known, plain_until))


def read_trace(file: Path) -> tuple[TimeColumn, tuple[str, ...]]:
    """Reads a column of durations, and returns it with notes on how the file was interpreted.

    If the file has several columns, the function reads the column with a name such as `latency` or `duration`. If no
    column has such a name, it reads the only column that holds durations. If the file holds only dates, the durations
    are the intervals between consecutive dates.

    Raises:
        ValueError: the file cannot be read, does not have exactly one column of durations, or has a cell that is not a
            duration.
    """
    return _read(file, (), _trace)


class _OtherSeparator(ValueError):
    """A table appears to have been split with the wrong separator.

    Other separators are then tried. The user sees this error only if every separator causes it.
    """


@dataclass(frozen=True, eq=False)
class _Cells:
    """A table whose cells are strings. `names` holds the column names, and is empty if the table has no header."""

    file: str
    names: list[str]
    columns: list[list[str]]
    place: Callable[[int], str]
    notes: tuple[str, ...]

    def share(self, column: int, test: Callable[[str], bool]) -> float:
        """Returns the fraction of a column's cells that pass a test. Only the first 200 cells are tested."""
        return float(np.mean([test(cell) for cell in self.columns[column][:_SAMPLE]]))

    def called(self, words: Collection[str], among: Sequence[int]) -> list[int]:
        """Returns the indices of the columns in `among` whose name contains one of the words."""
        spaced = [re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower() for name in self.names]
        return [k for k in among if any(word in words for word in re.findall(r"[^\W\d_]+", spaced[k]))]


def _events(cells: _Cells, known: Sequence[str], plain_until: float) -> EventTable:
    if not cells.columns:
        return EventTable(parse_times([], cells.place), [], [], [], cells.notes)
    others, headed = list(range(len(cells.columns))), any(cells.names)
    if len(others) < 3 or (len(others) > 3 and not headed):
        found = ", ".join(column[0] for column in cells.columns)
        raise (_OtherSeparator if len(others) == 1 else ValueError)(
            f"{cells.place(0)} has {len(others)} column{'s' * (len(others) > 1)} ({found:.60}), expected a time, a "
            "player and an event; with more columns, write the names time, player and what above these three"
        )
    what = max(others, key=lambda k: (cells.share(k, lambda cell: cell.lower() in known), k))
    others.remove(what)
    named = cells.called(_PLAYER_WORDS, others)
    timed = [k for k in others if k not in named[:1] and cells.share(k, is_time) >= 0.5]
    dated = [k for k in timed if cells.share(k, is_date) >= 0.5]
    time = (dated or cells.called(TIME_WORDS, others) or (timed if cells.columns[0][1:] else []) or others)[0]
    others.remove(time)
    players = [k for k in named if k != time] or cells.called(("id", "name"), others) or others
    if len(players) > 1 and not named:
        found = " or ".join(repr(cells.names[k]) for k in players)
        raise ValueError(f"{cells.file} may have the players in column {found}; call that column player")
    events = [cell.lower() for cell in cells.columns[what]]
    for row, event in enumerate(events):
        if event not in known:
            expected = f"{', '.join(known[:-1])} or {known[-1]}"
            raise ValueError(f"{cells.place(row)} has the event {cells.columns[what][row]!r}, expected {expected}")
    times = parse_times(cells.columns[time], cells.place, name=cells.names[time], plain_until=plain_until)
    roles = zip(("time", "player", "event"), (time, players[0], what), strict=True)
    layout = ", ".join(f"the {role} is {cells.names[k] or f'column {k + 1}'!r}" for role, k in roles)
    places = [cells.place(row) for row in range(len(events))]
    notes = (layout, *cells.notes) if headed or (time, what) != (0, 2) else cells.notes
    return EventTable(times, cells.columns[players[0]], events, places, notes)


def _trace(cells: _Cells) -> tuple[TimeColumn, tuple[str, ...]]:
    if not cells.columns:
        return parse_times([], cells.place), cells.notes
    columns = list(range(len(cells.columns)))
    timed = [k for k in columns if cells.share(k, is_time) >= 0.5] or columns[:1]
    if timed != columns and not any(cells.names):
        found = " ".join(column[0] for column in cells.columns)
        raise ValueError(f"{cells.place(0)} has {found!r}, expected a time, or a header with a column called duration")
    commas = len(columns) == 1 and cells.share(0, lambda cell: "," in cell) == 1
    if commas and ("," in cells.names[0] or _orders_rows([cell.partition(",")[0] for cell in cells.columns[0]])):
        raise _OtherSeparator(f"the commas in {cells.file} may separate columns or decimals; use decimal points")
    amounts = [k for k in timed if not _orders_rows(cells.columns[k])] or timed
    chosen = cells.called(_DURATION_WORDS, timed) or amounts
    if len(chosen) > 1:
        found = ", ".join(cells.names[k] or f"column {k + 1}" for k in chosen)
        raise ValueError(f"{cells.file} has several columns of times ({found}), expected one; call only one duration")
    name = cells.names[chosen[0]]
    times = parse_times(cells.columns[chosen[0]], cells.place, name=name, plain_until=math.inf)
    notes = [f"the times are in {name or f'column {chosen[0] + 1}'!r}"] if name or len(columns) > 1 else []
    first = int(times.kind == "dates")
    if first:
        times = TimeColumn(np.diff(times.values).round(6), "seconds", f"the intervals between {times.form}")
    if len(wrong := np.flatnonzero(times.values < 0)):
        row = int(wrong[0]) + first
        expected = "dates in ascending order" if first else "a time of at least 0; correct or remove the line"
        raise ValueError(f"{cells.place(row)} has {cells.columns[chosen[0]][row]!r}, expected {expected}")
    return times, (*notes, *cells.notes)


def _orders_rows(column: Sequence[str]) -> bool:
    """Returns whether a column is an index of the rows: dates, Unix times or consecutive row numbers."""
    first, whole = column[0], column[0].partition(".")[0]
    if is_date(first) or (whole.isdecimal() and unix_unit(int(whole), int(whole))):
        return True
    return len(column) > 2 and all(cell == str(k) for k, cell in enumerate(column, int(first == "1")))


def _read(file: Path, known: Sequence[str], interpret: Callable[[_Cells], T]) -> T:
    """Reads the cells of a table file, and returns the result of calling `interpret` on them.

    It first splits the lines at the detected separator. If that fails, it tries commas and then blanks.
    """
    data, errors = _content(file), list[ValueError]()
    for separator in (None, ",", " "):
        try:
            return interpret(_cells(file, data, known, separator))
        except ValueError as error:
            errors.append(error)
    raise ValueError(str(min(errors, key=lambda error: isinstance(error, _OtherSeparator))))


def _content(file: Path) -> bytes:
    try:
        with gzip.open(file) if file.suffix.lower() == ".gz" else file.open("rb") as opened:
            data = opened.read(_LARGEST_FILE + 1)
    except (OSError, EOFError, ValueError, zlib.error) as error:
        raise ValueError(f"{file} cannot be read: {getattr(error, 'strerror', None) or error}") from None
    if len(data) > _LARGEST_FILE:
        raise ValueError(f"{file} holds more than {_LARGEST_FILE >> 20} MiB, expected less; cut it")
    return data


def _cells(file: Path, data: bytes, known: Sequence[str], separator: str | None) -> _Cells:
    """Splits a table file into cells.

    A time of day that follows a date is merged into the date's cell. Likewise, a unit that follows a number is merged
    into the number's cell.
    """

    def is_header(row: Sequence[str]) -> bool:
        return not any(cell.lower() in known or is_time(cell) or cell[:1].isdecimal() for cell in row)

    table = parse_cells(str(file), data, is_header=is_header, separator=separator)
    if known and table.frame.shape == (0, 1):
        raise _OtherSeparator(f"{file} has only {table.frame.columns[0]!r:.60}, expected a time, a player and an event")
    if not known and table.units and not any(unit_in_name(f"in {unit}") for unit in table.units.values()):
        found = ", ".join(table.units.values())
        raise ValueError(f"{file} has {found!r} below its header, expected a time or a unit of time")
    has_spare_column = separator == " " and table.frame.shape[1] > (3 if known else 1)
    names, columns = list[str](), list[list[str]]()
    for name in table.frame.columns if len(table.frame) else ():
        values = table.frame[name]
        cells = ["" if gap else _text(cell) for cell, gap in zip(values.tolist(), values.isna().tolist(), strict=True)]
        clock = columns and is_date(columns[-1][0]) and ":" not in columns[-1][0] and is_time_of_day(cells[0])
        unit = columns and has_spare_column and cells[0].isalpha() and unit_in_name(f"in {cells[0]}")
        if clock or unit:
            columns[-1] = [f"{before} {cell}" for before, cell in zip(columns[-1], cells, strict=True)]
        elif any(cells) and not (name in table.index and any(not _is_unnamed(one) for one in table.frame.columns)):
            names.append("" if _is_unnamed(name) else f"{name} {table.units.get(name, '')}".strip())
            columns.append(cells)
    return _Cells(str(file), names, columns, table.place, table.notes)


def _is_unnamed(name: str) -> bool:
    return re.fullmatch(r"column \d+", name) is not None


def _text(cell: Any) -> str:
    """Returns a table cell as text. A whole number is written without a decimal point.

    This is needed because spreadsheet files store whole numbers as floating-point numbers.
    """
    return str(int(cell)) if isinstance(cell, float) and cell.is_integer() else str(cell).strip()
