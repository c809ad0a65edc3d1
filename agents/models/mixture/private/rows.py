"""The state of a model that reads its private rows once, and then trains on rows drawn from that release."""

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple, final

import numpy as np

from .....games import Batch, Privacy, Space, Variable
from .....games.privacy import PrivacyError, noise_multiplier, queries_of
from ...accounting import PrivacyPlan, ReleaseAccountant
from ...protocol import Source, State
from ..mixture import ANY_CLASS, Mixture, no_variables
from .domain import Domain
from .release import adaptive_mixture, released_mixture, rows_needed

_DRAWN_ROWS = 2000, 10_000
"""The least and the largest number of rows that stand in for the private ones."""


@final
class PrivateRows:
    """Replaces a player's private rows by a differentially private mixture; see `released_mixture`.

    The release is `adaptive_mixture` if the budget asks for it, or unless each variable has one declared range.

    Arguments:
        values: the real-valued and binary variables.
        label: the class variable, or None.
        budget: ε, δ, and `clip` for variables without bounds.
        plan: gives the public number of private rows. If None, the private rows are counted.
        bounds: public bounds by variable, which override those that the variables declare.

    Attributes:
        rows_needed: the number of rows of one class below which the release is mostly noise.

    Raises:
        PrivacyError: the budget has a noise multiplier, or see `Domain.of`.
    """

    def __init__(
        self,
        values: Sequence[Variable],
        label: Variable | None,
        budget: Privacy,
        plan: PrivacyPlan | None,
        bounds: Mapping[str, Sequence[float]] | None,
    ) -> None:
        if budget.noise is not None:
            raise PrivacyError("privacy.noise applies to neural networks, not to noisy moments; leave it out")
        self.accountant = ReleaseAccountant(budget)
        self._label, self._domain = label, Domain.of(values, {} if bounds is None else bounds, budget.clip)
        self._adaptive = budget.adaptive or not self._domain.is_uniform
        sigma = noise_multiplier(budget.epsilon, budget.delta)
        self.rows_needed = rows_needed(self._domain, sigma, adaptive=self._adaptive)
        self._rows = None if plan is None else plan.rows
        self._released: Mixture | None = None

    def release(self, own: Sequence[Source]) -> Release:
        """Returns the release. Only the first call reads the private rows."""
        if self._released is None:
            budget, batches = self.accountant.budget, [source.batch for source in own]
            self._rows = self._rows or sum(map(len, batches))
            words = [word for batch in batches for word in np.frombuffer(batch.digest(), "<u8").tolist()]
            label = None if self._label is None else (self._label.name, self._label.categories)
            ranges = [(r.variable.name, r.variable.shape, r.centre, r.width, r.bounded) for r in self._domain.ranges]
            query: tuple[object, ...] = (budget.epsilon, budget.delta, self._rows, label, ranges)
            if self._adaptive:
                query += ("adaptive", [r.known for r in self._domain.ranges])
            queries, rng = queries_of(budget, words, query)
            release = adaptive_mixture if self._adaptive else released_mixture
            self._released = release(batches, self._rows, self._label, self._domain, queries, rng)
        self.accountant.used = True
        return Release(self._released, total_weight(own), self._rows or 0)

    def stand_ins(self, own: Sequence[Source], rng: np.random.Generator) -> list[Source]:
        """Returns rows drawn from the release, with the total weight of the private sources."""
        return self.release(own).stand_ins(self._label, rng)

    def state(self) -> State:
        """Returns the state of the accountant, and the release if it has been drawn."""
        released = None
        if self._released is not None:
            names = [v.name for v in self._released.columns.variables]
            released = {"rows": self._rows, "variables": names, "mixture": self._released.state()}
        return {**self.accountant.state(), "released": released}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self.accountant.load(state)
        saved, self._released = state["released"], None
        if saved is not None:
            variables = tuple(one.variable for one in self._domain.ranges if one.variable.name in saved["variables"])
            self._rows, self._released = int(saved["rows"]), Mixture.load(variables, saved["mixture"])


class Release(NamedTuple):
    """A `mixture` that stands for private rows, with their total `weight` and their public number of `rows`."""

    mixture: Mixture
    weight: float
    rows: int

    def stand_ins(self, label: Variable | None, rng: np.random.Generator) -> list[Source]:
        """Returns rows of the mixture. They have only its variables, and no label if their component has no class."""
        n, variables = stand_in_count(self.rows), self.mixture.columns.variables
        values, labels = self.mixture.draw(no_variables(n), np.full(n, ANY_CLASS), rng)
        batches: list[Batch] = []
        if (unlabelled := labels == ANY_CLASS).any():
            batches.append(Space(variables).batch({name: x[unlabelled] for name, x in values.items()}))
        if label is not None and not unlabelled.all():
            arrays = {name: x[~unlabelled] for name, x in {label.name: labels, **values}.items()}
            batches.append(Space((label, *variables)).batch(arrays))
        return [Source(batch, self.weight * len(batch) / n) for batch in batches]


def stand_in_count(rows: int) -> int:
    """Returns the number of rows that are drawn from a release, given the public number of private rows."""
    return int(np.clip(rows, *_DRAWN_ROWS))


def total_weight(own: Sequence[Source]) -> float:
    """Returns the weight of the private rows, without the last bits, which show how missing values divide them."""
    return float(f"{math.fsum(source.weight for source in own):.12g}")
