"""A quadratic discriminant: each class has a Gaussian with a few factors of its own, and a part that all share.

Source: Friedman, *Regularized Discriminant Analysis*, 1989.
"""

from dataclasses import dataclass
from typing import NamedTuple, final

import numpy as np

from ..protocol import Array, Indices, Matrix

_FACTORS = 12
"""The most factors of a class. A message has too few rows of a class to estimate more."""


class Shapes(NamedTuple):
    """The covariance l I + WᵀW of each of c classes, with the `levels` l, `[c]`, and `factors` W, `[c, rank, k]`."""

    levels: Array
    factors: Array

    @staticmethod
    def of(roots: list[Array]) -> Shapes:
        """Fits probabilistic PCA to each class, given a matrix R, `[n, k]`, for which RᵀR is its covariance."""
        values, vectors = np.linalg.eigh(np.array([root.T @ root for root in roots]))
        rest = values.shape[1] - min(_FACTORS, values.shape[1] // 2)
        levels = values[:, :rest].clip(min=0).mean(axis=1)
        lengths = np.sqrt((values[:, rest:] - levels[:, None]).clip(min=0))
        return Shapes(levels, (vectors[:, :, rest:] * lengths[:, None]).transpose(0, 2, 1))


@final
@dataclass(frozen=True, eq=False)
class Quadratic:
    """The Gaussians N(mean, diag(variances) + WᵀW) of some classes, in the coordinates (x − origin) @ projection.

    Arguments:
        origin, projection: `[d]` and `[d, k]`.
        classes, labels: the number of all classes, and those that have a Gaussian, `[c]`.
        means, variances, factors: `[c, k]`, `[c, k]` and W, `[c, rank, k]`.
    """

    origin: Array
    projection: Matrix
    classes: int
    labels: Indices
    means: Array
    variances: Array
    factors: Array

    def __call__(self, x: Matrix) -> Array:
        """Returns log p(row | class), `[n, classes]`, up to a constant. It is 0 for a class without a Gaussian."""
        z = (x - self.origin) @ self.projection
        result = np.zeros((len(x), self.classes))
        for label, mean, variances, factors in zip(self.labels, self.means, self.variances, self.factors, strict=True):
            white = (z - mean) / np.sqrt(variances)
            _, lengths, axes = np.linalg.svd(factors / np.sqrt(variances), full_matrices=False)
            distances = np.einsum("nk,nk->n", white, white) - (white @ axes.T) ** 2 @ (lengths**2 / (1 + lengths**2))
            result[:, label] = -(distances + np.log(variances).sum() + np.log1p(lengths**2).sum()) / 2
        return result
