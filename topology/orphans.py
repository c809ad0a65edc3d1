"""Which players collapse on a graph, and what would save most, from its edges and its anchored players alone.

An *orphaned* set of players hears no outsider, and none of them has real data. All that its members say goes back to
ever fewer of their first rows, until one is left. docs/theory.md has the proof.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable
from dataclasses import dataclass
from math import gcd
from typing import Literal

import networkx as nx

from .graph import DiGraph, edge_arrays, reached_by_data
from .names import require_name


@dataclass(frozen=True)
class Fates:
    """What becomes of players whose listeners keep the newest message alone.

    Arguments:
        orphans: the orphaned sets.
        drifting: players that hear one of them, directly or through others, members included: how far they end from the
            equilibrium does not fall with the length of messages.
        uniform: players that end with all rows alike. A listener of two sets, each down to one row, does not.
        helper: the player whose real data would save most of the drifting; None if no player drifts.
        edge: (sender, listener) that would save as many; None if all players drift.
        saved: the number of players saved.
    """

    orphans: tuple[tuple[Hashable, ...], ...] = ()
    drifting: tuple[Hashable, ...] = ()
    uniform: tuple[Hashable, ...] = ()
    helper: Hashable | None = None
    edge: tuple[Hashable, Hashable] | None = None
    saved: int = 0


def fates(G: DiGraph, clock: Literal["rounds", "poisson"] = "rounds") -> Fates:
    """The players that collapse in the long run. Takes time in proportion to players and edges.

    A player drifts exactly if a path of listening leads from it to an orphaned set. It ends with all rows alike exactly
    if no such path leads to real data, and all that it hears is of one *line* of descent. On clocks an orphaned set has
    one line. In rounds it has as many as its period: two players that hear only each other pass two lines back and
    forth, which never meet.

    Arguments:
        G: graph with α; edge (j, i) means that i learns from j, and α_ii > 0 that i has real data.
        clock: whether all move at once (`rounds`), or each at times of its own (`poisson`).

    Raises:
        GraphError, AlphaError: as `edge_arrays`.
        UnknownNameError: no such clock.

    >>> import networkx as nx
    >>> G = nx.DiGraph()
    >>> G.add_weighted_edges_from([(0, 0, 1), (1, 2, 1), (2, 1, 1), (0, 3, 0.5), (1, 3, 0.5)], weight="alpha")
    >>> found = fates(G)
    >>> found.orphans, found.drifting, found.uniform, found.helper, found.edge, found.saved
    (((1, 2),), (1, 2, 3), (1, 2), 1, (0, 1), 3)
    """
    require_name("clock", clock, ("rounds", "poisson"))
    edges, players = edge_arrays(G), list(G)
    has_data, reached = edges.self_weights > 0, reached_by_data(edges)
    if reached.all():
        return Fates()
    carries = (edges.listener != edges.speaker) & (edges.alpha > 0)
    hears: DiGraph = nx.empty_graph(len(players), nx.DiGraph)  # from listener to speaker, both by position
    hears.add_edges_from(zip(edges.listener[carries].tolist(), edges.speaker[carries].tolist(), strict=True))
    orphans = sorted(sorted(members) for members in nx.attracting_components(hears) if not reached[min(members)])
    ones = [1] * len(orphans)
    periods = [_period(hears, members[0]) for members in orphans] if clock == "rounds" else ones
    sets_heard = _lines_heard(hears, orphans, ones)  # with one line each, lines stand for the orphaned sets
    lines_heard = sets_heard if periods == ones else _lines_heard(hears, orphans, periods)
    # real data in an orphaned set saves the players that hear no other such set
    saved = Counter(number for lines in sets_heard.values() if len(lines) == 1 for number, _ in lines)
    best = max(range(len(orphans)), key=lambda number: saved[number])
    helper = max(orphans[best], key=lambda k: len(hears.pred[k]))
    sound = [k for k in hears if has_data[k] and k not in sets_heard]
    return Fates(
        orphans=tuple(tuple(players[k] for k in members) for members in orphans),
        drifting=tuple(players[k] for k in sorted(sets_heard)),
        uniform=tuple(players[k] for k in sorted(lines_heard) if len(lines_heard[k]) == 1 and not reached[k]),
        helper=players[helper],
        edge=(players[sound[0]], players[helper]) if sound else None,
        saved=saved[best],
    )


def _period(hears: DiGraph, member: int) -> int:
    """The period of a member's orphaned set: the gcd of its cycle lengths, and so of depth differences along edges."""
    depth = nx.single_source_shortest_path_length(hears, member)
    return gcd(*(depth[i] + 1 - depth[j] for i in depth for j in hears.succ[i])) or 1


def _lines_heard(hears: DiGraph, orphans: list[list[int]], periods: list[int]) -> dict[int, set[tuple[int, int]]]:
    """Drifting player → the lines of descent that it hears; at most two, which is enough to tell one from several.

    A line is the number of an orphaned set and a turn, which goes on by one with each player that hands it on.
    """
    waiting = [(members[0], number, 0) for number, members in enumerate(orphans)]
    lines = defaultdict(set, {player: {(number, turn)} for player, number, turn in waiting})
    while waiting:
        speaker, number, turn = waiting.pop()
        line = number, (turn + 1) % periods[number]
        for listener in hears.pred[speaker]:
            if len(lines[listener]) < 2 and line not in lines[listener]:
                lines[listener].add(line)
                waiting.append((listener, *line))
    return lines
