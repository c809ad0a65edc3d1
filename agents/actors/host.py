"""The host, which moves the players of one process and delivers their messages."""

import threading
from collections import Counter
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NoReturn, final

from ...topology.old_names import forward_moved_names
from ..blueprint import Blueprint
from ..messages import Message
from ..models.protocol import ModelError, State, accountant_of
from ..placement import Placement
from ..player import Player, move_together
from ..sender import Move
from ..views import spending
from .plan import Archive
from .transport import Envelope, Packet


def _raised(player: Hashable, error: ModelError) -> NoReturn:
    raise error


@final
class Host:
    """The players of one process. The caller decides when they move.

    Arguments:
        blueprints_by_graph: for each graph in turn, the blueprints of the players.
        absent: for each graph, the absent players.
        positions: player → position in the graph's order, for saved messages and the order of answers.
        graph_index: number of the graph in force.
        silent: players that no longer publish or answer; checked before each publication.
        failed: called with a player and the error of its model. If it returns, that player publishes or answers nothing
            this time, and the others go on. By default it raises the error.
        archive: keeps what the players have published; None keeps nothing.

    `players` are the present ones. `sent` and `bytes` count the delivered messages of each sender.
    """

    def __init__(
        self,
        blueprints_by_graph: Sequence[Sequence[Blueprint]],
        absent: Sequence[frozenset[Hashable]],
        positions: Mapping[Hashable, int],
        graph_index: int = 0,
        *,
        silent: Container[Hashable] = frozenset(),
        failed: Callable[[Hashable, ModelError], None] = _raised,
        archive: Archive | None = None,
    ) -> None:
        self._silent, self._failed, self._archive = silent, failed, archive
        self._blueprints = [{blueprint.name: blueprint for blueprint in row} for row in blueprints_by_graph]
        self._placements = [{blueprint.name: Placement(blueprint) for blueprint in blueprints_by_graph[0]}]
        for row, away in zip(blueprints_by_graph[1:], absent[1:], strict=True):
            self._placements.append({new.name: self._placements[-1][new.name].followed_by(new, away) for new in row})
        self._absent, self._positions = absent, positions
        self._names = {position: name for name, position in positions.items()}
        self.graph_index = graph_index
        self.players: dict[Hashable, Player] = {
            blueprint.name: self._place(blueprint.build(), graph_index)
            for blueprint in blueprints_by_graph[graph_index]
            if blueprint.name not in absent[graph_index]
        }
        self._away: dict[Hashable, Player] = {}
        self.sent: Counter[Hashable] = Counter()
        self.bytes: Counter[Hashable] = Counter()
        self._counting = threading.Lock()

    def move(self, players: Iterable[Hashable] | None = None, *, first: bool = False) -> list[Envelope]:
        """Moves players and returns what they publish, undelivered.

        Arguments:
            players: their names; all if left out.
            first: whether they publish for the first time, before any message has come.
        """
        names = [name for name in (self.players if players is None else players) if name not in self._silent]
        envelopes: list[Envelope] = []
        for name, move in move_together({name: self.players[name] for name in names}, first=first).items():
            if isinstance(move, ModelError):
                self._failed(name, move)  # now that all have moved: it may save them
            else:
                envelopes += envelopes_of(name, move)
        return envelopes

    def deliver(self, envelopes: Iterable[Envelope]) -> list[Envelope]:
        """Delivers envelopes to local players, and answers requests at once; returns the envelopes for others."""
        others = []
        for envelope in envelopes:
            listener = self.players.get(envelope.listener)
            if listener is None:
                if envelope.listener not in self._away:
                    others.append(envelope)
            elif envelope.message is not None:
                listener.receive(envelope.message)
                self.count(envelope)
            else:
                others += self.deliver(self._answer(envelope.listener, envelope.sender))
        return others

    def answers(self, requests: Iterable[tuple[Hashable, Hashable]]) -> list[Envelope]:
        """Answers to requests (asker, neighbour), drawn in the order of the askers whatever that of the requests."""
        order = sorted(requests, key=lambda pair: self._positions[pair[0]])
        return [envelope for asker, neighbour in order for envelope in self._answer(neighbour, asker)]

    def _answer(self, player: Hashable, asker: Hashable) -> list[Envelope]:
        """The answer of a player; nothing if it is not here, or has none."""
        if player in self._silent or player not in self.players:
            return []
        try:
            answer = self.players[player].answer(asker)
        except ModelError as error:
            self._failed(player, error)
            return []
        return [] if answer is None else [Envelope(player, asker, answer)]

    def receive(self, packet: Packet, large: Sequence[Mapping[str, Any]]) -> list[tuple[Hashable, Hashable]]:
        """Takes in what `pack` made in another process; returns the requests in it, for `answers`.

        Each listener checks its messages. Those for a listener that is not here are dropped.
        """
        messages, requests = packet
        for sender, sequence, listeners, content in messages:
            message = Message.received(sender, sequence, large[content] if isinstance(content, int) else content)
            for listener in listeners:
                if (player := self.players.get(listener)) is not None:
                    player.receive(message)
        return requests

    def count(self, envelope: Envelope) -> None:
        """Notes that a message has arrived."""
        if envelope.message is not None:
            size = envelope.message.nbytes
            with self._counting:  # local and remote deliveries are counted in two threads
                self.sent[envelope.sender] += 1
                self.bytes[envelope.sender] += size
                if self._archive is not None:
                    self._archive.add(envelope.sender, envelope.listener, envelope.message)

    def published(self) -> Any:
        """What is kept of the publications; None if nothing is."""
        with self._counting:
            return None if self._archive is None else self._archive.batches

    def connect(self, graph_index: int) -> list[Envelope]:
        """Goes over to another graph: players join, leave, or listen to others.

        A player that comes back goes on from where it was.

        Returns:
            The first publications of the players that join, undelivered.
        """
        self.graph_index = graph_index
        here: dict[Hashable, Player] = {}
        newcomers = []
        for name, blueprint in self._blueprints[graph_index].items():
            player = self.players.get(name) or self._away.pop(name, None)
            absent = name in self._absent[graph_index]
            if player is not None:
                self._place(player, graph_index)
                (self._away if absent else here)[name] = player
            elif not absent:
                here[name] = self._place(blueprint.build(), graph_index)
                newcomers.append(name)
        self.players = here  # replaced whole, because the event loop reads it meanwhile
        return self.move(newcomers, first=True)

    def _place(self, player: Player, graph_index: int) -> Player:
        """Connects a player as the graph of this number says, and returns it."""
        self._placements[graph_index][player.name].apply(player, graph_index)
        return player

    # --- checkpoints ----------------------------------------------------------------------------------------------

    def state(self) -> dict[str, Any]:
        """Everything that the next moves depend on, as a tree for a checkpoint."""
        with self._counting:
            sent, sizes = dict(self.sent), dict(self.bytes)
            kept = {} if self._archive is None else {"published": self._archive.state()}
        return {
            **kept,
            "graph_index": self.graph_index,
            "players": [[self._positions[name], player.state()] for name, player in self.players.items()],
            "heard": [[self._positions[name], player.logged] for name, player in self.players.items()],
            "away": [[self._positions[name], player.state()] for name, player in self._away.items()],
            "sent": [[self._positions[name], count] for name, count in sent.items()],
            "bytes": [[self._positions[name], count] for name, count in sizes.items()],
        }

    def load(self, state: State) -> None:
        """Goes on from the `state()` of a host with the same blueprints."""
        names, self.graph_index = self._names, state["graph_index"]
        blueprints, built = self._blueprints[self.graph_index], self.players | self._away
        present, away = dict[Hashable, Player](), dict[Hashable, Player]()
        for players, states in ((present, state["players"]), (away, state["away"])):
            for position, saved in states:
                name = names[position]
                players[name] = self._place(built.get(name) or blueprints[name].build(), self.graph_index)
                players[name].load(saved)
        self.players, self._away = present, away
        for position, heard in state["heard"]:
            self.players[names[position]].logged = heard
        self.sent = Counter({names[position]: count for position, count in state["sent"]})
        self.bytes = Counter({names[position]: count for position, count in state["bytes"]})
        if self._archive is not None:
            self._archive.load(state["published"])

    def restart(self, player: Hashable, state: State) -> None:
        """Takes one player back to its part of a `state()`, see `take_back`.

        Raises:
            LookupError: the state has no such player.
        """
        saved = dict([*state["players"], *state["away"]]).get(self._positions[player])  # it may have come back since
        if saved is None:
            raise LookupError(f"the checkpoint has no player {player}")
        taken_back, then = self.players[player], state["graph_index"]
        self._place(taken_back, then)  # the saved messages are from its neighbours of then
        take_back(taken_back, saved)
        self._place(taken_back, self.graph_index)

    def envelope_state(self, envelopes: Iterable[Envelope]) -> list[Any]:
        """Envelopes as a tree of plain values, for a checkpoint."""
        order = self._positions
        return [
            [order[one.sender], order[one.listener], *([None, {}] if one.message is None else one.message.wire()[1:])]
            for one in envelopes
        ]

    def load_envelopes(self, saved: Iterable[Any]) -> list[Envelope]:
        """The envelopes whose `envelope_state` this is."""
        names = self._names
        return [
            Envelope(names[a], names[b], None if number is None else Message.received(names[a], number, arrays))
            for a, b, number, arrays in saved
        ]


def envelopes_of(sender: Hashable, move: Move) -> Iterator[Envelope]:
    """The envelopes of what a move leaves for others: messages first, then requests."""
    shared: dict[int, dict[str, Any]] = {}
    for listener, message in (*move.messages.items(), *move.more):
        yield Envelope(sender, listener, message, shared.setdefault(id(message), {}))
    for neighbour in move.requests:
        yield Envelope(sender, neighbour, None)


def take_back(player: Player, state: State) -> None:
    """Loads an earlier state of a player. What it has spent of a privacy budget stays spent."""
    spent = spending(player)
    player.load(state)
    if spent and (accountant := accountant_of(player.model)) is not None:
        accountant.keep(spent)


forward_moved_names(__name__)
