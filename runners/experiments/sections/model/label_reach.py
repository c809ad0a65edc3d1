"""Finds the players that would wait for labels for ever, because no path leads to them from a player with labels."""

from collections.abc import Hashable, Mapping, Set

import networkx as nx

from ...experiment import Experiment
from ..topology.graph import data_inputs, topology_graph
from .entries import tags_in


def sending_without_label(experiment: Experiment, held: Mapping[Hashable, Set[str]], label: str) -> set[Hashable]:
    """Returns the players that no label can reach, and that can send their other variables instead of waiting.

    That is known only for a fixed graph. Their receivers must be able to learn from rows without a label.

    Arguments:
        held: the variables that the rows of each player may have.
    """
    is_fixed = experiment.changes.kind == "none" and not data_inputs(experiment.topology)
    takes_any_rows = all(tags.multimodal for tags in tags_in(experiment))
    if not is_fixed or not takes_any_rows or experiment.gossip.balanced:
        return set()
    graph = topology_graph(experiment)
    labelled = [player for player, names in held.items() if label in names]
    reached = {player for layer in nx.bfs_layers(graph, labelled) for player in layer}
    return {
        player
        for player in held.keys() - reached
        if held[player] and all(held[player] & held[receiver] for receiver in graph.neighbors(player))
    }
