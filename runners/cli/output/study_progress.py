"""Shows the progress of a study in the terminal."""

from typing import Any, final

from ...runs.showing.progress import ProgressDisplay
from ...storage.paths import RunPath
from ...studies.columns.trial_results import FAILED


@final
class StudyProgress:
    """The callbacks of `study` that count its trials, and report each distinct error once."""

    def __init__(self, display: ProgressDisplay) -> None:
        self._display = display
        self._total = 0
        self._done = 0
        self._failed = 0
        self._errors = set[str]()

    def on_start(self, path: RunPath, finished: int, pending: int) -> None:
        """Begins to count the trials of a stage."""
        self._total = pending
        self._done = 0
        self._failed = 0
        text = f"{finished + pending} trials in {path}"
        if finished:
            text += f", {finished if pending else 'all'} are finished already"
        self._display.say(text)
        if pending:
            self._show()

    def on_trial(self, row: dict[str, Any]) -> None:
        """Counts a trial that has ended."""
        self._done += 1
        if row["outcome"] == FAILED:
            self._failed += 1
            if row["error"] not in self._errors:
                self._display.say(f"trial {row['trial']} failed: {row['error']}", warning=True)
            self._errors.add(row["error"])
        self._show()

    def _show(self) -> None:
        text = f"{self._done} of {self._total} trials"
        if self._failed:
            text += f", {self._failed} failed"
        self._display(self._done, self._total, text)
