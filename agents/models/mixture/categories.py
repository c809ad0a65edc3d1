"""The encoding of the categorical variables beside the class, which a mixture models as vectors of bits."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, Variable

_SCALINGS = 30

_UNSET = 0.01
"""The odds of a category whose bit is not set, relative to its share of the bits that are set in all rows."""


@final
class OneHot:
    """Replaces some scalar categorical variables by one bit for each category.

    Attributes:
        space: the variables after the encoding.
    """

    def __init__(self, space: Space, names: Sequence[str]) -> None:
        self._names = names
        self.space = self._encoded_space(space)

    def encode(self, batch: Batch) -> Batch:
        """Returns the rows with bits in place of their categories."""
        names = [name for name in self._names if name in batch.space]
        if not names:
            return batch
        bits = {name: batch[name][:, None] == np.arange(self.space[name].size) for name in names}
        return self._encoded_space(batch.space).batch({**batch.arrays, **bits})

    def decode(self, values: dict[str, NDArray[Any]], classes: NDArray[Any], rng: np.random.Generator) -> None:
        """Replaces the generated bits in `values` by categories, given the class of each row, `[n]`."""
        for name in self._names:
            if name in values:
                values[name] = _categories(values[name], classes, rng)

    def _encoded_space(self, space: Space) -> Space:
        return Space(tuple(_bits(v) if v.name in self._names else v for v in space))


def _bits(variable: Variable) -> Variable:
    return replace(variable, kind="binary", shape=(variable.categories or 1,), categories=None)


def _categories(bits: NDArray[Any], classes: NDArray[Any], rng: np.random.Generator) -> NDArray[np.int32]:
    """Draws one category for each row of bits, `[n, k]`, which may have none or several of them set.

    Taking any set bit would favour frequent categories, and more so in each move. Iterative proportional fitting
    therefore gives the categories of each class the shares of their bits.
    """
    odds = bits + _UNSET * bits.mean(axis=0) + 1e-12
    for label in np.unique(classes):
        own = odds[classes == label]
        wanted = own.sum(axis=0)
        for _ in range(_SCALINGS):
            own /= own.sum(axis=1, keepdims=True)
            own *= wanted / own.sum(axis=0)
        odds[classes == label] = own
    return np.asarray((np.log(odds) + rng.gumbel(size=odds.shape)).argmax(axis=1), np.int32)
