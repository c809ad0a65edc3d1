"""Stochastic gradient push, which averages by push-sum."""

from collections.abc import Hashable, Mapping, Sequence
from typing import ClassVar, final

import numpy as np

from ...topology._support.ignored import warn_caller
from .context import ExchangeContext, Vector

_LEAST_WEIGHT = 0.01
"""A player sends no weight while it has less than this, because its rounding errors would explode."""

_LARGEST_GAIN = 4.0
"""The limit of `gain`. It matters only for a player that has received little for some time."""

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

    Nothing is sent to a player that the simulated network has taken offline. Weight still drains to a failed link or a
    silent player, which raises the learning rate of the other players up to fourfold.

    Sources: Assran et al., *Stochastic Gradient Push for Distributed Deep Learning*, 2019; Hadjicostis, Vaidya &
    Domínguez-García, *Robust Distributed Average Consensus via Exchange of Running Sums*, 2016.
    """

    skips_offline: ClassVar[bool] = True  # The weight that is sent to an offline player would be lost.
    sends_vectors: ClassVar[bool] = True
    needs_full_precision: ClassVar[bool] = True  # The rounding error of a total grows with the total.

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
            weight = context.numbers[sender] - old_weight
            if weight > 0:  # Totals fall if the sender was rolled back.
                total += values.astype(np.float64) - old_values
                self.weight += weight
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
