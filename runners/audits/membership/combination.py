"""The membership inference attack that combines all others, with weights that are fitted to known members.

The rows are divided into folds, and each fold is scored with the weights of the folds before it. Its membership is then
independent of its scores if nothing leaks, given the earlier folds, so the tests and intervals in `auc` stay valid. In
ordinary cross-validation, each pair of folds would score each other, which up to doubles the variance of the AUC.
"""

from collections.abc import Mapping, Sequence

import numpy as np

from ....topology._support.values.arrays import Integers
from ....topology._support.values.mappings import by_key
from ..auc import RowScores
from ..row_encoder import Matrix
from .moments import standardised

COMBINED = "combined"

_FOLDS = 20

_PRIOR_MEAN = 0.05
_PRIOR_DEVIATION = 0.25
"""The normal prior of each weight, in log odds for one standard deviation of a score. It decides with few rows."""


def with_combination(players: Sequence[Mapping[str, RowScores]]) -> list[dict[str, RowScores]]:
    """Returns each player's scores by attack, with those of `COMBINED`. Players with the same attacks share weights."""
    extended = [dict(scores) for scores in players]
    for alike in by_key((tuple(scores), scores) for scores in extended).values():
        for scores, combined in zip(alike, _combined([list(one.values()) for one in alike]), strict=True):
            scores[COMBINED] = combined
    return extended


def _combined(players: Sequence[Sequence[RowScores]]) -> list[RowScores]:
    features = list(map(_features, players))
    sides = [attacks[0] for attacks in players]
    ends = np.cumsum(list(map(len, features)))
    folds = _folds(sides)
    weights = _weights(np.concatenate(features), sides, folds)
    results = []
    for side, rows, own_folds in zip(sides, features, np.split(folds, ends[:-1]), strict=True):
        by_weights = np.stack([standardised(rows @ one) for one in weights])
        scores = by_weights[own_folds, np.arange(len(rows))]
        results.append(RowScores(*np.split(scores, [len(side.members)]), groups=side.groups))
    return results


def _features(attacks: Sequence[RowScores]) -> Matrix:
    """Returns the standardised scores of a player's members and then of its non-members, `[n, attacks]`."""
    return np.column_stack([standardised(np.r_[one.members, one.others]) for one in attacks])


def _folds(sides: Sequence[RowScores]) -> Integers:
    """Deals the rows of all players to the folds in turn. A group that several players hold has one fold."""
    keys: list[int] = []
    for side in sides:
        keys += side.groups or range(len(keys), len(keys) + len(side.members) + len(side.others))
    return np.unique(keys, return_inverse=True)[1] % _FOLDS


def _weights(features: Matrix, sides: Sequence[RowScores], folds: Integers) -> list[Matrix]:
    """Returns the weights for each fold, from one Newton step of a logistic regression on the earlier folds."""
    sizes = np.array([(len(side.members), len(side.others)) for side in sides])
    is_member = np.repeat(np.tile([1.0, 0.0], len(sides)), sizes.ravel())
    expected = np.repeat(sizes[:, 0] / sizes.sum(axis=1), sizes.sum(axis=1))
    curvature = np.eye(features.shape[1]) / _PRIOR_DEVIATION**2
    slope = np.full(features.shape[1], _PRIOR_MEAN / _PRIOR_DEVIATION**2)
    weights = []
    for fold in range(_FOLDS):
        weights.append(np.linalg.solve(curvature, slope))
        rows = folds == fold
        slope += (is_member - expected)[rows] @ features[rows]
        curvature += features[rows].T * (expected * (1 - expected))[rows] @ features[rows]
    return weights
