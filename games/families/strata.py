"""Variances of sums over n stratified rows. The families use them to compute the noise of a stratified message.

One row is drawn from each of n equally probable strata. The variance of a sum is therefore the sum of the variances
within the strata. docs/explanation/theory.md states the results.
"""

from functools import lru_cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array, Integers
from ...topology._support.values.blocks import blocks_of
from ..messages.stratified import poisson_table

_HARMONICS = np.append(np.arange(1.0, 17.0), 32.0)
_WEIGHTS = np.append(1 / _HARMONICS[:-1] ** 2, np.pi**2 / 6 - (1 / _HARMONICS[:-1] ** 2).sum()) / np.pi**2
"""The coefficients of the Fourier series f (1 − f) = Σ_k (1 − cos 2πkf) / (πk)².

The last coefficient stands for all higher harmonics.
"""

_NARROW = 1e-4
"""The variance below which the random threshold in `threshold_variance` is treated as a constant.

The variance is measured in squared stratum widths.
"""

_WIDEST = 1e6
"""The upper limit on the scale parameter of the gamma distribution in `threshold_variance`.

The limit keeps squared values within the range of single precision.
"""

_LARGE_MEAN = 1e4
"""The Poisson mean above which counts are approximated by rounded normal values."""

_TABLES = 2000
"""The number of Poisson distributions whose distribution functions `poisson_variance` tabulates at once."""


def threshold_variance(p: Array, n: Any, spread: Any = 0.0) -> Array:
    """Returns the variance of a count: how many of n stratified uniform random numbers are below p.

    The variance is f (1 − f), with f = np mod 1. If p is itself random, with the variance `spread`, the result is
    averaged over p. For this average, the distance of p from the nearer of 0 and 1 is assumed to follow a gamma
    distribution.

    >>> threshold_variance(np.array([0.25, 0.3]), 10).round(3), threshold_variance(np.array([0.3]), 10, 0.01).round(3)
    (array([0.25, 0.  ]), array([0.167]))
    """
    position, width = np.broadcast_arrays(n * np.maximum(np.minimum(p, 1 - p), 0.0), np.square(n, dtype=float) * spread)
    fraction = position % 1.0
    variance = np.array(fraction * (1 - fraction))
    if (varies := (width > _NARROW) & (position > 0)).any():
        mean = position[varies, None]
        scale = np.minimum(width[varies, None] / mean, _WIDEST)
        # Single precision suffices, and makes the functions below several times faster.
        angle, shape = (2 * np.pi * _HARMONICS).astype(np.float32) * scale.astype(np.float32), np.float32(mean / scale)
        variance[varies] = (1 - np.exp(-shape / 2 * np.log1p(angle**2)) * np.cos(shape * np.arctan(angle))) @ _WEIGHTS
    return variance


def category_counts(probabilities: Array, n: Any) -> tuple[Integers, Array, Array]:
    """Returns the distribution of the number of times that each category occurs among n stratified rows.

    Each count is a fixed number plus two independent Bernoulli variables. A category occupies an interval of the
    cumulative distribution. The first Bernoulli variable belongs to the stratum in which this interval begins, and the
    second belongs to the stratum in which it ends.

    Arguments:
        probabilities: the probability of each category, `[..., k]`.
        n: the number of rows. This argument broadcasts against `probabilities`.

    Returns:
        Three arrays of shape `[..., k]`. They hold the fixed number, the success probability of the first Bernoulli
        variable, and the success probability of the second.
    """
    begin, end = (n * edge for edge in _edges(probabilities))
    first, last = np.floor(begin), np.floor(end)
    whole = np.maximum(last - first - 1, 0).astype(np.int64)
    return whole, np.minimum(end, first + 1) - begin, np.where(last > first, end - last, 0.0)


def category_variance(probabilities: Array, n: Any, spread: Any = 0.0) -> Array:
    """Returns the variance of each category's count among n stratified rows, `[..., k]`.

    If the probabilities are themselves random, `spread` is the variance of each probability.
    """
    _, one, other = category_counts(probabilities, n)
    exact: Array = one * (1 - one) + other * (1 - other)
    if not np.any(spread):
        return exact
    # An inner category has two edges, each of which causes half of its spread. An outer category has one.
    of_edge = np.broadcast_to(spread, probabilities.shape) / 2
    of_edge[..., [0, -1]] *= 2
    edges = sum(threshold_variance(edge, n, of_edge) for edge in _edges(probabilities))
    # Both edges of a rare category move together, so that it behaves like a rare bit.
    return np.where(n * probabilities < 0.5, threshold_variance(probabilities, n, spread), edges)


