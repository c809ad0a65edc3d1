"""Compresses heavy-tailed columns, whose few extreme values would otherwise decide their means and covariances."""

from dataclasses import dataclass

import numpy as np

from ..protocol import Array, Indices

_HEAVY = 15
"""A column is heavy-tailed if its range exceeds this many interquartile ranges. A Gaussian sample has about five."""


@dataclass(frozen=True, eq=False)
class Tails:
    """The map x ↦ asinh((x − median) / width) of the columns at some `positions`. It is nearly linear in their bulk."""

    positions: Indices
    median: Array
    width: Array

    @staticmethod
    def of(sample: Array, ranges: Array) -> Tails | None:
        """Returns the map for rows `[n, size]` of columns with the given ranges, or None if no column needs one."""
        lower, median, upper = np.quantile(sample, [0.25, 0.5, 0.75], axis=0)
        width = upper - lower
        heavy = np.flatnonzero((width > 0) & (ranges > _HEAVY * width))
        if not len(heavy):
            return None
        return Tails(heavy, median[heavy], width[heavy])

    def compressed(self, values: Array) -> Array:
        """Returns a copy of rows `[n, size]` after the map."""
        result = values.astype(np.float64)
        result[:, self.positions] = np.arcsinh((result[:, self.positions] - self.median) / self.width)
        return result

    def expand(self, values: Array) -> None:
        """Inverts the map in place."""
        values[:, self.positions] = self.median + self.width * np.sinh(values[:, self.positions])

    def log_jacobian(self, values: Array) -> Array:
        """Returns the logarithm of the map's determinant at each row, `[n]`."""
        return np.asarray(-np.log(np.hypot(values[:, self.positions] - self.median, self.width)).sum(axis=1))
