"""Builds a study from runs that have already been played."""

import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any, Literal

import numpy as np
import yaml

from ...agents.metrics.measures import MEASURES
from ...topology._support.values.mappings import by_position, without
from ...topology.graph import first_names
from ..engines.clocks import Axis, AxisError, shared_axis
from ..experiments.derived.training_time import training_times
from ..experiments.experiment import DESCRIPTIVE_KEYS, with_sites
from ..experiments.files.loading import dump_experiment
from ..experiments.files.overrides import dotted_settings
from ..plain_values import finite
from ..runs.axes import records_with_axes, timeline_of
from ..runs.provenance import LEFT_OUT
from ..runs.run import Run, as_run
from ..runs.trained.personal import personal_at, sites_of
from ..storage.credentials import without_credentials
from ..storage.file_names import readable
from ..storage.paths import RunPath
from ..storage.stored import Stored
from .columns.alone import alone_columns, leading_scores
from .columns.curves import (
    CURVE_COLUMNS,
    PREDICTED_CURVES,
    TRAINING_TIME,
    Columns,
    curve_of,
    mean_or_none,
    player_curves_of,
)
from .columns.run_columns import RUN_NAME, method_columns, summary_columns
from .columns.trial_results import PLAYER_CURVES, Result
from .definition.study_file import FigureSection, StudyError, StudyFile
from .definition.varied_keys import moves_equilibrium
from .directory import open_study, write_tables, write_trial
from .log import warn
from .planning.trials import Trial
from .ranking.convergence import POOLED
from .ranking.defaults import DEFAULTS, defaults_record
from .ranking.fairness import COMPARISON, fairness_notes
from .ranking.unlike import ROWS
from .results import Study
from .rows import ReadOnlyRows, Rows

_APART = ("name", *DESCRIPTIVE_KEYS, "seed", "variants", "observe", "cluster", "audit")
"""The top-level experiment keys that are ignored when runs with the same settings are grouped together."""

_CURVES = (
    "error_rms",
    "nash_gap",
    "consensus_distance",
    "total_variation",
    "bits_per_byte",
    "accuracy",
    "auc",
    "r2",
    "rmse",
    *(m.name for m in MEASURES),
    "pooled_mean",
)
"""The built-in curve columns that a comparison plots."""

_LOGARITHMIC = ("error_rms", "nash_gap", "consensus_distance")

_MOST_NAMED = 12


_OF_THE_GAME = ("error_rms", "nash_gap", "total_variation")
"""The curves that measure a distance from the game's equilibrium, which other methods do not aim at."""

_QUALITIES = {"accuracy_mean": "accuracy", "auc_mean": "auc", "r2_mean": "r2", "mean_held_out": "held_out"}
"""The columns by which runs can be ranked, each with its curve."""


def compare(runs: Sequence[Stored], *, out: RunPath | str | None = None, axis: Axis | None = None) -> Study:
    """Builds a study whose trials are finished runs.

    If runs differ only in their seed, they are treated as replicates of the same setting (point). The column `run_name`
    holds the name of each run's directory. If the runs leave out a model, a message size or the number of moves, and
    its default differs between them, a warning is logged and kept in `Study.notes`.

    Runs are ranked by the score that they lead with, and the first figure shows it. If a run exchanges parameters, no
    figure shows a distance from the game's equilibrium, and runs without a score are ranked by their held-out
    log-density.

    Arguments:
        runs: at least two runs, as directories, URLs or `Run` objects.
        out: the directory of the study. By default it is a new one in `runs`.
        axis: the horizontal axis of the curves: `simulated_time`, `moves`, `bytes`, wall-clock `seconds`, or `time`.
            The default is simulated time if all runs have it in the same unit. Otherwise it is `time` if all runs count
            time in the same unit, and `moves` if they do not.

    Raises:
        StudyError: there are fewer than two runs, a run has not ended or lacks the axis, or the directory `out` already
            holds something else.
        RunDirectoryError: a path is not a run directory.
    """
    finished = _finished_runs(runs)
    x = _common_axis(finished, axis)
    experiments = [yaml.safe_load(without_credentials(dump_experiment(run.experiment))) for run in finished]
    names = _run_names([str(run.path) for run in finished])
    values, variants = _differences(experiments, names)
    points = _distinct(values)
    only_games = all(run.experiment.play.exchange == "data" for run in finished)
    equilibria_differ = any(moves_equilibrium(key) for own in _own_settings(experiments) for key in own)
    results = _results_of(finished, values, names, only_games=only_games)
    file = StudyFile(
        name=COMPARISON,
        description=f"A comparison of {len(finished)} runs: {first_names(names, _MOST_NAMED)}.",
        experiment=experiments[0],
        variants=variants,
        vary={key: [point[key] for point in points] for key in points[0]},
        seeds=max(map(values.count, points)),
        measure={} if only_games else {"players": {}},
        objective="max:mean_held_out" if _ranking_column(results) == "mean_held_out" else None,
        figures=_figures(
            results, x, by=next(iter(points[0]), None), only_games=only_games, pooled_first=equilibria_differ
        ),
    )
    warn(*fairness_notes(file, results))
    with open_study(out, file) as where:
        for result in results:
            write_trial(where, result)
        return write_tables(where, file, results)


