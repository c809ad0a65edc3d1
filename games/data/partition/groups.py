"""Keeps the rows of a patient, speaker or other group together, like scikit-learn's `GroupShuffleSplit`.

One row stands for each group while the rows are divided, and the other rows of its group follow it. A group therefore
has the class of a random one of its rows. A name that occurs at several real sites is one group, unless each player
reads its own rows. Rows beyond `data.train_rows` are left out instead of held out.
"""

from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ..dataset import Dataset
from .shards import holdout
from .splits import Rows, SplitError


@final
class Groups:
    """The groups of the rows of a data set. A group with several owners counts once for each.

    Arguments:
        keys: the group of each row, `[n]`. A row with an empty key, or without `keys`, is a group of its own.
        sides: whether each key is held out. It is shared between sources and owners, and the first decision holds.
        rng: chooses the row whose class counts as that of its group.

    Attributes:
        representatives: the data set with one row for each group.
    """

    def __init__(
        self, dataset: Dataset, keys: NDArray[Any] | None, sides: dict[Any, bool], rng: np.random.Generator
    ) -> None:
        self._dataset = dataset
        self._sides = sides
        self._keys = [""] * len(dataset) if keys is None else keys.tolist()
        owners = [""] * len(dataset) if dataset.owners is None else dataset.owners.tolist()
        numbers: dict[Any, int] = {}
        names = [row if key == "" else (owners[row], key) for row, key in enumerate(self._keys)]
        self._group_of = np.array([numbers.setdefault(name, len(numbers)) for name in names], np.int64)
        self._by_group = np.argsort(self._group_of, kind="stable")
        self._starts = np.searchsorted(self._group_of[self._by_group], np.arange(len(numbers) + 1))

        order = rng.permutation(len(dataset))
        order = order[np.argsort(~dataset.labelled[order], kind="stable")]  # Splits by class omit unlabelled rows.
        self._chosen = order[np.unique(self._group_of[order], return_index=True)[1]]
        self.representatives = dataset.select(self._chosen)

    def divided(
        self, groups: Rows, fraction: float, rng: np.random.Generator, *, stratified: bool
    ) -> tuple[Rows, Rows]:
        """Holds out a fraction of some groups, and returns the kept and the held-out rows of the data set."""
        kept, held = holdout(groups, fraction, rng, self.representatives.strata if stratified else None)
        if not len(held):  # A stratified split keeps the only group of each class.
            kept, held = holdout(groups, fraction, rng)

        sides: dict[bool, list[int]] = {False: [], True: []}
        for some, is_held in ((kept, False), (held, True)):
            for group in some.tolist():
                key = self._keys[self._chosen[group]]
                sides[is_held if key == "" else self._sides.setdefault(key, is_held)].append(group)
        if not sides[False]:
            raise SplitError(
                f"all groups of a player in {self._dataset.name} are held out, because others hold them out"
            )
        return self._members(sides[False]), self._members(sides[True])

    def _members(self, groups: list[int]) -> Rows:
        """Returns the rows of some groups in ascending order, in a time that does not grow with the data set."""
        parts = [self._by_group[self._starts[group] : self._starts[group + 1]] for group in groups]
        return np.sort(np.concatenate([np.empty(0, np.int64), *parts]))
