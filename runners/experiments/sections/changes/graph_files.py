"""Builds a sequence of graphs from a user's files: one graph file for each period, or a contact list."""

import math
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator
from typing import Any, TypeAlias

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from .....games import Game
from .....topology import GraphSequence, read_graph, sequence
from .....topology._support.values.mappings import by_position
from .....topology.formats.assembly import player_names
from .....topology.graph import AnyGraph, is_nonnegative, isolated_players
from ...experiment import Experiment, ExperimentError
from ..data.players import names_in
from ..network.coverage import reaching
from ..network.timeline import Contacts, nominal_length
from ..topology.graph import graph_with_alpha, topology_roles, weighted_graph
from ..topology.keys import AlphaSection

_MOST_ENTRIES = 1_000_000
"""The limit on the total size of the graphs built from a contact list, counted as players plus directed edges."""

_Edges: TypeAlias = tuple[tuple[tuple[int, int], float], ...]
"""The edges of one time window of a contact list, as sorted entries ((sender index, receiver index), weight)."""


def file_graphs(experiment: Experiment, game: Game) -> GraphSequence:
    """Returns the sequence of graphs in `changes.files`.

    The game's own graph applies until the start time that is listed for the first file.

    The α in a file are used unchanged. A file without α gets its weights from the section `alpha`. If a file does not
    name a player, that player learns alone.
    """
    names = names_in(experiment, game.players)
    graphs = []
    for time, file in experiment.changes.files:
        graph = read_graph(file, directed=experiment.topology.directed, columns=topology_roles(experiment))
        if not _has_alpha(graph):
            _require_scheme(experiment.alpha, f"{file} has no alpha")
            if experiment.topology.isolated == "drop":
                graph.remove_nodes_from(isolated_players(graph))
        names.require(map(str, graph), f"{file}, which may only link players of the topology,")
        graphs.append((time, graph))
    ends = [str(node) for _, graph in graphs for node in graph]
    nodes = names.of_edges(ends, "changes.files")
    pieces: list[tuple[float, AnyGraph]] = []
    for time, named in graphs:
        graph = nx.relabel_nodes(named, {node: nodes[str(node)] for node in named})
        if not _has_alpha(graph):
            whole = graph.__class__()
            whole.add_nodes_from(game.players)
            whole.update(graph)
            graph = weighted_graph(experiment, whole, _sizes(game))
        pieces.append((time, graph))
    return sequence([(0.0, game.graph), *pieces] if pieces and pieces[0][0] > 0 else pieces)


def contact_graphs(experiment: Experiment, game: Game, contacts: Contacts, until: float) -> GraphSequence:
    """Converts a contact list to a sequence of graphs, with one graph per time window up to the time `until`.

    Each window has the length `changes.every`. Its graph has an edge for the contacts that overlap the window. The
    weight of an edge is the number of these contacts, or the sum of their weights. A player without a contact learns
    alone. Windows with the same edges share one graph object.

    Raises:
        ExperimentError: no contact is in the run, the graphs would be too large, or α is given edge by edge.
    """
    alpha, file, every = experiment.alpha, experiment.topology.file, experiment.changes.every
    _require_scheme(alpha, "changes.kind is contacts")
    if alpha.scheme is None:
        if any("alpha" in data for _, _, data, _ in contacts.content.edges):
            raise ExperimentError(f"{file} has alpha, which cannot hold for every window; set alpha.scheme=uniform")
        weights = {data.get("weight") for j, i, data in game.graph.edges(data=True) if j != i} - {None}
        alpha = alpha.model_copy(update={"scheme": "weight" if len(weights) > 1 else "uniform"})
    if until / every > 2**53:
        raise ExperimentError(f"changes.every is {every:g}, which gives more windows than can be counted; raise it")
    if not _in_run(contacts, every, until).any():
        raise ExperimentError(
            f"{file} has no contact in the run, which lasts from 0 to {until:.12g}; its contacts are from "
            f"{contacts.starts.min():.12g} to {contacts.ends.max():.12g}; change network.time_origin or play.moves"
        )
    times, windows, distinct, entries = list[float](), list[_Edges](), dict[_Edges, Any](), 0
    for number, edges in _windows(experiment, game.players, contacts, until, weighted=alpha.scheme != "uniform"):
        if windows and edges == windows[-1]:
            continue
        entries += 0 if edges in distinct else len(game.players) + len(edges)
        if entries > _MOST_ENTRIES:
            raise ExperimentError(
                f"the first {number * every / until:.0%} of the run already has {len(distinct):,} different graphs of "
                f"{len(game.players):,} players, expected at most {_MOST_ENTRIES:,} players and edges in all graphs; "
                f"raise changes.every from {every:g} to about {math.ceil(until / max(number, 1) * 2):,}, or "
                "lower play.moves"
            )
        times.append(number * every)
        windows.append(edges)
        distinct[edges] = None
    players, sizes = game.players, _sizes(game)
    names = names_in(experiment, players)
    for edges in distinct:
        graph: nx.DiGraph[Any] = nx.DiGraph()
        graph.add_nodes_from(players)
        graph.add_weighted_edges_from((players[j], players[i], weight) for (j, i), weight in edges)
        distinct[edges] = graph_with_alpha(graph, alpha, sizes, names=names)
    return GraphSequence(tuple(times), tuple(distinct[edges] for edges in windows))


