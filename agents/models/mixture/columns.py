"""The conversion between batches and the standardised matrices on which a mixture is fitted."""

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Variable
from ..encoding import standardising
from ..numerics import slices_of
from ..protocol import Array, Indices, Mask, Matrix
from .tails import Tails

CODES = 256
"""The number of values that an entry of a quantile table can take, since it is stored in one byte."""

_INSPECTED = 1_000_000
"""The approximate number of values of a variable from which its scale and levels are estimated."""

_RESOLUTION = 1e-5
"""The distance from zero, in spreads, below which a generated amount is zero."""

_LARGEST = 1e6
"""The bound on standardised values. It keeps sums of squares within the range of float32."""


@dataclass(frozen=True, eq=False)
class Scale:
    """The standardisation of one variable.

    Arguments:
        centre, spread: a standardised value is (value − centre) / spread. They are numbers if all values share them, so
            that nearly constant pixels stay small, and otherwise arrays `[size]`.
        levels: the sorted values of a discrete variable, such as the 256 grey levels; empty for a continuous one.
        grid: the sorted values to which the generated values of a continuous variable are rounded, if there are any.
        whole: the positions of its values that are rounded to integers.
        non_negative: the positions of its values that are never negative.
        tails: the map of its heavy-tailed values, which precedes the standardisation, or None.
    """

    centre: float | Array
    spread: float | Array
    levels: Array
    grid: Array = field(default_factory=lambda: np.empty(0))
    whole: Indices = field(default_factory=lambda: np.empty(0, np.int64))
    non_negative: Indices = field(default_factory=lambda: np.empty(0, np.int64))
    tails: Tails | None = None

    @staticmethod
    def of(variable: Variable, batches: Sequence[Batch], *, by_value: bool = False) -> Scale:
        """Estimates the scale from the batches that have the variable. Without any, the variable is constant.

        With `by_value`, each value of a continuous variable has its own scale, as measurements in different units need.
        Arrays with several axes and many equal values are taken for images, and still have one scale.
        """
        arrays = [b[variable.name].reshape(len(b), -1) for b in batches if variable.name in b.space]
        if not arrays:
            value = float(np.clip(0, *variable.bounds))
            return Scale(value, 1.0, np.array([value]))
        sample = _inspected(arrays)
        levels = np.array([0.0, 1.0]) if variable.kind == "binary" else np.unique(sample)
        discrete = variable.kind == "binary" or len(levels) <= min(CODES, max(1, sample.size // 4))
        if by_value and not discrete and (len(variable.shape) < 2 or len(levels) > 0.9 * sample.size):
            return Scale(*standardising(sample), np.empty(0))
        spread = float(np.sqrt(sample.var(axis=0).mean()))
        constant = spread <= 1e-12 * np.abs(levels).max()
        return Scale(float(sample.mean()), 1.0 if constant else spread, levels if discrete else np.empty(0))

    @staticmethod
    def by_column(variable: Variable, batches: Sequence[Batch]) -> Scale:
        """Estimates a scale for each value, so that a fit does not depend on the unit of any of them.

        The spread is the standard deviation, but at least an eighth of the range. A pixel that is nearly always black,
        or a flag that is rarely set, therefore stays small.
        """
        arrays = [b[variable.name].reshape(len(b), -1) for b in batches if variable.name in b.space]
        if not arrays:
            return Scale.of(variable, batches)
        sample = _inspected(arrays)
        low = np.min([a.min(axis=0) for a in arrays], axis=0).astype(np.float64).clip(-1e100, 1e100)
        high = np.max([a.max(axis=0) for a in arrays], axis=0).astype(np.float64).clip(-1e100, 1e100)
        seen = np.vstack([sample, low, high])
        whole = np.flatnonzero((seen == np.rint(seen)).all(axis=0))
        non_negative = np.flatnonzero(low >= 0)
        grid = np.unique(seen)
        is_discrete = len(grid) <= min(CODES, sample.size // 4)
        is_vector_of_integers = len(whole) == variable.size and len(variable.shape) < 2
        if is_vector_of_integers or not is_discrete:
            grid = np.empty(0)
        tails = None if len(grid) else Tails.of(sample, high - low)
        if tails is not None:
            sample = tails.compressed(sample)
            low, high = tails.compressed(np.stack([low, high]))
        varies = high > low
        centre = np.where(varies, sample.mean(axis=0), low)
        spread = np.where(varies, np.maximum(sample.std(axis=0), (high - low) / 8), 1.0)
        return Scale(centre, spread, np.empty(0), grid, whole, non_negative, tails)

    def restored(self, standardised: Matrix) -> Array:
        """Returns the values `[n, size]` of a continuous variable in their own units, rounded like the real ones."""
        values: Array = standardised.astype(np.float64) * self.spread + self.centre
        # Standardised values have single precision, so a zero would come back as a tiny number.
        least = np.zeros((1, values.shape[1])) + _RESOLUTION * self.spread
        if self.tails is not None:
            self.tails.expand(values)
            least[:, self.tails.positions] *= self.tails.width
        if len(self.grid):
            return self.grid.take(_nearest(self.grid, values))
        amounts = values[:, self.non_negative]
        values[:, self.non_negative] = np.where(amounts < least[:, self.non_negative], 0.0, amounts)
        values[:, self.whole] = np.rint(values[:, self.whole])
        return values

    @property
    def standardised_levels(self) -> Matrix:
        """The levels after standardisation."""
        return ((self.levels - self.centre) / self.spread).astype(np.float32)

    def nearest_level(self, values: Matrix) -> NDArray[np.uint8]:
        """Returns the index of the level that is nearest to each standardised value."""
        return _nearest(self.standardised_levels, values)


@dataclass(frozen=True, eq=False)
class Columns:
    """The variables of a mixture other than the label, flattened into d columns."""

    variables: tuple[Variable, ...]
    scales: tuple[Scale, ...]

    def __iter__(self) -> Iterator[tuple[Variable, Scale, slice]]:
        return zip(self.variables, self.scales, slices_of(v.size for v in self.variables), strict=True)

    @property
    def size(self) -> int:
        """The number of columns d."""
        return sum(v.size for v in self.variables)

    def mask(self, names: Container[str]) -> Mask:
        """Returns which columns belong to the named variables, `[d]`."""
        return np.repeat([v.name in names for v in self.variables], [v.size for v in self.variables])

    def log_jacobian(self, batch: Batch) -> Array:
        """Returns the logarithm of the determinant of the standardisation at each row, `[n]`."""
        logs = np.zeros(len(batch))
        for variable, scale, _ in self:
            if variable.name in batch.space:
                logs -= variable.size * np.log(scale.spread).mean()
                if scale.tails is not None:
                    logs += scale.tails.log_jacobian(batch[variable.name].reshape(len(batch), variable.size))
        return logs

    def stacked(self, batches: Sequence[Batch], chosen: Sequence[Indices]) -> Matrix:
        """Returns the chosen rows of all batches as one standardised matrix, converted in blocks to save memory."""
        x = np.empty((sum(map(len, chosen)), self.size), np.float32)
        start = 0
        for batch, rows in zip(batches, chosen, strict=True):
            if not len(rows):  # A class-balanced message gives one batch for each class, so this is the usual case.
                continue
            for block in np.array_split(rows, 1 + len(rows) * self.size // _INSPECTED):
                x[start : start + len(block)] = self.standardised(batch, block)
                start += len(block)
        return x

    def standardised(self, batch: Batch, rows: Indices | slice = slice(None)) -> Matrix:
        """Returns the chosen rows as a matrix `[n, d]`. The columns of variables that the batch lacks are 0."""
        x = np.zeros((len(np.arange(len(batch))[rows]), self.size), np.float32)
        for variable, scale, at in self:
            if variable.name in batch.space:
                values = batch[variable.name][rows].reshape(len(x), variable.size)
                if scale.tails is not None:
                    values = scale.tails.compressed(values)
                with np.errstate(over="ignore"):
                    np.multiply(values - scale.centre, 1 / scale.spread, out=x[:, at], casting="same_kind")
        return np.clip(x, -_LARGEST, _LARGEST, out=x)


def _inspected(arrays: Sequence[NDArray[Any]]) -> Array:
    """Returns evenly spaced rows of the arrays, with about `_INSPECTED` values."""
    stride = -(-sum(a.size for a in arrays) // _INSPECTED)
    return np.concatenate([a[::stride] for a in arrays], dtype=np.float64).clip(-1e100, 1e100)


def _nearest(levels: Matrix | Array, values: Matrix | Array) -> NDArray[np.uint8]:
    """Returns the index of the nearest of at most 256 sorted levels for each value."""
    gaps = np.diff(levels)
    if len(gaps) and np.ptp(gaps) < 1e-3 * gaps[0]:  # Arithmetic is ten times as fast as a search.
        return np.asarray(np.rint((values - levels[0]) / gaps.mean()).clip(0, len(gaps)), np.uint8)
    return np.searchsorted(levels[:-1] + gaps / 2, values).astype(np.uint8)
