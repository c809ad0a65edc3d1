"""Treats the rows of a patient or other group as one candidate of an attack.

With `data.group`, whole groups are held out. Groups are then exchangeable and rows are not, so every split and every
test must count groups. In this module, `groups` is the group of each row, `[n]`, or None if the rows have no groups.
"""

import numpy as np
from numpy.typing import NDArray

from .auc import RowScores
from .gaps import Groups, MaskedRows
from .row_encoder import Matrix


def by_membership(scores: Matrix, members: int, groups: Groups) -> RowScores:
    """Splits the scores of rows, `[n]`, of which the first are `members`. A group gets the mean score of its rows."""
    sides = np.split(scores, [members])
    if groups is None:
        return RowScores(*sides)
    means, keys = [], []
    for values, side in zip(sides, np.split(groups, [members]), strict=True):
        distinct, numbers, sizes = np.unique(side, return_inverse=True, return_counts=True)
        means.append(np.bincount(numbers, values) / sizes)
        keys += distinct.tolist()
    return RowScores(*means, groups=keys)


def numbered(groups: Groups, n: int) -> tuple[NDArray[np.int64], int]:
    """Returns the number of each row's group, counted from 0, and how many groups the n rows have."""
    distinct, numbers = np.unique(np.arange(n) if groups is None else groups, return_inverse=True)
    return numbers, len(distinct)


def one_of_each_group(rows: MaskedRows, preferred: NDArray[np.bool_]) -> MaskedRows:
    """Returns the first `preferred` row of each group, or else its first row."""
    order = np.argsort(~preferred, kind="stable")
    numbers, _ = numbered(rows.groups, len(rows))
    return rows.select(order[np.unique(numbers[order], return_index=True)[1]])


def few_of_each_group(rows: MaskedRows, most: int, rng: np.random.Generator) -> MaskedRows:
    """Returns at most `most` random rows of each group."""
    if rows.groups is None:
        return rows
    order = np.lexsort((rng.random(len(rows)), rows.groups))
    groups = rows.groups[order]
    place_in_group = np.arange(len(rows)) - np.searchsorted(groups, groups)
    return rows.select(order[place_in_group < most])
