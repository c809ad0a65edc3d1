"""Federated learning, in which a server aggregates the parameters that its clients train.

A round has four steps:

1. Each client with a new global model trains it on its private rows, and uploads the result.
2. Every client requests the next global model.
3. At the first request, the server aggregates the uploads, and samples the clients of the next round.
4. The server answers the requests of these clients.

`games/exchange/fedavg.py` defines the aggregation of FedAvg. While an event keeps the server offline, rounds pass
without any move. Without a site of its own, the server takes that of the most central player.

Source: McMahan et al., *Communication-Efficient Learning of Deep Networks from Decentralized Data*, 2017, algorithm 1.
"""

from collections.abc import Hashable
from dataclasses import replace
from functools import partial
from typing import NamedTuple, final

from ....games import Batch
from ....games.exchange.context import Vector
from ....games.former_edges import IncomingWeights
from ...forecast import Forecast, Work
from ...messages import Message
from ...peer_choice import Addressees
from ...sender import Move
from ...streams import stream
from ..contents import supplying
from ..interface import Participant
from .base import ParameterExchanger


@final
class Client(ParameterExchanger):
    """Trains the global model on the private rows, whenever the server has sampled this player."""

    def learn(self, player: Participant, number: int, alone: bool) -> bool:
        """Begins the local training, if this is the first move or a new global model has arrived."""
        self._reveal(player, number, self._plan.players)  # The global model reaches everybody.
        if self.own is None:
            self.local.begin_training(player, number, None, self.method.gain)
        elif new := player.mailbox.take_unread():
            parameters = self.method.format.parameters_in(new[self._plan.server].batch)
            self.local.begin_training(player, number, parameters, self.method.gain)
        return self._trains_generator(player, number)

    def publish(self, player: Participant, number: int) -> Move:
        """Uploads the result of the local training, if there was one, and requests the next global model."""
        requests = (self._plan.server,)
        trained = self.local.finish_training(player, number)
        if trained is None:
            return self._send(number, [], requests)
        self.own = trained
        return self._send(number, self._same_for_all(number, self.speaker.receivers(number), trained), requests)

    def next_work(self, player: Participant) -> Work:
        """Returns the work of one local training, or none if the server has not sampled this client."""
        trains = self.own is None or player.mailbox.unread()
        return Work(idle=not trains, examples=self.local.learner.examples)

    def forecast(self, player: Participant) -> Forecast:
        """Returns the forecast of one move, because only the arrival of a global model causes another upload."""
        forecast = replace(self._sending_forecast(player), lasting=False)
        if forecast.choose is None:
            return forecast
        server = (self._plan.server,)
        receivers = () if forecast.work.idle else server
        return replace(forecast, choose=partial(_always, (receivers, server)))


class _Round(NamedTuple):
    """The global model that the server sends after move `number`, its message, and the sampled clients."""

    number: int
    parameters: Vector
    content: Batch
    clients: frozenset[Hashable]


@final
class Server(ParameterExchanger):
    """Aggregates the uploads, and sends the global model to a sample of the clients. Its moves only count rounds."""

    serves = True
    _round: _Round | None = None

    def answer(self, player: Participant, asker: Hashable) -> Message | None:
        """Returns the global model, or None unless the client is sampled for the next round."""
        round_ = self._current_round(player)
        if asker not in round_.clients:
            return None
        return self.speaker.answer(asker, round_.number, supplying(round_.content))

    def admit(self, content: Batch) -> None:
        """Rejects an upload that the model cannot have. Any other upload outdates the global model."""
        self.method.admit(content)
        self._round = None

    def learn(self, player: Participant, number: int, alone: bool) -> bool:
        """Trains nothing, because the server has no rows."""
        return self._trains_generator(player, number)

    def publish(self, player: Participant, number: int) -> Move:
        """Sends nothing, because the server only answers requests."""
        return Move(number, {})

    def next_work(self, player: Participant) -> Work:
        """Returns no work."""
        return Work(idle=True)

    def forecast(self, player: Participant) -> Forecast:
        """Returns that moves send nothing, and leaves the answers open."""
        return Forecast(self.next_work(player), partial(_always, ((), ())))

    def _current_round(self, player: Participant) -> _Round:
        """Returns the round. It is prepared again after a move, an upload, or a checkpoint that has replaced `own`."""
        round_ = self._round
        if round_ is not None and round_.number == player.moves and round_.parameters is self.own:
            return round_
        self.own = self._aggregated(player)
        content = self.method.format.pack(player.moves, self.own)
        self._round = _Round(player.moves, self.own, content, self._sampled_clients(player))
        return self._round

    def _aggregated(self, player: Participant) -> Vector:
        """Returns the aggregate of the new uploads, or the last global model if there is no valid aggregate."""
        learner = self.local.learner
        last = learner.get() if self.own is None else self.own
        if not (uploads := player.mailbox.take_unread()):
            return last
        rows = {client: player.senders[client].alpha for client in uploads}
        aggregate = self.method.merge(player, player.moves, last, IncomingWeights(0.0, rows), uploads)
        if learner.fault(aggregate) is not None:
            return last
        return aggregate

    def _sampled_clients(self, player: Participant) -> frozenset[Hashable]:
        """Samples the clients of the next round, without replacement."""
        clients = self._plan.players
        rng = stream(*player.key, "gossip", player.moves)
        count = max(1, round(self.method.fraction * len(clients)))
        return frozenset(clients[k] for k in rng.permutation(len(clients))[:count])


def _always(addressees: Addressees, *_: object) -> Addressees:
    return addressees
