"""Computes the moves of a simulation in this process."""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from typing import Any, final

from ....agents import Message, Move, Player, State, blueprints
from ....agents.deferred_calls import DeferredCalls
from ....agents.exchange.embedder import embed_together
from ....agents.forecast import Work
from ....agents.garbage import allocating_in_bulk
from ....agents.metrics.view_table import ViewTable
from ....agents.placement import Connection
from ....agents.player_loops import PlayerLoop, begin_evaluation, begin_move
from ....games import Game
from ....topology._support.values.blocks import blocks_of
from ....topology._support.values.mappings import without
from ..measurements import Measurements, by_field
from ..published import PublishedBatches
from .executor import OnDelivery, Sent
from .world import Delivery

_TOGETHER = 128
"""The number of moves of exponential families that are batched. So few players stay in the CPU cache."""


@final
class LocalExecutor:
    """The `Executor` whose players are in this process. Calls to similar models are computed in batches.

    Arguments:
        game, seed, each: as for `Simulation`.
        edges: the number of edges along which messages can travel.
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
        self._game = game
        self.on_delivery: OnDelivery | None = None

    def watch(self, offline: Collection[Hashable]) -> None:
        """Shares the collection of offline players with every player."""
        for player in self.nodes.values():
            player.offline = offline

    def moves_of(self, name: Hashable) -> int:
        """Returns the number of moves that a player has made."""
        return self.nodes[name].moves

    def next_work(self, name: Hashable) -> Work:
        """Returns what a player's next move will compute."""
        return self.nodes[name].next_work()

    @contextmanager
    def batching(self) -> Iterator[None]:
        """Allows calls to models to be deferred until the block ends."""
        with self._allocating(), self._calls:
            yield

    def move(self, names: Sequence[Hashable], first: bool) -> Iterator[Sent]:
        """Makes the moves that end at the same moment, and then yields what each has sent."""
        for name, move in self._moves(names, first):
            yield name, (*move.messages.items(), *move.more), move.requests
            if self.on_delivery is not None:
                for observer, rows in move.revealed:
                    self.on_delivery(name, observer, rows)

    def answer(self, requests: Iterable[tuple[Hashable, Hashable]]) -> Iterator[Sent]:
        """Yields the answers to pull requests."""
        for asker, neighbour in requests:
            answer = self.nodes[neighbour].answer(asker)
            if answer is not None:
                yield neighbour, [(asker, answer)], ()

    def deliver(self, deliveries: Iterable[Delivery]) -> None:
        """Lets players receive messages."""
        for sender, receiver, message, in_transit in deliveries:
            player = self.nodes[receiver]
            player.receive(message, in_transit)
            if self.on_delivery is None or _ignores(self.on_delivery, receiver):
                continue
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
        for name, player in present.items():
            answers[name] = measure(player, measurements.test_of(name))
            loop.finish("evaluating")
        return by_field(answers)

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

    def restore_payload(self, sender: Hashable, state: Sequence[Any]) -> Message:
        """Restores a message in transit."""
        return Message.from_state(sender, state)

    def _moves(self, names: Sequence[Hashable], first: bool) -> list[tuple[Hashable, Move]]:
        if len(names) == 1 and self._each is map:  # This is the common case in asynchronous play.
            player = self.nodes[names[0]]
            self._learn(first, None, player)
            return [self._publish(first, None, player)]
        loop = begin_move(0 if first or not names else self.nodes[names[0]].moves + 1, len(names))
        moves = []
        for group in blocks_of(names, self._together):
            players = [self.nodes[name] for name in group]
            moves += self._move_group(players, first, None if self._of_families else loop)
            if self._of_families:  # Their moves are so short that the group is timed as a whole.
                loop.finish_with(players[-1].model, "training", len(players))
                loop.finish_with(players[-1].model, "generating", len(players))
        return moves

    def _move_group(
        self, players: Sequence[Player], first: bool, loop: PlayerLoop | None
    ) -> list[tuple[Hashable, Move]]:
        """Lets all players train before any of them generates rows, so that similar models can be batched."""
        if self._each is not map:
            self._calls.flush()  # Other threads do not defer, so a model would train before answering requests.
        list(self._each(partial(self._learn, first, loop), players))
        # Attackers come last: an attack may read its rows, which flushes all deferred calls.
        honest_first = sorted(players, key=lambda player: player.spec.conduct is not None)
        moves = dict(self._each(partial(self._publish, first, loop), honest_first))
        return [(player.name, moves[player.name]) for player in players]

    def _learn(self, first: bool, loop: PlayerLoop | None, player: Player) -> None:
        player.learn(0 if first else player.moves + 1)
        if loop is not None:
            loop.finish_with(player.model, "training")

    def _publish(self, first: bool, loop: PlayerLoop | None, player: Player) -> tuple[Hashable, Move]:
        move = player.publish(0 if first else player.moves + 1)
        if loop is not None:
            loop.finish_with(player.model, "generating")
        return player.name, move


def _ignores(callback: OnDelivery, receiver: Hashable) -> bool:
    """Returns whether a receiver's rows would be discarded. Generating them can take longer than the game."""
    return isinstance(callback, PublishedBatches) and not callback.covers(receiver)
