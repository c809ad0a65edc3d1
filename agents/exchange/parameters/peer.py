"""Decentralised learning, in which each player merges its neighbours' parameters, trains locally and sends the result.

D-PSGD, gossip learning and push-sum share this move. Their files in `games/exchange` define the merge and the messages.
"""

from collections.abc import Hashable
from dataclasses import replace
from typing import final

from ....games import Batch
from ....games.exchange.context import Vector
from ....games.former_edges import IncomingWeights
from ...forecast import Forecast, Work
from ...sender import Move
from ..contents import supplying
from ..edge_weights import move_weights
from ..interface import Participant
from .base import ParameterExchanger

_ROUNDING = 1e-12
"""A sum of weights can miss 1 by this much through rounding alone."""


@final
class Peer(ParameterExchanger):
    """Exchanges parameters with the neighbours in the graph."""

    def learn(self, player: Participant, number: int, alone: bool) -> bool:
        """Merges the new messages into the player's parameters, and begins the local training from the result."""
        self._reveal(player, number, self._sent_to)
        if self.own is None:
            self.local.begin_first_training(player, number, self.method.gain)
        else:
            merged = self._merged(player, number, self.own)
            self.local.begin_training(player, number, merged, self.method.gain)
        return self._trains_generator(player, number)

    def publish(self, player: Participant, number: int) -> Move:
        """Finishes the local training, and sends its result to the receivers that the gossip policy chooses."""
        trained = self.local.finish_training(number)
        if trained is None:
            return self._send(number, [])
        self.own = trained
        receivers = self.speaker.receivers(number)
        if self.method.skips_offline:
            receivers = tuple(one for one in receivers if one not in player.offline)
        if not self.method.composes_messages:
            return self._send(number, self._same_for_all(number, receivers, trained))
        contents = self.method.compose(number, trained, receivers)
        return self._send(number, [((one,), supplying(content)) for one, content in contents.items()])

    def answer(self, player: Participant, asker: Hashable) -> None:
        """Gives no answer, because peers only push."""

    def admit(self, content: Batch) -> None:
        """Rejects a message that the method cannot merge."""
        self.method.admit(content)

    def next_work(self, player: Participant) -> Work:
        """Returns the work of one local training."""
        return Work(examples=self.local.learner.examples)

    def forecast(self, player: Participant) -> Forecast:
        """Returns the receivers and sizes of all later messages, unless the method chooses them."""
        if self.method.sends_any_arrays:
            return Forecast(self.next_work(player))
        return replace(self._sending_forecast(player), skips_offline=self.method.skips_offline)

    def _merged(self, player: Participant, number: int, own: Vector) -> Vector:
        """Returns the merged parameters, or `own` if the model cannot have them."""
        new = player.mailbox.take_unread()
        self_weight, alpha = move_weights(player, new)
        unclaimed = 1 - sum(alpha.values())
        if unclaimed > self_weight + _ROUNDING:  # The weight of a silent neighbour stays with the player.
            self_weight = unclaimed
        merged = self.method.merge(player, number, own, IncomingWeights(self_weight, alpha), new)
        fault = self.local.learner.fault(merged)
        if fault is not None:
            player.rejected[fault] += 1
            return own
        return merged
