"""Chooses the edges of a design. A matrix of links, `[N, N]`, is true where a row's player receives from a column's."""

from collections.abc import Iterator
from typing import NamedTuple

import networkx as nx
import numpy as np
from scipy.optimize import linear_sum_assignment
from scipy.sparse import csr_array

from ....topology._support.values.arrays import Integers, Mask
from ...families.base import Array

type Links = Mask


class Degrees(NamedTuple):
    """The number of each player's senders and of its receivers, or limits on these numbers, `[N]` each."""

    senders: Integers
    receivers: Integers

    @staticmethod
    def of(links: Links) -> Degrees:
        """Returns the degrees of a graph."""
        return Degrees(links.sum(axis=1), links.sum(axis=0))

    @staticmethod
    def equal(count: int, degree: int) -> Degrees:
        """Returns the same limit for `count` players."""
        return Degrees(np.full(count, degree), np.full(count, degree))

    @property
    def most(self) -> int:
        """The largest of all numbers."""
        return int(max(self.senders.max(), self.receivers.max()))


def assigned_links(offsets: Array, limits: Degrees, allowed: Links, *, sweeps: int = 2) -> Links:
    """Returns links with which the `offsets`, `[N, d]`, of each player's senders have a sum near 0.

    Each player keeps its `limits`, and uses only `allowed` edges. The graph is a union of partial
    permutations. Each solves an assignment problem, given the others, once in each of the `sweeps`.

    Source: Le Bars et al., *Refined convergence and topology learning for decentralized SGD with heterogeneous data*,
    arXiv 2204.04452.
    """
    degree = limits.most
    gram = offsets @ offsets.T
    span = 2 * degree * (np.abs(gram).max() or 1.0)
    forbidden = 2 * degree * len(gram) * span
    layers = np.zeros((degree, *gram.shape), bool)
    for k in [*range(degree)] * sweeps:
        layers[k] = False
        links = layers.any(axis=0)
        cost = csr_array(links) @ gram if links.any() else gram
        cost = cost + span * links.sum(axis=1, keepdims=True)  # If senders are scarce, those who have fewest go first.
        is_free = allowed & ~links & (limits.senders > k)[:, None] & (limits.receivers > k)
        layers[k][linear_sum_assignment(np.where(is_free, cost, forbidden))] = True
        layers[k] &= is_free
    return np.asarray(layers.any(axis=0))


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


def random_links(degree: int, allowed: Links) -> Links:
    """Returns allowed links that ignore the data and the network, with at most `degree` senders and receivers."""
    if degree >= Degrees.of(allowed).most:
        return allowed
    if allowed.sum() == len(allowed) * (len(allowed) - 1):
        return next(usual_links(len(allowed), degree))
    offsets = np.random.default_rng(0).normal(size=allowed.shape)
    return assigned_links(offsets, Degrees.equal(len(allowed), degree), allowed, sweeps=1)


def usual_links(count: int, degree: int) -> Iterator[Links]:
    """Yields graphs of this degree that ignore the data: a random regular graph, and a directed exponential one."""
    if 2 < degree < count and degree * count % 2 == 0:
        graph = nx.random_regular_graph(degree, count, seed=0)
        yield nx.to_numpy_array(graph, nodelist=range(count)).astype(bool)
    hops = np.unique(np.round(count ** (np.arange(degree) / degree)).astype(int))
    yield np.isin(np.subtract.outer(np.arange(count), np.arange(count)) % count, hops[hops < count])
