"""Time-varying graphs: edges that fail or are rewired, and players that join and leave."""

import math
from bisect import bisect_right
from collections.abc import Hashable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import compress, groupby, pairwise
from typing import Any, Literal, NamedTuple, Protocol

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ._support.names import UnknownNameError, require_name
from ._support.reprs import short_repr
from ._support.values.arrays import Mask
from ._support.values.counts import require_number
from ._support.values.mappings import by_position
from .graph import (
    RULES,
    AnyGraph,
    DiGraph,
    EdgeArrays,
    GraphError,
    UnanchoredError,
    edge_arrays,
    is_nonnegative,
    name_some,
    reached_by_data,
    remaining,
    require_simple,
    validated,
)
from .schemes import Scheme, attach_alpha

Event = tuple[float, Any, str]
"""A membership event: the time, the player, and `join` or `leave`."""

_MOST_EDGES = 4_000_000
"""The limit on the total number of edges in all graphs of a random sequence."""

_TRIES = 100
"""The number of attempts allowed for each edge swap, because some pairs of edges cannot be swapped."""


# --- sequences of graphs ----------------------------------------------------------------------------------------------


class SequenceError(ValueError):
    """The times, players, rates or fractions do not define a valid sequence of graphs.

    Unlike `GraphError` and `GraphFileError`, this error can be raised even if each graph and each file is valid.
    """


class Piece(NamedTuple):
    """A graph with the interval start ≤ time < end in which it applies. `end` is infinite for the last graph."""

    start: float
    end: float
    graph: DiGraph


class Recurrence(Protocol):
    """The rule that continues a sequence of graphs indefinitely, such as a repeating cycle or random draws."""

    @property
    def every(self) -> float:
        """The time for which each graph applies."""

    @property
    def description(self) -> str:
        """A description of the graphs, for reports."""

    def sequence(self, until: float) -> GraphSequence:
        """Returns the graphs up to and including the time `until`."""

    def independent(self) -> Recurrence:
        """Returns the same rule with random draws that are independent of those of any run."""

    def mean_graph(self) -> DiGraph:
        """Returns a graph whose weights α are averaged over time."""


