"""Finds the range of an array's values, which is mapped to 0 to 1 for a module."""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...encoding import by_range

_NOISE, _BIAS = 0.25, 0.1
"""How far generated pixels may leave the range 0 to 1: the root mean square of their excess, and that of their mean.

A Gaussian with the largest variance of a pixel has an excess of 0.19.
"""

_NARROW, _NARROW_PIXELS = 1 / 8, 1 / 50
"""The share of an array's range below which a slice is narrow, in general and for values that look like pixels."""

_FEW_SLICES = 4
"""The length up to which an axis is too short for the lines of an image."""

_LEAST_BACKGROUND = 0.1
"""The least share of an image's lines that its background covers."""

_SAMPLED_ROWS = 200
"""The number of rows in which that share and the bulk are measured."""

_TAIL = 0.03
"""The share of an array's values at each end that may be outliers, such as saturated pixels."""

_BEND = 0.5
"""The distance from the bulk, relative to its width, at which outliers begin to be compressed."""

_FAR = 4
"""The distance from the centre of the bulk, relative to its width, from which a pixel may be saturated."""


class Bulk(NamedTuple):
    """The interval that holds most values of an array. Those outside it are compressed logarithmically."""

    low: float
    high: float

    @staticmethod
    def of(values: NDArray[Any]) -> Bulk | None:
        """Returns the bulk of values, `[n, *shape]`, if outliers would squeeze it into a small part of their range."""
        low, high = np.quantile(values[:: math.ceil(len(values) / _SAMPLED_ROWS)].astype(float), [_TAIL, 1 - _TAIL])
        whole = float(values.max()) - float(values.min())
        return Bulk(float(low), float(high)) if 0 < high - low < _NARROW * whole else None

    def compressed(self, values: NDArray[Any]) -> NDArray[Any]:
        """Returns the values, `[n, *shape]`, without isolated saturated pixels, and with other outliers compressed."""
        return self._with_excess(self._without_saturated(values), np.log1p)

    def restored(self, values: NDArray[Any]) -> NDArray[Any]:
        """Undoes the compression of outliers."""
        return self._with_excess(values, np.expm1)

    def _without_saturated(self, values: NDArray[Any]) -> NDArray[Any]:
        """Replaces each far extreme value that has at most one such neighbour by the median around it.

        A network cannot predict where these pixels are, and would spread their variance over all others.
        """
        from scipy import ndimage

        is_far = np.abs(values - (self.low + self.high) / 2) > _FAR * (self.high - self.low)
        is_saturated = is_far & ((values == values.max()) | (values == values.min()))
        window = (1, *(3 if size > _FEW_SLICES else 1 for size in values.shape[1:]))
        is_isolated = is_saturated & (ndimage.convolve(is_far.astype(int), np.ones(window, int), mode="constant") <= 2)
        if not is_isolated.any():
            return values
        return np.where(is_isolated, ndimage.median_filter(values, window, mode="mirror"), values)

    def _with_excess(self, values: NDArray[Any], function: np.ufunc) -> NDArray[Any]:
        unit = _BEND * (self.high - self.low)
        inside = values.astype(float).clip(self.low, self.high)
        excess = values - inside
        return np.asarray(inside + np.sign(excess) * unit * function(np.abs(excess) / unit))


class ArrayRange(NamedTuple):
    """The range of an array variable.

    Arguments:
        is_pixels: whether the first training rows filled the range 0 to 1; None before there are any.
        axis: the axis of a row whose slices have separate ranges, or None.
        low, width: the start and the length of the range, as numbers or `[size]`. They are None for an ordinary vector.
    """

    is_pixels: bool | None = None
    axis: int | None = None
    low: Any = None
    width: Any = None


