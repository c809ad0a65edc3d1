"""Base-(k+1) graphs: cycles of sparse graphs whose mixing matrices multiply to the exact mean.

Each construction below takes a group of players and the largest degree k, and returns rounds after which every player
of the group has the group's mean.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import cache
from itertools import combinations, cycle, islice
from math import fsum
from numbers import Integral

import networkx as nx

from ._support.values.blocks import blocks_of
from .changing import GraphSequence, SequenceError
from .graph import AnyGraph
from .recurring import player_names, repeating

type _Group = Sequence[int]
"""The indices of some players."""

type _Round = list[tuple[int, int, float]]
"""The undirected edges of one graph, each with its weight. A player keeps the weight that its edges leave."""


def base_graphs(
    players: int | Iterable[Hashable], *, until: float, degree: int = 1, every: float = 1.0
) -> GraphSequence:
    """Returns the Base-(k+1) graphs, a repeating cycle that averages any number of players exactly.

    The mixing matrices are symmetric and doubly stochastic, and their product over one cycle has all entries 1/n. The
    cycle has at most 2 log_{k+1}(n) + 2 graphs. The construction fixes all weights, including the self-weights.

    Arguments:
        players: the number of players n, a list of their names, or a graph of the players. The edges of such a graph
            are ignored.
        degree: k, the largest number of neighbours of a player in one graph.
        until, every: as for `repeating`.

    Raises:
        SequenceError: there are fewer than two players, or the degree or a time is out of range.

    Source: Takezawa, Sato, Bao, Niwa & Yamada, *Beyond exponential graph: communication-efficient topologies for
    decentralized learning via finite-time convergence*, 2023.

    >>> base_graphs(25, degree=2, until=60).recurrence.description
    'a cycle of 6 graphs'
    """
    names = player_names(players)
    if not isinstance(degree, Integral) or degree < 1:
        raise SequenceError(f"degree is {degree!r}, expected a whole number of at least 1")
    rounds = _base(range(len(names)), min(int(degree), len(names) - 1))
    return repeating((_graph(names, edges) for edges in rounds), until=until, every=every, scheme="explicit")


def _base(group: _Group, k: int) -> list[_Round]:
    """Arranges the players in a grid, and averages first its rows and then its columns, unless that takes longer.

    The columns are as long as a hyper-hypercube allows, because it needs about half the rounds of `_simple_base`.
    """
    width = _without_small_factors(len(group), k)
    rows = _together(_simple_base(row, k) for row in blocks_of(group, width))
    columns = _together(_hyper_hypercube(group[first::width], k) for first in range(width))
    return min(rows + columns, _simple_base(group, k), key=len)


def _simple_base(group: _Group, k: int) -> list[_Round]:
    """Averages any number of players, in one part for each digit of that number in base k + 1.

    First each part averages itself. Then the parts take turns, the largest first. In its turn, a part exchanges with
    all smaller parts, so that each of its blocks has the overall mean. It remains to average within these blocks.
    """
    if _without_small_factors(len(group), k) == 1:
        return _hyper_hypercube(group, k)
    parts = list(_parts(group, k))
    start = len(_hyper_hypercube(_members(parts[0]), k))
    length = start + 1 + len(_hyper_hypercube(parts[0][0], k))
    schedules = []
    for turn, blocks in enumerate(parts):
        members = _members(blocks)
        smaller = [player for part in parts[turn + 1 :] for player in _members(part)]
        rounds = _repeated(_hyper_hypercube(members, k), start)
        rounds += [[] for _ in range(turn)]  # The edges of these rounds belong to the turns of the larger parts.
        if smaller:
            rounds.append(_exchange(blocks, smaller, k))
        # A part that finishes early keeps averaging, which changes no mean but mixes the updates of local training.
        cubes = blocks if len(blocks[0]) > 1 else [members]
        rounds += _repeated(_together(_hyper_hypercube(cube, k) for cube in cubes), length - len(rounds))
        schedules.append(rounds)
    return _together(schedules)


def _parts(group: _Group, k: int) -> Iterator[list[_Group]]:
    """Yields a part for each nonzero digit of the group's size in base k + 1, the largest part first.

    The part of the digit a at position p consists of a blocks with (k + 1)^p players each.
    """
    while group:
        block = 1
        while block * (k + 1) <= len(group):
            block *= k + 1
        size = len(group) // block * block
        yield blocks_of(group[:size], block)
        group = group[size:]


def _exchange(blocks: list[_Group], smaller: _Group, k: int) -> _Round:
    """Links each player of the smaller parts to one player of every block, so that all blocks get the joint mean.

    The smaller parts together have fewer players than a block. The players that are left over average in cliques.
    """
    size = len(blocks[0])
    weight = size / (size * len(blocks) + len(smaller))
    links = [(i, j, weight) for block in blocks for i, j in zip(smaller, block, strict=False)]
    left_over = [player for block in blocks for player in block[len(smaller) :]]
    return links + [edge for clique in blocks_of(left_over, k + 1) for edge in _clique(clique)]


def _hyper_hypercube(group: _Group, k: int) -> list[_Round]:
    """Averages a group whose size has no prime factor above k + 1, with one round for each of its `_factors`.

    The players form an array with an axis for each factor, and each round averages along one axis.
    """
    rounds: list[_Round] = []
    stride = 1
    for factor in _factors(len(group), k):
        lines = [slab[first::stride] for slab in blocks_of(group, stride * factor) for first in range(stride)]
        rounds.append([edge for line in lines for edge in _clique(line)])
        stride *= factor
    return rounds


@cache
def _factors(n: int, k: int) -> tuple[int, ...]:
    """Returns the fewest factors from 2 to k + 1 whose product is n. Such factors must exist."""
    if n == 1:
        return ()
    return min(((factor, *_factors(n // factor, k)) for factor in range(2, k + 2) if n % factor == 0), key=len)


def _without_small_factors(n: int, k: int) -> int:
    """Returns the product of the prime factors of n that exceed k + 1."""
    for factor in range(2, k + 2):
        while n % factor == 0:
            n //= factor
    return n


def _clique(group: _Group) -> _Round:
    return [(i, j, 1 / len(group)) for i, j in combinations(group, 2)]


def _members(blocks: list[_Group]) -> _Group:
    return [player for block in blocks for player in block]


def _repeated(rounds: list[_Round], length: int) -> list[_Round]:
    """Repeats rounds up to a length. A single player has no rounds, and rests for that time."""
    return list(islice(cycle(rounds or [[]]), length))


def _together(schedules: Iterable[list[_Round]]) -> list[_Round]:
    """Merges equally long lists of rounds that take place at the same time."""
    return [[edge for edges in rounds for edge in edges] for rounds in zip(*schedules, strict=True)]


def _graph(names: list[Hashable], edges: _Round) -> AnyGraph:
    G: AnyGraph = nx.empty_graph(names)
    G.add_edges_from((names[i], names[j], {"alpha": weight}) for i, j, weight in edges)
    for player in names:
        G.add_edge(player, player, alpha=1 - fsum(edge["alpha"] for edge in G.adj[player].values()))
    return G
