"""The coordinates in which the private values of a variable are measured, and the form of its generated values."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import final

import numpy as np

from .....games import Batch, Variable
from .....games.families.discrete import onto_simplex
from .....games.variables.pixels import WHITE, Pixels
from .....games.variables.variable import FEWEST_ROWS
from .....topology._support.values.blocks import blocks_of
from ....models.mixture.columns import CODES, Scale
from ....models.mixture.copies import ONE_HOT
from ....models.mixture.tails import Tails
from ....models.protocol import Array, Mask
from .noise import noisy_mean

_MOST_DOUBLES = 2**23
"""More pixels are measured in single precision, because the fit holds about four copies of them."""

_INSPECTED = 1_000_000
"""The number of values from which the levels of a variable and its smooth axes are found."""

_BLOCK = 256

_MOST_CHANNELS = 4
"""A longer axis may be one of space or time."""

_LONG_AXIS = 32
"""Along such an axis, neighbours must also be more alike than distant values."""

_SHORTEST_SIGNAL = 100
"""A shorter vector is never taken for a signal, even if its neighbouring values are correlated."""

_SMOOTH = 0.3
"""The mean correlation of neighbouring values from which on an axis gets the cosine transform."""

_BLUR = 1 / 16
"""The width over which the variances of neighbouring frequencies are averaged, as a part of their axis."""

_HEAVY = 12.0
"""A column is heavy-tailed if its fence is this many times as far from its median as its typical value."""

_SKEWED = 1.15
"""So is a positive amount whose mean is this many times its median. A Gaussian would give it many zeros."""

_FLOOR = 0.25
"""The share of the rows from which on the minimum of a column counts as frequent."""

_SPREAD_EXPOSURE = 0.1
"""The exposure of the spreads of a vector's columns."""


