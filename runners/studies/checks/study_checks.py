"""Runs each check of a study as soon as it can be decided: before play, after a trial, or at the end."""

from collections.abc import Callable, Iterable, Sequence
from typing import final

from ....topology._support.ignored import warn_ignored
from ...experiments.conditions import ignored_in, require_effect
from ..columns.column_checks import require_objective
from ..columns.measures.section import user_metrics
from ..columns.metrics import load_metric
from ..columns.trial_results import Result
from ..definition.overwrites import applying_order, overwrite_warnings
from ..directory import REVIEW
from ..log import warn
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from ..planning.trials import Trial
from .empty_columns import empty_column_warnings
from .prepared_points import prepare_points, unused_settings
from .selections import selection_warnings


@final
class StudyChecks:
    """The checks of one call of `study`. They raise `StudyError`, or warn.

    `setting_warnings` holds the warnings so far about settings that have no effect or are overwritten, and
    `default_warnings` those about derived keys that were logged before play.
    """

    def __init__(self, plan: StudyPlan) -> None:
        self.setting_warnings: list[str] = []
        self.default_warnings: list[str] = []
        self._plan = plan
        self._rows = list(plan.stored_rows)
        self._objective_found = False
        self._awaits_first_trial = True

    def before_play(self, *, joins_cluster: Callable[[Sequence[Trial]], bool]) -> None:
        """Checks what follows from the definition, before anything is written to the directory."""
        experiments = self._plan.main
        metrics = user_metrics(self._plan.request.measures)
        self._objective_found = require_objective(
            experiments.file, experiments.player_metrics, self._rows if metrics else []
        )
        if self._plan.pending > 0:
            for name, entry in metrics.items():
                load_metric(name, entry)
            if not self._plan.request.accepts_unused:
                reviews = [*experiments.reviews, *self._plan.candidates.reviews]
                require_effect(unused_settings(self._plan.request, reviews))
                if not joins_cluster(experiments.trials):  # The packages and files of another machine are unknown.
                    self.default_warnings = prepare_points(self._plan)
                    warn(*self.default_warnings)
            warn(self._plan.request.file.model_note())
        self._warn_of_settings(selection_warnings(experiments.file, experiments.base["variants"]))
        self._warn_of_settings(_overwritten_settings(experiments))
        self._warn_of_settings(sorted(experiments.stand_ins))

    def after_trial(self, result: Result, plans: Plans) -> None:
        """Checks the columns that only a successful trial reveals. `plans` are those with which it was played."""
        row = result["row"]
        if not self._objective_found:
            self._rows.append(row)
            self._objective_found = require_objective(plans.file, self._plan.main.player_metrics, self._rows)
        if self._awaits_first_trial:
            warn(*empty_column_warnings(plans.file, result))
        self._awaits_first_trial = False

    def after_play(self, finished: Iterable[Result]) -> None:
        """Warns of the settings that have turned out to have no effect in any trial."""
        ignored = ignored_in(*(result.get(REVIEW, {}) for result in finished))
        self._warn_of_settings(ignored[key] for key in sorted(ignored))

    def _warn_of_settings(self, messages: Iterable[str]) -> None:
        for message in messages:
            self.setting_warnings.append(message)
            warn_ignored(message)


def _overwritten_settings(plans: Plans) -> list[str]:
    order = applying_order(plans.file, plans.base["variants"])
    points = [{key: trial.values[key] for key in order} for trial in plans.trials if trial.replicate == 0]
    return overwrite_warnings(plans.file, plans.base, points)
