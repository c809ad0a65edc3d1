"""Forecasts every setting of a study."""

import warnings
from collections.abc import Mapping, Sequence
from operator import attrgetter
from typing import Any, cast

from ...agents.garbage import allocating_in_bulk
from ...games import Game
from ...games.data.readers.parsed_files import forget_parsed, parsing_once
from ...games.game import title_of
from ...games.theory.message_size import require_target_error
from ...topology._support.ignored import IgnoredSettingWarning
from ..evaluation.diagnosis.comparison import is_certain
from ..evaluation.forecast.expected_run import ExpectedRun
from ..evaluation.forecast.simulating import NoForecastError, expected_run
from ..experiments.experiment import Experiment
from ..experiments.files.inputs import SEARCH
from ..experiments.files.loading import experiment_of
from ..experiments.files.overrides import override_text
from ..experiments.files.python_values import Settings
from ..experiments.forecasting import assumptions, linear_game_of
from ..experiments.prepare import Prepared, prepare_for_forecast, reading, remote_deployment
from ..studies.checks.problems import reporting_all_problems
from ..studies.definition.inputs import study_search
from ..studies.definition.request import read_request
from ..studies.definition.study_file import StudyError
from ..studies.planning.trials import Trial, plan_trials
from ..studies.planning.within_budgets import fitted_to_budgets
from .result import Forecast, SettingForecast

_MOST_SEEDED = 300
"""A game of more players is forecast with one seed, because the mean over its players hardly depends on the seed."""


def forecast_study(
    source: str | Mapping[str, Any],
    *,
    settings: Settings = (),
    target_error: float | None = None,
    seed: int | None = None,
    address: str | None = None,
) -> Forecast:
    """Forecasts the trials that `study` would play with these arguments, on the same rows and with the same seeds.

    Raises:
        StudyError: the study is invalid, or none of its settings can be forecast.
    """
    if target_error is not None:
        require_target_error(target_error)
    with reporting_all_problems(source):
        request = read_request(source, out=None, settings=settings, measure=(), objective=None, seed=seed)
    file = request.file.whole()
    search, _ = study_search(request.source, request.file.experiment, None)
    base = cast("dict[str, Any]", file.experiment) | {SEARCH: vars(search)}
    trials = plan_trials(file, base, played=False)
    if address is not None:
        trials = [trial.with_settings(override_text("cluster.address", address)) for trial in trials]
    with warnings.catch_warnings(action="ignore", category=IgnoredSettingWarning):  # It may apply to other settings.
        points = _forecast_trials(base, trials, target_error)
    return Forecast(list(file.vary), points)


@parsing_once()
def _forecast_trials(base: Mapping[str, Any], trials: Sequence[Trial], target: float | None) -> list[SettingForecast]:
    """Returns the forecast of each point. Trials are taken seed by seed, because those of one seed share their rows."""
    points: dict[int, SettingForecast] = {}
    complete = set()
    errors = []
    parsed_rows = None
    for trial in sorted(trials, key=attrgetter("replicate")):
        if trial.point in complete:
            continue
        experiment = experiment_of(dict(base), settings=trial.settings)
        if (experiment.data, experiment.seed) != parsed_rows:
            forget_parsed()
            parsed_rows = experiment.data, experiment.seed
        try:
            ready, run = _forecast_trial(experiment, trial, target)
        except ValueError as error:  # The other settings may still have a forecast.
            errors.append(error)
            points[trial.point] = SettingForecast(trial.values, reason=str(error))
            complete.add(trial.point)
            continue
        earlier = points[trial.point].runs if trial.point in points else ()
        points[trial.point] = setting_forecast(ready, [*earlier, run], target, trial.values)
        if not _depends_on_seed(ready):
            complete.add(trial.point)
    if any(point.runs for point in points.values()):
        return list(points.values())
    if isinstance(errors[0], NoForecastError):
        raise StudyError(f"nothing can be forecast, because {errors[0]}; play the study instead")
    raise errors[0]


def _forecast_trial(experiment: Experiment, trial: Trial, target: float | None) -> tuple[Prepared, ExpectedRun]:
    with reading(experiment) as reader:
        ready = prepare_for_forecast(experiment, reader)
        derived, _ = fitted_to_budgets(trial.budgets, ready)
        if derived != ready.derived:
            ready = prepare_for_forecast(derived.applied_to(ready.experiment), reader)
        return ready, forecast_run(ready, target)[0]


def _depends_on_seed(ready: Prepared) -> bool:
    """Returns whether further seeds are worth their time. At real sites in rounds, they only choose other test rows."""
    game = ready.game
    assert isinstance(game, Game)  # Arrays have no expected run.
    has_real_sites = all(spec.owner is not None for spec in game.specs.values())
    return len(game.specs) <= _MOST_SEEDED and not (has_real_sites and is_certain(ready.engine.played_schedule(game)))


@allocating_in_bulk()
def forecast_run(ready: Prepared, target: float | None) -> tuple[ExpectedRun, Game]:
    """Returns the expected run of a prepared experiment, and its linear game. It may raise `NoForecastError`."""
    experiment = ready.experiment
    linear = linear_game_of(experiment, ready.game, remote_deployment(experiment))
    assert isinstance(ready.game, Game)  # Arrays have no linear game.
    run = expected_run(
        ready.game, linear, ready.engine, seed=experiment.seed, moves=experiment.play.moves, target=target
    )
    return run, linear


def setting_forecast(
    ready: Prepared, runs: Sequence[ExpectedRun], target: float | None, values: Mapping[str, Any]
) -> SettingForecast:
    """Combines the expected runs of one setting with what its prepared experiment says about them."""
    game = ready.game
    assert isinstance(game, Game)  # Arrays have no expected run.
    return SettingForecast(
        values,
        runs,
        target,
        rows=ready.experiment.play.samples,
        titles=[title_of(game.graph, player) for player in runs[0].players],
        assumptions=assumptions(ready.experiment, game),
    )
