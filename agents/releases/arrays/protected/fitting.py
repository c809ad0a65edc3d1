"""Fits a mixture to the noisy moments of private rows."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from .....games import Batch, Variable
from .....games.variables.variable import FEWEST_ROWS
from ....models.mixture.clustering import partition
from ....models.mixture.columns import Columns
from ....models.mixture.component import Component
from ....models.mixture.copies import fingerprints, identifying
from ....models.mixture.mixture import ANY_CLASS, Mixture
from ....models.mixture.residual import MOST_FACTORS, SharedResidual
from ....models.numerics import factors_of
from ....models.protocol import Array, Indices
from .coding import Coding
from .moments import Moments, NoisyMoments, outlying_parts, residuals_in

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

_GRAIN = 0.15
"""The part of the variance of an image's high frequencies that is generated, as independent noise in each pixel."""

_MOST_RELATIVE_VARIANCE = 12.0
"""The largest variance of a pixel, relative to the squared distance of its mean from a bound."""

_CONTRAST = 1.15
"""The factor on the variance of images, which restores the contrast that the shrinking of their means takes."""

_NEGLIGIBLE = 1e-4
"""The independent variance that each scaled value has at least."""


def protected_mixture(
    variables: Sequence[Variable], batch: Batch, labels: Indices, rows_per_cluster: int, max_clusters: int
) -> Mixture | None:
    """Returns a mixture of private rows that hides which rows they are, or None if they are too few.

    The mixture lacks the classes that have fewer than five different rows. If all have, they get one distribution.

    The noise is seeded by a digest of the rows. The same rows therefore always give the same mixture, so that neither
    further moves nor further runs average the noise away, and nobody can compute it without all the rows.

    Arguments:
        variables: those of the batch's variables that are modelled.
        labels: the class of each row, `[n]`.
    """
    used = _usable_rows(variables, batch, labels)
    if len(used) < FEWEST_ROWS or not variables:
        return None
    rng = np.random.default_rng(np.frombuffer(batch.digest(), "<u4"))
    class_sizes = Counter(labels.tolist())
    labels = labels[used]
    classes, sizes = np.unique(labels, return_counts=True)
    are_rare = sizes.max() < FEWEST_ROWS
    groups = [np.arange(len(labels))] if are_rare else [np.flatnonzero(labels == c) for c in classes]
    codings, parts = zip(*(Coding.fit(v, batch.select(used), rng) for v in variables), strict=True)
    z = np.hstack(parts)
    del parts
    size = min(rows_per_cluster, _UNLABELLED_CLUSTER) if ANY_CLASS in classes else rows_per_cluster
    by_group = [_clusters(z, rows, size, max_clusters, rng) for rows in groups]
    form = _Form(codings, z, [rows for clusters in by_group for rows in clusters], rng)

    components = []
    for rows, clusters in zip(groups, by_group, strict=True):
        for cluster, moments in zip(clusters, form.noisy.of_class(clusters), strict=True):
            for label in np.unique(labels[rows]).tolist():
                components.append(form.component(label, class_sizes[label] * len(cluster) / len(rows), moments))
    return Mixture(form.columns, tuple(components), known={}, shared=form.shared)


class _Form:
    """What all components have in common: the `noisy` moments of the site, the `columns`, and the `shared` residual.

    Arguments:
        z: the coordinates of the rows, `[n, d]`, which are overwritten.
        clusters: the positions of the rows of each cluster.
    """

    def __init__(
        self, codings: Sequence[Coding], z: Array, clusters: Sequence[Indices], rng: np.random.Generator
    ) -> None:
        self._codings = codings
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
        self.noisy = NoisyMoments(z, residuals, np.concatenate(rough), correlated, targets, rng)

        self._centre = self._possible_mean(self.noisy.site)
        self._bounds = np.hstack([coding.bounds for coding in codings]) - self._centre
        centres = zip(codings, self._split(self._centre), strict=True)
        scales = tuple(replace(one.scale, centre=centre * one.scale.spread) for one, centre in centres)
        self.columns = Columns(tuple(coding.variable for coding in codings), scales)
        factors = self._scaled(self.noisy.shared_factors())
        self._shared_variances = (factors**2).sum(axis=0)
        self.shared = SharedResidual(factors.astype(np.float16), np.concatenate(independent, dtype=np.float32), len(z))

    def component(self, label: int, rows: float, moments: Moments) -> Component:
        """Returns the component that has these moments, as far as values within the bounds can have them."""
        lowest, highest = self._bounds
        mean = self._possible_mean(moments) - self._centre
        factors = self._scaled(self.noisy.restored(factors_of(moments.covariance)[::-1]))
        residual = moments.rest * self._shared_variances + self.shared.independent
        variances = (factors**2).sum(axis=0) + residual
        # A value near a bound cannot vary much, as in a dark background. Its variance goes to the other values.
        with np.errstate(invalid="ignore"):
            room = 0.9 * np.nan_to_num((highest - mean) * (mean - lowest))
        # Noise lifts the mean of a background, which must not turn into a few bright pixels.
        calm = _MOST_RELATIVE_VARIANCE * np.minimum(highest - mean, mean - lowest) ** 2
        room = np.where(self._is_pixel, np.minimum(room, calm), room) + 1e-6 * variances
        total = moments.total * (_CONTRAST if self._is_pixel.any() else 1.0)
        gain = 1.0
        for _ in range(6):
            gain = np.clip(gain * total / np.minimum(gain * variances, room).sum(), 0.5, 3.0)
        kept = np.minimum(gain * variances, room) / variances
        factors *= np.sqrt(kept)
        return Component.of_censored(label, rows, mean, factors, residual * kept, self._bounds, self.columns)

    def _possible_mean(self, moments: Moments) -> Array:
        parts = self._split(self._scaled(self.noisy.restored(moments.mean[None]))[0])
        return np.hstack([one.nearest_mean(part) for one, part in zip(self._codings, parts, strict=True)])

    def _scaled(self, z: Array) -> Array:
        return np.hstack([one.scaled_values(part) for one, part in zip(self._codings, self._split(z), strict=True)])

    def _split(self, z: Array) -> list[Array]:
        return np.split(z, self._ends, axis=-1)


def _usable_rows(variables: Sequence[Variable], batch: Batch, labels: Indices) -> Indices:
    """Returns the positions of the rows that can hide. A rare class cannot, and a repeated long row would stand out."""
    rows = np.arange(len(labels))
    if large := identifying(variables):
        keys = labels.astype(np.uint64) + sum(fingerprints(batch[v.name]) for v in large)
        rows = np.sort(np.unique(keys, return_index=True)[1])
    classes, sizes = np.unique(labels[rows], return_counts=True)
    common = classes[sizes >= FEWEST_ROWS]
    return np.asarray(rows[np.isin(labels[rows], common)] if len(common) else rows)


def _clusters(z: Array, rows: Indices, size: int, most: int, rng: np.random.Generator) -> list[Indices]:
    """Divides the rows of a class into clusters, and returns the positions of each.

    Clusters cost noise. Those of about the given size must explain some variance, and smaller ones must be distinct.
    """
    centred: Any = (z[rows] - z[rows].mean(axis=0)).astype(np.float32, copy=False)

    def refined(clusters: list[Indices], count: int, fewest: float, allowed: float) -> list[Indices]:
        finer = partition(centred, np.ones(len(rows)), min(count, most), fewest, rng)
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
