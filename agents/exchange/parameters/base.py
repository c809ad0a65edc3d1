"""What peers, clients and servers have in common: messages of parameters, and their state."""

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from ....games import Batch, Space
from ....games.exchange.context import Vector
from ...forecast import Forecast
from ...messages import Message
from ...models.protocol import State
from ...sender import Audience, Move
from ..contents import array_speaker, supplying
from ..interface import Exchanger, Participant
from ..plan import ExchangePlan
from .local_model import LocalModel
from .method import Method


class ParameterExchanger(Exchanger):
    """The base class of the exchangers whose messages hold parameters.

    Attributes:
        space: the variables of a message.
        method: the player's copy of the function that merges parameters.
        local: the model that has the parameters, with its local training.
        own: the result of the last local training, or a server's global model. It is None at the start.
    """

    space: Space

    def __init__(self, player: Participant, plan: ExchangePlan) -> None:
        self._plan = plan
        self.local = LocalModel(player, plan)
        self.method = Method(player, plan, self.local.learner)
        self.network = self.local.network
        self.space = self.method.format.space
        self.speaker = array_speaker(player, self.space)
        self.own: Vector | None = None
        self._sent_to: tuple[Hashable, ...] = ()
        self._revealed: tuple[tuple[Hashable, Message], ...] = ()

    def admit(self, content: Batch) -> None:
        """Rejects a message that the method cannot merge."""
        self.method.admit(content)

    def state(self, player: Participant) -> State:
        """Returns the state of the method, of the personal network and of the sender."""
        exchange = {
            "own": None if self.own is None else self.own.copy(),
            "network": None if self.network is None else self.network.state(),
            "method": self.method.plugin.state(player.name, player.moves),
            "sent_to": [name in self._sent_to for name in self.speaker.listeners],
        }
        return {"exchange": exchange, **self.speaker.state()}

    def load(self, player: Participant, state: State) -> None:
        """Restores the entries of `state`."""
        saved = state["exchange"]
        self.own = None if saved["own"] is None else np.array(saved["own"], self.local.learner.dtype)
        if self.network is not None:
            self.network.load(saved["network"])
        self.local.training = None
        self.method.plugin.load(saved["method"], player.name, player.moves)
        was_sent = zip(self.speaker.listeners, saved["sent_to"], strict=False)
        self._sent_to = tuple(name for name, sent in was_sent if sent)
        self.speaker.load(state)

    def _sending_forecast(self, player: Participant) -> Forecast:
        """Returns the forecast of a player that sends one vector to each chosen receiver in every move."""
        size_of = partial(_fixed_size, self.space.row_bytes)
        return self.speaker.forecast(player.neighbours, self.next_work(player), size_of)

    def _trains_generator(self, player: Participant, number: int) -> bool:
        """Returns whether the generator has been fitted, to private rows or by a merge, after a given move."""
        return self.network is None and (number > 0 or bool(player.data))

    def _same_for_all(self, number: int, receivers: Sequence[Hashable], parameters: Vector) -> list[Audience]:
        if not receivers:
            return []
        return [(receivers, supplying(self.method.format.pack(number, parameters)))]

    def _send(self, number: int, audiences: Sequence[Audience], requests: tuple[Hashable, ...] = ()) -> Move:
        """Ends a move with one message for each group of receivers."""
        move = self.speaker.send(number, audiences, requests)
        self._sent_to = tuple(move.messages)
        return replace(move, revealed=self._revealed)

    def _reveal(self, player: Participant, number: int, observers: Iterable[Hashable]) -> None:
        """Generates rows for an audit from the parameters that the last move sent, which `observers` can have seen."""
        self._revealed = ()
        sent_generator = bool(self._sent_to) and self.network is None
        if player.audited and sent_generator and self.own is not None:
            rows = self.local.generate_with(player, self.own, number)
            message = Message.of(rows, sender=player.name, sequence=number)
            self._revealed = tuple((one, message) for one in observers if one != player.name)


def _fixed_size(size: int, space: Space) -> int:
    return size
