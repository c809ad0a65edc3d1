"""The built-in methods of decentralised and federated learning."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, final

import numpy as np

from ...topology._support.ignored import warn_caller
from .aggregation import AGGREGATIONS, require_aggregation, weighted_mean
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
        points, weights = [context.own, *context.received.values()], [context.self_weight, *context.weights.values()]
        return AGGREGATIONS[self.aggregation](points, weights)


@final
@dataclass(frozen=True)
class FedAvg:
    """Federated averaging, in which a server averages the players' parameters, weighted by their numbers of rows.

    Arguments:
        fraction: the share of the players that the server samples for each round after the first. The other players
            neither train nor communicate, and keep the last global model that they received.
        aggregation: `mean`, or `geometric-median` as a defence against Byzantine players.

    Source: McMahan et al., *Communication-Efficient Learning of Deep Networks from Decentralized Data*, 2017.
    """

    fraction: float = 1.0
    aggregation: str = "mean"
    server: ClassVar[bool] = True

    def __post_init__(self) -> None:
        require_aggregation(self.aggregation)
        if not (isinstance(self.fraction, int | float) and 0 < self.fraction <= 1):
            raise ValueError(f"fraction is {self.fraction!r}, expected a share of the players above 0 and at most 1")

    def __call__(self, context: ExchangeContext) -> Vector:
        """Aggregates the received parameters. The global model stays unchanged if no sender has rows."""
        if not any(context.weights.values()):
            return context.own
        return AGGREGATIONS[self.aggregation]([*context.received.values()], [*context.weights.values()])


@final
class GossipLearning:
    """Asynchronous gossip learning, in which each player sends its model and the model's age to one random neighbour.

    The age t counts the local trainings that a model has had. A received model is merged by
    θ ← (t θ + t' θ') / (t + t') and t ← max(t, t'). The merge happens at the receiver's next move. Unlike AD-PSGD, the
    method needs no atomic update of two players, and it does not use the weights α.

    Source: Hegedűs, Danner & Jelasity, *Decentralized Learning Works: An Empirical Comparison of Gossip Learning and
    Federated Learning*, 2021.
    """

    fan_out: ClassVar[int] = 1

    def __init__(self) -> None:
        self.age = 0.0

    def __call__(self, context: ExchangeContext) -> Vector:
        """Merges the received models one after the other."""
        merged = context.own
        for sender, parameters in context.received.items():
            if (age := context.numbers[sender]) > 0:
                merged, self.age = weighted_mean([merged, parameters], [self.age, age]), max(self.age, age)
        return merged

    def send(self, parameters: Vector, receivers: Sequence[Hashable]) -> Mapping[Hashable, tuple[Vector, float]]:
        """Counts the local training that has just ended, and returns the model and its age for each receiver."""
        self.age += 1
        return dict.fromkeys(receivers, (parameters, self.age))


_LEAST_WEIGHT, _LARGEST_GAIN = 0.01, 4.0
"""A push-sum player sends no weight while it has less than the first number. The second limits its `gain`.

Both matter only for a player that has received little for some time, whose steps and rounding errors would explode.
"""

_PATIENCE = 10
"""A push-sum player warns when its `gain` has been at the limit for this many consecutive moves."""


@final
class PushSum:
    """Stochastic gradient push, which averages on directed graphs without doubly stochastic weights.

    A player holds a weight y, which starts at 1, and the sum x = y θ. It divides both equally between itself and its
    receivers, and adds what it receives. Its local steps are scaled by 1 / y. A message holds the running totals of its
    edge, so the next message makes up for one that was lost or replaced. The weights α are not used.

    The sender keeps the totals in double precision. A message rounds them to the precision of the model, and the next
    message makes up for that error too.

    Sources: Assran et al., *Stochastic Gradient Push for Distributed Deep Learning*, 2019; Hadjicostis, Vaidya &
    Domínguez-García, *Robust Distributed Average Consensus via Exchange of Running Sums*, 2016.
    """

    def __init__(self) -> None:
        self.weight = 1.0
        self.starved_moves = 0
        self.sent: dict[str, tuple[Vector, float]] = {}
        self.used: dict[str, tuple[Vector, float]] = {}

    @property
    def gain(self) -> float:
        """The factor of the learning rate, 1 / y."""
        return min(1 / self.weight, _LARGEST_GAIN)

    def __call__(self, context: ExchangeContext) -> Vector:
        """Adds the increase of each edge's totals to the player's sum and weight, and returns their ratio."""
        total = self.weight * context.own.astype(np.float64)
        for sender, values in context.received.items():
            old_values, old_weight = self.used.get(repr(sender), (0.0, 0.0))
            self.used[repr(sender)] = values, context.numbers[sender]
            if (weight := context.numbers[sender] - old_weight) > 0:  # Totals fall if the sender was rolled back.
                total, self.weight = total + (values.astype(np.float64) - old_values), self.weight + weight
        self._watch_weight()
        return total / self.weight

    def send(self, parameters: Vector, receivers: Sequence[Hashable]) -> Mapping[Hashable, tuple[Vector, float]]:
        """Moves an equal share of the sum and the weight to the totals of each edge, and returns these totals."""
        share = self.weight / (len(receivers) + 1) if self.weight >= _LEAST_WEIGHT else 0.0
        self.weight -= share * len(receivers)
        for receiver in receivers:
            values, weight = self.sent.get(repr(receiver), (0.0, 0.0))
            self.sent[repr(receiver)] = values + share * parameters.astype(np.float64), weight + share
        return {receiver: self.sent[repr(receiver)] for receiver in receivers}

    def _watch_weight(self) -> None:
        if self.gain < _LARGEST_GAIN:
            self.starved_moves = 0
            return
        self.starved_moves += 1
        if self.starved_moves == _PATIENCE:
            warn_caller(
                f"the push-sum weight of a player has been at most {1 / _LARGEST_GAIN:g} for {_PATIENCE} moves, so its "
                f"learning rate is multiplied by {_LARGEST_GAIN:g}; weight drains to failed or slow links and to "
                "players that send little back, so lower the rate, or use d-psgd",
                UserWarning,
            )


METHODS: Mapping[str, Callable[..., Any]] = {
    "d-psgd": DPSGD,
    "fedavg": FedAvg,
    "gossip-learning": GossipLearning,
    "parameters": DPSGD,
    "push-sum": PushSum,
}
"""The built-in methods by name. `parameters` is D-PSGD with a constant step; see `Exchange.is_plain`."""
