"""What becomes of the self-loops of a graph that has no α."""

from collections.abc import Hashable
from typing import Any

import networkx as nx

from .....topology._support.values.scalars import plain_number
from .....topology.graph import TOLERANCE, is_nonnegative, names_of
from ..section import given
from .keys import AlphaSection


def mixing_weights(graph: Any) -> dict[tuple[Hashable, Hashable], float] | None:
    """Returns the weight of each directed edge, if there are self-loops and the weights into each player sum to 1.

    >>> mixing_weights(nx.Graph([(0, 0, {"weight": 0.75}), (0, 1, {"weight": 0.25}), (1, 1, {"weight": 0.75})]))
    {(0, 0): 0.75, (0, 1): 0.25, (1, 0): 0.25, (1, 1): 0.75}
    """
    if not _with_loops(graph):
        return None
    directed = graph.to_directed(as_view=True)
    weights = {(j, i): plain_number(weight) for j, i, weight in directed.edges(data="weight")}
    if not all(map(is_nonnegative, weights.values())):
        return None
    sums = (sum(weights[j, i] for j in directed.pred[i]) for i in directed)
    return weights if all(abs(total - 1) <= TOLERANCE for total in sums) else None


def unused_loops(graph: Any, section: AlphaSection) -> str | None:
    """Returns why the weights of a graph's self-loops have no effect, unless the user has chosen a self-weight."""
    players = [player for player in _with_loops(graph) if "weight" in graph.edges[player, player]]
    if not players or "self_weight" in given(section):
        return None
    if mixing_weights(graph):
        remedy = "to play with the graph's weights, leave alpha.scheme out"
    elif graph.is_directed() and mixing_weights(graph.reverse(copy=False)):
        remedy = "the outgoing weights sum to 1, so reverse the edges to play with this mixing matrix"
    else:
        remedy = "make the weights into each player sum to 1 to play with this mixing matrix"
    return f"the self-loops of {names_of(players)} have no effect; {remedy}, or set alpha.self_weight to replace them"


def _with_loops(graph: Any) -> list[Hashable]:
    return [player for player in nx.nodes_with_selfloops(graph) if graph.edges[player, player].get("weight") != 0]
