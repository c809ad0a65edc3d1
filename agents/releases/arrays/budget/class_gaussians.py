"""Converts noisy class means and covariances to a mixture."""

from collections.abc import Sequence

import numpy as np

from .....games.variables.variable import holds_integers
from ....models.mixture.columns import Columns, Scale
from ....models.mixture.component import Component
from ....models.mixture.mixture import Mixture
from ....models.mixture.residual import SharedResidual
from ....models.numerics import factors_of
from ....models.protocol import Array
from ...estimation.moments import Classes, Moments
from .coordinates import Coordinates

_INDEPENDENT = 1e-4
"""The part of the mean variance of a variable that each of its values has independently of the others."""


def class_gaussians(labels: Sequence[int], classes: Classes, moments: Moments, coordinates: Coordinates) -> Mixture:
    """Returns the mixture with one Gaussian for each class. Its rows keep the domain's bounds, and the class means."""
    domain = coordinates.domain
    # Noise is added back after the inverse map, whose curvature would turn it into outliers.
    denoised = moments.denoised
    means = coordinates.points(denoised) + coordinates.directions(moments.means - denoised)
    common, of_classes = _separated(moments.covariance, len(labels), coordinates)
    factors, independent = _factors(common, coordinates)
    variances = (factors**2).sum(axis=0) + independent
    centre = np.average(means, axis=0, weights=classes.counts)
    spread = np.sqrt(variances)

    scales = tuple(
        Scale(one.centre + one.width * centre[at], one.width * spread[at], np.empty(0), grid=one.levels())
        for one, at in domain
    )
    columns = Columns(tuple(one.variable for one in domain.ranges), scales)
    limit = domain.limits
    is_whole = columns.mask([v.name for v in columns.variables if v.kind == "binary" or holds_integers(v)])
    components = []
    means = means.clip(-limit, limit)
    for label, rows, mean, (level, own) in zip(labels, classes.counts.tolist(), means, of_classes, strict=True):
        wanted = level * variances + (own**2).sum(axis=0)
        kept = np.minimum(1.0, 0.9 * (limit - mean) * (limit + mean) / wanted + 1e-6)
        gaussian = Component.of_gaussian(
            label, rows, rows, (mean - centre) / spread, own * np.sqrt(kept) / spread, level * kept, columns
        )
        components.append(gaussian.censored((-limit - centre) / spread, (limit - centre) / spread, is_whole, columns))
    shared = SharedResidual(
        (factors / spread).astype(np.float16), (independent / variances).astype(np.float32), int(classes.counts.sum())
    )
    return Mixture(columns, tuple(components), known={}, shared=shared)


def _separated(covariance: Array, classes: int, coordinates: Coordinates) -> tuple[Array, list[tuple[float, Array]]]:
    """Returns a common covariance C, and for each class the level l and the factors W of its covariance lC + WᵀW.

    C is in the coordinates of the release, and W, `[rank, d]`, is in the domain's units.
    """
    if covariance.ndim < 3:
        return covariance, classes * [(1.0, np.empty((0, coordinates.domain.size)))]
    values, vectors = np.linalg.eigh(covariance)
    least = values[:, 0]
    of_classes = []
    for level, excess, axes in zip(least / least.mean(), values - least[:, None], vectors, strict=True):
        strongest = np.flatnonzero(excess > 1e-6 * excess[-1])[::-1]
        of_classes.append((float(level), coordinates.directions((axes * np.sqrt(excess)).T[strongest])))
    return np.full(values.shape[1], least.mean()), of_classes


def _factors(covariance: Array, coordinates: Coordinates) -> tuple[Array, Array]:
    """Returns V, `[rank, d]`, and the variances ψ, `[d]`, of the covariance VᵀV + diag(ψ) in the domain's units."""
    domain = coordinates.domain
    independent = np.zeros(domain.size)
    if covariance.ndim == 2:
        factors = coordinates.directions(factors_of(covariance))
    else:
        coefficients = sum(basis.count for basis in coordinates.images.values())
        deviations = np.sqrt(covariance)
        factors = coordinates.directions(np.eye(coefficients, len(deviations)) * deviations)
        deviations[:coefficients] = 0
        independent = coordinates.directions(deviations[None])[0] ** 2
    variances = (factors**2).sum(axis=0) + independent
    for position, (_, at) in enumerate(domain):
        reference = variances[at].mean() if position in coordinates.images else variances[at]
        independent[at] += _INDEPENDENT * reference
    return factors, independent.clip(min=np.finfo(np.float64).tiny)
