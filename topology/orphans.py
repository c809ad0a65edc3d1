"""Which players collapse on a graph, and what would save most, from its edges and its anchored players alone.

An *orphaned* set of players hears no outsider, and none of them has real data. All that its members say goes back to
ever fewer of their first rows, until one is left. docs/theory.md has the proof.
"""

from collections import deque
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass
from math import gcd
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csgraph

from .graph import DiGraph, edge_arrays
from .matrices import sparse_listening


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

    >>> import networkx as nx
    >>> G = nx.DiGraph()
    >>> G.add_weighted_edges_from([(0, 0, 1), (1, 2, 1), (2, 1, 1), (0, 3, 0.5), (1, 3, 0.5)], weight="alpha")
    >>> found = fates(G)
    >>> found.orphans, found.drifting, found.uniform, found.helper, found.edge, found.saved
    (((1, 2),), (1, 2, 3), (1, 2), 1, (0, 1), 3)
    """
    edges, players = edge_arrays(G), list(G)
    hears, has_data = sparse_listening(edges), edges.self_weights > 0
    _, group = csgraph.connected_components(hears, directed=True, connection="strong")
    listener, speaker = hears.nonzero()
    closed = np.ones(group.max() + 1, bool)
    closed[group[listener[group[listener] != group[speaker]]]] = False
    closed[group[has_data]] = False
    order = np.argsort(group, kind="stable")
    members = np.split(order, np.flatnonzero(np.diff(group[order])) + 1)
    orphans = sorted((own.tolist() for own in members if closed[group[own[0]]]), key=min)
    if not orphans:
        return Fates()
    heard_by = hears.T.tocsr()
    # a player hears one orphaned set alone exactly if the first and the last set that reach it are the same
    first = _reached(heard_by, list(enumerate(orphans)))
    last = _reached(heard_by, list(enumerate(orphans))[::-1])
    without_data = _reached(heard_by, [(0, np.flatnonzero(has_data).tolist())]) < 0
    uniform = _uniform_players(hears, heard_by, orphans, np.flatnonzero(without_data).tolist(), clock)
    only = np.bincount(first[(first == last) & (first >= 0)], minlength=len(orphans))
    best = int(only.argmax())
    listeners = np.diff(heard_by.indptr)
    helper = max(orphans[best], key=lambda k: (listeners[k], -k))
    sound = np.flatnonzero((first < 0) & has_data)
    return Fates(
        orphans=tuple(tuple(players[k] for k in own) for own in orphans),
        drifting=tuple(players[k] for k in np.flatnonzero(first >= 0)),
        uniform=tuple(players[k] for k in uniform),
        helper=players[helper],
        edge=(players[sound[0]], players[helper]) if len(sound) else None,
        saved=int(only[best]),
    )


def _columns(matrix: Any, row: int) -> Any:
    """The columns in which a row of a `csr_array` has entries."""
    return matrix.indices[matrix.indptr[row] : matrix.indptr[row + 1]]


def _reached(heard_by: Any, groups: Iterable[tuple[int, Sequence[int]]]) -> NDArray[np.int64]:
    """The first of some groups from which a message comes to each player, at any remove: `[N]`, -1 for none."""
    origin = np.full(heard_by.shape[0], -1)
    for number, members in groups:
        waiting = deque(k for k in members if origin[k] < 0)
        origin[list(waiting)] = number
        while waiting:
            speaker = waiting.popleft()
            new = _columns(heard_by, speaker)
            new = new[origin[new] < 0]
            origin[new] = number
            waiting.extend(new.tolist())
    return origin


def _uniform_players(hears: Any, heard_by: Any, orphans: list[list[int]], among: list[int], clock: str) -> list[int]:
    """The players that hear a single line of descent, `among` those that no real data reaches.

    A line is a number of an orphaned set and a turn, which goes on by one with each player that hands it on.
    """
    periods = [1] * len(orphans)
    lines: dict[int, set[tuple[int, int]]] = {k: set() for k in among}
    for number, members in enumerate(orphans):
        depth = {members[0]: 0}
        waiting = deque(depth)
        while waiting:
            speaker = waiting.popleft()
            for k in _columns(heard_by, speaker).tolist():
                if k not in depth and k in lines:
                    depth[k] = depth[speaker] + 1
                    waiting.append(k)
        if clock == "rounds":
            # the period is the gcd of all cycle lengths, and so of the depth differences along the edges
            heard = ((i, j) for i in members for j in _columns(hears, i).tolist())
            periods[number] = gcd(*(depth[j] + 1 - depth[i] for i, j in heard)) or 1
        for k in members:
            lines[k] = {(number, depth[k] % periods[number])}
    waiting = deque(k for members in orphans for k in members)
    while waiting:
        speaker = waiting.popleft()
        passed_on = {(number, (turn + 1) % periods[number]) for number, turn in lines[speaker]}
        for k in _columns(heard_by, speaker).tolist():
            if k in lines and not passed_on <= lines[k]:
                lines[k] |= passed_on
                waiting.append(k)
    return [k for k in among if len(lines[k]) == 1]
