"""Differentially private clusters of the rows of one class, with a mean and a covariance for each."""

from typing import NamedTuple

import numpy as np

from .....games.releases.queries import Queries
from ....models.mixture.clustering import nearest_centres
from ....models.numerics import factors_of
from ....models.protocol import Array
from .domain import Domain

SHARES = {
    "class norm": 0.005,
    "class mean": 0.035,
    "norm in the basis": 0.005,
    "class covariance": 0.21,
    "Lloyd counts": 0.025,
    "Lloyd sums": 0.075,
    "cluster counts": 0.01,
    "cluster norm": 0.015,
    "cluster mean": 0.27,
    "whitened norm": 0.015,
    "cluster covariance": 0.23,
    "norm of squares": 0.015,
    "cluster variances": 0.09,
}
"""The share of the budget of each query. They sum to 1, since a row is in only one cluster at each step."""

_LLOYD_STEPS, _LLOYD_DIMENSIONS, _MOST_CLUSTERS, _MOST_FREQUENCIES, _MOST_AXES = 4, 10, 64, 400, 80

_HEADROOM = 1.5
"""The bound of a query for a mean norm, as a multiple of the value that earlier answers suggest."""

_TIGHTEST, _LOOSENED_BELOW = 1.1, 0.2
"""The smallest clipping bound, as a multiple of the mean norm, and the relative noise below which it is raised."""


class Cluster(NamedTuple):
    """The noisy moments of a cluster: its number of `rows`, `mean` `[d]`, `factors` `[rank, d]` and `variances` `[d]`.

    `noise` is the standard deviation of the noise that was added to each value of the mean.
    """

    rows: float
    mean: Array
    factors: Array
    variances: Array
    noise: float


def private_clusters(
    x: Array, present: Array, count: float, domain: Domain, queries: Queries, rng: np.random.Generator
) -> list[Cluster]:
    """Returns at least one cluster. The rows are read only by `queries`, whose shares for each row sum to 1.

    1. The mean of the class, and its covariance in the public basis, give principal axes.
    2. Noisy steps of Lloyd's algorithm along the leading axes give the centres of the clusters.
    3. Each cluster gets a mean, a covariance along the axes, and a variance for each column.

    Before a query, each row is transformed by a function of only this row and earlier answers. Removing a row therefore
    removes one term from the sums of its cluster, and changes no other. The numbers of clusters, axes and frequencies
    grow with `count` / σ.

    Arguments:
        x: the private rows in the units of the domain, `[n, d]`. A missing value is NaN, and counts as the mean.
        present: the noisy fraction of rows that have each column, `[d]`.
        count: the noisy number of rows.
        rng: draws the initial centres.

    Source: Blum, Dwork, McSherry & Nissim, *Practical Privacy: The SuLQ Framework*, 2005, for noisy k-means and PCA.
    """
    signal, largest = count / queries.sigma, np.sqrt(domain.size) / 2
    norm = queries.mean_norm(_centred(x, 0.0), largest, count, SHARES["class norm"])
    mean, noise = _mean(_centred(x, 0.0), norm, count, queries, SHARES["class mean"], largest)
    mean = domain.denoised(mean, noise) / present
    centred = _centred(x, mean)

    basis = domain.basis(int(np.clip(3.6 * np.sqrt(signal), 16, _MOST_FREQUENCIES)))
    z = centred @ basis.T
    spread = queries.mean_norm(z, _HEADROOM * norm, count, SHARES["norm in the basis"])
    values, vectors, level = _spectrum(z, spread, count, queries, SHARES["class covariance"])
    kept = int(np.clip(0.7 * np.sqrt(signal), 8, _MOST_AXES))
    axes = vectors[:kept] @ basis
    variances = np.maximum(values, level * np.linspace(0.5, 0.15, len(values)))[:kept]

    leading = axes[:_LLOYD_DIMENSIONS]
    z, k = centred @ leading.T, int(np.clip((signal / 70) ** 0.6, 1, _MOST_CLUSTERS))
    centres = _lloyd(z, variances[:_LLOYD_DIMENSIONS], k, count, queries, rng)
    nearest = nearest_centres(z, centres)
    sizes = queries.counts(nearest, k, SHARES["cluster counts"])
    # Most of the weight of a class is known from `count`. With one cluster, all of it is.
    sizes = np.maximum(sizes + (count - sizes.sum()) / k, 1.0)
    # The part of a row outside of the basis is not in `spread`.
    bound = _HEADROOM * min(norm, _HEADROOM * spread * (domain.size / len(basis)) ** 0.1)
    return [
        _cluster(x[nearest == j], mean + centres[j] @ leading, sizes[j], bound, axes, variances, domain, queries)
        for j in queries.disjoint(np.flatnonzero(sizes >= min(count / k / 5, sizes.max())))
    ]


