"""The candidate graphs of a design, and the best self-weight and message size for each number of rounds."""

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import NamedTuple

import networkx as nx
import numpy as np
from numpy.typing import NDArray
from scipy.optimize import linear_sum_assignment, minimize
from scipy.sparse import csr_array

from ...families.base import Array
from .mixing import Mixing

SELF_WEIGHTS = (0.5, 0.3, 0.2, 0.1, 0.05, 0.02)
"""The self-weights that are tried."""

MARGIN = 0.75
"""Of equally good settings, one that reaches this fraction of the target is preferred, since real models lag behind."""

SIZES = (100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000, 10_000, 20_000)
"""The rows of a message that are tried."""

MOST_ROUNDS = 40

_SWEEPS = 1
"""How often each assignment of senders is solved again, given all others."""

_TUNING_STEPS = 20
_LARGEST_LOG_SHARE = 3.0
"""The bound on the change of the logarithm of a share, which keeps every edge in use."""


class Candidate(NamedTuple):
    """A graph with its settings.

    Arguments:
        shares: the share of each sender in each player's received rows, `[N, N]`; see `Mixing`.
        rounds: the rounds after which it reaches the target, or `MOST_ROUNDS` if it does not.
        distance: the mean distance to the pooled data after these rounds.
    """

    shares: csr_array
    self_weight: float
    samples: int
    rounds: int
    distance: float

    @property
    def rows_per_round(self) -> int:
        """The rows that all players send in one round."""
        return (self.shares.nnz - np.count_nonzero(self.shares.diagonal())) * self.samples


def designed_links(mixing: Mixing, rows: Array, degree: int, allowed: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Returns the senders of each player, `[N, N]`, whose pooled rows are together near those of all players.

    Each player has at most `degree` senders and as many receivers, among the `allowed` ones, `[N, N]`. The graph is a
    union of permutations. Each solves an assignment problem, given the others.

    Source: Le Bars et al., *Refined convergence and topology learning for decentralized SGD with heterogeneous data*,
    arXiv 2204.04452.
    """
    weighted = mixing.offsets * (rows / rows.mean())[:, None]
    gram = weighted @ weighted.T
    forbidden = 4 * degree * len(rows) * (np.abs(gram).max() or 1.0)
    layers = np.zeros((degree, *gram.shape), bool)
    for k in [*range(degree)] * (1 + _SWEEPS):
        layers[k] = False
        links = layers.any(axis=0)
        cost = csr_array(links) @ gram if links.any() else gram
        is_free = allowed & ~links
        layers[k][linear_sum_assignment(np.where(is_free, cost, forbidden))] = True
        layers[k] &= is_free
    return np.asarray(layers.any(axis=0))


def usual_links(count: int, degree: int) -> Iterator[NDArray[np.bool_]]:
    """Yields graphs of this degree that ignore the data: a random regular graph, and a directed exponential one."""
    if degree < count and degree * count % 2 == 0:
        graph = nx.random_regular_graph(degree, count, seed=0)
        yield nx.to_numpy_array(graph, nodelist=range(count)).astype(bool)
    hops = np.unique(np.round(count ** (np.arange(degree) / degree)).astype(int))
    yield np.isin(np.subtract.outer(np.arange(count), np.arange(count)) % count, hops[hops < count])


def shares_of(links: NDArray[np.bool_], rows: Array) -> csr_array:
    """Returns the shares in which each player weights its senders by their `rows`."""
    weights = np.where(links.any(axis=1, keepdims=True), links * rows, np.eye(len(rows)))
    return csr_array(weights / weights.sum(axis=1, keepdims=True))


def tuned_shares(mixing: Mixing, candidate: Candidate, rounds: int, variance: float) -> csr_array:
    """Returns shares on the same edges that lower the squared distance after some rounds.

    `variance` is that of one row.
    """
    shares = candidate.shares.copy()
    receivers, senders = shares.nonzero()
    logs = np.log(shares.data)

    def set_shares(change: Array) -> None:
        weights = np.exp(logs + change)
        shares.data = weights / np.bincount(receivers, weights)[receivers]

    def log_loss(change: Array) -> tuple[float, Array]:
        set_shares(change)
        loss, left, right = mixing.gradient(shares, candidate.self_weight, rounds, variance / candidate.samples)
        slopes = np.einsum("ed,ed->e", left[receivers], right[senders]) / loss
        return np.log(loss), shares.data * (slopes - np.bincount(receivers, shares.data * slopes)[receivers])

    bounds = [(-_LARGEST_LOG_SHARE, _LARGEST_LOG_SHARE)] * len(logs)
    options = {"maxiter": _TUNING_STEPS}
    set_shares(minimize(log_loss, np.zeros(len(logs)), jac=True, method="L-BFGS-B", bounds=bounds, options=options).x)
    return shares


class Grid(NamedTuple):
    """The settings among which a design chooses.

    Arguments:
        variance: returns the variance of one row of a message on a graph with these shares.
    """

    mixing: Mixing
    variance: Callable[[csr_array], float]
    self_weights: Sequence[float] = SELF_WEIGHTS
    sizes: Sequence[int] = SIZES

    def candidates(self, shares: csr_array, target: float) -> list[Candidate]:
        """Returns the `front` of the settings that reach the target on a graph, or else the one that comes nearest."""
        noise = self.variance(shares) / np.array(self.sizes)[:, None]
        reaching = []
        nearest = []
        for self_weight in self.self_weights:
            smallest = len(self.sizes)
            previous = np.inf
            for rounds, (bias, variance) in enumerate(islice(self.mixing.course(shares, self_weight), MOST_ROUNDS), 1):
                distances = np.sqrt(bias + variance * noise).mean(axis=1)
                if (enough := np.flatnonzero(distances[:smallest] <= target)).size:
                    smallest = int(enough[0])
                    reaching.append(Candidate(shares, self_weight, self.sizes[smallest], rounds, distances[smallest]))
                if smallest == 0 or distances[-1] > previous * (1 - 1e-3):  # It has settled.
                    break
                previous = distances[-1]
            nearest.append(Candidate(shares, self_weight, self.sizes[-1], MOST_ROUNDS, distances[-1]))
        return front(reaching, target) or [min(nearest, key=lambda one: one.distance)]

    def on_links(self, links: NDArray[np.bool_], rows: Array, target: float) -> list[Candidate]:
        """Returns the candidates on a graph, with shares by rows, and with shares that are tuned for fewer rounds."""
        found = self.candidates(shares_of(links, rows), target)
        fastest = found[0]
        if links.sum(axis=1).max() < 2:
            return found
        for rounds in {min(max(fastest.rounds - fewer, 1), 8) for fewer in (0, 1)}:
            shares = tuned_shares(self.mixing, fastest, rounds, self.variance(fastest.shares))
            found += self.candidates(shares, target)
        return found


def front(candidates: Sequence[Candidate], target: float) -> list[Candidate]:
    """Returns the candidates that send fewer rows in a round than all faster ones, the fastest first.

    On any network, the best time and the fewest bytes are among them. Within the `MARGIN`, the highest self-weight is
    taken, because it amplifies the error of a real model least.
    """

    def order(one: Candidate) -> tuple[float, ...]:
        return one.rounds, one.rows_per_round, max(one.distance, MARGIN * target), -one.self_weight

    best: list[Candidate] = []
    for one in sorted(candidates, key=order):
        if not best or one.rows_per_round < best[-1].rows_per_round:
            best.append(one)
    return best
