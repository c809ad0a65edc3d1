"""Calls an `ExchangeMethod`, which may be the user's own, and validates its results."""

from collections.abc import Hashable, Mapping
from typing import final

import numpy as np

from ....games import Space
from ....games.exchange.context import ExchangeContext, Vector
from ...mailbox import Received
from ...plugins import Plugin, describe_exception
from ...streams import PURPOSES, keyed_stream
from ..interface import Participant
from ..plan import ExchangePlan
from .payload import number_in, packed, parameters_in

_HUGE = 1e30
"""If a value is this large before a merge, an overflow is not the method's fault."""


@final
class Method:
    """One player's copy of an exchange method, with defaults for the optional members of `ExchangeMethod`.

    Attributes:
        plugin: the wrapper that holds the copy and saves its state.
        composes_messages: whether the method's `send` decides what each receiver gets.
    """

    def __init__(self, player: Participant, plan: ExchangePlan) -> None:
        self._name = player.name
        self.plugin = Plugin("exchange method", plan.settings.loaded)
        self.composes_messages = plan.server is None and hasattr(self.plugin.owner, "send")

    @property
    def gain(self) -> float:
        """The current factor of the learning rate."""
        return getattr(self.plugin.owner, "gain", 1.0)

    @property
    def fraction(self) -> float:
        """The share of the clients that a server samples for a round."""
        return getattr(self.plugin.owner, "fraction", 1.0)

    @property
    def skips_offline(self) -> bool:
        """Whether nothing is sent to a player that is known to be offline."""
        return getattr(self.plugin.owner, "skips_offline", False)

    def merge(
        self, player: Participant, number: int, own: Vector, self_weight: float, new: Mapping[Hashable, Received]
    ) -> Vector:
        """Merges new messages into the parameters `own`. The result is finite unless the inputs were huge.

        Raises:
            PluginError: the method failed, or returned something else than such a vector.
        """
        own.flags.writeable = False
        context = ExchangeContext(
            player=self._name,
            move=number,
            own=own,
            self_weight=self_weight,
            received={sender: parameters_in(message.batch) for sender, message in new.items()},
            weights={sender: player.senders[sender].alpha for sender in new},
            numbers={sender: number_in(message.batch) for sender, message in new.items() if self.composes_messages},
            rng=keyed_stream(*player.key, PURPOSES.index("weights"), number),
        )
        with np.errstate(over="ignore", invalid="ignore"):  # An attacker's values may overflow.
            result = np.asarray(self.plugin.call(self._name, number, context))
            if result.shape != own.shape or result.dtype.kind not in "fiu":
                cause = f"it returned {result.dtype} of the shape {list(result.shape)}, expected {own.size} numbers"
                raise self.plugin.error(self._name, number, cause)
            merged = result.astype(own.dtype)
        if not np.isfinite(merged).all() and _has_moderate_values(context):
            raise self.plugin.error(self._name, number, "it returned NaN or an infinity, expected finite parameters")
        return merged

    def compose(
        self, number: int, trained: Vector, receivers: tuple[Hashable, ...], space: Space
    ) -> Mapping[Hashable, tuple[Vector, float]]:
        """Returns the array and the number that the method sends to each receiver.

        Raises:
            PluginError: the method failed, or a content does not fit `space`.
        """
        try:
            contents: Mapping[Hashable, tuple[Vector, float]] = self.plugin.owner.send(trained, receivers)
            for one in receivers:
                packed(space, *contents[one])
        except Exception as error:
            cause = f"its method send failed: {describe_exception(error)}"
            raise self.plugin.error(self._name, number, cause) from error
        return contents


def _has_moderate_values(context: ExchangeContext) -> bool:
    return all(np.abs(values).max() < _HUGE for values in (context.own, *context.received.values()))
