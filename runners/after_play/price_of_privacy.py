"""The score without a privacy budget, with which a run with `privacy.recipe` is compared."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from ...topology._support.names import trusted
from ..answers.content import Answer
from ..experiments.experiment import Experiment
from ..experiments.prepare import Prepared
from ..experiments.without_budget import COMPARABLE_METRICS, settings_without_budget
from ..plain_values import finite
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

    def with_command(self, ready: Prepared, file: str, changes: Sequence[str]) -> WithoutBudget:
        """Returns the game with its command, given the file of the experiment and the settings that change it."""
        words = ["nashgossip", "run", file]
        kept = [setting for setting in changes if not setting.startswith("privacy.")]
        for setting in (*kept, *settings_without_budget(ready)):
            words += ["--set", setting]
        for module in trusted():
            words += ["--trust", module]
        return WithoutBudget(self.experiment, without_credentials(shlex.join(words)))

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
