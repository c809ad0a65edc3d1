"""The rows of a training mixture, from which a player draws the messages that it passes on."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple, final

import numpy as np

from ...games import Batch, Space
from ...games.messages.balanced import ClassWeights, balanced_counts
from ...games.metadata.grid import UNKNOWN
from ...games.space import gathered
from ...games.variables.variable import holds_integers
from ..models.protocol import Array, Indices, Mask, Source, contributing
from ..models.sampling import allocate, classes_of, row_weights


class Drawn(NamedTuple):
    """The `rows` of a message, their `weights` if it is balanced, and which of them stand for the private rows."""

    rows: Batch
    weights: ClassWeights | None
    is_own: Mask


@final
@dataclass(frozen=True, eq=False)
class Pool:
    """A sample of α_ii q_i + Σ_j α_ij p_j, in which synthetic rows stand for the private distribution q_i.

    Up to their error, this mixture is the best response among all distributions. A refit at each hop would lose detail.

    Arguments:
        batches: the rows, all over one space.
        weights: the weight of each row, `[n]`. They sum to 1.
        is_own: which rows stand for the private ones, `[n]`.
        label: the class variable, or None.
        is_balanced: whether messages have equally many rows of each class. Otherwise they have the classes' shares.
        keeps_means: whether the real values that are drawn of a class are shifted to the mean of that class. This suits
            a tight privacy budget, which leaves little but these means.

    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("x", "count"),))
    >>> pool = Pool.of(space, [Source(space.batch({"x": [1, 2]}), 0.5), Source(space.batch({"x": [7]}), 0.5)], None)
    >>> sorted(pool.draw(4, np.random.default_rng(0)).rows["x"].tolist())
    [1, 2, 7, 7]
    """

    batches: Sequence[Batch]
    weights: Array
    is_own: Mask
    label: str | None
    is_balanced: bool
    keeps_means: bool

    @staticmethod
    def of(
        space: Space,
        sources: Sequence[Source],
        label: str | None,
        *,
        is_balanced: bool = False,
        keeps_means: bool = False,
    ) -> Pool | None:
        """Returns the pool of the sources, or None if they have no rows, or if a row lacks a variable of `space`."""
        sources = contributing(sources)
        batches = []
        for source in sources:
            if (rows := _whole(space, source.batch)) is None:
                return None
            batches.append(rows)
        if not batches:
            return None
        weights = row_weights(sources)
        is_own = np.repeat([source.own for source in sources], list(map(len, batches)))
        return Pool(batches, weights / weights.sum(), is_own, label, is_balanced, keeps_means)

    def draw(self, n: int, rng: np.random.Generator) -> Drawn:
        """Draws a message of n rows. A row is repeated only if its weight exceeds that of one row of the message."""
        strata, shares, counts = self._strata(n)
        classes, _ = self._classes(self.label)
        chosen = [np.empty(0, np.int64)]
        for c in np.flatnonzero(counts):
            order = rng.permutation(np.flatnonzero(strata == c))
            order = order[np.argsort(classes[order], kind="stable")]  # The allocation then keeps the class shares.
            drawn = np.repeat(order, allocate(self.weights[order] / shares[c], counts[c], rng))
            chosen.append(rng.permutation(drawn))
        positions = np.concatenate(chosen)
        rows = self._rows(positions)
        if self.keeps_means:
            rows = self._shifted(rows)
        weights = ClassWeights(self.label, shares) if self.label is not None and self.is_balanced else None
        return Drawn(rows, weights, self.is_own[positions])

    def variance_of_mean(self, n: int) -> float:
        """Returns the variance of a mean over a message of n rows, relative to that over independent rows.

        A row with the weight w is drawn n·w times, and only the rounding of that number is random.
        """
        classes, shares, counts = self._strata(n)
        expected = counts[classes] * self.weights / shares[classes]
        fractions = expected - np.floor(expected)
        is_drawn = counts > 0
        factors = np.bincount(classes, fractions * (1 - fractions), len(shares))[is_drawn] / counts[is_drawn]
        return float(np.average(factors, weights=shares[is_drawn] ** 2 / counts[is_drawn]))

    def _strata(self, n: int) -> tuple[Indices, Array, Indices]:
        """Returns the stratum of each row, and the weight and the rows in a message of each stratum."""
        strata, shares = self._classes(self.label if self.is_balanced else None)
        return strata, shares, balanced_counts(shares, n)

    def _classes(self, label: str | None) -> tuple[Indices, Array]:
        """Returns the class of each row, and the weight of each class."""
        classes = np.concatenate([classes_of(batch, label) for batch in self.batches])
        size = 1 if label is None else self.batches[0].space[label].categories or 1
        return classes, np.bincount(classes, self.weights, size).astype(np.float64)

    def _rows(self, chosen: Indices) -> Batch:
        """Returns the rows at these positions of the concatenated batches, which are not copied as a whole."""
        starts = np.cumsum([0, *map(len, self.batches)])
        order = np.argsort(chosen, kind="stable")
        parts = np.split(chosen[order], np.searchsorted(chosen[order], starts[1:-1]))
        rows = gathered(self.batches, [part - start for part, start in zip(parts, starts, strict=False)])
        return rows.select(np.argsort(order))

    def _shifted(self, rows: Batch) -> Batch:
        """Shifts the real values of each class to their mean in the pool, within their range there."""
        classes, shares = self._classes(self.label)
        drawn_classes = classes_of(rows, self.label)
        of_class = (classes == np.arange(len(shares))[:, None]) * (self.weights / shares[classes])
        by_batch = np.split(of_class, np.cumsum(list(map(len, self.batches)))[:-1], axis=1)
        changed = {}
        for variable in rows.space:
            if variable.kind != "real" or holds_integers(variable):
                continue
            pooled = [batch[variable.name] for batch in self.batches]
            means = np.sum([np.tensordot(*pair, 1) for pair in zip(by_batch, pooled, strict=True)], axis=0)
            values = rows[variable.name].copy()
            for c in np.unique(drawn_classes):
                values[drawn_classes == c] += means[c] - values[drawn_classes == c].mean(axis=0)
            lowest = np.min([one.min(axis=0) for one in pooled], axis=0)
            highest = np.max([one.max(axis=0) for one in pooled], axis=0)
            changed[variable.name] = values.clip(lowest, highest)
        return rows.replace(changed)


def _whole(space: Space, rows: Batch) -> Batch | None:
    """Returns the rows over `space`, or None if they lack a value. Rows without an indicator of gaps have no gaps."""
    indicators = [variable.name for variable in space if variable.gap_of is not None]
    if any(variable.name not in rows.space for variable in space if variable.gap_of is None):
        return None
    if any((rows[name] == UNKNOWN).any() for name in indicators if name in rows.space):
        return None
    if rows.space == space:
        return rows
    return space.batch(dict.fromkeys(indicators, np.zeros(len(rows), np.int32)) | dict(rows.arrays))
