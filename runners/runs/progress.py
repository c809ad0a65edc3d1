"""Displays the progress of long commands in a terminal, a notebook or a log."""

import contextlib
import logging
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from datetime import timedelta
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, Protocol, Self, final

from rich import progress
from rich.console import Console
from rich.text import Text

from ..storage.credentials import without_credentials

if TYPE_CHECKING:  # every command imports this file, also those that need no models
    from ...agents.models.protocol import LearningProgress
    from ..experiments.experiment import Experiment

_SECONDS = 10.0
"""The seconds between progress lines when no progress bar can be drawn."""

_QUIET_S = 3.0
"""If no record arrives for this many seconds, the display shows the training progress of the models."""

_LONG_S = 60.0
"""The estimated total training time, in seconds, above which the estimate is printed."""

_CONTROLS = {code: f"\\x{code:02x}" for code in (*range(32), *range(127, 160)) if chr(code) not in "\n\t"}
"""The escape sequence of each control character."""


@final
class SafeConsole(Console):
    """A console that escapes control characters, so that untrusted text cannot clear the screen or forge a line."""

    def __init__(self, **options: Any) -> None:
        super().__init__(markup=False, highlight=False, **options)

    def render_str(self, text: str, **options: Any) -> Text:
        """Escapes and renders a string; see `rich.console.Console`. All printed strings pass through this method."""
        return super().render_str(harmless(text), **options)


def harmless(text: str) -> str:
    """Returns the text with its control characters escaped.

    >>> print(harmless("Oslo" + chr(27) + "[2J"))
    Oslo\\x1b[2J
    """
    return text.translate(_CONTROLS)


class Progress(Protocol):
    """An object that receives progress updates and messages, such as a `ProgressDisplay`."""

    def __call__(self, done: float, total: float, words: str) -> None:
        """Reports that `done` of `total` units are finished. `words` describes the current work."""

    def say(self, sentence: str, *, warning: bool = False) -> None:
        """Reports a message that stays visible, and is not overwritten by later progress updates."""


@final
class ProgressDisplay:
    """A progress bar, or periodic lines in a log. Use it as a context manager, and call it with each update.

    Arguments:
        clock: a monotonic clock, in seconds.
    """

    def __init__(self, console: Console, clock: Callable[[], float] = time.monotonic) -> None:
        self._console, self._clock, self._last = console, clock, clock()
        self._drawn = console.is_terminal or (console.is_jupyter and find_spec("ipywidgets") is not None)
        self._bar = progress.Progress(
            progress.BarColumn(),
            progress.TaskProgressColumn(),
            progress.TimeElapsedColumn(),
            progress.TimeRemainingColumn(elapsed_when_finished=False),
            progress.TextColumn("{task.description}"),
            console=console,
            get_time=clock,
            speed_estimate_period=3600.0,
            disable=not self._drawn,
        )
        self._task = self._bar.add_task("starting", total=None)

    def __enter__(self) -> Self:
        self._bar.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._bar.stop()

    def __call__(self, done: float, total: float, words: str) -> None:
        """Shows that `done` of `total` units are finished. `words` describes the current work."""
        task = self._bar.tasks[0]
        if total != task.total or done < task.completed:
            self._bar.reset(self._task, total=total)
            if not done:  # Otherwise the speed is measured only from the first finished unit onwards.
                self._bar.advance(self._task, 0)
        self._bar.update(self._task, completed=done, description=words)
        if not self._drawn and self._clock() - self._last >= _SECONDS:
            self._last = self._clock()
            left = task.time_remaining
            when = "" if left is None else f", about {timedelta(seconds=round(left))} left"
            self.say(f"{done / total:.0%}{when}: {words}")

    def say(self, sentence: str, *, warning: bool = False) -> None:
        """Prints a message on its own line, where it stays visible."""
        style = "yellow" if warning else None
        self._console.print(without_credentials(sentence), style=style, soft_wrap=True)


def optional_display(*, wanted: bool) -> contextlib.AbstractContextManager[Progress]:
    """Returns a `ProgressDisplay` if `wanted` is set and the output is a terminal or a notebook.

    Otherwise it returns a `Progress` that only logs warnings.
    """
    console = SafeConsole(stderr=True)
    if wanted and (console.is_terminal or console.is_jupyter):
        return ProgressDisplay(console)
    return contextlib.nullcontext(_Silent())


