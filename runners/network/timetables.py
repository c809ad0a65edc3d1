"""Reads a user's file of events, or a trace of durations."""

import math
import re
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TypeVar

import numpy as np

from ...games.data.readers.tables.cells import parse_cells
from ...topology._support.bounded_files import read_bounded
from ...topology._support.roles import (
    EVENT_ROLES,
    EVENT_WORDS,
    PLAYER_WORDS,
    Places,
    RoleError,
    Roles,
    column_text,
    joined,
)
from ...topology._support.time_cells import TIME_WORDS, is_date, is_time, is_time_of_day, unix_unit
from ...topology._support.units import Timed
from ...topology.formats.contact_columns import finest_clock
from .time_column import TimeColumn, cell_text, parse_times, unit_in_name

_LONGEST_TRACE = 100_000

T = TypeVar("T")

_LARGEST_FILE, _MOST_LINES = 1 << 26, 2_000_000
_SAMPLE = 200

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


def read_events(
    file: Path, known: Sequence[str], *, plain_until: float = 0.0, roles: Roles | None = None
) -> EventTable:
    """Reads a table with a time, a player and an event in each row.

    The columns are identified by their names and their values. If that is not possible, the time column is assumed to
    come before the player column. A table with a header may have other columns too.

    Arguments:
        file: a text file with any usual separator and encoding, or a table in another format of `cells_of`.
        known: the names of the events, in lower case.
        plain_until: a threshold for recognising Unix times. Numbers are read as Unix times only if all of them exceed
            it.
        roles: the columns that the user named as `time`, `player` and `event`.

    Raises:
        ValueError: the file cannot be read, lacks a column, or has a cell that is not a time or an event.
    """
    roles = Roles.of(roles)
    roles.require(EVENT_ROLES, str(file))
    return _read(file, known, roles, lambda cells: _events(cells, known, plain_until, roles))


def read_trace(file: Path) -> tuple[TimeColumn, tuple[str, ...]]:
    """Reads a column of durations, and returns it with notes on how the file was interpreted.

    If the file has several columns, the function reads the column with a name such as `latency` or `duration`. If no
    column has such a name, it reads the only column that holds durations. If the file holds only dates, the durations
    are the intervals between consecutive dates.

    Raises:
        ValueError: the file cannot be read, does not have exactly one column of durations, or has a cell that is not a
            duration.
    """
    return _read(file, (), Roles(), _trace)


def trace_times(file: Path) -> tuple[float, ...]:
    """Returns the times of `read_trace` as the `trace` of a `Duration`. Times with a unit are in seconds."""
    column, _ = read_trace(file)
    if len(column.values) > _LONGEST_TRACE:
        raise ValueError(f"{file} holds {len(column.values)} times, expected at most {_LONGEST_TRACE}; cut it")
    return tuple(map(float if column.kind == "plain" else Timed, column.values.tolist()))


class _OtherSeparator(ValueError):
    """A table appears to have been split with the wrong separator.

    Other separators are then tried. The user sees this error only if every separator causes it.
    """


@dataclass(frozen=True, eq=False)
class _Cells:
    """A table whose cells are strings.

    `names` holds the column names, which are empty if the table has no header. A column may combine several columns of
    the file: `sources` holds their positions, and `header` the file's own names. `given` holds the column of each role
    that the user named.
    """

    file: str
    names: list[str]
    columns: list[list[str]]
    place: Callable[[int], str]
    notes: tuple[str, ...]
    sources: list[tuple[int, ...]]
    header: list[str]
    given: dict[str, int]

    def share(self, column: int, test: Callable[[str], bool]) -> float:
        """Returns the fraction of a column's cells that pass a test. Only the first 200 cells are tested."""
        return float(np.mean([test(cell) for cell in self.columns[column][:_SAMPLE]]))

    def called(self, words: Collection[str], among: Sequence[int]) -> list[int]:
        """Returns the indices of the columns in `among` whose name contains one of the words."""
        spaced = [re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower() for name in self.names]
        return [k for k in among if any(word in words for word in re.findall(r"[^\W\d_]+", spaced[k]))]


def _events(cells: _Cells, known: Sequence[str], plain_until: float, roles: Roles) -> EventTable:
    if not cells.columns:
        return EventTable(parse_times([], cells.place), [], [], [], cells.notes)
    others, headed = list(range(len(cells.columns))), any(cells.names)
    if len(others) < 3 or (len(others) > 3 and not headed and not {"time", "player"} <= cells.given.keys()):
        found = ", ".join(column[0] for column in cells.columns)
        raise (_OtherSeparator if len(others) == 1 else ValueError)(
            f"{cells.place(0)} has {len(others)} column{'s' * (len(others) > 1)} ({found:.60}), expected a time, a "
            f"player and an event; with more columns, set {roles.key}, as in {{time: 1, player: 2, event: 3}}"
        )
    given = cells.given
    others = [k for k in others if k not in given.values()]
    what = given["event"] if "event" in given else _event_column(cells, others, known, roles)
    others = [k for k in others if k != what]
    named = [given["player"]] if "player" in given else cells.called(PLAYER_WORDS, others)
    rows = list(zip(*cells.columns, strict=True))
    time = (given["time"],) if "time" in given else _time_columns(cells, rows, others, named, roles)
    others = [k for k in others if k not in time]
    players = [k for k in named if k not in time] or cells.called(("id", "name"), others) or others
    if len(players) > 1 and not named:
        found = " or ".join(repr(cells.names[k]) for k in players)
        raise roles.unclear(
            f"{cells.file} may have the players in column {found}", f"player: {cells.names[players[0]]}"
        )
    events = roles.events(cells.columns[what], known, cells.place)
    times = parse_times(
        joined(rows, time), cells.place, name=cells.names[time[0]], plain_until=plain_until, roles=roles
    )
    chosen = zip(EVENT_ROLES, (time, players[:1], [what]), strict=True)
    layout: Places = {role: tuple(source for k in one for source in cells.sources[k]) for role, one in chosen}
    notes = [roles.note(layout, cells.header)] if headed or given or (time, what) != ((0,), 2) else []
    words = dict(zip(cells.columns[what], events, strict=True))
    notes += [f"{word!r} means {event}" for word, event in words.items() if word.lower() != event]
    places = [cells.place(row) for row in range(len(events))]
    return EventTable(times, cells.columns[players[0]], events, places, (*notes, *cells.notes))


