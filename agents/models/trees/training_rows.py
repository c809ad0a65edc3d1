"""The weighted private and received rows to which the table model is fitted."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np

from ....games.metadata.grid import PRESENT, Cells, Grid
from ..numerics import totals_by
from ..protocol import Array, Source
from ..sampling import row_weights

_RECEIVED = 2.0
"""The largest relative increase of the effective number of rows, which applies if all rows were received.

Received rows come from models that are already pruned and smoothed. Regularising them as much again would weaken the
dependence between columns with every round.
"""


@final
@dataclass(frozen=True, eq=False)
class WeightedRows:
    """The `cells` of some rows, and the `weights` of these rows, `[n]`."""

    cells: Cells
    weights: Array

    @staticmethod
    def of(grid: Grid, sources: Sequence[Source]) -> WeightedRows:
        """Joins sources, and divides the weight of each among its rows."""
        return WeightedRows(grid.cells([s.batch for s in sources]), row_weights(sources))

    def __len__(self) -> int:
        return len(self.weights)

    def select(self, rows: Any) -> WeightedRows:
        """Returns some of the rows."""
        return WeightedRows(self.cells.select(rows), self.weights[rows])

    def normalised(self) -> WeightedRows:
        """Returns the rows with the mean weight 1. Rounding makes the result independent of their total weight."""
        return WeightedRows(self.cells, (self.weights / self.weights.mean()).astype(np.float32).astype(np.float64))

    def distinct(self) -> WeightedRows:
        """Returns each row once, in the order of first occurrence, with the total weight of its copies."""
        firsts: dict[bytes, int] = {}
        table = np.ascontiguousarray(np.hstack(self.cells))
        as_bytes = table.view(f"V{table.itemsize * table.shape[1]}").ravel().tolist()
        first_of = [firsts.setdefault(row, k) for k, row in enumerate(as_bytes)]
        rows = list(firsts.values())
        return WeightedRows(self.cells.select(rows), np.bincount(first_of, self.weights)[rows].astype(np.float64))

    def class_weights(self, label: int, classes: int) -> Array:
        """Returns the total weight of the rows of each class, `[classes]`."""
        labelled = self.cells.states[:, label] == PRESENT
        labels = self.cells.values[:, label][labelled].astype(np.int64)
        return totals_by(labels, self.weights[labelled], classes)


def joined(first: Cells, second: Cells) -> Cells:
    """Returns the rows of both, in this order."""
    return Cells(*(np.asfortranarray(np.concatenate(pair)) for pair in zip(first, second, strict=True)))


def effective_row(weights: Array) -> float:
    """Returns the total weight divided by Kish's effective sample size."""
    return float((weights**2).sum() / weights.sum())


def counted_row(weights: Array, real: int) -> float:
    """Returns the weight that counts as one row in pruning, smoothing and significance tests.

    The first `real` weights are those of private rows. The effective sample size is increased by `_RECEIVED`, but only
    until a received row counts as one row. Beyond that, the sampling noise of a message would look significant, and the
    trees would fit it and pass it on.
    """
    kish = effective_row(weights)
    if real == len(weights):
        return kish
    increased = kish / (1 + _RECEIVED * (1 - weights[:real].sum() / weights.sum()))
    return float(min(kish, max(increased, effective_row(weights[real:]))))
