"""Progress between records: which models are learning, how far they are, and how long they will take."""

import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from datetime import timedelta
from typing import final

from ...agents.models.protocol import Step, busy_players, steps_taken
from .progress import Progress

_QUIET_S = 3.0
"""Seconds without a record after which the models' progress is shown."""

_LONG_S = 60.0
"""Total seconds of learning above which an estimate is announced."""


@final
class Meanwhile:
    """Forwards the progress of a run, and reports on the models between two records; see `telling`."""

    def __init__(self, progress: Progress, total: float, learning: Callable[[Step], float | None]) -> None:
        self._progress, self._total, self._learning = progress, total, learning
        self._done, self._said, self._came, self._over = 0.0, False, threading.Event(), threading.Event()

    def __call__(self, done: float, total: float, words: str) -> None:
        """See `Progress`."""
        self._done, self._total = done, total
        self._came.set()
        self._progress(done, total, words)

    def watch(self) -> None:
        """Says what players do whenever no record has come for some seconds, until `close`."""
        while not self._over.is_set():
            if self._came.wait(_QUIET_S):
                self._came.clear()
                continue
            steps = steps_taken()
            if steps and not self._said and (seconds := self._learning(steps[0])) is not None and seconds > _LONG_S:
                self._said = True
                self._progress.say(f"the models will learn for about {_duration(seconds)} in all, and write besides")
            if words := _words(steps):
                self._progress(self._done, self._total, words)

    def close(self) -> None:
        """Ends `watch`."""
        self._over.set()
        self._came.set()


@contextmanager
def telling(progress: Progress, total: float, learning: Callable[[Step], float | None]) -> Iterator[Meanwhile]:
    """Reports the models' progress from a thread while no record arrives, for the duration of the block.

    Arguments:
        total: moves per player of the run.
        learning: seconds that all learning of the run takes, by one player's step; None where that is not known.
    """
    found = Meanwhile(progress, total, learning)
    thread = threading.Thread(target=found.watch, name="meanwhile", daemon=True)
    thread.start()
    try:
        yield found
    finally:
        found.close()
        thread.join()


def _words(steps: Sequence[Step]) -> str:
    """A line about the busy players, the first of them in detail."""
    if not steps:
        names = sorted(map(str, busy_players()))
        others = f" and {len(names) - 1} others" if len(names) > 1 else ""
        return f"waiting for player {names[0]}{others}" if names else ""
    step = steps[0]
    left = (step.steps - step.number) * step.seconds
    others = f"; {len(steps) - 1} more learn" if len(steps) > 1 else ""
    return f"player {step.player} learns: step {step.number} of {step.steps}, about {_duration(left)} left{others}"


def _duration(seconds: float) -> str:
    return str(timedelta(seconds=round(seconds)))
