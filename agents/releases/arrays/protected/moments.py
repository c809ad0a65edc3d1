"""The noisy moments of the private rows: first of all rows, then of each class, and then of each of its clusters."""

from collections.abc import Sequence
from typing import NamedTuple, final

import numpy as np

from .....topology._support.values.blocks import blocks_of
from ....models.protocol import Array, Indices
from .noise import noisy_covariance, noisy_mean

_SITE_MEAN, _CLASS_MEAN, _CLUSTER_MEAN, _COVARIANCE = 0.12, 0.4, 0.25, 2.0
"""The exposures. That of a covariance can be larger, because few of its directions survive the noise in full."""

_TARGETS = 2.0
"""The exposure of the covariances of all targets together."""

_OWN_AXES = 48
"""The number of leading principal axes along which each class and each cluster has its own covariance."""

_FEWEST_FOR_COVARIANCE = 20
"""A smaller class or cluster gets the covariance of the level above."""

_PRIOR_ROWS = 4
"""The weight, in rows, of the pooled variances in those that calibrate the noise of a mean."""

_MOST_CLIPPED = 50
"""The number of rows that are pulled towards their cluster's mean, if that is at most a tenth of all."""


_BLOCK = 256
"""The number of rows that are rotated at once, which bounds the size of temporary arrays."""


class Moments(NamedTuple):
    """The `mean`, `[d]`, and the `covariance` along the own axes, in the coordinates of `NoisyMoments`.

    `total` is the total variance, and `rest` is the factor on the variances along the other axes.
    """

    mean: Array
    covariance: Array
    total: float
    rest: float


@final
class NoisyMoments:
    """Measures private rows along their noisy principal axes. Each level is shrunk towards the level above.

    Arguments:
        z: the coordinates of the rows, `[n, d]`. They and `residuals` are overwritten.
        residuals: their differences from the mean of their cluster, scaled to estimate the covariance.
        rough: the rough variances of the residuals, `[d]`.
        correlated: the coordinates whose covariance is measured. The others are taken for independent.
        targets: those of them whose covariances with all others matter most, and get an exposure of their own.
        repeats: the number of rows of a typical person, whose exposures add up.

    Attributes:
        site: the moments of all rows.
    """

    def __init__(
        self,
        z: Array,
        residuals: Array,
        rough: Array,
        correlated: Indices,
        targets: Indices,
        repeats: float,
        rng: np.random.Generator,
    ) -> None:
        self._repeats = repeats
        self._rng = rng
        order = np.argsort(-rough, kind="stable")
        self._correlated = order[np.isin(order, correlated)]
        self._others = order[~np.isin(order, correlated)]
        leading = residuals[:, self._correlated]
        prior = np.diag(rough[self._correlated])
        for target in np.flatnonzero(np.isin(self._correlated, targets)):
            others = np.arange(len(prior)) != target
            products = leading[:, others] * leading[:, [target]]
            exposure = min(_CLASS_MEAN, _TARGETS / len(targets)) / repeats
            noisy = noisy_mean(products.mean(axis=0), products.var(axis=0), len(z), exposure, rng)
            prior[target, others] = prior[others, target] = noisy
        covariance = noisy_covariance(leading, prior, _COVARIANCE / repeats, rng)
        variances, axes = np.linalg.eigh(covariance)
        self._variances, self._axes = variances[::-1].clip(min=0), axes[:, ::-1]
        self._z, self._residuals = self._rotated(z), self._rotated(residuals)
        self._pooled = (self._residuals**2).mean(axis=0, dtype=np.float64)
        mean = self._mean(np.arange(len(z)), np.zeros(z.shape[1]), _SITE_MEAN)
        self.site = Moments(mean, np.diag(self._variances[:_OWN_AXES]), float(self._pooled.sum()), 1.0)

    def of_class(self, clusters: Sequence[Indices]) -> list[Moments]:
        """Returns the moments of the clusters of one class, given the positions of their rows."""
        rows = np.concatenate(clusters)
        if len(rows) == len(self._z):  # The covariance of the only class has been measured already.
            whole = self.site._replace(mean=self._mean(rows, self.site.mean, _CLASS_MEAN - _SITE_MEAN))
        else:
            whole = self._measured(rows, self.site, _CLASS_MEAN)
        if len(clusters) == 1:
            return [whole]
        return [self._measured(cluster, whole, _CLUSTER_MEAN) for cluster in clusters]

    def shared_factors(self) -> Array:
        """Returns the factors of the covariance beyond the own axes, `[rank, d]`, in the original coordinates."""
        return self.restored(np.diag(np.sqrt(self._variances))[_OWN_AXES:])

    def restored(self, rotated: Array) -> Array:
        """Returns the original coordinates `[n, d]` of rows along the first axes. Those along the others are 0."""
        leading = rotated[:, : len(self._correlated)]
        further = rotated[:, len(self._correlated) :]
        z = np.zeros((len(rotated), len(self._pooled)))
        z[:, self._correlated] = leading @ self._axes[:, : leading.shape[1]].T
        z[:, self._others[: further.shape[1]]] = further
        return z

    def _rotated(self, z: Array) -> Array:
        """Overwrites rows with their coordinates along the axes, and returns them."""
        for block in blocks_of(z, _BLOCK):
            block[:] = np.hstack([block[:, self._correlated] @ self._axes, block[:, self._others]])
        return z

    def _measured(self, rows: Indices, above: Moments, exposure: float) -> Moments:
        mean = self._mean(rows, above.mean, exposure)
        if len(rows) < _FEWEST_FOR_COVARIANCE:
            return above._replace(mean=mean)
        residuals, own = self._residuals[rows], len(above.covariance)
        covariance = noisy_covariance(residuals[:, :own], above.covariance, _COVARIANCE / self._repeats, self._rng)
        variances = (residuals**2).mean(axis=0)
        rest = variances[own:].sum() / max(self._pooled[own:].sum(), 1e-12)
        return Moments(mean, covariance, float(variances.sum()), float(rest))

    def _mean(self, rows: Indices, prior: Array, exposure: float) -> Array:
        z = self._z[rows]
        variances = (len(z) * z.var(axis=0) + _PRIOR_ROWS * self._pooled) / (len(z) - 1 + _PRIOR_ROWS)
        return prior + noisy_mean(z.mean(axis=0) - prior, variances, len(z), exposure / self._repeats, self._rng)


def residuals_in(z: Array, clusters: Sequence[Indices]) -> Array:
    """Returns the difference of each row from the mean of its cluster, `[n, d]`."""
    residuals = z.copy()
    for rows in clusters:
        mean = z[rows].mean(axis=0)
        residuals[rows] -= mean
    return residuals


def outlying_parts(residuals: Array, rough: Array) -> Array:
    """Returns the parts of the longest residuals that exceed the others. Noise for typical rows would not hide them."""
    norms = np.sqrt(residuals**2 @ (rough.clip(min=1e-12) ** -0.5).astype(residuals.dtype))
    bound = max(np.sort(norms)[-1 - min(len(norms) // 10, _MOST_CLIPPED)], 1e-12)
    return np.asarray(residuals * (1 - bound / np.maximum(norms, bound))[:, None])