def fitted_range(before: ArrayRange, values: NDArray[Any], sizes: Sequence[int]) -> ArrayRange:
    """Returns the range for the training rows of a move, `[n, *shape]`, which come from sources with these `sizes`.

    Pixels keep the range 0 to 1 as long as each source fits it. Other values get the range that they span. Channels in
    different units get separate ranges, and keep them in later moves.
    """
    is_pixels, axis = before.is_pixels, before.axis
    if is_pixels is None:
        is_pixels = look_like_pixels(values)
        axis = _channel_axis(values, _NARROW_PIXELS) if is_pixels else None
    if values.ndim == 2 and not is_pixels:
        return ArrayRange(is_pixels)
    if axis is None:
        if is_pixels and all(map(_fits_pixels, np.split(values, np.cumsum(sizes)[:-1]))):
            return ArrayRange(is_pixels, None, 0.0, 1.0)
        axis = _channel_axis(values, _NARROW)
    if axis is None:
        return ArrayRange(is_pixels, None, *map(float, by_range(values)))
    low, high = _slice_ranges(values.min(axis=0), values.max(axis=0), axis)
    slices = np.indices(values.shape[1:])[axis].ravel()
    return ArrayRange(is_pixels, axis, low[slices], (high - low)[slices])


def look_like_pixels(values: NDArray[Any]) -> bool:
    """Returns whether values, `[n, *shape]`, fill the range 0 to 1. Those of a vector must not leave it at all."""
    is_inside = values.min() >= 0 and values.max() <= 1
    return bool(by_range(values) == (0.0, 1.0) and (values.ndim > 2 or is_inside))


def _fits_pixels(values: NDArray[Any]) -> bool:
    """Returns whether the rows of one source leave the range 0 to 1 by no more than a generator's noise."""
    if len(values) == 1 or (values.min() >= 0 and values.max() <= 1):  # A single row does not show a range.
        return True
    chance = 1 / math.sqrt(len(values))
    excess = np.sqrt(np.square(values - values.clip(0, 1)).mean(axis=0))
    bias = np.abs(values.mean(axis=0) - 0.5) - 0.5
    return bool(excess.max() <= _NOISE + chance and bias.max() <= _BIAS + chance)


def _channel_axis(values: NDArray[Any], narrow: float) -> int | None:
    """Returns the shortest axis with a slice that one common range would squeeze, unless that is an image's margin."""
    lowest, highest = values.min(axis=0), values.max(axis=0)
    whole = float(highest.max()) - float(lowest.min())
    ranges = [_slice_ranges(lowest, highest, axis) for axis in range(lowest.ndim)]
    are_narrow = [high - low < narrow * whole for low, high in ranges]
    with_margins = [axis for axis, is_narrow in enumerate(are_narrow) if _has_margins(is_narrow)]
    framed = with_margins if len(with_margins) > 1 else []

    for axis in np.argsort(lowest.shape, kind="stable").tolist():
        low, high = ranges[axis]
        squeezed = np.flatnonzero(are_narrow[axis] & (high > low))
        if axis in framed or not len(squeezed):
            continue
        narrowest = squeezed[np.argmin((high - low)[squeezed])]
        wide = values[:: math.ceil(len(values) / _SAMPLED_ROWS)].compress(~are_narrow[axis], axis + 1)
        if len(low) <= _FEW_SLICES or not _is_background(low[narrowest], high[narrowest], wide, whole):
            return int(axis)
    return None


def _has_margins(is_narrow: NDArray[np.bool_]) -> bool:
    return bool(len(is_narrow) > _FEW_SLICES and is_narrow[0] and is_narrow[-1] and not is_narrow.all())


def _is_background(low: float, high: float, wide: NDArray[Any], whole: float) -> bool:
    """Returns whether the values from `low` to `high` are also frequent in the wide slices, as a background is."""
    inside = np.count_nonzero((wide >= low) & (wide <= high))
    by_chance = 3 * (high - low) / whole  # A bell curve peaks at about three times its mean density.
    return bool(inside > (by_chance + _LEAST_BACKGROUND) * wide.size)


def _slice_ranges(lowest: NDArray[Any], highest: NDArray[Any], axis: int) -> tuple[NDArray[Any], NDArray[Any]]:
    """Returns the least and the largest value of each slice along an axis, given those of each position."""
    others = tuple(other for other in range(lowest.ndim) if other != axis)
    return lowest.min(axis=others).astype(np.float64), highest.max(axis=others).astype(np.float64)
