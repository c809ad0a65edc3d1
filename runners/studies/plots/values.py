"""The frame of the values that a figure of a study's table shows."""

import math
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import pandas as pd

from ....topology._support.units import Dimension, is_quantity, quantity
from ....topology._support.values.mappings import by_position
from .chart import LONGEST, Chart
from .labels import has_unit, value_text

_UPRIGHT = 48
"""The number of characters that fit side by side below an axis without being rotated."""

_UNITS: dict[Dimension, tuple[str, float]] = {
    "time": ("s", 1.0),
    "bandwidth": ("Mbit/s", 8e-6),
    "size": ("MB", 1e-6),
    "rate": ("1/s", 1.0),
}
"""For each physical dimension, the unit of an axis, and the factor that converts seconds and bytes to it."""


def values_of(chart: Chart) -> tuple[pd.DataFrame, bool]:
    """Labels the axes, and returns the values to draw, and whether the horizontal axis has categories.

    The frame has a row for each trial and each column of `y`, with these columns:

    - `line`: the index in `Chart.styles`, which stands for the `series` and the `column`, both by number;
    - `point` and `seed`: those of the trial;
    - `x`: the horizontal position, which is NaN if the value has none, and `name`: the value as text;
    - `y`: the value, and `alone`: that of training alone.
    """
    section = chart.section
    positions, is_categorical = _positions(chart)
    chart.panel.set_ylabel(str(chart.heading))
    rows = [
        {
            "series": series,
            "column": column,
            "point": row["point"],
            "seed": row["seed"],
            "name": value_text(row[section.x]),
            "x": positions.get(row[section.x]),
            "y": row[y],
            "alone": chart.alone(row, y),
        }
        for series, (_, trials) in enumerate(chart.series)
        for column, y in enumerate(chart.columns)
        for row in trials
    ]
    values = pd.DataFrame(rows).astype(dict.fromkeys(["x", "y", "alone"], float))
    values["line"] = values["series"] * len(chart.columns) + values["column"]
    if is_categorical:  # The lines of a category stand side by side.
        place, count = values["line"], len(chart.styles)
        if section.by == section.x:
            place, count = values["column"], len(chart.columns)
        values["x"] += (place - (count - 1) / 2) * min(0.15, 0.7 / count)
    return values, is_categorical


def _positions(chart: Chart) -> tuple[dict[Any, float], bool]:
    """Labels the horizontal axis, and returns the position of each value of `x`, and whether they are categories.

    A missing metric has no position, and neither has a value that a figure of `lines` draws as a horizontal line.
    """
    x, panel = chart.section.x, chart.panel
    values = list(dict.fromkeys(row[x] for row in chart.trials if chart.is_varied or row[x] is not None))
    is_lines = chart.section.kind == "lines"
    positions, unit = _numbers([value for value in values if value is not None], reads_texts=is_lines)
    if len(positions) == len(values) or (is_lines and len(positions) > 1):
        panel.set_xlabel(chart.labels.axis(x, unit))
        return positions, False
    texts = [value_text(value)[:LONGEST] for value in values]
    panel.set_xticks(range(len(texts)), texts)
    if max(map(len, texts)) * len(texts) > _UPRIGHT:
        panel.tick_params("x", labelrotation=30, labelrotation_mode="xtick")
    panel.set(xlim=(-0.5, len(texts) - 0.5), xlabel=chart.labels.setting(x, chart.trials))
    panel.grid(axis="x", visible=False)
    return dict(by_position(values)), True


def _numbers(values: Sequence[Any], *, reads_texts: bool) -> tuple[dict[Any, float], str]:
    """Returns the number for each value that has one, and their unit if all are quantities of one dimension.

    >>> _numbers(["1 s", "10 ms"], reads_texts=False), _numbers(["10", "all", "inf"], reads_texts=True)
    (({'1 s': 1.0, '10 ms': 0.01}, 's'), ({'10': 10.0}, ''))
    """
    if all(map(is_quantity, values)) and any(map(has_unit, values)):
        for dimension, (unit, factor) in _UNITS.items():
            with suppress(ValueError):
                return {value: factor * quantity(value, dimension, "x") for value in values}, unit
    numbers = {}
    for value in values:
        with suppress(ValueError):
            if (reads_texts or not isinstance(value, str)) and math.isfinite(float(value)):
                numbers[value] = float(value)
    return numbers, ""
