"""Reads the files that time a network: tables of events, contact lists, and traces of durations."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...topology._support.input_files import InputFile, decoded, read_input
from ...topology._support.roles import DATE, Column, Roles, RoleTable, is_numeric
from ...topology._support.tables import read_table, without_margins
from ...topology._support.units import Timed
from ...topology.files import read_edges
from ...topology.formats.assembly import FileGraph
from .time_column import Times, parse_durations, parse_times

_EVENT_ROLES = ("time", "player", "event")
_LONGEST_TRACE = 100_000


class EventTable(NamedTuple):
    """The time, the player and the kind of each event of a file, and a `note` on how its columns were read."""

    times: Times
    players: Column
    events: list[str]
    note: str


def read_events(file: InputFile, known: Sequence[str], roles: Roles, plain_until: float = 0.0) -> EventTable | None:
    """Reads a table with a time, a player and an event in each row. The result is None if it has no rows.

    Three columns whose names do not show their roles are taken in this order.

    Arguments:
        file: the table.
        known: the names of the events.
        roles: the columns that the user named.
        plain_until: see `parse_times`.

    Raises:
        ValueError: the file cannot be read, lacks a column, or has a cell that is not a time or an event.
    """
    cells = without_margins(read_table(file, header=False, comments="#", ragged=True))
    if cells.frame.empty:
        return None
    table = RoleTable(cells, roles, _EVENT_ROLES)
    if not table.columns[0]:
        return None
    if len(table.free) + len(table.places) == len(_EVENT_ROLES):
        table.assign(_EVENT_ROLES, table.free)
    table.require(*_EVENT_ROLES)
    events = table["event"].events(known, roles)
    return EventTable(parse_times(table["time"], roles, plain_until), table["player"], events, table.note)


def trace_times(file: InputFile) -> tuple[float, ...]:
    """Reads one column of durations, which may have a name. Times with a unit are in seconds.

    Raises:
        ValueError: the file cannot be read, is too long, or has a line that is not one duration.
    """
    lines = enumerate(decoded(read_input(file), name=str(file)).splitlines(), 1)
    rows = [(number, cell) for number, line in lines if (cell := line.strip(' \t"')) and cell[0] != "#"]
    name = rows.pop(0)[1] if rows and not is_numeric(rows[0][1]) else ""
    if len(rows) > _LONGEST_TRACE:
        raise ValueError(f"{file} holds {len(rows)} times, expected at most {_LONGEST_TRACE}; cut it")
    column = Column(name, [cell for _, cell in rows], lambda k: f"line {rows[k][0]} of {file}")
    for k, cell in enumerate(column.cells):
        # A comma is a decimal mark only below the name of a single column.
        if DATE.match(cell) or ("," in cell and (not name or "," in name)):
            raise column.error(k, "one column of durations with decimal points; remove any other columns")
    times = parse_durations(column)
    for k in np.flatnonzero(~(times.values >= 0)).tolist():
        raise column.error(k, "a time of at least 0")
    return tuple(map(float if times.kind == "plain" else Timed, times.values.tolist()))


def read_contacts(file: InputFile, directed: bool | None, roles: Roles) -> tuple[FileGraph, Times]:
    """Reads contacts that are given as instants, as intervals, with durations, or as links that go up and down.

    Returns:
        One edge for each contact, and the times `[2 n]` on the file's own clock: the starts of all contacts, followed
        by their ends. The end is infinite if a link stays up.

    Raises:
        ValueError: the file cannot be read, has no times, or has an invalid time.
    """
    content = read_edges(file, directed, roles)
    if directed is not None:
        content.directed = directed
    if len(content.times) not in (1, 2):
        raise roles.unclear(
            f"changes.kind is contacts, so {file} needs a column of times, and at most one of end, duration and "
            "event; name its columns in the first line, as in time,from,to",
            "from: 1, to: 2, time: 3, event: null",
        )
    times = _intervals(content.times, roles)
    if "event" not in content.times:
        return content, times
    ups = [event in ("up", "join") for event in content.times["event"].events(("up", "down", "join", "leave"), roles)]
    links = [edge[:2] if content.directed else frozenset(edge[:2]) for edge in content.edges]
    spans = _uptimes(links, times.values[: len(links)], ups)
    content = replace(content, edges=[content.edges[k] for k in spans])
    return content, times._replace(values=np.array(list(spans.values())).T.ravel())


def _intervals(columns: dict[str, Column], roles: Roles) -> Times:
    """Returns the start of each line, followed by the end of each line. An interval may lack either bound."""
    starts = columns["time"]
    n = len(starts.cells)
    cells = [*starts.cells, *columns.get("end", starts).cells]
    bounded = [k for k, cell in enumerate(cells) if cell or "end" not in columns]
    both = Column(starts.name, [cells[k] for k in bounded], lambda k: starts.place(bounded[k] % n), starts.title)
    times = parse_times(both, roles)
    values = np.repeat([times.values.min(), np.inf], n)
    values[bounded] = times.values
    if "duration" in columns:
        durations = parse_durations(columns["duration"], roles.long_form("duration").get("unit"))
        values[n:] += durations.values * (times.tick if durations.kind == "plain" else 1.0)
        if times.kind == "plain":
            times = times._replace(kind=durations.kind)
    for k in np.flatnonzero(~(values[n:] >= values[:n])).tolist():
        raise starts.error(k, "a contact that ends no earlier than it starts")
    return times._replace(values=values)


def _uptimes(links: list[Any], times: NDArray[np.float64], ups: list[bool]) -> dict[int, list[float]]:
    """Returns the start and the end of each period in which a link is up, keyed by the first row of the period.

    A link whose first event is `down` has been up since the beginning of the trace. An event that repeats the state of
    its link has no effect.
    """
    spans = dict[int, list[float]]()
    latest = dict[Any, list[float]]()
    begin = float(times.min())
    for k in np.argsort(times, kind="stable").tolist():
        span = latest.get(links[k])
        if span is None or (ups[k] and span[1] < np.inf):
            spans[k] = latest[links[k]] = [times[k], np.inf] if ups[k] else [begin, times[k]]
        elif not ups[k]:
            span[1] = min(span[1], times[k])
    # A list of the initial states has `down` for links that were not up at all.
    return {k: span for k, span in spans.items() if ups[k] or span[1] > begin} or spans