@dataclass(frozen=True, eq=False)
class GraphSequence:
    """A piecewise constant sequence of graphs: `graphs[k]` applies from `times[k]` until `times[k + 1]`.

    Iterating yields a `Piece` for each graph. The graphs are not copied, so do not modify them afterwards.

    Arguments:
        times: the finite start time of each graph, 0 = t_0 < t_1 < …
        graphs: graphs that `validate` accepts, all with the same players in the same order.
        absent: for each graph, the players that are absent while it applies; none by default. An absent player neither
            sends nor receives (α_ii = 1). See `membership`.
        rule: the name of the rule that redistributes the weights of absent players, for reports. It is None if all
            players are present.
        recurrence: the rule by which the graphs repeat or are drawn at random. It is set by `repeating`,
            `one_peer_exponential`, `base_graphs` and `random_graphs`. A run on such a sequence is compared with its
            predicted long-run mean, and not with the equilibrium of each graph.

    Raises:
        SequenceError: there is no graph, the times are not finite and increasing from 0, the lengths of the arguments
            differ, or the graphs have different players. It is also raised if an absent player is unknown, or has an
            edge of α > 0 to or from another player.
        GraphError: as for `validate`, with the time of the graph in the message.

    >>> ring, star = attach_alpha(nx.cycle_graph(4)), attach_alpha(nx.star_graph(3))
    >>> changing = GraphSequence((0.0, 5.0), (ring, star))
    >>> [(start, end, len(graph.edges)) for start, end, graph in changing]
    [(0.0, 5.0, 12), (5.0, inf, 10)]
    >>> changing.at(5.0) is star
    True
    """

    times: tuple[float, ...]
    graphs: tuple[DiGraph, ...]
    absent: tuple[frozenset[Hashable], ...] = ()
    rule: str | None = None
    recurrence: Recurrence | None = field(default=None, kw_only=True)

    __repr__ = short_repr

    def __post_init__(self) -> None:
        times = tuple(_nonnegative(time, "a time of the sequence") for time in self.times)
        graphs = tuple(self.graphs)
        object.__setattr__(self, "times", times)
        if len(times) != len(graphs) or not graphs:
            raise SequenceError(f"got {len(times)} times for {len(graphs)} graphs, expected one each, at least one")
        if times[0] != 0 or any(earlier >= later for earlier, later in pairwise(times)):
            raise SequenceError(f"the graphs start at {name_some(times)}, expected times that increase from 0")
        checked: dict[int, DiGraph] = {}
        for time, G in zip(times, graphs, strict=True):
            if id(G) not in checked:
                with _in_force_from(time):
                    checked[id(G)] = validated(G)
                _require_players(graphs[0], G, time)
        graphs = tuple(checked[id(G)] for G in graphs)
        object.__setattr__(self, "graphs", graphs)
        absent = tuple(map(frozenset, self.absent)) or (frozenset[Hashable](),) * len(graphs)
        object.__setattr__(self, "absent", absent)
        if len(absent) != len(graphs):
            raise SequenceError(f"got {len(absent)} sets of absent players for {len(graphs)} graphs, expected one each")
        for time, G, away in zip(times, graphs, absent, strict=True):
            wrong = [player for player in away if player not in G or _takes_part(G, player)]
            if wrong:
                raise SequenceError(
                    f"{name_some(wrong)} is absent from time {time:g}, but is not in the graph or has edges of "
                    "alpha > 0; see topology.membership"
                )

    def __len__(self) -> int:
        return len(self.graphs)

    def __iter__(self) -> Iterator[Piece]:
        return map(Piece, self.times, (*self.times[1:], math.inf), self.graphs, strict=True)

    def at(self, time: float) -> DiGraph:
        """Returns the graph that applies at `time` ≥ 0. At the exact time of a change, this is the new graph."""
        return self.graphs[self.number_at(time)]

    def absent_at(self, time: float) -> frozenset[Hashable]:
        """Returns the players that are absent at `time` ≥ 0, after any joins and leaves at exactly that time."""
        return self.absent[self.number_at(time)]

    def number_at(self, time: float) -> int:
        """Returns the index of the graph that applies at `time` ≥ 0."""
        return bisect_right(self.times, _nonnegative(time, "time")) - 1

    @property
    def elastic(self) -> bool:
        """Whether some player is absent at some time."""
        return any(self.absent)

    @property
    def changes(self) -> tuple[float, ...]:
        """The times t_1, t_2, … at which the graph changes."""
        return self.times[1:]

    @property
    def players(self) -> list[Hashable]:
        """The players, in the node order that all graphs share."""
        return list(self.graphs[0])


def _require_players(first: DiGraph, G: DiGraph, time: float) -> None:
    """Raises `SequenceError` unless G has the same players as the first graph, in the same order."""
    if list(G) != list(first):
        odd = [player for player in (*first, *G) if player not in first or player not in G]
        raise SequenceError(
            f"graph from time {time:g} differs in {name_some(odd) or 'the order of its players'}, expected the players "
            "of the graph at time 0 in their order; add all nodes before the edges, and keep an absent player with "
            "edges of alpha 0"
        )


def _takes_part(G: DiGraph, player: Hashable) -> bool:
    """Returns whether a player has an edge of α > 0 to or from another player."""
    edges = (*G.in_edges(player, data="alpha"), *G.out_edges(player, data="alpha"))
    return any(alpha > 0 for j, i, alpha in edges if j != i)


def _nonnegative(value: float, name: str) -> float:
    """Returns `value` as a float. Raises `SequenceError` unless it is a finite number ≥ 0."""
    if not is_nonnegative(value):
        raise SequenceError(f"{name} is {value!r:.60}, expected a finite number >= 0")
    return float(value)


@contextmanager
def _in_force_from(time: float) -> Iterator[None]:
    """Prefixes the message of any `GraphError` in the `with` block with `time`, the start time of the faulty graph."""
    try:
        yield
    except GraphError as error:
        raise type(error)(f"graph from time {time:g}: {error}", error.players) from error


