"""Forecasts every setting of a study."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Any, cast

from ...agents.garbage import allocating_in_bulk
from ...games import Game
from ...games.data.sources.parsed import forget_parsed, parsing_once
from ...games.game import title_of
from ...topology._support.values.mappings import only
from ...topology.graph import first_names
from ..convergence.diagnosis.comparison import is_certain
from ..convergence.forecast.expected_run import ExpectedRun, Target
from ..convergence.forecast.simulating import NoForecastError
from ..experiments.building import remote_deployment
from ..experiments.conditions import Review, require_effect, review_settings
from ..experiments.experiment import Experiment
from ..experiments.files.inputs import SEARCH
from ..experiments.files.loading import experiment_of
from ..experiments.files.overrides import override_text
from ..experiments.files.python_values import Settings
from ..experiments.forecasting import assumptions, expected_run_of, linear_game_of, omissions
from ..experiments.prepare import Prepared, prepare_for_forecast, reading
from ..studies.checks.prepared_points import unused_settings
from ..studies.checks.problems import reporting_all_problems
from ..studies.definition.inputs import study_search
from ..studies.definition.request import read_request
from ..studies.definition.study_file import StudyError
from ..studies.directory import REVIEW
from ..studies.planning.trials import Trial, plan_trials
from ..studies.planning.within_budgets import fitted_to_budgets
from ..studies.ranking.unlike import ROWS, row_notes
from .result import Forecast, SettingForecast, with_common_target

_MOST_SEEDED = 300
"""A game of more players is forecast with one seed, because the mean over its players hardly depends on the seed."""

_MOST_NAMED = 4


def forecast_study(
    source: str | Mapping[str, Any],
    *,
    settings: Settings = (),
    target_error: float | None = None,
    target_pooled: float | None = None,
    seed: int | None = None,
    address: str | None = None,
) -> Forecast:
    """Forecasts the trials that `study` would play with these arguments, on the same rows and with the same seeds.

    Raises:
        StudyError: the study is invalid, or none of its settings can be forecast.
    """
    target = Target.of(target_error, target_pooled)
    request = read_request(source, out=None, settings=settings, measure=(), objective=None, seed=seed)
    if target.distance is None:
        target = Target(request.file.target_pooled)
    reviews: list[Review] = []
    with reporting_all_problems(source, request.file):
        file = request.file.whole()
        search, _ = study_search(request.source, request.file, None)
        base = cast("dict[str, Any]", file.experiment) | {SEARCH: vars(search)}
        trials = plan_trials(file, base, lambda experiment: reviews.append(review_settings(experiment)), played=False)
    require_effect(unused_settings(request, reviews))
    if address is not None:
        trials = [trial.with_settings(override_text("cluster.address", address)) for trial in trials]
    points, results = _forecast_trials(base, trials, target)
    require_effect(unused_settings(request, [result[REVIEW] for result in results]))
    return Forecast(list(file.vary), with_common_target(points), row_notes(list(file.vary), results))


@parsing_once()
def _forecast_trials(
    base: Mapping[str, Any], trials: Sequence[Trial], target: Target
) -> tuple[list[SettingForecast], list[dict[str, Any]]]:
    """Returns the forecast of each point, and the rows and the review of each trial, as in its result.

    Trials are taken seed by seed, because those of one seed share their rows.
    """
    points: dict[int, SettingForecast] = {}
    results: list[dict[str, Any]] = []
    complete = set()
    errors = []
    parsed_rows = None
    for trial in sorted(trials, key=attrgetter("replicate")):
        # If one setting is random, the others need the same seeds for a paired comparison.
        if trial.replicate > 0 and not any(point.is_random for point in points.values()):
            break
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
        point = setting_forecast(ready, run, target, trial.values)
        if earlier := points.get(trial.point):
            point = replace(point, runs=[*earlier.runs, run], seeds=[*earlier.seeds, trial.seed])
        points[trial.point] = point
        row = {**trial.values, "trial": len(results), "point": trial.point, "seed": trial.seed}
        results.append({"row": row, ROWS: _pooled_rows(ready), REVIEW: ready.review})
        if len(run.players) > _MOST_SEEDED:
            complete.add(trial.point)
    if any(point.runs for point in points.values()):
        return list(points.values()), results
    if isinstance(errors[0], NoForecastError):
        raise StudyError(f"nothing can be forecast, because {errors[0]}; play the study instead")
    raise errors[0]


def _forecast_trial(experiment: Experiment, trial: Trial, target: Target) -> tuple[Prepared, ExpectedRun]:
    with reading(experiment) as reader:
        ready = prepare_for_forecast(experiment, reader, lambda ready: fitted_to_budgets(trial.budgets, ready))
        return ready, forecast_run(ready, target)[0]


def _pooled_rows(ready: Prepared) -> dict[str, Any]:
    """Returns the entries of `rows_in_use` on which a forecast depends. Rows on other nodes are only counted."""
    if ready.experiment.data.where == "driver":
        return only(ready._rows, ("sites", "training"))
    specs = cast("Game", ready.game).specs
    sites = [spec.owner or str(player) for player, spec in specs.items() if spec.owner or ready.experiment.data.players]
    return {"sites": sites, "training": [sum(spec.rows for spec in specs.values()), ""]}


@allocating_in_bulk()
def forecast_run(ready: Prepared, target: Target) -> tuple[ExpectedRun, Game]:
    """Returns the expected run of a prepared experiment, and its linear game. It may raise `NoForecastError`."""
    experiment = ready.experiment
    linear = linear_game_of(experiment, ready.game, remote_deployment(experiment))
    assert isinstance(ready.game, Game)  # Arrays have no linear game.
    return expected_run_of(
        experiment, ready.game, linear, ready.engine, None if target.is_pooled else target.distance
    ), linear


def setting_forecast(ready: Prepared, run: ExpectedRun, target: Target, values: Mapping[str, Any]) -> SettingForecast:
    """Combines the expected run of one seed with what its prepared experiment says about it."""
    game = ready.game
    assert isinstance(game, Game)  # Arrays have no expected run.
    caveats = omissions(game)
    present = set(run.players)
    if absent := [title_of(game.graph, player) for player in game.players if player not in present]:
        names = first_names(absent, _MOST_NAMED)
        caveats.append(f"the pooled data lacks the players that are absent at the end: {names}")

    # At real sites in rounds without loss, a seed only chooses the test rows. Simulated times may be random.
    has_real_sites = len(_pooled_rows(ready).get("sites", ())) == len(game.specs)
    has_fixed_timing = is_certain(ready.engine.played_schedule(game)) and run.clock.simulated_time_unit is None
    return SettingForecast(
        values,
        [run],
        target,
        seeds=[ready.experiment.seed],
        is_random=not (has_real_sites and has_fixed_timing),
        rows=ready.experiment.play.samples,
        assumptions=assumptions(ready.experiment, game),
        caveats=caveats,
    )
