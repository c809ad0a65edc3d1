"""Fits a mixture to the noisy moments of private rows."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from .....games import Batch, Variable
from ....models.mixture.class_rows import MAX_CLUSTERS
from ....models.mixture.clustering import partition
from ....models.mixture.columns import Columns
from ....models.mixture.component import Component
from ....models.mixture.mixture import ANY_CLASS, Mixture
from ....models.mixture.residual import MOST_FACTORS, SharedResidual
from ....models.numerics import factors_of
from ....models.protocol import Array, Indices
from .coding import Coding
from .means import MeanNoise
from .moments import NoisyCovariances, Spread, noisy_means, outlying_parts, residuals_in
from .people import Measured

_MOST_COLUMNS = 2048
"""The number of columns of a vector whose correlations are measured."""

_SMALLEST_CLUSTER, _ROWS_PER_COORDINATE = 25, 5
"""Short vectors get small clusters, which need little noise and must follow skewed or curved distributions."""

_UNLABELLED_CLUSTER = 40
"""Rows without a label get small clusters, which must stand in for their classes."""

_USEFUL, _DISTINCT = 0.92, 0.5
"""The largest parts of the variance that the usual clusters, and then smaller ones, may leave unexplained."""

_MOST_TARGETS = 16
"""Up to this many scalar variables beside arrays are taken for targets, whose relation to the arrays matters most."""

_COVARIANCE, _IMAGE_COVARIANCE = 0.2, 0.7
"""The exposure of a site's covariance. Attacks gain less from that of cosines, which its prior mostly explains."""

_FEW_ROWS = 120
"""With fewer rows, the covariance of vectors gets more exposure, or no correlation would survive its noise."""

_GRAIN = 0.15
"""The part of the variance of an image's high frequencies that is generated, as independent noise in each pixel."""

_MOST_RELATIVE_VARIANCE = 12.0
"""The largest variance of a pixel, relative to the squared distance of its mean from a bound."""

_CONTRAST = 1.15
"""The factor on the variance of images, which restores the contrast that the shrinking of their means takes."""

_NEGLIGIBLE = 1e-4
"""The independent variance that each scaled value has at least."""


def protected_mixture(
    variables: Sequence[Variable],
    batch: Batch,
    labels: Indices,
    measured: Measured,
    size: int,
    rng: np.random.Generator,
) -> Mixture:
    """Returns a mixture of private rows that hides which rows they are. It has the classes of the `measured` rows.

    Arguments:
        variables: those of the batch's variables that are modelled.
        labels: the class of each row, `[n]`.
        size: the usual number of rows in a cluster.
    """
    class_sizes = Counter(labels.tolist())
    labels = labels[measured.rows]
    classes = np.unique(labels).tolist()
    repeats = measured.classes_of_person
    codings, parts = zip(*(Coding.fit(v, batch.select(measured.rows), repeats, rng) for v in variables), strict=True)
    z = np.hstack(parts)
    del parts
    if ANY_CLASS in classes:
        size = min(size, _UNLABELLED_CLUSTER)
    by_class = [_clusters(z, np.flatnonzero(labels == label), size, rng) for label in classes]
    form = _Form(codings, z, by_class, repeats, rng, has_labels=ANY_CLASS not in classes)

    components = []
    for label, clusters, means in zip(classes, by_class, form.means, strict=True):
        rows_per_measured = class_sizes[label] / sum(map(len, clusters))
        for cluster, mean, spread in zip(clusters, means, form.noisy.of_class(clusters), strict=True):
            components.append(form.component(label, rows_per_measured * len(cluster), mean, spread))
    return Mixture(form.columns, tuple(components), known={}, shared=form.shared)


