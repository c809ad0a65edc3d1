"""Feature vectors for rows of any type, which are used to compare the samples of black-box models."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import combinations
from typing import final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, Variable
from ....games.families.base import Array
from ....games.variables.variable import is_text

_BUCKETS = 256
"""The maximum number of indicator features per variable. Further categories share indicators."""

_TEXT_BUCKETS = 1021
"""The number of buckets into which pairs of consecutive bytes are hashed. It is a prime."""

_MOST_PAIRS = 200


@dataclass(frozen=True, eq=False)
class Group:
    """Features that are computed together.

    Arguments:
        name: the variable from which the features are computed, or None.
        width: the number of features.
        compute: a function that returns the features of each row, `[n, width]`.
        order: the polynomial order of the features. It is 0 for indicators and frequencies, 1 for standardised values,
            and 2 for squares and products of standardised values.
    """

    name: str | None
    width: int
    compute: Callable[[Batch], Array]
    order: int

    def within(self, space: Space) -> bool:
        """Returns whether these features can be computed for rows with the given variables."""
        return self.name is None or self.name in space

    def of(self, rows: Batch) -> Array:
        """Returns the features of each row, `[n, width]`, or zeros if the rows lack the variable."""
        return self.compute(rows) if self.within(rows.space) else np.zeros((len(rows), self.width))


@final
class Features:
    """Maps rows to indicators of categories, standardised values, and squares and products of these values.

    A text is represented by the frequencies of pairs of consecutive bytes. The first feature is always 1.

    Arguments:
        parts: the private rows, by which values are standardised.
        space: the variables to use. Each variable must occur in at least one batch of `parts`.

    Attributes:
        orders: the order of each feature, `[d]`; see `Group`.
    """

    def __init__(self, parts: Sequence[Batch], space: Sequence[Variable]) -> None:
        self._groups = [Group(None, 1, lambda rows: np.ones((len(rows), 1)), 0)]
        self._values: list[Group] = []  # the factors of the products
        for variable in space:
            name, size = variable.name, variable.size
            if is_text(variable):
                self._groups.append(Group(name, _TEXT_BUCKETS, partial(_byte_pairs, name), 0))
                continue
            own = np.concatenate([part.matrix([name]) for part in parts if name in part.space])
            if variable.kind in ("binary", "categorical"):
                count = min(variable.categories or 2, _BUCKETS)
                self._groups.append(Group(name, size * count, partial(_indicators, name, count), 0))
                self._values.append(Group(name, size, _contrast(name, own), 1))
            else:
                self._values.append(values := Group(name, size, _standardised(name, own), 1))
                self._groups += [values, Group(name, size, partial(_squares, values.compute), 2)]
        self._pairs = _pairs(sum(group.width for group in self._values))
        orders = [np.full(group.width, group.order) for group in self._groups]
        self.orders = np.concatenate([*orders, np.full(len(self._pairs), 2)])

    def __call__(self, rows: Batch) -> Array:
        """Returns the features of each row, `[n, d]`. Features of missing variables are 0."""
        columns = [group.of(rows) for group in self._groups]
        if len(self._pairs):
            values = np.hstack([group.of(rows) for group in self._values])
            columns.append(values[:, self._pairs[:, 0]] * values[:, self._pairs[:, 1]])
        return np.hstack(columns)

    def covered(self, space: Space) -> Array:
        """Returns a mask, `[d]`, that is 1 for each feature that can be computed from the variables in `space`."""
        values = np.array([group.within(space) for group in self._values for _ in range(group.width)], bool)
        groups = [np.full(group.width, group.within(space)) for group in self._groups]
        return np.concatenate([*groups, values[self._pairs].all(axis=1)]).astype(np.float64)


def _indicators(name: str, count: int, rows: Batch) -> Array:
    codes = rows[name].reshape(len(rows), -1).astype(np.int64)
    return np.eye(count).take(codes, axis=0, mode="wrap").reshape(len(rows), -1)


def _byte_pairs(name: str, rows: Batch) -> Array:
    """Returns the counts of hashed byte pairs in each text, divided by the maximum length. Padding is ignored."""
    text = np.pad(rows[name].astype(np.int64), ((0, 0), (1, 0)))
    buckets = (text[:, :-1] * 256 + text[:, 1:]) % _TEXT_BUCKETS + _TEXT_BUCKETS * np.arange(len(rows))[:, None]
    counts = np.bincount(buckets[text[:, 1:] > 0], minlength=len(rows) * _TEXT_BUCKETS)
    return np.asarray(counts.reshape(len(rows), -1) / buckets.shape[1])


def _squares(values: Callable[[Batch], Array], rows: Batch) -> Array:
    return np.asarray((values(rows) ** 2 - 1) / np.sqrt(2))


def _contrast(name: str, own: Array) -> Callable[[Batch], Array]:
    """Returns a function that encodes a discrete variable as a number in [−2, 2].

    The number is twice a centred indicator. The indicator marks the category that is most frequent in the private rows,
    and is centred by subtracting its mean over these rows.
    """
    modes = np.array([np.bincount(column).argmax() for column in own.T.astype(np.int64)])
    shares = (own == modes).mean(axis=0)
    return lambda rows: 2 * ((rows.matrix([name]) == modes) - shares)


def _standardised(name: str, own: Array) -> Callable[[Batch], Array]:
    """Returns a function that standardises a variable with the mean and the variance of the private rows.

    Outside the range of the private values, the result grows only like a square root. Otherwise the rare large values
    of a skewed column would dominate every comparison. A small sample often lacks such values. If the variable is
    constant in the private rows, the function returns the sign of the difference from that constant.
    """
    mean, variances = own.mean(axis=0), own.var(axis=0)
    if not np.ptp(own, axis=0).any():
        return lambda rows: np.sign(rows.matrix([name]) - own[0])
    scale = np.sqrt(np.maximum(variances, variances.mean() / 10))  # pixels at a border may hardly vary
    low, high = (own.min(axis=0) - mean) / scale, (own.max(axis=0) - mean) / scale

    def standardise(rows: Batch) -> Array:
        values = (rows.matrix([name]) - mean) / scale
        inside = np.clip(values, low, high)
        return np.asarray(inside + np.sign(values - inside) * (np.sqrt(1 + 2 * np.abs(values - inside)) - 1))

    return standardise


def _pairs(count: int) -> NDArray[np.int64]:
    """Returns all pairs of indices below `count`, `[pairs, 2]`, or a fixed random sample if there are too many."""
    if count * (count - 1) <= 2 * _MOST_PAIRS:
        return np.array(list(combinations(range(count), 2)), np.int64).reshape(-1, 2)
    rng = np.random.default_rng(0)
    return np.array([rng.choice(count, 2, replace=False) for _ in range(_MOST_PAIRS)], np.int64)
