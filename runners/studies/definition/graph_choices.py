"""Turns the graphs that `vary.topology` lists into the choices of a variant, which have short names."""

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

import networkx as nx

from ....games.data.python_data import has_rows
from ...experiments.experiment import ExperimentError
from ...experiments.files.python_values import plain_settings

GRAPHS = "topology"
"""The varied key, which is also the name of the variant."""


def graph_choices(graphs: Sequence[Any] | Mapping[Any, Any]) -> dict[str, dict[str, Any]]:
    """Returns the settings of each graph by its name, which is derived unless `graphs` is a mapping.

    >>> choices = graph_choices(["ring", {"generator": "regular", "arguments": {"d": 3}}, "links.csv"])
    >>> list(choices), choices["links.csv"]
    (['ring', 'regular (d=3)', 'links.csv'], {'topology.file': 'links.csv'})
    """
    if not isinstance(graphs, Mapping):
        names = distinct_names([_name(_section(graph)) for graph in graphs])
        graphs = dict(zip(names, graphs, strict=True))
    return {str(name): graph_settings(graph) for name, graph in graphs.items()}


def graph_settings(graph: Any) -> dict[str, Any]:
    """Returns the settings for a generator's name, a file, an object in place of a file, or keys of `topology`."""
    return plain_settings({f"topology.{key}": value for key, value in _section(graph).items()})


def distinct_names(names: Sequence[str]) -> list[str]:
    """Appends its position, from 1, to each name that is repeated."""
    return [name if names.count(name) == 1 else f"{name} {position}" for position, name in enumerate(names, 1)]


def _section(graph: Any) -> Mapping[str, Any]:
    from ....topology import is_graph_file  # It imports the readers of graphs, which few studies need.

    if isinstance(graph, Mapping):
        return graph
    is_object = isinstance(graph, nx.Graph) or has_rows(graph)
    if not is_object and isinstance(graph, Collection) and not isinstance(graph, str):
        raise ExperimentError(
            f"the graph is a {type(graph).__name__}, expected a name, a file, a networkx graph, a frame or an array; "
            "for a list of edges, pass networkx.Graph(edges)"
        )
    return {"file": graph} if is_object or is_graph_file(str(graph)) else {"generator": graph}


def _name(section: Mapping[str, Any]) -> str:
    details = dict(section)
    kind = details.pop("generator", None) or details.pop("file", None)
    if isinstance(kind, nx.Graph):
        kind = kind.name.strip("' ") or None  # A choice of a variant loses these characters at its ends.
    if not isinstance(kind, str | Path):
        kind = "graph"
    if isinstance(arguments := details.get("arguments"), Mapping):
        details = {**arguments, **details}
    shown = [f"{key}={value}" for key, value in details.items() if isinstance(value, str | int | float)]
    return f"{kind} ({', '.join(shown)})" if shown else str(kind)
