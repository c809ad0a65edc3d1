"""Messages that pass received rows on, instead of rows of a model that was fitted to them."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple, final

import numpy as np

from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.metadata.grid import PRESENT, UNKNOWN, Cells, Grid
from ....games.space import Groups, with_groups
from ..protocol import limited_threads
from ..sampling import MessageNoise, allocate
from . import inference
from .chain import Chain
from .critic import CANDIDATES, FEWEST_ROWS, Critic
from .training_rows import PackedRows, WeightedRows, joined

_JUDGED_ROWS = 1000
"""The number of generated rows on which a critic is tested and calibrated."""


@final
@dataclass(frozen=True, eq=False)
class Resampler:
    """Samples α_ii q_i + Σ_j α_ij p_j, where q_i is a model of the private rows, and received rows stand for the p_j.

    Up to the error of q_i, this mixture is the best response among all distributions. It holds no private row.

    Arguments:
        private, private_weight: q_i and α_ii. They are None and 0 if the rows of a release are among the received ones.
        received: the received rows.
        critic: the critic that selects among the rows of q_i, or None.
    """

    private: Chain | None
    private_weight: float
    received: PackedRows
    critic: Critic | None

    def sample(self, grid: Grid, rules: DeclaredRules, n: int, rng: np.random.Generator) -> Cells:
        """Draws n rows in random order. A received row is repeated only if its weight exceeds that of one of them."""
        order = rng.permutation(len(self.received.weights))
        weights = np.r_[self.private_weight, self.received.weights[order]]
        counts = allocate((weights / weights.sum()).tolist(), n, rng)
        new = self._new_rows(grid, rules, int(counts[0]), rng)
        passed_on = self.received.cells(np.repeat(order, counts[1:]))
        return joined(new, passed_on).select(rng.permutation(n))

    def noise(self, n: int) -> MessageNoise:
        """Returns the noise of a `sample` of n rows.

        A received row with the weight w is drawn n·w times, and only the rounding of that number is random.
        """
        total = self.private_weight + self.received.weights.sum()
        fractions = n * self.received.weights / total % 1
        own = self.private_weight / total
        return MessageNoise(own + (fractions * (1 - fractions)).sum() / n, own)

    def state(self) -> dict[str, Any]:
        """Returns a copy of the fields as dictionaries, lists and arrays."""
        return {
            "critic": None if self.critic is None else self.critic.state(),
            "private": None if self.private is None else self.private.state(),
            "private_weight": self.private_weight,
            "values": self.received.values.copy(order="K"),
            "states": self.received.states.copy(order="K"),
            "weights": self.received.weights.copy(),
        }

    @staticmethod
    def load(grid: Grid, state: Mapping[str, Any]) -> "Resampler":
        """Restores a result of `state()`."""
        received = PackedRows(state["values"], state["states"], state["weights"])
        critic = None if state["critic"] is None else Critic.load(grid.space, state["critic"])
        private = None if state["private"] is None else Chain.load(state["private"])
        return Resampler(private, state["private_weight"], received, critic)

    def _new_rows(self, grid: Grid, rules: DeclaredRules, n: int, rng: np.random.Generator) -> Cells:
        if self.private is None:
            return self.received.cells(slice(0))
        if self.critic is None or not n:
            return inference.sample(self.private, rules, n, rng)
        candidates = inference.sample(self.private, rules, CANDIDATES * n, rng)
        return candidates.select(self.critic.select(grid.batch(candidates), n, rng))


@final
@dataclass(frozen=True, eq=False)
class PrivateFit:
    """The `chain` that was fitted to the private `rows` alone. Its critic predicts the variable `target`, if any."""

    grid: Grid
    rows: WeightedRows
    chain: Chain
    target: str | None
    seed: int
    groups: Groups | None = None

    @cached_property
    def critic(self) -> Critic | None:
        """The critic, if the chain needs one. It is fitted late, because a model that sends nothing does without."""
        if self.target is None or len(self.grid.places) < 2:
            return None
        rng = np.random.default_rng([self.seed, 1])
        cells = self.rows.cells
        has_target = cells.states[:, self.grid.places[self.target].start] == PRESENT
        usable = has_target & (cells.states != UNKNOWN).all(axis=1)
        if usable.sum() < FEWEST_ROWS:
            return None
        groups = None if self.groups is None else self.groups[usable]
        private = with_groups(self.grid.batch(cells.select(usable)), groups)
        with limited_threads(1):  # The result must not depend on which caller needs it first.
            generated = inference.sample(self.chain, DeclaredRules(self.grid.fields), _JUDGED_ROWS, rng)
            return Critic.fit(private, self.grid.batch(generated), self.target, rng)


class PostponedFit(NamedTuple):
    """What the fit of the whole mixture needs beside a `Resampler`. `unit` is the weight of one private row."""

    own: WeightedRows
    unit: float
    seed: int
