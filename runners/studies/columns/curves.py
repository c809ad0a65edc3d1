"""The curve of a trial: its metrics over time, for the whole run and by player."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ....agents.metrics.declaration import AT_MOST_ONE, FRACTION, NON_NEGATIVE, Declaration
from ....agents.metrics.measures import MEASURES, own_metrics
from ....agents.metrics.recorded import STALENESS
from ...answers.columns import REGRESSION_COLUMNS
from ...answers.wording import CLASS_SHARE_NOTE
from ...convergence.measurement import Measurement
from ...convergence.trace import RECORD_METRICS
from ...runs.record_tables.records import evenly_spaced

CURVE_POINTS = 100
"""The largest number of records in the curve of a trial."""

MOST_PLAYER_ROWS = 2000
"""The limit on records × players in the player curves of a trial. A larger game keeps fewer records."""

type Columns = dict[str, list[Any]]
"""A table, as a list of values for each column."""

type PlayerValues = Callable[[float], Columns]
"""Returns the players' values in the record of a `time`. Columns that are not known at that time are left out."""

STALENESS_CURVES = tuple(metric.name for metric in STALENESS)
"""The curve columns with the mean staleness of the players' messages."""

LARGEST = 1e150
"""The largest magnitude that can be drawn. The squares of larger numbers overflow."""

RECORDED_CURVES = (
    *("time", "messages", "bytes", "nash_gap", "error_rms", "amplitude", "simulated_time", "moves"),
    *("consensus_distance", "pooled_mean", "pooled_worst"),
)
"""The curve columns that are copied from the records of a trial's run."""

MIXED = "mmd_mixed"
"""The curve column with the progress of the source shares, from 0 for a player's own data to 1 at the equilibrium."""

_PREDICTED = (
    Declaration("predicted_error_rms", "predicted distance", limits=NON_NEGATIVE, predicts="error_rms"),
    Declaration("predicted_error_low", "lower limit of the predicted distance", unit="RMS"),
    Declaration("predicted_error_high", "upper limit of the predicted distance", unit="RMS"),
)

PREDICTED_CURVES = tuple(metric.name for metric in _PREDICTED)
"""The three curve columns of the predicted error.

They hold the error that theory expects for the moves that were made, and the limits 2 standard deviations below and
above that error.
"""

_AXES = ("simulated_time", "moves", "bytes", "seconds")
"""The curve columns that can be the horizontal axis of any curve.

Their values are interpolated at the time of each measurement.
"""

BITS_PER_BYTE = Declaration("bits_per_byte", "test loss of single models", unit="bits per byte", limits=NON_NEGATIVE)
BITS_TOGETHER = Declaration(
    "bits_together",
    "test loss of the ensemble",
    unit="bits per byte",
    limits=NON_NEGATIVE,
    short="bits per byte together",
)
_TOTAL_VARIATION = Declaration(
    "total_variation", "class-share error", unit="mean over players", limits=FRACTION, note=CLASS_SHARE_NOTE
)
_ACCURACY = Declaration("accuracy", "accuracy", unit="mean over players", limits=FRACTION, percent=True)
_AUC = Declaration("auc", "AUC", unit="mean over players", limits=FRACTION)
_R2 = Declaration("r2", "R²", unit="mean over players", limits=AT_MOST_ONE)
_RMSE = Declaration("rmse", "RMSE", unit="mean over players", limits=NON_NEGATIVE)

_MEASURED_CURVES: dict[Declaration, Callable[[Measurement], float | None]] = {
    BITS_PER_BYTE: lambda measurement: measurement.bits_per_byte,
    BITS_TOGETHER: lambda measurement: measurement.bits_together,
    _TOTAL_VARIATION: lambda measurement: mean_or_none(measurement.total_variations),
    _ACCURACY: lambda measurement: mean_or_none(measurement.accuracies),
    _AUC: lambda measurement: mean_or_none(measurement._score("auc")),
    _R2: lambda measurement: mean_or_none(measurement._score("r2")),
    _RMSE: lambda measurement: mean_or_none(measurement._score("rmse")),
}
"""The curve columns that are computed from measurements, each with the function that computes it.

The means of player metrics are added separately.
"""

MEASURED_CURVES = tuple(metric.name for metric in (*_MEASURED_CURVES, *MEASURES))
"""The built-in curve columns that have values only at measurements."""

TRAINING_TIME = "personal_training_time"
"""The curve column with the simulated time that personal networks need after a measurement's `simulated_time`."""

_TRAINING = Declaration(TRAINING_TIME, "training time of personal networks", limits=NON_NEGATIVE, clock="duration")

SCORE_CURVES = (_ACCURACY.name, _AUC.name, _R2.name, _RMSE.name, BITS_PER_BYTE.name, BITS_TOGETHER.name)
"""The curve columns that describe personal models if there are any. All other columns describe the generators."""

CURVE_METRICS = (*RECORD_METRICS.values(), *_PREDICTED, *_MEASURED_CURVES, *MEASURES, _TRAINING)
"""The declarations of the metrics that a curve can have."""

CURVE_COLUMNS = (
    "trial",
    *RECORDED_CURVES,
    *STALENESS_CURVES,
    *PREDICTED_CURVES,
    *MEASURED_CURVES,
    TRAINING_TIME,
    MIXED,
)
"""The built-in columns of `curves.parquet`. The file also has a column for each of the user's player metrics."""

