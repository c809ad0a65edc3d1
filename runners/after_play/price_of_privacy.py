"""The score without a privacy budget, with which a run with `privacy.recipe` is compared."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from ...topology._support.names import trusted
from ...topology._support.phrases import Detail
from ..evaluation.answer.content import Answer
from ..experiments.experiment import Experiment
from ..experiments.prepare import Prepared
from ..experiments.without_budget import COMPARABLE_METRICS, is_cheap, settings_without_budget
from ..plain_values import finite
from ..runs.driver_scores import keep_scores_without_budget
from ..runs.progress import Progress
from ..runs.run import Run
from ..storage.credentials import without_credentials


@dataclass(frozen=True)
class WithoutBudget:
    """The game of a run without its privacy budget.

    Arguments:
        experiment: the experiment with its budget, before any settings were derived.
        command: the command that plays it without the budget, or None if it has no file.
    """

    experiment: Experiment
    command: str | None = None

    def with_command(self, ready: Prepared, file: str, changes: Sequence[str]) -> "WithoutBudget":
        """Returns the game with its command, given the file of the experiment and the settings that change it."""
        words = ["nashgossip", "run", file]
        kept = [setting for setting in changes if not setting.startswith("privacy.")]
        for setting in (*kept, *settings_without_budget(ready)):
            words += ["--set", setting]
        for module in trusted():
            words += ["--trust", module]
        return WithoutBudget(self.experiment, without_credentials(shlex.join(words)))

    def add_scores(self, ready: Prepared, run: Run, progress: Progress) -> bool:
        """Stores the scores of the game if it is cheap, and returns False if the storage refused them.

        Any other failure is only a warning, because the run has its results.
        """
        if not is_cheap(ready):
            return True
        progress.say(Detail("playing the same game without a privacy budget, for its scores only"))
        try:
            keep_scores_without_budget(run, self.experiment, ready)
        except Exception as error:
            progress.say(f"no score without a budget: {type(error).__name__}: {error}", warning=True)
            return not isinstance(error, OSError)
        return True

    def closing_lines(self, answer: Answer) -> list[str]:
        """Returns a list with the line that gives the command, unless the answer has the score."""
        if self.command is None or any("no budget" in one.means for one in answer.comparisons):
            return []
        return [f"score without a budget, on the same rows: {self.command}"]


def price_of_privacy(answer: Answer, game: WithoutBudget | None) -> dict[str, Any] | None:
    """Returns the first predictive score with the budget, alone and without a budget for JSON, or None."""
    first = next((one for one in answer.comparisons if one.metric in COMPARABLE_METRICS), None)
    if first is None:
        return None
    return {
        "metric": first.metric,
        "rows": first.rows,
        "with_budget": finite(first.means["played"]),
        "alone": finite(first.means.get("alone")),
        "without_budget": finite(first.means.get("no budget")),
        "command": None if game is None else game.command,
    }
