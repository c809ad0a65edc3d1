"""Means and covariances with the least noise that keeps membership inference weak.

Suppose that a statistic averages a feature of the variance λ over m rows, and gets Gaussian noise of the variance N. An
attacker who cannot explain the share c of the other rows' variance sees one row with the squared signal-to-noise ratio
λ / (c m λ + m² N). The sum μ² of these ratios over all released statistics is called the *exposure* here. A likelihood
ratio test for a typical row has the AUC Φ(μ / √2). Few statistics of many rows therefore need no noise at all.

The noise is calibrated on the rows themselves, for typical rows, so this is not differential privacy.

Source: Sankararaman et al., *Genomic privacy and limits of individual detection in a pool*, 2009.
"""

from collections.abc import Callable

import numpy as np

from ....models.protocol import Array

_UNEXPLAINED = 0.1
"""The share c. It is p(1 − p) for an attacker who has all rows among candidates, of which the share p are members."""

_FIRST_BAND, _BAND_GROWTH = 6, 1.4
"""The number of leading columns whose means count as equally large, and the growth of each further band."""

_LEAST_VARIANCE = 0.15
"""The part of its prior variance that each direction keeps, if the noise is at least as large."""

_TINY = 1e-12


def noisy_mean(mean: Array, variances: Array, rows: float, exposure: float, rng: np.random.Generator) -> Array:
    """Returns a mean `[k]` with noise, shrunk towards 0 by a Wiener filter.

    The exposure goes to the columns where it lowers the squared error most (reverse water-filling). The others get 0.

    Arguments:
        variances: the variance of a row in each column, `[k]`. Neighbouring columns should have means of similar size.
        rows: the number of rows.
    """
    variances = variances.clip(min=_TINY)
    signal = band_averages(mean**2 - variances / rows).clip(min=_TINY)

    def precisions(level: float) -> Array:
        return np.asarray((1 / (level * np.sqrt(variances)) - 1 / signal).clip(min=0))

    def exposed(level: float) -> float:
        return exposure_of(variances * precisions(level), rows)

    precision = precisions(least_level(exposed, exposure))
    weighted = precision * mean + np.sqrt(precision) * rng.standard_normal(len(mean))
    return np.asarray(weighted / (precision + (1 + precision * variances / rows) / signal))


def noisy_covariance(residuals: Array, prior: Array, exposure: float, rng: np.random.Generator) -> Array:
    """Returns the covariance of centred rows `[m, k]`, as a `prior` `[k, k]` plus the corrections that survive noise.

    Noise of the level t alone gives eigenvalues up to 2t. These are dropped, which reveals nothing along their
    directions, and larger ones are shrunk. The total variance is kept.

    Source: Gavish & Donoho, *Optimal Shrinkage of Singular Values*, 2017.
    """
    rows, k = residuals.shape
    # Partial whitening gives the smallest squared error for an exposure.
    stretch = prior.diagonal().clip(min=_TINY) ** 0.25
    whitened = residuals / stretch.astype(residuals.dtype)
    measured = (whitened.T @ whitened).astype(np.float64) / rows
    prior = prior / np.outer(stretch, stretch)
    prior *= measured.trace() / max(prior.trace(), _TINY)
    differences, directions = np.linalg.eigh(measured - prior)
    variances = ((whitened @ directions.astype(whitened.dtype)) ** 2).mean(axis=0, dtype=np.float64)
    products = np.outer(variances, variances)

    def exposed(level: float) -> float:
        is_kept = np.abs(differences) > level
        ratios = products[is_kept] / (_UNEXPLAINED * rows * products[is_kept] + (rows * level) ** 2 / k)
        return float(ratios.sum() - ratios[:, is_kept].sum() / 2)

    level = least_level(exposed, exposure)
    noise = rng.standard_normal((k, k))
    values, vectors = np.linalg.eigh(measured - prior + level * (noise + noise.T) / np.sqrt(2 * k))
    values = np.sign(values) * np.sqrt((values**2 - 4 * level**2).clip(min=0))
    remainder = max(1 - values.sum() / max(measured.trace(), _TINY), 0.0)
    values, vectors = np.linalg.eigh(remainder * prior + (vectors * values) @ vectors.T)
    # A variance of 0 would claim an exact linear relation, which the noise cannot show.
    least = np.minimum(level, _LEAST_VARIANCE * prior.diagonal() @ vectors**2)
    return np.asarray((vectors * np.maximum(values, least)) @ vectors.T * np.outer(stretch, stretch))


def exposure_of(ratios: Array, rows: float) -> float:
    """Returns the exposure of the means of some features, given the ratios of their variances to those of the noise."""
    return float((ratios / (_UNEXPLAINED * rows * ratios + rows**2)).sum())


def least_level(exposed: Callable[[float], float], exposure: float) -> float:
    """Returns the least noise level at which a decreasing function is within the exposure, by bisection."""
    low, high = -20.0, 20.0
    for _ in range(14):
        middle = (low + high) / 2
        if exposed(np.exp(middle)) > exposure:
            low = middle
        else:
            high = middle
    return float(np.exp(high))


def band_averages(values: Array) -> Array:
    """Replaces each value by the average of its band."""
    averages = np.empty_like(values)
    start = 0
    while start < len(values):
        end = int(start * _BAND_GROWTH) + _FIRST_BAND
        averages[start:end] = values[start:end].mean()
        start = end
    return averages
