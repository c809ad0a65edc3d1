"""Gossip learning."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, final

from .aggregation import weighted_mean
from .context import ExchangeContext, Vector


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
    sends_vectors: ClassVar[bool] = True

    def __init__(self) -> None:
        self.age = 0.0

    def __call__(self, context: ExchangeContext) -> Vector:
        """Merges the received models one after the other."""
        merged = context.own
        for sender, parameters in context.received.items():
            age = context.numbers[sender]
            if age > 0:
                merged = weighted_mean([merged, parameters], [self.age, age])
                self.age = max(self.age, age)
        return merged

    def send(self, parameters: Vector, receivers: Sequence[Hashable]) -> Mapping[Hashable, tuple[Vector, float]]:
        """Counts the local training that has just ended, and returns the model and its age for each receiver."""
        self.age += 1
        return dict.fromkeys(receivers, (parameters, self.age))
