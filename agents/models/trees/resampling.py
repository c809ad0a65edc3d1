"""Messages that pass received rows on, instead of rows of a model that was fitted to them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, final

import numpy as np

from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.data.preprocessing.schemas.grid import Cells
from ..sampling import allocate
from . import inference
from .chain import Chain
from .training_rows import WeightedRows, joined


@final
@dataclass(frozen=True, eq=False)
class Resampler:
    """Samples α_ii q_i + Σ_j α_ij p_j, where q_i is a model of the private rows, and received rows stand for the p_j.

    Up to the error of q_i, this mixture is the best response among all distributions. It holds no private row.

    Arguments:
        private, private_weight: q_i and α_ii.
        received: the received rows.
    """

    private: Chain
    private_weight: float
    received: WeightedRows

    def sample(self, rules: DeclaredRules, n: int, rng: np.random.Generator) -> Cells:
        """Draws n rows in random order. A received row is repeated only if its weight exceeds that of one of them."""
        order = rng.permutation(len(self.received))
        weights = np.r_[self.private_weight, self.received.weights[order]]
        counts = allocate((weights / weights.sum()).tolist(), n, rng)
        new = inference.sample(self.private, rules, int(counts[0]), rng)
        passed_on = self.received.cells.select(np.repeat(order, counts[1:]))
        return joined(new, passed_on).select(rng.permutation(n))

    def state(self) -> dict[str, Any]:
        """Returns a copy of the fields as dictionaries, lists and arrays."""
        return {
            "private": self.private.state(),
            "private_weight": self.private_weight,
            "values": self.received.cells.values.copy(),
            "states": self.received.cells.states.astype(np.int16),
            "weights": self.received.weights.copy(),
        }

    @staticmethod
    def load(state: Mapping[str, Any]) -> "Resampler":
        """Restores a result of `state()`."""
        received = WeightedRows(Cells(state["values"], state["states"].astype(np.int64)), state["weights"])
        return Resampler(Chain.load(state["private"]), state["private_weight"], received)