def contact_notes(experiment: Experiment, contacts: Contacts | None) -> list[str]:
    """Returns notes on how much of a contact list a run covers, and on windows that are too short for a move."""
    if contacts is None:
        return []
    every, until, compute = experiment.changes.every, nominal_length(experiment), experiment.network.compute.average
    inside, end = int(_in_run(contacts, every, until).sum()), (_window_numbers(contacts, every)[1].max()) * every
    note = f"the run lasts until time {until:.12g}, in windows of {every:g} (changes.every), and covers "
    note += f"all {inside:,}" if inside == len(contacts.starts) else f"{inside:,} of the {len(contacts.starts):,}"
    note += " contacts"
    if contacts.starts.max() >= until:
        last = end if math.isfinite(end) else contacts.starts.max() + every
        note += f"; {reaching(experiment, last)} reaches the last one"
    elif end + compute < until:
        note += f"; they end at {end:.12g}, after which all players learn alone"
    if every >= compute:
        return [note]
    return [
        note,
        f"warning: a window is shorter than the mean compute time of {compute:g}, and contacts between two moves carry "
        f"no message; set changes.every={compute:g} to use them",
    ]


def _windows(
    experiment: Experiment, players: list[Hashable], contacts: Contacts, until: float, *, weighted: bool
) -> Iterator[tuple[int, _Edges]]:
    """Yields the index and the weighted edges of the time windows of a contact list.

    After the first window, a window is yielded only if the set of active contacts changes in it.
    """
    every, directed = experiment.changes.every, experiment.topology.directed
    names, position = player_names(contacts.content.players), by_position(players)
    first, after = _window_numbers(contacts, every)
    changes = defaultdict[int, list[int]](list, {0: []})
    for k in np.flatnonzero(_in_run(contacts, every, until)).tolist():
        changes[int(max(first[k], 0))].append(k)
        if after[k] * every < until:
            changes[int(after[k])].append(k)
    active = set[int]()
    for number in sorted(number for number in changes if number * every < until):
        active.symmetric_difference_update(changes[number])
        weights = Counter[tuple[int, int]]()
        for k in sorted(active):
            sender, receiver, data, both = contacts.content.edges[k]
            weight = data["weight"] if is_nonnegative(data.get("weight")) else 1
            if sender != receiver and (weight or not weighted):
                j, i = position[names[sender]], position[names[receiver]]
                for edge in ((j, i), (i, j)) if (both if directed is None else not directed) else ((j, i),):
                    weights[edge] = weights[edge] + weight if weighted else 1
        yield number, tuple(sorted(weights.items()))


def _window_numbers(contacts: Contacts, every: float) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Returns the range of time windows that each contact overlaps, as two arrays `[n]`.

    The first array holds the index of each contact's first window. The second array holds the index that follows each
    contact's last window.
    """
    with np.errstate(over="ignore"):  # An infinite index lies after the end of every run.
        first = np.floor((contacts.starts / every).round(9))
        return first, np.maximum(first + 1, np.ceil((contacts.ends / every).round(9)))


def _in_run(contacts: Contacts, every: float, until: float) -> NDArray[np.bool_]:
    """Returns a mask `[n]` of the contacts that overlap a window of the run."""
    first, after = _window_numbers(contacts, every)
    return (first * every < until) & (after > 0)


def _has_alpha(graph: AnyGraph) -> bool:
    return any(data.get("alpha") is not None for *_, data in graph.edges(data=True))


def _require_scheme(alpha: AlphaSection, reason: str) -> None:
    if alpha.edges is not None or alpha.scheme == "explicit":
        key = "alpha.edges" if alpha.edges is not None else "alpha.scheme=explicit"
        raise ExperimentError(f"{reason}, but {key} fits only one graph; use a scheme such as uniform in its place")


def _sizes(game: Game) -> dict[Hashable, int]:
    return {player: spec.rows for player, spec in game.specs.items()}
