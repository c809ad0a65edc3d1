"""Recognises a player's private rows among those that a user's function returns."""

import math
from collections.abc import Sequence
from typing import final

import numpy as np

from ....games import Batch, Space
from ....games.space import groups_of, with_groups

PRIVATE_ROWS = {"send": "private_rows_sent", "receive": "private_rows_received"}
"""The count of the different private rows that each function has returned. It reaches checkpoints and the driver."""

_FIRST_MARK = -(2**62)
"""The group of a player's first private row while a function has it."""

_DEVIATIONS = 4
"""The standard deviations by which equal rows must exceed the number that chance explains."""


def marked(private: Sequence[Batch]) -> list[Batch]:
    """Returns the rows with their positions as groups, which follow them through selections and concatenations."""
    starts = np.cumsum([_FIRST_MARK, *map(len, private)])
    return [with_groups(part, start + np.arange(len(part))) for part, start in zip(private, starts, strict=False)]


@final
class PrivateRows:
    """The private rows that one function of one player has returned.

    A `marked` row counts whatever its values are, so that even the most common row is recognised. A row that the
    function has built anew counts if it equals a private row that occurs only once, and if chance explains fewer such
    rows. The rows that the function was given show how often that happens by chance.

    Attributes:
        found: the positions of these rows among all private rows.
    """

    def __init__(self) -> None:
        self.found: set[int] = set()
        self._unique: dict[Space, dict[int, int]] = {}

    def find(self, private: Sequence[Batch], given: Batch, returned: Batch) -> int:
        """Notes the private rows in the result of one call, and returns how many of them are new."""
        before = len(self.found)
        if (groups := groups_of([returned])) is not None:
            is_marked = (groups >= _FIRST_MARK) & (groups < _FIRST_MARK + sum(map(len, private)))
            self.found.update((groups[is_marked] - _FIRST_MARK).tolist())
            returned = returned.select(~is_marked)

        if given.space not in self._unique:
            self._unique[given.space] = _unique_rows(private, given.space)
        unique = self._unique[given.space]
        keys = set(_keys(returned))
        if not keys.isdisjoint(unique):
            old = set(_keys(given))
            new = keys - old
            equal = [unique[key] for key in new & unique.keys()]
            by_chance = (len(old & unique.keys()) + 1) * len(new) / max(len(old), 1)
            if len(equal) > by_chance + _DEVIATIONS * math.sqrt(by_chance):
                self.found.update(equal)
        return len(self.found) - before


def _unique_rows(private: Sequence[Batch], space: Space) -> dict[int, int]:
    """Returns the position of each private row whose values of these variables no other row has, by its key."""
    positions: dict[int, list[int]] = {}
    start = 0
    for part in private:
        if set(space) <= set(part.space):
            for position, key in enumerate(_keys(part.restrict(space)), start):
                positions.setdefault(key, []).append(position)
        start += len(part)
    return {key: found[0] for key, found in positions.items() if len(found) == 1}


def _keys(rows: Batch) -> list[int]:
    return [hash(row.tobytes()) for row in rows.matrix()] if rows else []
