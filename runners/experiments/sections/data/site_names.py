"""Names the players of a numbered graph after the entries of `data.players`."""

from typing import Any

import networkx as nx

from .....games.data.partition.splits import natural_key
from .....topology.graph import name_some
from ...experiment import Experiment, ExperimentError


def with_site_names(experiment: Experiment, graph: Any) -> Any:
    """Returns the graph with the names in `data.players`, if its nodes are only numbered.

    The names are assigned in natural order, like the owners in a column, so the order of the entries has no effect.

    Raises:
        ExperimentError: the entries have names of their own, but there is not one for each node.
    """
    names = sorted(experiment.data.players.keys() - {"default"}, key=lambda name: (natural_key(name), name))
    if not names or experiment.changes.kind == "contacts":  # Each contact refers to the nodes again.
        return graph
    is_numbered = set(graph) == set(range(len(graph)))
    if not is_numbered or {name.strip() for name in names} <= set(map(str, graph)):
        return graph
    if len(names) == len(graph):
        return nx.relabel_nodes(graph, dict(enumerate(names)))
    if experiment.topology.generator is None or any(name.isdecimal() for name in names):
        return graph  # The entries refer to nodes, and `PlayerNames` reports the unknown one.
    raise ExperimentError(
        f"data.players has entries for {name_some(names)}, but the graph has {len(graph)} numbered players; give each "
        f"player an entry, or change the size of the graph, as with topology.arguments.n={len(names)}"
    )