@final
@dataclass(frozen=True, eq=False)
class Coding:
    """Maps the values of a variable to nearly uncorrelated coordinates, without revealing single rows.

    The coordinates of an image or a signal are its cosine coefficients, and those of a vector are its scaled values.

    Arguments:
        scale: the spreads, the compression of tails, and the rounding of generated values. Its centre is 0.
        axes: the axes of a row along which the cosine transform is taken.
        bounds: the lowest and the highest scaled values, `[2, size]`. They are equal for a constant column.
    """

    variable: Variable
    scale: Scale
    axes: tuple[int, ...]
    bounds: Array

    @staticmethod
    def fit(variable: Variable, batch: Batch, repeats: float, rng: np.random.Generator) -> tuple[Coding, Array]:
        """Returns the coding of a variable, and the private coordinates `[n, size]`. A person has `repeats` rows."""
        from scipy.fft import dctn  # imported late, so that actors start without SciPy

        x = _matrix(batch, variable)
        grid = _frequent_levels(batch.select(slice(None, None, 1 + x.size // _INSPECTED))[variable.name])
        del batch  # It holds another copy of the values.
        axes = _smooth_axes(x.reshape(len(x), *variable.shape)[:: 1 + x.size // _INSPECTED])
        whole = np.flatnonzero(_is_usual(x == np.rint(x)))
        non_negative = np.flatnonzero(_is_usual(x >= 0))
        if axes:
            _fence_lines(x.reshape(len(x), *variable.shape), axes)
        bounds = _frequent_bounds(x, variable, axes)
        tails = None
        if axes:
            variances = x.var(axis=0).astype(np.float64).reshape(variable.shape).mean(axis=axes, keepdims=True)
            spread = np.broadcast_to(np.sqrt(variances), variable.shape).ravel()
            # Single pixels must not show which of them are always 0 or 1.
            whole = whole if len(whole) == variable.size else whole[:0]
            non_negative = non_negative if len(non_negative) == variable.size else non_negative[:0]
        else:
            if len(grid) and ((x < grid[0]) | (x > grid[-1])).sum(axis=0).max() >= FEWEST_ROWS:
                grid = grid[:0]  # The levels of the other columns would cut off the tail of the widest.
            are_shares = _is_usual((x >= 0) & (x <= 1))
            bounds[:, are_shares] = bounds[:, are_shares].clip(0, 1)
            flags = list(variable.flags)
            fenced, tails = _without_outliers(x)
            fenced[:, flags] = x[:, flags]
            x = fenced
            is_constant = np.ptp(x, axis=0) == 0
            bounds[:, is_constant] = x[0, is_constant]
            if tails is not None:
                # The inverse map is exponential, so it needs bounds. A power of two is the value of no particular row.
                limits = 2 ** np.ceil(np.log2(np.abs(x[:, tails.positions]).max(axis=0)))
                bounds[:, tails.positions] = bounds[:, tails.positions].clip(-limits, limits)
                x, bounds = tails.compressed(x), tails.compressed(bounds)
            spread = np.ones(variable.size)
            if not is_constant.all():
                spread[~is_constant] = _noisy_spreads(x[:, ~is_constant], _SPREAD_EXPOSURE / repeats, rng)
        spread = np.where(spread > 0, spread, 1.0)
        scale = Scale(0.0, spread, np.empty(0), grid, whole, non_negative, tails)
        coding = Coding(variable, scale, axes, bounds / spread)
        x /= spread
        return coding, coding._transformed(dctn, x)

    def scaled_values(self, coordinates: Array) -> Array:
        """Returns the scaled values that have these coordinates, `[n, size]`."""
        from scipy.fft import idctn

        return self._transformed(idctn, coordinates)

    def nearest_mean(self, noisy: Array) -> Array:
        """Returns the nearest mean that scaled values within the bounds can have, `[size]`.

        The shares of categories sum to at most 1. Clipping alone would raise the rare ones at the cost of the others.
        """
        mean: Array = noisy.clip(*self.bounds)
        shares = mean * self.scale.spread
        if self.variable.units == ONE_HOT and shares.sum() > 1:
            return onto_simplex(shares) / self.scale.spread
        return mean

    def rough_variances(self, residuals: Array) -> Array:
        """Returns the variances of centred coordinates `[n, size]`, each averaged over many similar coordinates."""
        from scipy.ndimage import gaussian_filter

        variances = (residuals**2).mean(axis=0, dtype=np.float64)
        if not self.axes:
            varies = self.bounds[0] < self.bounds[1]
            return np.asarray(varies * variances.sum() / max(varies.sum(), 1))
        shape = self.variable.shape
        widths = [_BLUR * side * (axis in self.axes and side > _MOST_CHANNELS) for axis, side in enumerate(shape)]
        logs = np.log(variances.reshape(shape).clip(min=1e-12))
        return np.asarray(np.exp(gaussian_filter(logs, widths, mode="nearest")).ravel())

    def _transformed(self, transform: Callable[..., Array], x: Array) -> Array:
        if not self.axes:
            return x
        rows = x.reshape(len(x), *self.variable.shape)
        return transform(rows, axes=[axis + 1 for axis in self.axes], norm="ortho").reshape(x.shape)


def _matrix(batch: Batch, variable: Variable) -> Array:
    """Returns a copy of the values of a variable, `[n, size]`."""
    values = batch.compact[variable.name]
    is_large = len(batch) * variable.size > _MOST_DOUBLES
    if is_large and isinstance(values, Pixels):
        return np.asarray(np.divide(values.levels.reshape(len(batch), -1), WHITE, dtype=np.float32))
    x = batch[variable.name].reshape(len(batch), variable.size).astype(np.float64, copy=False).clip(-1e100, 1e100)
    return x.astype(np.float32) if is_large and x.min() >= 0 and x.max() <= 1 else x


def _smooth_axes(rows: Array) -> tuple[int, ...]:
    """Returns the axes of a row along which neighbouring values are correlated, unless all of them are short."""
    shape = rows.shape[1:]
    if len(shape) < 2 and rows[0].size < _SHORTEST_SIGNAL:
        return ()
    centred = rows - rows.mean(axis=0)
    axes = []
    for axis, side in enumerate(shape):
        lines = np.moveaxis(centred, axis + 1, 0)
        if side >= _LONG_AXIS:  # A factor that all features of an encoder share also correlates their neighbours.
            lines = lines - lines.mean(axis=0)
        if side > 1 and np.mean(lines[1:] * lines[:-1]) > _SMOOTH * np.mean(lines**2):
            axes.append(axis)
    return tuple(axes) if any(shape[axis] > _MOST_CHANNELS for axis in axes) else ()


def _is_usual(holds: Mask) -> Mask:
    """Returns the columns in which a condition `[n, size]` holds, except for too few rows to be shown."""
    return np.asarray((~holds).sum(axis=0) < min(FEWEST_ROWS, len(holds) / 4))


def _fence_lines(rows: Array, axes: tuple[int, ...]) -> None:
    """Pulls each line along the smooth `axes` to within twice the fifth largest distance from its median, in place.

    Each line has its own spread and bounds, which one person's mark in an otherwise blank line would decide.
    """
    along = tuple(axis + 1 for axis in axes)
    if math.prod(rows.shape[axis] for axis in along) == rows[0].size:
        return
    median = np.median(rows[:: 1 + min(rows.size // _INSPECTED, len(rows) // (2 * FEWEST_ROWS))], axis=0)
    blocks = list(blocks_of(rows, _BLOCK))
    distances = [np.sqrt(((block - median) ** 2).sum(axis=along, keepdims=True)) for block in blocks]
    fence = 2 * np.sort(np.concatenate(distances), axis=0)[-FEWEST_ROWS]
    for block, distance in zip(blocks, distances, strict=True):
        block[:] = np.where(distance > fence, median + (block - median) * fence / distance.clip(min=1e-30), block)


def _frequent_bounds(x: Array, variable: Variable, axes: tuple[int, ...]) -> Array:
    """Returns the extremes that several rows reach, or else the declared bounds, `[2, size]`.

    The values along `axes` have common bounds.
    """
    rows = x.reshape(len(x), *variable.shape)
    bounds = []
    for extreme, declared in zip((np.min, np.max), variable.bounds, strict=True):
        of_rows = extreme(rows, axis=tuple(axis + 1 for axis in axes), keepdims=True)
        bound = extreme(of_rows, axis=0)
        is_frequent = (of_rows == bound).sum(axis=0) >= FEWEST_ROWS
        bounds.append(np.broadcast_to(np.where(is_frequent, bound, declared), variable.shape).ravel())
    return np.stack(bounds, dtype=np.float64)


def _frequent_levels(x: Array) -> Array:
    """Returns the frequent values of a discrete variable, such as grey levels, and none for a continuous one."""
    levels, counts = np.unique(x.astype(np.float64), return_counts=True)
    is_frequent = counts >= FEWEST_ROWS
    is_discrete = len(levels) <= CODES and counts[is_frequent].sum() > 0.98 * counts.sum()
    return np.asarray(levels[is_frequent & is_discrete])


def _without_outliers(x: Array) -> tuple[Array, Tails | None]:
    """Clips each column at a fence, and returns the compression of those whose tails are still heavy.

    The fence is twice as far from the median as the fifth farthest row. A column in which fewer than five rows differ
    from the median therefore becomes constant. With few rows the fence is wider, so that five must have that value.

    A frequent minimum takes the place of the median. Otherwise a median just above many zeros would make the typical
    distance tiny, and an ordinary tail would seem heavy.
    """
    lowest = x.min(axis=0)
    has_floor = (x == lowest).sum(axis=0) >= max(_FLOOR * len(x), FEWEST_ROWS)
    median = np.where(has_floor, lowest, np.median(x, axis=0))
    distances = np.abs(x - median)
    distances.sort(axis=0)
    fence = 2 * distances[-min(FEWEST_ROWS, max(len(x) - FEWEST_ROWS, 0) + 1)]
    differing = np.count_nonzero(distances, axis=0)
    typical = distances[-1 - differing // 2, np.arange(x.shape[1])]
    fenced = x.clip(median - fence, median + fence)
    # Amounts get about their logarithm, and other columns are compressed on both sides.
    is_amount = _is_usual(x >= 0) & (median > 0) & (median < 3 * typical)
    is_positive = is_amount & _is_usual(x > 0)
    is_skewed = is_positive & (fenced.mean(axis=0) > _SKEWED * median)
    heavy = np.flatnonzero(is_skewed | (fence > _HEAVY * typical))
    centre = np.where(is_amount, 0.0, median)
    width = np.select([is_positive, is_amount], [median / 8, median / 2], 2 * typical)
    tails = Tails(heavy, centre[heavy], width[heavy]) if len(heavy) else None
    return fenced, tails


def _noisy_spreads(x: Array, exposure: float, rng: np.random.Generator) -> Array:
    """Returns the standard deviations of the columns, with noise on their logarithms."""
    squares = (x - x.mean(axis=0)) ** 2
    variances = squares.mean(axis=0, dtype=np.float64).clip(min=1e-200)
    logs = np.log(variances)
    squares /= variances
    influences = squares.var(axis=0)
    differences = noisy_mean(logs - logs.mean(), influences, len(x), exposure, rng)
    return np.asarray(np.exp((logs.mean() + differences) / 2))
