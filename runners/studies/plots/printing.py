"""Adapts a figure to the width of a column or a page of a paper."""

import textwrap
from itertools import chain

import numpy as np
from matplotlib.axis import Axis
from matplotlib.collections import PathCollection
from matplotlib.legend import Legend
from matplotlib.lines import Line2D
from matplotlib.text import Text

from ...answers.pictures import Picture

COLUMN, PAGE = 3.35, 6.9
"""The widths of a one-column and a two-column figure in a paper, in inches."""

_LETTERS = 7.0
"""The target font size of the largest text, in points."""

_LOWEST = 2.0
"""The smallest height of a figure with one panel, without its legend, in inches."""

_LEGEND_ENTRY = 48
"""The number of characters after which a legend entry is wrapped."""

_SHORTEST_LINE = 12
"""The number of characters below which the lines of an axis label are not shortened."""


def fit_for_print(figure: Picture) -> None:
    """Resizes a figure to the width of one column of a paper, and adapts its text, lines and legend.

    A figure with panels side by side gets the width of two columns. The legend of a single panel moves below the panel,
    so that the data gets the whole width.
    """
    width, height = figure.get_size_inches()
    wide = PAGE if len({round(panel.get_position().x0, 2) for panel in figure.axes}) > 1 else COLUMN
    figure.set_size_inches(wide, height * wide / width)
    _scale_text(figure)
    _scale_lines(figure, min(1.0, max(0.65, wide / width)))
    legend = None
    if len(figure.axes) == 1:
        if (legend := figure.axes[0].get_legend() or next(iter(figure.legends), None)) is not None:
            legend.remove()
        ticks = max((label.get_window_extent().height for label in figure.axes[0].get_xticklabels()), default=0.0)
        figure.set_figheight(max(figure.get_figheight(), _LOWEST) + ticks / figure.dpi)  # Slanted names are tall.
    if legend is not None:
        _add_below(figure, legend)
    for _ in range(2):  # A label with another line shortens the other axis.
        figure.draw_without_rendering()
        for panel in figure.axes:
            _wrap(panel.yaxis.label, panel.bbox.height)
            _wrap(panel.xaxis.label, 0.9 * panel.bbox.width)


def _scale_text(figure: Picture) -> None:
    largest = max((float(text.get_fontsize()) for text in figure.findobj(Text) if text.get_text()), default=_LETTERS)
    for text in figure.findobj(Text):
        size = float(text.get_fontsize())
        text.set_fontsize(max(5.0, min(size, _LETTERS * size / largest + 1.0)))
    for axis in figure.findobj(Axis):  # The resized axis may show ticks that are hidden now.
        axis.set_tick_params(labelsize=axis.get_major_ticks(1)[0].label1.get_fontsize())


def _scale_lines(figure: Picture, factor: float) -> None:
    for line in figure.findobj(Line2D):
        line.set(linewidth=factor * line.get_linewidth(), markersize=factor * line.get_markersize())
        line.set_markeredgewidth(factor * line.get_markeredgewidth())
    for dots in figure.findobj(PathCollection):
        dots.set(sizes=factor**2 * dots.get_sizes(), linewidth=factor * np.asarray(dots.get_linewidth()))


def _add_below(figure: Picture, legend: Legend) -> None:
    """Draws a legend's entries below the x-axis, in as many columns as fit, and makes the figure taller for them."""
    texts = [textwrap.fill(text.get_text(), _LEGEND_ENTRY) for text in legend.get_texts()]
    size = legend.get_texts()[0].get_fontsize()
    for columns in range(min(len(texts), 6), 0, -1):
        figure.legends.clear()
        below = figure.legend(
            list(filter(None, legend.legend_handles)),
            texts,
            title=textwrap.fill(legend.get_title().get_text(), _LEGEND_ENTRY),
            loc="outside lower center",
            ncols=columns,
            columnspacing=1.2,
            fontsize=size,
            title_fontsize=size,
            frameon=False,
        )
        for text in below.findobj(Text):
            text.set_parse_math(False)
        if below.get_window_extent().width <= figure.bbox.width:
            break
    figure.set_figheight(figure.get_figheight() + below.get_window_extent().height / figure.dpi)


def _wrap(label: Text, room: float) -> None:
    """Wraps an axis label until it is no longer than its axis, whose length is `room` pixels."""
    text = label.get_text()
    filled = (textwrap.fill(text, length, break_long_words=False) for length in range(len(text), _SHORTEST_LINE, -2))
    for wrapped in chain(["\n(".join(text.rsplit(" (", 1))], filled):  # The best place to break is before the unit.
        if max(label.get_window_extent().size) <= room:
            break
        label.set_text(wrapped)
