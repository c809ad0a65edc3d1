"""Figures of kinds `dots` and `scatter`, which show every trial as a marker."""

from itertools import product
from typing import Any

import numpy as np
from matplotlib.axis import Axis
from matplotlib.lines import Line2D
from matplotlib.ticker import FuncFormatter
from numpy.typing import NDArray

from ...answers.pictures import series_style
from ..columns.clock_columns import RATES
from ..columns.column_checks import require_numbers
from ..columns.declarations import is_prediction
from ..rows import Rows, rows_by
from .axes import POSITION, offset_of, place_trials, show_units
from .chart import Chart, with_run_names
from .means import SINGLE_TRIALS, mean_of

_CLOSE = 0.05
"""The relative half-width of the shaded band around the diagonal of a scatter plot."""

_LARGE: dict[str, Any] = {"s": 52, "edgecolor": "black", "linewidth": 0.6, "zorder": 4}

_Groups = list[tuple[Rows, NDArray[np.float64]]]
"""For each mean, its trials and their (x, y) positions, `[trials, 2]`, which are NaN if they cannot be shown."""


def plot_scatter(chart: Chart) -> str | None:
    """Draws the measured `y` of every trial against the predicted `x`, with the diagonal and a band of ±5 %."""
    section, panel = chart.section, chart.panel
    require_numbers(chart.study.table, [section.x])
    series = _series(chart, fillstyle="none")
    if not series:
        return None
    for style, _, groups in series:  # Open markers stay visible where they overlap.
        look = {"marker": style["marker"], "edgecolor": style["color"], "facecolor": "none"}
        x, y = _shown(groups).T
        panel.scatter(x, y, s=36, linewidth=1.1, zorder=3, **look)
    values = np.concatenate([_shown(groups) for _, _, groups in series])
    if section._log_x or section._log_y:
        low, high = float(values.min()) / 1.3, float(values.max()) * 1.3
    else:
        margin = 0.06 * float(np.ptp(values)) or 0.06 * float(np.abs(values).max()) or 1.0
        low, high = float(values.min()) - margin, float(values.max()) + margin
    grid = np.linspace(low, high, 60)
    (diagonal,) = panel.plot([low, high], [low, high], color="black", linewidth=0.8, zorder=2)
    band = panel.fill_between(grid, grid * (1 - _CLOSE), grid * (1 + _CLOSE), color="0.75", alpha=0.5, linewidth=0)
    panel.set(xbound=(low, high), ybound=(low, high), aspect="equal", autoscale_on=False)  # keeps inverted axes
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
    section, panel = chart.section, chart.panel
    series = _series(chart, markeredgecolor="black", markeredgewidth=0.6)
    if not series:
        return None
    everything = [points for _, _, groups in series for _, points in groups]
    averaged = any(len(points) > 1 and np.isfinite(points).all() for points in everything)
    for style, column, groups in series:
        x, y = _shown(groups).T
        panel.scatter(x, y, **style, **(SINGLE_TRIALS if averaged else _LARGE))
        across = [mean_of(points[:, 0], log=section._log_x) for _, points in groups]
        means = np.column_stack([across, [mean_of(points[:, 1], log=section._log_y) for _, points in groups]])
        if averaged:
            x, y = means[np.isfinite(means).all(axis=1)].T
            panel.scatter(x, y, **style, **_LARGE)
        chart.alone.append((style["color"], across, [chart.alone_mean(trials, column) for trials, _ in groups]))
    chart.draw_alone(joined=False)
    show_units(panel, section, None if section.x in chart.study.varied else section.x)
    if averaged:
        chart.notes.append(f"small markers: trials; large markers: {'geometric ' * section._log_y}means")
    total = sum(map(len, everything))
    if missing := total - sum(len(_shown(groups)) for _, _, groups in series):
        count = f"{missing} of {total} values {'is' if missing == 1 else 'are'} missing"
        chart.notes.append(f"{count}; no mean is drawn there" if averaged else count)
    return "every trial"


def _series(chart: Chart, **look: Any) -> list[tuple[dict[str, Any], str, _Groups]]:
    """Labels the axes, and returns the style, the column and the groups for each value of `by` and each column of `y`.

    The legend gets markers with this `look`. The result is empty if no trial can be shown.
    """
    section, panel = chart.section, chart.panel
    is_varied = section.x in chart.study.varied
    is_categorical = place_trials(panel, chart.trials, section, chart.labels, is_varied=is_varied)
    y_title, names = chart.labels.shared(section.y)
    panel.set_ylabel(str(y_title))
    logs = [section._log_x, section._log_y]
    columns = [[POSITION], section.y]
    if section.kind == "scatter":  # The diagonal needs the same sign on both axes.
        logs = [any(logs)] * 2
        columns = [[POSITION, *section.y]] * 2
    signs = [-1 if log and _all_negative(chart.trials, own) else 1 for log, own in zip(logs, columns, strict=True)]
    for axis, column, sign in zip((panel.xaxis, panel.yaxis), (section.x, section.y[0]), signs, strict=True):
        if sign < 0:
            _label_negated(axis, column)

    series = []
    for k, ((label, rows), (y, name)) in enumerate(product(chart.series, zip(section.y, names, strict=True))):
        groups: _Groups = []
        for trials in rows_by(rows, POSITION if is_varied or is_categorical else "point").values():
            points = np.array([(row[POSITION], row[y]) for row in trials], float) * signs
            points[((points <= 0) & logs).any(axis=1)] = np.nan
            if is_categorical and section.by != section.x:
                points[:, 0] += offset_of(k, len(chart.series) * len(names))
            groups.append((trials, points))
        series.append((series_style(k), y, groups))
        text = ", ".join(filter(None, [section.by and with_run_names(label, rows), name if names[1:] else ""]))
        if text and len(_shown(groups)):
            chart.entries.append((Line2D([], [], linestyle="none", **series_style(k), **look), text))
    return series if any(len(_shown(groups)) for _, _, groups in series) else []


def _shown(groups: _Groups) -> NDArray[np.float64]:
    """Returns the positions of all trials that can be shown, `[trials, 2]`."""
    return np.array([point for _, points in groups for point in points if np.isfinite(point).all()]).reshape(-1, 2)


def _all_negative(rows: Rows, names: list[str]) -> bool:
    return max((row[name] for row in rows for name in names if row[name] is not None), default=0) < 0


def _label_negated(axis: Axis, column: str) -> None:
    """Labels a logarithmic axis that shows magnitudes. For rates, the ticks restore the sign and the direction."""
    if column in RATES:
        axis.set_major_formatter(FuncFormatter(_negative_tick))
        axis.set_inverted(True)
    else:
        axis.set_label_text(f"−{axis.get_label_text()}")


def _negative_tick(magnitude: float, _: int | None) -> str:
    return f"−{magnitude:g}"
