"""Chooses the players and edges that a report draws, and their positions."""

import io
from dataclasses import dataclass
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray
from scipy.linalg import eigh
from scipy.sparse import csgraph, csr_array, diags_array, load_npz

from ...games.families.base import Array
from ...games.fleet.graphs import ARRAY_GRAPHS, array_graph
from ...topology import solve_listening
from ...topology._support.values.mappings import by_position
from ..runs.run import Run

_MOST_DRAWN = 1_500
"""The largest number of players for which the whole graph is drawn. A larger layout takes too long."""

_SAMPLE = 600
"""The number of players that are drawn if the graph is too large to draw whole."""

_ROUNDING = 1e-9
"""The tolerance below which a self-weight counts as 0, because weights sum to 1 only up to rounding."""

_MOST_BY_PATHS = 60
"""The largest number of players for which the Kamada-Kawai layout is used."""

_STEPS = 30


@dataclass(frozen=True, eq=False)
class Drawing:
    """The layout of the players and edges that a report draws.

    Arguments:
        names: the names of the drawn players.
        columns: the index of each drawn player among the recorded players, `[n]`, or -1 for a player without records.
        x, y: the coordinates of the drawn players in [0, 1], `[n]`.
        edges: the sender, the receiver and α of each edge. Players are given as indices into `names`.
        influence: the share of each player's data in a model, averaged over all models, `[n]`. None if real data does
            not reach every player.
        note: a sentence that states which part of the graph is drawn. It is empty if the whole graph is drawn.
    """

    names: tuple[str, ...]
    columns: NDArray[np.int64]
    x: Array
    y: Array
    edges: tuple[tuple[int, int, float], ...]
    influence: Array | None
    note: str

    def data(self) -> dict[str, Any]:
        """Returns the coordinates of the drawn players, and the edges, in a form that can be written as JSON."""
        return {"x": self.x.round(4).tolist(), "y": self.y.round(4).tolist(), "edges": self.edges}


def drawing_of(view: Run) -> Drawing | None:
    """Returns the layout of a run's graph, or None if its directory holds no graph.

    If there are more than 1,500 players, the layout has only the 600 players that are nearest to one starting player,
    and all edges between them. This breadth-first sample keeps neighbourhoods intact and omits distant parts of the
    graph.
    """
    if (listening := _listening(view)) is None:
        return None
    weights, names = listening
    count = len(names)
    chosen = np.arange(count)
    if count > _MOST_DRAWN:
        _, component = csgraph.connected_components(weights, directed=False)
        start = int(np.flatnonzero(component == np.bincount(component).argmax())[0])  # in the largest component
        order = csgraph.breadth_first_order(weights, start, directed=False, return_predecessors=False)
        chosen = np.asarray(order[:_SAMPLE], np.int64)
    part = weights[chosen][:, chosen].tocoo()
    edges = tuple(zip(part.col.tolist(), part.row.tolist(), part.data.round(4).tolist(), strict=True))
    xy = lay_out(len(chosen), [(j, i) for j, i, _ in edges])
    shares = _influence(weights)
    column = by_position(view.names)
    note = ""
    if count > _MOST_DRAWN:
        first = view._titles.get(names[start], names[start])
        note = (
            f"The graph shows the {len(chosen):,} of {count:,} players that are nearest to player {first}, "
            f"with all {len(edges):,} edges between them. The curves cover all players."
        )
    return Drawing(
        names=tuple(names[k] for k in chosen),
        columns=np.array([column.get(names[k], -1) for k in chosen], np.int64),
        x=xy[:, 0],
        y=xy[:, 1],
        edges=edges,
        influence=None if shares is None else shares[chosen],
        note=note,
    )


