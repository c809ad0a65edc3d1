"""Fits a mixture to the noisy moments of private rows."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from .....games import Batch, Variable
from .....games.variables.variable import FEWEST_ROWS
from ...protocol import Array, TooFewRowsError
from ..clustering import partition
from ..columns import Columns, Indices
from ..component import Component
from ..copies import fingerprints, identifying
from ..mixture import Mixture
from ..residual import MOST_FACTORS, SharedResidual
from .coding import Coding
from .moments import Moments, NoisyMoments, outlying_parts, residuals_in

FEWEST_PROTECTED = 2 * FEWEST_ROWS
"""The fewest private rows that must have a variable. With fewer, even its median would be a rare value."""

_MOST_COLUMNS = 2048
"""The number of columns of a vector whose correlations are measured."""

_GRAIN = 0.15
"""The part of the variance of an image's high frequencies that is generated, as independent noise in each pixel."""

_MOST_RELATIVE_VARIANCE = 12.0
"""The largest variance of a pixel, relative to the squared distance of its mean from a bound."""

_CONTRAST = 1.15
"""The factor on the variance of images, which restores the contrast that the shrinking of their means takes."""

_NEGLIGIBLE = 1e-4
"""The independent variance that each scaled value has at least."""


def protected_mixture(
    variables: Sequence[Variable], batches: Sequence[Batch], labels: Indices, rows_per_cluster: int, max_clusters: int
) -> Mixture:
    """Returns a mixture of the private rows that hides which rows they are. It has the variables that enough rows have.

    The noise is seeded by a digest of the rows. The same rows therefore always give the same mixture, so that neither
    further moves nor further runs average the noise away, and nobody can compute it without all the rows.

    Arguments:
        batches: the private rows, which may lack variables.
        labels: their classes, `[n]`.

    Raises:
        TooFewRowsError: fewer than `FEWEST_PROTECTED` different rows have any of the variables.
    """
    rng = np.random.default_rng(np.frombuffer(b"".join(batch.digest() for batch in batches), "<u4"))
    values = {v: np.concatenate([_values(v, batch) for batch in batches]) for v in variables}
    classes, class_sizes = np.unique(labels, return_counts=True)
    if large := identifying(variables):  # A repeated row would stand out from the noise.
        distinct = np.unique(sum(fingerprints(values[v]) for v in large) + labels.astype(np.uint64), return_index=True)
        if len(distinct[1]) < len(labels) and all(v.name in batch.space for v in large for batch in batches):
            values, labels = {v: x[distinct[1]] for v, x in values.items()}, labels[distinct[1]]
    values = {v: x for v, x in values.items() if np.isfinite(x[:, 0]).sum() >= FEWEST_PROTECTED}
    if not values:
        raise TooFewRowsError(
            f"the model has {len(labels)} different private rows, expected at least {FEWEST_PROTECTED} among which each "
            "can hide; give the player more rows, or set model.options.faithful=true if they are public"
        )
    codings, parts, shares = zip(*(_coded(v, x, labels, rng) for v, x in values.items()), strict=True)
    z = np.hstack(parts)
    by_class = [_clusters(z, np.flatnonzero(labels == c), rows_per_cluster, max_clusters, rng) for c in classes]
    form = _Form(codings, z, np.concatenate(shares), [rows for clusters in by_class for rows in clusters], rng)

    components = []
    for label, size, clusters in zip(classes.tolist(), class_sizes.tolist(), by_class, strict=True):
        for rows, moments in zip(clusters, form.noisy.of_class(clusters), strict=True):
            components.append(form.component(label, size * len(rows) / sum(map(len, clusters)), moments))
    return Mixture(form.columns, tuple(components), known={}, shared=form.shared)


