"""The distribution of each column within each group of rows, such as a class, from one noisy mean for each group."""

from collections.abc import Sequence

import numpy as np
from scipy.special import ndtri, softmax

from .....games.releases.queries import Queries
from .....topology._support.values.shares import row_shares
from ....models.numerics import normalised
from ....models.protocol import Array, Indices
from ...estimation.sums import shrunk
from .histograms import Histogram

_SQUARE = 0.4
"""The weight of a number's squared score among the statistics, beside 1 for its score."""

_BOUND, _GAIN = 1.1, 0.92
"""The clipping bound, relative to the RMS norm of the statistics, and about the part of a mean that clipping leaves."""

_SLOPES = np.sinh(np.linspace(-3, 3, 61)) * 0.6
_CURVATURES = np.array([-4.0, -2.0, -1.2, -0.7, -0.4, -0.2, -0.1, 0.0, 0.1, 0.2, 0.3, 0.45])
"""The candidates for a and b, if a group multiplies the probability of the score s by exp(a s + b s²)."""


def normal_scores(shares: Array) -> Array:
    """Returns the mean of a standard normal variable in each of the successive intervals with these probabilities.

    >>> normal_scores(np.array([0.5, 0.5])).round(2).tolist()
    [-0.8, 0.8]
    """
    shares = shares + 1e-4 / shares.shape[-1]
    ends = np.cumsum(shares, axis=-1) / shares.sum(axis=-1, keepdims=True)
    densities = np.exp(-0.5 * ndtri(ends.clip(max=1.0)) ** 2) / np.sqrt(2 * np.pi)
    scores = -np.diff(densities, axis=-1, prepend=0.0) / np.diff(ends, axis=-1, prepend=0.0)
    return np.asarray(scores.clip(-3, 3))


def noisy_conditionals(
    histograms: Sequence[Histogram],
    codes: Indices,
    groups: Indices,
    counts: Array,
    levels: Array | None,
    share: float,
    queries: Queries,
) -> list[Array]:
    """Returns the probabilities of each column's codes in each group, `[groups, codes]`.

    The statistics of a row are the normal score of each number and its square, and the indicators of its categories
    and missing values. A row belongs to one group, so the number of groups does not divide the budget.

    Arguments:
        codes: the codes of the private rows, `[n, columns]`, and `groups` their groups, `[n]`. Both may be −1.
        counts: the noisy number of rows in each group.
        levels: the typical target of each group if the target is numeric, and otherwise None.
    """
    statistics = [_statistics(histogram) for histogram in histograms]
    variances = np.concatenate([one.shares @ table**2 for one, table in zip(histograms, statistics, strict=True)])
    if not variances.any():
        return [np.tile(histogram.shares, (len(counts), 1)) for histogram in histograms]
    terms = np.hstack(
        [table[column] * (column >= 0)[:, None] for table, column in zip(statistics, codes.T, strict=True)]
    )
    bound = _BOUND * float(np.sqrt(variances.sum()))
    means = queries.totals(terms, groups, len(counts), bound, share) / counts.clip(min=1)[:, None]
    noise = bound * queries.deviation(share) / counts.clip(min=1)
    means = _denoised(means / _GAIN, noise / _GAIN, variances, levels)
    ends = np.cumsum([table.shape[1] for table in statistics])[:-1]
    parts = zip(histograms, statistics, np.split(means, ends, axis=1), strict=True)
    return [_with_means(histogram, table, wanted) for histogram, table, wanted in parts]


def _statistics(histogram: Histogram) -> Array:
    """Returns the statistics of each code, `[codes, m]`, which have the mean 0 under the histogram."""
    shares = histogram.shares
    indicators = (np.arange(len(shares))[:, None] == _indicated(histogram)).astype(np.float64)
    indicators -= shares @ indicators
    if histogram.field.categories:
        return np.asarray(indicators * histogram.known)
    present = _of_present(histogram)
    scores = normal_scores(present)
    scores -= present @ scores
    squares = scores**2 - present @ scores**2
    squares -= scores * (present @ (scores * squares)) / max(float(present @ scores**2), 1e-9)
    numbers = np.zeros((len(shares), 2))
    numbers[: histogram.bins] = np.c_[scores, _SQUARE * squares]
    return np.hstack([numbers, indicators]) * histogram.known


def _indicated(histogram: Histogram) -> Indices:
    """Returns the codes that have an indicator: the categories and the kinds of missing value that occur."""
    first = 0 if histogram.field.categories else histogram.bins
    return first + np.flatnonzero(histogram.shares[first:] > 0)


def _of_present(histogram: Histogram) -> Array:
    return normalised(histogram.shares[: histogram.bins] + 1e-12)


def _denoised(means: Array, noise: Array, variances: Array, levels: Array | None) -> Array:
    """Shrinks the means of each group, `[groups, m]`, whose prior variances are proportional to those of the rows.

    Receivers average several releases, so each is shrunk as if it had only half of its noise.
    """
    if levels is not None and len(levels) > 2:
        design = np.c_[np.ones(len(levels)), levels]
        trend = design @ np.linalg.lstsq(design / noise[:, None], means / noise[:, None], rcond=None)[0]
        free = np.sqrt(1 - 2 / len(levels))
        rest = [shrunk(one, free * deviation) for one, deviation in zip(means - trend, noise, strict=True)]
        return _denoised(trend, noise * np.sqrt(2 / len(levels)), variances, None) + rest
    # The ratio of the prior to the rows' variance is estimated from all groups, weighted by their precision.
    weights = variances / (noise[:, None] ** 2 + 0.2 * variances) ** 2
    ratio = np.sum(weights * (means**2 - noise[:, None] ** 2)) / np.sum(weights * variances)
    signal = max(float(ratio), 0.02) * variances
    return np.asarray(means * signal / (signal + noise[:, None] ** 2 / 2))


def _with_means(histogram: Histogram, statistics: Array, means: Array) -> Array:
    """Returns the distributions near the histogram, `[groups, codes]`, whose statistics have about these means."""
    indicated = _indicated(histogram)
    result = np.zeros((len(means), len(histogram.shares)))
    shares = histogram.shares[indicated]
    result[:, indicated] = np.maximum(shares + means[:, means.shape[1] - len(indicated) :], 0.05 * shares)
    if not histogram.field.categories and histogram.shares[: histogram.bins].any():
        present = (1 - result.sum(axis=1, keepdims=True)).clip(min=0.01)
        numbers = statistics[: histogram.bins, :2]
        result[:, : histogram.bins] = present * _tilted(_of_present(histogram), numbers, means[:, :2] / present)
    return row_shares(result)


def _tilted(shares: Array, statistics: Array, means: Array) -> Array:
    """Returns the exponentially tilted shares whose two statistics come nearest to each pair of means."""
    scores = statistics[:, 0]
    slopes, curvatures = (grid.reshape(-1, 1) for grid in np.meshgrid(_SLOPES, _CURVATURES))
    candidates = softmax(np.log(shares) + slopes * scores + curvatures * scores**2, axis=1)
    errors = ((candidates @ statistics - means[:, None]) ** 2).sum(axis=2)
    return np.asarray(candidates[(errors + 1e-3 * (slopes**2 + 4 * curvatures**2)[:, 0]).argmin(axis=1)])
