"""The noisy moments of the private rows: those of the site, of each class, and of each of its clusters."""

from collections.abc import Sequence
from typing import NamedTuple, final

import numpy as np

from .....topology._support.values.blocks import blocks_of
from ....models.protocol import Array, Indices
from .means import MeanNoise
from .noise import noisy_covariance, noisy_mean

_CLASS_MEAN, _CLUSTER_MEAN = 0.33, 0.1
"""The exposures of means. They are exchanged for rows without a label, whose clusters stand in for the classes."""

_OWN_COVARIANCE = 1.0
"""The exposure of the covariance of a class or a cluster. It is large, because few directions survive its noise."""

_CLASS_NOISE, _CLUSTER_NOISE = 1.5, 0.2
"""The largest variance of the noise that a mean keeps, relative to that of the rows. More would give absurd rows."""

_TARGETS = 2.0
"""The exposure of the covariances of all targets together."""

_LEAST_TARGET, _MOST_EXPLAINED = 0.2, 0.98
"""The least relative variance of a combination of targets, and the largest share of the variance that they explain."""

_OWN_AXES = 48
"""The number of leading principal axes along which each class and each cluster has its own covariance."""

_FEWEST_FOR_COVARIANCE = 20
"""A smaller class or cluster gets the covariance of the level above."""

_MOST_CLIPPED = 50
"""The number of rows that are pulled towards their cluster's mean, if that is at most a tenth of all."""

_TINY = 1e-12

_BLOCK = 256
"""The number of rows that are rotated at once, which bounds the size of temporary arrays."""


class Spread(NamedTuple):
    """The `covariance` of some rows along the own axes of `NoisyCovariances`.

    `total` is the total variance, and `rest` is the factor on the variances along the other axes.
    """

    covariance: Array
    total: float
    rest: float


class Means(NamedTuple):
    """The noisy mean of the `site`, `[d]`, and for each class those of its `clusters`, `[clusters, d]`."""

    site: Array
    clusters: list[Array]


def noisy_means(
    z: Array, by_class: Sequence[Sequence[Indices]], noise: MeanNoise, repeats: float, *, has_labels: bool
) -> Means:
    """Measures the rows z, given the positions of those of each cluster of each class. A person has `repeats` rows.

    The mean of the site follows from those of the classes, and the clusters of a class average to its mean.
    """
    of_class = _CLASS_MEAN
    of_cluster = _CLUSTER_MEAN
    if not has_labels and len(by_class[0]) > 1:
        of_class = _CLUSTER_MEAN
        of_cluster = _CLASS_MEAN
    of_classes = [noise.mean(z[np.concatenate(clusters)], of_class / repeats) for clusters in by_class]
    site = noise.centre_of(of_classes)
    of_clusters = []
    for clusters, measured in zip(by_class, of_classes, strict=True):
        mean = noise.tamed(measured, site, _CLASS_NOISE)
        means = mean[None]
        if len(clusters) > 1:
            noisy = [noise.mean(z[rows], of_cluster / repeats) for rows in clusters]
            means = np.array([noise.tamed(one, mean, _CLUSTER_NOISE) for one in noisy])
            means += mean - np.average(means, axis=0, weights=[one.rows for one in noisy])
        of_clusters.append(means)
    return Means(site, of_clusters)


