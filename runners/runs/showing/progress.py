"""Displays the progress of long commands in a terminal, a notebook or a log."""

import contextlib
import time
from collections.abc import Callable, Iterable
from datetime import timedelta
from importlib.util import find_spec
from typing import Any, Protocol, Self, final

from rich import progress
from rich.console import Console
from rich.table import Column
from rich.text import Text

from ....topology._support.notes import in_python
from ....topology._support.phrases import briefly
from ...experiments.derived.notice import log_note
from ...storage.credentials import without_credentials

_SECONDS = 10.0
"""The seconds between progress lines when no progress bar can be drawn."""

_ALMOST = 0.9999
"""The largest share of a phase that is passed to the bar. At 1, it would stop its clock for good."""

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

    def status(self, share: float, line: str) -> None:
        """Reports work whose `line` states its own progress and time. `share` is the finished share of its phase."""

    def say(self, sentence: str, *, warning: bool = False) -> None:
        """Reports a message that stays visible, and is not overwritten by later progress updates."""

    def finishing(self) -> contextlib.AbstractContextManager[Any]:
        """Ends the progress updates, and returns a context manager for the remaining work, whose length is unknown."""


@final
class ProgressDisplay:
    """A progress bar, or periodic lines in a log. Use it as a context manager, and call it with each update.

    Arguments:
        clock: a monotonic clock, in seconds.
        details: whether to print each `Detail` in full.
        brief: returns what is printed of a message without `details`, which may be nothing.
        transient: whether the bar appears only after a second, and disappears at the end.
    """

    def __init__(
        self,
        console: Console,
        clock: Callable[[], float] = time.monotonic,
        *,
        details: bool = False,
        brief: Callable[[str], str] = briefly,
        transient: bool = False,
    ) -> None:
        self._wording = str if details else brief
        self._console = console
        self._clock = clock
        self._last = clock()
        self._drawn = console.is_terminal or (console.is_jupyter and find_spec("ipywidgets") is not None)
        self._logged: tuple[float, float] | None = None  # The units in the last line of the log.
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
            transient=transient,
        )
        self._task = self._bar.add_task("starting", total=None)

    def __enter__(self) -> Self:
        if not self._bar.live.transient:
            self._bar.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop()

    def __call__(self, done: float, total: float, words: str) -> None:
        """Shows that `done` of `total` units are finished. `words` describes the current work."""
        task = self._bar.tasks[0]
        if total != task.total or done < task.completed:
            self._bar.reset(self._task, total=total)
            if not done:  # Otherwise the speed is measured only from the first finished unit onwards.
                self._bar.advance(self._task, 0)
        self._bar.update(self._task, completed=done, description=words)
        if self._line_is_due():
            left = None if self._logged == (done, total) else task.time_remaining
            self._logged = done, total
            when = "" if left is None else f", about {timedelta(seconds=round(left))} left"
            self.say(f"{done / total:.0%}{when}: {words}")

    def status(self, share: float, line: str) -> None:
        """Shows a line that states its own progress and time, beside a bar for the finished `share` of its phase."""
        self._bar.columns = (
            progress.BarColumn(bar_width=10),
            progress.TimeElapsedColumn(),
            progress.TextColumn("{task.description}", markup=False, table_column=Column(overflow="fold")),
        )
        self._bar.update(self._task, total=1.0, completed=min(share, _ALMOST), description=harmless(line))
        if self._bar.live.transient and share < 1 and self._clock() - self._last > 1:
            self._bar.start()
        if self._line_is_due():
            self.say(line)

    def say(self, sentence: str, *, warning: bool = False) -> None:
        """Prints a message on its own line, where it stays visible."""
        style = "yellow" if warning else None
        if text := self._wording(sentence):
            self._console.print(without_credentials(text), style=style, soft_wrap=True)

    def finishing(self) -> contextlib.AbstractContextManager[Any]:
        """Stops the bar, and returns a context manager that shows a spinner in its place."""
        self._stop()
        return self._console.status("finishing", spinner="line") if self._drawn else contextlib.nullcontext()

    def _stop(self) -> None:
        """Stops the bar, which is full if its last phase has ended."""
        if not self._bar.live.is_started:
            return
        task = self._bar.tasks[0]
        if task.total == 1.0 and task.completed == _ALMOST:
            self._bar.update(self._task, completed=1.0)
        self._bar.refresh()  # A notebook is not refreshed when the bar stops.
        self._bar.stop()

    def _line_is_due(self) -> bool:
        """Returns whether a log gets a line now. If so, the wait for the next line begins."""
        if self._drawn or self._clock() - self._last < _SECONDS:
            return False
        self._last = self._clock()
        return True


def optional_display(
    *, wanted: bool, logs_notes: bool = False, transient: bool = False
) -> contextlib.AbstractContextManager[Progress]:
    """Returns a `ProgressDisplay` if `wanted` is set and the output is a terminal or a notebook.

    Otherwise it returns a `Progress` that logs the essential messages. Warnings are always shown, and other messages
    only with both `wanted` and `logs_notes`; see `log_note`.
    """
    console = SafeConsole(stderr=True)
    if wanted and (console.is_terminal or console.is_jupyter):
        return ProgressDisplay(console, brief=for_caller, transient=transient)
    return contextlib.nullcontext(_Silent(wanted and logs_notes))


def notes_for_caller(messages: Iterable[str]) -> list[str]:
    """Returns the essential messages; see `for_caller`."""
    return list(filter(None, map(for_caller, messages)))


def for_caller(message: str) -> str:
    """Returns the brief form of a message, worded for a caller in Python."""
    return in_python(briefly(message))


def in_notebook() -> bool:
    """Returns whether the output goes to a Jupyter notebook."""
    return SafeConsole().is_jupyter


class _Silent:
    """A `Progress` that only logs messages."""

    def __init__(self, shows_notes: bool = False) -> None:
        self._shows_notes = shows_notes

    def __call__(self, done: float, total: float, words: str) -> None:
        pass

    def status(self, share: float, line: str) -> None:
        pass

    def finishing(self) -> contextlib.AbstractContextManager[Any]:
        return contextlib.nullcontext()

    def say(self, sentence: str, *, warning: bool = False) -> None:
        if text := for_caller(sentence):
            log_note(text, shown=warning or self._shows_notes)