def sequence(
    pieces: Iterable[tuple[float, AnyGraph]],
    *,
    self_weight: float | Mapping[Any, float] = 0.3,
    scheme: str | Scheme = "explicit",
) -> GraphSequence:
    """Builds a `GraphSequence` from pairs of a start time and a graph.

    Arguments:
        pieces: pairs of a time and the graph that applies from then on. The first time must be 0. The players of each
            graph are put into the order of the first graph.
        self_weight, scheme: as for `attach_alpha`, applied to every graph. By default the α on the edges are kept. If a
            player is temporarily without neighbours, it then needs an edge of α = 0, so that it is not isolated.

    Raises:
        SequenceError: as for `GraphSequence`.
        GraphError, SchemeError, UnknownNameError: as for `attach_alpha` and `validate`.

    >>> sequence([(0, nx.cycle_graph(4)), (20, nx.star_graph(3))], scheme="uniform").changes
    (20.0,)
    """
    times: list[float] = []
    graphs: list[DiGraph] = []
    for time, G in pieces:
        times.append(_nonnegative(time, "a time of the sequence"))
        with _in_force_from(time):
            weighted = attach_alpha(G, self_weight, scheme)
        if graphs:
            ordered: DiGraph = nx.empty_graph([player for player in graphs[0] if player in weighted], nx.DiGraph)
            ordered.update(weighted)  # players that the first graph lacks come last, and are refused below
            weighted = ordered
        graphs.append(weighted)
    return GraphSequence(tuple(times), tuple(graphs))


# --- links that fail and recover --------------------------------------------------------------------------------------


def failing_edges(
    G: DiGraph,
    *,
    failure_rate: float,
    repair_rate: float,
    until: float,
    seed: int | np.random.SeedSequence,
    one_way: bool = False,
    keep_self_weight: bool = False,
    start: Literal["up", "stationary"] = "up",
) -> GraphSequence:
    """Returns a sequence in which each link fails and recovers independently, as a two-state Markov process.

    A link consists of both directions between two players. It fails at rate f and recovers at rate r. If it is up at
    time 0, then P(up at t) = π + (1 − π) exp(−(f + r) t), with π = r/(f + r).

    A failed edge stays in the graph with α = 0, so it carries no messages and no player is isolated. The receiver's
    other weights, including α_ii, are rescaled to sum to 1, as by `normalize`. If a player has lost all its senders, it
    learns from its own data alone, α_ii = 1.

    Players with α_ii = 0 depend on others for real data. If the failures would cut such a player off from all real
    data, the player keeps its incoming edges for that time. Every graph of the sequence therefore passes `validate`.

    Arguments:
        G: the graph while all links are up. It must pass `validate`.
        failure_rate: f ≥ 0, per unit of time.
        repair_rate: r ≥ 0, per unit of time. With 0, failures are permanent.
        until: the time ≥ 0 from which no link changes any more.
        seed: the random seed.
        one_way: whether the two directions of a link fail independently.
        keep_self_weight: whether α_ii stays unchanged as long as the player has a sender.
        start: `up` starts with all links up. With `stationary`, each link is initially up with probability π.

    Raises:
        SequenceError: a rate or time is out of range, or the graphs would have more than 4·10⁶ edges in total.
        GraphError: as for `validate`.

    Source: Norris, *Markov Chains*, 1997, ch. 2 (the two-state process).

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> pair = attach_alpha(nx.path_graph(2), self_weight=0.4)
    >>> changing = failing_edges(pair, failure_rate=1, repair_rate=1, until=2, seed=3)
    >>> [graph.edges[0, 1]["alpha"] for graph in changing.graphs]
    [0.6, 0.0, 0.6, 0.0]
    """
    G = validated(G)
    fail, repair = _nonnegative(failure_rate, "failure_rate"), _nonnegative(repair_rate, "repair_rate")
    end = _nonnegative(until, "until")
    require_name("start", start, ("up", "stationary"))
    edges = edge_arrays(G)
    link_of, n_links = _links(edges, one_way=one_way)
    cycles = end * fail * repair / (fail + repair) if fail + repair > 0 else 0.0
    expected = n_links * (min(1.0, fail * end) + 2 * cycles)
    if expected * len(edges.alpha) > _MOST_EDGES:
        raise SequenceError(
            f"about {expected:.3g} changes of {len(edges.alpha)} edges are expected until {end:g}, more than graphs of "
            f"{_MOST_EDGES:.0e} edges in all; lower failure_rate or until"
        )
    rng = np.random.default_rng(seed)
    up = np.ones(n_links, dtype=bool)
    if start == "stationary" and fail + repair > 0:
        up = rng.random(n_links) < repair / (fail + repair)
    rule = "neighbours" if keep_self_weight else "proportional"

    def current_graph() -> DiGraph:
        live = np.append(up, True)[link_of]  # self-loops (link −1) are always live
        live |= ~reached_by_data(edges, live)[edges.listener]  # players that would be cut off keep their edges
        return _reweighed(G, edges, live, rule)

    jumps = _jumps(up, fail, repair, end, rng)
    graphs = [current_graph()]
    for link in jumps.values():
        up[link] = not up[link]
        graphs.append(current_graph())
    return GraphSequence((0.0, *jumps), tuple(graphs))


