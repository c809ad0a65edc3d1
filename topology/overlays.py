"""Gossip graphs that are designed for a physical network (overlays).

Each generator takes a matrix `delays`, `[N, N]`. The entry in row j and column i is the travel time of one message from
player j to player i.

Source: Marfoq, Xu, Neglia and Vidal, *Throughput-optimal topology design for cross-silo federated learning*, 2020.
"""

import math
from collections.abc import Callable, Iterator
from itertools import combinations, pairwise, product

import networkx as nx
import numpy as np
from numpy.typing import ArrayLike

from ._support.values.arrays import Array
from ._support.values.counts import require_number
from .graph import AnyGraph, GeneratorError

_MOST_PLAYERS = 500

_DEGREES, _STRETCHES = (3, 4, 6, 9, 14), (1.0, 1.25, 1.5, 2.0)
"""The limits under which `overlay_optimised` adds edges to the spanning tree to form denser candidate graphs.

`_DEGREES` limits the degree of a player. `_STRETCHES` limits the delay of an added edge, as a multiple of the delay of
the tree's slowest edge.
"""


def overlay_star(delays: ArrayLike) -> AnyGraph:
    """Returns a star graph. Its centre is the player for which the longest round trip to another player is shortest.

    `delays[j, i]` is the travel time of a message from player j to player i.

    >>> dict(overlay_star([[0, 1, 3], [1, 0, 2], [3, 2, 0]]).degree)
    {0: 1, 1: 2, 2: 1}
    """
    both_ways = _symmetric(delays)
    G: AnyGraph = nx.empty_graph(len(both_ways))
    centre = int(both_ways.max(axis=1).argmin())
    G.add_edges_from((centre, i) for i in range(len(G)) if i != centre)
    return G


def overlay_ring(delays: ArrayLike) -> AnyGraph:
    """Returns a directed ring through all players that has a short total delay, found by Christofides' algorithm.

    `delays[j, i]` is the travel time of a message from player j to player i. Of the two directions around the ring, the
    faster one is chosen.
    """
    matrix, complete = np.asarray(delays), _complete(delays)
    tour = nx.approximation.christofides(complete) if len(complete) > 2 else [0, 1, 0]
    tour = min(tour, tour[::-1], key=lambda order: math.fsum(matrix[edge] for edge in pairwise(order)))
    G: AnyGraph = nx.empty_graph(len(complete), create_using=nx.DiGraph)
    G.add_edges_from(pairwise(tour))
    return G


def overlay_tree(delays: ArrayLike) -> AnyGraph:
    """Returns the tree that connects all players with the smallest total delay (the minimum spanning tree).

    `delays[j, i]` is the travel time of a message from player j to player i. Among all connected undirected graphs,
    this tree minimises the delay of the slowest edge.
    """
    complete = _complete(delays)
    G: AnyGraph = nx.empty_graph(len(complete))
    G.add_edges_from(nx.minimum_spanning_edges(complete, data=False))
    return G


def overlay_optimised(
    delays: ArrayLike, time_to_error: Callable[[AnyGraph, float], tuple[float, float]], error: float
) -> AnyGraph:
    """Returns the candidate overlay graph that is predicted to reach the target `error` soonest.

    If no candidate is predicted to reach the target, the candidate with the lowest noise floor is returned.

    The candidates are the directed ring, the undirected ring, the minimum spanning tree, the star, and up to 20 denser
    graphs. Each denser graph adds the fastest remaining edges to the tree, while it limits each edge's delay and each
    player's degree. The result is the best of these candidates, and not necessarily of all graphs. In an
    experiment, the prediction assumes an exponential family and a neighbour barrier, without loss or churn.

    Arguments:
        delays: `[N, N]`, the travel time of one message. The row is the sender, and the column is the receiver.
        time_to_error: a function that takes a graph and a target error. It returns the predicted time to reach that
            error, and the noise floor. The time may be infinite.
        error: the target for the distance to the equilibrium.
    """
    require_number("error of overlay_optimised is", error, above=0, error=GeneratorError)
    distinct = {(G.is_directed(), frozenset(G.edges)): G for G in _candidates(delays)}
    (time, floor), G = min(((time_to_error(G, error), G) for G in distinct.values()), key=lambda pair: pair[0])
    chosen = (
        f"has {G.size()} {'one' if G.is_directed() else 'two'}-way edges and a predicted noise floor of {floor:.3g}"
    )
    G.graph["read"] = (
        f"the fastest of {len(distinct)} overlays to the error {error:g} {chosen}"
        if time < math.inf
        else f"warning: none of {len(distinct)} overlays is predicted to reach the error {error:g}; the best {chosen}"
    )
    return G


def _candidates(delays: ArrayLike) -> Iterator[AnyGraph]:
    ring, tree, both_ways = overlay_ring(delays), overlay_tree(delays), _symmetric(delays)
    yield from (ring, ring.to_undirected(), tree, overlay_star(delays))
    slowest = max(both_ways[edge] for edge in tree.edges)
    pairs = sorted((float(both_ways[i, j]), i, j) for i, j in combinations(range(len(both_ways)), 2))
    for degree, stretch in product(_DEGREES, _STRETCHES):
        G = tree.copy()
        for delay, i, j in pairs:
            if delay > stretch * slowest:
                break
            if len(G[i]) < degree and len(G[j]) < degree:
                G.add_edge(i, j)
        yield G


def _symmetric(delays: ArrayLike) -> Array:
    """Returns the matrix of delays between players, averaged over both directions and with a diagonal of 0."""
    matrix = np.asarray(delays, np.float64)
    if matrix.ndim != 2 or not 2 <= len(matrix) == matrix.shape[1] <= _MOST_PLAYERS:
        raise GeneratorError(f"delays have shape {matrix.shape}, expected a square of 2 to {_MOST_PLAYERS} players")
    if not (np.isfinite(matrix) & (matrix >= 0)).all():
        raise GeneratorError("a delay is negative or missing, expected finite times of at least 0")
    return np.asarray((matrix + matrix.T) / 2 * (1 - np.eye(len(matrix))))


def _complete(delays: ArrayLike) -> AnyGraph:
    both_ways = _symmetric(delays)
    G: AnyGraph = nx.empty_graph(len(both_ways))
    G.add_weighted_edges_from((i, j, float(both_ways[i, j])) for i in range(len(both_ways)) for j in range(i))
    return G
