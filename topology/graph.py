"""The weighted graph of players: its array form, its validation and its errors.

An edge (j, i) with the attribute `alpha` means that i learns from j with weight α_ij. The self-loop (i, i) carries
α_ii, the weight of the player's own data. This module does not import SciPy.
"""

import math
from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass
from itertools import compress
from numbers import Real
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ._support.phrases import abridged
from ._support.phrases import first_names as first_names
from ._support.values.arrays import Array as Array
from ._support.values.arrays import Mask
from ._support.values.mappings import by_key, by_position
from ._support.values.scalars import plain_number

type DiGraph = "nx.DiGraph[Any]"  # networkx cannot evaluate these.
type AnyGraph = "nx.Graph[Any]"

TOLERANCE = 1e-6
"""The tolerance within which the incoming α of a player must sum to 1. It admits weights in single precision."""

NEGLIGIBLE = 1e-9
"""Weights whose sum misses 1 by more than this are rescaled before play, because the theory assumes the sum 1."""


# --- errors, and players named in their messages ----------------------------------------------------------------------


class GraphError(ValueError):
    """The graph is not a valid graph of players, or a requested player is not in it.

    Its subclasses report invalid weights. A file that cannot be read raises `GraphFileError` instead.

    Attributes:
        players: all players (edges, for `AlphaError`) that the error concerns.
    """

    def __init__(self, message: str, players: Iterable[Hashable] = ()) -> None:
        """Stores all affected players, since the message lists only the first few."""
        super().__init__(message)
        self.players: tuple[Hashable, ...] = tuple(players)


class AlphaError(GraphError):
    """The weight α of an edge is missing, not a number, not finite, or negative.

    The attribute `players` contains the affected edges, or the players with an invalid self-weight or size. Valid
    weights with a wrong sum raise `RowSumError` instead.
    """


class RowSumError(GraphError):
    """The incoming weights α of a player do not sum to 1. Use `normalize` to rescale them.

    Unlike with `AlphaError`, every single α is a finite number ≥ 0.
    """


class IsolatedPlayerError(GraphError):
    """A player has no edge to or from another player, so it takes no part in the game.

    Unlike with `UnanchoredError`, the player may have real data of its own.
    """


class UnanchoredError(GraphError):
    """No real data reaches a player.

    The player's self-weight is 0, and it learns, directly or indirectly, only from players whose self-weight α_jj is 0
    too.

    The equilibrium would not be unique, and the player's model would drift and collapse. Unlike with
    `IsolatedPlayerError`, the player may have many neighbours.
    """


class SchemeError(ValueError):
    """A weighting scheme of `attach_alpha` lacks a required input, or was given an argument that it does not use.

    Invalid weights raise `AlphaError` instead, and an unknown scheme raises `UnknownNameError`.
    """


class GeneratorError(ValueError):
    """A generator of `generate_graph` received arguments that are unknown, missing or invalid.

    An unknown generator raises `UnknownNameError` instead. Unlike with `GraphError`, no graph was created.
    """


class GraphFileError(ValueError):
    """A graph file cannot be read or written, for example because it is missing, damaged or of unknown format.

    If the file was read but its graph is invalid, `GraphError` is raised instead.
    """


def name_some(names: Iterable[object]) -> str:
    """Formats up to ten names for a message, followed by the number of omitted names.

    >>> name_some([3, "b"])
    "3, 'b'"
    >>> name_some(range(12))
    '0, 1, 2, 3, 4, 5, 6, 7, 8, 9 and 2 more'
    """
    return first_names([repr(name) for name in names], 10)


def names_of(players: Iterable[Hashable], most: int = 5) -> str:
    """Formats players for a message, as `player 3` or `players 0, 1, 2, 3, 4 and 2 more`."""
    names = [str(p) for p in players]
    return f"player{'s' * (len(names) != 1)} {first_names(names, most)}"


def _counted(noun: str, names: Collection[object]) -> str:
    """Formats names after a singular or plural noun, as `player 3` or `players 3, 'b'`."""
    return f"{noun}{'' if len(names) == 1 else 's'} {name_some(names)}"


