"""Estimates the local Gaussians of a `Copula`."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from scipy.special import ndtr, ndtri

from ...numerics import normalised
from ...protocol import Array
from ..coding import Codes
from ..marginal import Marginal
from ..pairs import Coded
from .copula import LEVELS, Copula
from .effects import Effects, category_effects, group_means

_COVARIANCE_PRIOR = 2.0
"""The pseudo-count that shrinks a cluster's covariance towards the pooled one.

Without it, generated rows would lie in the subspace of a few private rows, which gives these rows away.
"""

_SMALL_CLASS_PRIOR = 0.4
"""This multiple of columns² / rows of the class is added to it, because a small class's covariance reveals its rows."""

_MEAN_NOISE = 0.75
"""The noise of the mean of a class that has no more rows than columns, in standard errors."""

_WIDE, _SMALL, _FEW = 200, 5, 3
"""Private rows add the square of the largest of columns² / 200, `Smoothing.rows` / 5 and 3 × columns² / rows.

The covariance of a cluster reveals more in a wide table, in a smooth distribution, and at a small site.
"""

_KEPT = 0.35
"""The factor on √rows / columns that gives the part of insignificant correlations that private rows pass on."""

_SMALL_SITE = 900
"""This divided by the rows replaces √rows if it is larger. The few stand-ins of a small site hide its correlations."""

_SKEWED = 3.0
"""The skewness from which a column is replaced by its normal scores. A less skewed one is blended with them."""

_SWEEPS = 6
"""The sweeps of Gibbs sampling that impute missing numbers."""

_SMALLEST_VARIANCE = 1e-5

_SIMULATED = 8000
"""The number of latent vectors from which their quantiles are estimated."""


class Smoothing(NamedTuple):
    """How the clusters of private rows are estimated.

    Arguments:
        rows: the number of rows that a cluster needs.
        is_diagonal: whether the columns are taken to be independent.
        weights: the weight of each row in the mean and the covariance of its clusters, `[n]`.
    """

    rows: float
    is_diagonal: bool
    weights: Array


def fit_copula(
    data: Coded,
    scores: Array,
    classes: Codes,
    effects: Effects,
    columns: Sequence[int],
    members: Sequence[Codes],
    smoothing: Smoothing | None,
    rng: np.random.Generator,
) -> Copula:
    """Fits a Gaussian to the `scores` of the `members` of each cluster, apart from the common `effects`."""
    rows = np.concatenate(members)
    sizes = np.array([len(one) for one in members])
    starts = np.cumsum(sizes) - sizes
    clusters = np.repeat(np.arange(len(members)), sizes)
    weights = (data.weights if smoothing is None else smoothing.weights)[rows, None]
    masses = np.add.reduceat(weights, starts)
    partitions = len(rows) / len(scores)
    residuals = (scores - effects.shifts)[rows]
    means = group_means(residuals, clusters, weights[:, 0])
    centred = np.sqrt(weights) * (residuals - means[clusters])
    scatters = np.stack([part.T @ part for part in np.split(centred, starts[1:])])
    freedom = (masses.sum() - (np.add.reduceat(weights**2, starts) / masses).sum()) / partitions
    pooled = _pooled_covariance(scatters.sum(axis=0) / partitions, freedom)
    class_of = classes[rows[starts]]
    class_masses = np.bincount(classes, data.weights)[class_of]
    priors = (_COVARIANCE_PRIOR + _SMALL_CLASS_PRIOR * len(columns) ** 2 / class_masses)[:, None, None]
    if smoothing is not None:
        pooled = _flattened(pooled, freedom)
        columns_squared = len(columns) ** 2
        priors += max(columns_squared / _WIDE, smoothing.rows / _SMALL, _FEW * columns_squared / len(scores)) ** 2
    covariances = (scatters + priors * pooled) / (masses[:, :, None] + priors)
    if smoothing is not None and smoothing.is_diagonal:
        covariances *= np.eye(len(columns))
    means += _class_noise(scores, classes, data.weights, rng)[class_of]
    covariances += _SMALLEST_VARIANCE * np.eye(len(columns))
    roots = np.linalg.cholesky(covariances)
    if smoothing is not None:  # One more standard error hides which rows a cluster has.
        means += np.einsum("kij,kj->ki", roots, rng.standard_normal(means.shape)) / np.sqrt(masses)

    drawn = np.searchsorted(normalised(data.weights[rows]).cumsum(), (np.arange(_SIMULATED) + 0.5) / _SIMULATED)
    noise = rng.standard_normal(_SIMULATED)
    quantiles = np.empty((len(columns), len(LEVELS)))
    for position, j in enumerate(columns):
        deviations = np.sqrt(covariances[clusters[drawn], position, position])
        z = means[clusters[drawn], position] + effects.shifts[rows[drawn], position] + deviations * noise
        z = np.sort(z[data.codes[rows[drawn], j] < data.codings[j].values])
        quantiles[position] = np.interp(ndtr(LEVELS), np.linspace(0, 1, len(z)), z)
    return Copula(list(columns), means, roots.astype(np.float32), effects.inputs, effects.tables, quantiles)


