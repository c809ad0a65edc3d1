"""Decides which node of the graph a player's name means.

A player has up to two names: that of its site, which owns its rows, and that of its node. A site's name always means
that site. The name of a node means that node unless a site has the same name.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, final

from ....games.data.partition.owners import sorted_sites
from ....games.data.partition.splits import natural_key
from ....topology._support.names import did_you_mean, require_name
from ....topology.formats.assembly import plain_name
from ....topology.graph import name_some
from .section import ExperimentError


@final
@dataclass(frozen=True)
class PlayerNames:
    """The names of the players of a game, which are matched regardless of surrounding spaces and Unicode normalisation.

    Arguments:
        players: the nodes of the graph.
        read_sites: returns the site of each player that has one, by the name of its node. It may read the data, so it
            is called only if the nodes alone cannot decide.
        may_clash: whether a site may have the name of another site's node.
        numbers: the site of each number, if the nodes of a numbered graph have got the names of sites.

    >>> names = PlayerNames(range(3), lambda: {"0": "1", "1": "2", "2": "3"}, may_clash=True)
    >>> names.nodes(["1", "3"], "commons"), names.nodes(["0"], "commons")
    ([0, 2], [0])
    """

    players: Sequence[Hashable]
    read_sites: Callable[[], Mapping[str, str]] = dict
    may_clash: bool = False
    numbers: Mapping[str, str] = field(default_factory=dict)

    @cached_property
    def sites(self) -> dict[str, Hashable]:
        """The node of each site."""
        return {site: self._nodes[name] for name, site in self.read_sites().items()}

    def __contains__(self, name: str) -> bool:
        return name in self._nodes or name in self.sites

    def require(self, names: Iterable[str], place: str) -> None:
        """Raises `ExperimentError` if a name matches no player. `place` is where the names were found."""
        if unknown := [name for name in names if name not in self]:
            self._matches(unknown, self._nodes | self.sites, place)

    def nodes(self, names: Iterable[str], key: str) -> list[Any]:
        """Returns the node of each name that is given under the experiment key `key`.

        With the sites 1 to n on the nodes 0 to n − 1, both 0 and 1 would mean site 1. If a key has both, 0 means
        site n, as it does on a generated graph.

        Raises:
            ExperimentError: a name matches no player, or two names match the same one.
        """
        names = list(names)
        if not names:
            return []
        distinct = list(dict.fromkeys(names))
        known = self._nodes
        if self.may_clash or not known.keys() >= set(distinct):
            known = known | self.sites
        found = self._matches(distinct, known, key)
        if _shared_player(found) and self._clashes:
            found = self._matches(distinct, self._numbered_like_sites(), key)
        if twice := _shared_player(found):
            raise ExperimentError(f"{key} names one player as both {twice[0]!r} and {twice[1]!r}; use one of the names")
        return [found[name] for name in names]

    def by_player[T](self, values: Mapping[str, T], key: str) -> dict[Any, T]:
        """Converts a mapping keyed by player names into one keyed by nodes."""
        return dict(zip(self.nodes(values, key), values.values(), strict=True))

    def of_edges(self, ends: Iterable[str], key: str) -> dict[str, Any]:
        """Returns the node of each name in a list of edges.

        Edges that are written in the numbers of the nodes, as those of the graph are, keep that meaning. That is the
        case if one of their numbers names no site.
        """
        names = list(dict.fromkeys(ends))
        are_nodes = bool(names) and self._nodes.keys() >= set(names)
        if are_nodes and self._clashes and not self.sites.keys() >= set(names):
            return self._nodes
        return dict(zip(names, self.nodes(names, key), strict=True))

    def name_of(self, player: Hashable) -> Hashable:
        """Returns a name that means this player under any key."""
        return self._site_of.get(player, player) if self._clashes else player

    @cached_property
    def _nodes(self) -> dict[str, Hashable]:
        nodes = {str(player): player for player in self.players}
        return {number: nodes[site] for number, site in self.numbers.items() if site in nodes} | nodes

    @cached_property
    def _site_of(self) -> dict[Hashable, str]:
        return {player: site for site, player in self.sites.items()}

    @cached_property
    def _clashes(self) -> bool:
        return self.may_clash and any(self._nodes.get(site, player) != player for site, player in self.sites.items())

    def _numbered_like_sites(self) -> dict[str, Hashable]:
        """Gives the numbers that name no site to the sites that have no node's number, as `owners_of` does."""
        numbers = sorted(self._nodes.keys() - self.sites.keys(), key=natural_key)
        sites = sorted(self.sites.keys() - self._nodes.keys(), key=natural_key)
        spare = {number: self.sites[site] for number, site in zip(numbers, sites, strict=False)}
        return self._nodes | spare | self.sites

    def _matches(self, names: Sequence[str], known: Mapping[str, Hashable], key: str) -> dict[str, Hashable]:
        if not known.keys() >= set(names):
            known = {**{plain_name(name): player for name, player in known.items()}, **known}
        found = {}
        for name in names:
            found[name] = known[name] if name in known else known.get(plain_name(name))
            if found[name] is None:
                players = name_some([self._site_of.get(player, player) for player in self.players])
                message = f"{key} names player {name!r}; the players are {players}"
                hint = did_you_mean(name, known)
                raise ExperimentError(f"{message}; {hint}" if hint else message)
        return found


def sites_by_number(sites: Collection[str]) -> dict[str, str]:
    """Returns the site of each node of a numbered graph, or nothing if a number could also mean a site.

    >>> sites_by_number(["Rome", "Oslo"]), sites_by_number(["1", "2"])
    ({'0': 'Oslo', '1': 'Rome'}, {})
    """
    if any(map(str.isdecimal, sites)):
        return {}
    return {str(number): site for number, site in enumerate(sorted_sites(sites))}


def node_named(name: str, sites: Mapping[str, str | None]) -> str:
    """Returns the node that the argument `player` of a function means, given the site of each node of a run.

    Sites whose names are no numbers can also be given by their position in natural order.

    Raises:
        UnknownNameError: no player has this name.
    """
    nodes = {site or node: node for node, site in sites.items()}
    if name not in nodes and name in sites:
        return name
    name = sites_by_number(nodes).get(name, name)
    return nodes[require_name("player", name, nodes)]


def _shared_player(found: Mapping[str, Hashable]) -> tuple[str, str] | None:
    """Returns two different names of one player, or None."""
    first: dict[Hashable, str] = {}
    for name, player in found.items():
        other = first.setdefault(player, name)
        if plain_name(other) != plain_name(name):
            return other, name
    return None
