"""The predicted speed at which players without local training reach consensus."""

import math
from typing import NamedTuple

import networkx as nx
import numpy as np
from scipy import sparse

from ....games import Game
from ....games.exchange.dpsgd import DPSGD
from ....games.exchange.pairwise import PairwiseAveraging
from ....games.theory.schedule import Schedule
from ....topology import spectral_gap
from .costs import has_hostile


class Factor(NamedTuple):
    """The factor by which the square root of the consensus distance shrinks per unit of time, or an upper bound."""

    value: float
    is_bound: bool = False


def predicted_factor(game: Game, schedule: Schedule) -> Factor | None:
    """Predicts the factor of a game on a fixed graph without local training.

    The result is None except for D-PSGD in rounds and pairwise averaging on Poisson clocks whose moves read at their
    end, so that an exchange is atomic. It is also None with delay or loss, and if messages are rounded or falsified.
    """
    exchange = game.exchange
    if exchange is None or exchange.bits is not None or exchange.fine_tune:
        return None
    if not schedule.prompt or has_hostile(game):
        return None
    method = exchange.loaded
    if isinstance(method, DPSGD) and method.aggregation == "mean" and schedule.clock == "rounds":
        return _of_matrix(game)
    if isinstance(method, PairwiseAveraging) and schedule.clock == "poisson" and schedule.read_at == "end":
        return _of_random_pairs(game)
    return None


def _of_matrix(game: Game) -> Factor | None:
    """Returns |λ₂|, the second largest modulus among the eigenvalues of the mixing matrix A.

    It is the factor of x(t + 1) = A x(t) in the long run, even if A is not doubly stochastic.
    """
    gap = spectral_gap(game.graph)
    return None if gap is None else Factor(1 - gap)


def _of_random_pairs(game: Game) -> Factor | None:
    """Returns exp(−n (1 − λ₂) / 2), with the second largest eigenvalue λ₂ of the expected matrix of one exchange.

    That matrix is I − L / 2n, where L is the Laplacian of P + Pᵀ, and P_ij is the probability that player i chooses
    player j. An exchange multiplies the expected squared distance by at most λ₂, and by exactly λ₂ on a complete graph.
    The number of exchanges per unit of time has a Poisson distribution with the mean n.

    Source: Boyd, Ghosh, Prabhakar & Shah, *Randomized Gossip Algorithms*, 2006.
    """
    n = len(game.players)
    weights = nx.to_scipy_sparse_array(game.graph, game.players, weight="alpha")
    edges = (weights - sparse.diags_array(weights.diagonal()) > 0).astype(np.float64)
    has_one_way_edges = (edges - edges.T).count_nonzero() > 0
    if has_one_way_edges or any(spec.gossip.fan_out not in (None, 1) for spec in game.specs.values()):
        return None
    choices = sparse.diags_array(1 / np.maximum(edges.sum(axis=1), 1)) @ edges
    pairs = choices + choices.T
    gap = spectral_gap(sparse.csr_array(sparse.diags_array(1 - pairs.sum(axis=1) / (2 * n)) + pairs / (2 * n)))
    if gap is None:
        return None
    return Factor(math.exp(-n * gap / 2), is_bound=bool(edges.count_nonzero() < n * (n - 1)))
