"""The encoding of rows that the attacks share, and distances between encoded rows."""

from typing import final

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.scoring.scores import evenly_spaced
from ...agents.models.encoding import one_hot_columns, one_hot_width
from ...games import Batch, Variable
from ...games.embedding.features import FEATURES, hashed_trigrams
from ...games.variables.variable import is_text

Matrix = NDArray[np.float64]

MOST_ROWS = 4_000
"""The largest number of published rows to which distances are computed."""

_BLOCK = 1 << 20
"""The maximum number of distances that are computed at a time."""


@final
class RowEncoder:
    """The attacker's encoding of rows as feature vectors.

    Numbers are divided by their standard deviation. The pixels of an image share one, because the rare values at its
    border would otherwise dominate. Categories are one-hot encoded, and a text becomes the hashed counts of its
    trigrams.

    Arguments:
        scale: the rows from which standard deviations are computed. The attacker is assumed to know these scales.
    """

    def __init__(self, scale: Batch) -> None:
        self.space = scale.space
        self._units = {v.name: _unit(v, scale) for v in self.space}

    def encode(self, batch: Batch) -> Matrix:
        """Returns the coordinates of the rows, `[n, d]`, in the order of the variables."""
        return np.hstack([_floats(v, batch) / self._units[v.name] for v in self.space])


def encoded_width(variable: Variable) -> int:
    """Returns the number of coordinates that `RowEncoder` gives a variable."""
    return FEATURES if is_text(variable) else one_hot_width(variable)


def units_of(rows: Matrix) -> Matrix:
    """Returns the standard deviation of each column of `rows`, `[d]`, ignoring NaNs.

    A constant column gets the value 1. Its computed deviation is only a rounding error, and dividing by that error
    would let the column dominate.
    """
    deviation = np.nanstd(rows, axis=0)
    return np.where((np.nanmax(rows, axis=0) > np.nanmin(rows, axis=0)) & (deviation > 0), deviation, 1.0)


def thinned_rows(batch: Batch, most: int = MOST_ROWS) -> Batch:
    """Returns at most `most` evenly spaced rows of a batch."""
    return batch if len(batch) <= most else evenly_spaced(batch, most)


def evenly_spaced_rows(rows: Matrix, most: int) -> Matrix:
    """Returns at most `most` evenly spaced rows of a matrix."""
    return rows if len(rows) <= most else rows[np.linspace(0, len(rows) - 1, most).astype(np.int64)]


def distances(rows: Matrix, others: Matrix, *, apart: bool = False, neighbours: int = 1) -> Matrix:
    """Returns the Euclidean distances from each row to its nearest neighbours in `others`, `[n, neighbours]`.

    Arguments:
        rows: `[n, d]`.
        others: `[k, d]`, k ≥ 1.
        apart: whether both arrays are the same, in which case no row counts as its own neighbour.
        neighbours: the number of nearest rows, if `others` has so many.
    """
    halves = np.einsum("kd,kd->k", others, others) / 2
    step = max(1, _BLOCK // max(others.shape))
    found = np.empty((len(rows), min(neighbours, len(others) - apart)))
    for start in range(0, len(rows), step):
        block = rows[start : start + step]
        remoteness = halves - block @ others.T  # increases with the distance
        if apart:
            np.fill_diagonal(remoteness[:, start:], np.inf)
        for rank in range(found.shape[1]):
            closest = remoteness.argmin(axis=1)  # The product loses digits, so it only selects the neighbour.
            found[start : start + step, rank] = np.linalg.norm(block - others[closest], axis=1)
            remoteness[np.arange(len(block)), closest] = np.inf
    return found


def _floats(variable: Variable, batch: Batch) -> Matrix:
    return hashed_trigrams(variable, batch) if is_text(variable) else one_hot_columns(variable, batch)


def _unit(variable: Variable, rows: Batch) -> Matrix:
    if variable.kind not in ("real", "count"):
        return np.ones(1)
    values = _floats(variable, rows)
    return units_of(values.reshape(-1, 1) if len(variable.shape) > 1 else values)
