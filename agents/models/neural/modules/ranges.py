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
"""The number of rows in which that share is measured."""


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


def fitted_range(before: ArrayRange, values: NDArray[Any], sizes: Sequence[int], own: Sequence[bool]) -> ArrayRange:
    """Returns the range for the training rows of a move, `[n, *shape]`, which come from sources with these `sizes`.

    Pixels keep the range 0 to 1 as long as each source fits it. Only received rows, which are not `own`, may leave it
    by a generator's noise. Other values get the range that they span. Channels in different units get separate ranges,
    and keep them in later moves.
    """
    is_pixels, axis = before.is_pixels, before.axis
    if is_pixels is None:
        is_pixels = look_like_pixels(values)
        axis = _channel_axis(values, _NARROW_PIXELS) if is_pixels else None
    if values.ndim == 2 and not is_pixels:
        return ArrayRange(is_pixels)
    if axis is None:
        if is_pixels and all(map(_fits_pixels, np.split(values, np.cumsum(sizes)[:-1]), own, strict=True)):
            return ArrayRange(is_pixels, None, 0.0, 1.0)
        axis = _channel_axis(values, _NARROW)
    if axis is None and look_like_pixels(values):
        return ArrayRange(is_pixels, None, 0.0, 1.0)
    if axis is None:
        least = float(values.min())
        return ArrayRange(is_pixels, None, least, float(values.max()) - least or 1.0)
    low, high = _slice_ranges(values.min(axis=0), values.max(axis=0), axis)
    slices = np.indices(values.shape[1:])[axis].ravel()
    return ArrayRange(is_pixels, axis, low[slices], (high - low)[slices])


def look_like_pixels(values: NDArray[Any]) -> bool:
    """Returns whether values, `[n, *shape]`, fill the range 0 to 1, and do not leave it."""
    return bool(by_range(values) == (0.0, 1.0) and values.min() >= 0 and values.max() <= 1)


def _fits_pixels(values: NDArray[Any], is_own: bool) -> bool:
    """Returns whether the rows of one source stay in the range 0 to 1, apart from the noise of received ones."""
    is_inside = bool(values.min() >= 0 and values.max() <= 1)
    if is_inside or is_own:
        return is_inside
    if len(values) == 1:  # A single row does not show a range.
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
