"""Keeps the rows of a patient, speaker or other group together, like scikit-learn's `GroupShuffleSplit`.

One row stands for each group while the rows are divided, and the other rows of its group follow it. A group therefore
has the class of a random one of its rows. A name that occurs at several real sites is one group, unless each player
reads its own rows. Rows beyond `data.train_rows` are left out instead of held out.
"""

from typing import Any, final

import numpy as np

from ....topology._support.values.mappings import by_key
from ..dataset import Dataset, keys_of_rows
from .shards import Rows, SplitError, holdout


@final
class Groups:
    """The groups of the rows of a data set. A group with several owners counts once for each.

    Arguments:
        name: the row key that holds the groups. A row with an empty key is a group of its own.
        sides: whether each key is held out. It is shared between sources and owners, and the first decision holds.
        rng: chooses the row whose class counts as that of its group.

    Attributes:
        representatives: the data set with one row for each group.
    """

    def __init__(self, dataset: Dataset, name: str, sides: dict[Any, bool], rng: np.random.Generator) -> None:
        self._sides = sides
        self._keys = keys_of_rows(dataset, name).tolist()
        owners = [""] * len(dataset) if dataset.owners is None else dataset.owners.tolist()
        members = by_key((row if key == "" else (owners[row], key), row) for row, key in enumerate(self._keys))
        self._members = list(members.values())

        order = rng.permutation(len(dataset))
        order = order[np.argsort(~dataset.labelled[order], kind="stable")]  # Splits by class omit unlabelled rows.
        places = np.argsort(order)
        self.representatives = dataset.select(np.array([min(rows, key=places.item) for rows in self._members], int))

    def divided(
        self, groups: Rows, fraction: float, rng: np.random.Generator, *, stratified: bool
    ) -> tuple[Rows, Rows]:
        """Holds out a fraction of some groups, and returns the kept and the held-out rows of the data set."""
        kept, held = holdout(groups, fraction, rng, self.representatives.strata if stratified else None)
        if not len(held):  # A stratified split keeps the only group of each class.
            kept, held = holdout(groups, fraction, rng)

        sides: dict[bool, list[int]] = {False: [], True: []}
        for some, is_held in ((kept, False), (held, True)):
            for group in some:
                rows = self._members[group]
                key = self._keys[rows[0]]
                sides[is_held if key == "" else self._sides.setdefault(key, is_held)] += rows
        if not sides[False]:
            raise SplitError(
                f"all groups of a player in {self.representatives.name} are held out, because others hold them out"
            )
        return np.array(sorted(sides[False]), np.int64), np.array(sorted(sides[True]), np.int64)