def _links(edges: EdgeArrays, *, one_way: bool) -> tuple[NDArray[np.intp], int]:
    """Groups the directed edges into links, which fail as a whole.

    It returns an array with the index of each edge's link, and the number of links. The index is −1 for self-loops and
    for edges with α = 0.
    """
    ends = np.column_stack([edges.speaker, edges.listener])
    travels = (edges.speaker != edges.listener) & (edges.alpha > 0)
    links, numbers = np.unique((ends if one_way else np.sort(ends))[travels], axis=0, return_inverse=True)
    link_of = np.full(len(ends), -1, dtype=np.intp)
    link_of[travels] = numbers
    return link_of, len(links)


def _jumps(up: Mask, fail: float, repair: float, end: float, rng: np.random.Generator) -> dict[float, int]:
    """Draws the times at which links fail or recover.

    It returns a mapping that is sorted by time. Each key is a time, and its value is the index of the link that changes
    then.
    """
    jumps: dict[float, int] = {}
    for link, is_up in enumerate(up.tolist()):
        time = 0.0
        while (rate := fail if is_up else repair) > 0:
            time += float(rng.exponential(1 / rate))
            if time >= end:
                break
            while time in jumps or time == 0:  # the times of a sequence must differ
                time = float(np.nextafter(time, np.inf))
            jumps[time] = link
            is_up = not is_up
    return dict(sorted(jumps.items()))


def _reweighed(G: DiGraph, edges: EdgeArrays, live: Mask, rule: str) -> DiGraph:
    """Returns a copy of G in which the weights of lost edges are redistributed over the edges in the mask `live`."""
    alpha = remaining(edges, live, rule)
    players: list[Any] = list(G)
    H: DiGraph = G.copy()
    for k in np.flatnonzero(alpha != edges.alpha).tolist():
        H.adj[players[edges.speaker[k]]][players[edges.listener[k]]]["alpha"] = float(alpha[k])
    return H


# --- players that join and leave --------------------------------------------------------------------------------------


