"""Shows the progress of a run, and announces a long run together with the settings that would shorten it."""

import contextlib
import math
import threading
import time
from collections.abc import Callable, Hashable, Iterator, Sequence
from datetime import timedelta
from typing import final

from ....agents.activity import LearningProgress, busy_players, steps_taken
from ....agents.player_loops import LoopProgress, loop_progress, set_loop_progress
from ...engines.capabilities import runner_uses
from ...experiments.sections.play import PlaySection
from .progress import Progress

_TICK_S = 0.5
"""The seconds between two updates of the display."""

_LONG_S, _SETTLED_S = 120.0, 5.0
"""A run is announced as long once more than `_LONG_S` seconds have been left for `_SETTLED_S` seconds."""

_DONE = {"training": "trained", "generating": "generated", "evaluating": "been evaluated"}

_REMEDIES = {
    "first fit": "limit the rows of each player with data.train_rows",
    "play": "lower play.moves or play.time_limit, or the rows or training steps of a move",
    "evaluation": "set play.baseline=false, use fewer test rows, or lower play.measure",
}


@contextlib.contextmanager
def showing_play(display: Progress, play: PlaySection, players: int) -> Iterator[Callable[[float, str], None]]:
    """Yields a function that takes the `position_of` each record and a status line. A thread updates the display."""
    status = RunStatus(display, play, players)
    over = threading.Event()

    def watch() -> None:
        while not over.wait(_TICK_S):
            status.show(loop_progress(), steps_taken(), busy_players())

    set_loop_progress(None)
    display.status(0.0, "starting")
    thread = threading.Thread(target=watch, name="meanwhile", daemon=True)
    thread.start()
    try:
        yield status.take_record
    finally:
        over.set()
        thread.join()
    display.status(1.0, "play and evaluation have ended")


@final
class RunStatus:
    """Turns the records of a run and the activity of its players into status lines, and at most one announcement.

    Play is estimated from the later half of its finished moves, and the other phases from their finished players. No
    phase is estimated from another, because their costs differ between models.

    Arguments:
        players: the number of players.
        clock: a monotonic clock, in seconds.
    """

    def __init__(
        self, display: Progress, play: PlaySection, players: int, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._display = display
        self._play = play
        self._players = players
        self._clock = clock
        self._record = (-1.0, "")  # The position and the line of the last record.
        self._shown_at = clock()
        self._played = 0.0  # The seconds of play, without the other phases.
        self._marks: list[tuple[float, float]] = []  # Positions, with the seconds of play at which they were reached.
        self._long_for = 0.0

    def take_record(self, position: float, line: str) -> None:
        """Takes note of a record, given its `position_of` and a line that describes it."""
        set_loop_progress(None)
        self._record = position, line if position else ""

    def show(self, loop: LoopProgress | None, steps: Sequence[LearningProgress], busy: Sequence[Hashable]) -> None:
        """Updates the display, given the latest loop over players, their training steps, and the busy players."""
        passed = self._clock() - self._shown_at
        self._shown_at += passed
        position, detail = self._record
        moves = self._play.moves
        # An actor that waits for messages reports a finished loop, and a few asynchronous moves are no round.
        if loop is not None and (loop.finished == loop.players or 2 * loop.players <= self._players):
            loop = None
        if position >= moves:
            self._display.status(1.0, "storing the results")
            return
        if loop is None and position < 0:
            on_ray = runner_uses(self._play.runner, "cluster")
            self._display.status(0.0, "starting Ray and the players' processes" if on_ray else "starting")
            return

        if loop is not None and (loop.activity == "evaluating" or not loop.move):
            phase = "evaluation" if loop.activity == "evaluating" else "first fit"
            parts = [phase]
            share = loop.finished / loop.players
            left = loop.left
        else:
            phase = "play"
            self._played += passed
            if loop is not None:  # Rounds advance between records too.
                position = max(position, min(loop.move, moves) - 1)
            share = position / moves
            parts = [f"{share:.0%} of play" if self._play.time_limit else f"move {int(position) + 1} of {moves}"]
            left = self._left_in_play(position, loop)

        if loop is not None:
            parts.append(f"{loop.finished} of {loop.players} players have {_DONE[loop.activity]}")
        if left:
            parts.append(f"about {_duration(left)} left in this phase")
        if steps:
            step = steps[0]
            rest = _duration((step.steps - step.number) * step.seconds)
            detail = f"player {step.player} is training: step {step.number} of {step.steps}, about {rest} left"
        elif busy and not left:
            detail = f"waiting for player {busy[0]}"
        self._announce(phase, left or 0.0, passed)
        self._display.status(share, "; ".join(filter(None, [", ".join(parts), detail])))

    def _left_in_play(self, position: float, loop: LoopProgress | None) -> float | None:
        if not self._marks or position > self._marks[-1][0]:
            self._marks.append((position, self._played))
        earlier, earlier_seconds = self._marks[(len(self._marks) - 1) // 2]
        latest, latest_seconds = self._marks[-1]
        waited = self._played - latest_seconds
        if latest > earlier:
            per_move = (latest_seconds - earlier_seconds) / (latest - earlier)
        elif loop is not None and loop.left:
            per_move = waited + loop.left
        else:
            return None
        return max(0.0, per_move * (self._play.moves - latest) - waited)

    def _announce(self, phase: str, left: float, passed: float) -> None:
        if self._long_for > _SETTLED_S:
            return
        self._long_for = self._long_for + min(passed, _SETTLED_S) if left > _LONG_S else 0.0
        if self._long_for > _SETTLED_S:
            estimate = f"the {phase} takes about {_duration(left)} more"
            self._display.say(f"this is a long run: {estimate}; to shorten it, {_REMEDIES[phase]}", warning=True)


def _duration(seconds: float) -> timedelta:
    return timedelta(seconds=math.ceil(seconds))
