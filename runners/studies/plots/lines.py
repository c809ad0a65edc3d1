"""Figures of kind `lines`: means over seeds against a setting, with confidence intervals."""

from collections import defaultdict

import pandas as pd

from ..columns.declarations import is_prediction
from ..results import objective_of
from .axes import show_units
from .chart import GREY, Chart
from .marks import SINGLE_TRIALS, draw_alone, draw_dots, draw_intervals, draw_lines
from .means import describe_means, mean_of, means_of
from .values import values_of


def plot_lines(chart: Chart) -> str | None:
    """Draws the means over seeds of the columns `y` against the column `x`, with the intervals of `means_of`.

    The reference of paired intervals is circled. It is the best point if `y` is the study's objective. Two or three
    seeds are drawn as small markers instead of an interval. A prediction beside another column has neither.

    A setting is left out if one of its trials has no value. Non-numeric values of `x` are placed side by side as
    categories. If `x` also has several numeric values, each other value is drawn as a horizontal line.
    """
    section, log = chart.section, chart.section._log_y
    values, is_categorical = values_of(chart)
    if log:
        values["y"] = values.y.where(values.y > 0)
    placed = values[values.x > 0] if section._log_x and not is_categorical else values.dropna(subset="x")
    placed = placed.assign(sample=placed.groupby(["line", "x"]).ngroup(), step=0, name="the circled point")
    is_complete = placed.y.notna().groupby(placed["sample"]).transform("all")
    if not is_complete.any():
        return None

    parts = []
    notes = {}
    for column, trials in placed[is_complete].groupby("column"):
        y = chart.columns[column]
        means, note = means_of(trials, y, log=log, objective=objective_of(chart.study))
        parts.append(means)
        if column and is_prediction(y):
            continue
        few = trials[trials["sample"].isin(means["sample"][means.shows_seeds])]
        if len(few):
            draw_dots(chart, few, **SINGLE_TRIALS)
            note = "; ".join(filter(None, [note, "small markers: single seeds"]))
        reference = means[means.is_reference]
        draw_intervals(chart, means, band=not is_categorical and reference.empty and few.empty)
        if len(reference):
            chart.panel.scatter(reference.x, reference.y, s=110, facecolor="none", edgecolor="black", linewidth=0.8)
        if note:
            notes[chart.names[column]] = note
    if len(set(notes.values())) == 1:
        chart.notes += notes.values()
    else:
        chart.notes += [f"{name}: {note}" for name, note in notes.items()]
    measured = [column for column, y in enumerate(chart.columns) if not is_prediction(y)]
    if count := placed["sample"][~is_complete & placed["column"].isin(measured)].nunique():
        chart.notes.append(f"points left out because a trial has no {'positive ' * log}value: {count}")

    means = pd.concat(parts)
    for line, points in means.groupby("line"):
        column = line % len(chart.columns)
        if is_categorical or len(points) == 1:
            chart.styles[line]["linestyle"] = "none"
        elif column and column not in measured:
            chart.styles[line]["marker"] = "none"
    draw_lines(chart, means)
    unplaced = values[values.x.isna()]
    if len(chart.columns) > len(measured) + 1:  # The levels of several predictions would crowd the figure.
        unplaced = unplaced[unplaced["column"].isin([0, *measured])]
    _draw_levels(chart, unplaced)
    draw_alone(chart, means, joined=not is_categorical)
    show_units(chart.panel, section, None if chart.is_varied else section.x)
    return describe_means(placed["sample"].value_counts().max(), log=log)


def _draw_levels(chart: Chart, values: pd.DataFrame) -> None:
    """Draws a horizontal line for each value of `x` without a position. Lines of equal height are one grey line."""
    levels = defaultdict(list)
    for (name, line, series, column), trials in values.groupby(["name", "line", "series", "column"], sort=False):
        details = [chart.series[series][0]] if chart.section.by else []
        if chart.names[1:]:
            details.append(chart.names[column])
        if trials.y.notna().all():
            text = f"{name} ({', '.join(details)})" if details else name
            levels[mean_of(trials.y, log=chart.section._log_y)].append((text, chart.styles[line]["color"], name))
    order = list(values["name"].unique())
    for height, lines in levels.items():
        texts, colours, names = zip(*lines, strict=True)
        dashes = (1, 1.5, *(4, 1.5) * order.index(names[0]))
        handle = chart.panel.axhline(height, color=GREY if colours[1:] else colours[0], dashes=dashes, linewidth=1.2)
        chart.entries.append((handle, ",\n".join(texts)))
