"""Decentralised learning, in which each player merges its neighbours' parameters, trains locally and sends the result.

D-PSGD, gossip learning, push-sum and pairwise averaging share this move. Their files in `games/exchange` define the
merge and the messages. A peer with a reciprocal method also merges and sends when it answers a request.
"""

from collections.abc import Hashable, Mapping
from dataclasses import replace
from typing import final

from ....games.exchange.context import Vector
from ....games.former_edges import IncomingWeights
from ...forecast import Forecast, Work
from ...mailbox import Received
from ...messages import Message
from ...models.exponential_family import ExponentialFamilyModel
from ...sender import Move
from ..contents import supplying
from ..edge_weights import move_weights
from ..interface import Participant
from .base import ParameterExchanger
from .method import Method

_ROUNDING = 1e-12
"""A sum of weights can miss 1 by this much through rounding alone."""


@final
class Peer(ParameterExchanger):
    """Exchanges parameters with the neighbours in the graph."""

    def learn(self, player: Participant, number: int, alone: bool) -> bool:
        """Merges the new messages into the player's parameters, and begins the local training from the result."""
        self._reveal(player, number, self._sent_to)
        merged = None if self.own is None else self._merged(player, number, self.own)
        self.local.begin_training(player, number, merged, self.method.gain)
        return self._trains_generator(player, number)

    def publish(self, player: Participant, number: int) -> Move:
        """Finishes the local training, and sends its result to the receivers that the gossip policy chooses."""
        trained = self.local.finish_training(player, number)
        if trained is None:
            return self._send(number, [])
        self.own = trained
        if self.method.reciprocal and number == 0:  # All players open at once, so all their exchanges would overlap.
            return self._send(number, [])
        receivers = self.speaker.receivers(number)
        if self.method.skips_offline:
            receivers = tuple(one for one in receivers if one not in player.offline)
        if not self.method.composes_messages:
            return self._send(number, self._same_for_all(number, receivers, trained))
        contents = self.method.compose(number, trained, receivers)
        requests = tuple(contents) if self.method.reciprocal else ()
        return self._send(number, [((one,), supplying(content)) for one, content in contents.items()], requests)

    def answer(self, player: Participant, asker: Hashable) -> Message | None:
        """Merges the new messages, and returns what a reciprocal method sends to the asker. Other peers only push."""
        if not self.method.reciprocal or self.own is None or not self.speaker.answers(asker):
            return None
        if player.mailbox.unread():
            self.own = self._merged(player, player.moves, self.own)
            if self._uses_every_merge:
                self.local.learner.set(self.own)
        content = self.method.compose(player.moves, self.own, (asker,)).get(asker)
        if content is None:
            return None
        self._sent_to = tuple(one for one in self.speaker.listeners if one == asker or one in self._sent_to)
        return self.speaker.answer(asker, player.moves, supplying(content))

    def pending_mean(self, player: Participant) -> Vector | None:
        """Returns the mean parameters of a reciprocal method with the messages that have arrived since its last merge.

        The method merges before every use of its parameters, so the next use would start from these.
        """
        if not self._uses_every_merge or self.own is None or not (new := player.mailbox.unread()):
            return None
        if not isinstance(self.local.learner.model, ExponentialFamilyModel):
            return None
        merged = _merge(self.method.detached(), player, player.moves, self.own, new)
        return merged if self.local.learner.fault(merged) is None else None

    def next_work(self, player: Participant) -> Work:
        """Returns the work of one local training."""
        return Work(examples=self.local.learner.examples)

    def forecast(self, player: Participant) -> Forecast:
        """Returns the receivers and sizes of all later messages, unless the method chooses them or answers."""
        if self.method.sends_any_arrays or self.method.reciprocal:
            return Forecast(self.next_work(player))
        return replace(self._sending_forecast(player), skips_offline=self.method.skips_offline)

    @property
    def _uses_every_merge(self) -> bool:
        """Whether the model follows the merges between two moves. A fine-tuned model changes only in moves."""
        return self.method.reciprocal and not self._plan.settings.fine_tune

    def _merged(self, player: Participant, number: int, own: Vector) -> Vector:
        """Returns the merged parameters, or `own` if the model cannot have them."""
        merged = _merge(self.method, player, number, own, player.mailbox.take_unread())
        fault = self.local.learner.fault(merged)
        if fault is not None:
            player.rejected[fault] += 1
            return own
        return merged


def _merge(method: Method, player: Participant, number: int, own: Vector, new: Mapping[Hashable, Received]) -> Vector:
    self_weight, alpha = move_weights(player, new)
    unclaimed = 1 - sum(alpha.values())
    if unclaimed > self_weight + _ROUNDING:  # The weight of a silent neighbour stays with the player.
        self_weight = unclaimed
    return method.merge(player, number, own, IncomingWeights(self_weight, alpha), new)