def _listening(view: Run) -> tuple[csr_array, list[str]] | None:
    """Returns the mixing matrix of a run with its diagonal removed, and the names of the players.

    The matrix is `[N, N]`, with one row for each receiver.

    If a weighting rule has set the weights, the last recorded weights are used.
    """
    if view.graph is not None:
        graph = view.graph
        if view.experiment.alpha.rule is not None and not (weights := view.frame("weights")).empty:
            last = weights.query("time == time.max() and weight > 0")
            graph = nx.empty_graph(view._titles.values(), nx.DiGraph)
            graph.add_weighted_edges_from(last[["source", "player", "weight"]].itertuples(index=False), weight="alpha")
        matrix = nx.to_scipy_sparse_array(graph, weight="alpha").T
        return csr_array(matrix - diags_array(matrix.diagonal())), list(map(str, view.graph))
    file, topology = view.folder / "listening.npz", view.experiment.topology
    if file.is_file():
        listening = csr_array(load_npz(io.BytesIO(file.read_bytes())))
    elif topology.generator in ARRAY_GRAPHS:  # large graphs are not stored, so they are generated again
        shares = array_graph(topology.generator, np.random.default_rng(topology.seed), **topology.arguments)
        listening = csr_array(shares * (1 - float(str(view.experiment.alpha.self_weight))))
    else:
        return None
    return listening, list(view.names or map(str, range(listening.shape[0])))


def _influence(weights: csr_array) -> Array | None:
    """Returns the share of each player's data in an equilibrium model, averaged over all models, `[N]`.

    These are the column means of the influence matrix B = (I − W)⁻¹D. The result is None if real data does not reach
    every player.
    """
    count, own = weights.shape[0], 1 - weights.sum(axis=1)
    sources = np.flatnonzero(own > _ROUNDING)
    if not len(sources) or np.isinf(csgraph.dijkstra(weights.T, indices=sources, unweighted=True, min_only=True)).any():
        return None
    heard = solve_listening(weights, np.full((count, 1), 1 / count), transpose=True)
    return np.asarray(heard[:, 0] * own)


def lay_out(count: int, edges: list[tuple[int, int]]) -> Array:
    """Returns a deterministic layout of a graph in [0, 1]², `[count, 2]`.

    A connected graph of up to 60 players gets the Kamada-Kawai layout. Other graphs get a spring layout that starts
    from the two smoothest non-constant eigenvectors of the Laplacian, because a random start leaves a ring folded.

    Source: Kamada & Kawai, *An algorithm for drawing general undirected graphs*, 1989; Fruchterman & Reingold, *Graph
    drawing by force-directed placement*, 1991; Koren, *Drawing graphs by eigenvectors*, 2005.

    Arguments:
        count: number of players.
        edges: pairs of player indices, without self-loops.

    >>> lay_out(2, [(0, 1)]).tolist() in ([[0.0, 0.0], [1.0, 0.0]], [[1.0, 0.0], [0.0, 0.0]])
    True
    """
    graph: nx.Graph[int] = nx.empty_graph(count)
    graph.add_edges_from(edges)
    if count <= _MOST_BY_PATHS and nx.is_connected(graph):
        xy = np.array(list(nx.kamada_kawai_layout(graph).values()))
    else:
        # A little noise separates players that the eigenvectors put in one place.
        start = np.random.default_rng(0).normal(scale=0.005, size=(count, 2))
        adjacency = nx.to_numpy_array(graph)
        if count > 2:
            laplacian = np.diag(adjacency.sum(axis=1)) - adjacency
            vectors = eigh(laplacian, subset_by_index=[1, 2])[1]  # eigenvector 0 is constant
            start += vectors / np.abs(vectors).max(axis=0)
        xy = _relaxed(start, adjacency)
    extent = np.ptp(xy, axis=0)
    return np.asarray(np.divide(xy - xy.min(axis=0), extent, out=np.zeros_like(xy), where=extent > 1e-6))


def _relaxed(xy: Array, adjacency: NDArray[Any]) -> Array:
    """Takes the steps of the spring layout as matrix products. networkx needs seconds for a thousand players."""
    from scipy.spatial.distance import cdist

    spacing = len(xy) ** -0.5
    edges = adjacency.nonzero()
    for step in np.linspace(0.1 * np.ptp(xy, axis=0).max(), 0, _STEPS, endpoint=False):
        squares = cdist(xy, xy, "sqeuclidean").clip(min=1e-4)
        repulsion = spacing**2 / squares
        repulsion[edges] -= np.sqrt(squares[edges]) / spacing
        force = repulsion.sum(axis=1, keepdims=True) * xy - repulsion @ xy
        xy = xy + step * force / np.linalg.norm(force, axis=1, keepdims=True).clip(min=0.01)
    return xy
