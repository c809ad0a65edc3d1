"""The axes, legend and notes that all kinds of figure share."""

import textwrap
from collections.abc import Mapping, Sequence
from typing import Any

from matplotlib.axes import Axes
from matplotlib.ticker import MaxNLocator, ScalarFormatter

from ...evaluation.pictures import BESIDE, Picture, new_picture, round_ticks
from ..study import FigureSection
from .labels import value_text

LONGEST = 60
"""The largest number of characters of a value at a tick or in a note."""

_UPRIGHT = 48
"""The number of characters that fit side by side below an axis without being rotated."""

_LEGEND_TITLE = 24
"""The number of characters after which the title of a legend is wrapped."""


def new_panel(section: FigureSection, size: tuple[float, float] = (6.4, 4.4)) -> tuple[Picture, Axes]:
    """Returns an empty figure and its single panel, with the title and the axis scales that `section` defines."""
    figure, (panel,) = new_picture(*size)
    panel.set(xscale=section.x_scale, yscale=section.y_scale)
    panel.set_title(section.title, pad=14, wrap=_can_wrap(section.title))  # The pad is for the y-axis's power of ten.
    for axis, scale in ((panel.xaxis, section.x_scale), (panel.yaxis, section.y_scale)):
        if scale == "log":
            round_ticks(axis)
        else:
            formatter = ScalarFormatter()
            formatter.set_powerlimits((-4, 5))  # very small or large values get a common power of ten
            axis.set_major_locator(MaxNLocator(6, steps=[1, 2, 2.5, 5, 10]))
            axis.set_major_formatter(formatter)
    return figure, panel


def label_categories(panel: Axes, places: Mapping[Any, int]) -> None:
    """Writes the names of categories at their positions on the x-axis, if there are any."""
    if places:
        texts = [value_text(value)[:LONGEST] for value in places]
        slanted: dict[str, Any] = {"rotation": 30, "ha": "right", "rotation_mode": "anchor"}
        crowded = max(map(len, texts)) * len(texts) > _UPRIGHT
        panel.set_xticks(list(places.values()), texts, **(slanted if crowded else {}))
        panel.set_xlim(-0.5, len(places) - 0.5)
        panel.grid(axis="x", visible=False)


def offset_of(number: int, count: int) -> float:
    """Returns the horizontal offset of one series, so that the series within a category do not overlap.

    `number` is the index of the series, and `count` is the number of series.

    >>> [offset_of(number, 2) for number in range(2)], offset_of(0, 1)
    ([-0.075, 0.075], 0.0)
    """
    return (number - (count - 1) / 2) * min(0.15, 0.7 / count)


def add_legend(panel: Axes, entries: Sequence[tuple[Any, str]], title: str = "") -> None:
    """Adds a legend of (handle, text) entries beside the axes, where it hides no data."""
    if entries:
        handles, texts = zip(*entries, strict=True)
        title = textwrap.fill(title[: 2 * LONGEST], _LEGEND_TITLE)
        panel.legend(handles, texts, title=title, title_fontsize=8, alignment="left", **BESIDE)


def describe(figure: Picture, shows: str, notes: Sequence[str] = ()) -> None:
    """Writes notes below the axes of a figure, and stores texts on the figure for its caption.

    The stored texts are the notes and `shows`, which describes what the markers represent.
    """
    figure.shows = shows
    for note in filter(None, notes):
        add_note(figure, note)


def add_note(figure: Picture, note: str) -> None:
    """Adds a line to the notes below a figure's axes. The caption of the figure repeats these notes."""
    notes = [*figure.get_supxlabel().splitlines(), note]
    figure.supxlabel("\n".join(notes), fontsize=8, color="0.35", wrap=all(map(_can_wrap, notes)))
    figure.set_label("; ".join(notes))


def _can_wrap(text: str) -> bool:
    """Returns whether Matplotlib can wrap a text. To measure it, Matplotlib parses `$…$` even in literal text."""
    return "$" not in text
