"""Reduces the rows of a table to one for each person and class, so that a count of rows counts people."""

from typing import NamedTuple

import numpy as np

from ....games.metadata.grid import PRESENT, Cells
from ....games.variables.variable import FEWEST_ROWS
from ...models.protocol import Indices
from ...models.trees.training_rows import WeightedRows, effective_row

_HEAVIEST = 2.0
"""The largest weight of a person, relative to the mean number of rows that people have."""


class PeopleRows(NamedTuple):
    """Private `rows` with the mean weight 1, and the number of the person of each, `people` `[n]`."""

    rows: WeightedRows
    people: Indices

    @property
    def effective_people(self) -> float:
        """Kish's effective sample size of the people."""
        weights = np.bincount(self.people, self.rows.weights)
        return float(weights.sum() / effective_row(weights))


def people_rows(cells: Cells, people: Indices, label: int, rng: np.random.Generator) -> PeopleRows | None:
    """Returns a random row of each person in each class, with the weight of the rows that it stands for.

    A class of fewer than five people is left out, since any description of it would describe them. Rows without a label
    count as one more class, unless others remain. The result is None if no class remains.
    """
    classes = classes_of(cells, label) + 1
    order = rng.permutation(len(people))
    _, firsts, counts = np.unique(
        (people * (classes.max() + 1) + classes)[order], return_index=True, return_counts=True
    )
    chosen = order[firsts]
    is_kept = np.bincount(classes[chosen])[classes[chosen]] >= FEWEST_ROWS
    if not is_kept.any():
        return None
    is_kept |= classes[chosen] == 0
    chosen = chosen[is_kept]
    counts = counts[is_kept]

    _, people = np.unique(people[chosen], return_inverse=True)
    totals = np.bincount(people, counts)
    weights = counts * np.minimum(1.0, _HEAVIEST * totals.mean() / totals)[people]
    return PeopleRows(WeightedRows(cells.select(chosen), weights / weights.mean()), people)


def classes_of(cells: Cells, label: int) -> Indices:
    """Returns the class of each row, or −1 if it has none."""
    if label < 0:
        return np.full(len(cells.values), -1)
    return np.where(cells.states[:, label] == PRESENT, cells.values[:, label], -1).astype(np.int64)