def _lloyd(z: Array, variances: Array, k: int, count: float, queries: Queries, rng: np.random.Generator) -> Array:
    """Returns k centres for centred rows `[n, m]`. A centre with few rows is moved to split the largest cluster."""
    share = SHARES["Lloyd sums"] / _LLOYD_STEPS
    bound = _clipping_bound(np.sqrt(variances.sum()), np.sqrt(z.shape[1]) * queries.deviation(share) * k / count)
    centres = 0.3 * np.sqrt(variances) * rng.standard_normal((k, len(variances))) * (k > 1)
    for _ in range(_LLOYD_STEPS if k > 1 else 0):
        nearest = nearest_centres(z, centres)
        sizes = queries.counts(nearest, k, SHARES["Lloyd counts"] / _LLOYD_STEPS)
        sums = queries.totals(z, nearest, k, bound, share)
        centres = sums / sizes.clip(min=count / k / 4)[:, None]
        for small in np.flatnonzero(sizes < count / k / 3):
            large, offset = sizes.argmax(), 0.05 * np.sqrt(variances) * rng.standard_normal(len(variances))
            centres[[small, large]] = centres[large] + offset, centres[large] - offset
            sizes[[small, large]] = sizes[large] / 2
    return np.asarray(centres)


def _cluster(
    x: Array, centre: Array, count: float, bound: float, axes: Array, variances: Array, domain: Domain, queries: Queries
) -> Cluster:
    """Measures the rows of one cluster, which lie within about `bound` of `centre`.

    `variances` are those of the whole class along the `axes`.
    """
    centred = _centred(x, centre)
    norm = queries.mean_norm(centred, bound, count, SHARES["cluster norm"])
    shift, noise = _mean(centred, norm, count, queries, SHARES["cluster mean"])
    along = axes @ shift @ axes
    mean = centre + along + domain.denoised(shift - along, noise)
    centred = _centred(x, mean)

    # Partial whitening keeps the leading axes from taking all of the clipping bound.
    stretch, expected = variances**0.25, np.sqrt(variances)
    z = centred @ axes.T / stretch
    spread = queries.mean_norm(z, _HEADROOM * np.sqrt(expected.sum()), count, SHARES["whitened norm"])
    values, vectors, level = _spectrum(z, spread, count, queries, SHARES["cluster covariance"])
    # Noise turns an eigenvector away from the true one, so the variance along it is lower than the eigenvalue. The
    # variance that this leaves unexplained is spread over the axes as in the class.
    values = np.where(values > 0, values - level**2 / values.clip(min=level), 0.0)
    rest = np.minimum(expected, level)
    rest *= np.clip((spread**2 - values.sum()) / rest.sum(), 0.0, 1.0)
    factors = factors_of(((vectors.T * values) @ vectors + np.diag(rest)) * np.outer(stretch, stretch))[::-1] @ axes

    squares, explained = centred**2, (factors**2).sum(axis=0)
    size = queries.mean_norm(squares, norm**2 * min(2.0, 6 / np.sqrt(domain.size)), count, SHARES["norm of squares"])
    measured, deviation = _mean(squares, size, count, queries, SHARES["cluster variances"])
    return Cluster(float(count), mean, factors, explained + domain.denoised(measured - explained, deviation), noise)


def _mean(
    rows: Array, norm: float, count: float, queries: Queries, share: float, largest: float = np.inf
) -> tuple[Array, float]:
    """Returns the noisy mean of rows whose mean norm is about `norm`, and the standard deviation of its noise."""
    unit = queries.deviation(share) / count
    bound = min(largest, _clipping_bound(norm, np.sqrt(rows.shape[1]) * unit))
    return queries.total(rows, bound, share) / count, bound * unit


def _spectrum(rows: Array, norm: float, count: float, queries: Queries, share: float) -> tuple[Array, Array, float]:
    """Returns the eigenvalues `[m]` and eigenvectors `[m, m]` of the noisy covariance, and the level t of its noise.

    Noise alone gives eigenvalues up to 2t, and moves a true eigenvalue λ > t to λ + t²/λ. The returned values undo this
    shift, are 0 where noise explains them, and are in descending order.

    Source: Benaych-Georges & Nadakuditi, *The eigenvalues and eigenvectors of finite, low rank perturbations of large
    random matrices*, 2011.
    """
    m, unit = rows.shape[1], queries.deviation(share) / count
    bound = _clipping_bound(norm, m**1.5 * unit)
    values, vectors = np.linalg.eigh(queries.scatter(rows, bound, share) / count)
    level = float(bound**2 * unit * np.sqrt(m / 2))
    values = np.where(values > 2 * level, (values + np.sqrt((values**2 - 4 * level**2).clip(min=0))) / 2, 0.0)
    return values[::-1], vectors.T[::-1], level


def _clipping_bound(mean_norm: float, relative_noise: float) -> float:
    """Returns a bound that trades the bias of clipping against noise. It grows without limit as the noise vanishes.

    `relative_noise` is the size of the noise relative to that of the answer, if rows are clipped at `mean_norm`.
    """
    return float(_TIGHTEST * mean_norm * max(1.0, _LOOSENED_BELOW / relative_noise) ** 0.25)


def _centred(x: Array, centre: Array | float) -> Array:
    centred = x - centre
    centred[np.isnan(centred)] = 0.0
    return centred