# --- edges as arrays --------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class EdgeArrays:
    """The E edges of a graph G as arrays. Players are numbered in the order of `list(G)`.

    Attributes:
        listener: `[E]`, the index i of the receiver of each edge.
        speaker: `[E]`, the index j of the sender. It equals `listener` for the weight of a player's own data.
        alpha: `[E]`, the weights α_ij ≥ 0.
        n_players: the number of players N.
    """

    listener: NDArray[np.intp]
    speaker: NDArray[np.intp]
    alpha: Array
    n_players: int

    @property
    def row_sums(self) -> Array:
        """The total incoming weight Σ_j α_ij of each player i, `[players]`."""
        return np.bincount(self.listener, self.alpha, self.n_players).astype(np.float64)

    @property
    def self_weights(self) -> Array:
        """The weight α_ii that each player gives to its own data, `[players]`. It is 0 without a self-loop."""
        own = self.listener == self.speaker
        return np.bincount(self.listener[own], self.alpha[own], self.n_players).astype(np.float64)


def edge_arrays(G: DiGraph) -> EdgeArrays:
    """Returns the edges of G as arrays. Each α is checked, but row sums and connectivity are not.

    Arguments:
        G: directed graph; edge (j, i) with attribute `alpha` means that i learns from j.

    Returns:
        Arrays with one entry for each of the E edges, including self-loops, in unspecified order.

    Raises:
        GraphError: G is not a simple directed graph, or has no player.
        AlphaError: an α is missing, not a number, not finite, or negative.

    >>> G = nx.DiGraph()
    >>> G.add_weighted_edges_from([("a", "a", 1.0), ("a", "b", 1.0)], weight="alpha")
    >>> edges = edge_arrays(G)
    >>> edges.listener.tolist(), edges.speaker.tolist(), edges.self_weights.tolist()
    ([0, 1], [0, 0], [1.0, 0.0])
    """
    require_directed(G)
    number = by_position(G)
    speakers, listeners, values = [], [], []
    for j, heard_by in G.adjacency():
        for i, attributes in heard_by.items():
            speakers.append(number[j])
            listeners.append(number[i])
            values.append(attributes.get("alpha"))
    if not are_floats(values):
        values = [one if is_nonnegative(one) else math.nan for one in map(plain_number, values)]
    alpha = np.array(values, dtype=float)
    if not (np.isfinite(alpha) & (alpha >= 0)).all():
        raise _wrong_alpha(G)
    return EdgeArrays(np.array(listeners, dtype=np.intp), np.array(speakers, dtype=np.intp), alpha, len(number))


def used_edges(G: DiGraph) -> list[tuple[Any, Any]]:
    """Returns the edges (sender, receiver) that carry messages: those of α > 0 between different players."""
    return [(j, i) for j, i, edge in G.edges(data=True) if j != i and edge["alpha"] > 0]


def are_floats(values: Iterable[object]) -> bool:
    """Returns whether all values are floats in double precision, or integers of Python."""
    return set(map(type, values)) <= {float, int, np.float64}


def _wrong_alpha(G: DiGraph) -> AlphaError:
    given = {(j, i): data.get("alpha") for j, i, data in G.edges(data=True)}
    bad = {edge: alpha for edge, alpha in given.items() if not is_nonnegative(plain_number(alpha))}
    where = f"alpha on {_counted('edge', bad)}"
    if all(value is None for value in bad.values()):
        what = f"{where} is missing, expected a finite number >= 0; call topology.attach_alpha(G)"
    else:
        what = (
            f"{where} is {name_some(bad.values())}, expected a finite number >= 0, not a string or boolean; set "
            "G.edges[j, i]['alpha'] or rebuild with topology.attach_alpha(G)"
        )
    return AlphaError(what, bad)


def is_nonnegative(value: object) -> bool:
    """Returns whether a value is a finite number ≥ 0. Booleans do not count as numbers."""
    try:
        return isinstance(value, Real) and not isinstance(value, bool) and 0 <= float(value) < math.inf
    except OverflowError:
        return False


def positions(G: DiGraph, players: Iterable[Hashable]) -> NDArray[np.intp]:
    """Returns the index in `list(G)` of each given player. Raises `GraphError` if a player is unknown."""
    wanted = list(players)
    number = by_position(G)
    unknown = [player for player in wanted if player not in number]
    if unknown:
        raise GraphError(
            f"no player {name_some(unknown)} in the graph, expected some of {name_some(G)}; names are those of list(G)",
            unknown,
        )
    return np.array([number[player] for player in wanted], dtype=np.intp)


# --- validation -------------------------------------------------------------------------------------------------------


