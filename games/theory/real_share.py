"""How much real data a network needs, and which players should have it."""

from dataclasses import dataclass
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray
from scipy import sparse as sp

from ...topology import attach_alpha, listening_matrix, require_name, self_weights
from ...topology.weights import SCHEMES
from ..families.base import Array
from ..player_spec import GameError
from .noise_floor import lyapunov_series

_MOST_PLAYERS = 1000

_ROUNDING = 1e-15

_TURNS, _LEAK, _ENOUGH = 20, 0.01, 1e-3
"""Turns in which owners are chosen; share of walks that end in each step, so that all end; tolerance of `_walked`."""


@dataclass(frozen=True)
class RealShare:
    """A weight of real data, and the error that it leaves.

    Arguments:
        weight: α_ii, the same for all.
        error: mean square over players of μ_i − μ*, in units of σ²/n, the variance of the mean of one message.
    """

    weight: float
    error: float


def best_real_share(
    G: "nx.Graph[Any]", *, shared: bool = False, rows: float = 1.0, scheme: str = "uniform"
) -> RealShare:
    """The best weight of real data where every move learns from new real rows and from the neighbours' newest messages.

    With P the weights of the neighbours and W = (1 − w) P, errors in rounds settle at the mean of the diagonal of
    C = W C Wᵀ + W Wᵀ + (w²/k) R, where R is 1 1ᵀ if all learn from the same real rows, and else the identity. A player
    alone listens to itself.

    Arguments:
        G: graph of players; α on it is not used.
        shared: whether all learn from the same real rows.
        rows: k, how many real rows there are for each row of a message.
        scheme: how α is shared among neighbours, see `topology.attach_alpha`.

    Raises:
        GameError: more than 1,000 players, or no real rows.

    Source: He, Xu & Cheng, *Recursive learning without collapse*, 2025, for a single model: it is the golden ratio.

    >>> import networkx as nx
    >>> alone, many = best_real_share(nx.empty_graph(1)), best_real_share(nx.complete_graph(9))
    >>> round(alone.weight, 3), round(many.weight, 3)
    (0.618, 0.301)
    """
    from scipy.optimize import minimize_scalar

    require_name("alpha scheme", scheme, SCHEMES)
    if len(G) > _MOST_PLAYERS or not rows > 0:
        raise GameError(f"{len(G)} players with {rows} real rows, expected at most {_MOST_PLAYERS}, and more than 0")
    heard = attach_alpha(G, 0.0, scheme, isolated="alone")
    mixing = listening_matrix(heard) + np.diag(self_weights(heard))
    fresh = np.ones_like(mixing) if shared else np.eye(len(mixing))

    def error(weight: float) -> float:
        w = (1 - weight) * mixing
        covariance = lyapunov_series(w, w @ w.T + weight**2 / rows * fresh, tol=_ROUNDING)
        return float(np.trace(covariance)) / len(w)

    found = minimize_scalar(error, bounds=(1e-6, 1.0), method="bounded", options={"xatol": 1e-7})
    return RealShare(float(found.x), float(found.fun))


def best_owners(listening: Any, count: int, *, weight: float = 0.3) -> NDArray[np.int64]:
    """Which players should have real data, so that a network without any keeps the most variety: `[count]`.

    Two rows of a model are the same once they go back to the same row of a message, and differ for good where one goes
    back to a real row first. So ways to real data should be short. With a way that ends at player j with the
    probability `weight`, the mean length of all ways falls by about v_j (h_j − 1): v_j is how often they visit j, and
    h_j how long they go on from there. The best twentieth is chosen first, then v and h are computed anew.

    Arguments:
        listening: W of the network without real data, `[N, N]`, a sparse array whose rows sum to 1.
        count: how many players.
        weight: α_ii of the players with real data.
    """
    n = listening.shape[0]
    owners = np.zeros(n)
    for turn in range(_TURNS):
        w = sp.csr_array(sp.diags_array((1 - owners) * (1 - _LEAK)) @ listening)
        length, visits = _walked(w, np.ones(n)), _walked(sp.csr_array(w.T), np.full(n, 1 / n))
        gain = np.where(owners > 0, -np.inf, visits * (length - 1))
        owners[np.argsort(-gain, kind="stable")[: count * (turn + 1) // _TURNS - count * turn // _TURNS]] = weight
    return np.flatnonzero(owners)


def _walked(w: Any, first: Array) -> Array:
    """(I − W)⁻¹ b, to a thousandth, which is enough to choose by."""
    found = first
    while True:
        found, before = w @ found + first, found
        if np.abs(found - before).max() <= _ENOUGH * np.abs(found).max():
            return np.asarray(found, np.float64)
