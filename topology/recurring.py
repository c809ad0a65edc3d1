"""Graphs that keep changing: cycles that repeat, and graphs that are drawn independently of each other."""

import math
import random
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass, replace
from itertools import cycle, islice
from numbers import Integral
from typing import Any, final

import networkx as nx
import numpy as np

from ._support.names import require_name
from ._support.phrases import counted
from ._support.values.counts import require_count, require_number
from ._support.values.scalars import plain_number
from .changing import GraphSequence, SequenceError, sequence
from .graph import AnyGraph, DiGraph
from .matrices import self_weights
from .schemes import Scheme, attach_alpha, keep_company

_MOST_GRAPHS, _MOST_EDGES = 1_000_000, 4_000_000
"""The largest number of graphs in a repeating sequence, and the largest total of edges in a random sequence."""

_EARLY = 1 - 2.0**-40
"""A factor just below 1 for the times of graph changes.

If the interval between changes is not an integer, the times are multiplied by this factor.

The factor ensures that rounding errors never put a change after a move that is due at the same time.
"""

RECURRING_SCHEMES = ("uniform", "equal")
"""The schemes of `attach_alpha` that one-peer exponential and random graphs support."""

type _Edges = list[tuple[int, int]]


def repeating(
    graphs: Iterable[AnyGraph],
    *,
    until: float,
    every: float = 1.0,
    self_weight: float | Mapping[Any, float] = 0.3,
    scheme: str | Scheme = "uniform",
) -> GraphSequence:
    """Returns a `GraphSequence` that repeats a cycle of graphs. Each graph is stored only once.

    Arguments:
        graphs: the graphs of one cycle, in order. They must all have the same players. A player without a neighbour
            learns from its own data alone.
        until: the end of the run, in the same unit of time as `every`.
        every: the time for which each graph applies. One move takes the mean compute time, which is 1 by default.
        self_weight, scheme: as for `attach_alpha`. The scheme `explicit` keeps the α of the graphs. For a mixing matrix
            `A` whose rows are the receivers, use it with the graph
            `nx.from_numpy_array(A.T, create_using=nx.DiGraph, edge_attr="alpha")`.

    Raises:
        SequenceError: there is no graph, the players differ, or a time is out of range.
        GraphError: as for `attach_alpha` and `validate`.

    >>> changing = repeating([nx.cycle_graph(4), nx.star_graph(3)], until=3)
    >>> changing.changes, changing.at(2) is changing.at(0)
    ((1.0, 2.0, 3.0), True)
    """
    if isinstance(graphs, nx.Graph):
        raise SequenceError("graphs is one graph, expected a list of graphs; put it in brackets")
    weighted = [attach_alpha(G, self_weight, scheme, isolated="alone") for G in graphs]
    return Cycle(_positive(every), sequence(enumerate(weighted)).graphs).sequence(until)


def one_peer_exponential(
    players: int | Iterable[Hashable],
    *,
    until: float,
    every: float = 1.0,
    self_weight: float | Mapping[Any, float] = 0.3,
    scheme: str = "uniform",
) -> GraphSequence:
    """Returns the sequence of one-peer exponential graphs, a repeating cycle of ⌈log₂ n⌉ graphs of n players.

    Player i sends to player i + 1 in the first graph, to i + 2 in the second, to i + 4 in the third, and so on, modulo
    n.

    Arguments:
        players: the number of players n, a list of their names, or a graph of the players. The edges of such a graph
            are ignored.
        until, every, self_weight: as for `repeating`.
        scheme: `uniform` or `equal`, as for `attach_alpha`. The source has `equal` with the self-weight 0.

    Source: Ying et al., *Exponential graph is provably efficient for decentralized deep training*, 2021.

    >>> [list(graph.succ[0]) for graph in one_peer_exponential(5, until=3).graphs]
    [[0, 1], [0, 2], [0, 4], [0, 1]]
    """
    require_name("scheme of recurring graphs", scheme, RECURRING_SCHEMES)
    own = _self_weights(players, self_weight)
    n = len(own)
    graphs = (_weighted(own, [(i, (i + 2**k) % n) for i in range(n)], scheme) for k in range((n - 1).bit_length()))
    return Cycle(_positive(every), tuple(graphs)).sequence(until)