def category_covariance(probabilities: Array, n: int) -> Array:
    """Returns the covariance matrix of the k category counts among n stratified rows, `[k, k]`.

    >>> category_covariance(np.array([0.25, 0.25, 0.5]), 2)
    array([[ 0.25, -0.25,  0.  ],
           [-0.25,  0.25,  0.  ],
           [ 0.  ,  0.  ,  0.  ]])
    """
    stratum, fraction = np.divmod(n * np.append(0.0, _edges(probabilities)[1]), 1.0)
    below = np.minimum.outer(fraction, fraction) - np.outer(fraction, fraction)
    return np.asarray(np.diff(np.diff(below * (stratum[:, None] == stratum), axis=0), axis=1), np.float64)


def poisson_variance(means: Array, n: Any) -> Array:
    """Returns the variance of the sum of n stratified Poisson counts. It is approximate for means above 10,000."""
    means, n = np.broadcast_arrays(np.maximum(means, 0.0), n)
    variance = np.array(n * (means * normal_shares(n)[0] + 1 / 12))
    small = np.flatnonzero(means <= _LARGE_MEAN)
    for chosen in blocks_of(small, _TABLES):
        table = poisson_table(means.flat[chosen])
        assert table is not None  # a table of this many small means always fits
        # A count is the number of thresholds below its uniform number. Two of them covary if they share a stratum.
        stratum, fraction = np.divmod(table[1] * n.flat[chosen][:, None], 1.0)
        before = fraction.cumsum(axis=1) - fraction
        before -= np.maximum.accumulate(np.where(np.diff(stratum, prepend=-1.0) > 0, before, 0.0), axis=1)
        variance.flat[chosen] = ((fraction + 2 * before) * (1 - fraction)).sum(axis=1)
    return variance


def normal_shares(n: Any) -> tuple[Array, Array]:
    """Returns the fractions of variance that remain when a standard normal z is sampled from n strata.

    The first result is the variance of z within the strata, as a fraction of its total variance. The second result is
    the same fraction for z².

    >>> np.round(normal_shares(np.array([1, 32])), 4)
    array([[1.    , 0.0092],
           [1.    , 0.1037]])
    """
    shares = _shares(n)
    return shares[..., 0], shares[..., 1]


def exponential_share(n: Any) -> Array:
    """Returns the fraction of an exponential distribution's variance that lies within n equally probable strata."""
    return _shares(n)[..., 2]


def _shares(n: Any) -> Array:
    sizes, which = np.unique(n, return_inverse=True)
    return np.asarray(
        np.array([_shares_of(max(int(size), 1)) for size in sizes]).reshape(-1, 3)[which.reshape(np.shape(n))]
    )


@lru_cache(maxsize=4096)
def _shares_of(n: int) -> tuple[float, float, float]:
    """Returns the fraction of variance that lies within n strata, for each of three random quantities.

    The quantities are a standard normal z, its square z², and an exponential value. The variance within the strata is
    the total variance minus the variance of the means of the strata.
    """
    from scipy.special import ndtri, xlogy

    z = ndtri(np.arange(1, n) / n)
    density = np.exp(-(z**2) / 2) / np.sqrt(2 * np.pi)
    tail = np.arange(n + 1) / n

    def between(integral: NDArray[Any]) -> float:
        return float(n * (np.diff(integral) ** 2).sum())

    return 1 - between(np.pad(density, 1)), 1 - between(np.pad(z * density, 1)) / 2, 1 - between(xlogy(tail, tail))


def _edges(probabilities: Array) -> tuple[Array, Array]:
    """Returns two arrays with the start and the end of each category's interval in the cumulative distribution."""
    end = np.cumsum(probabilities, axis=-1)
    end = end / np.maximum(end[..., -1:], np.finfo(float).tiny)
    return np.concatenate([np.zeros_like(end[..., :1]), end[..., :-1]], axis=-1), end
