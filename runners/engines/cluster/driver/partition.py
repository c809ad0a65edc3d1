"""Divides the players among processes so that these have similar work, and few edges connect them."""

import json
from collections import Counter
from collections.abc import Hashable
from itertools import chain

import numpy as np
from numpy.typing import NDArray
from scipy import sparse

from .....games import Game
from .....games.game import specs_of
from .....topology._support.json_text import load_json
from .....topology._support.values.mappings import by_position
from ....storage.atomic import write_whole
from ....storage.checkpoints import CheckpointError
from ....storage.paths import RunPath
from ..deployment import Deployment

HOMES = "placement.json"
"""The file that stores the process of each player. Without it, consecutive players share a process."""

_TOLERANCE = 0.02
"""The share by which the work of a process may exceed the mean. A closer balance would separate more neighbours."""

_LEAST_GAIN = 0.001
"""The share of its work that a swap must take from the busiest process."""

_PARTNERS = 16
"""The number of least busy processes with which the busiest one tries to swap players."""


def homes_of(game: Game, deployment: Deployment) -> dict[Hashable, int]:
    """Returns the index of each player's process, in the order of the players.

    The processes and their sizes are those of `Deployment.homes`. Players that share processes are divided by METIS,
    unless their own order cuts no more edges, and are then swapped to balance the estimated work. A resumed run keeps
    its assignment, because each process has its own checkpoint.

    Raises:
        CheckpointError: the stored assignment is damaged.
    """
    consecutive = np.fromiter(deployment.homes(game.players).values(), np.int64)
    file = None if deployment.storage is None else deployment.storage / HOMES
    if file is not None and deployment.persistence.resume is not None:
        homes = _stored(file, consecutive)
    else:
        homes = _placed(game, deployment, consecutive)
        if file is not None and (homes != consecutive).any():
            file.parent.mkdir(parents=True, exist_ok=True)
            write_whole(file, json.dumps({"homes": homes.tolist()}, separators=(",", ":")).encode())
        elif file is not None and file.exists():
            file.unlink()
    return dict(zip(game.players, homes.tolist(), strict=True))


def _placed(game: Game, deployment: Deployment, homes: NDArray[np.int64]) -> NDArray[np.int64]:
    """Returns a permutation of `homes` in which players with their own nodes or resources keep their processes."""
    own = deployment.nodes.keys() | deployment.players.keys()
    sharing = np.flatnonzero([str(player) not in own for player in game.players])
    if not 1 < len(np.unique(homes[sharing])) < len(sharing):
        return homes
    senders = _senders(game)
    edges = sparse.csr_array(senders + senders.T)[sharing][:, sharing]
    placed = homes.copy()
    placed[sharing] = _balanced(_partitioned(edges, deployment, homes[sharing]), _work(game, senders)[sharing])
    return placed


def _partitioned(
    edges: sparse.csr_array[np.int64], deployment: Deployment, homes: NDArray[np.int64]
) -> NDArray[np.int64]:
    """Returns `homes`, or a permutation of it that cuts fewer edges.

    Source: Karypis & Kumar, *A fast and high quality multilevel scheme for partitioning irregular graphs*, 1998.
    """
    try:
        import pymetis
    except ModuleNotFoundError:
        deployment.persistence.say("players are placed in the graph's order; install pymetis to partition the graph")
        return homes
    sizes = np.unique(homes, return_counts=True)[1]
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
    permuted[np.argsort(parts, kind="stable")] = homes
    pairs = edges.tocoo()
    before, after = (pairs.data @ (h[pairs.row] != h[pairs.col]) for h in (homes, permuted))
    return permuted if after < before else homes


def _balanced(homes: NDArray[np.int64], work: NDArray[np.int64]) -> NDArray[np.int64]:
    """Swaps players of the busiest process for lighter ones, as long as that helps. Returns the new homes."""
    indices, sizes = np.unique(homes, return_counts=True)
    members = np.split(np.argsort(homes, kind="stable"), np.cumsum(sizes)[:-1])
    loads = np.array([work[players].sum() for players in members])
    while loads.max() > (1 + _TOLERANCE) * loads.mean():
        busiest = loads.argmax()
        for partner in np.argsort(loads, kind="stable")[:_PARTNERS]:
            if moved := _swap(members[busiest], members[partner], work):
                loads[busiest] -= moved
                loads[partner] += moved
                break
        else:
            break
    balanced = homes.copy()
    balanced[np.concatenate(members)] = np.repeat(indices, sizes)
    return balanced


def _swap(busy: NDArray[np.intp], idle: NDArray[np.intp], work: NDArray[np.int64]) -> int:
    """Swaps players between two processes, in place. Returns the work that moves to `idle`, or 0 if no swap helps."""
    busy[:] = busy[np.argsort(-work[busy], kind="stable")]
    idle[:] = idle[np.argsort(work[idle], kind="stable")]
    heavy = work[busy]
    light = work[idle]
    excess = (heavy.sum() - light.sum()) / 2

    # Swapping the heaviest players for the lightest needs the fewest swaps, and so separates the fewest neighbours.
    differences = heavy[: len(light)] - light[: len(heavy)]
    given = taken = np.flatnonzero((differences > 0) & (differences.clip(min=0).cumsum() <= excess))
    if not len(given):  # Even one such swap moves too much, so take the pair that comes closest to the excess.
        closest = np.searchsorted((light[:-1] + light[1:]) / 2, heavy - excess)
        given = np.abs(heavy - light[closest] - excess).argmin(keepdims=True)
        taken = closest[given]

    moved = int((heavy[given] - light[taken]).sum())
    if excess - abs(excess - moved) <= _LEAST_GAIN * heavy.sum():
        return 0
    busy[given], idle[taken] = idle[taken], busy[given]
    return moved


def _work(game: Game, senders: sparse.csr_array[np.int64]) -> NDArray[np.int64]:
    """Estimates the work of each player's move as the number of rows that it trains on and generates, `[N]`."""
    specs = specs_of(game)
    samples = np.array([spec.samples for spec in specs], np.int64)
    return np.array([spec.rows for spec in specs], np.int64) + senders @ samples + samples


def _senders(game: Game) -> sparse.csr_array[np.int64]:
    """Returns the matrix whose entry (i, j) is 1 if player i receives from another player j."""
    position = by_position(game.players)
    senders = game.graph.pred
    degrees = [len(senders[player]) for player in game.players]
    columns = np.fromiter(map(position.__getitem__, chain.from_iterable(senders[p] for p in game.players)), np.int64)
    rows = np.repeat(np.arange(len(position)), degrees)
    rows, columns = rows[rows != columns], columns[rows != columns]
    return sparse.csr_array((np.ones(len(rows), np.int64), (rows, columns)), shape=(len(position), len(position)))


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
