"""The schemes that assign the aggregation weights α to the edges of a graph. This module does not import SciPy."""

import math
from collections.abc import Callable, Hashable, Iterable, Mapping
from typing import Any, Literal

import networkx as nx

from ._support.names import named, require_name
from ._support.values.scalars import plain_number
from .graph import (
    NEGLIGIBLE,
    AlphaError,
    AnyGraph,
    DiGraph,
    SchemeError,
    are_floats,
    edge_arrays,
    in_double_precision,
    is_nonnegative,
    isolated_error,
    isolated_players,
    name_some,
    require_directed,
    require_row_sums,
    require_simple,
)

type _Edge = tuple[Any, Any]
"""An edge (j, i), along which player i learns from player j."""

type _Weights = Mapping[_Edge, float]
type Scheme = Callable[[DiGraph], _Weights]
"""A function that takes a graph without self-loops, and returns a weight ≥ 0 for each edge. See `attach_alpha`."""


def attach_alpha(
    G: AnyGraph,
    self_weight: float | Mapping[Any, float] = 0.3,
    scheme: str | Scheme = "uniform",
    *,
    sizes: Mapping[Any, float] | None = None,
    alpha: Mapping[Any, float] | None = None,
    isolated: Literal["refuse", "alone"] = "refuse",
) -> DiGraph:
    """Returns a directed copy of G with aggregation weights `alpha` on all edges and on a self-loop of each player.

    Let a_i be the self-weight of player i and N(i) its senders (in-neighbours). The schemes are:

    - "uniform": α_ij = (1 − a_i) / |N(i)|
    - "degree": α_ij = (1 − a_i) d_j / Σ_{k∈N(i)} d_k, where d_j is the out-degree of j
    - "size": α_ij = (1 − a_i) n_j / Σ_{k∈N(i)} n_k, where n_j = `sizes[j]`
    - "weight": α_ij = (1 − a_i) w_ij / Σ_{k∈N(i)} w_ik, where w_ij is the attribute `weight` of edge (j, i)
    - "equal": α_ij = (1 − a_i) / (1 + |N(i)|)
    - "metropolis": α_ij = (1 − a_i) / (1 + max(d_i, d_j))
    - "local-degree": α_ij = (1 − a_i) / max(d_i, d_j)
    - "max-degree": α_ij = (1 − a_i) / max_k d_k
    - "explicit": α is taken from `alpha`, or else from the edges of G. `self_weight` is not used. Weights whose sum
      misses 1 by up to 1e-6, as in single precision, are rescaled.

    In the first four schemes, α_ii = a_i exactly. The next four are published mixing matrices with a diagonal of their
    own, to which a_i is added: α_ii = 1 − Σ_{j≠i} α_ij ≥ a_i. **The published weights need `self_weight=0`.** Except
    for "equal", they need an undirected graph, and are doubly stochastic if all a_i are equal.

    A player without senders (a source of a directed graph, or the only player) learns from its own data alone: α_ii = 1
    regardless of `self_weight`.

    A scheme can also be a function that takes the directed graph and returns a weight w_ij ≥ 0 for each edge (j, i).
    Then α_ij = (1 − a_i) w_ij / Σ_k w_ik. The function may also return a weight for (i, i). The resulting α is added to
    the self-weight a_i.

    Only "explicit" reads the self-loops of G, and the other schemes replace them. `attach_alpha` allows a_i = 0 for all
    players, but `validate` rejects the result.

    Arguments:
        G: the graph of players. An undirected edge becomes two directed edges. The directed edge (j, i) means that i
            learns from j.
        self_weight: a_i in [0, 1], as one number for all players or as a mapping from player to number.
        scheme: a name from the list above, a function, or `my_module:function` in a trusted module (see `trust`).
        sizes: the number of data rows of each player, for the scheme "size".
        alpha: a mapping from each edge (j, i) to α_ij, for the scheme "explicit". An omitted α_ii is 0.
        isolated: how to treat a player without neighbours. "refuse" raises an error. With "alone" the player trains
            locally (α_ii = 1), and gets an edge of α = 0 so that `validate` accepts it.

    Returns:
        A new graph with all attributes of G, and with the players in the order of `list(G)`.

    Raises:
        GraphError: G is a multigraph or empty.
        IsolatedPlayerError: the graph has several players, and one of them has no neighbour.
        UnknownNameError: no scheme has this name.
        SchemeError: the scheme lacks a required input, or is given an argument that it does not use.
        AlphaError: a self-weight, size or α is missing or out of range.
        RowSumError: the explicit incoming weights α of a player do not sum to 1.

    Sources: Xiao & Boyd, *Fast linear iterations for distributed averaging*, 2004 (weights from degrees); De Vos et
    al., *Epidemic Learning*, 2023 (equal weights).

    >>> G = attach_alpha(nx.path_graph(3), self_weight=0.4)
    >>> [round(G.edges[j, 1]["alpha"], 2) for j in range(3)]
    [0.3, 0.4, 0.3]
    """
    require_name("choice for isolated players", isolated, ("refuse", "alone"))
    require_simple(G)
    H: DiGraph = nx.DiGraph(G)
    require_directed(H)  # refuses an empty graph
    alone = isolated_players(H) if len(H) > 1 else []
    if alone and isolated == "refuse":
        raise isolated_error(alone)
    weigh = named("alpha scheme", scheme, SCHEMES) if isinstance(scheme, str) else scheme
    for given, argument, user in ((sizes, "sizes", "size"), (alpha, "alpha", "explicit")):
        if given is not None and scheme != user:
            raise SchemeError(f"scheme {scheme!r} takes no {argument}; drop it, or ask for scheme={user!r}")
    if scheme == "explicit":
        H.add_edges_from((i, i, {"alpha": 1.0}) for i in alone)
        _set_explicit(H, None if alpha is None else {**alpha, **{(i, i): 1.0 for i in alone}})
        H = in_double_precision(H, edge_arrays(H))
    else:
        a = _per_player(H, self_weight, "self_weight", high=1.0)
        H.remove_edges_from(list(nx.selfloop_edges(H)))
        _set_shares(H, a, _by_size(H, sizes) if scheme == "size" else weigh(H))
    keep_company(H, alone)
    return H


