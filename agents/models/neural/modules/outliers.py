"""The treatment of outliers that `flow-matching` needs. Users' modules get their values without it."""

import math
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

_NARROW = 1 / 8
"""The share of an array's range below which its bulk counts as squeezed."""

_FEW_SLICES = 4
"""The length up to which an axis is too short for the lines of an image."""

_SAMPLED_ROWS = 200
"""The number of rows in which the bulk is measured."""

_RECURRING_SHARE, _RECURRING_ROWS = 0.05, 3
"""The share and the number of rows from which a far value at one place is a feature of the images."""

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

        A network cannot predict where these pixels are, and would spread their variance over all others. Those that
        recur at one place are kept.
        """
        from scipy import ndimage

        is_far = np.abs(values - (self.low + self.high) / 2) > _FAR * (self.high - self.low)
        is_saturated = is_far & ((values == values.max()) | (values == values.min()))
        is_saturated &= is_far.sum(axis=0) < max(_RECURRING_SHARE * len(values), _RECURRING_ROWS)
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
