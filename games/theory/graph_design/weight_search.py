"""Local search for the mixing matrix with the least predicted error, with an optional limit on incoming edges."""

from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.optimize import Bounds, minimize

from ....topology._support.values.shares import row_shares
from ...families.base import Array
from .error_model import ErrorModel, GameErrors

type Edges = NDArray[np.bool_]
"""A mask of edges, `[N, N]`. Entry (i, j) is True if player i may receive from player j. The diagonal is False."""

LEAST_SELF_WEIGHT = 0.01
"""The lower bound on a self-weight α_ii. It keeps the equilibrium unique and the spectral radius ρ(W) at most 0.99."""

_NEGLIGIBLE = 1e-5
"""The weight below which an edge is removed, because every edge costs one message per round."""

_ROUGH, _FINE = 100, 1000
"""Two limits on L-BFGS-B iterations. The first applies while edges are selected, the second in the final weight fit."""

_EXCHANGES, _SWAPS = 5, 30
"""The maximum numbers of attempts to improve a pruned graph by replacing edges.

`_EXCHANGES` limits the attempts that replace edges of all players at once. `_SWAPS` limits the attempts that replace
one edge of a single player.
"""


def best_weights(errors: GameErrors, given: Array, limit: int | None) -> Array:
    """Returns a mixing matrix, `[N, N]`, that locally minimises the sum of the players' predicted errors.

    The matrix uses only edges of the mixing matrix `given`.

    The search is started twice, from the `given` matrix and from the identity (training alone), and continues with the
    better result. If `limit` restricts the number of incoming edges, the weakest edges are pruned in steps. Remaining
    edges are then exchanged for the most promising unused edges where this lowers the error.
    """
    alone, first, candidates = np.eye(len(given)), _anchored(given), _used(given)

    def total(alpha: Array) -> float:
        return float(errors.at(alpha).errors(alpha).sum())

    def descend(alpha: Array, edges: Edges, iterations: int = _ROUGH) -> Array:
        return _descend(errors.at(alpha), alpha, edges, iterations)

    def promise(alpha: Array) -> Array:
        """Returns the rate at which the error falls if weight is moved to each unused candidate edge, `[N, N]`."""
        gradient = errors.at(alpha).errors_and_gradient(alpha)[1]
        return np.where(candidates & ~_used(alpha), (gradient * alpha).sum(axis=1, keepdims=True) - gradient, 0.0)

    def pruned(alpha: Array, most: int) -> Array:
        while (excess := int(_used(alpha).sum(axis=1).max()) - most) > 0:
            edges = _strongest(np.where(_used(alpha), alpha, 0.0), most + excess // 2)
            alpha = descend(_restricted(alpha, edges), edges)
        return alpha

    best = min((descend(start, candidates) for start in (first, alone)), key=total)
    if limit is not None and candidates.sum(axis=1).max() > limit:
        best = pruned(best, limit)
        for _ in range(_EXCHANGES):
            exchanged = pruned(descend(best, _used(best) | _strongest(promise(best), 1)), limit)
            if total(exchanged) >= total(best):
                break
            best = exchanged
        # A new edge may help only once the edge that it replaces is removed, which the exchanges above do not try.
        for player in np.argsort(-promise(best).max(axis=1), kind="stable")[:_SWAPS]:
            scores, edges = promise(best)[player], _used(best)
            if scores.max() > 0 and edges[player].any():
                weakest, new = np.where(edges[player], best[player], np.inf).argmin(), scores.argmax()
                swapped = best.copy()
                swapped[player, [weakest, new]] = 0.0, best[player, weakest]
                best = min(best, descend(swapped, _used(swapped), _ROUGH // 4), key=total)
        candidates = _used(best)
    best = descend(best, candidates, _FINE)
    best = _restricted(best, _used(best) & (best >= _NEGLIGIBLE))
    allowed = [first] if limit is None or _used(first).sum(axis=1).max() <= limit else []
    return min([alone, best, *allowed], key=total)


def _descend(model: ErrorModel, alpha: Array, edges: Edges, iterations: int) -> Array:
    """Minimises the sum of the errors over the weights of `edges` and the self-weights, starting from `alpha`.

    Each row of the mixing matrix is parametrised as x / Σ x with x ≥ 0, so that bounds are the only constraints and
    weights can become 0.
    """
    identity = np.eye(len(alpha))
    free = edges | (identity > 0)
    unit = max(float(model.errors(alpha).mean()), np.finfo(float).tiny)

    def shares_of(x: Array) -> tuple[Array, Array]:
        values = np.finfo(float).eps * identity  # a row of zeros stands for training alone
        values[free] += x
        sums = values.sum(axis=1, keepdims=True)
        return values / sums, sums

    def mixing(shares: Array) -> Array:
        return LEAST_SELF_WEIGHT * identity + (1 - LEAST_SELF_WEIGHT) * shares

    def objective(x: Array) -> tuple[float, Array]:
        shares, sums = shares_of(x)
        errors, gradient = model.errors_and_gradient(mixing(shares))
        gradient = (gradient - (gradient * shares).sum(axis=1, keepdims=True)) * (1 - LEAST_SELF_WEIGHT) / sums
        return float(errors.sum()) / unit, gradient[free] / unit

    start = np.maximum(alpha - LEAST_SELF_WEIGHT * identity, 0.0)[free]
    options: Any = {"maxiter": iterations, "ftol": 1e-13, "gtol": 1e-8}
    result = minimize(objective, start, jac=True, method="L-BFGS-B", bounds=Bounds(0.0, np.inf), options=options)
    return mixing(shares_of(result.x)[0])


def _anchored(alpha: Array) -> Array:
    """Returns the mixing matrix with every self-weight raised to at least the minimum allowed value.

    The other weights in the same row are reduced to make up for the increase.
    """
    own = np.diag(alpha)
    raised = np.maximum(LEAST_SELF_WEIGHT - own, 0.0) / np.maximum(1 - own, LEAST_SELF_WEIGHT)
    return np.asarray((1 - raised)[:, None] * alpha + np.diag(raised))


def _used(alpha: Array) -> Edges:
    return (alpha > 0) & ~np.eye(len(alpha), dtype=bool)


def _strongest(scores: Array, count: int) -> Edges:
    """Returns a mask of the `count` edges with the largest scores in each row. Only positive scores are selected."""
    ranks = np.argsort(np.argsort(-scores, axis=1, kind="stable"), axis=1)
    return np.asarray((ranks < count) & (scores > 0))


def _restricted(alpha: Array, edges: Edges) -> Array:
    """Returns `alpha` with only the given edges and the self-loops, rescaled to row sums of 1."""
    kept = np.where(edges | np.eye(len(alpha), dtype=bool), alpha, 0.0)
    return row_shares(kept)
