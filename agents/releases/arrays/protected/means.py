"""The noisy means of classes and clusters.

The noise is unbiased, so it averages out over sites, and a receiver can filter it with its own rows. Its covariance is
about the square root of that of the rows, which gives the least squared error for an exposure; see `noise`. The few
draws of that noise reveal next to nothing about this covariance, which therefore needs no noise itself.
"""

from collections.abc import Sequence
from typing import NamedTuple, final

import numpy as np

from .....topology._support.values.blocks import blocks_of
from ....models.mixture.clustering import principal_factors
from ....models.protocol import Array, Mask
from .noise import band_averages, exposure_of, least_level

_ROWS_PER_AXIS, _MOST_AXES = 5, 96
"""The noise follows one principal axis for so many rows. Further axes would point at single rows."""

_IMAGES_PER_AXIS = 25
"""The same for images, whose frequencies already give the noise most of its shape."""

_LEAST_LENGTH = 0.01
"""Rows that vary along few axes alone still get noise across them, as if they had this relative spread there."""

_PRIOR_ROWS = 4
"""The weight, in rows, of the pooled variances in those that calibrate the noise of a mean."""

_COARSE = 96
"""The number of frequencies whose noise is left for the receivers to average."""

_BLOCK = 256
"""The number of rows that are projected at once, which bounds the size of temporary arrays."""

_TINY = 1e-12


class NoisyMean(NamedTuple):
    """The `values` of a mean, `[d]`, the `level` of their noise, and the number of its `rows`."""

    values: Array
    level: float
    rows: int


@final
class MeanNoise:
    """Adds noise to means in k + d directions: along k principal axes of the rows, and in the rest of each coordinate.

    Arguments:
        residuals: the differences of the rows from the means of their clusters, `[n, d]`.
        rough: their rough variances, `[d]`. A coordinate with the variance 0 gets no noise.
        is_frequency: which coordinates are cosine coefficients, `[d]`.
    """

    def __init__(self, residuals: Array, rough: Array, is_frequency: Mask, rng: np.random.Generator) -> None:
        self._rng = rng
        self._order = np.argsort(-rough, kind="stable")
        self._is_fine = is_frequency.copy()
        self._is_fine[self._order[:_COARSE]] = False
        self._varies = rough > 0
        self._unit = np.sqrt(rough.clip(min=_TINY))
        rows_per_axis = _IMAGES_PER_AXIS if is_frequency.all() else _ROWS_PER_AXIS
        count = min(len(residuals) // rows_per_axis, _MOST_AXES, len(rough) - 1)
        factors = principal_factors(np.divide(residuals, self._unit, dtype=np.float32), count + 1, rng)
        lengths = np.linalg.norm(factors, axis=1).astype(np.float64).clip(min=_TINY)
        floor = max(lengths[-1], _LEAST_LENGTH * lengths[0])
        is_leading = lengths > floor
        self._axes = factors[is_leading] / lengths[is_leading, None]
        of_rest = 1 / self._unit
        self._shape = np.r_[lengths[is_leading] / floor * (self._axes**2 @ of_rest), of_rest]
        self._pooled = self._variances(residuals)

    def mean(self, rows: Array, exposure: float) -> NoisyMean:
        """Returns the mean of some rows with the least noise for an exposure."""
        count = len(rows)
        mean = rows.mean(axis=0, dtype=np.float64)
        variances = (count * self._variances(rows, mean) + _PRIOR_ROWS * self._pooled) / (count - 1 + _PRIOR_ROWS)
        level = least_level(lambda level: exposure_of(variances / (level * self._shape), count), exposure)
        noise = np.sqrt(level * self._shape) * self._rng.standard_normal(len(self._shape))
        return NoisyMean(mean + self._joined(noise), level, count)

    def centre_of(self, means: Sequence[NoisyMean]) -> Array:
        """Returns the mean of the rows of all these means, shrunk towards 0 by a Wiener filter."""
        shares = np.array([mean.rows for mean in means]) / sum(mean.rows for mean in means)
        values = shares @ np.array([mean.values for mean in means])
        return self._filtered(values, shares**2 @ [mean.level for mean in means])

    def tamed(self, mean: NoisyMean, centre: Array, most: float) -> Array:
        """Pulls a mean towards a centre in the directions where its noise exceeds `most` times the rows' variance.

        The high frequencies of images are filtered, because their noise would show as speckles.
        """
        difference = mean.values - centre
        kept = np.sqrt(most * self._pooled / (mean.level * self._shape)).clip(max=1)
        bounded = self._joined(kept * self._split(difference[None])[0])
        return centre + np.where(self._is_fine, self._filtered(difference, mean.level), bounded)

    def _filtered(self, values: Array, level: float) -> Array:
        """Applies a Wiener filter for noise of a level. Coordinates of similar variance have similar signals."""
        of_axes, of_rest = np.split(level * self._shape, [len(self._axes)])
        noise = self._varies * self._unit**2 * (of_axes @ self._axes**2 + of_rest)
        energies = np.empty(len(values))
        energies[self._order] = band_averages(values[self._order] ** 2)
        energies = np.maximum(energies, values**2 / 3)  # Straight edges give single large coefficients.
        return np.asarray(values * (1 - noise / energies.clip(min=_TINY)).clip(min=0))

    def _variances(self, rows: Array, mean: Array | float = 0.0) -> Array:
        squares = sum((self._split(block - mean) ** 2).sum(axis=0) for block in blocks_of(rows, _BLOCK))
        return np.asarray(squares / len(rows))

    def _split(self, rows: Array) -> Array:
        """Returns the parts of rows in the directions, `[n, k + d]`."""
        scaled = rows / self._unit
        along = scaled @ self._axes.T
        return np.hstack([along, scaled - along @ self._axes])

    def _joined(self, parts: Array) -> Array:
        along, rest = np.split(parts, [len(self._axes)])
        return np.asarray(self._varies * self._unit * (rest + (along - self._axes @ rest) @ self._axes))