def validate(G: DiGraph, *, anchored: bool = True) -> None:
    """Checks that G is a valid graph of players whose equilibrium exists and is unique.

    The conditions are checked in this order:

    1. G is a simple directed graph with at least one player.
    2. Every α is a finite number ≥ 0. It may be a decimal or a scalar tensor.
    3. No player is isolated. An edge of α = 0 counts as a connection, so a graph with `self_weight=1` is valid.
    4. Σ_j α_ij = 1 within 1e-6 for every i, which weights in single precision meet.
    5. Every player is reachable from a player with α_jj > 0 along edges of positive α. This is equivalent to ρ(W) < 1.

    Arguments:
        G: directed graph; edge (j, i) with attribute `alpha` means that i learns from j.
        anchored: whether to check the last condition. `False` accepts graphs on which models drift and collapse.

    Raises:
        GraphError: G is not a simple directed graph, or has no player.
        AlphaError: an α is missing, not a number, not finite, or negative.
        IsolatedPlayerError: the graph has several players, and one of them has no neighbour.
        RowSumError: the incoming weights α of a player do not sum to 1.
        UnanchoredError: no real data reaches a player.

    Source: Berman & Plemmons, *Nonnegative Matrices in the Mathematical Sciences*, 1994, ch. 6 (ρ(W) < 1).

    >>> import networkx as nx
    >>> G = nx.DiGraph()
    >>> G.add_weighted_edges_from([(0, 0, 0.5), (1, 0, 0.42), (0, 1, 1.0)], weight="alpha")
    >>> validate(G)  # doctest: +IGNORE_EXCEPTION_DETAIL
    Traceback (most recent call last):
    RowSumError: alpha into player 0 sums to 0.92, expected 1; call topology.normalize(G)
    """
    valid_edges(G, anchored=anchored)


def validated(G: DiGraph, *, anchored: bool = True) -> DiGraph:
    """Validates G, and returns it with floats that sum to 1 in double precision. It is copied only if they differ."""
    return in_double_precision(G, valid_edges(G, anchored=anchored))


def in_double_precision(G: DiGraph, edges: EdgeArrays) -> DiGraph:
    """Returns G if its weights are floats that sum to 1 in double precision, and otherwise a rescaled copy."""
    sums_to_one = np.abs(edges.row_sums - 1).max() <= NEGLIGIBLE
    if sums_to_one and are_floats(data["alpha"] for _, _, data in G.edges(data=True)):
        return G
    return normalize(G)


def valid_edges(G: DiGraph, *, anchored: bool = True) -> EdgeArrays:
    """Returns the `edge_arrays` of a graph after the checks of `validate`."""
    edges = edge_arrays(G)
    between = edges.listener != edges.speaker
    alone = np.full(len(G), len(G) > 1)
    alone[edges.listener[between]] = alone[edges.speaker[between]] = False
    if alone.any():
        raise isolated_error(list(compress(G, alone)))
    require_row_sums(G, edges.row_sums)
    if anchored and not (reached := reached_by_data(edges)).all():
        lost = list(compress(G, ~reached))
        raise UnanchoredError(
            f"no real data reaches {_counted('player', lost)}, expected a player with alpha_jj > 0 upstream of each "
            "along edges of positive alpha; give one of them a self-weight, topology.attach_alpha(G, self_weight=...)",
            lost,
        )
    return edges


def require_row_sums(G: DiGraph, sums: Array) -> None:
    """Raises `RowSumError` unless all `sums` (the total incoming weight of each player) are 1 within 1e-6."""
    wrong = ~(np.abs(sums - 1) <= TOLERANCE)
    if players := list(compress(G, wrong)):
        totals = abridged([f"{total:.7g}" for total in sums[wrong]], 10)
        raise RowSumError(
            f"alpha into {_counted('player', players)} sums to {totals}, expected 1; call topology.normalize(G)",
            players,
        )


def isolated_players(G: AnyGraph) -> list[Any]:
    """Returns the players that have no edge to or from another player."""
    return [player for player in G if not set(nx.all_neighbors(G, player)) - {player}]


def isolated_error(alone: list[Any]) -> IsolatedPlayerError:
    """Returns the error for players without a neighbour."""
    return IsolatedPlayerError(
        f"{_counted('player', alone)} {'has' if len(alone) == 1 else 'have'} no neighbour, expected at least one edge "
        "to or from another player; connect, or remove with G.remove_nodes_from([...])",
        alone,
    )


def reached_by_data(edges: EdgeArrays, live: Mask | bool = True) -> Mask:
    """Returns a boolean for each player that says whether it learns from real data, directly or through others.

    A player has real data of its own if its self-weight is positive. Data travels along an edge only if the edge has
    α > 0 and is selected by `live`, a mask with one entry per edge.
    """
    reached = edges.self_weights > 0
    if reached.all():
        return reached
    carrying = live & (edges.alpha > 0) & ~reached[edges.listener]
    heard_by = by_key(zip(edges.speaker[carrying].tolist(), edges.listener[carrying].tolist(), strict=True))
    frontier = [j for j in heard_by if reached[j]]
    while frontier:
        for i in heard_by.get(frontier.pop(), ()):
            if not reached[i]:
                reached[i] = True
                frontier.append(i)
    return reached


