"""Compares the tails and the correlations of generated rows with those of the private rows of all players."""

from collections.abc import Hashable, Mapping

import numpy as np
from numpy.typing import NDArray

from .....agents.models.encoding import one_hot_width
from .....agents.weighting.guard import features
from .....games import Batch, Game, Space
from ..curves import mean_or_none

_TAIL = 0.005
"""The range of the generated values excludes this fraction of the values in each tail."""

_MOST_FEATURES = 2000
"""The largest number of features whose correlations are compared."""


def compare_rows(game: Game, generated: Mapping[Hashable, Batch | None]) -> tuple[float | None, float | None]:
    """Compares generated rows with the private rows of all players, and returns a coverage and a correlation error.

    Both values are averaged over the players.

    The coverage uses only the numeric variables. It is the share of private values that lie in the central 99 % of the
    generated values. The correlation error is the root mean square difference between the generated and the real
    correlations of all pairs of features. A constant feature counts as having the correlation 0. A variable is compared
    only if all private rows have it. A result is None if there is nothing to compare.
    """
    parts = [part for spec in game.specs.values() for part in spec.parts]
    coverages, errors = list[float](), list[float]()
    for rows in generated.values():
        if not rows or not parts:
            continue
        shared = [v for v in rows.space if all(v.name in part.space for part in parts)]
        if numeric := [v.name for v in shared if v.kind in ("real", "count")]:
            low, high = np.quantile(rows.matrix(numeric), [_TAIL, 1 - _TAIL], axis=0)
            real = np.concatenate([part.matrix(numeric) for part in parts])
            coverages.append(float(((low <= real) & (real <= high)).mean()))
        if sum(v.size for v in shared) > 1 and sum(map(one_hot_width, shared)) <= _MOST_FEATURES:
            space = Space(tuple(shared))
            real = np.concatenate([features(part, space) for part in parts])
            errors.append(float(np.sqrt(((_correlations(features(rows, space)) - _correlations(real)) ** 2).mean())))
    return mean_or_none(coverages), mean_or_none(errors)


def _correlations(values: NDArray[np.floating]) -> NDArray[np.float64]:
    """Returns the correlation of each pair of different columns."""
    centred = values - values.mean(axis=0, dtype=np.float64)
    scaled = centred / np.where(np.ptp(values, axis=0) > 0, np.linalg.norm(centred, axis=0), np.inf)
    return np.asarray((scaled.T @ scaled)[np.triu_indices(values.shape[1], 1)], np.float64)
