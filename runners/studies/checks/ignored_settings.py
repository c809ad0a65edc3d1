"""Refuses the settings that no trial of a study would use."""

import warnings

from ...experiments.conditions import Review, ignored_in, require_effect
from ...experiments.files.loading import experiment_of
from ...experiments.prepare import prepare_for_forecast
from ..planning.plans import Plans


def require_used_settings(*stages: Plans, reads_data: bool) -> None:
    """Raises `ExperimentError` for each setting that has no effect in any trial of these stages.

    If `reads_data` is false, the settings whose effect depends on the game are not checked.
    """
    reviews = [review for plans in stages for review in plans.reviews]
    require_effect(*reviews)
    if reads_data:
        require_effect(*_reviews_of_games(stages))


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
