"""Messages that pass received rows on, instead of rows of a model that was fitted to them."""

from dataclasses import asdict, dataclass
from typing import NamedTuple, final

import numpy as np

from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.metadata.grid import Cells
from ..numerics import normalised
from ..protocol import State
from ..sampling import MessageNoise, allocate
from ..states import restored
from . import inference
from .chain import Chain
from .training_rows import PackedRows, WeightedRows, joined


@final
@dataclass(frozen=True, eq=False)
class Resampler:
    """Samples α_ii q_i + Σ_j α_ij p_j, where q_i is a model of the private rows, and received rows stand for the p_j.

    Up to the error of q_i, this mixture is the best response among all distributions. It holds no private row.

    Arguments:
        private, private_weight: q_i and α_ii. They are None and 0 if synthetic rows stand for q_i too.
        received: the received rows, after those that stand for q_i.
    """

    private: Chain | None
    private_weight: float
    received: PackedRows

    def sample(self, rules: DeclaredRules, n: int, rng: np.random.Generator) -> Cells:
        """Draws n rows in random order. A received row is repeated only if its weight exceeds that of one of them."""
        order = rng.permutation(len(self.received.weights))
        weights = np.r_[self.private_weight, self.received.weights[order]]
        counts = allocate(normalised(weights), n, rng)
        rows = np.repeat(order, counts[1:])
        if self.private is None:
            return self.received.cells(rng.permutation(rows))
        cells = joined(inference.sample(self.private, rules, int(counts[0]), rng), self.received.cells(rows))
        return cells.select(rng.permutation(n))

    def noise(self, n: int) -> MessageNoise:
        """Returns the noise of a `sample` of n rows.

        A received row with the weight w is drawn n·w times, and only the rounding of that number is random.
        """
        total = self.private_weight + self.received.weights.sum()
        expected = n * self.received.weights / total
        fractions = expected - np.floor(expected)
        own = self.private_weight / total
        return MessageNoise(own + (fractions * (1 - fractions)).sum() / n, own)

    def state(self) -> State:
        """Returns a copy of the fields as dictionaries, lists and arrays."""
        state = asdict(self)
        received = state.pop("received")
        return {**state, **received}

    @staticmethod
    def load(state: State) -> Resampler:
        """Restores a result of `state()`."""
        received = PackedRows(state["values"], state["states"], state["weights"])
        private = None if state["private"] is None else restored(Chain, state["private"])
        return Resampler(private, state["private_weight"], received)


class PostponedFit(NamedTuple):
    """What the fit of the whole mixture needs beside a `Resampler`.

    Arguments:
        own, unit: the private rows, and the weight of one of them.
        stand_ins: the number of the resampler's first rows that take the place of `own`.
    """

    own: WeightedRows
    unit: float
    seed: int
    stand_ins: int = 0
