"""The length of a run, which its moves or its time limit decide, and how much of it is done."""

from typing import final

from ..engines.clocks import Clock
from ..experiments.sections.play import PlaySection

_MOST_OF_EVALUATION = 0.9
"""The share of the final evaluation that can count as done before it ends. Its number of fits is an estimate."""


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
        return f"{clock.count(end)}, until {limit}"
    return planned


@final
class WorkEstimate:
    """Estimates the share of a run's work that is done, from its records and from the models fitted since the last.

    The training before the first move and the final evaluation count as one move each, because they take most of the
    time of a short run.

    Arguments:
        players: the number of players.
        personal_models: the number of players with a personal model.
    """

    def __init__(self, play: PlaySection, players: int, personal_models: int) -> None:
        self._moves = play.moves
        self._every = play.every or 1
        self._players = players
        fits_per_personal_model = 2 if play.baseline is True else 1
        self._final_fits = personal_models * fits_per_personal_model or players

    def share(self, position: float | None, fits: int) -> float:
        """Returns a number from 0 to 1.

        Arguments:
            position: the `position_of` the last record, or None before the first.
            fits: the number of models that were fitted since then.
        """
        total = self._moves + 2
        if position is None:
            return min(fits / self._players, 1) / total
        if position >= self._moves:
            return 1.0
        return (1 + position + self._since_record(self._moves - position, fits)) / total

    def _since_record(self, moves_left: float, fits: int) -> float:
        """Converts the fits since the last record to moves, without passing the next record."""
        moves = fits / self._players
        if moves_left > self._every:
            return min(moves, self._every)
        if moves <= moves_left:
            return moves
        evaluated = (fits - moves_left * self._players) / self._final_fits
        return moves_left + _MOST_OF_EVALUATION * min(evaluated, 1)
