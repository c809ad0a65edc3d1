"""The statistics by which a player compares messages with its private rows.

This module defines the protocol `Statistics`, and its implementation for exponential families.
"""

from collections.abc import Sequence
from typing import Protocol, final

import numpy as np

from ....games import Batch, ExponentialFamily, Space
from ....games.families.base import Array
from ....games.folds import folds_of


class Statistics(Protocol):
    """The protocol of the statistics by which a player compares messages with its private rows.

    Each row has a vector of d statistics. Two sets of rows are compared by the difference of their mean vectors. An
    inner product defines the size of this difference.
    """

    target: Array
    """The mean of the statistics over the player's training rows, `[d]`."""
    own: Array
    """The mean statistics that the model learns from the player's training rows, `[d]`.

    They differ from `target` only if the model has a prior.
    """

    def mean(self, batch: Batch) -> Array:
        """Returns the mean statistics of the rows of a message, `[d]`.

        If the message lacks a variable, the statistics of that variable are filled in to match the statistics of the
        private rows.
        """
        ...

    def centre(self, mixture: Array, pooled: Array) -> Array:
        """Returns the reference point of the inner product, as a vector of d mean statistics.

        The inner product measures differences between mean statistics. Its matrix depends on this reference point.

        Arguments:
            mixture: the mean statistics of the sources under their current weights, `[d]`.
            pooled: the unweighted average of the mean statistics of all sources, `[d]`. This average estimates the
                frequency of rare categories better than `mixture`. However, Byzantine senders can shift it, so an
                implementation must use `pooled` only for statistics with a bounded range.
        """
        ...

    def duals(self, differences: Array, centre: Array) -> Array:
        """Multiplies each row of `differences` by the matrix M of the inner product, and returns the products.

        Each row is a difference between two vectors of mean statistics. The input and the result have the shape
        `[differences, statistics]`. The inner product of two differences a and b is ⟨a, b⟩ = aᵀ M b, where M is
        evaluated at `centre`.
        """
        ...

    def variances(self, spaces: Sequence[Space], centre: Array) -> tuple[Array, Array]:
        """Returns the sampling variance of the private rows' mean statistics, and the gradient of this variance.

        The variance is the expected squared error of the attribute `own`, measured with the inner product at `centre`.

        Returns:
            A pair of arrays. The first array, `[k]`, has one entry for each of `spaces`. The entry is the variance of
            the statistics that can be computed from the variables of that space. The second array, `[d]`, is the
            gradient of the total variance with respect to `centre`.
        """
        ...


FOLDS = 16
"""The maximum number of folds for estimating the sampling variance. With fewer rows, leave-one-out is used."""

_STEP, _FOLD_STEP = 1e-5, 1e-4
"""The step sizes of the finite differences.

`_STEP` is a fraction of the distance to the mean of a message. `_FOLD_STEP` is a fraction of the distance to the mean
of a fold of the private rows.
"""


@final
class SufficientStatistics:
    """Compares sets of rows by the means of the sufficient statistics of an exponential family.

    Distances use the Fisher metric M = V(μ)⁻¹, where V(μ) is the covariance of the statistics at the mean parameters μ
    that `centre` returns. Half of a squared distance then approximates a loss of log-likelihood in nats. M is the
    Jacobian of the natural parameters θ(μ). The product of M with a vector can therefore be computed as a finite
    difference, without forming the matrix.

    Arguments:
        family: the player's family.
        rows: the player's training rows. There must be at least two, of different groups.
        smoothing: the pseudo-count of the model's prior.
    """

    def __init__(self, family: ExponentialFamily, rows: Batch, smoothing: float) -> None:
        self._family, n = family, len(rows)
        self._bounded = all(variable.kind in ("binary", "categorical") for variable in family.space)
        self.target = family.mean_statistics(rows)
        self.own = family.smooth(self.target, n, smoothing)
        (fold_of_row,) = folds_of([rows], FOLDS)
        count = fold_of_row.max() + 1
        folds = [rows.select(fold_of_row == k) for k in range(count)]
        self._folds = np.stack([family.mean_statistics(fold) for fold in folds]) - self.target
        self._fold_weights = np.array([len(fold) for fold in folds]) / ((count - 1) * (n + smoothing))

    def mean(self, batch: Batch) -> Array:
        """Returns the mean sufficient statistics of a batch. The result is cached and shared with other receivers."""
        return batch.known(self._family, self._family.mean_statistics)

    def centre(self, mixture: Array, pooled: Array) -> Array:
        """Returns the mean parameters at which the Fisher metric is evaluated, `[d]`."""
        return (mixture + pooled) / 2 if self._bounded else mixture

    def duals(self, differences: Array, centre: Array) -> Array:
        """Multiplies each difference of mean statistics by the Fisher metric M at `centre`, `[m, d]`.

        The products are computed as finite differences of the natural parameters.
        """
        natural = self._family.natural(np.vstack([centre + _STEP * differences, centre]))
        return np.asarray((natural[:-1] - natural[-1]) / _STEP)

    def variances(self, spaces: Sequence[Space], centre: Array) -> tuple[Array, Array]:
        """Returns the sampling variance of the private rows' mean statistics, and the gradient of this variance.

        The same variance is returned once for each entry of `spaces`. The variance and its gradient are estimated from
        folds of the private rows. The gradient with respect to `centre` is a weighted sum with one term per fold. Each
        term is the second derivative of the natural parameters θ, taken in the direction of that fold's mean.
        """
        steps, count = _FOLD_STEP * self._folds, len(self._folds)
        natural = self._family.natural(np.vstack([centre + steps, centre - steps, centre]))
        up, down = natural[:count] - natural[-1], natural[count:-1] - natural[-1]
        variance = self._fold_weights @ np.einsum("fd,fd->f", self._folds, up - down) / (2 * _FOLD_STEP)
        return np.full(len(spaces), variance), self._fold_weights @ (up + down) / _FOLD_STEP**2
