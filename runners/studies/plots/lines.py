"""Figures of kind `lines`: means over seeds against a setting, with confidence intervals."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Any

import numpy as np
from matplotlib.lines import Line2D

from ...answers.pictures import LINE_STYLES, series_style
from ..columns.declarations import is_prediction, predicted_column
from ..definition.study_file import FigureSection
from ..results import objective_of
from ..rows import Rows, rows_by
from .axes import POSITION, offset_of, place_trials, show_units
from .chart import Chart
from .labels import value_text
from .means import SINGLE_TRIALS, Sample, describe_means, draw_intervals, mean_of, means_of


def plot_lines(chart: Chart) -> str | None:
    """Draws the means over seeds of the columns `y` against the column `x`, with the intervals of `means_of`.

    The reference of paired intervals is circled. It is the best point if `y` is the study's objective. Two or three
    seeds are drawn as small markers instead of an interval. A prediction beside another column has neither.

    A setting is left out if one of its trials has no value. Non-numeric values of `x` are placed side by side as
    categories. If `x` also has several numeric values, each other value is drawn as a horizontal line.
    """
    section, panel, log = chart.section, chart.panel, chart.section._log_y
    is_varied = section.x in chart.study.varied
    joined = not place_trials(panel, chart.trials, section, chart.labels, is_varied=is_varied)
    y_title, names = chart.labels.shared(section.y)
    points: dict[tuple[int, float], Rows] = {}
    for series, (_, rows) in enumerate(chart.series):
        points |= {(series, x): trials for (x,), trials in rows_by(rows, POSITION).items() if x is not None}

    complete = []
    notes = {}
    for column, y in enumerate(section.y):
        complete.append({at: one for at, one in points.items() if np.isfinite(mean_of(_values(one, y), log=log))})
        if note := _draw_column(chart, complete[-1], column, joined=joined):
            notes[names[column]] = note
    if not any(complete):
        return None
    if len(set(notes.values())) == 1:
        chart.notes += set(notes.values())
    else:
        chart.notes += [f"{name}: {note}" for name, note in notes.items()]
    lacking = [len(points) - len(own) for y, own in zip(section.y, complete, strict=True) if not is_prediction(y)]
    if count := sum(lacking):
        chart.notes.append(f"points left out because a trial has no {'positive ' * log}value: {count}")

    if section.by:
        for series in sorted({series for own in complete for series, _ in own}):
            chart.entries.append((Line2D([], [], **_style(section, series, 0, joined)), chart.series[series][0]))
    for column, name in enumerate(names):
        if len(names) > 1 and complete[column]:
            style: dict[str, Any] = _style(section, 0, column, joined) | ({"color": "0.3"} if section.by else {})
            chart.entries.append((Line2D([], [], **style), name))
    _draw_levels(chart, names)
    chart.draw_alone(joined=joined)
    panel.set_ylabel(str(y_title))
    show_units(panel, section, None if is_varied else section.x)
    return describe_means(max(map(len, points.values())), log=log)


def _draw_column(chart: Chart, points: dict[tuple[int, float], Rows], column: int, *, joined: bool) -> str:
    """Draws one column of `y`, given the trials of each series and position. Returns a note on its spread."""
    section, panel = chart.section, chart.panel
    y = section.y[column]
    samples = [_sample(trials, y, log=section._log_y) for trials in points.values()]
    best = None
    if samples and (objective := objective_of(chart.study)) and objective.column == y:
        best = int((np.argmax if objective.maximise else np.argmin)([one.values.mean() for one in samples]))
    means, note = means_of(samples, y, log=section._log_y, reference=best)
    has_spread = column == 0 or not is_prediction(y)
    is_paired = any(mean.is_reference for mean in means)

    places = list(points)
    for series in sorted({series for series, _ in places}):
        own = sorted((k for k, place in enumerate(places) if place[0] == series), key=places.__getitem__)
        x = np.array([places[k][1] for k in own], float)
        if not joined:
            x += offset_of(series * len(section.y) + column, len(chart.series) * len(section.y))
        mean, low, high, is_reference = np.array([means[k] for k in own], float).T
        style = _style(section, series, column, joined and len(x) > 1)
        panel.plot(x, mean, **style)
        chart.alone.append((style["color"], x, [chart.alone_mean(points[places[k]], y) for k in own]))
        if not has_spread:
            continue
        few = [(at, points[places[k]]) for at, k in zip(x, own, strict=True) if samples[k].shows_seeds]
        if few:
            seeds = np.transpose([(at, row[y]) for at, trials in few for row in trials])
            panel.scatter(*seeds, color=style["color"], **SINGLE_TRIALS)
        draw_intervals(panel, x, mean, low, high, style["color"], band=joined and not is_paired and not few)
        for k in np.flatnonzero(is_reference):
            panel.scatter(x[k], mean[k], s=110, facecolor="none", edgecolor="black", linewidth=0.8, zorder=4)
    if any(sample.shows_seeds for sample in samples):
        note = "; ".join(filter(None, [note, "small markers: single seeds"]))
    return note if has_spread else ""


def _draw_levels(chart: Chart, names: Sequence[str]) -> None:
    """Draws a horizontal line for each value of `x` without a position. Lines of equal height are one grey line."""
    section = chart.section
    levels = defaultdict(list)
    for series, (label, rows) in enumerate(chart.series):
        unplaced = rows_by([row for row in rows if row[POSITION] is None], section.x)
        for number, ((value,), trials) in enumerate(unplaced.items()):
            for column, y in enumerate(section.y):
                height = mean_of(_values(trials, y), log=section._log_y)
                if np.isfinite(height) and not _accompanies(section, column):
                    details = ", ".join(filter(None, [section.by and label, names[column] if names[1:] else ""]))
                    text = f"{value_text(value)} ({details})" if details else value_text(value)
                    levels[height].append((text, _style(section, series, column, True)["color"], number))
    for height, lines in levels.items():
        texts, colours, numbers = zip(*lines, strict=True)
        colour = colours[0] if len(lines) == 1 else "0.3"
        line = chart.panel.axhline(height, color=colour, linestyle=(0, (1, 1.5, *(4, 1.5) * numbers[0])), linewidth=1.2)
        chart.entries.append((line, ",\n".join(texts)))


def _values(trials: Rows, y: str) -> list[Any]:
    return [row[y] for row in trials]


def _sample(trials: Rows, y: str, *, log: bool) -> Sample:
    values = np.array(_values(trials, y), float)
    return Sample(_values(trials, "seed"), np.log(values) if log else values, "the circled point")


def _style(section: FigureSection, series: int, column: int, joined: bool) -> dict[str, Any]:
    """Returns the Matplotlib style of one column of `y` in one series.

    The colour and the marker identify the series, or the column if there is no `by`. The line style and the marker
    fill identify the column. A prediction has no markers if its points are joined by a line.
    """
    if joined and _accompanies(section, column):
        measured = section.y.index(str(predicted_column(section.y[column])))
        return series_style(measured) | {"linestyle": "--", "marker": "none"}
    style = series_style(series if section.by else column) | {"markersize": 4.5, "linestyle": "none"}
    predicted = column > 0 and is_prediction(section.y[column])
    if joined:
        style["linestyle"] = LINE_STYLES[column % len(LINE_STYLES)] if section.by or predicted else "-"
    if joined and predicted:
        style["marker"] = "none"
    elif section.by:
        style["fillstyle"] = ("full", "none", "left", "top")[column % 4]
    return style


def _accompanies(section: FigureSection, column: int) -> bool:
    """Returns whether a column is one of several predictions, and is drawn in the colour of its measured column."""
    has_several = sum(map(is_prediction, section.y)) > 1
    return has_several and not section.by and predicted_column(section.y[column]) in section.y
