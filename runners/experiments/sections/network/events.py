"""Builds the timetable of the players that fail, recover, join and leave, and checks that it falls within the run."""

from collections.abc import Hashable, Sequence
from operator import itemgetter

from .....topology.changing import Event
from ...capabilities import simulates_time
from ...experiment import Experiment, ExperimentError
from ..data.players import names_in
from ..player_names import PlayerNames
from .timeline import MEMBERSHIP_EVENTS, NETWORK_EVENTS, Timeline, nominal_length, reaching


def network_events(experiment: Experiment, names: PlayerNames, timeline: Timeline) -> tuple[Event, ...]:
    """Returns the events of `network.events` and `network.events_file`."""
    listed = _with_nodes(experiment.network.events, names, "network.events")
    return (*listed, *_of_file(timeline, names, NETWORK_EVENTS))


def membership_events(
    experiment: Experiment, players: Sequence[Hashable], timeline: Timeline, until: float
) -> list[Event]:
    """Returns the events of `changes.events` and `changes.events_file` that happen before the time `until`.

    The event file may also contain events after the end of the run. If a player first joins after the run has ended,
    the player is absent from the start.

    Raises:
        ExperimentError: an event of `changes.events`, or every event of the file, is after the end of the run.
    """
    for time, name, _ in experiment.changes.events:
        if time >= until:
            raise ExperimentError(
                f"changes.events has player {name} at time {time:g}, expected before the end of the run at "
                f"{until:g}; raise play.moves, or leave it out"
            )
    names = names_in(experiment, players)
    events = _with_nodes(experiment.changes.events, names, "changes.events")
    of_file = _of_file(timeline, names, MEMBERSHIP_EVENTS)
    if not of_file:
        return events
    if MEMBERSHIP_EVENTS in timeline.in_seconds and not simulates_time(experiment):
        raise ExperimentError(
            f"the times of {MEMBERSHIP_EVENTS} are in seconds, but runner {experiment.play.runner!r} counts "
            "moves in real time; write them as numbers of moves, or set play.clock=simulated"
        )
    if (first := of_file[0][0]) >= until:
        raise ExperimentError(f"{MEMBERSHIP_EVENTS} has no event in the run: {_too_late(experiment, first)}")
    events = sorted([*events, *of_file], key=itemgetter(0))
    firsts = {player: (time, what) for time, player, what in reversed(events)}
    never = [(0.0, player, "leave") for player, (time, what) in firsts.items() if time >= until and what == "join"]
    return [*never, *(event for event in events if event[0] < until)]


def review_times(experiment: Experiment, timeline: Timeline) -> dict[str, str | None]:
    """Maps each key that schedules events to the reason why it has no effect, or else to None.

    A key has no effect if all of its events lie after the end of the run, or if its events cannot follow the simulated
    clock. If players wait for rounds, the simulated end time is not known before play. In that case only graph changes
    are checked, because they are timed in rounds.

    Raises:
        ExperimentError: a file uses dates or units, and all of its events lie after the end of the run.
    """
    if not simulates_time(experiment):
        return {}
    network, changes = experiment.network, experiment.changes
    reasons: dict[str, str | None] = {}
    times = {"changes.files": [time for time, _ in changes.files if time > 0 and changes.kind == "files"]}
    if experiment.play.mode == "asynchronous":
        times["network.events"] = [time for time, _, _ in network.events]
        times["network.partitions"] = [partition.start for partition in network.partitions]
        if NETWORK_EVENTS in timeline.events:
            times[NETWORK_EVENTS] = timeline.events[NETWORK_EVENTS].times.values.tolist()
    elif timeline.contacts is not None or MEMBERSHIP_EVENTS in timeline.in_seconds:
        reasons["changes.kind"] = (
            f"changes.kind={changes.kind} does not follow the simulated clock with play.mode={experiment.play.mode}, "
            "because each round advances the timetable by the mean compute time; set play.mode=asynchronous"
        )
    for key in filter(times.get, times):
        reasons[key] = None
        if (first := min(times[key])) > nominal_length(experiment):
            reasons[key] = f"{key} has no effect: {_too_late(experiment, first)}"
            if key in timeline.in_seconds:
                raise ExperimentError(reasons[key])
    return reasons


def _too_late(experiment: Experiment, first: float) -> str:
    return (
        f"the run ends at time {nominal_length(experiment):.12g}, and the first change is at {first:.12g}; to reach "
        f"it, set at least {reaching(experiment, first)}, or a longer network.compute"
    )


def _of_file(timeline: Timeline, names: PlayerNames, key: str) -> list[Event]:
    """Returns the events of a file in the order of their times. Those before the origin happen at time 0."""
    if key not in timeline.events:
        return []
    times, players, events, _ = timeline.events[key]
    spelled = [name if name in names else name.removesuffix(".0") for name in players.cells]  # pandas writes 1.0.
    for row, name in enumerate(spelled):
        names.require([name], players.place(row))
    rows = sorted(zip(times.values.tolist(), names.nodes(spelled, key), events, strict=True), key=itemgetter(0))
    return [(max(time, 0.0), player, what) for time, player, what in rows]


def _with_nodes(events: Sequence[tuple[float, str, str]], names: PlayerNames, key: str) -> list[Event]:
    """Returns the events with graph nodes in place of player names."""
    nodes = names.nodes([name for _, name, _ in events], key)
    return [(time, player, what) for (time, _, what), player in zip(events, nodes, strict=True)]