def membership(G: DiGraph, events: Iterable[Event], rule: str = "proportional") -> GraphSequence:
    """Returns a sequence of graphs in which players of G join and leave (churn).

    If a player's first event is a join, the player is absent until then. A player may join again after leaving. An
    absent player has α_ii = 1, and its edges stay in the graph with α = 0. Events with the same time are applied in the
    given order, and the new graph applies from exactly that time. While all players are present, the graph is G.

    Let ℓ_i be the total weight that receiver i gave to absent players. It is redistributed by one of these rules:

    - "proportional": all remaining weights, including α_ii, are divided by 1 − ℓ_i.
    - "neighbours": the remaining neighbours' weights are scaled up, and α_ii is unchanged. If none remains, α_ii = 1.
    - "self": the self-weight becomes α_ii + ℓ_i.

    The equilibrium of the present players is thus the equilibrium of the graph without the absent players.

    Arguments:
        G: the graph of all players that ever take part. It must pass `validate`.
        events: tuples (time, player, "join" or "leave"), sorted by time.
        rule: "proportional", "neighbours" or "self", as described above.

    Returns:
        A sequence with `absent` and `rule` set. It has a new graph only when the set of present players changes.

    Raises:
        SequenceError: a time is negative, not finite or out of order, a player leaves while absent or joins while
            present, or no player remains.
        UnknownNameError: a rule, event or player is unknown.
        UnanchoredError: at some time no real data reaches a player, or a player with α_ii = 0 would have to learn from
            its own data.
        GraphError: as for `validate`.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha, mixing_matrix
    >>> G = attach_alpha(nx.complete_graph(3), self_weight=0.4)
    >>> changing = membership(G, [(5, 2, "join"), (9, 0, "leave")])
    >>> changing.times, [set(away) for away in changing.absent]
    ((0.0, 5.0, 9.0), [{2}, set(), {0}])
    >>> mixing_matrix(changing.at(0)).round(3)
    array([[0.571, 0.429, 0.   ],
           [0.429, 0.571, 0.   ],
           [0.   , 0.   , 1.   ]])
    """
    G = validated(G)
    require_name("rule", rule, RULES)
    whole = G.copy()
    absent = _absences(G, events)
    ever = frozenset[Hashable]().union(*absent.values())
    whole.add_weighted_edges_from(((p, p, 0.0) for p in ever if not G.has_edge(p, p)), weight="alpha")
    edges = edge_arrays(whole)
    graphs: dict[frozenset[Hashable], DiGraph] = {frozenset(): G}
    for time, away in absent.items():
        if away not in graphs:
            graphs[away] = _without(whole, edges, away, rule, time)
    return GraphSequence(tuple(absent), tuple(graphs[away] for away in absent.values()), tuple(absent.values()), rule)


def _absences(G: DiGraph, events: Iterable[Event]) -> dict[float, frozenset[Hashable]]:
    """Returns a mapping from times to the set of players that are absent from that time on.

    The first time is 0. A later time is included only if the set changes then.
    """
    changes: list[Event] = []
    for number, (time, player, what) in enumerate(events, start=1):
        now = _nonnegative(time, f"time of event {number}")
        require_name("event", what, ("join", "leave"))
        if player not in G:
            raise UnknownNameError("player", str(player), map(str, G))
        if changes and now < changes[-1][0]:
            raise SequenceError(
                f"event {number} is at time {now:g} and follows one at {changes[-1][0]:g}, expected times that do not "
                "decrease; sort the events"
            )
        changes.append((now, player, what))

    first = {player: what for _, player, what in reversed(changes)}
    away = frozenset(player for player, what in first.items() if what == "join")
    absent = {0.0: away}
    for time, player, what in changes:
        if (player in away) != (what == "join"):
            state = "absent" if player in away else "present"
            raise SequenceError(
                f"player {player!r} is to {what} at time {time:g} but is {state} then; expected joins and leaves to "
                "alternate, starting with a join for a player that is absent at first"
            )
        absent[time] = away = away ^ {player}
    for time, away in absent.items():
        if len(away) == len(G):
            raise SequenceError(f"no player is present from time {time:g} on, expected at least one; let a player stay")
    return {next(times): away for away, times in groupby(absent, absent.__getitem__)}


def _without(G: DiGraph, edges: EdgeArrays, away: frozenset[Hashable], rule: str, time: float) -> DiGraph:
    """Returns a copy of G whose weights are redistributed because the players in `away` are absent.

    It raises `UnanchoredError` if a player with α_ii = 0 would then have to learn from its own data.
    """
    gone = np.array([player in away for player in G])
    others = edges.speaker != edges.listener
    live = ~others | ~(gone[edges.speaker] | gone[edges.listener])
    lost = np.bincount(edges.listener, weights=edges.alpha * (others & gone[edges.speaker]), minlength=len(G))
    heard = np.bincount(edges.listener, weights=edges.alpha * (others & ~gone[edges.speaker]), minlength=len(G))
    falls_back = lost > 0 if rule == "self" else heard == 0
    if stuck := list(compress(G, ~gone & (edges.self_weights == 0) & falls_back)):
        raise UnanchoredError(
            f"graph from time {time:g}: while {name_some(compress(G, gone))} is absent, rule {rule!r} makes player "
            f"{name_some(stuck)} learn from its own data, but it has none (alpha_jj = 0); give it a self-weight, or "
            "keep one of its senders present and use rule 'proportional'",
            stuck,
        )
    return _reweighed(G, edges, live, rule)


