"""Divides rows into folds for validation, and keeps the rows of a group together; see `space.with_groups`.

A step that has too few groups for its folds uses its defaults, as it does with too few rows.
"""

from collections.abc import Sequence

import numpy as np

from ..topology._support.values.arrays import Integers
from .space import Batch, Groups, groups_of

type Folds = Integers
"""The fold of each row, `[n]`."""


def deal(ranks: Integers, groups: Groups | None, count: int) -> Folds:
    """Deals rows to `count` folds in turn, in the order of their `ranks`. A group is dealt once, by its first row.

    >>> deal(np.arange(5), None, 2).tolist(), deal(np.arange(5), np.array([7, 7, 0, 0, 7]), 2).tolist()
    ([0, 1, 0, 1, 0], [0, 0, 1, 0, 0])
    """
    if groups is not None:
        ranks = np.unique(ranks[first_rows(groups)], return_inverse=True)[1]
    return ranks % count


def folds_of(batches: Sequence[Batch], count: int) -> list[Folds]:
    """Deals the rows of each batch in their order. A group has the same fold in all batches."""
    groups = groups_of(batches)
    if groups is None:
        return [np.arange(len(batch)) % count for batch in batches]
    return np.split(deal(np.arange(len(groups)), groups, count), np.cumsum([len(batch) for batch in batches])[:-1])


def independent_rows(rows: int, groups: Groups | None) -> int:
    """Returns the number of rows, counting those of a group as one."""
    return rows if groups is None else len(np.unique(first_rows(groups)))


def first_rows(groups: Groups) -> Integers:
    """Returns the position of the first row of each row's group, `[n]`."""
    _, first, members = np.unique(groups, return_index=True, return_inverse=True)
    return np.where(groups == 0, np.arange(len(groups)), first[members])
