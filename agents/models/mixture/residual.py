"""The covariance of what the factors of the clusters leave unexplained, which all clusters share."""

from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.linalg import cholesky
from scipy.linalg.blas import ssyrk, strmm

from ..protocol import Matrix
from .clustering import principal_factors

_MOST_EXACT_COLUMNS = 1024
"""The largest number of columns whose covariance is kept whole."""

MOST_FACTORS = 256
"""The rank to which the covariance of more columns is reduced."""

_MOST_ROWS = 3072
"""The number of rows from which these factors are computed."""

_NEGLIGIBLE = 1e-3
"""The standard deviation up to which independent noise is not drawn. The factors are stored no more precisely."""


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
        factors, deviations, is_triangular = self._standardised
        scores = rng.standard_normal((n, len(factors)), np.float32)
        noise = strmm(1.0, factors.T, scores.T, lower=True, overwrite_b=True).T if is_triangular else scores @ factors
        columns = np.flatnonzero(deviations > _NEGLIGIBLE)
        if 4 * len(columns) > len(deviations):
            noise += rng.standard_normal(noise.shape, np.float32) * deviations
        else:  # A complete covariance leaves only the constant columns.
            noise[:, columns] += rng.standard_normal((n, len(columns)), np.float32) * deviations[columns]
        return np.asarray(noise)

    @cached_property
    def _standardised(self) -> tuple[Matrix, Matrix, bool]:
        """V and the independent deviations for unit variances, and whether V is a Cholesky factor."""
        factors = self.factors.astype(np.float32)
        total = np.sqrt(np.einsum("rd,rd->d", factors, factors) + self.independent)
        is_triangular = len(factors) == len(total) and not np.tril(factors, -1).any()
        return factors / total, np.sqrt(self.independent) / total, is_triangular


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
            # Only the upper triangle is summed, in place, which takes half the time.
            self._sums = ssyrk(1.0, residuals.T, beta=1.0, c=self._sums.T, lower=True, overwrite_c=True).T
            return
        for row, sign in zip(residuals, rng.choice([-1, 1], len(residuals)).tolist(), strict=True):
            self._sums[self._rows % len(self._sums)] += sign * row
            self._rows += 1

    def covariance(self, total_weight: float, real_rows: int, rng: np.random.Generator) -> SharedResidual:
        """Returns the covariance. Its rank is below half the number of rows, so that its factors do not span them."""
        factors: NDArray[np.floating[Any]]
        if self._is_exact:
            squares = self._sums.diagonal().astype(np.float64)
            scatter = self._sums.astype(np.float64)
            scatter[np.diag_indices(len(squares))] += 1e-3 * squares + 1e-12  # It may be singular.
            factors = cholesky(scatter.T, lower=True, overwrite_a=True, check_finite=False).T
        else:
            rows = self._sums[: self._rows]
            squares = np.einsum("nd,nd->d", rows, rows)
            factors = principal_factors(rows, min((len(rows) - 1) // 2, MOST_FACTORS), rng, iterations=1)
        independent = (squares - np.einsum("rd,rd->d", factors, factors)).clip(min=1e-12) / total_weight
        scaled = np.ascontiguousarray(factors / total_weight**0.5, np.float16)
        return SharedResidual(scaled, independent.astype(np.float32), real_rows)
