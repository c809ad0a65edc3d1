"""The scales, ticks and legend of a panel."""

import textwrap
from collections.abc import Sequence
from functools import partial
from typing import Any

from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import FuncFormatter, MaxNLocator, ScalarFormatter

from ...answers.pictures import BESIDE, Picture, round_ticks
from ..columns.titles import Titles
from ..columns.units import counts_bytes, unit_of
from ..definition.study_file import FigureSection
from .labels import Labels

_LEGEND_TITLE = 24
"""The number of characters after which the title of a legend is wrapped."""


def set_scales(panel: Axes, section: FigureSection) -> None:
    """Gives a panel the axis scales that `section` defines, with ticks at round numbers."""
    panel.set(xscale=section.x_scale, yscale=section.y_scale)
    for axis in (panel.xaxis, panel.yaxis):
        if axis.get_scale() == "log":
            round_ticks(axis)
        else:
            formatter = ScalarFormatter(useOffset=False)
            formatter.set_powerlimits((-4, 5))  # Very small or large values get a common power of ten.
            is_time = section.kind == "curves" and axis is panel.xaxis  # Rounds have no halves.
            axis.set_major_locator(MaxNLocator(6, steps=[1, 2, 2.5, 5, 10], integer=is_time))
            axis.set_major_formatter(formatter)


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
    handles, texts = zip(*entries, strict=True)
    title = textwrap.fill(title[: 5 * _LEGEND_TITLE], _LEGEND_TITLE)
    if isinstance(panel.figure, Picture):
        panel.legend(handles, texts, title=title, title_fontsize=8, alignment="left", **BESIDE)
        return
    for handle, text in entries:
        handle.set_label(text)
        if isinstance(handle, Line2D) and handle.axes is None:
            panel.add_line(handle)
    panel.legend(handles, texts, title=title)


def _tick(size: float, value: float, _: int | None) -> str:
    return f"{round(value / size, 9):z.9g}".replace("-", "−")
