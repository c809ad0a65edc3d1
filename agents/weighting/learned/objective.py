"""The cross-validated error of a mixture of private rows and messages, and the weights that minimise it."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from ....games.families.base import Array


@dataclass(frozen=True, eq=False)
class Objective:
    """The cross-validation error that the learned weights minimise, for a mixture of k + 1 sources.

    The objective is the error with which the mixture predicts the statistics of a left-out private row. Let w be the
    weights, with the weight of the private rows first. Up to a constant, the error is
    `wᵀ G w − 2 cᵀ w + (cᵀ w)² / (n max c)`. The first term is the distance of the mixture from the private rows. By
    relying on messages, the mixture avoids some of the private rows' sampling variance. The second term subtracts this
    avoided variance.

    Arguments:
        gram: G, the inner products of the differences between each source and the private rows, `[k + 1, k + 1]`.
        variances: c, `[k + 1]`. Using a source in place of the private rows avoids some of their sampling variance.
            Each entry is the variance that one source avoids. The entry of the private rows is 0.
        rows: n, the number of private rows.
    """

    gram: Array
    variances: Array
    rows: int

    def restrict(self, sources: NDArray[np.int64]) -> Objective:
        """Returns the objective for a subset of the sources, given by their indices.

        The first index must be 0, the index of the private rows.
        """
        return Objective(self.gram[np.ix_(sources, sources)], self.variances[sources], self.rows)

    def improvement(self, weights: Array) -> float:
        """Returns the error of the private rows alone minus the error of the mixture with the given weights."""
        avoided = self.variances @ weights
        return float(self.gram[0, 0] - weights @ self.gram @ weights + 2 * avoided - avoided**2 / self._scale)

    def minimise(self, least: float) -> Array:
        """Returns the best weights, `[k + 1]`, which sum to 1 and give at least `least` to the private rows.

        The first weight belongs to the private rows, and the others to the k senders.

        Let x be the fractions in which the remaining weight, 1 − `least`, is divided among these sources. Up to a
        constant and a scale, the cross-validation error is then a quadratic form ‖A x‖². The method minimises
        ‖A x‖² + (Σ x − 1)² over x ≥ 0, which is a non-negative least squares problem. It then rescales the solution to
        sum to 1.
        """
        from scipy.optimize import nnls  # imported late, as it would slow the start of every player

        count = len(self.variances)
        if not self.variances.max() > 0:
            return np.asarray(np.eye(count)[0])
        # Source j stands for the corner least · e_0 + (1 − least) · e_j of the permitted weights.
        cross = least * (1 - least) * self.gram[0]
        gram = (1 - least) ** 2 * self.gram + cross + cross[:, None] + least**2 * self.gram[0, 0]
        system = np.vstack([_root(gram / self._scale), 1 - (1 - least) * self.variances / self._scale, np.ones(count)])
        goal = np.zeros(count + 2)
        goal[-1] = 1.0
        corners = nnls(system, goal, maxiter=50 * count)[0]
        weights: Array = (1 - least) * corners / corners.sum()
        weights[0] += least
        return weights

    @property
    def _scale(self) -> float:
        return self.rows * float(self.variances.max()) or 1.0


def _root(gram: Array) -> Array:
    """Returns R with Rᵀ R = `gram`. Negative eigenvalues, which come from rounding, are set to 0."""
    try:
        return np.asarray(np.linalg.cholesky(gram + 1e-14 * np.eye(len(gram))).T)
    except np.linalg.LinAlgError:
        values, vectors = np.linalg.eigh(gram)
        return np.asarray(np.sqrt(np.maximum(values, 0.0))[:, None] * vectors.T)
