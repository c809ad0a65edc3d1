"""Figures of kind `map`: a metric over the plane of two settings."""

from typing import Any

import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from scipy.interpolate import RegularGridInterpolator

from ..columns.column_checks import require_numbers
from ..definition.study_file import FigureSection
from .chart import Chart

_GRID = 300
"""The number of points along each axis at which the prediction is interpolated to draw the contour line."""

_DOTS: dict[str, Any] = {"cmap": "RdYlBu", "s": 60, "edgecolor": "black", "linewidth": 0.4, "zorder": 3}


def plot_map(chart: Chart) -> str | None:
    """Draws a dot for each pair of values of two settings, with a panel for each value of `by`.

    The colour of a dot is the mean of a measured column. A contour line shows where the predicted column has the value
    `level`.
    """
    section, panels = chart.section, list(chart.figure.panels)
    height, measured, predicted = section.y
    require_numbers(chart.study.table, [section.x])
    shown: list[float] = []
    count = 0
    for panel, (label, rows) in zip(panels, chart.series, strict=True):
        values = [[row[name] for name in (section.x, *section.y)] for row in rows]
        trials = pd.DataFrame(values, columns=["x", "y", "measured", "predicted"], dtype=float)
        trials = trials.dropna(subset=["x", "y", "measured"])
        means = trials.groupby(["x", "y"], as_index=False).mean(skipna=False)
        shades = panel.scatter(means.x, means.y, c=means.measured, vmin=0, vmax=2 * section.level, **_DOTS)
        shown += list(means.measured)
        count += len(trials)
        if _draw_level(panel, means.pivot_table("predicted", "x", "y", dropna=False), section):
            chart.notes.append(f"line: {chart.labels.axis(predicted)} = {section.level:g}")
        panel.use_sticky_edges = False  # keeps the outer dots off the axes
        panel.margins(0.06)
        panel.set_title(label if section.by else section.title, fontsize=10, pad=8)
        panel.set(xlabel=chart.labels.axis(section.x), ylabel=chart.labels.axis(height))
    if not shown:
        return None
    extend = ("neither", "min", "max", "both")[(min(shown) < 0) + 2 * (max(shown) > 2 * section.level)]
    chart.panel.figure.colorbar(shades, ax=panels, label=chart.labels.axis(measured), extend=extend)
    if section.by:
        chart.figure.suptitle(section.title)
    if lacking := sum(row[measured] is None for row in chart.trials):
        chart.notes.append(f"trials without a value, which are left out: {lacking}")
    return "each setting coloured by its mean over seeds" if count > len(shown) else "one trial per setting"


def _draw_level(panel: Axes, expected: Any, section: FigureSection) -> bool:
    """Draws the contour line at `section.level` of a frame of predictions by x and y, and returns whether it exists."""
    grid = expected.to_numpy()
    if min(grid.shape) < 2 or not grid.min() < section.level < grid.max():  # also if the grid holds NaN
        return False
    scales = [panel.xaxis.get_transform(), panel.yaxis.get_transform()]
    axes = [scale.transform(values.to_numpy()) for scale, values in zip(scales, expected.axes, strict=True)]
    fine = [np.linspace(axis[0], axis[-1], _GRID) for axis in axes]
    heights = RegularGridInterpolator(axes, grid)(tuple(np.meshgrid(*fine, indexing="ij")))
    drawn = [scale.inverted().transform(axis) for scale, axis in zip(scales, fine, strict=True)]
    panel.contour(*drawn, heights.T, levels=[section.level], colors="black", linewidths=1.6)
    return True
