"""A player's current and former edges, for one graph of a time-varying topology."""

from collections.abc import Callable, Container, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, final

from ..games import Space
from ..games.former_edges import former_peers
from .blueprint import Blueprint
from .edges import Edges, FormerNeighbour
from .player import Player


class Connection(NamedTuple):
    """The self-weight and the edges of a player. By default the player is isolated."""

    self_weight: float = 1.0
    edges: Edges = Edges({}, {}, {}, {})

    def apply(self, player: Player, graph: int) -> None:
        """Calls `Player.connect`. `graph` is the index of the graph."""
        edges = self.edges
        player.connect(
            self.self_weight,
            edges.neighbours,
            edges.listeners,
            graph,
            former_neighbours=edges.former_neighbours,
            former_listeners=edges.former_listeners,
        )


@dataclass(frozen=True, eq=False)
class Placement:
    """A player's senders and receivers in one graph of a time-varying topology, and those it had in earlier graphs.

    Arguments:
        blueprint: the description from which the player is built. It lists the senders and receivers in this graph.
        former_neighbours: the player's senders in earlier graphs. The player still trains on their unused messages.
        former_listeners: the player's receivers in earlier graphs. The player still answers their pull requests.
    """

    blueprint: Blueprint
    former_neighbours: Mapping[Hashable, FormerNeighbour] = field(default_factory=dict)
    former_listeners: Mapping[Hashable, Space] = field(default_factory=dict)

    def followed_by(self, blueprint: Blueprint, absent: Container[Hashable]) -> Placement:
        """Returns the player's connections in the next graph of the topology, as a new `Placement`.

        `blueprint` describes the player in the next graph, and `absent` names the players that are absent from it.
        """
        if blueprint.name in absent:
            return Placement(blueprint)
        old = self.blueprint
        before = {j: FormerNeighbour(edge.alpha, edge.space, old.self_weight) for j, edge in old.neighbours.items()}
        return Placement(
            blueprint,
            former_peers(self.former_neighbours, before, blueprint.neighbours, absent),
            former_peers(self.former_listeners, old.listeners, blueprint.listeners, absent),
        )

    @property
    def connection(self) -> Connection:
        """The self-weight and the edges, without the rest of the blueprint."""
        new = self.blueprint
        edges = Edges(new.neighbours, new.listeners, self.former_neighbours, self.former_listeners)
        return Connection(new.self_weight, edges)

    def apply(self, player: Player, graph: int) -> None:
        """Connects the player to the senders and receivers of this placement. `graph` is the index of the graph."""
        self.connection.apply(player, graph)


@final
class Placements:
    """Computes several players' connections (`Placement`), for each graph of a time-varying topology.

    Only the placements of one graph are kept in memory at a time.

    Arguments:
        blueprints: a function that takes the index of a graph, and returns each player's description (`Blueprint`) in
            that graph.
        absent: the absent players, for each graph.
    """

    def __init__(self, blueprints: Callable[[int], Iterable[Blueprint]], absent: Sequence[Container[Hashable]]) -> None:
        self._blueprints, self._absent = blueprints, absent
        self._number, self._placements = -1, dict[Hashable, Placement]()

    def at(self, number: int) -> Mapping[Hashable, Placement]:
        """Returns each player's connections (`Placement`) in the graph with the index `number`, by player name.

        Requesting an earlier graph than in the previous call is slow. The former edges depend on all preceding graphs,
        so they are then recomputed from the first graph.
        """
        if number < self._number:
            self._number, self._placements = -1, {}
        for k in range(self._number + 1, number + 1):
            before, absent = self._placements, self._absent[k]
            self._placements = {
                new.name: before[new.name].followed_by(new, absent) if new.name in before else Placement(new)
                for new in self._blueprints(k)
            }
            self._number = k
        return self._placements