def _finished_runs(runs: Sequence[Stored]) -> list[Run]:
    given = runs if isinstance(runs, Iterable) and not isinstance(runs, str) else [runs]
    read = [as_run(run) for run in given]
    if len(read) < 2:
        raise StudyError(f"{len(read)} runs were given, expected two or more to compare")
    for run in read:
        if run.summary is None:
            raise StudyError(f"{run.path} has not ended; resume with: nashgossip resume {run.path}")
    return read


def _run_names(paths: Sequence[str]) -> list[str]:
    """Returns the names of the runs' directories, with as many of their parents as are needed to distinguish them.

    >>> _run_names(["/runs/a", "/runs/b"]), _run_names(["/runs/a/out", "/runs/b/out"])
    (['a', 'b'], ['a/out', 'b/out'])
    """
    folders = [Path(os.path.abspath(without_credentials(path))).parts[1:] for path in paths]
    depth = 1
    while len({parts[-depth:] for parts in folders}) < len(set(folders)):
        depth += 1
    return ["/".join(parts[-depth:]) for parts in folders]


def _common_axis(runs: Sequence[Run], axis: Axis | None) -> str:
    try:
        for run in runs:
            timeline_of(run, axis)  # Its error names the run that lacks the axis.
        return shared_axis({run.clock for run in runs}, axis)
    except AxisError as error:
        raise StudyError(str(error)) from None


def _differences(plans: ReadOnlyRows, folders: Sequence[str]) -> tuple[Rows, dict[str, Any]]:
    """Finds the settings that differ between several runs, and expresses them as the varied key of a study.

    Returns a pair. The first element is a list with one mapping for each run, from the varied key to its value in that
    run. The second element is the `variants` section of the study.

    If exactly one key differs and has scalar values, it is the varied key. Otherwise the varied key is a variant called
    `run`. Each distinct combination of settings becomes one choice of this variant, and is named after the folder of
    the first run that has these settings. If nothing differs, nothing is varied.
    """
    own = _own_settings(plans)
    keys = [*{key for one in own for key in one}]
    has_one_scalar_key = len(keys) == 1 and all(isinstance(one.get(keys[0]), str | int | float) for one in own)
    if not keys or has_one_scalar_key:
        return own, {}
    points = _distinct(own)
    names = [folders[own.index(point)] for point in points]
    if len(set(names)) < len(names):
        names = [f"{name} ({number})" for number, name in enumerate(names, 1)]
    return [{"run": names[points.index(one)]} for one in own], {"run": dict(zip(names, points, strict=True))}


def _own_settings(plans: ReadOnlyRows) -> Rows:
    """Returns, for each experiment, its values of the dotted keys in which the experiments differ."""
    settings = [dotted_settings(without(plan, *_APART)) for plan in plans]
    shared = {key for key, value in settings[0].items() if all(key in one and one[key] == value for one in settings)}
    keys = dict.fromkeys(key for one in settings for key in one if key not in shared)
    return [{key: one[key] for key in keys if key in one} for one in settings]


def _distinct(settings: Sequence[dict[str, Any]]) -> Rows:
    return [one for k, one in enumerate(settings) if one not in settings[:k]]


