"""The covariance of what the factors of the clusters leave unexplained, which all clusters share."""

from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.linalg import cholesky

from .clustering import principal_factors
from .columns import Matrix

_MOST_EXACT_COLUMNS = 1024
"""The largest number of columns whose covariance is kept whole."""

MOST_FACTORS = 256
"""The rank to which the covariance of more columns is reduced."""

_MOST_ROWS = 3072
"""The number of rows from which these factors are computed."""


@dataclass(frozen=True, eq=False)
class SharedResidual:
    """The covariance VᵀV + diag(independent) over standardised columns.

    Arguments:
        factors: V, `[rank, d]`.
        independent: `[d]`.
        rows: the number of private training rows, or of all training rows if none is private.
    """

    factors: NDArray[np.float16]
    independent: Matrix
    rows: int

    def draw(self, n: int, rng: np.random.Generator) -> Matrix:
        """Draws Gaussian rows `[n, d]` with these correlations and unit variances."""
        factors, deviations = self._standardised
        noise = rng.standard_normal((n, len(deviations)), np.float32)
        noise *= deviations
        noise += rng.standard_normal((n, len(factors)), np.float32) @ factors
        return noise

    @cached_property
    def _standardised(self) -> tuple[Matrix, Matrix]:
        factors = self.factors.astype(np.float32)
        total = np.sqrt(np.einsum("rd,rd->d", factors, factors) + self.independent)
        return factors / total, np.sqrt(self.independent) / total


class ResidualScatter:
    """Collects the residuals of at most `rows` rows, cluster by cluster, in bounded memory.

    With few columns and twice as many rows, it sums their outer products. Otherwise it keeps `_MOST_ROWS` rows, and
    adds each further row to one of these with a random sign, which keeps the expected scatter (a count sketch).
    """

    def __init__(self, rows: int, columns: int) -> None:
        self._is_exact = columns <= min((rows - 1) // 2, _MOST_EXACT_COLUMNS)
        self._sums = np.zeros((columns if self._is_exact else min(rows, _MOST_ROWS), columns), np.float32)
        self._rows = 0

    def add(self, residuals: Matrix, rng: np.random.Generator) -> None:
        """Adds rows `[n, d]`, each multiplied by the square root of its weight."""
        if self._is_exact:
            self._sums += residuals.T @ residuals
            return
        for row, sign in zip(residuals, rng.choice([-1, 1], len(residuals)).tolist(), strict=True):
            self._sums[self._rows % len(self._sums)] += sign * row
            self._rows += 1

    def covariance(self, total_weight: float, real_rows: int, rng: np.random.Generator) -> SharedResidual:
        """Returns the covariance. Its rank is below half the number of rows, so that its factors do not span them."""
        factors: NDArray[np.floating[Any]]
        if self._is_exact:
            squares = self._sums.diagonal().astype(np.float64)
            ridge = np.diag(1e-3 * squares + 1e-12)  # The scatter may be singular.
            factors = cholesky(self._sums + ridge, overwrite_a=True, check_finite=False)
        else:
            rows = self._sums[: self._rows]
            squares = np.einsum("nd,nd->d", rows, rows)
            factors = principal_factors(rows, min((len(rows) - 1) // 2, MOST_FACTORS), rng, iterations=1)
        independent = (squares - np.einsum("rd,rd->d", factors, factors)).clip(min=1e-12) / total_weight
        scaled = np.ascontiguousarray(factors / total_weight**0.5, np.float16)
        return SharedResidual(scaled, independent.astype(np.float32), real_rows)
