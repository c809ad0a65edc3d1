"""The matrices of a graph of players.

The mixing matrix A holds the weights α. D is its diagonal part, and W is its off-diagonal part. The module also
computes the influence matrix B = (I − W)⁻¹D and the spectral radius ρ(W).
"""

from collections.abc import Callable, Hashable, Iterable
from functools import partial
from typing import Any, Literal, overload

import networkx as nx
import numpy as np
from numpy.typing import ArrayLike, NDArray
from scipy import sparse as sp
from scipy.sparse import csgraph
from scipy.sparse import linalg as sla

from ._support.values.blocks import blocks_of
from ._support.values.mappings import by_key
from .graph import Array, DiGraph, EdgeArrays, GraphError, edge_arrays, positions, valid_edges, validate

type SparseMatrix = sp.csr_array[np.float64, tuple[int, int]]

_ACCURACY = 1e-11
"""The target accuracy of iterative linear solvers and of the spectral radius."""

_ALWAYS_DENSE, _DENSE = 300, 1000
"""The numbers of players up to which a linear system is solved with a dense matrix: always, and if that is faster."""

_SPARSE_COST = 3000
"""The approximate cost of an iterative solution per edge and right-hand side, where a dense one costs N³."""

_FEW_STEPS = 40.0
"""The threshold up to which `solve_listening` uses fixed-point iteration instead of BiCGSTAB.

The threshold applies to the expected length, in steps, of the graph's absorbing random walk.
"""

_COLUMNS = 128
"""The number of right-hand sides for which the fixed-point iteration solves a linear system at a time."""

_DENSE_SPECTRUM = 400
"""If the power method is slow, LAPACK computes the spectral radius of matrix blocks up to this size."""

_SWEEPS = 1000
"""The maximum number of iterations when computing the spectral radius."""

_WHOLE = 5000
"""The largest number of players for which the full influence matrix B is computed."""

_ROWS = 512
"""The number of rows of the influence matrix, or of pairwise distances, that are kept in memory at a time."""


# --- A, W and D -------------------------------------------------------------------------------------------------------


@overload
def mixing_matrix(G: DiGraph, *, sparse: Literal[False] = False) -> Array: ...


@overload
def mixing_matrix(G: DiGraph, *, sparse: Literal[True]) -> SparseMatrix: ...


def mixing_matrix(G: DiGraph, *, sparse: bool = False) -> Array | SparseMatrix:
    """Returns the mixing matrix A with A_ij = α_ij. Row i is the receiver, and column j is the sender.

    Arguments:
        G: directed graph; edge (j, i) with attribute `alpha` means that i learns from j.
        sparse: whether to return a `scipy.sparse.csr_array`, for large networks.

    Returns:
        The matrix A, `[N, N]`, with rows and columns in the order of `list(G)`.

    Raises:
        GraphError, AlphaError: as for `edge_arrays`. Row sums are not checked here, see `validate`.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> mixing_matrix(attach_alpha(nx.path_graph(2), 0.25))
    array([[0.25, 0.75],
           [0.75, 0.25]])
    """
    A = _csr(edge_arrays(G))
    return A if sparse else A.toarray()


@overload
def listening_matrix(G: DiGraph, *, sparse: Literal[False] = False) -> Array: ...


@overload
def listening_matrix(G: DiGraph, *, sparse: Literal[True]) -> SparseMatrix: ...


def listening_matrix(G: DiGraph, *, sparse: bool = False) -> Array | SparseMatrix:
    """Returns the matrix W of the weights that players give to each other.

    W = A − D, where A is the mixing matrix and D is its diagonal of self-weights. The arguments, the result's shape and
    the errors are as for `mixing_matrix`.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> listening_matrix(attach_alpha(nx.path_graph(2), 0.25))
    array([[0.  , 0.75],
           [0.75, 0.  ]])
    """
    W = _sparse_listening(edge_arrays(G))
    return W if sparse else W.toarray()


def self_weights(G: DiGraph) -> Array:
    """Returns the self-weight α_ii of each player, `[N]`, in the order of `list(G)`.

    The self-weights form the diagonal matrix D. A player without a self-loop has the self-weight 0.

    Raises:
        GraphError, AlphaError: as for `edge_arrays`.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> self_weights(attach_alpha(nx.path_graph(3), {0: 0.5, 1: 0.0, 2: 1.0})).tolist()
    [0.5, 0.0, 1.0]
    """
    return edge_arrays(G).self_weights


