"""The spanning tree along which a method with `needs_tree` sends its messages."""

from collections.abc import Hashable
from typing import Any

from ...topology._support.values.mappings import by_position
from .settings import ExchangeError

_DEGREE = 3
"""The preferred number of neighbours in the tree. More of them shorten its paths, but share one uplink."""


def spanning_tree(G: Any) -> dict[Hashable, list[Hashable]]:
    """Returns the neighbours of each player in a tree of edges that have a weight in both directions.

    The tree grows breadth-first from the first player. The limit on its degrees rises only when it cannot grow.

    Raises:
        ExchangeError: these edges do not connect all players.
    """
    position = by_position(G)
    mutual = {i: sorted((j for j in G.succ[i] if _is_mutual(G, i, j)), key=position.__getitem__) for i in G}
    growing = [next(iter(G))]
    tree: dict[Hashable, list[Hashable]] = {growing[0]: []}
    limit = _DEGREE
    while growing:
        for player in growing:
            for other in mutual[player]:
                if other not in tree and len(tree[player]) < limit:
                    tree[player].append(other)
                    tree[other] = [player]
                    growing.append(other)
        growing = [player for player in growing if any(other not in tree for other in mutual[player])]
        limit += 1
    if len(tree) < len(G):
        outside = next(player for player in G if player not in tree)
        raise ExchangeError(
            f"the exchange needs a spanning tree, but no edges with weights in both directions lead to player {outside}"
            "; use a connected, undirected graph, or set play.exchange=push-sum"
        )
    return tree


def _is_mutual(G: Any, i: Hashable, j: Hashable) -> bool:
    return bool(G.has_edge(j, i) and G.succ[i][j]["alpha"] > 0 and G.succ[j][i]["alpha"] > 0)
