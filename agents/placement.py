"""A player's current and former edges, for one graph of a time-varying topology."""

from collections.abc import Callable, Container, Hashable, Iterable, Mapping, Sequence
from typing import NamedTuple, final

from ..games.former_edges import former_peers
from .blueprint import Blueprint
from .edges import Edges, FormerNeighbour
from .player import Player


class Connection(NamedTuple):
    """The self-weight and the edges of a player. By default the player is isolated.

    The player still trains on the unused messages of its former senders, and still answers the pull requests of its
    former receivers.
    """

    self_weight: float = 1.0
    edges: Edges = Edges({}, {}, {}, {})

    def followed_by(self, new: Blueprint, absent: Container[Hashable]) -> Connection:
        """Returns the connection in the next graph, in which `new` describes the player and some are `absent`."""
        if new.name in absent:
            return Connection(new.self_weight, Edges(new.neighbours, new.listeners, {}, {}))
        old = self.edges
        before = {j: FormerNeighbour(edge.alpha, edge.space, self.self_weight) for j, edge in old.neighbours.items()}
        former_neighbours = former_peers(old.former_neighbours, before, new.neighbours, absent)
        former_listeners = former_peers(old.former_listeners, old.listeners, new.listeners, absent)
        return Connection(new.self_weight, Edges(new.neighbours, new.listeners, former_neighbours, former_listeners))

    def apply(self, player: Player, graph: int) -> None:
        """Calls `Player.connect`. `graph` is the index of the graph."""
        player.connect(self.self_weight, graph=graph, **self.edges._asdict())


@final
class Placements:
    """Computes the `Connection` of several players, for each graph of a time-varying topology.

    Only the connections of one graph are kept in memory at a time.

    Arguments:
        blueprints: a function that takes the index of a graph, and returns each player's description (`Blueprint`) in
            that graph.
        absent: the absent players, for each graph.
    """

    def __init__(self, blueprints: Callable[[int], Iterable[Blueprint]], absent: Sequence[Container[Hashable]]) -> None:
        self._blueprints = blueprints
        self._absent = absent
        self._number = -1
        self._connections: dict[Hashable, Connection] = {}

    def at(self, number: int) -> Mapping[Hashable, Connection]:
        """Returns each player's connection in the graph with the index `number`, by player name.

        Requesting an earlier graph than in the previous call is slow. The former edges depend on all preceding graphs,
        so they are then recomputed from the first graph.
        """
        if number < self._number:
            self._number = -1
            self._connections = {}
        for k in range(self._number + 1, number + 1):
            self._connections = {
                new.name: self._connections.get(new.name, Connection()).followed_by(new, self._absent[k])
                for new in self._blueprints(k)
            }
            self._number = k
        return self._connections