def _sparse_listening(edges: EdgeArrays) -> SparseMatrix:
    """Returns the off-diagonal weights W as a `csr_array`, `[N, N]`, without stored zeros."""
    kept = (edges.listener != edges.speaker) & (edges.alpha > 0)
    return _csr(EdgeArrays(edges.listener[kept], edges.speaker[kept], edges.alpha[kept], edges.n_players))


def _csr(edges: EdgeArrays) -> SparseMatrix:
    shape = (edges.n_players, edges.n_players)
    return sp.coo_array((edges.alpha, (edges.listener, edges.speaker)), shape=shape).tocsr()


# --- influence of each player's data ----------------------------------------------------------------------------------


def influence(
    G: DiGraph, *, listeners: Iterable[Hashable] | None = None, sources: Iterable[Hashable] | None = None
) -> Array:
    """Returns the influence matrix B = (I − W)⁻¹ D. B_ij is the weight of j's data in the equilibrium model of i.

    W holds the weights α_ij that each player i gives to the other players j, and the diagonal matrix D holds the
    self-weights α_ii. B is non-negative, and its rows sum to 1. It has three interpretations:

    - A random walk moves from i to j with probability α_ij and stops at i with probability α_ii. B_ij is the
      probability that a walk from i stops at j.
    - If all α_ii = a, row i is the personalised PageRank of i with damping 1 − a.
    - B maps the initial to the final opinions in the Friedkin-Johnsen model with stubbornness α_ii.

    Arguments:
        G: graph of players that `validate` accepts.
        listeners: the players whose rows are returned, all by default.
        sources: the players whose columns are returned, all by default. For a large network, one row or column costs
            about as much as building the mixing matrix.

    Returns:
        The matrix B, `[N, N]`, in the order of `list(G)`. If rows or columns were requested, only these are returned,
        in the requested order.

    Raises:
        GraphError: G fails `validate`, a requested player is not in G, or the full matrix is requested for N > 5000.

    Source: Friedkin & Johnsen, *Social influence and opinions*, 1990; Page et al., *The PageRank citation
    ranking*, 1999.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> influence(attach_alpha(nx.path_graph(2), self_weight=0.5)).round(3)
    array([[0.667, 0.333],
           [0.333, 0.667]])
    """
    edges = valid_edges(G)
    W, d = _sparse_listening(edges), edges.self_weights
    n = edges.n_players
    if listeners is None and sources is None and n > _WHOLE:
        raise GraphError(
            f"the influence matrix of {n} players takes {8 * n * n / 1e9:.1f} GB, expected at most {_WHOLE} "
            "players; pass listeners= or sources=, or use topology.blend"
        )
    rows = positions(G, G if listeners is None else listeners)
    columns = positions(G, G if sources is None else sources)
    if len(rows) < len(columns):
        return (solve_listening(W, _unit(n, rows), transpose=True).T * d)[:, columns]
    return solve_listening(W, _unit(n, columns) * d[columns])[rows]


def blend(G: DiGraph, values: ArrayLike) -> Array:
    """Returns, for each player, a weighted average of all players' values. The weights are the equilibrium influences.

    The result is B · values, where B = (I − W)⁻¹ D is the `influence` matrix. W holds the weights between players, and
    the diagonal matrix D holds their self-weights. B itself is never formed.

    If the values are the mean parameters μ̂ of the players' private data, the result is the equilibrium μ* = B μ̂. If
    the values are private class histograms, the result is the class histograms that sufficiently expressive models
    generate at equilibrium.

    Arguments:
        G: graph of players that `validate` accepts.
        values: `[N]` or `[N, d]`, a finite value or vector for each player, in the order of `list(G)`.

    Returns:
        An array with the shape of `values`.

    Raises:
        GraphError: G fails `validate`, or `values` is not finite or does not have one row per player.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> blend(attach_alpha(nx.path_graph(2), self_weight=0.5), [0.0, 3.0]).round(3)
    array([1., 2.])
    """
    edges = valid_edges(G)
    given = np.asarray(values, dtype=float)
    finite = np.isfinite(given).all()
    if given.ndim not in (1, 2) or given.shape[0] != edges.n_players or not finite:
        raise GraphError(
            f"values have shape {given.shape}{'' if finite else ' and are not all finite'}, expected finite "
            f"[{edges.n_players}] or [{edges.n_players}, d], one row per player in the order of list(G)"
        )
    table = given.reshape(edges.n_players, -1)
    return solve_listening(_sparse_listening(edges), table * edges.self_weights[:, None]).reshape(given.shape)


