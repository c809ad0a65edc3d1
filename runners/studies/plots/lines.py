"""Figures of kind `lines`: means over seeds against a setting, with confidence intervals."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D

from ...evaluation.pictures import LINE_STYLES, Panels, Picture, plain_texts, series_style
from ...storage.stored import Stored
from ..columns.declarations import is_prediction
from ..definition.study_file import FigureSection
from ..directory import as_study
from ..ranking.objective import Objective
from ..results import Rows, objective_of, rows_by
from .captions import describe
from .intervals import Sample, intervals_of
from .labels import Labels, value_text
from .layout import add_legend, label_categories, new_panel, offset_of
from .trials import categories_of, describe_means, mean_and_interval, omitted_series, series_of, shown_trials
from .unit_axis import with_numbers


@plain_texts
def draw_lines(found: Stored, section: FigureSection, *, ax: Panels | None = None) -> Picture | None:
    """Draws the means over seeds of the columns `y` against the column `x`, with 95 % intervals.

    If all settings have the same seeds, each interval is computed from the seed-by-seed differences to a reference
    point, which is circled. Otherwise each interval is Student's interval of the mean. A note in the figure states
    which kind of interval is shown. No interval is drawn for a single seed, or for a prediction that is drawn beside
    another column. Intervals end at the limits of a built-in metric, such as 1 for an accuracy.

    A setting is left out if one of its trials has no value. On a logarithmic axis the logarithms are averaged.
    Non-numeric values of `x` are placed side by side as categories. If `x` has both numeric and non-numeric values,
    each non-numeric value is drawn as a horizontal line. The result is None if no trial has values.

    For `found` and `ax` see `draw_figure`.

    Raises:
        StudyError: the table has no such column.
    """
    found = as_study(found)
    trials = shown_trials(found, section, section.x, *section.y)
    rows, unit = with_numbers(trials, section.x)
    rows, baselines = _split_numbers(rows, section.x)
    places, labels = categories_of(rows, section.x), Labels.of(found, section, trials)
    y_title, y_labels = labels.shared(section.y)
    series = series_of(rows, section.by)
    means = [_means([one for _, one in series], section, y, places, objective_of(found)) for y in section.y]
    if not any(line for column in means for line in column.lines):
        return None
    figure, panel = new_panel(section, ax=ax)
    levels: list[Line2D] = []
    for k, (label, _) in enumerate(series):
        for m, (y, column) in enumerate(zip(section.y, means, strict=True)):
            if not column.lines[k]:
                continue
            x, mean, low, high = np.array(column.lines[k], float).T
            shift = offset_of(k * len(means) + m, len(series) * len(means)) if places else 0.0
            style = _style(section, k, m, joined=not places and len(x) > 1)
            panel.plot(x + shift, mean, **style)
            if (high > low).any() and (places or len(x) == 1 or column.reference is not None):
                bars = [mean - low, high - mean]
                panel.errorbar(x + shift, mean, yerr=bars, fmt="none", color=style["color"], capsize=3)
            elif (high > low).any():
                panel.fill_between(x, low, high, color=style["color"], alpha=0.18, linewidth=0)
            if column.reference is not None and column.reference[0] == k:
                _, at, height = column.reference
                panel.scatter(at + shift, height, s=110, facecolor="none", edgecolor="black", linewidth=0.8, zorder=4)
            own = [row for row in baselines if section.by is None or value_text(row[section.by]) == label]
            suffix = [*([label] if section.by else []), *([y_labels[m]] if len(means) > 1 else [])]
            _draw_levels(panel, own, section, y, style["color"], suffix, levels)
    label_categories(panel, places)
    panel.set(xlabel=labels.setting(section.x, rows) if places else labels.axis(section.x, unit), ylabel=y_title)

    entries = []
    for k, (label, _) in enumerate(series if section.by else ()):
        if any(column.lines[k] for column in means):
            entries.append((Line2D([], [], **_style(section, k, 0, joined=not places)), label))
    for m, label in enumerate(y_labels if len(means) > 1 else ()):
        if any(means[m].lines):
            grey = {"color": "0.3"} if section.by else {}
            entries.append((Line2D([], [], **_style(section, 0, m, joined=not places) | grey), label))
    add_legend(panel, entries + [(line, str(line.get_label())) for line in levels], labels.setting(section.by, rows))

    notes = {label: column.note for label, column in zip(y_labels, means, strict=True) if column.note}
    texts = [*notes.values()][:1] if len(set(notes.values())) == 1 else [f"{y}: {note}" for y, note in notes.items()]
    shows = describe_means([sample for column in means for sample in column.samples], section.y_scale == "log")
    describe(
        figure, found, section, shows, [*texts, _omitted_points(series, section), omitted_series(rows, section.by)]
    )
    return figure


def _omitted_points(series: Sequence[tuple[str, Rows]], section: FigureSection) -> str:
    """Returns a note that counts the measured points for which no mean can be drawn."""
    points = [trials for _, rows in series for trials in rows_by(rows, section.x).values()]
    measured, log = [y for y in section.y if not is_prediction(y)], section.y_scale == "log"
    count = sum(_sample(trials, y, log) is None for trials in points for y in measured)
    return f"points left out because a trial has no {'positive ' * log}value: {count}" if count else ""


def _style(section: FigureSection, series: int, column: int, *, joined: bool) -> dict[str, Any]:
    """Returns the Matplotlib style in which one `y` column is drawn for one series of a line plot.

    A series is the group of trials with one value of the column `section.by`. The colour and the marker identify the
    series. If `section.by` is not set, they identify the column. The line style and the marker fill identify the
    column. A prediction has no markers if its points are joined by a line.
    """
    style = series_style(series if section.by else column) | {"markersize": 4.5, "linestyle": "none"}
    predicted = column > 0 and is_prediction(section.y[column])
    if joined:
        style["linestyle"] = LINE_STYLES[column % len(LINE_STYLES)] if section.by or predicted else "-"
    if joined and predicted:
        style["marker"] = "none"
    elif section.by:
        style["fillstyle"] = ("full", "none", "left", "top")[column % 4]
    return style


def _split_numbers(rows: Rows, x: str) -> tuple[Rows, Rows]:
    """Splits the rows of trials into two lists: the rows whose `x` can be read as a number, and all other rows.

    If `x` has fewer than two different numeric values, the first list holds all rows unchanged and the second is empty.
    """
    numeric, others = Rows(), Rows()
    for row in rows:
        try:
            numeric.append(row | {x: float(row[x])})
        except (TypeError, ValueError):
            others.append(row)
    return (numeric, others) if len({row[x] for row in numeric}) > 1 else (rows, [])


class _Means(NamedTuple):
    """The means of one column of a line plot, with their confidence intervals.

    Arguments:
        lines: the points (x, mean, low, high) of each series.
        samples: the trials that are averaged, with one `Sample` for each point.
        note: the description of the intervals. It is empty if there are no intervals.
        reference: the series index, the x position and the mean of the reference point for paired differences. It is
            None if there is no reference point.
    """

    lines: list[list[tuple[float, ...]]]
    samples: list[Sample]
    note: str
    reference: tuple[int, float, float] | None


def _means(
    series: Sequence[Rows], section: FigureSection, y: str, places: dict[Any, int], objective: Objective | None
) -> _Means:
    """Computes the mean of the column `y` and its confidence interval, for each series and each value of `x`.

    A mean is computed only if all of its trials have a value. If `y` is the study's objective, the best mean is the
    reference for the intervals of paired differences.
    """
    log, samples = section.y_scale == "log", dict[tuple[int, float], Sample]()
    for k, rows in enumerate(series):
        for (x,), trials in rows_by(rows, section.x).items():
            if (sample := _sample(trials, y, log)) is not None:
                samples[k, places.get(x, x)] = sample
    best = None
    if samples and objective is not None and objective.column == y:
        best = int((np.argmax if objective.maximise else np.argmin)([one.values.mean() for one in samples.values()]))
    intervals = intervals_of(list(samples.values()), reference=best)
    note = "" if y != section.y[0] and is_prediction(y) else intervals.describe("the circled point")
    reference = None
    lines: list[list[tuple[float, ...]]] = [[] for _ in series]
    for number, ((k, x), sample) in enumerate(samples.items()):
        lines[k].append((x, *mean_and_interval(sample, intervals.halves[number] if note else 0.0, log, y)))
        if note and number == intervals.reference:
            reference = k, x, lines[k][-1][1]
    return _Means([sorted(line) for line in lines], list(samples.values()), note, reference)


def _sample(trials: Rows, y: str, log: bool) -> Sample | None:
    """Returns the trials' values in the column `y`, or the logarithms of these values, as a `Sample`.

    The logarithms are returned if `log` is true. The result is None if a trial lacks a value, or if a logarithm is
    undefined.
    """
    values = [row[y] for row in trials]
    if None in values or (log and min(values) <= 0):
        return None
    return Sample([row["seed"] for row in trials], np.log(values) if log else np.array(values, float))


def _draw_levels(
    panel: Axes, rows: Rows, section: FigureSection, y: str, colour: str, suffix: Sequence[str], levels: list[Line2D]
) -> None:
    """Draws a horizontal line at the mean of `y` for each value of the figure's `x`, and adds the lines to `levels`.

    A mean is drawn only if all of its trials have a value. If a line would have the same height as an earlier line, it
    is not drawn. The earlier line is then labelled with both values, and becomes grey.
    """
    log = section.y_scale == "log"
    for number, ((value,), trials) in enumerate(rows_by(rows, section.x).items()):
        if (sample := _sample(trials, y, log)) is None:
            continue
        height = mean_and_interval(sample, 0.0, log, y)[0]
        label = value_text(value) + (f" ({', '.join(suffix)})" if suffix else "")
        if same := [line for line in levels if np.asarray(line.get_ydata())[0] == height]:
            same[0].set(color="0.3", label=f"{same[0].get_label()},\n{label}")
        else:
            dashes = (0, (1, 1.5, *(4, 1.5) * number))
            levels.append(panel.axhline(height, color=colour, linestyle=dashes, linewidth=1.2, label=label))
