"""An empirical Bayes estimate of the players' true means from their noisy statistics."""

import numpy as np
from scipy.linalg import null_space
from scipy.special import gammaln

from ...families.base import Array

_SPREADS = np.geomspace(1e-5, 10.0, 49)
"""The grid of prior variances τ² of the true means, as multiples of the observed variance between players."""

_FREEDOMS = np.geomspace(1.0, 1e6, 49)
"""The grid of excess degrees of freedom, ν − (N − 1), of the inverse Wishart prior."""


def estimate_true_means(means: Array, noise: Array) -> tuple[Array, Array]:
    """Returns the posterior mean of the true means, and the posterior covariance between players.

    Each statistic is treated as one draw of a normal vector over the players, with a flat prior on its common level.
    The covariance C of these vectors shows which players are similar. C has an inverse Wishart prior with ν degrees of
    freedom around diag(noise) + τ² I, which represents exchangeable players. The values of ν and τ² are chosen to
    maximise the marginal likelihood. With few statistics, the estimates therefore shrink towards the common mean. With
    many statistics, the method can detect groups of similar players.

    Arguments:
        means: the observed mean statistics, `[N, d]` with N ≥ 2, scaled so that all statistics have similar noise.
        noise: the variance of each player's observed means, averaged over the statistics, `[N]`, above 0.

    Returns:
        The posterior means, `[N, d]`, and their posterior covariance between players, averaged over the statistics,
        `[N, N]`.
    """
    players, statistics = means.shape
    deviation = np.sqrt(noise)[:, None]
    # In this basis of differences between players the noise is white, and the exchangeable prior is diagonal.
    basis = null_space(1 / deviation.T)
    precisions, rotation = np.linalg.eigh(basis.T @ (basis / noise[:, None]))
    basis = basis @ rotation
    contrasts = basis.T @ ((means - means.mean(axis=0)) / deviation)
    scatter = contrasts @ contrasts.T
    freedom, prior = _fit_prior(scatter, precisions, statistics)

    # The posterior of C⁻¹ is a Wishart distribution, and C⁻¹ times the contrasts is their expected noise.
    values, vectors = np.linalg.eigh(np.diag(freedom * prior) + scatter)
    scale = (vectors / values) @ vectors.T
    noise_share = (vectors * np.minimum((freedom + statistics) / values, 1.0)) @ vectors.T  # C is at least the noise
    from_covariance = noise_share * (np.trace(scale @ scatter) / statistics)
    posterior = np.eye(players) + basis @ (from_covariance - noise_share) @ basis.T
    return means - deviation * (basis @ noise_share @ contrasts), deviation * posterior * deviation.T


def _fit_prior(scatter: Array, precisions: Array, statistics: int) -> tuple[float, Array]:
    """Fits the inverse Wishart prior by maximising the marginal likelihood over a grid.

    Returns the degrees of freedom ν, and the diagonal of the prior covariance, `[N − 1]`.
    """
    size = len(scatter)
    freedoms = size + _FREEDOMS[:, None]
    halves = (freedoms - np.arange(size)) / 2
    constant = (gammaln(halves + statistics / 2) - gammaln(halves) - statistics / 2 * np.log(freedoms)).sum(axis=1)
    priors = 1 + np.outer(_SPREADS, precisions) * (np.trace(scatter) / (statistics * precisions.sum()))
    likelihoods = np.empty((len(priors), len(freedoms)))
    for k, prior in enumerate(priors):
        values = np.maximum(np.linalg.eigvalsh(scatter / np.sqrt(np.outer(prior, prior))), 0.0)
        misfit = ((freedoms + statistics) * np.log1p(values / freedoms)).sum(axis=1)
        likelihoods[k] = constant - (misfit + statistics * np.log(prior).sum()) / 2
    best_prior, best_freedom = np.unravel_index(likelihoods.argmax(), likelihoods.shape)
    return float(freedoms[best_freedom, 0]), priors[best_prior]
