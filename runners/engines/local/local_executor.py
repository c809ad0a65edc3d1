"""Computes the moves of a simulation in this process."""

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from itertools import chain
from typing import Any, final

from ....agents import Message, Move, Player, State, blueprints
from ....agents.deferred_calls import DeferredCalls, when_done
from ....agents.exchange.embedder import embed_together
from ....agents.forecast import Work
from ....agents.garbage import allocating_in_bulk
from ....agents.metrics.view_table import ViewTable
from ....agents.placement import Connection
from ....agents.player_loops import PlayerLoop, begin_evaluation, begin_move
from ....games import Game
from ....topology._support.values.mappings import without
from ..measurements import Measurements, by_field
from ..published import PublishedBatches
from .executor import OnDelivery, Sent
from .world import Delivery

_TOGETHER = 128
"""The number of moves of exponential families that are batched. So few players stay in the CPU cache."""

_CACHED_DELIVERIES = 512
"""The number of simultaneous deliveries whose receivers stay in the CPU cache in any order."""


@final
class LocalExecutor:
    """The `Executor` whose players are in this process. Calls to similar models are computed in batches.

    Arguments:
        game, seed, each: as for `Simulation`.
        edges: the number of edges along which messages can travel.

    Attributes:
        moves_of: a function that returns the number of moves that a player has made.
    """

    def __init__(self, game: Game, seed: int, edges: int, *, each: Callable[..., Iterable[Any]]) -> None:
        self._each = each
        self._allocating: Callable[[], AbstractContextManager[None]]
        self._of_families = all(spec.model is None for spec in game.specs.values())
        if self._of_families:
            # The models of families create no reference cycles, and gain nothing from large batches.
            self._allocating = allocating_in_bulk
            self._together = _TOGETHER
            self._calls = DeferredCalls(most=2 * _TOGETHER)
        else:
            self._allocating = nullcontext
            self._together = len(game.specs) + 1
            # About two moves per player may be deferred. A move trains once, and generates at most once per receiver.
            self._calls = DeferredCalls(most=4 * (len(game.graph) + edges))
        with self._allocating():
            self.nodes = {blueprint.name: blueprint.build() for blueprint in blueprints(game, seed)}
        self._players = {name: self.nodes[name] for name in game.graph}
        self._has_attackers = any(player.spec.conduct is not None for player in self.nodes.values())
        # Every message needs the move count of its receiver, who is rarely in the CPU cache.
        self._moves = dict.fromkeys(self.nodes, 0)
        self.moves_of: Callable[[Hashable], int] = self._moves.__getitem__
        self._game = game
        self.on_delivery: OnDelivery | None = None

    def watch(self, offline: Collection[Hashable]) -> None:
        """Shares the collection of offline players with every player."""
        for player in self.nodes.values():
            player.offline = offline

    def next_work(self, name: Hashable) -> Work:
        """Returns what a player's next move will compute."""
        return self.nodes[name].next_work()

    @contextmanager
    def batching(self) -> Iterator[None]:
        """Allows calls to models to be deferred until the block ends."""
        with self._allocating(), self._calls:
            yield

    def move(self, names: Sequence[Hashable], first: bool) -> Iterator[Sent]:
        """Makes the moves that end at the same moment, and yields what each has sent.

        `moves_of` counts all of these moves from the start, so the caller may send messages while others still move.
        """
        if not names:
            begin_move(0, 0)
            return
        for name in names:
            self._moves[name] = 0 if first else self._moves[name] + 1
        loop = None
        if len(names) > 1 or self._each is not map:  # Single moves are the common case in asynchronous play.
            loop = begin_move(self._moves[names[0]], len(names))
        for start in range(0, len(names), self._together):
            players = [self.nodes[name] for name in names[start : start + self._together]]
            moves = self._move_group(players, None if self._of_families else loop)
            if self._of_families and loop is not None:  # Their moves are so short that the group is timed as a whole.
                loop.finish_with(players[-1].model, "training", len(players))
                loop.finish_with(players[-1].model, "generating", len(players))
            for player in players:
                move = moves[player.name]
                yield player.name, (*move.messages.items(), *move.more), move.requests
                if self.on_delivery is not None:
                    for observer, rows in move.revealed:
                        self.on_delivery(player.name, observer, rows)

    def answer(self, requests: Iterable[tuple[Hashable, Hashable]]) -> Iterator[Sent]:
        """Yields the answers to pull requests."""
        for asker, neighbour in requests:
            answer = self.nodes[neighbour].answer(asker)
            if answer is not None:
                yield neighbour, [(asker, answer)], ()

    def deliver(self, deliveries: Sequence[Delivery]) -> None:
        """Lets players receive messages."""
        nodes = self.nodes
        for _, receiver, message, in_transit in _by_receiver(deliveries):
            nodes[receiver].receive(message, in_transit)
        if self.on_delivery is None:
            return
        for sender, receiver, message, _ in deliveries:
            if _ignores(self.on_delivery, receiver):
                continue
            player = nodes[receiver]
            if (rows := player.exchanger.disclosed(player, message)) is not None:
                self.on_delivery(sender, receiver, rows)

    def connect(self, name: Hashable, connection: Connection, graph: int) -> None:
        """Gives a player its edges in another graph."""
        connection.apply(self.nodes[name], graph)

    def views(self, has_read: Callable[[Hashable], bool]) -> ViewTable:
        """Returns a view of each player."""
        return ViewTable.of_players(list(self._players.values()), map(has_read, self._players))

    def measure(
        self, measurements: Measurements, absent: Collection[Hashable], *, first: bool, last: bool
    ) -> dict[str, Any]:
        """Measures the players that are not absent. Each is measured completely, so that it predicts the others."""
        present = without(self._players, *absent)
        measure = measurements._function(self._game, absent, first=first, last=last)
        loop = begin_evaluation(max((player.moves for player in present.values()), default=0), len(present))
        answers = {}
        for name, answer in measure.of_players(present.values(), measurements.test_of):
            answers[name] = answer
            loop.finish("evaluating")
        return by_field({name: answers[name] for name in present})

    def player_state(self, name: Hashable) -> State:
        """Returns the state of one player."""
        return self.nodes[name].state()

    def final_states(self, stored: Mapping[Hashable, State]) -> dict[Hashable, State]:
        """Returns the state of each player, unless its model is `stored`."""
        return {name: stored.get(name) or player.state() for name, player in self._players.items()}

    def state(self) -> dict[str, Any]:
        """Returns the states of all players, and their logs of moves."""
        players = self.nodes.values()
        embed_together(player.embedder for player in players)
        states = [player._state(unused_streams=False) for player in players]
        return {"players": states, "heard": [player.logged for player in players]}

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores the entries of `state()`."""
        for player, saved in zip(self.nodes.values(), state["players"], strict=True):
            player.load(saved)
        for player, log in zip(self.nodes.values(), state["heard"], strict=False):
            player.logged = log
        self._moves.update({name: player.moves for name, player in self.nodes.items()})

    def restore_payload(self, sender: Hashable, state: Sequence[Any]) -> Message:
        """Restores a message in transit."""
        return Message.from_state(sender, state)

    def _move_group(self, players: Sequence[Player], loop: PlayerLoop | None) -> dict[Hashable, Move]:
        """Lets all players train before any of them generates rows, so that similar models can be batched."""
        senders = players
        if self._has_attackers:  # They come last: an attack may read its rows, which flushes all deferred calls.
            senders = sorted(players, key=lambda player: player.spec.conduct is not None)
        if self._each is map:
            self._learn(players, loop)
            return self._publish(senders, loop)
        self._calls.flush()  # Other threads do not defer, so a model would train before answering requests.
        list(self._each(lambda player: self._learn([player], loop), players))
        moves: dict[Hashable, Move] = {}
        for move in self._each(lambda player: self._publish([player], loop), senders):
            moves |= move
        return moves

    def _learn(self, players: Sequence[Player], loop: PlayerLoop | None) -> None:
        finish = None if loop is None else partial(loop.finish, "training")
        for player in players:
            player.learn(self._moves[player.name])
            if finish is not None:
                when_done(player.model_as_is, finish)

    def _publish(self, players: Sequence[Player], loop: PlayerLoop | None) -> dict[Hashable, Move]:
        finish = None if loop is None else partial(loop.finish, "generating")
        moves = {}
        for player in players:
            moves[player.name] = player.publish(self._moves[player.name])
            if finish is not None:
                when_done(player.model_as_is, finish)
        return moves


def _by_receiver(deliveries: Sequence[Delivery]) -> Iterable[Delivery]:
    """Orders many deliveries so that each receiver is loaded into the CPU cache once. Its messages keep their order."""
    if len(deliveries) <= _CACHED_DELIVERIES:
        return deliveries
    groups = defaultdict[Hashable, list[Delivery]](list)
    for delivery in deliveries:
        groups[delivery[1]].append(delivery)
    return chain.from_iterable(groups.values())


def _ignores(callback: OnDelivery, receiver: Hashable) -> bool:
    """Returns whether a receiver's rows would be discarded. Generating them can take longer than the game."""
    return isinstance(callback, PublishedBatches) and not callback.covers(receiver)
