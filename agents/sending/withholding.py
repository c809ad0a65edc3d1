"""Keeps the copies of identifiable private rows out of a player's messages."""

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, final

import numpy as np

from ...games import Batch, Space
from ...games.messages.balanced import ClassWeights
from ..models.protocol import Indices, Mask
from ..models.sampling import classes_of
from ..sender import Generated
from .counts import SILENCED, WITHHELD

if TYPE_CHECKING:
    from .copies import CopyFinder

_REMEDY = "set model.release=protected, or model.release=public if the rows may be sent"


@final
class Withholding:
    """Replaces each copy by another row of the same message and class, so that the message keeps its size.

    Arguments:
        space, private, label: as for `CopyFinder`.
        count: adds a number to a count of the player.
    """

    def __init__(
        self, space: Space, private: Sequence[Batch], label: str | None, count: Callable[[str, int], None]
    ) -> None:
        self._space = space
        self._private = private
        self._label = label if label in space.labels else None
        self._count = count

    def applied(self, rows: Batch, weights: ClassWeights | None, among: Mask | None = None) -> Generated:
        """Returns a message without copies. A class that has only copies is left out, and the message may be empty.

        `among` marks the rows that are examined, `[n]`. By default, all are.
        """
        is_copy = np.zeros(len(rows), bool)
        examined = slice(None) if among is None else among
        is_copy[examined] = self._find(rows.select(examined))
        if not is_copy.any():
            return rows, weights
        if is_copy.all():
            self._count(SILENCED, 1)
            return rows.select(~is_copy), None
        kept = rows.select(_replacements(is_copy, classes_of(rows, self._label if weights is None else weights.label)))
        if weights is None:
            return kept, None
        classes = kept[weights.label]
        shares = weights.shares * np.isin(np.arange(len(weights.shares)), classes)
        return kept.select(np.argsort(classes, kind="stable")), ClassWeights(weights.label, shares / shares.sum())

    def in_place(self, rows: Batch, *, label: str | None = None) -> Batch:
        """Returns rows without copies, for a caller that has fixed their number, and their values of `label`.

        Raises:
            ValueError: all rows, or all of one such value, are copies.
        """
        is_copy = self._find(rows)
        if not is_copy.any():
            return rows
        fixed = classes_of(rows, label)
        if len(np.setdiff1d(fixed, fixed[~is_copy])):
            which = "all its rows" if is_copy.all() else "all rows of a class"
            raise ValueError(f"{which} were copies of private rows; {_REMEDY}")
        return rows.select(_replacements(is_copy, classes_of(rows, label or self._label)))

    @cached_property
    def _finder(self) -> CopyFinder:
        from .copies import CopyFinder  # Games of exponential families never load it.

        return CopyFinder(self._space, self._private, self._label)

    def _find(self, rows: Batch) -> Mask:
        is_copy = self._finder.find(rows)
        if copies := int(np.count_nonzero(is_copy)):
            self._count(WITHHELD, copies)
        return is_copy


def _replacements(is_copy: Mask, classes: Indices) -> Indices:
    """Returns the position of each row, or of the row that replaces it. The other rows of its class take turns."""
    positions = np.arange(len(is_copy))
    for c in np.unique(classes[is_copy]):
        is_replaced = is_copy & (classes == c)
        others = np.flatnonzero(~is_copy & (classes == c))
        positions[is_replaced] = np.resize(others if len(others) else np.flatnonzero(~is_copy), is_replaced.sum())
    return positions