def random_graphs(
    players: int | Iterable[Hashable],
    kind: str = "regular",
    *,
    until: float,
    seed: int,
    degree: int = 1,
    every: float = 1.0,
    self_weight: float | Mapping[Any, float] = 0.3,
    scheme: str = "uniform",
) -> GraphSequence:
    """Returns a `GraphSequence` of random graphs, each drawn independently of the others.

    In every graph, a player gives equal weights to its senders.

    Arguments:
        players: the number of players, a list of their names, or a graph of the players. The edges of such a graph are
            ignored.
        kind: the distribution of the graphs. With `regular`, each graph is undirected and every player has `degree`
            neighbours (EL-Oracle in the source below). With `out`, every player sends to `degree` randomly chosen
            players (EL-Local). With `matching`, the players form pairs, and one player stays alone if the number of
            players is odd.
        seed: the seed of the graphs. A longer sequence with the same seed begins with the same graphs.
        degree: the number of receivers of each player.
        until, every, self_weight: as for `repeating`.
        scheme: `uniform` or `equal`, as for `attach_alpha`. The source has `equal` with the self-weight 0, so that a
            player with r senders gives each of them, and itself, the weight 1/(r + 1).

    Raises:
        SequenceError: no such graph exists, a time is out of range, or the graphs have more than 4·10⁶ edges in total.
        UnknownNameError: the kind or the scheme is unknown.

    Source: De Vos et al., *Epidemic Learning: boosting decentralized learning with randomized communication*, 2023.

    >>> changing = random_graphs(10, "regular", degree=3, until=5, seed=0)
    >>> len(changing), {len(graph.edges) for graph in changing.graphs}  # 30 edges and 10 self-loops
    (6, {40})
    """
    require_name("kind of random graph", kind, list(_DRAWS))
    require_name("scheme of recurring graphs", scheme, RECURRING_SCHEMES)
    own = _self_weights(players, self_weight)
    n = len(own)
    if not isinstance(degree, Integral) or not 1 <= degree < n:
        raise SequenceError(f"degree is {degree!r}, expected a whole number from 1 to {n - 1} for {n} players")
    if kind == "matching" and degree != 1:
        raise SequenceError(f"degree is {degree}, expected 1 for a matching; use the kind regular")
    if kind == "regular" and n * degree % 2:
        raise SequenceError(
            f"no regular graph of {n} players has the degree {degree}, as both are odd; use an even degree"
        )
    require_count("seed is", plain_number(seed), least=0, error=SequenceError)
    return Draws(_positive(every), kind, int(degree), own, (int(seed),), scheme).sequence(until)


@final
@dataclass(frozen=True, eq=False)
class Cycle:
    """A cycle of graphs that repeats indefinitely.

    Arguments:
        every: the time for which each graph applies.
        graphs: the graphs of one cycle, in order.
    """

    every: float
    graphs: tuple[DiGraph, ...]

    def sequence(self, until: float) -> GraphSequence:
        """Returns the `GraphSequence` that repeats the cycle up to and including the time `until`."""
        times = _times(self.every, until, _MOST_GRAPHS)
        return GraphSequence(times, tuple(islice(cycle(self.graphs), len(times))), recurrence=self)

    def independent(self) -> Cycle:
        """Returns the cycle itself, as nothing in it is random."""
        return self

    def mean_graph(self) -> DiGraph:
        """Returns a graph whose weights α are averaged over one cycle."""
        return _mean(self.graphs)

    @property
    def description(self) -> str:
        """A description of the graphs, for reports."""
        return f"a cycle of {counted(len(self.graphs), 'graph')}"


