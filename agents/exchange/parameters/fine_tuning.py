"""The personalisation of an exponential family after an exchange of parameters, chosen by cross-validation."""

import numpy as np

from ....games import Batch, ExponentialFamily
from ....games.exchange.context import Vector
from ....games.folds import folds_of

_FOLDS, _SHARES = 5, np.linspace(0.0, 1.0, 21)


def mixed_with_own_rows(family: ExponentialFamily, merged: Vector, rows: Batch, smoothing: float) -> Vector:
    """Returns (1 − s) μ + s μ̂, where μ is `merged` and μ̂ holds the smoothed statistics of the private rows.

    The share s maximises the log-likelihood of the rows in five-fold cross-validation. It is 0 for a single row or
    group.
    """

    def own(part: Batch) -> Vector:
        return family.smooth(family.mean_statistics(part), len(part), smoothing)

    (fold,) = folds_of([rows], _FOLDS)
    if not fold.any():
        return merged
    scores = np.zeros(len(_SHARES))
    for k in np.unique(fold):
        mean, held_out = own(rows.select(fold != k)), rows.select(fold == k)
        for i, mixed in enumerate(merged + _SHARES[:, None] * (mean - merged)):
            scores[i] += family.log_density(held_out, mixed).sum() if np.all(family.interior(mixed)) else -np.inf
    return np.asarray(merged + _SHARES[scores.argmax()] * (own(rows) - merged))
