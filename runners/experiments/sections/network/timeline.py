"""Reads the timetables of an experiment (its event files and its contact list), and aligns their times."""

import math
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from .....topology._support.roles import Column, Roles
from .....topology.formats.assembly import FileGraph
from ....network.time_column import Times, parse_times
from ....network.timetables import EventTable, read_contacts, read_events
from ...experiment import Experiment, ExperimentError
from ..topology.graph import topology_roles

NETWORK_EVENTS, MEMBERSHIP_EVENTS, CONTACTS = "network.events_file", "changes.events_file", "topology.file"
"""The experiment keys that name files with timestamps."""


class Contacts(NamedTuple):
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


class Timeline(NamedTuple):
    """The timetables of an experiment, in simulated time.

    Arguments:
        events: the table of each event file, by the experiment key that names the file. A time is negative if the
            event precedes `network.time_origin`.
        contacts: the contact list, if it is played as a changing graph.
        in_seconds: the experiment keys that name files whose times are in seconds.
        notes: how the files were interpreted.
    """

    events: dict[str, EventTable]
    contacts: Contacts | None
    in_seconds: list[str]
    notes: list[str]


def read_timeline(experiment: Experiment) -> Timeline:
    """Reads the event files and the contact list of an experiment, and converts their times to simulated time.

    Dates and Unix times are converted to seconds since the earliest such time in any file. Other times count from 0,
    with one exception: if the contact list is the only file with such times, they count from the first contact. The
    setting `network.time_origin` replaces either of these origins.

    Raises:
        ExperimentError: a file cannot be read or has an invalid line, or the origin does not fit the files.
    """
    try:
        return _timeline(experiment)
    except ValueError as error:
        raise ExperimentError(str(error)) from None


def nominal_length(experiment: Experiment) -> float:
    """Returns the number of moves multiplied by the mean compute time. An asynchronous run ends at that time."""
    return experiment.play.moves * experiment.network.compute.average


def reaching(experiment: Experiment, time: float) -> str:
    """Returns the setting that would extend the run beyond the given time."""
    return f"play.moves={np.floor(time / experiment.network.compute.average) + 1:.15g}"


def _timeline(experiment: Experiment) -> Timeline:
    network, changes, until = experiment.network, experiment.changes, nominal_length(experiment)
    events = {}
    membership_file = changes.events_file if changes.kind == "membership" else None
    for key, file, columns, known in (
        (NETWORK_EVENTS, network.events_file, network.events_columns, ("down", "up", "join", "leave")),
        (MEMBERSHIP_EVENTS, membership_file, changes.events_columns, ("join", "leave")),
    ):
        if file and (table := read_events(file, known, Roles(columns, key.replace("_file", "_columns")), until)):
            events[key] = table
    clocks = {key: table.times for key, table in events.items()}
    notes = [f"{key} is {table.note}" for key, table in events.items()]
    topology, content = experiment.topology, None
    if changes.kind == "contacts" and topology.file is not None:
        content, clocks[CONTACTS] = read_contacts(topology.file, topology.directed, topology_roles(experiment))

    contacts = None
    for key, origin in _origins(clocks, network.time_origin).items():
        times = clocks[key].values - origin
        if clocks[key].kind == "dates":
            times = times.round(6)  # The precision of Unix times.
            notes.append(f"the times of {key} count in seconds from {np.datetime64(math.floor(origin), 's')} UTC")
        elif origin:
            notes.append(f"the times of {key} count from {origin:.12g} (network.time_origin)")
        if content is not None and key == CONTACTS:
            contacts = Contacts(content, *np.split(times, 2))
            times = contacts.starts
        elif times.min() < 0 and not origin:
            raise ValueError(
                f"{events[key].players.place(int(times.argmin()))} has a negative time, expected at least 0"
            )
        else:
            events[key] = events[key]._replace(times=clocks[key]._replace(values=times))
        if times.max() >= until:
            inside = f"{(times < until).sum():,} of the {len(times):,} times in {key}"
            notes.append(f"the run covers {inside}; {reaching(experiment, times.max())} covers all")
    if contacts is not None and changes.every < network.compute.average:
        notes.append("changes.every is shorter than a move, and contacts between two moves carry no message")
    return Timeline(events, contacts, [key for key, clock in clocks.items() if clock.kind != "plain"], notes)


def _origins(clocks: Mapping[str, Times], given: str | None) -> dict[str, float]:
    """Returns the time of each file that is the simulated time 0."""
    dated = [key for key, clock in clocks.items() if clock.kind == "dates"]
    others = [key for key in clocks if key not in dated]
    origins = dict.fromkeys(others, clocks[CONTACTS].values.min() if others == [CONTACTS] else 0.0)
    origins |= dict.fromkeys(dated, min((clocks[key].values.min() for key in dated), default=0.0))
    if given is None or not clocks:
        return origins
    origin = parse_times(Column("", [given], lambda _: "network.time_origin"), Roles())
    shifted = dated if origin.kind == "dates" else others
    if not shifted:
        expected = "a date or a Unix time" if dated else "a number"
        raise ValueError(f"network.time_origin is {given}, expected {expected}, as in {', '.join(clocks)}")
    return origins | dict.fromkeys(shifted, origin.values[0])
