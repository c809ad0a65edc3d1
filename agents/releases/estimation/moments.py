"""The noisy size and mean of each class, and the covariance within the classes."""

import math
from typing import NamedTuple

import numpy as np

from ....games.privacy import PrivacyWarning
from ....games.releases.queries import Queries, clipped
from ....topology._support.ignored import warn_caller
from ...models.protocol import Array, Indices
from .sums import share_for, shrunk, typical_norm

_COUNT_DEVIATIONS, _COUNT_SHARES = 4.0, (0.005, 0.08)
"""The size of an average class in standard deviations of its count, and the limits of the counts' share."""

_FIRST_MEANS, _COVARIANCE = 0.15, 0.4
"""The parts of the remaining budget for the first estimate of the means, and for the covariance."""

_ROWS_FOR_COVARIANCE = 10.0
"""A covariance of d columns is released from this many times σ√d rows on. With fewer, it would be all noise."""

MOST_CORRELATED = 512
"""More columns than these are released as uncorrelated."""

_NOISIEST = 12.0
"""The length, in clipping bounds, to which a mean is shortened if it is nothing but noise."""

_LOOSENED_BELOW = 0.1
"""The relative noise of a mean below which the clipping bounds are raised, to trade noise for less bias."""


class Classes(NamedTuple):
    """The `groups` that a player has, their noisy `counts`, and whether any count was `significant`."""

    groups: Indices
    counts: Array
    significant: bool


class Moments(NamedTuple):
    """The `means` of the classes, `[classes, d]`, with the deviations of their `noise`, and their `covariance`.

    The means are not shrunk, because receivers average those of several senders first. The covariance is
    `[classes, d, d]`, or a common one `[d, d]`, or its diagonal `[d]` if the columns are released as uncorrelated.
    """

    means: Array
    noise: Array
    covariance: Array

    @property
    def denoised(self) -> Array:
        """The means after shrinking them towards 0."""
        return np.stack([shrunk(mean, noise) for mean, noise in zip(self.means, self.noise, strict=True)])


def noisy_classes(groups: Indices, size: int, rows: int, queries: Queries) -> Classes:
    """Returns those of `size` groups whose noisy count is significant, or else the one with the largest count."""
    if size == 1:
        return Classes(np.zeros(1, np.int64), np.array([rows], np.float64), significant=True)
    least, most = _COUNT_SHARES
    share = max(share_for(queries, rows, 1 / (_COUNT_DEVIATIONS * size), most), least)
    counts = queries.counts(groups, size, share)
    threshold = max(np.sqrt(2 * np.log(10 * size)) * queries.deviation(share), 1.5)
    kept = np.flatnonzero(counts >= min(threshold, counts.max()))
    return Classes(kept, counts[kept].clip(min(threshold, rows), rows), bool(counts.max() >= threshold))


def rows_per_class(values: int, sigma: float) -> int:
    """Returns the number of rows below which the noise of a class's mean or variance rivals its spread."""
    return math.ceil(sigma * max(2 * math.sqrt(values), 20))


def warn_of_small_classes(needed: int) -> None:
    """Warns that classes have fewer than the `needed` rows."""
    warn_caller(
        "some classes have too few private rows for the privacy budget, and are left out or are mostly noise; a "
        f"player needs about {needed:,} rows of each of its classes, or a larger privacy.epsilon",
        PrivacyWarning,
    )


def noisy_moments(u: Array, groups: Indices, classes: Classes, radius: float, queries: Queries) -> Moments:
    """Spends the remaining budget on the moments of rows `[n, d]`, which lie within about `radius` of 0.

    The means are measured twice. The second time, rows are centred at the first estimate of their class, so that they
    can be clipped more tightly. A missing value is NaN, and counts as the latest estimate of its mean.

    If most rows are in classes that can afford a covariance each, the other classes get the average of these.
    """
    used = np.isin(groups, classes.groups)
    u = u[used]
    members = np.searchsorted(classes.groups, groups[used])
    rows, d = max(round(classes.counts.sum()), 1), u.shape[1]
    budget = queries.left
    relative_noise = np.sqrt(d) * queries.deviation(budget / 2) * len(classes.counts) / rows
    looseness = max(1.0, _LOOSENED_BELOW / relative_noise) ** 0.25

    def measured(start: Array, bound: float, share: float) -> Moments:
        sums = queries.totals(np.nan_to_num(u - start[members]), members, len(start), bound, share)
        noise = bound * queries.deviation(share) / classes.counts
        return Moments(start + clipped(sums / classes.counts[:, None], _NOISIEST * bound), noise, np.empty(0))

    first = measured(np.zeros((len(classes.counts), d)), looseness * radius, _FIRST_MEANS * budget)
    residuals = np.nan_to_num(u - first.denoised[members])
    radius = typical_norm(residuals, rows, 0.85 * radius, queries, octaves=1.0 + (looseness > 1))
    has_covariance = 1 < d <= MOST_CORRELATED and rows > _ROWS_FOR_COVARIANCE * queries.sigma * np.sqrt(d)
    second = measured(first.denoised, 0.95 * looseness * radius, queries.left - has_covariance * _COVARIANCE * budget)

    weight = second.noise**2 / (first.noise**2 + second.noise**2)
    means = weight[:, None] * first.means + (1 - weight[:, None]) * second.means
    moments = Moments(means, second.noise * np.sqrt(1 - weight), np.full(d, 0.8 * radius**2 / d))
    if not has_covariance:
        return moments
    residuals = np.nan_to_num(u - moments.denoised[members])
    is_large = classes.counts > _ROWS_FOR_COVARIANCE * queries.sigma * np.sqrt(d)
    if is_large.sum() < 2 or classes.counts[is_large].sum() < rows / 2:
        return moments._replace(covariance=_covariance(residuals, rows, radius, queries))
    covariances = np.empty((len(is_large), d, d))
    for c in queries.disjoint(np.flatnonzero(is_large)):
        covariances[c] = _covariance(residuals[members == c], classes.counts[c], radius, queries)
    covariances[~is_large] = np.average(covariances[is_large], axis=0, weights=classes.counts[is_large])
    return moments._replace(covariance=covariances)


def _covariance(residuals: Array, rows: float, radius: float, queries: Queries) -> Array:
    """Returns the covariance of rows with the typical norm `radius`, for the remaining budget.

    Noise of the level t alone gives eigenvalues up to 2t. Larger ones are corrected, and all directions share the
    variance that these leave unexplained.
    """
    d, share = residuals.shape[1], queries.left
    relative_noise = d**1.5 * queries.deviation(share) / rows
    bound = 0.85 * radius * max(1.0, 2 / relative_noise) ** 0.25
    values, vectors = np.linalg.eigh(queries.scatter(residuals, bound, share) / rows)
    level = bound**2 * queries.deviation(share) / rows * np.sqrt(d / 2)
    values = np.sqrt((values.clip(min=0) ** 2 - 4 * level**2).clip(min=0))
    total = 0.85 * min(bound, radius) ** 2
    values += max(total - values.sum(), min(0.02 * total, level * d)) / d
    return np.asarray((vectors * values) @ vectors.T)
