"""The Gaussian mechanism through which every model with one release reads its private rows."""

from collections.abc import Callable, Iterable, Iterator
from typing import final

import numpy as np

from ...topology._support.values.arrays import Integers
from ..families.base import Array

type Mechanism = Callable[[Array, float], Array]
"""A function that takes an exact answer and a standard deviation, and returns the answer with Gaussian noise."""


_ROUNDING = 1e-9
"""The amount by which rounding may take a sum of shares above 1."""


def gaussian_mechanism(rng: np.random.Generator) -> Mechanism:
    """Returns the mechanism that draws its noise from `rng`."""
    return lambda exact, deviation: exact + deviation * rng.standard_normal(exact.shape)


@final
class Queries:
    """Sums over private rows with Gaussian noise, and the account of the budget that they have used.

    A query with the sensitivity Δ and the share s of the budget gets noise of the standard deviation Δσ/√s. Gaussian
    mechanisms compose by adding their values of (Δ / deviation)², also if a query and its share depend on earlier
    answers. The shares of the queries that read any one row may sum to at most 1, so all answers together are as
    private as one Gaussian mechanism with the noise multiplier σ. Sensitivities are Euclidean, and refer to removing
    one row. The caller must compute each term of a sum from one row and earlier answers alone.

    Arguments:
        sigma: σ, from `games.privacy.noise_multiplier`.
        mechanism: adds the noise. Nothing that depends on the private rows leaves a query in another way.

    Attributes:
        spent: the share of the budget that has been used.

    Sources: Dong, Roth & Su, *Gaussian Differential Privacy*, 2022, corollary 3.3; Smith & Thakurta, *Fully Adaptive
    Composition for Gaussian Differential Privacy*, 2022.

    >>> queries = Queries(2.0, gaussian_mechanism(np.random.default_rng(0)))
    >>> queries.counts(np.array([0, 0, 1]), 2, share=0.25).shape, queries.left
    ((2,), 0.75)
    """

    def __init__(self, sigma: float, mechanism: Mechanism) -> None:
        self.sigma = sigma
        self.spent = 0.0
        self._mechanism = mechanism

    @property
    def left(self) -> float:
        """The share of the budget that remains."""
        return 1 - self.spent

    def deviation(self, share: float) -> float:
        """Returns the standard deviation of the noise for the sensitivity 1."""
        return float(self.sigma / np.sqrt(share))

    def share_for(self, deviation: float) -> float:
        """Returns the share that a query with the sensitivity 1 costs at this standard deviation."""
        return (self.sigma / deviation) ** 2

    def noisy(self, exact: Array, sensitivity: float, deviation: float) -> Array:
        """Charges a query whose sensitivity the caller has derived, and returns its noisy answer."""
        self._charge(self.share_for(deviation / sensitivity))
        return self._mechanism(exact, deviation)

    def counts(self, groups: Integers, size: int, share: float) -> Array:
        """Returns the number of rows in each group, `[size]`. A row adds 1 to one count, so the sensitivity is 1."""
        return self.noisy(np.bincount(groups, minlength=size).astype(np.float64), 1.0, self.deviation(share))

    def total(self, rows: Array, bound: float, share: float) -> Array:
        """Returns Σ clip(x) over rows `[n, d]`. A row adds a vector of norm at most `bound`, the sensitivity."""
        return self.noisy(clipped(rows, bound).sum(axis=0), bound, bound * self.deviation(share))

    def totals(self, rows: Array, groups: Integers, size: int, bound: float, share: float) -> Array:
        """Returns `total` for each group, `[size, d]`. A row is in one group, so groups do not divide the share."""
        return np.stack([self.total(rows[groups == group], bound, share) for group in self.disjoint(range(size))])

    def scatter(self, rows: Array, bound: float, share: float) -> Array:
        """Returns Σ clip(x) clip(x)ᵀ over rows `[n, d]`, `[d, d]`.

        A row adds xxᵀ, whose Frobenius norm is ‖x‖² ≤ `bound`², the sensitivity. Averaging the noisy matrix with its
        transpose is post-processing, and halves the variance of the noise outside of the diagonal.
        """
        rows = clipped(rows, bound)
        noisy = self.noisy(rows.T @ rows, bound**2, bound**2 * self.deviation(share))
        return np.asarray((noisy + noisy.T) / 2)

    def mean_norm(self, rows: Array, bound: float, count: float, share: float) -> float:
        """Returns an estimate of the mean of min(‖x‖, `bound`) over about `count` rows `[n, d]`.

        A row adds a number from 0 to `bound` to the sum, so the sensitivity is `bound`. The estimate is raised by one
        standard deviation, because a clipping bound that is too low does more harm than one that is too high.
        """
        noise = bound * self.deviation(share)
        total = self.noisy(np.linalg.norm(clipped(rows, bound), axis=1).sum(keepdims=True), bound, noise)
        return float(np.clip((total[0] + noise) / count, min(bound, max(noise / count, 1e-6 * bound)), bound))

    def part(self, share: float) -> Queries:
        """Charges a share, and returns the queries for which it is the whole budget."""
        self._charge(share)
        return Queries(self.deviation(share), self._mechanism)

    def disjoint[Group](self, groups: Iterable[Group]) -> Iterator[Group]:
        """Yields groups that have no row in common, and charges only the most expensive one (parallel composition).

        Until the next group is yielded, queries may read only the rows of the current one.
        """
        before = most = self.spent
        try:
            for group in groups:
                self.spent = before
                yield group
                most = max(most, self.spent)
        finally:
            self.spent = max(most, self.spent)

    def _charge(self, share: float) -> None:
        if not 0 <= share <= self.left + _ROUNDING:
            raise RuntimeError(f"a query asks for the share {share:g} of the privacy budget, but {self.left:g} is left")
        self.spent += share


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
