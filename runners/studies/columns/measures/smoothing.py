"""A stronger baseline for exponential families: training alone, with smoothing chosen by cross-validation."""

import numpy as np

from .....games import PlayerSpec
from .....games.folds import folds_of

_FOLDS = 10
_PSEUDO_COUNTS = np.geomspace(0.125, 512, 25)


def smoothed_log_likelihood(spec: PlayerSpec) -> float | None:
    """Returns the mean held-out log-likelihood of a player's family, fitted to its exact private rows alone.

    The pseudo-count maximises the likelihood of the training rows in ten-fold cross-validation. The result is None
    unless the player has a family, at least two training rows or groups, and held-out rows.
    """
    family, n = spec.family, spec.rows
    if family is None or not spec.parts or not spec.holdout:
        return None
    rows = spec.parts[0]
    (fold_of_row,) = folds_of([rows], _FOLDS)
    if not fold_of_row.any():
        return None
    folds = [rows.select(fold_of_row == k) for k in np.unique(fold_of_row)]
    sizes = np.array([[len(fold)] for fold in folds])
    held, mean = np.stack([family.mean_statistics(fold) for fold in folds]), family.mean_statistics(rows)

    def score(pseudo_count: float) -> float:
        fitted = (n * mean - sizes * held + pseudo_count * family.reference) / (n - sizes + pseudo_count)
        theta = family.natural(fitted)
        return float(sizes[:, 0] @ ((theta * held).sum(axis=1) - family.log_partition(theta)))

    return float(family.log_density(spec.holdout, family.smooth(mean, n, max(_PSEUDO_COUNTS, key=score))).mean())
