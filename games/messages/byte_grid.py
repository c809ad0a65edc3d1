"""The grid of 256 levels on which the encoding `compact-8` sends each value of a real variable as one byte.

If all values of a variable in a message lie in [0, 1], the levels are k/255, so pixels arrive exactly. Otherwise the
levels are evenly spaced from the smallest to the largest value. Rounding keeps these two values, so rounded rows have
the same grid as the rows from which they came.
"""

import math
from collections.abc import Iterator
from typing import final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array
from ..variables.variable import BatchError, Variable

_BLOCK = 2**15
"""The number of values that are processed at a time, so that temporary arrays stay in the processor's cache."""


@final
class ByteGrid:
    """The 256 levels from `low` to `high` for the values of a variable.

    Raises:
        BatchError: the ends are not finite or not in order.

    >>> values = np.array([0, 7, 255]) / 255
    >>> grid = ByteGrid.of(Variable("x", "real"), values)
    >>> grid.codes(values).tolist(), grid.rounded(values, np.random.default_rng(0)) is values
    ([0, 7, 255], True)
    """

    def __init__(self, variable: Variable, low: float, high: float) -> None:
        if not (math.isfinite(high - low) and low <= high):
            raise BatchError(
                "range", f"variable {variable.name!r} spans {low:.6g} to {high:.6g}, expected a finite range"
            )
        self._name, self.low, self.high = variable.name, low, high
        self.levels = np.append(np.minimum(low + (high - low) * (np.arange(255) / 255), high), high)
        if (low, high) == (0, 1):  # bounds inside [0, 1] become levels, so that no value is rounded beyond them
            self.levels = self.levels.clip(*variable.bounds)

    @staticmethod
    def of(variable: Variable, values: Array) -> ByteGrid:
        """Returns the grid for the values that a message has of a variable."""
        low, high = (float(values.min()), float(values.max())) if values.size else (0.0, 1.0)
        return ByteGrid(variable, 0.0, 1.0) if low >= 0 and high <= 1 else ByteGrid(variable, low, high)

    def rounded(self, values: Array, rng: np.random.Generator) -> Array:
        """Rounds each value stochastically to one of the two levels around it, without bias.

        The result is `values` itself if all of them are levels, and a new array otherwise.
        """
        result = values
        gaps = np.diff(self.levels, append=self.levels[-1])
        for block, part, codes in self._blocks(values):
            nearest = self.levels.take(codes)
            if (nearest == part).all():
                continue
            if result is values:
                result = values.copy()
            codes -= nearest > part
            # Adding to the indices is several times faster than `np.where` with a random mask.
            codes += rng.random(len(part)) * gaps.take(codes) < part - self.levels.take(codes)
            self.levels.take(codes, mode="clip", out=result.reshape(-1)[block])
        return result

    def codes(self, values: Array) -> NDArray[np.uint8]:
        """Returns the index of the level of each value, as a vector.

        Raises:
            ValueError: a value is not a level.
        """
        result = np.empty(values.size, np.uint8)
        for block, part, codes in self._blocks(values):
            if (other := self.levels.take(codes) != part).any():
                codes[other] = np.searchsorted(self.levels, part[other])  # a bound need not be the nearest k/255
                if (other := self.levels.take(codes) != part).any():
                    raise ValueError(
                        f"variable {self._name!r} holds {part[other][0]}, expected values rounded to bytes"
                    )
            result[block] = codes
        return result

    def values(self, codes: NDArray[np.uint8]) -> Array:
        """Returns the levels with these indices, as a read-only array."""
        values = self.levels[codes]
        values.flags.writeable = False  # spares the batch a copy
        return values

    def _blocks(self, values: Array) -> Iterator[tuple[slice, Array, NDArray[np.intp]]]:
        """Yields the position of each block of the flattened values, its values, and their nearest levels."""
        flat, width = values.reshape(-1), (self.high - self.low) or 1.0
        for start in range(0, len(flat), _BLOCK):
            part = flat[start : start + _BLOCK]
            yield slice(start, start + _BLOCK), part, np.rint((part - self.low) / width * 255).astype(np.intp)