def _unit(n: int, where: NDArray[np.intp]) -> Array:
    """Returns the columns `where` of the identity matrix, `[n, len(where)]`."""
    unit = np.zeros((n, len(where)))
    unit[where, np.arange(len(where))] = 1.0
    return unit


def effective_sources(B: DiGraph | ArrayLike) -> Array:
    """Returns the effective number of players whose data is in each model: exp(−Σ_j B_ij log B_ij).

    B_ij is the weight of player j's data in the equilibrium model of player i; see `influence`. The number is 1 if a
    player's model depends on one data set, and N if the model mixes all data sets evenly.

    Arguments:
        B: rows of an influence matrix, `[k, N]`, or the graph of players. For a graph, at most 512 rows of B are kept
            in memory at a time.

    Returns:
        The effective number for each row, `[k]`. For a graph, the shape is `[N]`, in the order of `list(G)`.

    Raises:
        GraphError: the graph fails `validate`, or the rows are not distributions over players.

    Source: Hill, *Diversity and evenness: a unifying notation and its consequences*, 1973 (order 1).

    >>> effective_sources([[0.5, 0.5], [1.0, 0.0]]).round(12)
    array([2., 1.])
    """
    if isinstance(B, nx.Graph):
        validate(B)
        return np.concatenate([_exp_entropy(influence(B, listeners=block)) for block in blocks_of(list(B), _ROWS)])
    rows = np.asarray(B, dtype=float)
    if rows.ndim != 2 or not ((rows >= 0).all() and np.allclose(rows.sum(axis=1), 1, rtol=0, atol=1e-6)):
        raise GraphError(
            f"expected rows of an influence matrix, [k, N], each >= 0 with sum 1, got shape {rows.shape}; "
            "pass topology.influence(G)"
        )
    return _exp_entropy(rows)


def _exp_entropy(rows: Array) -> Array:
    logs = np.log(rows, out=np.zeros_like(rows), where=rows > 0)
    result: Array = np.exp(-(rows * logs).sum(axis=1))
    return result


def homogenisation(G: DiGraph, means: ArrayLike) -> float:
    """Returns the mean Euclidean distance between the equilibrium mean parameters of two players.

    The average is taken over all pairs of the N players: Σ_{i<k} ‖μ*_i − μ*_k‖ / (N (N − 1) / 2). Here μ* = B μ̂ is the
    equilibrium, B is the `influence` matrix, and μ̂ holds the mean parameters of the private data. The result is 0 for
    identical models or a single player. Compare it with the same distance between the private means μ̂. For d
    parameters per player, the function takes O(N² d) time and O(N) memory.

    Arguments:
        G: graph of players that `validate` accepts.
        means: `[N]` or `[N, d]`, private mean parameters μ̂ in the order of `list(G)`.

    Returns:
        The mean distance, in the unit of `means`.

    Raises:
        GraphError: as for `blend`.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> round(homogenisation(attach_alpha(nx.path_graph(2), self_weight=0.5), [0.0, 3.0]), 12)
    1.0
    """
    from scipy.spatial.distance import cdist  # The import is slow, and most runs do not need it.

    points = blend(G, means).reshape(len(G), -1)
    total = sum(cdist(block, points).sum() for block in blocks_of(points, _ROWS))
    return float(total / max(len(G) * (len(G) - 1), 1))


# --- solving (I − W) X = R --------------------------------------------------------------------------------------------


def solve_listening(W: SparseMatrix, rhs: Array, *, transpose: bool = False) -> Array:
    """Solves (I − W) X = R, or (I − Wᵀ) X = R, for W ≥ 0 with row sums ≤ 1 and ρ(W) < 1.

    Small systems are solved with dense matrices. For large ones, let h = (I − W)⁻¹ 1, so that h_i is the expected
    length of the absorbing random walk from i. Then ‖(I − W)⁻¹‖_∞ = max h, which turns a residual into an error bound.
    In each column, the error must be at most 1e-11 times the largest entry of that column of R. For the transposed
    system, the sum of the column replaces its largest entry. The solver iterates X ← WX + R if walks are short, and
    uses BiCGSTAB if they are long. If the error bound is not met, the solver uses sparse LU, which is slow on random
    graphs.

    Arguments:
        W: `[N, N]`, the sparse matrix of the weights between players.
        rhs: `[N, k]`, the right-hand side R.
        transpose: whether to solve with Wᵀ.

    Returns:
        X, `[N, k]`. It is non-negative if R is.

    Source: Saad, *Iterative Methods for Sparse Linear Systems*, 2003; Kemeny & Snell, *Finite Markov Chains*,
        1960.
    """
    X = _solution(W, rhs, transpose)
    return np.maximum(X, 0.0) if (rhs >= 0).all() else X  # Negative entries are then rounding errors.


