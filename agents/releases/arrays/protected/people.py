"""Chooses the private rows that are measured, so that no person stands out by having many."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from .....games import Batch, Variable
from .....games.folds import first_rows
from .....games.space import groups_of
from .....games.variables.variable import FEWEST_ROWS
from ....models.mixture.copies import fingerprints, identifying
from ....models.protocol import Indices

_BLOCK = 512


class Measured(NamedTuple):
    """The positions of the measured `rows`, and the number of `classes_of_person` for the owner of a typical one."""

    rows: Indices
    classes_of_person: float


def measured_rows(variables: Sequence[Variable], batch: Batch, labels: Indices, rng: np.random.Generator) -> Measured:
    """Chooses a random row of each person in each class, and leaves out the classes of fewer than five people.

    A person is a group of rows, or else a single row. Equal long rows count once.
    """
    rows = np.arange(len(batch))
    if large := identifying(variables):
        prints = [sum(fingerprints(block[v.name]) for v in large) for block in batch._blocks(_BLOCK)]
        keys = labels.astype(np.uint64) + np.hstack(prints)
        rows = np.sort(np.unique(keys, return_index=True)[1])
    people = np.arange(len(batch))
    if (groups := groups_of([batch])) is not None:
        people = first_rows(groups)
        rows = rng.permutation(rows)
        _, firsts = np.unique(np.c_[people, labels][rows], axis=0, return_index=True)
        rows = np.sort(rows[firsts])
    classes, sizes = np.unique(labels[rows], return_counts=True)
    rows = rows[np.isin(labels[rows], classes[sizes >= FEWEST_ROWS])]
    if not len(rows):
        return Measured(rows, 1.0)
    return Measured(rows, float(np.bincount(people[rows])[people[rows]].mean()))
