"""Figures of kind `curves`: the mean of a metric over time."""

from collections.abc import Sequence
from functools import reduce
from typing import Any, get_args

import numpy as np
import pandas as pd
import pyarrow as pa
from matplotlib.collections import LineCollection
from matplotlib.lines import Line2D
from numpy.typing import NDArray

from ....topology.graph import first_names
from ...answers.pictures import LINE_STYLES, curve_style
from ...engines.clocks import Axis, mixed_clocks_note
from ..columns.clock_columns import clocks_of, require_axis
from ..columns.column_checks import require_columns, require_numbers
from ..columns.curves import PREDICTED_CURVES, SCORE_CURVES, TRAINING_TIME, Curve, trial_curves
from ..definition.study_file import StudyError
from ..rows import Rows
from .axes import show_units
from .chart import LONGEST, MOST_SERIES, Chart, with_run_names
from .marks import SINGLE_TRIALS, draw_alone, draw_intervals, draw_lines
from .means import describe_means, mean_of, means_of

_GRID = 240
"""The number of grid points at which curves are interpolated before they are averaged."""

_MOST_HIDDEN = 5
"""The largest number of hidden series that a note names."""

_PREDICTED: dict[str, Any] = {"linewidth": 0.9, "color": "black", "linestyle": (0, (3, 2))}

_INTERPOLATED = "lines without markers are interpolated, because their trials were measured at different positions"


def plot_curves(chart: Chart) -> str | None:
    """Draws the mean over seeds of the curve `y` against `x`; see `draw_curves`."""
    section, panel, table = chart.section, chart.panel, chart.study.curves
    if table is None:
        return None
    y, log = section.y[0], section._log_y
    clocks = clocks_of(chart.trials)
    x = require_axis(section.x or None, clocks)
    is_clock = x in get_args(Axis) and x not in section.labels
    panel.set(xlabel=next(iter(clocks)).label(x) if is_clock else chart.labels.axis(x), ylabel=chart.labels.axis(y))
    bands = PREDICTED_CURVES if PREDICTED_CURVES[0] in section.y[1:] else ()
    measured, predicted = _curves(chart, table, x, bands)

    trials = _trials_with_curves(chart, measured)
    if not trials:
        return None
    curves = {line: [measured[row["trial"]] for row in rows] for line, rows in trials.items()}
    grids = {line: common_grid(own, log=section._log_x) for line, own in curves.items()}
    values = pd.concat(_values(chart, line, rows, curves[line], grids[line]) for line, rows in trials.items())
    same_grid = len(set(map(tuple, grids.values()))) == 1
    means, note = means_of(values, y, log=log, comparable=same_grid)
    with_band = [line for line, rows in trials.items() if all(row["trial"] in predicted for row in rows)]
    if with_band:
        note = "shaded: the prediction ± 2 standard deviations of a single run"
    else:
        draw_intervals(chart, means, band=True)
        for line in means["line"][means.shows_seeds].unique():
            _draw_seeds(chart, curves[line], chart.styles[line]["color"])
        if means.shows_seeds.any():
            note = "; ".join(filter(None, [note, "faint lines and markers: single seeds"]))
    chart.notes.insert(0, note)

    for line, grid in grids.items():
        style = chart.styles[line]
        style["markevery"] = curve_style(line, len(grid))["markevery"]
        if len(grid) == 1:
            style.update(linestyle="none", markersize=8, zorder=3)
        elif not all(np.isin(grid, curve.x).all() for curve in curves[line]):
            turn = line + line // (MOST_SERIES // 2)  # A colour that is used again gets another line style.
            style.update(marker="none", linestyle="-" if with_band else LINE_STYLES[turn % len(LINE_STYLES)])
            chart.notes.append(_INTERPOLATED)
        draw_lines(chart, means[means["line"] == line])
        if line in with_band:
            _draw_prediction(chart, line, [predicted[row["trial"]] for row in trials[line]], grid)
    if with_band:
        chart.entries.append((Line2D([], [], **_PREDICTED), "predicted"))
    elif bands:
        chart.notes.append("these trials have no predicted band")
    if x == "moves" and mixed_clocks_note(clocks):
        chart.notes.append("the runs share no clock: moves measure work, and do not show which run is faster")
    draw_alone(chart, means, joined=True)
    show_units(panel, section, x)
    return describe_means(max(map(len, trials.values())), log=log)


def _curves(chart: Chart, table: pa.Table, x: str, bands: Sequence[str]) -> tuple[dict[int, Curve], dict[int, Curve]]:
    """Returns the measured and the predicted curves, by trial."""
    y, log_x, log_y = chart.section.y[0], chart.section._log_x, chart.section._log_y
    if x == "seconds" and {row["trial"] for row in chart.trials} - trial_curves(table, "time", [x]).keys():
        raise StudyError(
            "the axis is wall-clock time, which only compared runs outside virtual time have; use simulated_time, "
            "moves or bytes"
        )
    require_columns(table.column_names, (x, y, *bands), "curves.parquet")
    require_numbers(table, (x, y))
    predicted = trial_curves(table, x, bands, log_x=log_x, log_y=log_y) if bands else {}
    if x == "simulated_time" and TRAINING_TIME in table.column_names:
        table = _with_training(chart, table)
    return trial_curves(table, x, [y], log_x=log_x, log_y=log_y), predicted


