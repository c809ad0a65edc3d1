"""Deprecated functions and arguments of released versions that have no direct replacement."""

import os
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np

from .. import changing as today
from .._support.json_text import load_json
from .._support.names import require_name
from .._support.phrases import error_text
from ..files import read_graph
from ..graph import AnyGraph, GraphFileError
from ..schemes import attach_alpha

Weight = float | Mapping[Any, float]


def read_sequence(
    path: str | os.PathLike[str],
    *,
    directed: bool = False,
    self_weight: Weight = 0.3,
    scheme: str = "explicit",
    sizes: Mapping[Any, float] | None = None,
) -> today.GraphSequence:
    """Pass graphs from `read_graph` to `topology.sequence`, or set `changes.files` in an experiment.

    This function is deprecated. It builds a `GraphSequence` from a JSON file with a list such as
    `[{"time": 0, "file": "ring.graphml"}, {"time": 20, "file": "star.graphml"}]`. The graph files must be in the folder
    of the list or below it.

    Raises:
        GraphFileError: a file is missing, damaged or unsafe.
        SequenceError, GraphError: as for `topology.sequence`.
    """
    where = Path(path)
    folder = where.parent.resolve()
    try:
        entries = load_json(where)
        files = [(entry["time"], (folder / entry["file"]).resolve()) for entry in entries]
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise GraphFileError(
            f'{where} holds no list like [{{"time": 0, "file": "ring.graphml"}}, ...]: {error_text(error)}'
        ) from error
    for _, file in files:
        if not file.is_relative_to(folder):
            raise GraphFileError(f"{where} names {file.name}, expected a file in its folder or below; copy it there")
    # In the released version `directed` applied only to lists, because GraphML declares its own direction.
    graphml = {file for _, file in files if file.name.lower().endswith((".graphml", ".graphml.gz"))}
    pieces = [(time, read_graph(file, directed=None if file in graphml else directed)) for time, file in files]
    return _weighed(pieces, self_weight, scheme, sizes)


def sequence(
    call: Callable[..., today.GraphSequence],
    pieces: Iterable[tuple[float, AnyGraph]],
    *,
    self_weight: Weight = 0.3,
    scheme: str = "explicit",
    sizes: Mapping[Any, float] | None = None,
) -> today.GraphSequence:
    """Weight the graphs with `attach_alpha(G, scheme="size", sizes=...)`, and pass them to `topology.sequence`.

    This function handles calls of `topology.sequence` with the deprecated argument `sizes`. It weights each graph with
    `attach_alpha`, and returns the `GraphSequence`. The line above is the advice in the deprecation warning.
    """
    return _weighed(pieces, self_weight, scheme, sizes)


def _weighed(
    pieces: Iterable[tuple[float, AnyGraph]], self_weight: Weight, scheme: str, sizes: Mapping[Any, float] | None
) -> today.GraphSequence:
    return today.sequence([(time, attach_alpha(G, self_weight, scheme, sizes=sizes)) for time, G in pieces])


def rewired(
    call: Callable[..., today.GraphSequence],
    G: AnyGraph,
    *,
    fraction: float,
    seed: Any,
    every: float | None = None,
    until: float | None = None,
    times: Iterable[float] | None = None,
    method: str = "swap",
    self_weight: Weight = 0.3,
    scheme: str = "uniform",
    sizes: Mapping[Any, float] | None = None,
) -> today.GraphSequence:
    """Build the graphs yourself, and pass them to `topology.sequence`.

    This function handles calls of `topology.rewired` with the deprecated arguments `times`, `method` and `sizes`. It
    returns a `GraphSequence` that starts with G and moves a fraction of the edges at each change. The first line above
    is the advice in the deprecation warning.

    Arguments:
        call: the current `topology.rewired`, which swaps edges.
        G, fraction, seed, every, until, self_weight, scheme: as for `call`.
        times: the times of the changes, instead of `every` and `until`.
        method: `swap` or `ends`. With `ends`, an edge keeps one end (the sender, if directed), and the other end is
            drawn uniformly. A player's last incoming edge is never moved.
        sizes: as for `attach_alpha`.

    Raises:
        SequenceError: as for `call`, or neither or both of `every, until` and `times` are given.
        UnknownNameError: no method has this name.

    Source: Watts & Strogatz, *Collective dynamics of 'small-world' networks*, 1998 (ends).
    """
    require_name("method", method, ("swap", "ends"))
    if (times is None) == (every is None or until is None):
        raise today.SequenceError("expected either every and until, or times of change, got neither or both; drop one")
    moments = None if times is None else [0.0, *times]
    spacing = {"every": every, "until": until} if moments is None else {"every": 1.0, "until": float(len(moments))}
    swapped = call(G, fraction=fraction if method == "swap" else 0.0, seed=seed, **spacing)
    graphs = [_bare(graph, directed=G.is_directed()) for graph in swapped.graphs]
    if method == "ends":
        rng = np.random.default_rng(seed)
        for k in range(1, len(graphs)):
            graphs[k] = _with_other_ends(graphs[k - 1], fraction, rng)
    return _weighed(zip(moments or swapped.times, graphs, strict=True), self_weight, scheme, sizes)


def _bare(G: AnyGraph, *, directed: bool) -> AnyGraph:
    """Returns G without self-loops and edge attributes, as an undirected graph unless `directed` is set."""
    H: AnyGraph = nx.DiGraph() if directed else nx.Graph()
    H.add_nodes_from(G.nodes(data=True))
    H.add_edges_from((j, i) for j, i in G.edges if j != i)
    return H


def _with_other_ends(G: AnyGraph, fraction: float, rng: np.random.Generator) -> Any:
    H: Any = G.copy()
    players, edges = list(G), list(G.edges)
    hears, speaks = (H.in_degree, H.out_degree) if H.is_directed() else (H.degree, H.degree)
    wanted = max(1, round(fraction * len(edges))) if fraction > 0 else 0
    for k in rng.permutation(len(edges)).tolist():
        if not wanted:
            break
        stays, left = edges[k] if H.is_directed() or rng.random() < 0.5 else edges[k][::-1]
        if hears[left] < 2 or speaks[stays] >= len(players) - 1:
            continue
        others = [player for player in players if player != stays and not H.has_edge(stays, player)]
        H.remove_edge(stays, left)
        H.add_edge(stays, others[int(rng.integers(len(others)))])
        wanted -= 1
    if wanted and set(H.edges) == set(G.edges):
        raise today.SequenceError(
            f"no edge of {len(edges)} can be moved, expected at least one; use method swap, or a less dense graph"
        )
    return H
