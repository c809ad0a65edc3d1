"""Checks whether the scheduled events of an experiment fall within its run."""

import math
import sys

from .....topology.graph import names_of
from ...capabilities import simulates_time
from ...experiment import Experiment, ExperimentError
from .timeline import MEMBERSHIP_EVENTS, NETWORK_EVENTS, Timeline, nominal_length


def review_times(experiment: Experiment, timeline: Timeline) -> dict[str, str | None]:
    """Checks whether the events that an experiment schedules fall within its run.

    The result maps each key that schedules events to the reason why it has no effect, or else to None.

    A key has no effect if all of its events lie after the end of the run, or if its events cannot follow the simulated
    clock. If players wait for rounds, the simulated end time is not known before play. In that case only graph changes
    are checked, because they are timed in rounds.

    Raises:
        ExperimentError: a file uses dates or units, and all of its events lie after the end of the run.
    """
    network, changes, until = experiment.network, experiment.changes, nominal_length(experiment)
    waits, warnings = experiment.play.mode != "asynchronous", dict[str, str | None]()
    if not simulates_time(experiment):
        return {}
    timetables = {} if waits else _network_timetables(experiment, timeline)
    if changes.kind == "files":
        timetables["changes.files"] = [(time, "", "") for time, _ in changes.files if time > 0]
    for key, entries in timetables.items():
        if not entries:
            continue
        warnings[key] = None
        if (first := min(time for time, _, _ in entries)) > until:
            absent = dict.fromkeys(name for _, name, what in entries if what == "join")
            effect = f"only keeps {names_of(absent)} absent" if absent else "has no effect"
            effect = "never changes the graph" if key == "changes.files" else effect
            warnings[key] = f"{key} {effect}: {too_late(experiment, first)}"
            if key in timeline.in_seconds:
                raise ExperimentError(warnings[key])
    if waits and (timeline.contacts is not None or MEMBERSHIP_EVENTS in timeline.in_seconds):
        warnings["changes.kind"] = (
            f"changes.kind={changes.kind} does not follow the simulated clock with play.mode={experiment.play.mode}: "
            f"each round advances the timetable by the mean compute time, {network.compute.average:g}, however long "
            "the round takes; set play.mode=asynchronous to play it in real time"
        )
    return warnings


def event_notes(experiment: Experiment, timeline: Timeline) -> list[str]:
    """Returns a note for each event file that extends beyond the end of the run.

    If players wait for rounds, the simulated end time is not known. A warning is then added for each experiment key
    that schedules all of its network events after the `nominal_length` of the run, which is the length without waiting.
    """
    notes, until = [], nominal_length(experiment)
    if experiment.play.mode != "asynchronous" and simulates_time(experiment):
        notes += [
            f"warning: {key} may have no effect: its first change is at time {first:.12g}, but without waiting the "
            f"{experiment.play.moves:,} rounds would end at {until:.12g}; if the run ends too early, raise play.moves"
            for key, entries in _network_timetables(experiment, timeline).items()
            if (first := min((time for time, _, _ in entries), default=0.0)) > until
        ]
    for key, table in timeline.events.items():
        times, on_clock = table.times.values, key == NETWORK_EVENTS
        inside = int((times <= until).sum() if on_clock else (times < until).sum())
        if 0 < inside < len(times) and not (on_clock and experiment.play.mode != "asynchronous"):
            notes.append(
                f"the run covers {inside:,} of the {len(times):,} events of {key}; "
                f"{reaching(experiment, times.max())} covers all"
            )
    return notes


def _network_timetables(experiment: Experiment, timeline: Timeline) -> dict[str, list[tuple[float, str, str]]]:
    """Returns the network events and partitions of an experiment. Both are scheduled in simulated time.

    The result maps each experiment key to a list of (time, player, event) entries.
    """
    timetables = {
        "network.events": list(experiment.network.events),
        "network.partitions": [(partition.start, "", "") for partition in experiment.network.partitions],
    }
    if (table := timeline.events.get(NETWORK_EVENTS)) is not None:
        timetables[NETWORK_EVENTS] = list(zip(table.times.values.tolist(), table.players, table.events, strict=True))
    return timetables


def reaching(experiment: Experiment, time: float) -> str:
    """Returns the settings, as text, that would extend the run beyond the given time."""
    compute, moves = experiment.network.compute, experiment.play.moves
    settings = f"play.moves={math.floor(min(float(time) / compute.average, sys.float_info.max)) + 1:.15g}"
    if compute.kind == "trace" or not simulates_time(experiment):
        return settings
    step = 10.0 ** (math.floor(math.log10(time / moves)) - 2)
    return f"{settings} or network.compute.mean={(math.floor(time / moves / step) + 1) * step:.12g}"


def too_late(experiment: Experiment, first: float) -> str:
    """Returns the error text for events that all lie after the end of the run, with settings that fix the problem."""
    return (
        f"the run ends at time {nominal_length(experiment):.12g}, and the first change is at {first:.12g}; to reach "
        f"it, set at least {reaching(experiment, first)}"
    )