def keep_company(G: DiGraph, alone: Iterable[Hashable]) -> None:
    """Adds an incoming edge with α = 0 to each isolated player in `alone`, so that `validate` accepts G.

    G is changed in place.
    """
    G.add_edges_from((next(j for j in G if j != i), i, {"alpha": 0.0}) for i in alone)


def _set_shares(H: DiGraph, a: Mapping[Any, float], weights: _Weights) -> None:
    """Normalises the raw edge weights w to aggregation weights α, and stores them in the graph H in place.

    Each edge gets α_ij = (1 − a_i) w_ij / Σ_k w_ik, where a_i is the self-weight of player i. A self-loop with α_ii is
    added to each player.
    """
    given: dict[_Edge, Any] = {edge: weights.get(edge) for edge in H.edges}
    given |= {(i, i): weights.get((i, i), 0.0) for i in H}
    if not are_floats(given.values()):
        given = {edge: plain_number(w) for edge, w in given.items()}
    wrong = [edge for edge, w in given.items() if not (is_nonnegative(w) or isinstance(w, bool))]
    if wrong:
        raise AlphaError(
            f"the scheme gives edges {name_some(wrong)} the weights {name_some(map(given.get, wrong))}, expected a "
            "finite number >= 0 for every edge (j, i) of the graph",
            wrong,
        )
    for i in H:
        heard = {j: given[j, i] for j in H.pred[i]}
        own = given[i, i]
        total = math.fsum([*heard.values(), own])
        if heard and total <= 0:
            raise AlphaError(f"the neighbours of player {i!r} have weights that sum to 0, expected one above 0", [i])
        for j, weight in heard.items():
            H.adj[j][i]["alpha"] = (1 - a[i]) * (weight / total)
        H.add_edge(i, i, alpha=a[i] + (1 - a[i]) * own / total if heard else 1.0)


