"""The encoding of the categorical variables beside the class, which a mixture models as vectors of bits."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, Variable
from ..protocol import Indices
from .copies import ONE_HOT
from .mixture import ANY_CLASS, Mixture

_SCALINGS = 30

_NONE = 1e-6

_UNSET = 0.01
"""The odds of a category whose bit is not set, relative to its share."""


@final
class OneHot:
    """Replaces some scalar categorical variables by one bit for each category.

    Attributes:
        space: the variables after the encoding.
    """

    def __init__(self, space: Space, names: Sequence[str]) -> None:
        self._names = names
        self._common = {name: list(space[name].common or ()) for name in names}
        self.space = self._encoded_space(space)

    def encode(self, batch: Batch) -> Batch:
        """Returns the rows with bits in place of their categories."""
        names = [name for name in self._names if name in batch.space]
        if not names:
            return batch
        bits = {name: batch[name][:, None] == np.arange(self.space[name].size) for name in names}
        return self._encoded_space(batch.space).batch({**batch.arrays, **bits})

    def draw(
        self, mixture: Mixture, given: Batch, classes: Indices, rng: np.random.Generator
    ) -> tuple[dict[str, NDArray[Any]], Indices]:
        """Calls `Mixture.draw`, and returns categories in place of the generated bits."""
        values, classes = mixture.draw(self.encode(given), classes, rng)
        is_conditional = mixture.columns.mask(given.space).any()
        for variable, scale, columns in mixture.columns:
            if variable.name not in self._names or variable.name not in values:
                continue
            bits = values[variable.name]
            means = np.stack([one.mean[columns] for one in mixture.components]) * scale.spread + scale.centre
            values[variable.name] = np.zeros(len(bits), np.int32)
            for label in np.unique(classes):
                own = bits[classes == label]
                # Rounding a Gaussian distorts the frequency of a bit, so the model's own mean is better if it applies.
                shares = (mixture.shares * np.isin(mixture.labels, (label, ANY_CLASS))) @ means
                if is_conditional:
                    shares = own.sum(axis=0) + _UNSET * shares
                if shares.sum() < _NONE:  # All categories are rare here, and an arbitrary one would name a row.
                    shares[self._common[variable.name]] = 1.0
                values[variable.name][classes == label] = _categories(own, shares, rng)
        return values, classes

    def _encoded_space(self, space: Space) -> Space:
        return Space(tuple(_bits(v) if v.name in self._names else v for v in space))


def _bits(variable: Variable) -> Variable:
    return replace(variable, kind="binary", shape=(variable.categories or 1,), categories=None, units=ONE_HOT)


def _categories(bits: NDArray[Any], shares: NDArray[Any], rng: np.random.Generator) -> NDArray[np.intp]:
    """Draws one category for each row of bits, `[n, k]`, which may have none or several of them set.

    Taking any set bit would favour frequent categories, and more so in each move. Iterative proportional fitting
    therefore gives the categories the wanted `shares`, `[k]`, which need not sum to 1.
    """
    shares = shares.clip(min=0) + 1e-12
    odds = bits + _UNSET * shares / shares.sum()
    for _ in range(_SCALINGS):
        odds /= odds.sum(axis=1, keepdims=True)
        odds *= shares / odds.sum(axis=0)
    return np.asarray((np.log(odds) + rng.gumbel(size=odds.shape)).argmax(axis=1))
