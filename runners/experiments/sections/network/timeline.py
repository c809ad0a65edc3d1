"""Reads the timetables of an experiment (its event files and its contact list), and aligns their times."""

from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from .....topology._support.roles import Roles
from .....topology.formats.assembly import FileGraph
from ....network.contact_times import read_contacts
from ....network.time_column import TimeColumn, date_text, parse_times
from ....network.timetables import EventTable, read_events, read_trace
from ...experiment import Experiment, ExperimentError
from ..topology.graph import topology_roles

NETWORK_EVENTS, MEMBERSHIP_EVENTS, CONTACTS = "network.events_file", "changes.events_file", "topology.file"
"""The experiment keys that name files with timestamps."""


@dataclass(frozen=True, eq=False)
class Contacts:
    """A contact list: the edges of a temporal network, each with its time or time interval.

    Arguments:
        content: the edges, one for each contact.
        starts: `[n]`, the simulated time at which each contact starts.
        ends: `[n]`, the simulated time at which each contact ends. It equals the start time for an instantaneous
            contact, and is infinite for a link that stays up.
    """

    content: FileGraph
    starts: NDArray[np.float64]
    ends: NDArray[np.float64]


@dataclass(frozen=True, eq=False)
class Timeline:
    """The timetables of an experiment, in simulated time.

    Arguments:
        events: the event table of each event file, keyed by the experiment key that names the file.
        contacts: the contact list, if it is played as a changing graph.
        in_seconds: the experiment keys that name files whose times are in seconds.
        notes: how the files were interpreted.
    """

    events: dict[str, EventTable] = field(default_factory=dict)
    contacts: Contacts | None = None
    in_seconds: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


def read_timeline(experiment: Experiment) -> Timeline:
    """Reads the event files and the contact list of an experiment, and converts their times to simulated time.

    Dates and Unix times are converted to seconds since the earliest such time in any file. Other times count from 0,
    with one exception: if the contact list is the only file with such times, they count from the first contact. The
    setting `network.time_origin` replaces either of these origins. An event before the origin happens at time 0.

    Raises:
        ExperimentError: a file cannot be read or has an invalid line, or the origin does not fit the files.
    """
    try:
        return _timeline(experiment)
    except ValueError as error:
        raise ExperimentError(str(error)) from None


def nominal_length(experiment: Experiment) -> float:
    """Returns the number of moves multiplied by the mean compute time.

    An asynchronous run ends at the resulting time.
    """
    return experiment.play.moves * experiment.network.compute.average


def _timeline(experiment: Experiment) -> Timeline:
    changes, until = experiment.changes, nominal_length(experiment)
    files, events = dict[str, Path](), dict[str, EventTable]()
    for key, file, known in (
        (NETWORK_EVENTS, experiment.network.events_file, ("down", "up", "join", "leave")),
        (MEMBERSHIP_EVENTS, changes.events_file if changes.kind == "membership" else None, ("join", "leave")),
    ):
        if file is not None:
            section = experiment.network if key == NETWORK_EVENTS else changes
            roles = Roles(section.events_columns, key.replace("_file", "_columns"))
            files[key], events[key] = file, read_events(file, known, plain_until=until, roles=roles)
    columns = {key: table.times for key, table in events.items() if table.events}
    content = None
    if changes.kind == "contacts" and experiment.topology.file is not None:
        files[CONTACTS] = experiment.topology.file
        content, columns[CONTACTS] = read_contacts(
            files[CONTACTS], experiment.topology.directed, topology_roles(experiment)
        )
    origins = _origins(columns, experiment.network.time_origin)
    times = {key: _since(column, origins[key]) for key, column in columns.items()}
    for key in events.keys() & times.keys():
        events[key] = _from_time_zero(events[key], times[key], shifted=bool(origins[key]))
    notes = _trace_notes(experiment)
    for key, column in columns.items():
        said = [*(events[key].notes if key in events else ()), *_clock_notes(column, origins[key])]
        notes += [f"{files[key]}: {'; '.join(said)}"] if said else []
    contacts = None if content is None else Contacts(content, *np.split(times[CONTACTS], 2))
    return Timeline(events, contacts, tuple(key for key in columns if columns[key].kind != "plain"), tuple(notes))


def _trace_notes(experiment: Experiment) -> list[str]:
    """Returns notes on how the files of recorded compute times and latencies were interpreted.

    Missing files are skipped, because a stored run does not need them.
    """
    network, notes = experiment.network, []
    durations = (network.compute, network.latency, *(edge.latency for edge in network.edges))
    for file in dict.fromkeys(one.file for one in durations if one is not None and one.kind == "trace"):
        if file is not None and file.is_file():
            times, said = read_trace(file)
            said += () if times.form == "numbers" else (f"they are {times.form}",)
            notes += [f"{file}: {'; '.join(said)}"] if said else []
    return notes


def _origins(columns: dict[str, TimeColumn], given: str | None) -> dict[str, float]:
    """Returns the time origin of each timetable file.

    The origin is the file's time value that maps to simulated time 0.
    """
    dated = [key for key, column in columns.items() if column.kind == "dates"]
    others = [key for key in columns if key not in dated]
    origins = dict.fromkeys(others, float(columns[CONTACTS].values.min()) if others == [CONTACTS] else 0.0)
    origins |= dict.fromkeys(dated, min((float(columns[key].values.min()) for key in dated), default=0.0))
    if given is None or not columns:
        return origins
    origin = parse_times([given], lambda _: "network.time_origin")
    shifted = dated if origin.kind == "dates" else others
    if not shifted:
        expected = "a date or a Unix time" if dated else "a number"
        key = (dated or others)[0]
        raise ValueError(f"network.time_origin is {given}, expected {expected}, as {key} has {columns[key].form}")
    return origins | dict.fromkeys(shifted, float(origin.values[0]))


def _since(column: TimeColumn, origin: float) -> NDArray[np.float64]:
    """Returns the times relative to the origin. Dates are rounded to microseconds, the precision of Unix times."""
    return (column.values - origin).round(6) if column.kind == "dates" else column.values - origin


def _from_time_zero(table: EventTable, times: NDArray[np.float64], *, shifted: bool) -> EventTable:
    """Returns the event table with its times replaced by `times`.

    Events with a negative time are moved to time 0, and keep their order. If `shifted` is false, a negative time raises
    `ValueError` instead.
    """
    if times.min() >= 0:
        return replace(table, times=replace(table.times, values=times))
    if not shifted:
        raise ValueError(f"{table.places[int(times.argmin())]} has the time {times.min():g}, expected at least 0")
    order = np.argsort(times, kind="stable")
    players, events, places = ([cells[k] for k in order] for cells in (table.players, table.events, table.places))
    return EventTable(replace(table.times, values=times[order].clip(0)), players, events, places, table.notes)


def _clock_notes(column: TimeColumn, origin: float) -> list[str]:
    if column.kind == "dates":
        return [f"times are {column.form}, and count in seconds from {date_text(origin)} (network.time_origin)"]
    counted = "count in seconds" if column.kind == "seconds" else "count"
    if origin:
        return [f"times are {column.form}, and {counted} from {origin:.12g} (network.time_origin)"]
    return [] if column.form == "numbers" else [f"times are {column.form}, and {counted} from 0"]
