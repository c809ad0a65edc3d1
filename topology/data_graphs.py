"""Graphs that depend on the players' data: D-Cliques, and nearest neighbours."""

from itertools import combinations
from numbers import Integral
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import ArrayLike

from .graph import AnyGraph, Array, DiGraph, GeneratorError

MOST_PLAYERS = 3000
"""The largest number of players that `d_cliques` and `nearest_neighbours` accept.

The time and memory of these functions grow quadratically with the number of players.
"""

_SWAPS = 20
"""The number of steps per player in which `d_cliques` tries to swap two players between cliques."""


def d_cliques(class_shares: ArrayLike, size: int = 10, *, seed: int | None = None) -> AnyGraph:
    """Builds a D-Cliques graph, in which the class shares of each clique are close to the global class shares.

    Every two cliques are joined by one edge.

    The skew of a clique is an L1 distance. It compares the clique's mean class shares with the mean class shares of all
    players. The players are first assigned to cliques at random. Each step then draws two cliques, and swaps one player
    of each. The chosen swap is the one that lowers the total skew of the two cliques most. An edge between two cliques
    joins the members that have the fewest such edges so far.

    Arguments:
        class_shares: the class proportions of each player, `[N, classes]`, with row sums of 1.
        size: the largest number of players in a clique. The sizes of the cliques differ by at most 1.
        seed: the random seed of the initial cliques and of the swaps. With None, a seed is drawn from the system.

    Returns:
        An undirected graph of the players 0, …, N − 1. The node attribute `clique` holds the index of a player's
        clique.

    Raises:
        GeneratorError: the shares are not distributions, or `size` is not a whole number of at least 2.

    Source: Bellet, Kermarrec & Lavoie, *D-Cliques*, 2022, with greedy swaps and fully connected cliques.

    >>> G = d_cliques(np.eye(2)[[0, 0, 0, 1, 1, 1]], size=2, seed=0)
    >>> sorted(G.nodes[player]["clique"] for player in range(3))
    [0, 1, 2]
    """
    shares = _table("class_shares", class_shares)
    if (shares < 0).any() or not np.allclose(shares.sum(axis=1), 1, atol=1e-6):
        raise GeneratorError("class_shares are not distributions, expected numbers >= 0 that sum to 1 for each player")
    _require_whole("size", size, 2, MOST_PLAYERS)
    rng, excess = np.random.default_rng(seed), shares - shares.mean(axis=0)
    cliques = np.array_split(rng.permutation(len(shares)), -(-len(shares) // size))
    for _ in range(_SWAPS * len(shares) if len(cliques) > 1 else 0):
        first, second = (cliques[k] for k in rng.choice(len(cliques), 2, replace=False))
        _swap_best(first, second, excess)

    G: AnyGraph = nx.empty_graph(len(shares))
    members = [sorted(clique.tolist()) for clique in cliques]
    for number, players in enumerate(members):
        G.add_nodes_from(players, clique=number)
        G.add_edges_from(combinations(players, 2))
    for one, other in combinations(range(len(members)), 2):
        # Members take the edges in turn. The edge has index other − 1 in clique `one`, and index one in `other`.
        G.add_edge(members[one][(other - 1) % len(members[one])], members[other][one % len(members[other])])
    return G


def _swap_best(first: Any, second: Any, excess: Array) -> None:
    """Swaps two players between two cliques, choosing the swap that reduces the cliques' total label skew most.

    The cliques are changed in place. Nothing is swapped if no swap reduces the skew.
    """
    ours, theirs = excess[first].sum(axis=0), excess[second].sum(axis=0)

    def skew(change: Any) -> Any:
        return np.abs(ours + change).sum(axis=-1) / len(first) + np.abs(theirs - change).sum(axis=-1) / len(second)

    after = skew(excess[second] - excess[first][:, None])
    a, b = np.unravel_index(after.round(12).argmin(), after.shape)  # rounding errors must not decide between ties
    if after[a, b] < skew(0.0) - 1e-12:
        first[a], second[b] = second[b], first[a]


def nearest_neighbours(feature_means: ArrayLike, k: int = 4) -> DiGraph:
    """Returns the directed graph in which each player receives from the k players with the most similar data.

    Arguments:
        feature_means: a vector for each player, `[N, d]`. Distances are Euclidean, so scale the features first. If
            several players are equally distant, the players with the lowest indices are chosen.
        k: the number of incoming edges of each player, from 1 to N − 1.

    Returns:
        A directed graph of the players 0, …, N − 1. It need not be connected.

    Raises:
        GeneratorError: the means are not finite, or k is out of range.

    >>> sorted(nearest_neighbours([[0.0], [1.0], [3.0]], k=1).edges)
    [(0, 1), (1, 0), (1, 2)]
    """
    from scipy.spatial.distance import cdist  # the other generators need no SciPy

    means = _table("feature_means", feature_means)
    _require_whole("k", k, 1, len(means) - 1)
    distances = cdist(means, means)
    np.fill_diagonal(distances, np.inf)
    G: DiGraph = nx.empty_graph(len(means), create_using=nx.DiGraph)
    nearest = np.argsort(distances, axis=1, kind="stable")[:, :k].tolist()
    G.add_edges_from((j, i) for i, senders in enumerate(nearest) for j in senders)
    return G


def _table(name: str, values: ArrayLike) -> Array:
    expected = f"expected finite numbers of shape [N, d], with one row for each of 2 to {MOST_PLAYERS:,} players"
    try:
        table = np.asarray_chkfinite(values, np.float64)
    except TypeError, ValueError:
        raise GeneratorError(f"{name} are not a table of numbers or not finite, {expected}") from None
    if table.ndim != 2 or not table.size or not 2 <= len(table) <= MOST_PLAYERS:
        raise GeneratorError(f"{name} have shape {table.shape}, {expected}")
    return table


def _require_whole(name: str, value: Any, low: int, high: int) -> None:
    if not isinstance(value, Integral) or isinstance(value, bool) or not low <= int(value) <= high:
        raise GeneratorError(f"{name} is {value!r}, expected a whole number from {low} to {high:,}")
