"""Draws frames of values with seaborn. The frames have the columns of `values_of`."""

from typing import Any

import numpy as np
import pandas as pd
import seaborn as sns
from matplotlib.lines import Line2D

from .chart import GREY, Chart

SINGLE_TRIALS: dict[str, Any] = {"s": 14, "alpha": 0.5, "linewidth": 0, "zorder": 3}
"""The style of the markers of single trials beside their mean."""

_ALONE_LINE: dict[str, Any] = {"linestyle": (0, (6, 3)), "linewidth": 1.0}
_ALONE_MARKER: dict[str, Any] = {"linestyle": "none", "marker": "_", "markersize": 14, "markeredgewidth": 1.6}


def draw_lines(chart: Chart, means: pd.DataFrame) -> None:
    """Draws each line through its points, in their order, and adds it to the legend."""
    for line, points in means.groupby("line"):
        sns.lineplot(points, x="x", y="y", estimator=None, sort=False, ax=chart.panel, **chart.styles[line])
    chart.name_lines(means["line"])


def draw_dots(chart: Chart, values: pd.DataFrame, **look: Any) -> None:
    """Draws a marker for each row, in the colour and the shape of its line."""
    sns.scatterplot(
        values,
        x="x",
        y="y",
        hue="line",
        style="line",
        palette={line: style["color"] for line, style in enumerate(chart.styles)},
        markers={line: style["marker"] for line, style in enumerate(chart.styles)},
        legend=False,
        ax=chart.panel,
        **look,
    )


def draw_intervals(chart: Chart, means: pd.DataFrame, *, band: bool) -> None:
    """Draws the intervals from `low` to `high` that have a width, as a band for each line or as error bars."""
    for line, points in means.groupby("line"):
        colour = chart.styles[line]["color"]
        wide = points[points.high > points.low]
        if wide.empty:
            continue
        if band and points.x.nunique() > 1:
            chart.panel.fill_between(points.x, points.low, points.high, color=colour, alpha=0.18, linewidth=0)
        else:
            lengths = np.abs([wide.y - wide.low, wide.high - wide.y])
            chart.panel.errorbar(wide.x, wide.y, yerr=lengths, fmt="none", color=colour, capsize=3)


def draw_alone(chart: Chart, means: pd.DataFrame, *, joined: bool) -> None:
    """Draws training alone as lines if the points are `joined`, and else as markers.

    If it has one value in the whole figure, as with paired seeds and one model, it is a single horizontal line.
    """
    if means.alone.isna().all():
        return
    look = _ALONE_LINE
    if np.allclose(means.alone, means.alone.iloc[0]):
        chart.panel.axhline(means.alone.iloc[0], color=GREY, **look)
    else:
        if not joined or means["line"].is_unique:
            look = _ALONE_MARKER
        for line, points in means.groupby("line"):
            own = look if len(points) > 1 else _ALONE_MARKER
            chart.panel.plot(points.x, points.alone, color=chart.styles[line]["color"], **own)
    # A sending function changes the first messages too, so their distance may differ from that of training alone.
    label = "first messages" if "pooled_mean" in chart.columns else "training alone"
    chart.entries.append((Line2D([], [], color=GREY, **look), label))
