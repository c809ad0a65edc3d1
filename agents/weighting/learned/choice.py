"""Peer selection for a player with at most k neighbours: which peers to keep, and which to try next."""

from math import isqrt

import numpy as np
from numpy.typing import NDArray

from ....games.families.base import Array
from .objective import Objective

_SWITCH = 1.1
"""The threshold for switching to a new set of neighbours.

The player switches only if the new set improves the objective by more than this multiple of the current set's
improvement.
"""


def sparse_weights(objective: Objective, least: float, limit: int, present: NDArray[np.int64]) -> Array:
    """Returns weights, `[k + 1]`, that approximately minimise the objective with at most `limit` neighbours.

    The weights are fitted repeatedly. After each fit, the neighbours are ranked by weight, and the lower half is
    removed, except that at least `limit` neighbours are kept. This heuristic need not find the best subset. The
    selected subset replaces the neighbours in `present` only if it is clearly better.

    Arguments:
        objective: the cross-validation error, as a function of the weights of the private rows and of all k candidates.
        least: the lower bound on the self-weight.
        limit: the largest number of neighbours.
        present: the indices, among the sources of `objective`, of the neighbours that the last move used.
    """

    def fit(neighbours: NDArray[np.int64]) -> Array:
        sources, weights = np.r_[0, neighbours], np.zeros(len(objective.variances))
        weights[sources] = objective.restrict(sources).minimise(least)
        return weights

    best = objective.minimise(least)
    if np.count_nonzero(best[1:]) <= limit:
        return best
    while (count := np.count_nonzero(best[1:])) > limit:
        best = fit(1 + np.argsort(-best[1:], kind="stable")[: max(limit, int(count) // 2)])
    unchanged = fit(present)
    return best if objective.improvement(best) > _SWITCH * objective.improvement(unchanged) else unchanged


def peers_to_ask(
    kept: NDArray[np.bool_], asked: NDArray[np.int64], limit: int, move: int, rng: np.random.Generator
) -> NDArray[np.int64]:
    """Returns the positions of at most `limit` candidates from which to request a message.

    A player explores until it has sent a request to each candidate once. It explores again at moves 9, 16, 25, …,
    because the models of its peers change. When it explores, it picks the candidates that it has not asked for the
    longest time. At other moves it first picks the neighbours in `kept`, and uses any remaining requests to explore.

    Arguments:
        kept: a mask of the neighbours that had a positive weight in the last move, `[k]`.
        asked: the move at which each candidate was last sent a request, or −1 if it never was, `[k]`.
        limit: the largest number of requests.
        move: the number of moves that the player has made.
        rng: the random generator that breaks ties.
    """
    explores = (asked < 0).any() or (move >= 9 and isqrt(move) ** 2 == move)
    return np.sort(np.lexsort((rng.random(len(asked)), asked, ~kept | explores))[:limit])
