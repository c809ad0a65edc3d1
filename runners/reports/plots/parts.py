"""The parts that several plots of players share."""

from collections.abc import Sequence
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure

MOST_NAMED = 40
"""The largest number of players for which a plot shows the players' names."""

_LONGEST_NAME = 20


def draw_matrix(
    panel: Axes, values: Any, rows: Sequence[str], columns: Sequence[str], label: str, vmax: float | None = None
) -> None:
    """Draws a heat map with a colour bar. Without names of `columns`, both axes are numbered."""
    # With a fixed aspect ratio, the layout can push the axis labels off the figure.
    image = panel.imshow(values, cmap="cividis", interpolation="nearest", vmin=0, vmax=vmax, aspect="auto")
    if columns:
        panel.set_xticks(range(len(columns)), [name[:_LONGEST_NAME] for name in columns], rotation=90, fontsize=8)
        name_rows(panel, rows)
    panel.figure.colorbar(image, label=label)


def name_rows(panel: Axes, names: Sequence[str]) -> None:
    """Writes the names at the positions 0, 1, … of the vertical axis."""
    panel.set_yticks(range(len(names)), [name[:_LONGEST_NAME] for name in names], fontsize=8)


def name_nodes(panel: Axes, names: Sequence[str], places: Any) -> None:
    """Writes the names beside the nodes of a graph at `places`, `[N, 2]`, unless there are too many."""
    if len(names) <= MOST_NAMED:
        for name, place in zip(names, places, strict=True):
            panel.annotate(name[:_LONGEST_NAME], place, xytext=(8, 4), textcoords="offset points", fontsize=8)


def shared_legend(figure: Figure, **options: Any) -> None:
    """Adds one legend for all panels, in which each label appears once."""
    marks = {label: m for panel in figure.axes for m, label in zip(*panel.get_legend_handles_labels(), strict=True)}
    figure.legend(marks.values(), marks, fontsize=8, frameon=False, **options)
