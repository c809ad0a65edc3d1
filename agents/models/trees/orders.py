"""Checks and repairs the rules that one column never exceeds another."""

from collections.abc import Sequence
from typing import final

import numpy as np

from ....games.metadata.grid import PRESENT, Cells
from ....topology._support.values.mappings import by_key
from ..protocol import Array, Mask


@final
class OrderRules:
    """Pairs of columns (first, second), for which first ≤ second must hold wherever both have a value.

    Smooth curves, such as spectra, have a rule for most pairs of columns, so all rules of a column are applied at once.
    """

    def __init__(self, pairs: Sequence[tuple[int, int]]) -> None:
        below = by_key((second, first) for first, second in pairs)
        # If the rules are transitive, this order is topological, and one pass repairs a row.
        self._below = sorted(below.items(), key=lambda item: len(item[1]))

    def hold(self, cells: Cells) -> Mask:
        """Returns a mask of the rows that keep all rules, `[n]`."""
        kept = np.ones(len(cells.values), bool)
        if not self._below:
            return kept
        columns = _columns(cells)
        for second, firsts in self._below:
            kept &= ~(np.fmax.reduce(columns[firsts]) > columns[second])
        return kept

    def repaired(self, cells: Cells) -> Cells:
        """Returns the rows with each value raised as little as the rules require, which makes more values equal."""
        while not self.hold(cells).all():
            columns = _columns(cells)
            for second, firsts in self._below:
                floor = np.fmax.reduce(columns[firsts])
                columns[second] = np.where(floor > columns[second], floor, columns[second])
            cells = Cells(np.where(cells.states == PRESENT, columns.T, cells.values), cells.states)
        return cells


def _columns(cells: Cells) -> Array:
    """Returns the values, `[columns, n]`. A missing one is NaN, which `fmax` skips and which breaks no rule."""
    return np.ascontiguousarray(np.where(cells.states == PRESENT, cells.values, np.nan).T)