class _Form:
    """What all components have in common: the `noisy` covariances, the `columns` and the `shared` residual.

    `means` has the noisy means of the clusters of each class.

    Arguments:
        z: the coordinates of the rows, `[n, d]`, which are overwritten.
        by_class: the positions of the rows of each cluster of each class.
        repeats: the number of rows of a typical person.
    """

    def __init__(
        self,
        codings: Sequence[Coding],
        z: Array,
        by_class: Sequence[Sequence[Indices]],
        repeats: float,
        rng: np.random.Generator,
        *,
        has_labels: bool,
    ) -> None:
        self._codings = codings
        clusters = [rows for of_class in by_class for rows in of_class]
        sizes = np.array([coding.variable.size for coding in codings])
        self._is_pixel = np.repeat([bool(coding.axes) for coding in codings], sizes)
        self._ends = sizes.cumsum()[:-1]
        residuals = residuals_in(z, clusters)
        rough = [one.rough_variances(part) for one, part in zip(codings, self._split(residuals), strict=True)]
        z -= outlying_parts(residuals, np.concatenate(rough))
        del residuals
        residuals = residuals_in(z, clusters)
        residuals *= np.sqrt(len(z) / max(len(z) - len(clusters), 1))
        is_correlated, independent = zip(*map(_correlated, codings, rough, strict=True), strict=True)
        correlated = np.flatnonzero(np.concatenate(is_correlated))
        scalars = np.flatnonzero(np.repeat(sizes == 1, sizes))
        targets = scalars if len(scalars) <= min(_MOST_TARGETS, len(sizes) - 1) else scalars[:0]
        noise = MeanNoise(residuals, np.concatenate(rough), self._is_pixel, rng)
        site, self.means = noisy_means(z, by_class, noise, repeats, has_labels=has_labels)
        exposure = _IMAGE_COVARIANCE if self._is_pixel.all() else _COVARIANCE
        if not self._is_pixel.any():
            exposure *= max(1.0, _FEW_ROWS / len(z))
        self.noisy = NoisyCovariances(residuals, np.concatenate(rough), correlated, targets, exposure, repeats, rng)

        self._centre = self._possible_mean(site)
        self._bounds = np.hstack([coding.bounds for coding in codings]) - self._centre
        centres = zip(codings, self._split(self._centre), strict=True)
        scales = tuple(replace(one.scale, centre=centre * one.scale.spread) for one, centre in centres)
        self.columns = Columns(tuple(coding.variable for coding in codings), scales)
        factors = self._scaled(self.noisy.shared_factors())
        self._shared_variances = (factors**2).sum(axis=0)
        self.shared = SharedResidual(factors.astype(np.float16), np.concatenate(independent, dtype=np.float32), len(z))

    def component(self, label: int, rows: float, mean: Array, spread: Spread) -> Component:
        """Returns the component that has these moments, as far as values within the bounds can have them."""
        lowest, highest = self._bounds
        mean = self._possible_mean(mean) - self._centre
        factors = self._scaled(self.noisy.restored(factors_of(spread.covariance)[::-1]))
        residual = spread.rest * self._shared_variances + self.shared.independent
        variances = (factors**2).sum(axis=0) + residual
        # A value near a bound cannot vary much, as in a dark background. Its variance goes to the other values.
        with np.errstate(invalid="ignore"):
            room = 0.9 * np.nan_to_num((highest - mean) * (mean - lowest))
        # Noise lifts the mean of a background, which must not turn into a few bright pixels.
        calm = _MOST_RELATIVE_VARIANCE * np.minimum(highest - mean, mean - lowest) ** 2
        room = np.where(self._is_pixel, np.minimum(room, calm), room) + 1e-6 * variances
        total = spread.total * (_CONTRAST if self._is_pixel.any() else 1.0)
        gain = 1.0
        for _ in range(6):
            gain = np.clip(gain * total / np.minimum(gain * variances, room).sum(), 0.5, 3.0)
        kept = np.minimum(gain * variances, room) / variances
        factors *= np.sqrt(kept)
        return Component.of_censored(label, rows, mean, factors, residual * kept, self._bounds, self.columns)

    def _possible_mean(self, mean: Array) -> Array:
        parts = self._split(self._scaled(mean[None])[0])
        return np.hstack([one.nearest_mean(part) for one, part in zip(self._codings, parts, strict=True)])

    def _scaled(self, z: Array) -> Array:
        return np.hstack([one.scaled_values(part) for one, part in zip(self._codings, self._split(z), strict=True)])

    def _split(self, z: Array) -> list[Array]:
        return np.split(z, self._ends, axis=-1)


def _clusters(z: Array, rows: Indices, size: int, rng: np.random.Generator) -> list[Indices]:
    """Divides the rows of a class into clusters, and returns the positions of each.

    Clusters cost noise. Those of about the given size must explain some variance, and smaller ones must be distinct.
    """
    centred: Any = (z[rows] - z[rows].mean(axis=0)).astype(np.float32, copy=False)

    def refined(clusters: list[Indices], count: int, fewest: float, allowed: float) -> list[Indices]:
        finer = partition(centred, np.ones(len(rows)), min(count, MAX_CLUSTERS), fewest, rng)
        before, after = (np.sum(residuals_in(centred, one) ** 2) for one in (clusters, finer))
        return finer if after < allowed * before else clusters

    size = min(size, max(_SMALLEST_CLUSTER, _ROWS_PER_COORDINATE * z.shape[1]))
    clusters = refined([np.arange(len(rows))], len(rows) // size, size / 2, _USEFUL)
    if (count := min(len(rows) // _SMALLEST_CLUSTER, 4 * len(clusters) + 4)) > 2 * len(clusters):
        clusters = refined(clusters, count, _SMALLEST_CLUSTER / 2, _DISTINCT)
    return [rows[inside] for inside in clusters]


def _correlated(coding: Coding, rough: Array) -> tuple[Array, Array]:
    """Returns the mask of the coordinates whose covariance is measured, and the independent variance of each value."""
    is_correlated = np.zeros(len(rough), bool)
    is_correlated[np.argsort(-rough, kind="stable")[: MOST_FACTORS if coding.axes else _MOST_COLUMNS]] = True
    others = rough * ~is_correlated
    independent = np.full(len(rough), _GRAIN * others.mean()) if coding.axes else others
    return is_correlated, independent + _NEGLIGIBLE
