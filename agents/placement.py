"""The place of a player in one graph of a sequence: its edges, and those that it had in earlier graphs."""

from collections.abc import Container, Hashable, Mapping
from dataclasses import dataclass, field

from ..games import Space
from ..games.former_edges import former_peers
from .blueprint import Blueprint
from .player import FormerNeighbour, Player


@dataclass(frozen=True, eq=False)
class Placement:
    """What a player is connected to while one graph is in force.

    Arguments:
        blueprint: of the player in this graph.
        former_neighbours: senders of earlier graphs, whose unused messages the player still learns from.
        former_listeners: receivers of earlier graphs, whose requests the player still answers.
    """

    blueprint: Blueprint
    former_neighbours: Mapping[Hashable, FormerNeighbour] = field(default_factory=dict)
    former_listeners: Mapping[Hashable, Space] = field(default_factory=dict)

    def followed_by(self, blueprint: Blueprint, absent: Container[Hashable]) -> "Placement":
        """The placement in the next graph, given the player's blueprint there and the players that it leaves out."""
        if blueprint.name in absent:
            return Placement(blueprint)
        old = self.blueprint
        before = {j: FormerNeighbour(edge.alpha, edge.space, old.self_weight) for j, edge in old.neighbours.items()}
        return Placement(
            blueprint,
            former_peers(self.former_neighbours, before, blueprint.neighbours, absent),
            former_peers(self.former_listeners, old.listeners, blueprint.listeners, absent),
        )

    def apply(self, player: Player, graph: int) -> None:
        """Connects the player; `graph` is the number of the graph in its sequence."""
        new = self.blueprint
        player.connect(
            new.self_weight,
            new.neighbours,
            new.listeners,
            graph,
            former_neighbours=self.former_neighbours,
            former_listeners=self.former_listeners,
        )