BUILT_IN_CURVES = {*CURVE_COLUMNS, "seconds"}.difference(REGRESSION_COLUMNS)
"""The curve columns that never hold a player metric of the user."""


def curve_of(
    records: Mapping[str, Sequence[Any]],
    measurements: Iterable[Measurement],
    known: Mapping[float, Mapping[str, Any]],
    of_players: PlayerValues,
) -> Columns:
    """Returns the curve of a trial, as a list of values over time for each column. Missing values are None.

    The curve has a point for every measurement of the run. It also has points for at most `CURVE_POINTS` of the run's
    records, which are chosen at even intervals.

    Arguments:
        records: the values of all records by column. Wall-clock `seconds` are kept if they are given.
        measurements: the measurements of the run.
        known: further values of the measurements, by their `time`. They replace interpolated values.
        of_players: the values of the players, from which the mean staleness is computed.
    """
    times = records["time"]
    kept = evenly_spaced(len(times), CURVE_POINTS)
    rows = {times[k]: {name: values[k] for name, values in records.items()} for k in kept}
    for time, row in rows.items():
        players = of_players(time)
        row |= {name: mean_or_none(players.get(name, ())) for name in STALENESS_CURVES}
    axes = {name: np.array(records[name], float) for name in _AXES if name in records and len(times)}
    own: dict[str, None] = {}
    for measurement in measurements:
        own |= dict.fromkeys(name for name in own_metrics(measurement.figures) if name not in BUILT_IN_CURVES)
        if measurement.time not in rows:
            places = {name: float(np.interp(measurement.time, times, values)) for name, values in axes.items()}
            axes_there = {name: round(x) if name == "bytes" else x for name, x in places.items() if np.isfinite(x)}
            rows[measurement.time] = {"time": measurement.time, **axes_there}
        row = rows[measurement.time]
        row |= known.get(measurement.time, {})
        row |= {metric.name: read(measurement) for metric, read in _MEASURED_CURVES.items()}
        row |= {name: mean_or_none(measurement.figure(name)) for name in (*(one.name for one in MEASURES), *own)}
    names = (*CURVE_COLUMNS[1:], *(["seconds"] if "seconds" in records else []), *own)
    return {name: [rows[time].get(name) for time in sorted(rows)] for name in names}


def player_curves_of(
    times: Sequence[float], measurements: Sequence[Measurement], of_players: PlayerValues, titles: Mapping[str, str]
) -> Columns | None:
    """Returns the curves of a trial with one row for each time and player, or None if the game is too large.

    The `times` of the records are thinned evenly. If the user has player metrics, all measurements are kept as well.
    `titles` has the site of each node.
    """
    if not measurements or len(measurements[0].players) > MOST_PLAYER_ROWS // 2:
        return None
    names = [titles.get(node, node) for node in map(str, measurements[0].players)]
    own = own_metrics(figures for measurement in measurements for figures in measurement.figures)
    measured = {one.time: {name: one.figure(name) for name in own} for one in measurements if own}
    kept = evenly_spaced(len(times), min(CURVE_POINTS, MOST_PLAYER_ROWS // len(names)))
    curves: Columns = {name: [] for name in ("time", "player", "moves", "error", "regret", *STALENESS_CURVES, *own)}
    for time in sorted({*(times[k] for k in kept), *measured}):
        values = {**of_players(time), **measured.get(time, {}), "time": [time] * len(names), "player": names}
        for name, column in curves.items():
            column.extend(values.get(name, [None] * len(names)))
    return curves


class Curve(NamedTuple):
    """One trial's curve: the positions `x`, `[points]`, and the `values` at these positions, `[columns, points]`."""

    x: NDArray[np.float64]
    values: NDArray[np.float64]


def trial_curves(
    table: pa.Table, x: str, columns: Sequence[str], *, log_x: bool = False, log_y: bool = False
) -> dict[int, Curve]:
    """Returns the curve of each trial, keyed by trial number.

    A point is dropped if it lacks a value, or if the axes cannot show it. A trial is left out if no point remains. The
    result is empty if a column is missing.

    With `log_y`, a point is kept only if its value in the first column is positive. The values are not transformed.
    """
    if not {x, *columns} <= set(table.column_names):
        return {}
    trials = table.column("trial").to_numpy()
    points = np.array([table.column(name).to_pylist() for name in (x, *columns)], float)
    shown = (np.abs(points) <= LARGEST).all(axis=0) & ((points[0] > 0) | (not log_x)) & ((points[1] > 0) | (not log_y))
    if not shown.any():
        return {}
    numbers, starts = np.unique(trials[shown], return_index=True)  # the rows are ordered by trial
    parts = zip(numbers.tolist(), np.split(points[:, shown], starts[1:], axis=1), strict=True)
    return {trial: Curve(part[0], part[1:]) for trial, part in parts}


def measured_columns(columns: Iterable[str]) -> list[str]:
    """Returns those columns of a curve that come from measurements, including the user's player metrics."""
    return [name for name in columns if name in MEASURED_CURVES or name not in (*CURVE_COLUMNS, "seconds")]


def mean_or_none(values: Iterable[float | None]) -> float | None:
    """Returns the mean of the values that are not None, or None if there are none."""
    numbers = [value for value in values if value is not None]
    return float(np.mean(numbers)) if numbers else None
