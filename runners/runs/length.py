"""The length of a run, which its moves or its time limit decide, and how much of it is done."""

from ..engines.clocks import Clock
from ..experiments.sections.play import PlaySection


def position_of(play: PlaySection, time: float, simulated_time: float | None) -> float:
    """Returns how far a run has come, from 0 to `play.moves`, by its moves or by its time limit if that is nearer."""
    if play.time_limit is not None and simulated_time is not None:
        time = max(time, play.moves * simulated_time / play.time_limit)
    return min(time, play.moves)


def length_text(play: PlaySection, clock: Clock, end: float | None) -> str:
    """Formats the length of a run. `end` is the `time` at which it ended, or None if that is not known."""
    planned = clock.count(play.moves)
    if play.time_limit is None:
        return planned
    limit = f"the time limit of {clock.duration(play.time_limit)}"
    if end is None:
        return f"at most {planned}, or until {limit}"
    if end < play.moves:
        return f"{clock.count(round(end, 2))}, until {limit}"
    return planned
