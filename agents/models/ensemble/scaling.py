"""Brings the inputs of the ensemble to one scale, shortens long tails, and bounds its numeric predictions."""

from dataclasses import dataclass
from typing import final

import numpy as np

from ..protocol import Array, Indices, Matrix
from ..seeding import draw_seed

_FARTHEST = 100
"""Values are clipped at this multiple of the typical distance from the median, as a code such as 99999 would be."""

_FEWEST_COMPONENTS, _COMPONENTS, _COMPONENT_ROWS = 16, 128, 2000

_SKEWED = 2.0
"""The skewness from which a column has a long tail."""

_NARROW, _WIDE = 0.3, 3.0
"""The standard deviations within which a column with a long tail, and any other column, is changed about linearly."""

_MARGIN, _FEW_TARGETS = 0.2, 3
"""A prediction may leave the range of n training targets by `_MARGIN` + `_FEW_TARGETS` / n times that range."""


@final
@dataclass(frozen=True, eq=False)
class Scaling:
    """Maps the `columns` that vary to (asinh((x − centre) / width) − mean) / deviation, within `low` and `high`."""

    columns: Indices
    low: Array
    high: Array
    centre: Array
    width: Array
    mean: Array
    deviation: Array

    @staticmethod
    def fit(x: Matrix) -> Scaling:
        """Fits the scaling to rows, `[n, d]`. The two values of an indicator end up 1 apart, however rare it is."""
        columns = np.flatnonzero(np.ptp(x, axis=0) > 0)
        values = x[:, columns].astype(np.float64)
        centre = np.median(values, axis=0)
        # Distinct values are used, because a column can be mostly 0.
        typical = np.array([np.median(np.abs(np.unique(column))) for column in (values - centre).T])
        values = np.clip(values, centre - _FARTHEST * typical, centre + _FARTHEST * typical)
        low, high = values.min(axis=0), values.max(axis=0)
        standard = (values - values.mean(axis=0)) / values.std(axis=0)
        skewness = np.einsum("nd,nd,nd->d", standard, standard, standard) / len(x)
        spread = np.minimum(values.std(axis=0), _WIDE * typical)
        width = spread * np.where(np.abs(skewness) > _SKEWED, _NARROW, _WIDE)
        compressed = np.arcsinh((values - centre) / width)
        is_indicator = ((values == low) | (values == high)).all(axis=0)
        deviation = np.where(is_indicator, np.ptp(compressed, axis=0), compressed.std(axis=0))
        margin = _WIDE * spread
        return Scaling(columns, low - margin, high + margin, centre, width, compressed.mean(axis=0), deviation)

    def matches(self, other: Scaling) -> bool:
        """Returns whether two encodings of the same rows, to which these were fitted, differ only in their units."""
        if not np.array_equal(self.columns, other.columns):
            return False
        return np.allclose([self.mean, self.deviation], [other.mean, other.deviation], rtol=0, atol=1e-6)

    def linear(self, x: Matrix) -> Array:
        """Returns the columns in units of their widths, without compression."""
        return np.asarray((np.clip(x[:, self.columns], self.low, self.high) - self.centre) / self.width)

    def __call__(self, x: Matrix) -> Matrix:
        """Returns the scaled columns."""
        return np.asarray((np.arcsinh(self.linear(x)) - self.mean) / self.deviation, np.float32, order="C")


def limits_of(targets: Array) -> Array:
    """Returns the smallest and the largest prediction of a model that was fitted to these targets, `[2]`."""
    margin = (_MARGIN + _FEW_TARGETS / len(targets)) * np.ptp(targets)
    return np.array([targets.min() - margin, targets.max() + margin])


def within(limits: Array | None, predictions: Array) -> Array:
    """Clips predictions to their limits, if there are any."""
    return predictions if limits is None else predictions.clip(limits[0], limits[1])


def principal_axes(x: Matrix, real: int, rng: np.random.Generator) -> Matrix:
    """Returns the projection onto the first principal components of the standardised columns, `[d, components]`.

    Their number follows that of the `real` rows, because generated rows repeat the noise of few real ones.
    """
    from sklearn.utils.extmath import randomized_svd

    sample = x[rng.permutation(len(x))[:_COMPONENT_ROWS]]
    spread = sample.std(axis=0)
    spread += 0.1 * (np.median(spread[spread > 0]) if spread.any() else 1.0)  # A rarely lit pixel must not dominate.
    count = int(np.clip(real // 3, _FEWEST_COMPONENTS, _COMPONENTS))
    _, _, axes = randomized_svd((sample - sample.mean(axis=0)) / spread, count, random_state=draw_seed(rng))
    return np.asarray((axes / spread).T, np.float32, order="C")
