"""Converts the times of a contact list to one interval for each contact."""

from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...topology._support.roles import Roles
from ...topology.files import read_edges
from ...topology.formats.assembly import EdgeTimes, FileGraph, link_of
from .time_column import TimeColumn, parse_durations, parse_times

_LATEST = 1e18
"""The limit on the magnitude of the time at which a contact starts."""


class ContactList(NamedTuple):
    """The contacts of a file, on the file's own clock.

    Arguments:
        content: one edge for each contact.
        times: `[2 n]`, the starts of all contacts, followed by their ends. The end is infinite if a link stays up.
    """

    content: FileGraph
    times: TimeColumn


def read_contacts(file: Path, directed: bool | None, roles: Roles) -> ContactList:
    """Reads contacts that are given as instants, as intervals, with durations, or as links that go up and down.

    Raises:
        ValueError: the file cannot be read, has no times, or has an invalid time.
    """
    content = read_edges(file, directed=directed, roles=roles)
    if (texts := content.times) is None:
        raise ValueError(
            f"changes.kind is contacts, but no column of times was found in {file}; name its columns in the first "
            f"line, as in time,from,to, or set {roles.key}, as in {{from: 1, to: 2, time: 3}}"
        )
    times = _intervals(file, texts, roles)
    if texts.ups is None:
        return ContactList(content, times)
    links = [link_of(edge, directed) for edge in content.edges]
    spans = _uptimes(links, times.values[: len(links)], texts.ups)
    content = replace(content, edges=[content.edges[k] for k in spans], times=None)
    return ContactList(content, replace(times, values=np.array(list(spans.values())).T.ravel()))


def _intervals(file: Path, texts: EdgeTimes, roles: Roles) -> TimeColumn:
    """Returns the start of each line, followed by the end of each line."""
    n, cells = len(texts.starts), [*texts.starts, *(texts.ends or texts.starts)]

    def place(k: int) -> str:
        return f"line {texts.lines[k % n]} of {file}" if texts.lines else f"an edge of {file}"

    bounded = [k for k, cell in enumerate(cells) if cell is not None]
    times = parse_times([str(cells[k]) for k in bounded], lambda k: place(bounded[k]), name=texts.column, roles=roles)
    values = np.repeat([times.values.min(), np.inf], n)
    values[bounded] = times.values
    if len(wrong := np.flatnonzero(np.abs(values[:n]) > _LATEST)):
        raise ValueError(f"{place(wrong[0])} has the time {cells[wrong[0]]!s:.60}, expected one within ±{_LATEST:g}")
    if texts.durations is not None:
        name, lengths = texts.durations
        durations = parse_durations(lengths, place, name=name, unit=roles.unit("duration"))
        for k in np.flatnonzero(durations.values < 0)[:1]:
            raise ValueError(f"{place(k)} has the duration {lengths[k]}, expected at least 0")
        values[n:] += durations.values * (times.tick if durations.kind == "plain" else 1.0)
        if (times.kind, durations.kind) == ("plain", "seconds"):
            times = replace(times, kind="seconds")
    for k in np.flatnonzero(values[n:] < values[:n])[:1]:
        raise ValueError(f"{place(k)} ends at {cells[n + k]}, expected no earlier than its start {cells[k]}")
    return replace(times, values=values)


def _uptimes(links: list[Any], times: NDArray[np.float64], ups: list[bool]) -> dict[int, list[float]]:
    """Returns the start and the end of each period in which a link is up, keyed by the first row of the period.

    A link whose first event is `down` has been up since the beginning of the trace. An event that repeats the state of
    its link has no effect.
    """
    spans, latest, begin = dict[int, list[float]](), dict[Any, list[float]](), float(times.min())
    for k in np.argsort(times, kind="stable").tolist():
        span = latest.get(links[k])
        if span is None or (ups[k] and span[1] < np.inf):
            spans[k] = latest[links[k]] = [times[k], np.inf] if ups[k] else [begin, times[k]]
        elif not ups[k]:
            span[1] = min(span[1], times[k])
    # A list of the initial states has `down` for links that were not up at all.
    return {k: span for k, span in spans.items() if ups[k] or span[1] > begin} or spans