class _Form:
    """What all components have in common: the `noisy` moments of the site, the `columns`, and the `shared` residual.

    Arguments:
        z: the coordinates of the rows, `[n, d]`.
        shares: the share of the rows that have each coordinate, `[d]`.
        clusters: the positions of the rows of each cluster.
    """

    def __init__(
        self, codings: Sequence[Coding], z: Array, shares: Array, clusters: Sequence[Indices], rng: np.random.Generator
    ) -> None:
        self._codings = codings
        self._is_pixel = np.concatenate([np.full(one.variable.size, bool(one.axes)) for one in codings])
        self._ends = np.cumsum([coding.variable.size for coding in codings])[:-1]
        residuals = residuals_in(z, clusters)
        rough = [one.rough_variances(part) for one, part in zip(codings, self._split(residuals), strict=True)]
        z = z - outlying_parts(residuals, np.concatenate(rough))
        residuals = residuals_in(z, clusters) * np.sqrt(shares * len(z) / max(len(z) - len(clusters), 1))
        is_correlated, independent = zip(*map(_correlated, codings, rough), strict=True)
        correlated = np.flatnonzero(np.concatenate(is_correlated))
        self.noisy = NoisyMoments(z, residuals, np.concatenate(rough) * shares, correlated, rng)

        self._centre = self._scaled(self.noisy.restored(self.noisy.site.mean[None]))[0]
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
        mean = (self._scaled(self.noisy.restored(moments.mean[None]))[0] - self._centre).clip(lowest, highest)
        strengths, directions = np.linalg.eigh(moments.covariance)
        factors = self._scaled(self.noisy.restored((directions * np.sqrt(strengths.clip(min=0))).T[::-1]))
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
        return Component.of_censored(
            label, rows, mean, factors * np.sqrt(kept), residual * kept, self._bounds, self.columns
        )

    def _scaled(self, z: Array) -> Array:
        return np.hstack([one.scaled_values(part) for one, part in zip(self._codings, self._split(z), strict=True)])

    def _split(self, z: Array) -> list[Array]:
        return np.split(z, self._ends, axis=-1)


def _values(variable: Variable, batch: Batch) -> Array:
    """Returns the values of a variable, `[n, size]`, which are NaN if the rows lack it."""
    if variable.name not in batch.space:
        return np.full((len(batch), variable.size), np.nan)
    return batch[variable.name].reshape(len(batch), variable.size).astype(np.float64).clip(-1e100, 1e100)


def _coded(variable: Variable, x: Array, labels: Indices, rng: np.random.Generator) -> tuple[Coding, Array, Array]:
    """Returns the coding of a variable, the coordinates of all rows, and the share of the rows that have each.

    A row that lacks the variable gets the mean of its class. The other rows weigh more in that mean, so they are moved
    away from it, which calibrates the noise to their influence.
    """
    has = np.isfinite(x[:, 0])
    coding, known = Coding.fit(variable, x[has], rng)
    z = known
    if not has.all():
        z = np.tile(known.mean(axis=0), (len(x), 1))
        for label in np.unique(labels[has]):
            rows = known[labels[has] == label]
            z[labels == label] = mean = rows.mean(axis=0)
            z[has & (labels == label)] += (rows - mean) / has.mean()
    return coding, z, np.full(variable.size, has.mean())


def _clusters(z: Array, rows: Indices, size: int, most: int, rng: np.random.Generator) -> list[Indices]:
    """Divides the rows of a class into clusters of about this size, and returns the positions of each."""
    centred = (z[rows] - z[rows].mean(axis=0)).astype(np.float32)
    count = min(len(rows) // size, most)
    return [rows[inside] for inside in partition(centred, np.ones(len(rows)), count, size / 2, rng)]


def _correlated(coding: Coding, rough: Array) -> tuple[Array, Array]:
    """Returns the mask of the coordinates whose covariance is measured, and the independent variance of each value."""
    is_correlated = np.zeros(len(rough), bool)
    is_correlated[np.argsort(-rough, kind="stable")[: MOST_FACTORS if coding.axes else _MOST_COLUMNS]] = True
    others = rough * ~is_correlated
    independent = np.full(len(rough), _GRAIN * others.mean()) if coding.axes else others
    return is_correlated, independent + _NEGLIGIBLE
