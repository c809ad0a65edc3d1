"""The noisy queries through which a mixture reads private rows."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

import numpy as np

from ..protocol import Array
from .columns import Indices

Mechanism: TypeAlias = Callable[[Array, float], Array]
"""A function that takes an exact answer and a standard deviation, and returns the answer with Gaussian noise."""

_TIGHTEST, _LOOSENED_BELOW = 1.1, 0.2
"""The smallest clipping bound, as a multiple of the mean norm, and the relative noise below which it is raised."""


def gaussian_mechanism(rng: np.random.Generator) -> Mechanism:
    """Returns the mechanism that draws its noise from `rng`."""
    return lambda exact, deviation: exact + deviation * rng.standard_normal(exact.shape)


@dataclass(frozen=True)
class Queries:
    """Sums over private rows, each with Gaussian noise.

    A query with the sensitivity Δ and the share s of the budget gets noise of the standard deviation Δσ/√s. Gaussian
    mechanisms compose by adding their values of (Δ / deviation)², also if a query depends on earlier answers. If the
    shares of the queries that read any one row sum to at most 1, all answers together are therefore as private as one
    Gaussian mechanism with the noise multiplier σ. Sensitivities are Euclidean, and refer to removing one row.

    Arguments:
        sigma: σ, from `games.privacy.noise_multiplier`.
        mechanism: adds the noise. Nothing that depends on the private rows leaves a query in another way.

    Source: Dong, Roth & Su, *Gaussian Differential Privacy*, 2022, corollary 3.3.
    """

    sigma: float
    mechanism: Mechanism

    def deviation(self, share: float) -> float:
        """Returns the standard deviation of the noise for the sensitivity 1."""
        return float(self.sigma / np.sqrt(share))

    def counts(self, groups: Indices, size: int, share: float) -> Array:
        """Returns the number of rows in each group, `[size]`. A row adds 1 to one count, so the sensitivity is 1."""
        return self.mechanism(np.bincount(groups, minlength=size).astype(np.float64), self.deviation(share))

    def total(self, rows: Array, bound: float, share: float) -> Array:
        """Returns Σ clip(x) over rows `[n, d]`. A row adds a vector of norm at most `bound`, the sensitivity."""
        return self.mechanism(clipped(rows, bound).sum(axis=0), bound * self.deviation(share))

    def scatter(self, rows: Array, bound: float, share: float) -> Array:
        """Returns Σ clip(x) clip(x)ᵀ over rows `[n, d]`, `[d, d]`.

        A row adds xxᵀ, whose Frobenius norm is ‖x‖² ≤ `bound`², the sensitivity. Averaging the noisy matrix with its
        transpose is post-processing, and halves the variance of the noise outside of the diagonal.
        """
        rows = clipped(rows, bound)
        noisy = self.mechanism(rows.T @ rows, bound**2 * self.deviation(share))
        return np.asarray((noisy + noisy.T) / 2)

    def mean_norm(self, rows: Array, bound: float, count: float, share: float) -> float:
        """Returns an estimate of the mean of min(‖x‖, `bound`) over about `count` rows `[n, d]`.

        A row adds a number from 0 to `bound` to the sum, so the sensitivity is `bound`. The estimate is raised by one
        standard deviation, because a clipping bound that is too low does more harm than one that is too high.
        """
        noise = bound * self.deviation(share)
        total = self.mechanism(np.linalg.norm(clipped(rows, bound), axis=1).sum(keepdims=True), noise)
        return float(np.clip((total[0] + noise) / count, min(bound, max(noise / count, 1e-6 * bound)), bound))


def clipping_bound(mean_norm: float, relative_noise: float) -> float:
    """Returns a bound that trades the bias of clipping against noise. It grows without limit as the noise vanishes.

    `relative_noise` is the size of the noise relative to that of the answer, if rows are clipped at `mean_norm`.
    """
    return float(_TIGHTEST * mean_norm * max(1.0, _LOOSENED_BELOW / relative_noise) ** 0.25)


def clipped(rows: Array, bound: float) -> Array:
    """Returns the rows `[n, d]`, each scaled down to a norm of at most `bound`. A row that is not finite becomes 0.

    >>> clipped(np.array([[3.0, 4.0], [0.3, 0.4], [3e300, 4e300], [np.nan, 1.0]]), 1.0).round(6).tolist()
    [[0.6, 0.8], [0.3, 0.4], [0.6, 0.8], [0.0, 0.0]]
    """
    with np.errstate(over="ignore", invalid="ignore"):
        norms = np.sqrt(np.einsum("nd,nd->n", rows, rows))
        result = rows * (bound / np.maximum(norms, bound))[:, None]
    for k in np.flatnonzero(~np.isfinite(norms)):
        peak = np.abs(rows[k]).max()
        result[k] = rows[k] / peak * (bound / np.linalg.norm(rows[k] / peak)) if np.isfinite(peak) else 0.0
    return np.asarray(result)