def in_notebook() -> bool:
    """Returns whether the output goes to a Jupyter notebook."""
    return SafeConsole().is_jupyter


class _Silent:
    """A `Progress` that only logs warnings."""

    def __call__(self, done: float, total: float, words: str) -> None:
        pass

    def say(self, sentence: str, *, warning: bool = False) -> None:
        if warning:
            logging.getLogger(__name__).warning("%s", sentence)


# --- progress of a run -----------------------------------------------------------------------------------------------


@contextlib.contextmanager
def showing_play(
    display: Progress, plan: "Experiment", players: int, *, in_process: bool = True, personal_models: int = 0
) -> Iterator[Callable[[float, str], None]]:
    """Yields a function that displays the progress of a run, given the `position_of` a record and a status line.

    While no record arrives, a thread shows the training progress of the models. If the players run in this process
    (`in_process`), the thread also prints once how long their training will take.
    """
    from ...agents.models.protocol import busy_players, steps_taken

    bar = _RunBar(display, plan, players, personal_models)
    arrived = threading.Event()
    over = threading.Event()

    def show(position: float, line: str) -> None:
        arrived.set()
        bar.show_record(position, line)

    def watch() -> None:
        may_announce = in_process and plan.play.time_limit is None  # With a limit, the number of moves is unknown.
        while not over.is_set():
            if arrived.wait(_QUIET_S):
                arrived.clear()
            elif steps := steps_taken():
                if may_announce and (seconds := _learning_seconds(steps[0], plan, players)) > _LONG_S:
                    may_announce = False
                    duration = timedelta(seconds=round(seconds))
                    display.say(f"the models will train for about {duration} in total, plus the time for generation")
                bar.show(_learning_line(steps))
            elif not in_process and bar.position is None:  # Actors report their own start.
                bar.show("starting")
            elif names := busy_players():
                others = f" and {len(names) - 1} others" if len(names) > 1 else ""
                bar.show(f"waiting for player {names[0]}{others}")

    thread = threading.Thread(target=watch, name="meanwhile", daemon=True)
    thread.start()
    try:
        yield show
    finally:
        over.set()
        arrived.set()  # wakes the thread
        thread.join()


@final
class _RunBar:
    """Advances the display of a run with each record, and with each model that is fitted between two records.

    Attributes:
        position: the position of the last record, or None before the first.
    """

    def __init__(self, display: Progress, plan: "Experiment", players: int, personal_models: int) -> None:
        from ...agents.models.protocol import finished_fits
        from .length import WorkEstimate

        self.position: float | None = None
        self._display = display
        self._moves = plan.play.moves
        self._work = WorkEstimate(plan.play, players, personal_models)
        self._finished_fits = finished_fits
        self._fits_at_record = finished_fits()
        self._lock = threading.RLock()  # Records and the updates between them come from different threads.

    def show_record(self, position: float, line: str) -> None:
        with self._lock:
            self.position = position
            self._fits_at_record = self._finished_fits()
            self.show(line)

    def show(self, line: str) -> None:
        with self._lock:
            share = self._work.share(self.position, self._finished_fits() - self._fits_at_record)
            self._display(share * self._moves, self._moves, line)


def _learning_seconds(step: "LearningProgress", plan: "Experiment", players: int) -> float:
    """Estimates the total training time of the run, in seconds, from the duration of one training step.

    The result is 0 if the number of planned training steps is unknown.
    """
    planned = getattr(step.model, "planned_steps", None)
    total = None if planned is None else planned(plan.play.moves)
    if total is None:
        return 0.0
    return float(step.seconds * total * players / min(plan.play.workers or 1, players))


def _learning_line(steps: "Sequence[LearningProgress]") -> str:
    """Returns a status line that shows the progress of the first player that is training.

    The line also gives the number of other players that are training.
    """
    step = steps[0]
    left = timedelta(seconds=round((step.steps - step.number) * step.seconds))
    others = f"; {len(steps) - 1} more training" if len(steps) > 1 else ""
    return f"player {step.player} is training: step {step.number} of {step.steps}, about {left} left{others}"
