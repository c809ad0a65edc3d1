"""The checks of a study before any trial is played, and after the first one."""

from ...experiments.conditions import Review, require_effect, review_settings, stand_in_warning
from ...experiments.engine_settings import moves_in_step
from ...experiments.experiment import Experiment
from ..columns.column_checks import require_study_columns
from ..columns.measures.section import user_metrics
from ..columns.metrics import load_metric
from ..columns.trial_results import Result
from ..definition.overwrites import applying_order, overwrite_warnings
from ..definition.study_file import StudyFile
from ..log import warn
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from .empty_columns import empty_column_warnings
from .prepared_points import prepare_points, unused_settings
from .selections import selection_warnings


def check_before_play(plan: StudyPlan, *, is_local: bool) -> list[str]:
    """Refuses a study whose trials cannot be played as it defines them, and returns warnings about unequal defaults.

    Points are prepared only if the study `is_local`, because the packages and files of another machine are unknown.
    """
    for name, entry in user_metrics(plan.request.measures).items():
        load_metric(name, entry)
    if plan.request.accepts_unused:
        return []
    require_effect(unused_settings(plan.request, [_review(plan.main.file, one) for one in plan.experiments]))
    return prepare_points(plan) if is_local else []


def check_first_trial(plan: StudyPlan, result: Result) -> None:
    """Checks the columns that only a successful trial reveals."""
    require_study_columns(plan.main.file, plan.player_metrics, [*plan.stored_rows, result["row"]])
    warn(*empty_column_warnings(plan.main.file, result))


def setting_warnings(plans: Plans) -> list[str]:
    """Returns the warnings about settings that select nothing, are overwritten, or name a missing network."""
    variants = plans.base["variants"]
    order = applying_order(plans.file, variants)
    points = [{key: trial.values[key] for key in order} for trial in plans.trials if trial.replicate == 0]
    return [
        *selection_warnings(plans.file, variants),
        *overwrite_warnings(plans.file, plans.base, points),
        *sorted(set(filter(None, map(stand_in_warning, plans.experiments)))),
    ]


def _review(study: StudyFile, experiment: Experiment) -> Review:
    """Extends `review_settings` by whether a study that compares modes would play the same game in each."""
    review = review_settings(experiment)
    if any(len(study.vary.get(key, ())) > 1 for key in ("play.mode", "mode")):
        reason = "play.mode has no effect: all players move together; set network.compute or a latency"
        review["play.mode"] = reason if moves_in_step(experiment) else None
    return review