def _event_column(cells: _Cells, among: Sequence[int], known: Sequence[str], roles: Roles) -> int:
    """Returns the column with the most names of events, or else the one that is called like a column of events."""
    meanings = roles.meanings
    shares = {
        k: [cells.share(k, lambda c: c.lower() in meanings), cells.share(k, lambda c: c.lower() in known)]
        for k in among
    }
    if shares[best := max(among, key=lambda k: (shares[k], k))][0]:
        return best
    worded = [k for k in among if cells.share(k, is_time) < 0.5]
    found = cells.called(EVENT_WORDS, worded) or cells.called(EVENT_WORDS, among) or worded or among
    if len(found) == 1:
        return found[0]
    likely = min(found, key=lambda k: len(set(cells.columns[k])))
    column, word = column_text(cells.sources[likely], cells.header), cells.columns[likely][0]
    raise roles.unclear(
        f"{cells.place(0)} has {' and '.join(repr(cells.columns[k][0]) for k in found):.200}, but none of the events "
        f"{', '.join(known)}",
        f"event: {{column: {column}, values: {{{word:.60}: {known[0]}}}}}",
    )


def _time_columns(
    cells: _Cells, rows: Sequence[Sequence[str]], among: Sequence[int], players: Sequence[int], roles: Roles
) -> tuple[int, ...]:
    """Returns the column of times, followed by that of the times of day if it is separate."""
    timed = [k for k in among if k not in players[:1] and cells.share(k, is_time) >= 0.5]
    dated, called = [k for k in timed if cells.share(k, is_date) >= 0.5], cells.called(TIME_WORDS, among)
    first = (dated or called or (timed if rows[1:] else []) or among)[0]
    clocks = [k for k in timed if k in dated or k in called] if len(cells.columns) > 3 else []
    return finest_clock(cells.file, cells.names, rows, (first,), clocks, replace(roles, timed=True))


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


def _read(file: Path, known: Sequence[str], roles: Roles, interpret: Callable[[_Cells], T]) -> T:
    """Reads the cells of a table file, and returns the result of calling `interpret` on them.

    It first splits the lines at the detected separator. If that fails, it tries commas and then blanks.
    """
    data, errors = read_bounded(file, _LARGEST_FILE, _MOST_LINES), list[ValueError]()
    for separator in (None, ",", " "):
        try:
            return interpret(_cells(file, data, known, roles, separator))
        except ValueError as error:
            errors.append(error)
    raise ValueError(str(min(errors, key=lambda error: isinstance(error, _OtherSeparator))))


def _cells(file: Path, data: bytes, known: Sequence[str], roles: Roles, separator: str | None) -> _Cells:
    """Splits a table file into cells.

    A time of day that follows a date is merged into the date's cell. Likewise, a unit that follows a number is merged
    into the number's cell.
    """

    def is_header(row: Sequence[str]) -> bool:
        return roles.is_header(row) or not any(
            cell.lower() in known or is_time(cell) or cell[:1].isdecimal() for cell in row
        )

    table = parse_cells(str(file), data, is_header=is_header, separator=separator)
    if known and table.frame.shape == (0, 1):
        raise _OtherSeparator(f"{file} has only {table.frame.columns[0]!r:.60}, expected a time, a player and an event")
    if not known and table.units and not any(unit_in_name(f"in {unit}") for unit in table.units.values()):
        found = ", ".join(table.units.values())
        raise ValueError(f"{file} has {found!r} below its header, expected a time or a unit of time")
    has_spare_column = separator == " " and table.frame.shape[1] > (3 if known else 1)
    frame = table.frame
    header = ["" if _is_unnamed(name) else name for name in frame.columns]
    try:
        places = roles.find(str(file), header, len(header)) if len(frame) else {}
    except RoleError as error:
        raise (_OtherSeparator if len(header) == 1 else RoleError)(str(error)) from None
    raw = [
        ["" if gap else cell_text(cell) for cell, gap in zip(one.tolist(), one.isna().tolist(), strict=True)]
        for _, one in frame.items()
    ]
    sources = list[tuple[int, ...]]()
    for k in sorted(set(range(len(raw))).difference(*places.values())) if len(frame) else ():
        before, first = " ".join(raw[one][0] for one in sources[-1]) if sources else "", raw[k][0]
        clock = is_date(before) and ":" not in before and is_time_of_day(first)
        if clock or (sources and has_spare_column and first.isalpha() and unit_in_name(f"in {first}")):
            sources[-1] += (k,)
        elif any(raw[k]) and not (frame.columns[k] in table.index and any(header)):
            sources.append((k,))
    given = {role: k for k, role in enumerate(places, len(sources))}
    sources += places.values()
    names = [header[k] and f"{header[k]} {table.units.get(header[k], '')}".strip() for k, *_ in sources]
    columns = [list(map(" ".join, zip(*(raw[k] for k in one), strict=True))) for one in sources]
    return _Cells(str(file), names, columns, table.place, table.notes, sources, header, given)


def _is_unnamed(name: str) -> bool:
    return re.fullmatch(r"column \d+", name) is not None
