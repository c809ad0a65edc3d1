"""RelaySGD, which averages exactly along a spanning tree."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, final

import numpy as np

from ...topology._support.values.counts import require_number
from .aggregation import weighted_mean
from .context import NUMBER, Arrays, ExchangeContext, Vector

_LARGEST_COUNT = 2**32


@final
class RelaySGD:
    """Decentralised SGD for non-IID data, in which the parameters of all players have the same weight.

    A player sends each neighbour in a spanning tree the mean and the count of the parameters on its own side of their
    edge. In synchronous play, move t then starts from θ_i = Σ_j x_j(t − max(d_ij, 1)) / n, where x_j(t) is the result
    of player j's move t, and d_ij is the distance in the tree. The player's previous parameters replace those of
    lost messages. The weights α are not used.

    Arguments:
        outer_momentum: the share of a move's update that is added to the next one. Unlike `Exchange.momentum`, it acts
            across moves. Buffers, such as batch statistics, get no momentum.

    Source: Vogels et al., *RelaySum for Decentralized Deep Learning on Heterogeneous Data*, 2021.
    """

    sends_vectors: ClassVar[bool] = True
    needs_tree: ClassVar[bool] = True

    def __init__(self, outer_momentum: float = 0.0) -> None:
        self.outer_momentum = require_number("outer_momentum is", outer_momentum, least=0, below=1)
        self.players = 1.0  # The largest count so far.
        self.start: Vector | None = None
        self.update: Vector = np.zeros((), np.float32)
        self.branches: dict[str, tuple[Vector, float]] = {}

    def __call__(self, context: ExchangeContext) -> Vector:
        """Averages the player's result with the means of all branches of the tree."""
        self.branches = {repr(j): (mean, context.numbers[j]) for j, mean in context.received.items()}
        start = context.own if self.start is None else self.start
        mean, count = self._mean(start + self.update)
        self.update = np.where(context.buffers, 0, self.update)  # An extrapolated variance could be negative.
        self.players = max(self.players, count)
        self.start = weighted_mean([mean, start], [count, self.players - count])
        return self.start

    def send(self, parameters: Vector, receivers: Sequence[Hashable]) -> Mapping[Hashable, tuple[Vector, float]]:
        """Applies the momentum, and returns for each receiver the mean and the count of all other branches."""
        if self.start is not None:
            self.update = self.outer_momentum * self.update + (parameters - self.start)
            parameters = self.start + self.update
        return {receiver: self._mean(parameters, without=repr(receiver)) for receiver in receivers}

    def accepts_message(self, arrays: Arrays, d: int) -> bool:
        """Accepts a count that a branch can have."""
        return bool(1 <= arrays[NUMBER] <= _LARGEST_COUNT)

    def _mean(self, own: Vector, without: str | None = None) -> tuple[Vector, float]:
        others = [branch for sender, branch in self.branches.items() if sender != without]
        means, counts = zip((own, 1.0), *others, strict=True)
        return weighted_mean(means, counts), sum(counts)