def _results_of(
    runs: Sequence[Run], values: Sequence[dict[str, Any]], names: Sequence[str], *, only_games: bool
) -> list[Result]:
    """Converts runs to the results of trials. Runs with equal varied `values` are replicates of one point."""
    points = _distinct(values)
    results = []
    for number, (run, own) in enumerate(zip(runs, values, strict=True)):
        replicate = values[:number].count(own)
        result = _result_of(run, Trial(number, points.index(own), replicate, run.experiment.seed, own, ()))
        result["row"][RUN_NAME] = names[number]
        if not only_games:
            honest = [one for one in run.players or () if one["present"] and one["conduct"] is None]
            result["row"]["mean_held_out"] = mean_or_none(one.get("held_out") for one in honest)
        results.append(result)
    return results


def _result_of(run: Run, trial: Trial) -> Result:
    """Returns the table row and the curve of a finished run, in the format that `play_trial` returns."""
    summary, records = run.summary or {}, records_with_axes(run).to_pydict()
    row = trial.row() | summary_columns(summary) | {"seconds": summary.get("seconds")} | asdict(run.clock)
    row["simulated_time"] = records["simulated_time"][-1] if records["time"] else None
    row |= alone_columns(run.players or ()) | method_columns(run.experiment, run._model_names())
    if run.expected is not None:
        together = [one for one in run.expected.to_pylist() if one["player"] == ""]
        for name, key in zip(PREDICTED_CURVES, ("rms", "low", "high"), strict=True):
            times, values = np.array([(one["time"], one[key]) for one in together], float).T
            records[name] = np.interp(run.times, times, values, right=np.nan).tolist()
    try:
        times = training_times(with_sites(run.experiment, sites_of(run)), run.measurements, partial(personal_at, run))
    except ValueError as error:
        warn(f"the time of {run.path} lacks the training of personal models: {error}")
        times = {}
    known = {time: {TRAINING_TIME: duration} for time, duration in times.items()}
    of_players = partial(_player_values, run, by_position(run.times[run.detailed].tolist()))
    curve = curve_of(records, run._honest_measurements(), known, of_players)
    player_curves = player_curves_of(records["time"], run.measurements, of_players, run._titles)
    result: Result = finite({"row": row, "curve": curve, PLAYER_CURVES: player_curves})
    result[ROWS] = {"sites": [one.get("owner") or one["player"] for one in run.players or ()]}
    return result | {DEFAULTS: defaults_record(run.experiment, run.about.get(LEFT_OUT, ()))}


def _player_values(run: Run, places: Mapping[float, int], time: float) -> Columns:
    """Implements `PlayerValues` for a run. `places` has the position of each record in `Run.detailed` by its time."""
    if time not in places or not run.player_rows:
        return {}
    count = len(run.names)
    values: Columns = run.player_rows.slice(places[time] * count, count).to_pydict()
    return values


def _ranking_column(results: Sequence[Result]) -> str | None:
    rows = [result["row"] for result in results]
    if scores := leading_scores(rows):
        return f"{scores[0]}_mean"
    return "mean_held_out" if any(row.get("mean_held_out") is not None for row in rows) else None


def _figures(
    results: Sequence[Result], x: str, *, by: str | None, only_games: bool, pooled_first: bool
) -> dict[str, FigureSection]:
    """Returns the definitions of all figures by name, beginning with that of the metric that ranks the runs.

    A metric gets a curve if it has at least two values in every run. Otherwise the ranking shows its final values.
    With `pooled_first`, the distance to the pooled data is the first curve.
    """
    figures = {}
    ranking = _ranking_column(results)
    if ranking is not None and by is not None:
        figures[_QUALITIES[ranking]] = FigureSection(kind="dots", x=by, y=[ranking])

    curves = [result["curve"] for result in results]
    own = [name for name in curves[0] if name not in (*CURVE_COLUMNS, "seconds")]
    first = [POOLED] if pooled_first else []
    for name in dict.fromkeys((*first, *_CURVES, *own)):
        has_curves = all(sum(value is not None for value in curve.get(name, ())) > 1 for curve in curves)
        if has_curves and (only_games or name not in _OF_THE_GAME):
            scale: Literal["log", "linear"] = "log" if name in _LOGARITHMIC else "linear"
            figures[readable(name)] = FigureSection(kind="curves", x=x, y=[name], by=by, y_scale=scale)
    return figures
