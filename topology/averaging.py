"""Measures of how well a graph averages: the spectral gap and the effective number of neighbours."""

from typing import Any

import networkx as nx
import numpy as np
from scipy import sparse as sp
from scipy.sparse import csgraph
from scipy.sparse import linalg as sla

from .graph import Array, DiGraph, validate
from .matrices import SparseMatrix, mixing_matrix, spectral_radius

_DENSE = 1000
"""The largest number of players for which the spectral gap and `effective_neighbours` use dense matrices."""

_WORK = 2e9
"""The number of multiplications (a few seconds of work) after which an iterative method gives up on a large graph."""

_KRYLOV = 40
"""The number of Krylov basis vectors that the eigenvalue solver ARPACK keeps."""

_UNANCHORED = 1 - 1e-6
"""The spectral radius at or above which the series in `effective_neighbours` are treated as divergent.

The threshold is slightly below 1, because the `fleet` engine stores its weights in single precision.
"""


def spectral_gap(network: DiGraph | SparseMatrix) -> float | None:
    """Returns 1 − |λ₂|, where |λ₂| is the second largest modulus among the eigenvalues of the mixing matrix A.

    A includes the self-weights and need not be symmetric. The gap is the rate at which repeated averaging with A leads
    to consensus, and it is 0 if two groups of players receive nothing from outside. The convergence rate of the game is
    a different quantity; see `spectral_radius`.

    Arguments:
        network: a graph with α, or its sparse `mixing_matrix`.

    Returns:
        The gap, which is 1 for a single player. Beyond 1,000 players it is None if ARPACK does not converge within a
        fixed amount of work, as for long rings.

    Raises:
        GraphError: see `validate`. Players that no real data reaches are accepted.

    >>> from nashgossip.topology import attach_alpha, generate_graph
    >>> round(spectral_gap(attach_alpha(generate_graph("ring", n=6), 1 / 3)), 3)
    0.333
    """
    A = _mixing(network)
    n = A.shape[0]
    if _closed_groups(A) > 1:
        return 0.0
    # A maps constant vectors to themselves, so subtracting the mean turns only the eigenvalue 1 into 0.
    if n <= _DENSE:
        dense = A.toarray()
        values = np.linalg.eigvals(dense - dense.mean(axis=0))
    else:
        restarts = int(_WORK / (_KRYLOV * (A.nnz + _KRYLOV * n)))
        if not restarts:
            return None

        def centred(x: Array) -> Array:
            image = np.asarray(A @ x, np.float64)
            return image - float(image.mean())

        operator: Any = sla.LinearOperator(A.shape, matvec=centred, dtype=np.float64)
        start = np.random.default_rng(0).standard_normal(n)
        try:
            values = sla.eigs(operator, 4, ncv=_KRYLOV, v0=start, maxiter=restarts, tol=1e-8)[0]
        except sla.ArpackError:
            return None
    gap = 1 - float(np.abs(values).max())
    return gap if gap > 1e-12 else 0.0


def effective_neighbours(network: DiGraph | SparseMatrix) -> float | None:
    """Returns the factor by which averaging over the graph lowers the variance of message noise.

    The factor is Σ_t ‖Wᵗ1‖² / Σ_t ‖Wᵗ‖²_F over t ≥ 1, where W is the mixing matrix with its diagonal set to 0. The
    numerator is the stationary variance if all messages had the same noise. The denominator is the stationary variance
    with independent noise. The factor is 1 on a directed cycle, and at most the number of players N on any graph. If
    all self-weights equal a, the factor is the effective number of neighbours n(γ) of Vogels et al., for the gossip
    matrix W / (1 − a) and γ = (1 − a)².

    Arguments:
        network: a graph with α, or its sparse `mixing_matrix`.

    Returns:
        The effective number of neighbours. It is 1 if all players train alone, and None if some player is not reached
        by any real data. For more than 1,000 players, the denominator is estimated from random vectors with a fixed
        seed. The result is then also None if the series does not converge within a fixed amount of work.

    Raises:
        GraphError: see `validate`. Players that no real data reaches are accepted.

    Source: Vogels, Hendrikx & Jaggi, *Beyond spectral gap*, 2022.

    >>> from nashgossip.topology import attach_alpha, generate_graph
    >>> round(effective_neighbours(attach_alpha(generate_graph("ring", n=100), 0.3)), 2)
    2.4
    """
    A = _mixing(network)
    W = (A - sp.diags_array(A.diagonal())).tocsr()
    if not W.count_nonzero():
        return 1.0
    if W.shape[0] > _DENSE:
        return _by_probes(W)
    return _by_doubling(W.toarray()) if spectral_radius(W) < _UNANCHORED else None


def _by_doubling(W: Array) -> float:
    """Computes `effective_neighbours` exactly, as Σ_t ‖Wᵗ1‖² / Σ_t ‖Wᵗ‖²_F over t ≥ 1.

    W holds the weights between players. Each iteration doubles the number of terms in both sums.
    """
    power, gram = W, W.T @ W  # Σ_t (Wᵗ)ᵀ Wᵗ, whose sum is the numerator and whose trace is the denominator
    while power.sum(axis=1).max() > 1e-7:
        power, gram = power @ power, gram + power.T @ gram @ power
    return float(gram.sum() / np.trace(gram))


def _by_probes(W: SparseMatrix) -> float | None:
    """Estimates `effective_neighbours` with random probe vectors, or returns None if the series converge too slowly.

    W holds the weights between the N players. The term ‖Wᵗ‖²_F is estimated as ‖Wᵗ1‖² / N plus the mean of ‖Wᵗz‖² over
    centred vectors z of random signs.
    """
    n = W.shape[0]
    probes = int(np.clip(2_000_000 // n, 2, 128))
    signs = np.random.default_rng(0).choice([-1.0, 1.0], (n, probes))
    vectors = np.hstack([np.ones((n, 1)), signs - signs.mean(axis=0)])
    sums = np.zeros(probes + 1)
    for _ in range(int(_WORK / ((probes + 1) * (W.nnz + n)))):
        vectors = W @ vectors
        terms = np.einsum("ik,ik->k", vectors, vectors)
        sums += terms
        if terms[0] <= 1e-5 * sums[0]:
            return float(sums[0] / (sums[0] / n + sums[1:].mean()))
    return None


def _mixing(network: DiGraph | SparseMatrix) -> SparseMatrix:
    if not isinstance(network, nx.Graph):
        return network.tocsr().astype(np.float64)
    validate(network, anchored=False)
    return mixing_matrix(network, sparse=True)


def _closed_groups(A: SparseMatrix) -> int:
    """Returns the number of strongly connected groups of players that receive nothing from outside."""
    count, group = csgraph.connected_components((A > 0).astype(np.float64), connection="strong")
    listeners, senders = (group[ends] for ends in A.nonzero())
    return int(count - len(np.unique(listeners[listeners != senders])))