def latent_scores(
    data: Coded, values: Array, inputs: Sequence[int], columns: Sequence[int], classes: Codes, rng: np.random.Generator
) -> Array:
    """Returns the numeric columns on a standard scale without long tails, `[n, d]`. Missing numbers are imputed.

    The values themselves keep linear relations and the distances between groups, but their normal scores suit a
    Gaussian if they have a long tail. The tail counts only as far as the categories and the class do not explain it.
    """
    is_amount = data.codes[:, columns] < [data.codings[j].values for j in columns]
    plain = np.zeros(is_amount.shape)
    for position, j in enumerate(columns):
        plain[is_amount[:, position], position] = _standardised(values[is_amount[:, position], j])
    residuals = plain - category_effects(data, plain, classes, inputs).shifts
    residuals -= group_means(residuals, classes, data.weights)[classes]

    scores = np.full(plain.shape, np.nan)
    for position, j in enumerate(columns):
        marginal = data.codings[j].marginal
        assert marginal is not None
        rows = is_amount[:, position]
        blend = min(1.0, abs(float(np.mean(_standardised(residuals[rows, position]) ** 3))) / _SKEWED)
        normal = _normal_scores(values[rows, j], marginal)
        scores[rows, position] = _standardised(blend * normal + (1 - blend) * plain[rows, position])
    return _imputed(data, scores, classes, inputs, rng) if np.isnan(scores).any() else scores


def _class_noise(scores: Array, classes: Codes, weights: Array, rng: np.random.Generator) -> Array:
    """Returns a random shift of each class, `[classes, d]`, because the exact mean of few rows identifies them."""
    masses = np.bincount(classes, weights).clip(1)
    means = group_means(scores, classes, weights)
    residuals = (scores - means[classes]) * np.sqrt(normalised(weights))[:, None]
    variances = np.minimum(1.0, scores.shape[1] / masses) / masses
    draws = rng.standard_normal((len(masses), len(scores))) @ residuals
    return np.asarray(_MEAN_NOISE * np.sqrt(variances)[:, None] * draws)


def _pooled_covariance(scatter: Array, freedom: float) -> Array:
    """Returns the covariance within clusters. With few degrees of freedom per column, it is nearly diagonal.

    A column is shrunk the less the better the others explain it, because chance cannot explain a close relation.
    """
    identity = np.eye(len(scatter))
    covariance = (scatter + identity / (freedom + 1)) / (freedom + 1)
    shrinkage = len(scatter) / (len(scatter) + 2 * freedom + 1)
    variances = np.diag(covariance)
    unexplained = 1 / np.diag(np.linalg.inv(covariance * (1 - shrinkage + shrinkage * identity))) / variances
    parts = shrinkage * unexplained**2
    return np.asarray(covariance * np.outer(*[np.sqrt(1 - parts)] * 2) + np.diag(parts * variances))


def _flattened(covariance: Array, freedom: float) -> Array:
    """Shrinks those eigenvalues of the correlation matrix towards their mean that chance could explain.

    They lie between the edges of the Marchenko–Pastur law. The more pairs of columns there are for each row, the
    more they tell about single rows, and the less of their variation is kept.
    """
    scales = np.outer(*[np.sqrt(np.diag(covariance))] * 2)
    values, vectors = np.linalg.eigh(covariance / scales)
    rows = max(freedom, 1.0)
    spread = np.sqrt(len(values) / rows)
    bulk = (np.median(values) * max(1 - spread, 0.0) ** 2 <= values) & (values <= (1 + spread) ** 2)
    kept = min(1.0, _KEPT * max(np.sqrt(rows), _SMALL_SITE / rows) / len(values))
    values[bulk] = kept * values[bulk] + (1 - kept) * values[bulk].sum() / max(bulk.sum(), 1)
    return np.asarray((vectors * values) @ vectors.T * scales)


def _normal_scores(x: Array, marginal: Marginal) -> Array:
    low, high = marginal.ranks(x)
    return _standardised(ndtri(np.clip((low + high) / 2, 0.5 / len(x), 1 - 0.5 / len(x))))


def _standardised(x: Array) -> Array:
    if x.min() == x.max():
        return np.zeros(len(x))
    x = (x - x.min()) / np.ptp(x)  # Squares of the values themselves could overflow.
    return np.asarray((x - x.mean()) / x.std())


def _imputed(data: Coded, scores: Array, classes: Codes, inputs: Sequence[int], rng: np.random.Generator) -> Array:
    """Draws the missing scores from a Gaussian with effects of the class and the `inputs`, by stochastic EM."""
    missing = np.isnan(scores)
    scores = np.where(missing, rng.standard_normal(scores.shape), scores)
    for _ in range(_SWEEPS):
        shifts = category_effects(data, scores, classes, inputs).shifts
        means = shifts + group_means(scores - shifts, classes, data.weights)[classes]
        residuals = scores - means
        precision = np.linalg.inv(_pooled_covariance(residuals.T @ residuals, len(scores)))
        for j in np.flatnonzero(missing.any(axis=0)):
            rows = missing[:, j]
            noise = rng.standard_normal(rows.sum()) / np.sqrt(precision[j, j])
            residuals[rows, j] += noise - residuals[rows] @ precision[j] / precision[j, j]
        scores = means + residuals
    return scores
