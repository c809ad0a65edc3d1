"""Weighted k-means and principal components of long vectors."""

import numpy as np
from scipy.linalg import qr

from ..numerics import normalised
from ..protocol import Array, Indices, Matrix

_DIMENSIONS, _SAMPLED_ROWS, _ITERATIONS = 30, 600, 10
"""k-means takes this many iterations in this many principal components, which are estimated from a sample of rows."""

_OVERSAMPLING = 8
"""The number of additional directions in the randomised search for principal components."""

_SMALL_GRAM = 300
"""The number of rows below which it is faster to form their Gram matrix than to multiply by them repeatedly."""


def partition(x: Matrix, weights: Array, k: int, fewest: float, rng: np.random.Generator) -> list[Indices]:
    """Divides weighted rows `[n, d]` into at most k clusters, and returns the row indices of each.

    A cluster with fewer than `fewest` effective rows is dissolved, and its rows join the nearest other cluster. No row
    is dropped, since dropping outliers would shrink the distribution at each refit.
    """
    if k <= 1:
        return [np.arange(len(x))]
    shares = normalised(weights)
    sample = x[rng.choice(len(x), _SAMPLED_ROWS, p=shares)]
    mean = sample.mean(axis=0)
    if x.shape[1] > _DIMENSIONS:
        axes = principal_factors(sample - mean, _DIMENSIONS, rng)
        axes /= np.linalg.norm(axes, axis=1, keepdims=True).clip(min=1e-12)
        z = x @ axes.T - mean @ axes.T
    else:
        z = x - mean
    centres, weighted = z[rng.choice(len(z), k, replace=False, p=shares)], z * shares[:, None].astype(np.float32)
    for _ in range(_ITERATIONS):
        nearest = nearest_centres(z, centres)
        masses = np.bincount(nearest, shares, len(centres))
        sums = (nearest == np.arange(len(centres))[:, None]).astype(np.float32) @ weighted
        centres = (sums[masses > 0] / masses[masses > 0, None]).astype(np.float32)
    while True:
        nearest = nearest_centres(z, centres)
        masses, squares = (np.bincount(nearest, w, len(centres)) for w in (shares, shares**2))
        sizes = masses**2 / squares.clip(min=1e-300)
        if len(centres) == 1 or sizes.min() >= fewest:
            return [np.flatnonzero(nearest == j) for j in range(len(centres))]
        centres = np.delete(centres, sizes.argmin(), axis=0)


def nearest_centres(z: Matrix | Array, centres: Matrix | Array) -> Indices:
    """Returns the index of the nearest of the `centres`, `[k, d]`, for each row of `z`, `[n, d]`."""
    return np.asarray((z @ centres.T - 0.5 * (centres**2).sum(axis=1)).argmax(axis=1))


def principal_factors(centred: Matrix, rank: int, rng: np.random.Generator, *, iterations: int = 2) -> Matrix:
    """Returns W, `[rank, d]`, such that WᵀW is close to the best approximation of centredᵀ centred of this rank.

    Source: Halko, Martinsson & Tropp, *Finding Structure with Randomness*, 2011.
    """
    if rank == 0:
        return centred[:0]
    if len(centred) > 2 * (rank + _OVERSAMPLING):
        basis = rng.standard_normal((len(centred), rank + _OVERSAMPLING), np.float32)
        gram = centred @ centred.T if len(centred) < _SMALL_GRAM else None
        for _ in range(iterations):
            product = centred @ (centred.T @ basis) if gram is None else gram @ basis
            basis = np.asarray(qr(product, overwrite_a=True, mode="economic", check_finite=False)[0], np.float32)
        centred = basis.T @ centred
    vectors = np.linalg.eigh(centred @ centred.T).eigenvectors
    return np.asarray(vectors[:, : -rank - 1 : -1].T @ centred)


def effective_rows(weights: Array) -> float:
    """Returns Kish's effective sample size (Σ w)² / Σ w².

    >>> effective_rows(np.array([0.5, 0.5, 0.0]))
    2.0
    """
    return float(1 / ((normalised(weights)) ** 2).sum())
