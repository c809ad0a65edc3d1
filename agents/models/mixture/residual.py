"""The covariance of what the factors of the clusters leave unexplained, which all clusters share."""

from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import NDArray
from scipy.linalg import cholesky

from .clustering import principal_factors
from .columns import Matrix

_MOST_EXACT_COLUMNS = 1024
"""The largest number of columns whose covariance is kept whole."""

_MOST_FACTORS = 256
"""The rank to which the covariance of more columns is reduced."""


@dataclass(frozen=True, eq=False)
class SharedResidual:
    """The covariance VᵀV + diag(independent) over standardised columns.

    Arguments:
        factors: V, `[rank, d]`.
        independent: `[d]`.
    """

    factors: NDArray[np.float16]
    independent: Matrix

    @staticmethod
    def fit(residuals: Matrix, rng: np.random.Generator) -> "SharedResidual":
        """Fits the covariance to rows `[n, d]`, each of which is multiplied by the square root of its share.

        The rank is below n / 2, so that the factors do not span the rows.
        """
        rows, columns = residuals.shape
        rank = (rows - 1) // 2
        if columns <= min(rank, _MOST_EXACT_COLUMNS):
            covariance = (residuals.T @ residuals).astype(np.float64)
            covariance[np.diag_indices(columns)] += 1e-3 * covariance.diagonal() + 1e-12  # It may be singular.
            factors = cholesky(covariance, overwrite_a=True, check_finite=False)
        else:
            factors = principal_factors(residuals, min(rank, _MOST_FACTORS), rng, iterations=1)
        independent = np.einsum("nd,nd->d", residuals, residuals) - np.einsum("rd,rd->d", factors, factors)
        return SharedResidual(np.ascontiguousarray(factors, np.float16), independent.clip(1e-12).astype(np.float32))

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
