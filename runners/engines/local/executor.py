"""Computes the moves of a simulation in this process."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from typing import Any, final

from ....agents import Move, Player, blueprints
from ....agents.deferred_calls import DeferredCalls
from ....agents.garbage import allocating_in_bulk
from ....games import Game

_TOGETHER = 128
"""The number of moves of exponential families that are batched. So few players stay in the CPU cache."""


@final
class LocalExecutor:
    """Builds the players of a game, and makes their moves. Calls to similar models are computed in batches.

    Arguments:
        game, seed, each, alone: as for `Simulation`.
        edges: the number of edges along which messages can travel.

    Attributes:
        nodes: the players by name, followed by the server if there is one.
    """

    def __init__(self, game: Game, seed: int, edges: int, *, each: Callable[..., Iterable[Any]], alone: bool) -> None:
        self._each = each
        self._alone = alone
        self._has_attackers = any(spec.conduct is not None for spec in game.specs.values())
        self._allocating: Callable[[], AbstractContextManager[None]]
        if all(spec.model is None for spec in game.specs.values()):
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

    @contextmanager
    def batching(self) -> Iterator[None]:
        """Allows calls to models to be deferred until the block ends."""
        with self._allocating(), self._calls:
            yield

    def move(self, names: Sequence[Hashable], first: bool) -> list[tuple[Hashable, Move]]:
        """Makes the moves that end at the same moment, and returns each with the name of its player.

        Arguments:
            first: whether the players make their first publication, which is move 0.
        """
        if len(names) == 1 and self._each is map:  # This is the common case in asynchronous play.
            player = self.nodes[names[0]]
            self._learn(first, player)
            return [self._publish(first, player)]
        moves = []
        for k in range(0, len(names), self._together):
            moves += self._move_group([self.nodes[name] for name in names[k : k + self._together]], first)
        return moves

    def _move_group(self, players: Sequence[Player], first: bool) -> list[tuple[Hashable, Move]]:
        """Lets all players train before any of them generates rows, so that similar models can be batched."""
        if self._each is not map:
            self._calls.flush()  # Other threads do not defer, so a model would train before answering requests.
        list(self._each(partial(self._learn, first), players))
        if len(players) == 1:
            return [self._publish(first, players[0])]
        if not self._has_attackers:
            return list(self._each(partial(self._publish, first), players))
        # Attackers come last: an attack may read its rows, which flushes all deferred calls.
        honest_first = sorted(players, key=lambda player: player.spec.conduct is not None)
        moves = dict(self._each(partial(self._publish, first), honest_first))
        return [(player.name, moves[player.name]) for player in players]

    def _learn(self, first: bool, player: Player) -> None:
        player.learn(0 if first else player.moves + 1, alone=self._alone)

    def _publish(self, first: bool, player: Player) -> tuple[Hashable, Move]:
        return player.name, player.publish(0 if first else player.moves + 1)