@final
class NoisyCovariances:
    """Measures covariances along the noisy principal axes of the rows. Each level is shrunk towards the level above.

    Arguments:
        residuals: the differences of the rows from the mean of their cluster, `[n, d]`, scaled to estimate the
            covariance. They are overwritten.
        rough: their rough variances, `[d]`.
        correlated: the coordinates whose covariance is measured. The others are taken for independent.
        targets: those of them whose covariances with all others matter most, and get an exposure of their own.
        exposure: that of the covariance of all rows.
        repeats: the number of rows of a typical person, whose exposures add up.
    """

    def __init__(
        self,
        residuals: Array,
        rough: Array,
        correlated: Indices,
        targets: Indices,
        exposure: float,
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
        places = np.flatnonzero(np.isin(self._correlated, targets))
        for target in places:
            others = np.arange(len(prior)) != target
            products = leading[:, others] * leading[:, [target]]
            of_target = min(_CLASS_MEAN, _TARGETS / len(targets)) / repeats
            noisy = noisy_mean(products.mean(axis=0), products.var(axis=0), len(leading), of_target, rng)
            prior[target, others] = prior[others, target] = noisy
        covariance = noisy_covariance(leading, prior, exposure / repeats, rng)
        if len(places):
            _restore_targets(covariance, prior, places, (leading**2).mean(axis=0, dtype=np.float64))
        variances, axes = np.linalg.eigh(covariance)
        self._variances, self._axes = variances[::-1].clip(min=0), axes[:, ::-1]
        self._residuals = self._rotated(residuals)
        self._pooled = np.einsum("nd,nd->d", self._residuals, self._residuals, dtype=np.float64) / len(residuals)

    def of_class(self, clusters: Sequence[Indices]) -> list[Spread]:
        """Returns the spread of each cluster of one class, given the positions of their rows."""
        whole = Spread(np.diag(self._variances[:_OWN_AXES]), float(self._pooled.sum()), 1.0)
        rows = np.concatenate(clusters)
        if len(rows) < len(self._residuals):  # The covariance of the only class has been measured already.
            whole = self._measured(rows, whole)
        if len(clusters) == 1:
            return [whole]
        return [self._measured(cluster, whole) for cluster in clusters]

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

    def _measured(self, rows: Indices, above: Spread) -> Spread:
        if len(rows) < _FEWEST_FOR_COVARIANCE:
            return above
        residuals, own = self._residuals[rows], len(above.covariance)
        covariance = noisy_covariance(residuals[:, :own], above.covariance, _OWN_COVARIANCE / self._repeats, self._rng)
        variances = (residuals**2).mean(axis=0)
        rest = variances[own:].sum() / max(self._pooled[own:].sum(), 1e-12)
        return Spread(covariance, float(variances.sum()), float(rest))


def _restore_targets(covariance: Array, measured: Array, targets: Indices, variances: Array) -> None:
    """Gives a covariance the rows of its targets that were `measured` with less noise, in place.

    The other coordinates get the total of their `variances`, and at least the variance that the targets explain in each
    direction. Less would exaggerate the targets' slopes.
    """
    covariance[targets] = measured[targets]
    covariance[:, targets] = measured[:, targets]
    others = np.setdiff1d(np.arange(len(covariance)), targets)
    values, axes = np.linalg.eigh(measured[np.ix_(targets, targets)])
    factors = measured[np.ix_(others, targets)] @ axes / np.sqrt(values.clip(min=_LEAST_TARGET * values.mean()) + _TINY)
    directions, lengths, _ = np.linalg.svd(factors, full_matrices=False)
    total = max(variances[others].sum(), _TINY)
    shares = covariance[np.ix_(others, others)]
    shares /= max(shares.trace(), _TINY)
    found = (shares @ directions * directions).sum(axis=0)
    added = (lengths**2 / total - found).clip(min=0) / (1 - found).clip(min=_TINY)
    added *= min(1.0, _MOST_EXPLAINED / max(added.sum(), _TINY))
    covariance[np.ix_(others, others)] = total * ((1 - added.sum()) * shares + directions * added @ directions.T)


def residuals_in(z: Array, clusters: Sequence[Indices]) -> Array:
    """Returns the difference of each row from the mean of its cluster, `[n, d]`."""
    residuals = z.copy()
    for rows in clusters:
        mean = z[rows].mean(axis=0)
        residuals[rows] -= mean
    return residuals


def outlying_parts(residuals: Array, rough: Array) -> Array:
    """Returns the parts of the longest residuals that exceed the others. Noise for typical rows would not hide them."""
    norms = np.sqrt(
        np.einsum("nd,nd,d->n", residuals, residuals, (rough.clip(min=1e-12) ** -0.5).astype(residuals.dtype))
    )
    bound = max(np.sort(norms)[-1 - min(len(norms) // 10, _MOST_CLIPPED)], 1e-12)
    return np.asarray(residuals * (1 - bound / np.maximum(norms, bound))[:, None])
