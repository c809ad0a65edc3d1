"""Divides the players among processes so that few edges connect different processes."""

import json
from collections import Counter
from collections.abc import Hashable
from itertools import chain

import numpy as np
from numpy.typing import NDArray
from scipy import sparse

from .....games import Game
from .....topology._support.json_text import load_json
from ....storage.atomic import write_whole
from ....storage.checkpoints import CheckpointError
from ....storage.paths import RunPath
from ..deployment import Deployment

HOMES = "placement.json"
"""The file that stores the process of each player. Without it, consecutive players share a process."""


def homes_of(game: Game, deployment: Deployment) -> dict[Hashable, int]:
    """Returns the index of each player's process, in the order of the players.

    The processes and their sizes are those of `Deployment.homes`. Players that share processes are divided by METIS,
    unless their own order cuts no more edges. A resumed run keeps its assignment, because each process has its own
    checkpoint.

    Raises:
        CheckpointError: the stored assignment is damaged.
    """
    consecutive = np.fromiter(deployment.homes(game.players).values(), np.int64)
    file = None if deployment.storage is None else deployment.storage / HOMES
    if file is not None and deployment.persistence.resume is not None:
        homes = _stored(file, consecutive)
    else:
        homes = _partitioned(game, deployment, consecutive)
        if file is not None and homes is not consecutive:
            file.parent.mkdir(parents=True, exist_ok=True)
            write_whole(file, json.dumps({"homes": homes.tolist()}, separators=(",", ":")).encode())
        elif file is not None and file.exists():
            file.unlink()
    return dict(zip(game.players, homes.tolist(), strict=True))


def _partitioned(game: Game, deployment: Deployment, homes: NDArray[np.int64]) -> NDArray[np.int64]:
    """Returns `homes`, or a permutation of it that cuts fewer edges.

    Source: Karypis & Kumar, *A fast and high quality multilevel scheme for partitioning irregular graphs*, 1998.
    """
    own = deployment.nodes.keys() | deployment.players.keys()
    sharing = np.flatnonzero([str(player) not in own for player in game.players]) if own else np.arange(len(homes))
    sizes = np.unique(homes[sharing], return_counts=True)[1]
    if len(sizes) < 2 or sizes.max() < 2:
        return homes
    try:
        import pymetis
    except ModuleNotFoundError:
        deployment.persistence.say("players are placed in the graph's order; install pymetis to partition the graph")
        return homes
    edges = _adjacency(game)[sharing][:, sharing]
    parts = pymetis.part_graph(
        len(sizes),
        pymetis.CSRAdjacency(edges.indptr, edges.indices),
        eweights=edges.data,
        tpwgts=_shares(sizes),
        recursive=True,
        options=pymetis.Options(seed=0, ufactor=1),
    ).vertex_part
    # METIS balances the parts only approximately. The few players that exceed a part go to the next one.
    permuted = homes.copy()
    permuted[sharing[np.argsort(parts, kind="stable")]] = homes[sharing]
    pairs = edges.tocoo()
    before, after = (pairs.data @ (h[sharing][pairs.row] != h[sharing][pairs.col]) for h in (homes, permuted))
    return permuted if after < before else homes


def _adjacency(game: Game) -> "sparse.csr_array[np.int64]":
    """Returns the number of directions, from 0 to 2, in which each pair of different players is connected."""
    position, senders = {player: k for k, player in enumerate(game.players)}, game.graph.pred
    degrees = [len(senders[player]) for player in game.players]
    columns = np.fromiter(map(position.__getitem__, chain.from_iterable(senders[p] for p in game.players)), np.int64)
    rows = np.repeat(np.arange(len(position)), degrees)
    rows, columns = rows[rows != columns], columns[rows != columns]
    directed = sparse.csr_array((np.ones(len(rows), np.int64), (rows, columns)), shape=(len(position), len(position)))
    return sparse.csr_array(directed + directed.T)


def _shares(sizes: NDArray[np.int64]) -> list[float]:
    """Returns shares in proportion to `sizes`. Their sum is exactly 1 in any order, as pymetis demands."""
    units = np.diff(np.round(np.r_[0, np.cumsum(sizes)] / sizes.sum() * 2**30))
    return [float(unit) / 2**30 for unit in units]


def _stored(file: RunPath, consecutive: NDArray[np.int64]) -> NDArray[np.int64]:
    try:
        homes = load_json(file, dict)["homes"]
        if Counter(homes) != Counter(consecutive.tolist()):
            raise ValueError("it does not fit the players and processes of the run")
    except FileNotFoundError:
        return consecutive
    except (ValueError, KeyError, TypeError) as error:
        raise CheckpointError(f"{file} is damaged ({error}); restore it, or play the run again") from None
    return np.array(homes, np.int64)
