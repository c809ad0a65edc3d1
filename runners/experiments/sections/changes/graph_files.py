"""Builds a sequence of graphs from a user's files: one graph file for each period, or a contact list."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

import networkx as nx
import numpy as np

from .....games import Game
from .....topology import GraphSequence, sequence
from .....topology.formats.assembly import player_names
from .....topology.graph import is_nonnegative, isolated_players
from ...experiment import Experiment, ExperimentError, with_keys
from ..data.players import names_in
from ..network.timeline import Contacts
from ..topology.graph import file_graph, has_alpha, topology_roles, weighted_graph
from ..topology.keys import AlphaSection
from ..topology.order import with_ordered_edges

_MOST_ENTRIES = 1_000_000
"""The limit on the total size of the graphs built from a contact list, counted as players plus directed edges."""


def file_graphs(experiment: Experiment, game: Game) -> GraphSequence:
    """Returns the sequence of graphs in `changes.files`.

    The game's own graph applies until the start time that is listed for the first file.

    The α in a file are used unchanged. A file without α gets its weights from the section `alpha`. If a file does not
    name a player, that player learns alone.
    """
    names = names_in(experiment, game.players)
    graphs = []
    for time, file in experiment.changes.files:
        graph = file_graph(file, experiment.topology.directed, topology_roles(experiment))
        if not has_alpha(graph):
            _require_scheme(experiment.alpha, f"{file} has no alpha")
            if experiment.topology.isolated == "drop":
                graph.remove_nodes_from(isolated_players(graph))
        names.require(map(str, graph), f"{file}, which may only link players of the topology,")
        graphs.append((time, graph))
    nodes = names.of_edges([str(node) for _, graph in graphs for node in graph], "changes.files")
    pieces = []
    for time, named in graphs:
        graph = nx.relabel_nodes(named, {node: nodes[str(node)] for node in named})
        if has_alpha(graph):
            pieces.append((time, with_ordered_edges(experiment, graph, game.players)))
        else:
            pieces.append((time, weighted_on_players(experiment, game, graph)))
    return sequence([(0.0, game.graph), *pieces] if pieces and pieces[0][0] > 0 else pieces)


def weighted_on_players(experiment: Experiment, game: Game, graph: Any) -> Any:
    """Returns a graph with all players in their order, and with the weights that the section `alpha` defines."""
    whole = nx.empty_graph(game.players, type(graph))
    whole.add_edges_from(with_ordered_edges(experiment, graph, game.players).edges(data=True))
    return weighted_graph(experiment, whole, {player: spec.rows for player, spec in game.specs.items()})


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
        if any("alpha" in data for _, _, data in contacts.content.edges):
            raise ExperimentError(f"{file} has alpha, which cannot hold for every window; set alpha.scheme=uniform")
        values = {data.get("weight") for j, i, data in game.graph.edges(data=True) if j != i} - {None}
        experiment = with_keys(experiment, "alpha", scheme="weight" if len(values) > 1 else "uniform")
    if until / every > 2**53:
        raise ExperimentError(f"changes.every is {every:g}, which gives more windows than can be counted; raise it")
    times, graphs, entries = list[float](), list[Any](), 0
    distinct: dict[frozenset[Any], Any] = {}
    for number, weights in _windows(experiment, contacts, until, weighted=experiment.alpha.scheme != "uniform"):
        edges = frozenset(weights.items())
        if edges not in distinct:
            entries += len(game.players) + len(edges)
            if entries > _MOST_ENTRIES:
                raise ExperimentError(
                    f"{file} gives more than {len(distinct):,} different graphs, expected at most {_MOST_ENTRIES:,} "
                    "players and edges in all graphs; raise changes.every, or lower play.moves"
                )
            graph = nx.DiGraph([(j, i, {"weight": weight}) for (j, i), weight in weights.items()])
            distinct[edges] = weighted_on_players(experiment, game, graph)
        if not graphs or distinct[edges] is not graphs[-1]:
            times.append(number * every)
            graphs.append(distinct[edges])
    return GraphSequence(tuple(times), tuple(graphs))


def _windows(
    experiment: Experiment, contacts: Contacts, until: float, *, weighted: bool
) -> Iterator[tuple[int, Mapping[Any, float]]]:
    """Yields the number of each time window of a contact list, and the weight of each of its directed edges.

    After the first window, a window is yielded only if the set of active contacts changes in it.
    """
    every, content = experiment.changes.every, contacts.content
    with np.errstate(over="ignore"):  # An infinite number lies after the end of every run.
        first = np.floor((contacts.starts / every).round(9))
        after = np.maximum(first + 1, np.ceil((contacts.ends / every).round(9)))
    in_run = np.flatnonzero((first * every < until) & (after > 0)).tolist()
    if not in_run:
        raise ExperimentError(
            f"{experiment.topology.file} has no contact in the run, which lasts from 0 to {until:.12g}; its contacts "
            f"begin at {contacts.starts.min():.12g}; change network.time_origin or play.moves"
        )
    changes = defaultdict[int, list[int]](list, {0: []})
    for k in in_run:
        changes[int(max(first[k], 0))].append(k)
        if after[k] * every < until:
            changes[int(after[k])].append(k)
    names = player_names(content)
    active = set[int]()
    for number in sorted(changes):
        active.symmetric_difference_update(changes[number])
        weights = Counter[Any]()
        for k in sorted(active):
            j, i, data = content.edges[k]
            weight = data["weight"] if is_nonnegative(data.get("weight")) else 1
            edge = names[j], names[i]
            if j != i and (weight or not weighted):
                weights[edge] = weights[edge] + weight if weighted else 1
                if not content.directed:
                    weights[edge[::-1]] = weights[edge]
        yield number, weights


def _require_scheme(alpha: AlphaSection, reason: str) -> None:
    if alpha.edges is not None or alpha.scheme == "explicit":
        raise ExperimentError(f"{reason}, but explicit weights fit only one graph; use alpha.scheme=uniform instead")
