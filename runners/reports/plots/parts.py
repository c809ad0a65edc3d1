"""The parts that several plots of players share."""

from collections.abc import Sequence
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure

MOST_NAMED = 40
"""The largest number of players for which a plot shows the players' names."""

LONGEST_NAME = 20


def draw_matrix(
    panel: Axes, values: Any, rows: Sequence[str], columns: Sequence[str], label: str, vmax: float | None = None
) -> None:
    """Draws a heat map with a colour bar. Without names of `columns`, both axes are numbered."""
    # With a fixed aspect ratio, the layout can push the axis labels off the figure.
    image = panel.imshow(values, cmap="cividis", interpolation="nearest", vmin=0, vmax=vmax, aspect="auto")
    if columns:
        panel.set_xticks(range(len(columns)), [name[:LONGEST_NAME] for name in columns], rotation=90, fontsize=8)
        panel.set_yticks(range(len(rows)), [name[:LONGEST_NAME] for name in rows], fontsize=8)
    panel.figure.colorbar(image, label=label)


def shared_legend(figure: Figure, **options: Any) -> None:
    """Adds one legend for all panels, in which each label appears once."""
    marks = {label: m for panel in figure.axes for m, label in zip(*panel.get_legend_handles_labels(), strict=True)}
    figure.legend(marks.values(), marks, fontsize=8, frameon=False, **options)
