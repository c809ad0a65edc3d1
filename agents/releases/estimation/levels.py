"""Removes noise from a sequence of values that take few levels, and often the same one as their predecessor."""

import numpy as np

from ....topology._support.values.shares import row_shares
from ...models.numerics import normalised
from ...models.protocol import Array

_LEVELS, _ITERATIONS = 48, 8

_FEWEST_VALUES = 12
"""Fewer values do not determine their levels, and are returned as they are."""


def denoised_levels(noisy: Array, deviation: float) -> tuple[Array, float]:
    """Returns the posterior means of values with Gaussian noise, `[d]`, and their mean posterior variance.

    The prior is a Markov chain that either keeps its level or draws a new one. The distribution of the levels and the
    probability of keeping one are fitted by EM, so independent values lose nothing. The columns of an array often come
    in blocks with one unit, whose scale can then be found even if that of a single column is lost in the noise.

    Source: Rabiner, *A tutorial on hidden Markov models*, 1989.

    >>> truth = np.repeat([0.0, 6.0], 50)
    >>> found, _ = denoised_levels(truth + 3 * np.random.default_rng(0).standard_normal(100), 3.0)
    >>> bool(np.abs(found - truth).mean() < 1)
    True
    """
    spacing = np.ptp(noisy) / (_LEVELS - 1)
    if len(noisy) < _FEWEST_VALUES or deviation < spacing:
        return noisy, deviation**2
    levels = np.linspace(noisy.min(), noisy.max(), _LEVELS)
    likelihoods = np.exp(-0.5 * ((noisy[:, None] - levels) / deviation) ** 2) + 1e-12
    prior = normalised(likelihoods.mean(axis=0))
    keeping = 0.7
    for _ in range(_ITERATIONS):
        posterior, keeping = _expectation(likelihoods, prior, keeping)
        prior = 0.98 * posterior.mean(axis=0) + 0.02 / _LEVELS
    means = posterior @ levels
    return means, float(np.mean(posterior @ levels**2 - means**2))


def _expectation(likelihoods: Array, prior: Array, keeping: float) -> tuple[Array, float]:
    """Returns the posterior of each value's level, `[d, levels]`, and the expected share of kept levels."""
    forward = _filtered(likelihoods, prior, keeping)
    backward = _filtered(likelihoods[::-1], prior, keeping)[::-1]
    posterior = forward * backward / (likelihoods * prior)
    kept = keeping * (forward[:-1] * backward[1:] / prior).sum(axis=1)
    return row_shares(posterior), min(float(np.mean(kept / (kept + 1 - keeping))), 0.99)


def _filtered(likelihoods: Array, prior: Array, keeping: float) -> Array:
    """Returns the distribution of each value's level, given this value and the earlier ones."""
    filtered = np.empty_like(likelihoods)
    belief = prior
    for j, likelihood in enumerate(likelihoods):
        belief = (keeping * belief + (1 - keeping) * prior) * likelihood
        belief /= belief.sum()
        filtered[j] = belief
    return filtered