# --- edges that move --------------------------------------------------------------------------------------------------


def rewired(
    G: AnyGraph,
    *,
    fraction: float,
    every: float,
    until: float,
    seed: int,
    self_weight: float = 0.3,
    scheme: str | Scheme = "uniform",
) -> GraphSequence:
    """Returns a sequence that starts with G and swaps a fraction of the edges at regular intervals.

    In an undirected graph, two edges exchange their ends: (a, b), (c, d) → (a, c), (b, d). In a directed graph, a path
    a → b → c → d becomes a → c → b → d. All in-degrees and out-degrees are preserved. Swaps accumulate over time, and
    an edge may be swapped more than once in one change. Edge attributes are dropped, and α is recomputed for each
    graph.

    Arguments:
        G: the initial graph, with or without α.
        fraction: the fraction of edges to swap at each change, in [0, 1]. If positive, at least one swap is made.
        every: the time between two changes.
        until: the time at which the changes stop. Changes happen at all positive multiples of `every` below this time.
        seed: the random seed.
        self_weight, scheme: as for `attach_alpha`, applied to every graph.

    Raises:
        SequenceError: an argument is out of range, the graphs would have more than 4·10⁶ edges in total, or the graph
            does not allow that many swaps.
        GraphError, SchemeError, UnknownNameError: as for `attach_alpha` and `validate`.

    Source: Maslov & Sneppen, *Specificity and stability in topology of protein networks*, 2002.

    >>> changing = rewired(nx.cycle_graph(20), fraction=0.2, every=5, until=20, seed=1)
    >>> changing.changes, {len(graph.edges) for graph in changing.graphs}
    ((5.0, 10.0, 15.0), {60})
    """
    require_simple(G)
    share = require_number("fraction is", fraction, least=0, most=1, error=SequenceError)
    step = require_number("every is", every, above=0, error=SequenceError)
    end = _nonnegative(until, "until")
    most = _MOST_EDGES // max(len(G.edges), 1)
    if end / step > most:
        raise SequenceError(f"the graph would change {end / step:.3g} times, expected at most {most}; raise every")
    times = [0.0] + [k * step for k in range(1, math.ceil(end / step) + 1) if k * step < end]
    graphs = _swapping(G, share, np.random.default_rng(seed))
    return sequence([(time, next(graphs)) for time in times], self_weight=self_weight, scheme=scheme)


def _swapping(G: AnyGraph, fraction: float, rng: np.random.Generator) -> Iterator[AnyGraph]:
    """Yields an endless series of graphs, each made by swapping a fraction of the edges of the previous graph.

    The first graph is G without its self-loops and edge attributes.
    """
    position = by_position(G)
    edges = [(j, i) for j, i in G.edges if j != i]
    edges.sort(key=lambda edge: sorted(position[end] for end in edge))  # draws must not depend on how G was built
    H: AnyGraph = nx.create_empty_copy(nx.DiGraph(G) if G.is_directed() else nx.Graph(G))  # G may be of a subclass.
    H.add_edges_from(edges)
    swap: Any = nx.directed_edge_swap if G.is_directed() else nx.double_edge_swap
    edges_each = 3 if G.is_directed() else 2
    swaps = max(1, round(fraction * len(edges) / edges_each))
    while True:
        yield H
        if fraction > 0:
            try:
                H = swap(H.copy(), nswap=swaps, max_tries=_TRIES * swaps, seed=rng)
            except nx.NetworkXException as reason:
                raise SequenceError(
                    f"cannot swap {fraction:.0%} of {len(edges)} edges of {len(G)} players: {reason}; lower fraction, "
                    "or use a less dense graph"
                ) from reason
