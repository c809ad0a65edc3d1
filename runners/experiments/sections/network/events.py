"""Builds the timetable of the players that fail, recover, join and leave."""

from collections.abc import Hashable, Sequence
from operator import itemgetter

from .....topology.changing import Event
from ....network.timetables import EventTable
from ...capabilities import simulates_time
from ...experiment import Experiment, ExperimentError
from ..data.players import names_in
from ..player_names import PlayerNames
from .coverage import too_late
from .timeline import MEMBERSHIP_EVENTS, NETWORK_EVENTS, Timeline


def network_events(experiment: Experiment, names: PlayerNames, timeline: Timeline) -> tuple[Event, ...]:
    """Returns the events of `network.events` and `network.events_file`."""
    events = _with_nodes(experiment.network.events, names, "network.events")
    if NETWORK_EVENTS in timeline.events:
        events += _of_file(timeline.events[NETWORK_EVENTS], names, NETWORK_EVENTS)
    return tuple(events)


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
    table = timeline.events.get(MEMBERSHIP_EVENTS)
    if table is None or not table.events:
        return events
    if MEMBERSHIP_EVENTS in timeline.in_seconds and not simulates_time(experiment):
        raise ExperimentError(
            f"the times of {MEMBERSHIP_EVENTS} are {table.times.form}, but runner {experiment.play.runner!r} counts "
            "moves in real time; write them as numbers of moves, or set play.clock=simulated"
        )
    if (first := table.times.values.min()) >= until:
        raise ExperimentError(f"{MEMBERSHIP_EVENTS} has no event in the run: {too_late(experiment, first)}")
    events = sorted([*events, *_of_file(table, names, MEMBERSHIP_EVENTS)], key=itemgetter(0))
    firsts = {player: (time, what) for time, player, what in reversed(events)}
    never = [(0.0, player, "leave") for player, (time, what) in firsts.items() if time >= until and what == "join"]
    return [*never, *(event for event in events if event[0] < until)]


def _of_file(table: EventTable, names: PlayerNames, key: str) -> list[Event]:
    places = dict(zip(reversed(table.players), reversed(table.places), strict=True))
    spellings = {name: name if name in names else name.removesuffix(".0") for name in places}  # pandas writes 1.0
    for name in dict.fromkeys(table.players):
        names.require([spellings[name]], places[name])
    nodes = names.nodes([spellings[name] for name in table.players], key)
    return list(zip(table.times.values.tolist(), nodes, table.events, strict=True))


def _with_nodes(events: Sequence[tuple[float, str, str]], names: PlayerNames, key: str) -> list[Event]:
    """Returns the events with graph nodes in place of player names."""
    nodes = names.nodes([name for _, name, _ in events], key)
    return [(time, player, what) for (time, _, what), player in zip(events, nodes, strict=True)]
