"""Progress of long commands, in a terminal, a notebook or a log."""

import time
from collections.abc import Callable
from datetime import timedelta
from importlib.util import find_spec
from typing import Any, Protocol, Self, final

from rich import progress
from rich.console import Console
from rich.text import Text

from ..storage.paths import without_credentials

_SECONDS = 10.0
"""Seconds between two lines of progress where no bar can be drawn."""


_CONTROLS = {code: f"\\x{code:02x}" for code in (*range(32), *range(127, 160)) if chr(code) not in "\n\t"}
"""Control character → its escape."""


@final
class Screen(Console):
    """A console that escapes control characters, so that untrusted text cannot clear the screen or forge a line."""

    def __init__(self, **options: Any) -> None:
        super().__init__(markup=False, highlight=False, **options)

    def render_str(self, text: str, **options: Any) -> Text:
        """See `rich.console.Console`; every string that is printed passes here, those in tables too."""
        return super().render_str(harmless(text), **options)


def harmless(text: str) -> str:
    """The text with its control characters escaped.

    >>> print(harmless("Oslo" + chr(27) + "[2J"))
    Oslo\\x1b[2J
    """
    return text.translate(_CONTROLS)


class Progress(Protocol):
    """A receiver of progress, such as a `ProgressDisplay`."""

    def __call__(self, done: float, total: float, words: str) -> None:
        """Reports `done` of `total`; `words` describe the current work."""

    def say(self, sentence: str, *, warning: bool = False) -> None:
        """Reports a sentence that stays visible."""


@final
class ProgressDisplay:
    """Shows how far a command is; used with `with`, and called whenever it has come further.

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
        """Shows `done` of `total`; `words` describe the current work."""
        task = self._bar.tasks[0]
        if total != task.total or done < task.completed:
            self._bar.reset(self._task, total=total)
        self._bar.update(self._task, completed=done, description=words)
        if not self._drawn and self._clock() - self._last >= _SECONDS:
            self._last = self._clock()
            left = task.time_remaining
            when = "" if left is None else f", about {timedelta(seconds=round(left))} left"
            self.say(f"{done / total:.0%}{when}: {words}")

    def say(self, sentence: str, *, warning: bool = False) -> None:
        """Writes a sentence of its own line, which stays."""
        style = "yellow" if warning else None
        self._console.print(without_credentials(sentence), style=style, soft_wrap=True)
