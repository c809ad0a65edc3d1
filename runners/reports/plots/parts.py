"""The parts that several plots of players share."""

from collections.abc import Sequence
from typing import Any

import pandas as pd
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
        name_rows(panel, rows)
    panel.figure.colorbar(image, label=label)


def name_rows(panel: Axes, names: Sequence[str]) -> None:
    """Writes the names at the positions 0, 1, … of the vertical axis."""
    panel.set_yticks(range(len(names)), [name[:LONGEST_NAME] for name in names], fontsize=8)


def draw_spread(panel: Axes, values: pd.DataFrame) -> None:
    """Draws the mean over players, and a band from the 5th to the 95th percentile. Each player has a column."""
    panel.plot(values.mean(axis=1), marker=".", label=f"mean of {values.count(axis=1).max():,} players")
    low, high = values.quantile([0.05, 0.95], axis=1).to_numpy()
    panel.fill_between(values.index, low, high, alpha=0.25, linewidth=0, label="5th to 95th percentile")


def shared_legend(figure: Figure, **options: Any) -> None:
    """Adds one legend for all panels, in which each label appears once."""
    marks = {label: m for panel in figure.axes for m, label in zip(*panel.get_legend_handles_labels(), strict=True)}
    figure.legend(marks.values(), marks, fontsize=8, frameon=False, **options)