def _solution(W: SparseMatrix, rhs: Array, transpose: bool) -> Array:
    n = W.shape[0]
    M = W.T.tocsr() if transpose else W
    if n <= _ALWAYS_DENSE or (n <= _DENSE and _SPARSE_COST * W.nnz * rhs.shape[1] > n**3):
        return np.asarray(np.linalg.solve(np.eye(n) - M.toarray(), rhs), np.float64)

    norm: Callable[[Array], Any] = partial(np.linalg.norm, ord=1 if transpose else np.inf, axis=0)
    if (steps := _longest_walk(W)) is not None:
        target = _ACCURACY * norm(rhs) / steps
        X = np.empty_like(rhs)
        if steps <= _FEW_STEPS:
            for k in range(0, rhs.shape[1], _COLUMNS):
                part = slice(k, k + _COLUMNS)
                X[:, part] = _iterated(M, rhs[:, part], int(40 * steps), target[part], norm)
        else:
            for k in range(rhs.shape[1]):
                X[:, k] = _krylov(M, rhs[:, k])
        if (norm(rhs + M @ X - X) <= target).all():
            return X
    solved: Array = sla.splu((sp.eye_array(n) - M).tocsc()).solve(rhs)
    return solved


def _longest_walk(W: SparseMatrix) -> float | None:
    """Returns an upper bound on the expected length of a random walk on W, from any starting player.

    A walk moves from i to j with probability W_ij, and otherwise stops. The expected lengths are (I − W)⁻¹ 1. The
    result is None if no bound is found.

    The bound uses an approximation h ≥ 0 of these lengths. If (I − W) h ≥ 1/2, then (I − W)⁻¹ 1 ≤ 2h, whatever the
    error in h.
    """
    one = np.ones(W.shape[0])
    largest = float(np.asarray(W @ one).max())
    if largest < 1 - 1 / _FEW_STEPS:
        return 1 / (1 - largest)
    h = _krylov(W, one)
    least = float((h - W @ h).min())
    return float(h.max()) / least if least >= 0.5 and (h >= 0).all() else None


def _iterated(M: SparseMatrix, R: Array, sweeps: int, target: Array, norm: Callable[[Array], Any]) -> Array:
    X = R
    for _ in range(sweeps):
        X, previous = M @ X + R, X
        if (norm(X - previous) <= target).all():
            break
    return X


def _krylov(M: SparseMatrix, r: Array) -> Array:
    """Solves (I − M) x = r by BiCGSTAB with iterative refinement. Each pass has a relative tolerance of 1e-8."""
    operator = sp.eye_array(M.shape[0], format="csr") - M
    x = np.zeros_like(r)
    for _ in range(4):
        residual = r - operator @ x
        if np.abs(residual).max() <= 1e-16 * np.abs(r).max():
            break
        step, _ = sla.bicgstab(operator, residual, rtol=1e-8, atol=0.0, maxiter=1000)
        if not np.isfinite(step).all():
            break
        x = x + step
    return x


# --- the slowest mode: ρ(W) and its eigenvector -----------------------------------------------------------------------


def spectral_radius(network: DiGraph | SparseMatrix) -> float:
    """Returns ρ(W), the largest modulus of an eigenvalue of the matrix W of weights between players.

    W is the mixing matrix with its diagonal set to 0. ρ(W) lies between the smallest and the largest row sum of W. If
    all self-weights equal a, it is therefore 1 − a on any graph. In general, ρ(W) is the largest spectral radius among
    the strongly connected blocks of W, and 0 for an acyclic graph.

    For each block, the power method runs on W + I/2, so that it also converges for periodic blocks. It stops when the
    Collatz-Wielandt bounds min_i (Wx)_i/x_i ≤ ρ ≤ max_i (Wx)_i/x_i meet. If convergence is slow, a small block is
    passed to LAPACK, and a large block to Noda's inverse iteration.

    Arguments:
        network: a directed graph with `alpha`, or the sparse non-negative matrix W, `[N, N]`. Rows need not sum to 1.

    Returns:
        ρ(W) ≥ 0, accurate to 1e-8. It is below 1 for a graph that `validate` accepts.

    Raises:
        GraphError, AlphaError: as for `edge_arrays`.

    Source: Horn & Johnson, *Matrix Analysis*, 2013, ch. 8; Noda, *Note on the computation of the maximal
    eigenvalue of a non-negative irreducible matrix*, 1971.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> round(spectral_radius(attach_alpha(nx.star_graph(5), self_weight=0.3)), 12)
    0.7
    """
    W = network if sp.issparse(network) else _sparse_listening(edge_arrays(network))
    low, high = _bounds(W, np.ones(W.shape[0]))
    if high - low <= 1e-14:
        return float(high)
    _, label = csgraph.connected_components(W, connection="strong")
    blocks = by_key(zip(label.tolist(), range(len(label)), strict=True)).values()
    radii = [_block_radius(W[block][:, block]) for block in map(np.array, blocks) if len(block) > 1]
    # A player in no cycle is a block of its own. Its entry is 0 in a graph, but not with damped steps or an echo.
    return float(max([W.diagonal().max(), *radii]))


