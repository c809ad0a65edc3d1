"""Chooses the edges of a design. A matrix of links, `[N, N]`, is true where a row's player receives from a column's."""

from collections.abc import Iterator

import networkx as nx
import numpy as np
from scipy.optimize import linear_sum_assignment
from scipy.sparse import csr_array
from scipy.spatial.distance import cdist

from ....topology._support.values.arrays import Integers, Mask
from ...families.base import Array

type Links = Mask

_SWEEPS = 2
"""How often each assignment of senders is solved, given the others."""

_EDGES_AT_ONCE = 200
"""The number of edges among which one step looks for swaps."""

_VISITS = 24
"""How often each edge is considered for a swap, on average."""

_MOST_STEPS = 150


def assigned_links(offsets: Array, degree: int, allowed: Links) -> Links:
    """Returns links with which the `offsets`, `[N, d]`, of each player's senders have a sum near 0.

    Each player has at most `degree` senders and as many receivers, among the `allowed` ones. The graph is a union of
    permutations. Each solves an assignment problem, given the others.

    Source: Le Bars et al., *Refined convergence and topology learning for decentralized SGD with heterogeneous data*,
    arXiv 2204.04452.
    """
    gram = offsets @ offsets.T
    forbidden = 4 * degree * len(gram) * (np.abs(gram).max() or 1.0)
    layers = np.zeros((degree, *gram.shape), bool)
    for k in [*range(degree)] * _SWEEPS:
        layers[k] = False
        links = layers.any(axis=0)
        cost = csr_array(links) @ gram if links.any() else gram
        is_free = allowed & ~links
        layers[k][linear_sum_assignment(np.where(is_free, cost, forbidden))] = True
        layers[k] &= is_free
    return np.asarray(layers.any(axis=0))


def links_for_two_rounds(links: Links, offsets: Array, allowed: Links) -> Links:
    """Returns links with which the `offsets` of the senders' senders have a sum near 0.

    Pairs of edges swap their senders, which keeps all degrees. A step estimates the change of the squared sums for all
    pairs among some edges, and makes the best swaps that have no edge in common if they lower the true value.
    """
    rng = np.random.default_rng(0)
    receivers, senders = np.nonzero(links)
    links = links.copy()

    def sums(chosen: Integers) -> tuple[csr_array, Array, Array]:
        matrix = csr_array((np.ones(len(chosen)), (receivers, chosen)), shape=links.shape)
        return matrix, (first := matrix @ offsets), matrix @ first

    matrix, first, second = sums(senders)
    count = min(len(senders), _EDGES_AT_ONCE)
    for _ in range(min(_VISITS * len(senders) // count, _MOST_STEPS)):
        edges = rng.choice(len(senders), count, replace=False)
        i, j = receivers[edges], senders[edges]
        slopes = second[i] @ first[j].T + (matrix.T @ second)[i] @ offsets[j].T
        listeners = matrix.sum(axis=0)[i]
        # The change if edge a gets the sender of edge b, to second order.
        change = 2 * (slopes - slopes.diagonal()[:, None]) + cdist(first[j], first[j], "sqeuclidean")
        change += listeners[:, None] * cdist(offsets[j], offsets[j], "sqeuclidean")
        change[~(allowed & ~links)[np.ix_(i, j)]] = np.inf
        swaps = _best_pairs(change + change.T, i)
        while len(swaps):
            a, b = edges[swaps.T]
            swapped = senders.copy()
            swapped[a], swapped[b] = senders[b], senders[a]
            new = sums(swapped)
            if (new[2] ** 2).sum() < (second**2).sum():
                links[receivers, senders], links[receivers, swapped] = False, True
                senders, (matrix, first, second) = swapped, new
                break
            swaps = swaps[: len(swaps) // 2]
    return links


def _best_pairs(change: Array, receivers: Integers) -> Integers:
    """Returns pairs of edges with a negative change and different receivers, the best first, `[pairs, 2]`."""
    partners = change.argmin(axis=1)
    gains = change.min(axis=1)
    taken: set[int] = set()
    pairs = []
    for a in np.argsort(gains)[: np.count_nonzero(gains < 0)].tolist():
        if taken.isdisjoint(own := receivers[[a, partners[a]]].tolist()):
            taken.update(own)
            pairs.append((a, partners[a]))
    return np.array(pairs, np.int64).reshape(-1, 2)


def one_way(allowed: Links) -> Links:
    """Returns the allowed links with one direction of each two-way edge, chosen so that cycles remain cycles.

    Of a ring, a directed ring remains, whereas an assignment may split it into pairs. The edges of a depth-first search
    keep their direction, and all others lead back towards its root.
    """
    graph = nx.from_numpy_array(allowed)
    visited = np.argsort(list(nx.dfs_preorder_nodes(graph)))
    is_kept = visited[:, None] > visited
    for parent, child in nx.dfs_edges(graph):
        is_kept[parent, child], is_kept[child, parent] = True, False
    return np.asarray(allowed & (is_kept | ~allowed.T))


def usual_links(count: int, degree: int) -> Iterator[Links]:
    """Yields graphs of this degree that ignore the data: a random regular graph, and a directed exponential one."""
    if degree < count and degree * count % 2 == 0:
        graph = nx.random_regular_graph(degree, count, seed=0)
        yield nx.to_numpy_array(graph, nodelist=range(count)).astype(bool)
    hops = np.unique(np.round(count ** (np.arange(degree) / degree)).astype(int))
    yield np.isin(np.subtract.outer(np.arange(count), np.arange(count)) % count, hops[hops < count])
