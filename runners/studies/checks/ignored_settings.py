"""Refuses the settings that no trial of a study would use."""

import warnings

from ...experiments.conditions import Review, ignored_in, require_effect
from ...experiments.files.loading import experiment_names, experiment_of
from ...experiments.files.overrides import is_among
from ...experiments.prepare import prepare_for_forecast
from ..definition.request import StudyRequest
from ..definition.study_file import load_study, study_names
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan


def require_used_settings(plan: StudyPlan, *, reads_data: bool) -> None:
    """Raises `ExperimentError` for each setting of the user that has no effect in any trial of a new study.

    If `reads_data` is false, the settings whose effect depends on the game are not checked.
    """
    if plan.request.accepts_unused:
        return
    stages = (plan.main, plan.candidates)
    require_effect(_asked_for(plan.request, [review for plans in stages for review in plans.reviews]))
    if reads_data:
        require_effect(_asked_for(plan.request, _reviews_of_games(stages)))


def _asked_for(request: StudyRequest, reviews: list[Review]) -> Review:
    """Returns the unused keys, except those of a built-in study or experiment, of which a user may play a part."""
    ignored: Review = dict(ignored_in(*reviews))
    if not ignored or request.source not in (*study_names(), *experiment_names()):
        return ignored
    built_in = load_study(request.source)
    before = built_in.settings | built_in.vary
    changed = {key for key, value in (request.file.settings | request.file.vary).items() if before.get(key) != value}
    changed -= request.file.base()["variants"].keys()
    return {key: reason for key, reason in ignored.items() if is_among(key, changed)}


def _reviews_of_games(stages: tuple[Plans, ...]) -> list[Review]:
    """Builds the games of as few points as are needed to find an effect of each key that depends on the game."""
    reviews: list[Review] = []
    used: set[str] = set()
    for plans in stages:
        for trial in plans.trials:
            keys = plans.keys_of_games[trial.point] - used
            if keys and trial.replicate == 0:
                ignored = _ignored_at(plans, trial.settings)
                reviews.append({key: ignored.get(key) for key in keys})
                used |= keys - ignored.keys()
    return reviews


def _ignored_at(plans: Plans, settings: tuple[str, ...]) -> dict[str, str]:
    try:
        with warnings.catch_warnings(action="ignore"):  # The trials warn.
            return ignored_in(prepare_for_forecast(experiment_of(dict(plans.base), settings=settings), None).review)
    except Exception:  # The trial reports any error, also one of the user's code.
        return {}
