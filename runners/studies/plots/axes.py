"""The scales, ticks, positions and legend of a panel."""

import math
import textwrap
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import FuncFormatter, MaxNLocator, ScalarFormatter

from ....topology._support.units import Dimension, is_quantity, quantity
from ....topology._support.values.mappings import by_position
from ...answers.pictures import BESIDE, Picture, round_ticks
from ..columns.titles import Titles
from ..columns.units import counts_bytes, unit_of
from ..definition.study_file import FigureSection
from ..rows import Rows
from .labels import Labels, has_unit, value_text

LONGEST = 60
"""The largest number of characters of a value at a tick or in a note."""

POSITION = " x"
"""The key under which `place_trials` adds the horizontal position of a trial to its row."""

_UPRIGHT = 48
"""The number of characters that fit side by side below an axis without being rotated."""

_LEGEND_TITLE = 24
"""The number of characters after which the title of a legend is wrapped."""

_UNITS: dict[Dimension, tuple[str, float]] = {
    "time": ("s", 1.0),
    "bandwidth": ("Mbit/s", 8e-6),
    "size": ("MB", 1e-6),
    "rate": ("1/s", 1.0),
}
"""For each physical dimension, the unit of an axis, and the factor that converts seconds and bytes to it."""


def set_scales(panel: Axes, section: FigureSection) -> None:
    """Gives a panel the axis scales that `section` defines, with ticks at round numbers."""
    panel.set(xscale=section.x_scale, yscale=section.y_scale)
    for axis in (panel.xaxis, panel.yaxis):
        if axis.get_scale() == "log":
            round_ticks(axis)
        else:
            formatter = ScalarFormatter(useOffset=False)
            formatter.set_powerlimits((-4, 5))  # Very small or large values get a common power of ten.
            axis.set_major_locator(MaxNLocator(6, steps=[1, 2, 2.5, 5, 10]))
            axis.set_major_formatter(formatter)


def place_trials(panel: Axes, trials: Rows, section: FigureSection, labels: Labels, *, is_varied: bool) -> bool:
    """Gives each trial its `POSITION`, labels the x-axis, and returns whether the values of `x` are categories.

    The position is None for a missing metric, and for a value that a figure of `lines` draws as a horizontal line.
    """
    values = list(dict.fromkeys(row[section.x] for row in trials if is_varied or row[section.x] is not None))
    is_lines = section.kind == "lines"
    positions, unit = _numbers([value for value in values if value is not None], reads_texts=is_lines)
    is_categorical = len(positions) < len(values) and not (is_lines and len(positions) > 1)
    panel.set_xlabel(labels.axis(section.x, unit))
    if is_categorical:
        positions = dict(by_position(values))
        texts = [value_text(value)[:LONGEST] for value in values]
        slanted: dict[str, Any] = {"rotation": 30, "ha": "right", "rotation_mode": "anchor"}
        is_crowded = max(map(len, texts)) * len(texts) > _UPRIGHT
        panel.set_xticks(range(len(texts)), texts, **(slanted if is_crowded else {}))
        panel.set(xlim=(-0.5, len(texts) - 0.5), xlabel=labels.setting(section.x, trials))
        panel.grid(axis="x", visible=False)
    for row in trials:
        row[POSITION] = positions.get(row[section.x])
    return is_categorical


def offset_of(number: int, count: int) -> float:
    """Returns the horizontal offset of one of `count` series, so that they do not overlap within a category.

    >>> [offset_of(number, 2) for number in range(2)], offset_of(0, 1)
    ([-0.075, 0.075], 0.0)
    """
    return (number - (count - 1) / 2) * min(0.15, 0.7 / count)


def show_units(panel: Axes, section: FigureSection, x: str | None) -> None:
    """Writes the ticks and labels of a finished panel in per cent or in multiples of bytes, where these apply.

    The plotted values stay as they are stored. An axis with the user's own label is left alone, because that label may
    name a unit, and so is a logarithmic axis of other values than bytes. `x` is the metric on the horizontal axis, or
    None for a varied key.
    """
    for axis, columns in ((panel.xaxis, [x] if x else []), (panel.yaxis, section.y)):
        has_fixed_unit = axis.get_scale() != "linear" and not all(map(counts_bytes, columns))
        if has_fixed_unit or section.labels.keys() & columns:
            continue
        units = {unit_of(column, axis.get_data_interval()) for column in columns}
        if len(units) == 1 and (unit := units.pop()) is not None:
            axis.set_major_formatter(FuncFormatter(partial(_tick, unit.size)))
            heading, _ = Labels({}, Titles(size="traffic")).shared(columns)
            axis.set_label_text(unit.title(heading))


def add_legend(panel: Axes, entries: Sequence[tuple[Any, str]], title: str) -> None:
    """Adds a legend of (handle, text) entries beside the axes, where it hides no data.

    On the caller's own axes, the legend has the caller's style, and `ax.legend()` finds its entries again.
    """
    if not entries:
        return
    handles, texts = zip(*entries, strict=True)
    title = textwrap.fill(title[: 2 * LONGEST], _LEGEND_TITLE)
    if isinstance(panel.figure, Picture):
        panel.legend(handles, texts, title=title, title_fontsize=8, alignment="left", **BESIDE)
        return
    for handle, text in entries:
        handle.set_label(text)
        if isinstance(handle, Line2D) and handle.axes is None:
            panel.add_line(handle)
    panel.legend(handles, texts, title=title)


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


def _tick(size: float, value: float, _: int | None) -> str:
    return f"{round(value / size, 9):z.9g}".replace("-", "−")
