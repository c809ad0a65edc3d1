"""Times the loops over players, from which a run estimates the time that is left."""

import time
from collections.abc import Callable, Sequence
from functools import partial
from itertools import pairwise
from typing import Any, Literal, NamedTuple, final

from .deferred_calls import when_done

Activity = Literal["training", "generating", "evaluating"]

_FEWEST = 3
"""The number of players that must have finished for an estimate. The first is not timed, as it loads libraries."""

_SLACK_S = 2.0


class LoopProgress(NamedTuple):
    """How far a loop over players has come.

    Arguments:
        move: the number of the move that is made, or after which the players are evaluated. The first fit has 0.
        activity: what the players do. In a move, all players train before they generate.
        finished, players: the number of players that have finished this activity, and the number of all.
        left: the estimated seconds until all have finished it, or None if there is no estimate.
    """

    move: int
    activity: Activity
    finished: int
    players: int
    left: float | None = None

    def aged(self, seconds: float, interval: float) -> LoopProgress:
        """Returns the progress `seconds` later, if it is normally renewed every `interval` seconds."""
        if self.left is None or self.left <= seconds or is_overdue(seconds, interval):
            return self._replace(left=None)
        return self._replace(left=self.left - seconds)

    def ended(self) -> LoopProgress:
        """Returns the progress after all players have finished the loop."""
        activity: Activity = "generating" if self.activity == "training" else self.activity
        return LoopProgress(self.move, activity, self.players, self.players, left=0.0)


@final
class PlayerLoop:
    """The times at which players have finished the activities of one move or one evaluation.

    Arguments:
        move, players: as for `LoopProgress`.
        activities: what each player does, in order.
        clock: a monotonic clock, in seconds.
    """

    def __init__(
        self, move: int, players: int, activities: Sequence[Activity], clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._move = move
        self._players = players
        self._clock = clock
        self._began = clock()
        self._times: dict[Activity, list[float]] = {activity: [] for activity in activities}

    def finish(self, activity: Activity, players: int = 1) -> None:
        """Records that further players have finished an activity."""
        self._times[activity] += [self._clock()] * players

    def finish_with(self, model: Any, activity: Activity, players: int = 1) -> None:
        """Calls `finish` once the model has run the calls that its player has just made, which may be deferred."""
        when_done(model, partial(self.finish, activity, players))

    def progress(self) -> LoopProgress:
        """Returns the progress of the first activity that is unfinished. It may be called in another thread."""
        began = self._began
        for activity, recorded in self._times.items():
            times = recorded.copy()
            if len(times) < self._players:
                return self._unfinished(activity, began, times)
            began = max(times, default=began)
        return LoopProgress(self._move, activity, self._players, self._players, left=0.0)

    def _unfinished(self, activity: Activity, began: float, times: Sequence[float]) -> LoopProgress:
        counted = LoopProgress(self._move, activity, len(times), self._players)
        if len(times) < _FEWEST:
            return counted
        waited = self._clock() - times[-1]
        longest = max(later - earlier for earlier, later in pairwise([began, *times]))
        if is_overdue(waited, longest):
            return counted
        per_player = (times[-1] - times[0]) / (len(times) - 1)
        left = per_player * (self._players - len(times)) - waited
        return counted._replace(left=left if left > 0 else None)


def is_overdue(waited: float, usual: float) -> bool:
    """Returns whether work has taken so much longer than the `usual` seconds that earlier timings no longer apply."""
    return waited > 2 * usual + _SLACK_S


def merged(parts: Sequence[LoopProgress]) -> LoopProgress:
    """Returns the progress of processes that work side by side. The slowest process decides it."""
    earliest = min(parts, key=_stage)
    behind = [part for part in parts if _stage(part) == _stage(earliest)]
    if all(part.activity == "evaluating" for part in parts):  # In real time, they do so at different moves.
        behind = list(parts)
    players = sum(part.players for part in parts)
    unfinished = sum(part.players - part.finished for part in behind)
    known = [part.left for part in behind if part.left is not None]
    left = max(known) if len(known) == len(behind) else None
    return LoopProgress(earliest.move, earliest.activity, players - unfinished, players, left)


def _stage(progress: LoopProgress) -> tuple[int, int]:
    return progress.move, ("training", "generating", "evaluating").index(progress.activity)


# --- the loop of this process -----------------------------------------------------------------------------------------

_LATEST: dict[str, Callable[[], LoopProgress] | None] = {"loop": None}
"""The function that returns the progress of the latest loop."""


def begin_move(move: int, players: int) -> PlayerLoop:
    """Returns a new loop in which players train and generate, and makes it the one that `loop_progress` describes."""
    loop = PlayerLoop(move, players, ("training", "generating"))
    _LATEST["loop"] = loop.progress
    return loop


def begin_evaluation(move: int, players: int) -> PlayerLoop:
    """Returns a new loop in which players are evaluated, and makes it the one that `loop_progress` describes."""
    loop = PlayerLoop(move, players, ("evaluating",))
    _LATEST["loop"] = loop.progress
    return loop


def set_loop_progress(progress: Callable[[], LoopProgress] | None) -> None:
    """Replaces the latest loop by a function that describes the loops of other processes, or forgets it."""
    _LATEST["loop"] = progress


def loop_progress() -> LoopProgress | None:
    """Returns the progress of the latest loop, or None if there is none."""
    progress = _LATEST["loop"]
    return None if progress is None else progress()
