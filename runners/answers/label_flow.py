"""Which variables travel on the edges of a game, and which players a label can reach."""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ...games import Game
from ...games.game import title_of
from ...games.specs.classes import label_of
from ...games.specs.rows import own_variables, variable_patterns
from ...games.specs.task import numeric_target
from ...topology._support.values.mappings import by_key
from ...topology.graph import first_names, names_of, used_edges

_MOST_NAMED = 8

type Edge = tuple[Hashable, Hashable]

_Groups = set[frozenset[str]]
"""Disjoint groups of variables. A player can learn how the variables of one group depend on each other."""


@dataclass(frozen=True)
class LabelFlow:
    """The flow of variables in a game whose players have different variables.

    Arguments:
        label: the class variable, or None if the players have no common one.
        own: the variables of each player's private rows.
        edges: the variables that each edge (sender, receiver) can carry.
        unreached: the players that cannot learn how the label depends on their own variables.
        titles: how warnings refer to each player.
        indicators: the variables that only mark missing values.
    """

    label: str | None
    own: Mapping[Hashable, tuple[str, ...]]
    edges: Mapping[Edge, tuple[str, ...]]
    unreached: tuple[Hashable, ...]
    titles: Mapping[Hashable, str]
    indicators: frozenset[str]

    @property
    def label_only(self) -> list[Edge]:
        """The edges that carry nothing but the label."""
        return [edge for edge, names in self.edges.items() if names == (self.label,)]

    def warnings(self) -> Iterator[str]:
        """Yields a sentence on the players that no label reaches, and one on the edges that carry only the label."""
        if self.unreached:
            who = names_of([self.titles[player] for player in self.unreached], _MOST_NAMED)
            yield (
                f"no label can reach {who}, as no chain of edges links {self.label!r} to a variable of the player's "
                "own rows; give it a generator that models the label, label some of these rows, or add a neighbour "
                "whose rows pair such a variable with a labelled one"
            )
        if self.label_only:
            edges = self._names(self.label_only)
            yield (
                f"only the label {self.label!r} travels on {first_names(edges, _MOST_NAMED)}, so "
                "these neighbours learn nothing from each other but class shares; connect them through a player whose "
                "rows hold variables of both"
            )

    def description(self) -> str:
        """Returns a text on what the edges carry, and on the players that can learn nothing from the others."""
        by_variables = by_key((frozenset(names), edge) for edge, names in self.edges.items())
        clauses = []
        for edges in list(by_variables.values())[:_MOST_NAMED]:
            titles = self._names(edges)
            carried = [name for name in self.edges[edges[0]] if name not in self.indicators]
            clauses.append(f"{first_names(carried, _MOST_NAMED)} on {first_names(titles, _MOST_NAMED // 2)}")
        if len(by_variables) > _MOST_NAMED:
            clauses.append("`nashgossip topology` lists the other edges")
        informed = {i for (_, i), names in self.edges.items() if names != (self.label,)}
        if idle := [self.titles[player] for player in self.own if player not in informed]:
            clauses.append(
                f"{names_of(idle, _MOST_NAMED)} can learn nothing from the others but the distribution of the label"
            )
        if unreached := [self.titles[player] for player in self.unreached if player in informed]:
            clauses.append(f"no label can reach {names_of(unreached, _MOST_NAMED)}")
        return "; ".join(clauses)

    def figures(self) -> dict[str, Any]:
        """Returns the flow as plain values for JSON."""
        return {
            "label": self.label,
            "own": {str(player): list(names) for player, names in self.own.items()},
            "edges": [{"from": str(j), "to": str(i), "variables": list(names)} for (j, i), names in self.edges.items()],
            "no_label_reaches": list(map(str, self.unreached)),
            "label_only": [[str(j), str(i)] for j, i in self.label_only],
            "warnings": list(self.warnings()),
        }

    def _names(self, edges: Iterable[Edge]) -> list[str]:
        return edge_names((self.titles[j], self.titles[i]) for j, i in edges)


def label_flow(game: Game) -> LabelFlow | None:
    """Analyses the flow of variables. Returns None if all rows and messages are alike, or if no rows are exchanged.

    A player links the variables that occur together in one of its private rows, and those that a neighbour has linked
    and sends together. A label reaches a player if it is linked to a variable of the player's own rows. This is
    necessary for learning to classify, but not sufficient. Summaries of the rows are enough for the analysis.
    """
    if game.exchange is not None:
        return None
    spaces = {game.space(player) for player in game.players}
    own = {player: own_variables(game.specs[player]) for player in game.players}
    kinds = {frozenset(space.names) for space in spaces} | {frozenset(names) for names in own.values() if names}
    if len(kinds) == 1 and all(variable.publish for space in spaces for variable in space):
        return None
    named = {spec.label or numeric_target(spec) for spec in game.specs.values()}
    labels = named - {None} or set(map(label_of, spaces)) - {None}
    label = labels.pop() if len(labels) == 1 else None
    if not any(label in space for space in spaces):
        label = None
    edges = {(j, i): game.edge_space(j, i).names for j, i in used_edges(game.graph)}
    patterns = {player: variable_patterns(game.specs[player]) for player in game.players}
    linked = _linked(patterns, edges)

    def reached(player: Hashable) -> bool:
        inputs = set(own[player] or game.space(player).names) - {label}
        return label in own[player] or any(label in group and group & inputs for group in linked[player])

    unreached = () if label is None else tuple(p for p in game.players if not reached(p))
    titles = {player: title_of(game.graph, player) for player in game.players}
    indicators = frozenset(v.name for space in spaces for v in space if v.gap_of is not None)
    return LabelFlow(label, own, edges, unreached, titles, indicators)


def edge_names(edges: Iterable[Edge]) -> list[str]:
    """Names directed edges, and joins those that exist in both directions.

    >>> edge_names([("a", "b"), ("b", "a"), ("b", "c")])
    ['a ↔ b', 'b → c']
    """
    names: dict[Edge, str] = {}
    for j, i in edges:
        names |= {(i, j): f"{i} ↔ {j}"} if (i, j) in names else {(j, i): f"{j} → {i}"}
    return list(names.values())


def _linked(
    patterns: Mapping[Hashable, list[tuple[str, ...]]], edges: Mapping[Edge, tuple[str, ...]]
) -> dict[Hashable, _Groups]:
    """Returns the groups of variables that each player has linked once no message adds a link."""
    linked: dict[Hashable, _Groups] = {player: set() for player in patterns}
    for player, rows in patterns.items():
        for names in rows:
            _link(linked[player], frozenset(names))
    receivers = by_key(edges)
    changed = set(patterns)
    while changed:
        sender = changed.pop()
        for receiver in receivers.get(sender, ()):
            for group in linked[sender]:
                if _link(linked[receiver], group.intersection(edges[sender, receiver])):
                    changed.add(receiver)
    return linked


def _link(groups: _Groups, names: frozenset[str]) -> bool:
    """Merges the groups that contain any of `names`, and returns whether this added a link."""
    touched = {group for group in groups if group & names}
    if len(names) < 2 or any(names <= group for group in touched):
        return False
    groups -= touched
    groups.add(names.union(*touched))
    return True