def _trials_with_curves(chart: Chart, measured: dict[int, Curve]) -> dict[int, Rows]:
    """Returns the trials that are averaged into each line. A note names the series that have none."""
    lines = {}
    hidden = []
    for line, (name, rows) in enumerate(chart.series):
        if trials := [row for row in rows if row["trial"] in measured]:
            # A single point would shrink the range that all trials of its series cover to nothing.
            lines[line] = [row for row in trials if len(measured[row["trial"]].x) > 1] or trials
        else:
            hidden.append(name[:LONGEST])
    if hidden:
        chart.notes.append(f"no value fits these axes: {first_names(hidden, _MOST_HIDDEN)}")
    return lines


def _values(chart: Chart, line: int, trials: Rows, curves: Sequence[Curve], grid: NDArray[np.float64]) -> pd.DataFrame:
    """Returns the curves of a line's trials on its grid, as a frame for `means_of`."""
    log = chart.section._log_y
    heights = on_grid(curves, grid, log=log).ravel()
    alone = np.array([chart.alone(row, chart.columns[0]) for row in trials], float)
    by_trial = pd.DataFrame({"seed": [row["seed"] for row in trials], "alone": alone})
    values = by_trial.merge(pd.DataFrame({"x": grid}).reset_index(names="step"), how="cross")
    name = f"the line {with_run_names(*chart.series[line])[:LONGEST]}"
    return values.assign(y=np.exp(heights) if log else heights, line=line, sample=line, name=name)


def _draw_prediction(chart: Chart, line: int, curves: Sequence[Curve], grid: NDArray[np.float64]) -> None:
    expected, low, high = mean_band(curves, grid, log=chart.section._log_y)
    chart.panel.plot(grid, expected, **_PREDICTED)
    limits = chart.panel.dataLim.frozen()
    draw_intervals(chart, pd.DataFrame({"line": line, "x": grid, "y": expected, "low": low, "high": high}), band=True)
    chart.panel.dataLim.set(limits)  # A band that nearly reaches 0 would stretch a logarithmic axis.


def common_grid(curves: Sequence[Curve], *, log: bool) -> NDArray[np.float64]:
    """Returns the x positions at which several curves are averaged.

    If all curves have the same positions, these are returned. Otherwise the result is a grid over the range that every
    curve covers. Curves that have one position each are averaged at their mean position.
    """
    if all(np.array_equal(curve.x, curves[0].x) for curve in curves):
        return curves[0].x
    shared: NDArray[np.float64] = reduce(np.intersect1d, (curve.x for curve in curves))
    lengths = [len(curve.x) for curve in curves]
    if 1 < len(shared) == min(lengths) == max(lengths) - 1:  # A logarithmic axis may have hidden a 0.
        return shared
    if all(np.ptp(curve.x) == 0 for curve in curves):
        return np.array([mean_of([curve.x[0] for curve in curves], log=log)])
    start, end = max(curve.x.min() for curve in curves), min(curve.x.max() for curve in curves)
    grid: NDArray[np.float64] = (np.geomspace if log else np.linspace)(start, max(end, start), _GRID)
    return grid


def on_grid(curves: Sequence[Curve], grid: NDArray[np.float64], *, log: bool) -> NDArray[np.float64]:
    """Interpolates the first column of each curve, or with `log` its logarithm, and returns `[curves, len(grid)]`."""
    lines = [(x, np.log(values[0]) if log else values[0]) for x, values in curves]
    # Positions can repeat, as bytes do while nothing is sent, and interpolation would keep only the last value.
    return np.stack([y if np.array_equal(x, grid) else np.interp(grid, x, y) for x, y in lines])


def mean_band(curves: Sequence[Curve], grid: NDArray[np.float64], *, log: bool) -> list[NDArray[np.float64]]:
    """Averages the three columns of curves, a prediction and its lower and upper limit, each to `[len(grid)]`.

    With `log`, the predictions are averaged geometrically. Because a limit may be 0, the limits are then averaged as
    multiples of the prediction.
    """
    middle = on_grid(curves, grid, log=log).mean(axis=0)
    limits = [[Curve(x, values[k : k + 1] / (values[0] if log else 1)) for x, values in curves] for k in (1, 2)]
    low, high = (on_grid(limit, grid, log=False).mean(axis=0) for limit in limits)
    return [np.exp(middle) * factor for factor in (1, low, high)] if log else [middle, low, high]


def _with_training(chart: Chart, curves: pa.Table) -> pa.Table:
    """Adds the training of personal networks to the simulated time of a score, with a note on what the time holds."""
    is_score = chart.section.y[0] in SCORE_CURVES
    timed = trial_curves(curves, "time", [TRAINING_TIME])
    free = [row for row in chart.trials if row.get("personal_models") and row["trial"] not in timed]
    if 0 < len(free) < len(chart.trials):
        chart.notes.append("training takes simulated time in some of these trials, and none in others")
    elif is_score and any(timed[row["trial"]].values.any() for row in chart.trials if row["trial"] in timed):
        chart.notes.append("the time includes the training of personal networks")
    if not is_score:
        return curves
    clock, training = (np.array(curves[name].to_pylist(), float) for name in ("simulated_time", TRAINING_TIME))
    ready = pa.array(clock + np.nan_to_num(training))
    return curves.set_column(curves.column_names.index("simulated_time"), "simulated_time", ready)


def _draw_seeds(chart: Chart, curves: Sequence[Curve], colour: Any) -> None:
    paths = [np.column_stack([curve.x, curve.values[0]]) for curve in curves]
    if all(len(path) == 1 for path in paths):
        chart.panel.scatter(*np.concatenate(paths).T, color=colour, **SINGLE_TRIALS)
    else:
        chart.panel.add_collection(LineCollection(paths, colors=[colour], linewidths=0.6, alpha=0.45, zorder=1.8))
        chart.panel.autoscale_view()
