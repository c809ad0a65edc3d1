"""Class-balanced messages: equally many rows of each class, and one importance weight for each class.

The sender draws n_c rows from p(x | c) for each class c with p(c) > 0, and sends p(c) with them. The receiver gives the
rows of class c the total weight p(c). Every weighted mean over the message then has the expectation that it has under
p(c, x), so the equilibrium is that of unbalanced messages.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np

from ...topology._support.values.arrays import Array, Integers, Mask
from ..space import Batch
from ..variables.variable import BatchError

_TOLERANCE = 1e-6
"""The largest accepted difference between the sum of the weights and 1."""


@dataclass(frozen=True, eq=False, slots=True)
class ClassWeights:
    """The importance weights of a class-balanced message, whose rows are sorted by class.

    Arguments:
        label: the name of the class variable.
        shares: the total weight of the rows of each class, `[classes]`. It is the sender's p(c).

    >>> from nashgossip.games import Space, Variable
    >>> rows = Space((Variable("c", "categorical", categories=3),)).batch({"c": [0, 0, 2, 2]})
    >>> weights = ClassWeights("c", np.array([0.75, 0.0, 0.25])).checked(rows)
    >>> [(part["c"].tolist(), share) for part, share in weights.split(rows)]
    [([0, 0], 0.75), ([2, 2], 0.25)]
    """

    label: str
    shares: Array

    def checked(self, batch: Batch) -> ClassWeights:
        """Validates untrusted weights against their rows, and returns a read-only copy.

        The rows need not be balanced, because a function or a verifier may have changed them.

        Raises:
            BatchError: the weights are not a distribution over the classes of the rows, or the rows are not sorted.
                The reason is `weights`.
        """
        if self.label not in batch.space.labels:
            raise BatchError("weights", f"got weights for {self.label!r:.40}, expected a scalar categorical variable")
        labels = batch[self.label]
        shares = checked_shares(self.shares, batch.space[self.label].categories or 0)
        counts = np.bincount(labels, minlength=len(shares))
        if ((counts > 0) != (shares > 0)).any():
            raise BatchError("weights", "got a class with rows but no weight, or with a weight but no rows")
        if (np.diff(labels) < 0).any():
            raise BatchError("weights", "got weights for rows that are not sorted by class")
        return ClassWeights(self.label, shares)

    def split(self, batch: Batch) -> list[tuple[Batch, float]]:
        """Returns the rows of each class, without copying them, and their share of the message. The shares sum to 1."""
        ends = np.searchsorted(batch[self.label], np.arange(len(self.shares) + 1))
        shares = self.shares / self.shares.sum()
        return [(batch.select(slice(ends[c], ends[c + 1])), float(shares[c])) for c in np.flatnonzero(shares)]

    def of_rows(self, batch: Batch) -> Array:
        """Returns the weight of each row, `[n]`."""
        labels = batch[self.label]
        return np.asarray(self.shares[labels] / np.bincount(labels)[labels])

    def of_kept(self, batch: Batch, kept: Mask) -> ClassWeights | None:
        """Returns the weights of the rows that the mask `kept`, `[n]`, selects, or None if it selects none."""
        if kept.all():
            return self
        if not kept.any():
            return None
        shares = np.bincount(batch[self.label], self.of_rows(batch) * kept, len(self.shares))
        return ClassWeights(self.label, shares / shares.sum())

    def of_changed(self, batch: Batch, changed: Batch) -> tuple[Batch, ClassWeights | None]:
        """Returns rows that were made from a batch, sorted by class, and their weights.

        A row keeps the weight that a row of its class has in the batch. A row of a new class gets the mean weight.
        """
        if not changed:
            return changed, None
        before, after = (np.bincount(rows[self.label], minlength=len(self.shares)) for rows in (batch, changed))
        shares = after * np.where(before > 0, self.shares / before.clip(min=1), 1 / len(batch))
        order = np.argsort(changed[self.label], kind="stable")
        return changed.select(order), ClassWeights(self.label, shares / shares.sum())

    def best_rows(self, batch: Batch, scores: Array, share: float) -> Mask:
        """Returns the mask, `[n]`, of the rows with the highest scores that together have this share of the weight."""
        labels = batch[self.label]
        place_in_class = np.arange(len(labels)) - np.searchsorted(labels, labels)  # Ties must not favour a class.
        worst_first = np.lexsort((-place_in_class, scores))
        cumulative = np.cumsum(self.of_rows(batch)[worst_first])
        kept = np.empty(len(labels), bool)
        kept[worst_first] = cumulative > (1 - share + 1e-9) * cumulative[-1]  # Rounding must not decide a tie.
        return kept


def checked_shares(shares: Any, classes: int) -> Array:
    """Validates an untrusted distribution over `classes` classes, and returns a read-only copy.

    Raises:
        BatchError: it is invalid. The reason is `weights`.
    """
    if type(shares) is not np.ndarray or shares.dtype != np.float64:
        raise BatchError("weights", "the class shares are not an array of float64")
    if shares.shape != (classes,):
        raise BatchError("weights", f"the class shares have shape {shares.shape}, expected ({classes},)")
    copied = shares.copy()
    if not (((copied >= 0) & (copied <= 1 + _TOLERANCE)).all() and abs(copied.sum() - 1) <= _TOLERANCE):
        shown = np.array2string(copied, precision=3, threshold=12)
        raise BatchError("weights", f"the class shares are {shown}, expected numbers of at least 0 that sum to 1")
    copied.flags.writeable = False
    return copied


def balanced_counts(shares: Array, rows: int) -> Integers:
    """Divides `rows` rows equally among the classes with a positive share. The first classes get the remainder.

    >>> balanced_counts(np.array([0.9, 0.0, 0.09, 0.01]), 10).tolist()
    [4, 0, 3, 3]
    """
    known = shares > 0
    each, remainder = divmod(rows, int(known.sum()))
    return np.asarray(known * (each + (np.cumsum(known) <= remainder)), np.int64)