def require_directed(G: AnyGraph) -> None:
    """Raises `GraphError` unless G is a directed graph with at least one player, and without parallel edges."""
    require_simple(G)
    if not G.is_directed():
        raise GraphError(
            f"expected a networkx.DiGraph, got an undirected {type(G).__name__}; call "
            "topology.attach_alpha(G), which directs every edge both ways"
        )
    if not len(G):
        raise GraphError("expected at least one player, got an empty graph; add nodes first")


def require_simple(G: AnyGraph) -> None:
    """Raises `GraphError` unless G is a networkx graph that has no parallel edges."""
    if not isinstance(G, nx.Graph) or G.is_multigraph():
        raise GraphError(
            f"expected a networkx.Graph or DiGraph, got {type(G).__name__}; collapse parallel edges with "
            "networkx.Graph(G) or networkx.DiGraph(G)"
        )


# --- rescaling α ------------------------------------------------------------------------------------------------------


def normalize(G: DiGraph) -> DiGraph:
    """Returns a copy of G with α_ij ← α_ij / Σ_k α_ik, so that the incoming weights of every player sum to 1.

    Raises:
        GraphError, AlphaError: as for `validate`.
        RowSumError: the incoming weights α of a player sum to 0, so there is nothing to rescale.

    >>> G = nx.DiGraph()
    >>> G.add_weighted_edges_from([(0, 0, 3), (0, 1, 2), (1, 1, 2)], weight="alpha")
    >>> list(normalize(G).edges(data="alpha"))
    [(0, 0, 1.0), (0, 1, 0.5), (1, 1, 0.5)]
    """
    sums = edge_arrays(G).row_sums
    if silent := list(compress(G, sums == 0)):
        raise RowSumError(
            f"alpha into {_counted('player', silent)} sums to 0, expected a positive sum to rescale; add a self-loop "
            "or an edge of alpha > 0",
            silent,
        )
    H: DiGraph = nx.DiGraph(G)
    total = dict(zip(G, sums.tolist(), strict=True))
    for _, i, attributes in H.edges(data=True):
        attributes["alpha"] = plain_number(attributes["alpha"]) / total[i]
    return H


# --- redistributing the weights of lost edges -------------------------------------------------------------------------


RULES = ("proportional", "neighbours", "self")
"""The names of the rules by which a receiver redistributes the weight of lost edges; see `membership`."""


def remaining(edges: EdgeArrays, live: Mask, rule: str) -> Array:
    """Redistributes the weights of lost edges over the remaining edges, so that each receiver's weights sum to 1.

    If a receiver lost no edge, its weights are unchanged. Let ℓ_i be the sum of the weights α_ij that receiver i lost.
    The rules are:

    - "proportional": α_ij ← α_ij / (1 − ℓ_i), including j = i
    - "neighbours": α_ij ← α_ij (1 − α_ii) / (1 − α_ii − ℓ_i) for j ≠ i, and α_ii is unchanged
    - "self": α_ii ← α_ii + ℓ_i, and the other weights are unchanged

    Under every rule, if a player has lost all its senders, it learns from its own data alone, α_ii = 1.

    Arguments:
        edges: the edges of a graph in which each receiver's weights sum to 1. If a player loses an edge, it must have a
            self-loop.
        live: `[E]`, the mask of the remaining edges. The mask must include the self-loops.
        rule: one of `RULES`.

    Returns:
        The new α, `[E]`, which is 0 on lost edges.
    """
    own = edges.speaker == edges.listener
    heard = np.where(live & ~own, edges.alpha, 0.0)
    received = np.bincount(edges.listener, heard, edges.n_players)[edges.listener]
    is_touched = np.isin(edges.listener, edges.listener[~live & (edges.alpha > 0)])
    kept = edges.self_weights[edges.listener]
    with np.errstate(divide="ignore", invalid="ignore"):  # Receivers without a sender are set below.
        if rule == "proportional":
            kept = kept / (kept + received)
        if rule == "self":
            alpha = np.where(own, 1 - received, heard)
        else:
            alpha = np.where(own, kept, heard * ((1 - kept) / received))
    return np.where(is_touched, np.where(received > 0, alpha, own), edges.alpha)
