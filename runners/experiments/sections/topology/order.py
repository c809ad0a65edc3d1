"""Puts the nodes and the edges of a user's graph into an order that depends on the names of the players alone.

A player's position selects its share of a split, its random streams and its place in a physical network. The order of
its edges decides which of its messages gets which random number.
"""

from collections.abc import Collection, Hashable, Sequence
from typing import Any

import networkx as nx

from .....games.data.partition.owners import sorted_sites
from .....games.data.preprocessing.columns.columns import key_of
from ...experiment import Experiment, ExperimentError

_LISTS_OF_SPLITS = ("assignment", "sizes", "indices")
"""The options of a split that may have an entry for each position."""


def in_player_order(experiment: Experiment, graph: Any) -> Any:
    """Returns the graph with its nodes and edges in the order that `player_order` chooses.

    Raises:
        ExperimentError: a list by position could follow either order.
    """
    if experiment.player_order == "listed" or not experiment.topology._is_own:
        return graph
    players = _sorted_players(graph, set(experiment.data.sites or ()))
    key = _list_by_position(experiment)
    if key is not None and experiment.player_order is None and players != list(graph):
        raise ExperimentError(
            f"{key} has an entry for each position, but the graph does not list its nodes in sorted order; set "
            "player_order=sorted if the entries follow the sorted names, or player_order=listed for the graph's order"
        )
    return _reordered(graph, players)


def with_ordered_edges(experiment: Experiment, graph: Any, players: Sequence[Hashable]) -> Any:
    """Returns a later graph of a sequence with its edges in the order of the players, if `player_order` sorts."""
    if experiment.player_order == "listed":
        return graph
    return _reordered(graph, [player for player in players if player in graph])


def _sorted_players(nodes: Collection[Hashable], sites: set[str]) -> list[Hashable]:
    """Sorts nodes like the sites on a numbered graph. A node may spell its site in another letter case."""
    spellings = {key_of(site): site for site in sorted(sites)}
    names = {node: str(node) if str(node) in sites else spellings.get(key_of(str(node)), str(node)) for node in nodes}
    rank = {name: k for k, name in enumerate(sorted_sites(sorted(names.values())))}
    return sorted(nodes, key=lambda node: rank[names[node]])


def _list_by_position(experiment: Experiment) -> str | None:
    """Returns a key whose value is a list with an entry for each player, or None."""
    if isinstance(experiment.data.train_rows, list):
        return "data.train_rows"
    for name in _LISTS_OF_SPLITS:
        if isinstance(experiment.data.split.options.get(name), list):
            return f"data.split.options.{name}"
    return None


def _reordered(graph: Any, players: Sequence[Hashable]) -> Any:
    position = {player: k for k, player in enumerate(players)}
    ordered: Any = nx.DiGraph() if graph.is_directed() else nx.Graph()
    ordered.graph.update(graph.graph)
    ordered.add_nodes_from((player, graph.nodes[player]) for player in players)
    for sender in players:
        for receiver in sorted(graph[sender], key=position.__getitem__):
            ordered.add_edges_from([(sender, receiver, graph[sender][receiver])])
    return ordered
