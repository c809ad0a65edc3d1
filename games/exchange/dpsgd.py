"""Decentralised parallel SGD (D-PSGD)."""

from dataclasses import dataclass
from typing import final

from .aggregation import aggregate, require_aggregation
from .context import ExchangeContext, Vector


@final
@dataclass(frozen=True)
class DPSGD:
    """Decentralised parallel SGD, in which each player averages its parameters with those of its neighbours.

    The update is θ_i ← Σ_j α_ij θ_j. The weight of a neighbour that has sent nothing new stays with the player. Without
    local steps, synchronous players reach the mean of their parameters if α is doubly stochastic, and their error
    shrinks in each round by the second largest modulus of an eigenvalue of α.

    Arguments:
        aggregation: `mean`, or `geometric-median` as a defence against Byzantine players.

    Source: Lian et al., *Can Decentralized Algorithms Outperform Centralized Algorithms?*, 2017.
    """

    aggregation: str = "mean"

    def __post_init__(self) -> None:
        require_aggregation(self.aggregation)

    def __call__(self, context: ExchangeContext) -> Vector:
        """Aggregates the player's own and the received parameters."""
        points = [context.own, *context.received.values()]
        weights = [context.self_weight, *context.weights.values()]
        return aggregate(self.aggregation, points, weights, context.buffers)