def dense_radius(matrix: Array) -> float:
    """Returns the largest modulus of an eigenvalue of any dense square matrix."""
    return float(np.abs(np.linalg.eigvals(matrix)).max())


def _block_radius(W: SparseMatrix) -> float:
    x = np.ones(W.shape[0])
    for _ in range(_SWEEPS):
        low, high = _bounds(W, x)
        if high - low <= _ACCURACY:
            return (low + high) / 2
        x = W @ x + x / 2
        x /= x.max()
        if x.min() < 1e-200:
            break
    if W.shape[0] <= _DENSE_SPECTRUM:
        return dense_radius(W.toarray())
    return _noda(W, x)


def _noda(W: SparseMatrix, x: Array) -> float:
    """Approximates the spectral radius ρ of an irreducible matrix W from above, by Noda's iteration.

    The iteration converges quadratically.

    Each step sets t ← max_i (Wx)_i/x_i and x ← (tI − W)⁻¹ x. The entries of x are bounded below so that they do not
    underflow along a long chain. This is valid because any x > 0 gives a bound on ρ.
    """
    identity = sp.eye_array(W.shape[0], format="csr")
    upper = min(_bounds(W, np.maximum(x, 1e-100))[1], float(W.sum(axis=1).max()))
    for _ in range(_SWEEPS):
        x = np.maximum(x / x.max(), 1e-100)
        try:
            x = sla.splu((upper * identity - W).tocsc()).solve(x)
        except RuntimeError:
            break
        if not (np.isfinite(x).all() and (x > 0).all()):
            break
        tighter = _bounds(W, x)[1]
        if upper - tighter <= 1e-13:
            return min(upper, tighter)
        upper = tighter
    return upper


def _bounds(W: SparseMatrix, x: Array) -> tuple[float, float]:
    """Returns the lower and upper Collatz-Wielandt bounds on ρ(W) for a vector x > 0."""
    ratios = np.asarray(W @ x) / x
    return float(ratios.min()), float(ratios.max())


@overload
def left_eigenvector(W: Array, rho: float) -> Array: ...


@overload
def left_eigenvector(W: SparseMatrix, rho: float) -> Array | None: ...


def left_eigenvector(W: Array | SparseMatrix, rho: float) -> Array | None:
    """Returns the left eigenvector of W for its spectral radius ρ: the unit vector v ≥ 0 with vᵀW = ρvᵀ.

    If W holds the weights between players, v weights the players in the error component that decays most slowly.

    For a dense W, the vector is computed by inverse iteration. For a sparse W, it is computed by the power method on Wᵀ
    + I/2, to a relative error of 1e-7. Both methods start from a constant vector.

    Arguments:
        W: `[N, N]`, a non-negative matrix.
        rho: the spectral radius of W.

    Returns:
        The vector v, `[N]`, or None if the power method converges too slowly.

    >>> left_eigenvector(np.array([[0.0, 1.0], [0.25, 0.0]]), 0.5).round(3)
    array([0.447, 0.894])
    """
    v = np.full(W.shape[0], W.shape[0] ** -0.5)
    if isinstance(W, np.ndarray):
        nearly_singular = (rho + 1e-9) * np.eye(len(W)) - W.T
        for _ in range(3):
            v = np.linalg.solve(nearly_singular, v)
            v /= v.sum()
        v /= np.linalg.norm(v)
        return v
    transposed = W.T.tocsr().astype(np.float64)
    for _ in range(_SWEEPS // 2):
        image = np.asarray(transposed @ v)
        if np.linalg.norm(image - rho * v) <= 1e-7 * max(rho, 1e-300):
            return v
        v = image + v / 2
        v /= np.linalg.norm(v)
    return None
