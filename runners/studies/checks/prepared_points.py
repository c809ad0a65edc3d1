"""Prepares points of a study before any trial is played, to find their errors and their unused settings."""

import warnings
from collections.abc import Sequence

from ....games import Game
from ....games.data.sources.parsed import parsing_once
from ....topology._support.phrases import error_text
from ....topology.graph import used_edges
from ...experiments.conditions import Review, ignored_in, require_effect
from ...experiments.derived.curves import with_curve
from ...experiments.files.loading import experiment_names, experiment_of
from ...experiments.files.overrides import is_among
from ...experiments.prepare import prepare_for_forecast
from ..columns.run_columns import DERIVED_SETTINGS, GENERATOR, derived_text
from ..columns.trial_results import Result
from ..definition.loading import load_study, study_names
from ..definition.request import StudyRequest
from ..definition.study_file import StudyError
from ..directory import REVIEW
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from ..planning.trials import Trial
from ..ranking.defaults import DEFAULTS, default_notes, defaults_record
from .problems import Problems, problems_text

_MOST_POINTS = 12
"""The number of points that are prepared in advance, unless a setting has not shown its effect yet."""


@parsing_once()
def prepare_points(plan: StudyPlan) -> list[str]:
    """Prepares points of a study as their trials will, and returns the `default_notes` that these points show.

    Raises:
        StudyError: a point cannot be prepared. The message lists all errors that were found.
        ExperimentError: a setting has no effect at any point.
    """
    problems: Problems = {}
    reviews: list[Review] = []
    notes: list[str] = []
    for plans in (plan.candidates, plan.main):
        results = []
        for count, trial in enumerate(_most_different_first(plans.trials)):
            if count >= _MOST_POINTS and (problems or not unused_settings(plan.request, reviews)):
                break
            try:
                results.append(_before_play(plans, trial))
            except Exception as error:  # The user's code may raise anything.
                problems.setdefault(str(error) if isinstance(error, ValueError) else error_text(error), trial.values)
            else:
                reviews.append(results[-1][REVIEW])
        if plans is plan.candidates or not plan.candidates.trials:  # Only candidates give the tuned keys.
            notes = default_notes(plans.file, results)
    if problems:
        raise StudyError(problems_text(plan.main.file, problems))
    require_effect(unused_settings(plan.request, reviews))
    return notes


def unused_settings(request: StudyRequest, reviews: Sequence[Review]) -> Review:
    """Returns the keys that have no effect in any review, except for those of a built-in study or experiment.

    A user may play a part of a built-in study, which then does not use all of its keys.
    """
    ignored: Review = dict(ignored_in(*reviews))
    if not ignored or request.source not in (*study_names(), *experiment_names()):
        return ignored
    built_in = load_study(request.source)
    before = built_in.settings | built_in.vary
    changed = {key for key, value in (request.file.settings | request.file.vary).items() if before.get(key) != value}
    changed -= request.file.base()["variants"].keys()
    return {key: reason for key, reason in ignored.items() if is_among(key, changed)}


def _most_different_first(trials: Sequence[Trial]) -> list[Trial]:
    """Returns one trial of each point. Those that are the first with some varied value come before the others."""
    firsts = {repr(item): trial.number for trial in reversed(trials) for item in trial.values.items()}
    numbers = set(firsts.values())
    return sorted((trial for trial in trials if trial.replicate == 0), key=lambda trial: trial.number not in numbers)


def _before_play(plans: Plans, trial: Trial) -> Result:
    """Returns the parts of a trial's result that name its defaults and its unused settings."""
    given = experiment_of(dict(plans.base), settings=trial.settings)
    with warnings.catch_warnings(action="ignore"):  # The trials warn.
        ready = prepare_for_forecast(given, None)
    derived = with_curve(given, ready.derived) if trial.curves else ready.derived
    row = trial.row() | {GENERATOR: given.model.kind, DERIVED_SETTINGS: derived_text(derived)}
    if isinstance(ready.game, Game) and not used_edges(ready.game.graph):
        row["bytes"] = 0
    return {"row": row, DEFAULTS: defaults_record(ready.experiment, derived.left_out), REVIEW: ready.review}