def _per_player(H: DiGraph, given: float | Mapping[Any, float], name: str, *, high: float) -> dict[Any, float]:
    """Expands one number or a mapping into a value for each player, and checks that each lies in [0, `high`]."""
    values = given if isinstance(given, Mapping) else dict.fromkeys(H, given)
    if odd := [i for i in (*H, *values) if i not in values or i not in H]:
        raise AlphaError(f"{name} and the graph differ in {name_some(odd)}, expected a number for each player", odd)
    numbers = {i: plain_number(values[i]) for i in H}
    for i, number in numbers.items():
        if not is_nonnegative(number) or number > high:
            raise AlphaError(f"{name} of player {i!r} is {number!r}, expected a finite number in [0, {high:g}]", [i])
    return {i: float(number) for i, number in numbers.items()}


def _uniform(H: DiGraph) -> _Weights:
    return dict.fromkeys(H.edges, 1.0)


def _by_degree(H: DiGraph) -> _Weights:
    return {(j, i): float(len(H.succ[j])) for j, i in H.edges}


def _by_weight(H: DiGraph) -> _Weights:
    weights: dict[_Edge, Any] = {(j, i): data.get("weight") for j, i, data in H.edges(data=True)}
    lacking = [edge for edge, weight in weights.items() if weight is None]
    if lacking:
        raise SchemeError(
            f"scheme 'weight' uses the attribute `weight` of the edges, and edges {name_some(lacking)} have none"
        )
    return weights


def _equal(H: DiGraph) -> _Weights:
    return dict.fromkeys([*H.edges, *((i, i) for i in H)], 1.0)


def _metropolis(H: DiGraph) -> _Weights:
    return _symmetric(H, "metropolis", lambda degree: 1 / (1 + degree))


def _local_degree(H: DiGraph) -> _Weights:
    return _symmetric(H, "local-degree", lambda degree: 1 / degree)


def _max_degree(H: DiGraph) -> _Weights:
    largest = max(len(H.pred[i]) for i in H)
    return _symmetric(H, "max-degree", lambda _: 1 / largest)


def _symmetric(H: DiGraph, scheme: str, weight_of: Callable[[int], float]) -> _Weights:
    """Weights each edge by the larger degree of its two ends, and leaves the rest of the sum 1 to each player."""
    one_way = [(j, i) for j, i in H.edges if j not in H.succ[i]]
    if one_way:
        raise SchemeError(
            f"scheme {scheme!r} needs every edge in both directions, got only one of {name_some(one_way)}; "
            "pass an undirected graph, or take 'uniform'"
        )
    weights = {(j, i): weight_of(max(len(H.pred[i]), len(H.pred[j]))) for j, i in H.edges}
    for i in H:
        rest = 1 - math.fsum(weights[j, i] for j in H.pred[i])
        weights[i, i] = rest if rest > NEGLIGIBLE else 0.0  # A rounding error must not count as real data.
    return weights


def _by_size(H: DiGraph, sizes: Mapping[Any, float] | None) -> _Weights:
    if not sizes:
        raise SchemeError("scheme 'size' needs sizes, got none; pass sizes={player: rows of data}")
    rows = _per_player(H, sizes, "sizes", high=math.inf)
    return {(j, i): rows[j] for j, i in H.edges}


def _set_explicit(H: DiGraph, alpha: _Weights | None) -> None:
    H.add_edges_from((i, i, {"alpha": 0.0}) for i in H if not H.has_edge(i, i))
    if alpha is not None:
        unknown = [edge for edge in alpha if not (isinstance(edge, tuple) and H.has_edge(*edge))]
        if unknown:
            raise SchemeError(
                f"alpha names {name_some(unknown)}, expected edges (j, i) of the graph; add the edge first"
            )
        for j, i, attributes in H.edges(data=True):
            attributes["alpha"] = alpha.get((j, i), 0.0 if j == i else None)
    require_row_sums(H, edge_arrays(H).row_sums)


SCHEMES: Mapping[str, Callable[..., Any]] = {
    "uniform": _uniform,
    "degree": _by_degree,
    "size": _by_size,
    "weight": _by_weight,
    "equal": _equal,
    "metropolis": _metropolis,
    "local-degree": _local_degree,
    "max-degree": _max_degree,
    "explicit": _set_explicit,
}
"""The weighting schemes of `attach_alpha`, by name."""

PUBLISHED_SCHEMES = ("equal", "metropolis", "local-degree", "max-degree")
"""The schemes that give a published mixing matrix if the self-weight is 0."""
