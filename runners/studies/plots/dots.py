"""Figures of kinds `dots` and `scatter`, which show every trial as a marker."""

from typing import Any

import numpy as np
import pandas as pd

from ..columns.clock_columns import RATES
from ..columns.column_checks import require_numbers
from ..columns.declarations import is_prediction
from .axes import show_units
from .chart import Chart
from .marks import SINGLE_TRIALS, draw_alone, draw_dots
from .means import mean_of
from .values import values_of

_CLOSE = 0.05
"""The relative half-width of the shaded band around the diagonal of a scatter plot."""

_LARGE: dict[str, Any] = {"s": 52, "edgecolor": "black", "linewidth": 0.6, "zorder": 4}


def plot_scatter(chart: Chart) -> str | None:
    """Draws the measured `y` of every trial against the predicted `x`, with the diagonal and a band of ±5 %."""
    section, panel = chart.section, chart.panel
    require_numbers(chart.study.table, [section.x])
    values, _ = values_of(chart)
    is_log = section._log_x or section._log_y
    if is_log:  # The diagonal needs the same sign on both axes.
        _keep_magnitudes(chart, values, ["x", "y"])
    shown = values.dropna(subset=["x", "y"])
    if shown.empty:
        return None
    draw_dots(chart, shown, s=40, alpha=0.75, zorder=3)
    chart.name_lines(shown["line"], linestyle="none")
    low, high = shown[["x", "y"]].min(axis=None), shown[["x", "y"]].max(axis=None)
    margin = 0.06 * (high - low or abs(high)) or 1.0
    ends = (low / 1.3, high * 1.3) if is_log else (low - margin, high + margin)
    grid = np.linspace(*ends, 60)
    (diagonal,) = panel.plot(ends, ends, color="black", linewidth=0.8, zorder=2)
    band = panel.fill_between(grid, grid * (1 - _CLOSE), grid * (1 + _CLOSE), color="0.75", alpha=0.5, linewidth=0)
    panel.set(xbound=ends, ybound=ends, aspect="equal", autoscale_on=False)  # keeps inverted axes
    chart.figure.set_layout_engine("compressed")  # Otherwise the fixed aspect pushes the legend off the figure.
    if is_prediction(section.x) and not any(y in section.labels or is_prediction(y) for y in section.y):
        panel.set_ylabel(f"measured {panel.get_ylabel()}")
    chart.entries += [(diagonal, "as predicted"), (band, "±5 %")]
    return "every trial, beside the diagonal and a band of ±5 %"


def plot_dots(chart: Chart) -> str | None:
    """Draws the columns `y` of every trial against the column `x`, and the means as larger markers.

    If `x` is a varied key, a mean is taken over the trials of a series that have the same value of `x`. If `x` is a
    metric, both coordinates are averaged over the seeds of a setting. No mean is drawn where a trial lacks a value,
    because it would be biased.
    """
    section = chart.section
    values, is_categorical = values_of(chart)
    if section._log_x and not is_categorical:
        _keep_magnitudes(chart, values, ["x"])
    if section._log_y:
        _keep_magnitudes(chart, values, ["y"])
    shown = values.dropna(subset=["x", "y"])
    if shown.empty:
        return None
    groups = values.groupby(["line", "name" if chart.is_varied or is_categorical else "point"], sort=False)
    means = groups[["y", "alone"]].agg(mean_of, log=section._log_y)
    means["x"] = groups["x"].agg(mean_of, log=section._log_x and not is_categorical)
    is_averaged = (means.x.notna() & means.y.notna() & (groups.size() > 1)).any()
    means = means.reset_index()
    if is_averaged:
        draw_dots(chart, shown, **SINGLE_TRIALS)
        chart.notes.append(f"small markers: trials; large markers: {'geometric ' * section._log_y}means")
    draw_dots(chart, means if is_averaged else shown, **_LARGE)
    chart.name_lines(shown["line"], linestyle="none", markeredgecolor="black", markeredgewidth=0.6)
    draw_alone(chart, means, joined=False)
    show_units(chart.panel, section, None if chart.is_varied else section.x)
    if missing := len(values) - len(shown):
        count = f"{missing} of {len(values)} values {'is' if missing == 1 else 'are'} missing"
        chart.notes.append(f"{count}; no mean is drawn there" if is_averaged else count)
    return "every trial"


def _keep_magnitudes(chart: Chart, values: pd.DataFrame, names: list[str]) -> None:
    """Adapts the columns `x` or `y` of a frame to a logarithmic axis, by replacing what it cannot show with NaN.

    If all values are negative, they are negated, and the label says so. For rates, the ticks restore the sign and the
    direction instead.
    """
    if values[names].max(axis=None) < 0:
        values[names] *= -1
        axes = {"x": (chart.panel.xaxis, chart.section.x), "y": (chart.panel.yaxis, chart.columns[0])}
        for axis, column in (axes[name] for name in names):
            if column in RATES:
                axis.set_major_formatter("−{x:g}")
                axis.set_inverted(True)
            else:
                axis.set_label_text(f"−{axis.get_label_text()}")
    values[names] = values[names].where(values[names] > 0)