@final
@dataclass(frozen=True, eq=False)
class Draws:
    """Graphs that are drawn independently, from a distribution that treats all players alike.

    Arguments:
        every: the time for which each graph applies.
        kind, degree, scheme: as for `random_graphs`.
        self_weights: the self-weight a_i of each player. With the scheme `uniform`, it is α_ii in every graph in which
            the player has a sender.
        seed: the integers that seed the random number generator.
    """

    every: float
    kind: str
    degree: int
    self_weights: Mapping[Hashable, float]
    seed: tuple[int, ...]
    scheme: str = "uniform"

    def sequence(self, until: float) -> GraphSequence:
        """Draws a `GraphSequence` of random graphs up to and including the time `until`."""
        n, rng = len(self.self_weights), np.random.default_rng(self.seed)
        times = _times(self.every, until, _MOST_EDGES // (n * (self.degree + 1)))
        graphs = (_weighted(self.self_weights, _DRAWS[self.kind](n, self.degree, rng), self.scheme) for _ in times)
        return GraphSequence(times, tuple(graphs), recurrence=self)

    def independent(self) -> Draws:
        """Returns a copy that draws graphs from the same distribution, but with a seed that no run uses."""
        return replace(self, seed=(0, 1, 1))

    def mean_graph(self) -> DiGraph:
        """Returns a complete graph in which each weight α is that edge's expected weight in a randomly drawn graph."""
        n = len(self.self_weights)
        kept = self._mean_kept_share()
        own = {player: a + (1 - a) * kept for player, a in self.self_weights.items()}
        return _weighted(own, [(j, i) for j in range(n) for i in range(n) if i != j], "uniform")

    @property
    def shares(self) -> int:
        """The number of equal shares into which a player with `degree` senders divides the weight 1 − a_i."""
        return _shares(self.degree, self.scheme)

    @property
    def description(self) -> str:
        """A description of the graphs, for reports."""
        return "random matchings" if self.kind == "matching" else f"random {self.degree}-{self.kind} graphs"

    def _mean_kept_share(self) -> float:
        """Returns the expected share of the weight 1 − a_i that stays with the player."""
        n = len(self.self_weights)
        p = self.degree / (n - 1)
        if self.kind == "out" and self.scheme == "equal":  # The mean of 1/(r + 1), for r ~ Binomial(n − 1, p).
            return (1 - (1 - p) ** n) / (n * p)
        alone = {"regular": 0.0, "matching": n % 2 / n, "out": (1 - p) ** (n - 1)}[self.kind]
        return alone + (1 - alone) * (1 - self.degree / self.shares)


def player_names(players: int | Iterable[Hashable]) -> list[Hashable]:
    """Returns the players of recurring graphs as a list. Raises `SequenceError` unless there are two or more."""
    names: list[Hashable] = list(players if isinstance(players, Iterable) else range(players))
    if len(set(names)) != len(names) or len(names) < 2:
        raise SequenceError(f"the players are {names!r:.60}, expected at least two, each of them once")
    return names


def _positive(every: float) -> float:
    return require_number("every is", every, above=0, error=SequenceError)


def _times(every: float, until: float, most: int) -> tuple[float, ...]:
    """Returns the start times of the graphs: 0, `every`, 2·`every`, … ≤ `until`.

    A graph that starts exactly at `until` is included, so that a run equals the beginning of any longer run.
    """
    require_number("until is", until, least=0, error=SequenceError)
    if until / every > most:
        raise SequenceError(
            f"the graph would change {until / every:.3g} times, expected at most {most:,}; play fewer moves, or keep "
            "each graph for longer"
        )
    step = every if every.is_integer() else every * _EARLY
    return tuple(k * step for k in range(math.floor(until / every / _EARLY) + 1))


def _self_weights(players: int | Iterable[Hashable], given: float | Mapping[Any, float]) -> dict[Hashable, float]:
    names = player_names(players)
    ring = attach_alpha(nx.cycle_graph(names), given)  # This validates the self-weights.
    return dict(zip(names, self_weights(ring).tolist(), strict=True))


def _shares(senders: int, scheme: str) -> int:
    """Returns into how many shares a player divides its weight. With the scheme `equal`, one share is its own."""
    return senders + 1 if scheme == "equal" else senders


def _weighted(own: Mapping[Hashable, float], edges: _Edges, scheme: str) -> DiGraph:
    """Builds a graph in which each player gives equal weights to its senders.

    `own` maps each player to its self-weight, and `edges` holds pairs of player indices. The result is the same graph
    that `attach_alpha` builds with one of the `RECURRING_SCHEMES`.
    """
    names, senders, connected = list(own), [0] * len(own), {end for edge in edges for end in edge}
    for _, i in edges:
        senders[i] += 1
    share = [(1 - a) / max(_shares(count, scheme), 1) for a, count in zip(own.values(), senders, strict=True)]
    G: DiGraph = nx.DiGraph()
    for i, player in enumerate(names):
        kept = own[player] + share[i] if scheme == "equal" else own[player]
        G.add_edge(player, player, alpha=kept if senders[i] else 1.0)
    G.add_edges_from((names[j], names[i], {"alpha": share[i]}) for j, i in edges)
    keep_company(G, [player for i, player in enumerate(names) if i not in connected])
    return G


def _mean(graphs: tuple[DiGraph, ...]) -> DiGraph:
    mean: DiGraph = nx.DiGraph()
    mean.add_nodes_from(graphs[0])
    for G in graphs:
        for j, i, edge in G.edges(data=True):
            mean.add_edge(j, i, alpha=mean.get_edge_data(j, i, {"alpha": 0.0})["alpha"] + edge["alpha"] / len(graphs))
    return mean


def _regular(n: int, degree: int, rng: np.random.Generator) -> _Edges:
    dense = 2 * degree > n  # The generator rarely succeeds for dense graphs, so their complement is drawn.
    G = nx.random_regular_graph(n - 1 - degree if dense else degree, n, seed=random.Random(int(rng.integers(2**63))))
    order = rng.permutation(n).tolist()  # The theory needs a distribution that is exactly symmetric in the players.
    pairs = [(order[a], order[b]) for a, b in (nx.non_edges(G) if dense else G.edges)]
    return sorted([*pairs, *((b, a) for a, b in pairs)])


def _out(n: int, degree: int, rng: np.random.Generator) -> _Edges:
    return [(j, (j + 1 + k) % n) for j in range(n) for k in rng.choice(n - 1, degree, replace=False).tolist()]


def _matching(n: int, degree: int, rng: np.random.Generator) -> _Edges:
    pairs = rng.permutation(n)[: n - n % 2].reshape(-1, 2).tolist()
    return [edge for a, b in pairs for edge in ((a, b), (b, a))]


_DRAWS: Mapping[str, Callable[[int, int, np.random.Generator], _Edges]] = {
    "regular": _regular,
    "out": _out,
    "matching": _matching,
}
