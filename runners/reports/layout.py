"""Which players of a run are drawn in pictures of its graph, and where."""

import io
from dataclasses import dataclass
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray
from scipy.linalg import eigh
from scipy.sparse import csgraph, csr_array, load_npz

from ...games.fleet.game import ARRAY_GRAPHS, array_graph
from ...topology import solve_listening
from ..runs.run import Run

_MOST_DRAWN = 1_500
"""Players up to whose number a graph is drawn whole: the layout of a larger one takes too long."""

_SAMPLE = 600

_ROUNDING = 1e-9
"""Self-weight up to which a player has no data of its own: weights sum to 1 but for rounding."""

_MOST_BY_PATHS = 60
"""Players that are placed by path lengths."""


@dataclass(frozen=True, eq=False)
class Drawing:
    """The players that are drawn, and where.

    Arguments:
        names: of those drawn, as text.
        columns: their positions among the players on record, `[n]`; -1 for players without records.
        x, y: places in [0, 1], `[n]`.
        edges: sender, listener, both as positions in `names`, and α.
        influence: mean over all players of the share of each one's data in their models, `[n]`; None where real data
            does not reach everyone.
        note: what is not drawn, in a sentence; empty if all is.
    """

    names: tuple[str, ...]
    columns: NDArray[np.int64]
    x: NDArray[np.float64]
    y: NDArray[np.float64]
    edges: tuple[tuple[int, int, float], ...]
    influence: NDArray[np.float64] | None
    note: str

    def data(self) -> dict[str, Any]:
        """Places and edges for JSON."""
        return {"x": self.x.round(4).tolist(), "y": self.y.round(4).tolist(), "edges": [list(e) for e in self.edges]}


def draw_plan(view: Run) -> Drawing | None:
    """Which players of a run are drawn, and where; None where the directory holds no graph.

    Of more than 1,500 players the 600 nearest to one of them are drawn, with all edges between them: a sample in which
    neighbourhoods are whole, and far parts missing.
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
    edges = tuple(
        (int(j), int(i), round(float(a), 4)) for i, j, a in zip(part.row, part.col, part.data, strict=True) if i != j
    )
    xy = lay_out(len(chosen), [(j, i) for j, i, _ in edges])
    shares = _influence(weights)
    column = {name: k for k, name in enumerate(view.names)}
    note = ""
    if len(chosen) < count:
        note = (
            f"Drawn are {len(chosen):,} of {count:,} players, those met first from player {names[chosen[0]]}, with all "
            f"{len(edges):,} edges between them; the curves are of all players."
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
    """α of all players, listeners by row, `[N, N]`, with the names; the diagonal is left out."""
    if view.graph is not None:
        nodes = list(view.graph)
        matrix = nx.to_scipy_sparse_array(view.graph, nodes, weight="alpha", format="coo")
        off = matrix.row != matrix.col
        pairs = (matrix.data[off], (matrix.col[off], matrix.row[off]))
        return csr_array(pairs, shape=matrix.shape), [str(node) for node in nodes]
    file, topology = view.folder / "listening.npz", view.experiment.topology
    if file.is_file():
        listening = csr_array(load_npz(io.BytesIO(file.read_bytes())))
    elif topology.generator in ARRAY_GRAPHS:  # larger ones are not written down: the experiment makes them anew
        shares = array_graph(topology.generator, np.random.default_rng(topology.seed), **topology.arguments)
        listening = csr_array(shares * (1 - float(str(view.experiment.alpha.self_weight))))
    else:
        return None
    return listening, list(view.names or map(str, range(listening.shape[0])))


def _influence(weights: csr_array) -> NDArray[np.float64] | None:
    """Column means of the influence matrix B = (I − W)⁻¹D, `[N]`; None where real data does not reach everyone."""
    count, own = weights.shape[0], 1 - np.asarray(weights.sum(axis=1)).reshape(-1)
    sources = np.flatnonzero(own > _ROUNDING)
    if not len(sources) or np.isinf(csgraph.dijkstra(weights.T, indices=sources, unweighted=True, min_only=True)).any():
        return None
    heard = solve_listening(weights, np.full((count, 1), 1 / count), transpose=True)
    return heard[:, 0] * own


def lay_out(count: int, edges: list[tuple[int, int]]) -> NDArray[np.float64]:
    """Places in [0, 1]², `[count, 2]`, the same whenever it is called.

    Up to 60 players of a connected graph are placed by path lengths, more by springs that start from the two
    smoothest eigenvectors of the graph's Laplacian: from places at random, springs leave a ring folded.

    Source: Kamada & Kawai, *An algorithm for drawing general undirected graphs*, 1989; Fruchterman & Reingold, *Graph
    drawing by force-directed placement*, 1991; Koren, *Drawing graphs by eigenvectors*, 2005.

    Arguments:
        count: number of players.
        edges: pairs of players by number, without loops.

    >>> lay_out(2, [(0, 1)]).tolist() in ([[0.0, 0.0], [1.0, 0.0]], [[1.0, 0.0], [0.0, 0.0]])
    True
    """
    graph: nx.Graph[int] = nx.Graph()
    graph.add_nodes_from(range(count))
    graph.add_edges_from(edges)
    if count <= _MOST_BY_PATHS and nx.is_connected(graph):
        places = nx.kamada_kawai_layout(graph)
    else:
        # A little noise separates players that the eigenvectors put in one place.
        start = np.random.default_rng(0).normal(scale=0.005, size=(count, 2))
        if count > 2:
            laplacian = nx.laplacian_matrix(graph, range(count)).toarray().astype(float)
            vectors = eigh(laplacian, subset_by_index=[1, 2])[1]  # eigenvector 0 is constant
            start += vectors / np.abs(vectors).max(axis=0)
        places = nx.spring_layout(graph, pos=dict(enumerate(start)), seed=0, iterations=30)
    xy = np.array([places[k] for k in range(count)])
    low, high = xy.min(axis=0), xy.max(axis=0)
    wide = high - low > 1e-6
    return np.where(wide, (xy - low) / np.where(wide, high - low, 1.0), 0.0)
