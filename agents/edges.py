"""The edges of one player."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from ..games import Space


@dataclass(frozen=True, slots=True)
class Neighbour:
    """An incoming edge, with its weight α and the variables that are sent along it."""

    alpha: float
    space: Space


@dataclass(frozen=True, slots=True)
class FormerNeighbour:
    """An incoming edge that a player had in an earlier graph, and no longer has.

    It records the last weight α of the edge, the variables that were sent along it, and the receiver's self-weight α_ii
    at that time.
    """

    alpha: float
    space: Space
    self_weight: float


class Edges(NamedTuple):
    """The current and former edges of a player, in both directions; see `Player.connect`."""

    neighbours: Mapping[Hashable, Neighbour]
    listeners: Mapping[Hashable, Space]
    former_neighbours: Mapping[Hashable, FormerNeighbour]
    former_listeners: Mapping[Hashable, Space]

    def carrying(self, space: Space) -> Edges:
        """Returns the same edges, all of which carry the variables of `space`."""
        return Edges(
            {name: replace(edge, space=space) for name, edge in self.neighbours.items()},
            dict.fromkeys(self.listeners, space),
            {name: replace(edge, space=space) for name, edge in self.former_neighbours.items()},
            dict.fromkeys(self.former_listeners, space),
        )
