"""The host, which moves the players of one process and delivers their messages."""

import threading
from collections import Counter
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NoReturn, final

from ..blueprint import Blueprint
from ..exchange.embedder import embed_together
from ..garbage import allocating_in_bulk
from ..messages import Message
from ..metrics.views import spending
from ..models.protocol import ModelError, State
from ..placement import Placements
from ..player import Player, move_together
from ..sender import Move
from .plan import Archive
from .transport import Envelope, Packet


def _raised(player: Hashable, error: ModelError) -> NoReturn:
    raise error


@final
class Host:
    """Holds the players of one process. The caller decides when they move.

    Arguments:
        blueprints_by_graph: the blueprints of the players, for each graph of the run.
        absent: the absent players, for each graph.
        positions: the position of each player in the graph's order. The positions are used in checkpoints and to order
            replies.
        graph_index: the index of the current graph.
        silent: the players that no longer send messages or replies. The host consults this container each time before a
            player would send.
        failed: a function that is called with a player and the error of its model. If the function returns, that player
            sends nothing this time and the other players continue. The default function raises the error.
        archive: records the messages that the players have sent; None to record nothing.

    The attribute `players` maps the name of each present player to its `Player`. The attributes `sent` and `bytes` hold
    the number and the total size of the delivered messages of each sender.
    """

    @allocating_in_bulk()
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
        self._silent = silent
        self._failed = failed
        self._archive = archive
        self._blueprints = [{blueprint.name: blueprint for blueprint in row} for row in blueprints_by_graph]
        self._placements = Placements(blueprints_by_graph.__getitem__, absent)
        self._absent = absent
        self._positions = positions
        self._names = {position: name for name, position in positions.items()}
        self._reader: Player | None = None  # Any player can read the messages for the archive.
        self.graph_index = graph_index
        self.players: dict[Hashable, Player] = {
            blueprint.name: self._place(blueprint.build(graph_index), graph_index)
            for blueprint in blueprints_by_graph[graph_index]
            if blueprint.name not in absent[graph_index]
        }
        self._away: dict[Hashable, Player] = {}
        self.sent: Counter[Hashable] = Counter()
        self.bytes: Counter[Hashable] = Counter()
        self._counting = threading.Lock()

    def move(self, players: Iterable[Hashable] | None = None, *, first: bool = False) -> list[Envelope]:
        """Lets each player make one move, and returns the resulting messages and requests without delivering them.

        Arguments:
            players: the names of the players; None for all.
            first: whether the players generate their first messages, which they do before they have received any
                message.
        """
        names = [name for name in (self.players if players is None else players) if name not in self._silent]
        envelopes: list[Envelope] = []
        moves = move_together({name: self.players[name] for name in names}, first=first)
        for name, move in moves.items():
            if isinstance(move, ModelError):
                self._failed(name, move)  # only after all have moved, as it may save a checkpoint
            else:
                envelopes += envelopes_of(name, move)
                for observer, rows in move.revealed:
                    self.record(name, observer, rows)
        return envelopes

    def deliver(self, envelopes: Iterable[Envelope]) -> list[Envelope]:
        """Delivers envelopes to the players in this process, and returns the envelopes for other processes.

        Pull requests to players in this process are answered immediately.
        """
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
        """Returns the replies to pull requests. Each request is given as a pair (requester, neighbour).

        The requests are answered in the order in which the requesters appear in the graph.
        """
        order = sorted(requests, key=lambda pair: self._positions[pair[0]])
        return [envelope for asker, neighbour in order for envelope in self._answer(neighbour, asker)]

    def _answer(self, player: Hashable, asker: Hashable) -> list[Envelope]:
        """Returns a list with the reply of `player` to a pull request from `asker`.

        The list is empty if `player` is not in this process or has no reply.
        """
        if player in self._silent or player not in self.players:
            return []
        try:
            answer = self.players[player].answer(asker)
        except ModelError as error:
            self._failed(player, error)
            return []
        return [] if answer is None else [Envelope(player, asker, answer)]

    def receive(self, packet: Packet) -> list[tuple[Hashable, Hashable]]:
        """Delivers the messages in a packet from another process, and returns the packet's pull requests.

        The packet's large payloads must have been fetched. The requests can be passed to `answers`. Each receiver
        validates its messages. A message is dropped if its receiver is not present.
        """
        for sender, sequence, listeners, content in packet.messages:
            arrays = packet.large[content] if isinstance(content, int) else content
            message = Message.received(sender, sequence, arrays)
            for listener in listeners:
                if (player := self.players.get(listener)) is not None:
                    player.receive(message)
        return packet.requests

    def count(self, envelope: Envelope) -> None:
        """Counts a delivered message, and adds it to the archive if there is one."""
        if envelope.message is not None:
            size = envelope.message.nbytes
            with self._counting:  # local and remote deliveries are counted in two threads
                self.sent[envelope.sender] += 1
                self.bytes[envelope.sender] += size
            self.record_delivery(envelope.listener, envelope.message)

    def record_delivery(self, listener: Hashable, message: Message) -> None:
        """Adds the rows that a delivered message discloses to the archive, if there is one."""
        reader = self._reader
        if reader is not None and (rows := reader.exchanger.disclosed(reader, message)) is not None:
            self.record(message.sender, listener, rows)

    def record(self, sender: Hashable, listener: Hashable, message: Message) -> None:
        """Adds rows that a player has disclosed to the archive, if there is one."""
        if self._archive is not None:
            with self._counting:
                self._archive.add(sender, listener, message)

    def published(self) -> Any:
        """Returns the archived messages, or None if there is no archive."""
        with self._counting:
            return None if self._archive is None else self._archive.batches

    def connect(self, graph_index: int) -> list[Envelope]:
        """Switches to another graph, in which players may join, leave or have different neighbours.

        If a player rejoins, it continues from the state in which it left.

        Returns:
            The first messages of the joining players. These messages are not yet delivered.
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
                here[name] = self._place(blueprint.build(graph_index), graph_index)
                newcomers.append(name)
        self.players = here  # replaced whole, because the event loop reads it meanwhile
        return self.move(newcomers, first=True)

    def _place(self, player: Player, graph_index: int) -> Player:
        """Gives a player its neighbours and receivers in the graph with the given index, and returns the player."""
        self._placements.at(graph_index)[player.name].apply(player, graph_index)
        player.audited = self._archive is not None
        if player.audited:
            self._reader = player
        return player

    # --- checkpoints ----------------------------------------------------------------------------------------------

    def state(self) -> dict[str, Any]:
        """Returns everything that the next moves depend on, as nested containers for a checkpoint."""
        embed_together(player.embedder for player in self.players.values())
        with self._counting:
            sent = dict(self.sent)
            sizes = dict(self.bytes)
            kept = {} if self._archive is None else {"published": self._archive.state()}
        return {
            **kept,
            "graph_index": self.graph_index,
            "players": [[self._positions[name], p._state(unused_streams=False)] for name, p in self.players.items()],
            "heard": [[self._positions[name], player.logged] for name, player in self.players.items()],
            "away": [[self._positions[name], p._state(unused_streams=False)] for name, p in self._away.items()],
            "sent": [[self._positions[name], count] for name, count in sent.items()],
            "bytes": [[self._positions[name], count] for name, count in sizes.items()],
        }

    def load(self, state: State) -> None:
        """Restores the host from a result of `state()`. The saved host must have had the same blueprints."""
        names = self._names
        self.graph_index = state["graph_index"]
        blueprints = self._blueprints[self.graph_index]
        built = self.players | self._away
        present = dict[Hashable, Player]()
        away = dict[Hashable, Player]()
        for players, states in ((present, state["players"]), (away, state["away"])):
            for position, saved in states:
                name = names[position]
                players[name] = self._place(built.get(name) or blueprints[name].build(), self.graph_index)
                players[name].load(saved)
        self.players = present
        self._away = away
        for position, heard in state["heard"]:
            self.players[names[position]].logged = heard
        self.sent = Counter({names[position]: count for position, count in state["sent"]})
        self.bytes = Counter({names[position]: count for position, count in state["bytes"]})
        if self._archive is not None:
            self._archive.load(state["published"])

    def rebuild(self) -> None:
        """Replaces each present player by a new one, which has not moved yet."""
        for name in self.players:
            self.players[name] = self._place(self._blueprints[self.graph_index][name].build(), self.graph_index)

    def restart(self, player: Hashable, state: State) -> None:
        """Rolls one player back to the state that it has in a saved `state()` of the host; see `take_back`.

        Raises:
            LookupError: the state has no such player.
        """
        saved = dict([*state["players"], *state["away"]]).get(self._positions[player])  # it may have rejoined since
        if saved is None:
            raise LookupError(f"the checkpoint has no player {player}")
        taken_back = self.players[player]
        then = state["graph_index"]
        self._place(taken_back, then)  # the saved messages are from its neighbours at that time
        take_back(taken_back, saved)
        self._place(taken_back, self.graph_index)

    def envelope_state(self, envelopes: Iterable[Envelope]) -> list[Any]:
        """Converts envelopes (messages or requests with their addresses) to nested plain values, for a checkpoint."""
        order = self._positions
        return [
            [order[one.sender], order[one.listener], *([None, {}] if one.message is None else one.message.state())]
            for one in envelopes
        ]

    def load_envelopes(self, saved: Iterable[Any]) -> list[Envelope]:
        """Restores envelopes from their `envelope_state`."""
        names = self._names
        return [
            Envelope(names[a], names[b], None if message[0] is None else Message.from_state(names[a], message))
            for a, b, *message in saved
        ]


def envelopes_of(sender: Hashable, move: Move) -> Iterator[Envelope]:
    """Yields an `Envelope` for each message that a move has produced, and then for each of its pull requests."""
    shared: dict[int, dict[str, Any]] = {}
    for listener, message in (*move.messages.items(), *move.more):
        yield Envelope(sender, listener, message, shared.setdefault(id(message), {}))
    for neighbour in move.requests:
        yield Envelope(sender, neighbour, None)


def take_back(player: Player, state: State) -> None:
    """Rolls a player back to an earlier state. The rollback does not refund any spent privacy budget."""
    spent = spending(player)
    player.load(state)
    if spent and (accountant := player.accountant) is not None:
        accountant.keep(spent)
