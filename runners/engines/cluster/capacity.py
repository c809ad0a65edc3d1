"""Estimates of the memory and the time that a cluster needs to start a run."""

import math
import sys
from collections.abc import Hashable, Iterable, Mapping, Sequence

from rich.filesize import decimal

from ....games import Game
from .deployment import Deployment
from .errors import TooLargeError
from .nodes import MIB, RESOLUTION, Node, Request, StartEstimate, rounded


def equal_share(requests: Iterable[Request], nodes: Sequence[Node], *, reserve: bool = True) -> float:
    """Returns the largest equal share of CPUs that each actor can request while all actors can still be placed.

    The share is at most 1 CPU. An actor must fit on a single node.

    Arguments:
        requests: the resource request of each actor. An actor gets the equal share if its CPU request is the
            placeholder `RESOLUTION`.
        nodes: the nodes of the cluster.
        reserve: whether to keep the node with the most CPUs free if other nodes are eligible. The players of a lost
            node can then be moved to the free node. This is unnecessary with an autoscaler, which would remove the idle
            node and which replaces lost nodes.

    >>> three_hosts = [Node(1.0)] * 3
    >>> equal_share([Request()] * 10, three_hosts)
    0.2
    """
    free, sharing = list(nodes), [0] * len(nodes)
    largest = max(range(len(nodes)), key=lambda k: nodes[k].cpus, default=0) if reserve else None
    # Place the actors with an explicit CPU request first. Within each group, larger GPU and memory requests go first,
    # because they fit on fewer nodes.
    for request in sorted(requests, key=lambda one: (one.cpus == RESOLUTION, -one.gpus, -one.memory)):
        allowed = [k for k, node in enumerate(free) if node.room(request)]
        allowed = allowed or [k for k, node in enumerate(nodes) if node.room(request)]  # `without` rounds GPUs up.
        allowed = [k for k in allowed if k != largest] or allowed
        if allowed:
            chosen = max(allowed, key=lambda k: free[k].cpus / (sharing[k] + 1))
            free[chosen] = free[chosen].without(request.explicit)
            sharing[chosen] += request.cpus == RESOLUTION
    share = min([1.0, *(node.cpus / count for node, count in zip(free, sharing, strict=True) if count)])
    return max(rounded(share), RESOLUTION)


PROCESS_COSTS = {False: (70 * MIB, 1.4), True: (240 * MIB, 2.8)}
"""The memory in bytes and the CPU time in seconds that a Ray worker needs to start.

The key is whether the worker imports torch.

Without torch, the measured costs are 60 to 69 MiB and 1.2 to 1.5 s. With torch, they are 180 to 240 MiB and 2 to 3.5 s,
excluding the neural networks. A worker of a local Ray needs about 0.5 s less; see `launcher`.
"""

PLAYER_BYTES = 55_000
"""The estimated memory of one player in bytes, excluding its rows, its messages and its process.

A Gaussian player takes 20 kB in its actor. At the peak of a run it takes about 55 kB, including checkpoints and
the driver's records. These values were measured with `benchmarks/timing/scale.py ray`.
"""

PLAYER_SECONDS = (0.0003, 0.0004)
"""The CPU time in seconds that one small player adds to the start of a run.

The first value is spent in the driver, and the second in the player's actor. Both were measured with
`benchmarks/timing/scale.py ray`.
"""

PROCESSES_PER_CPU = 100
"""The maximum number of processes per CPU that a run may have."""


def estimate_start(game: Game, deployment: Deployment, cpus: float, moves: int = 1) -> StartEstimate:
    """Estimates the memory and the time that are needed to start a game's actors on `cpus` CPUs.

    The memory includes the messages that are stored during a run of `moves` moves.
    """
    processes = len(set(deployment.homes(game.players).values()))
    neural = "torch" in sys.modules and any(spec.model is not None for spec in game.specs.values())
    base, seconds = PROCESS_COSTS[neural]
    kept = deployment.persistence.kept
    rows = sum(_bytes_of_rows(game, player, 0 if kept is None else kept.limit, moves) for player in game.players)
    memory = processes * base + len(game.players) * PLAYER_BYTES + rows
    building = len(game.players) * (PLAYER_SECONDS[0] + PLAYER_SECONDS[1] / min(processes, max(cpus, 1.0)))
    return StartEstimate(processes, len(game.players), memory, seconds * max(1.0, processes / cpus) + building)


def _bytes_of_rows(game: Game, player: Hashable, kept: int, moves: int) -> int:
    """Estimates the memory, in bytes, of all rows that one player holds.

    These are its private rows, the messages from its neighbours, and the batches that it keeps for an audit. A message
    or a batch counts twice if it gets replaced, because the old and the new one briefly coexist.
    """
    spec, heard = game.specs[player], 0
    for other in (game.specs[j] for j in game.graph.pred[player] if j != player):
        if (most := spec.gossip.keeps.budget or other.samples * (spec.gossip.keeps.window or 0)) > 0:
            heard += 2 * most
        else:  # Every message is kept.
            every = (other if other.gossip.pushes else spec).gossip.every
            heard += other.samples * (1 if every is None else 1 + moves // every)
    row = sum(math.prod(v.shape) * v.dtype.itemsize for v in game.space(player))
    return row * (spec.rows + heard + 2 * kept * spec.samples)


def require_room(estimate: StartEstimate, resources: Mapping[str, float]) -> None:
    """Refuses a run that exceeds the available resources.

    Arguments:
        estimate: the resources that the run needs.
        resources: the available resources, as `ray.cluster_resources()` returns them. The key `CPU` holds the number of
            CPUs, and the key `memory` holds the memory in bytes.

    Raises:
        TooLargeError: the run needs too much memory, or more than `PROCESSES_PER_CPU` processes per CPU.
    """
    cpus, memory = resources.get("CPU", 1.0), resources.get("memory", math.inf)
    most = int(PROCESSES_PER_CPU * cpus)
    if estimate.memory > memory:
        lack = f"only {decimal(int(memory))} of memory is available"
    elif estimate.processes > most:
        lack = f"{cpus:g} CPUs take at most {most} processes ({PROCESSES_PER_CPU} each)"
    else:
        return
    raise TooLargeError(
        f"{estimate}, but {lack}; put more players into one process (cluster.players_per_actor), play fewer players, "
        "store fewer messages (gossip.memory), add nodes, or set cluster.oversubscribe: true to try anyway"
    )


START_S, START_PER_PROCESS_S, START_PER_PLAYER_S = 60.0, 5.0, 0.02

WAIT_S = 600.0
"""The default timeout in seconds for nodes to start or for resources to become free.

The timeout is long because a cloud machine takes minutes to boot.
"""


def start_limit(deployment: Deployment, processes: int, players: int = 0) -> float:
    """Returns the timeout, in seconds, for the next actor process to become ready.

    Unless the deployment sets a timeout, the timeout grows with the numbers of processes and players that are starting.
    """
    return deployment.start_timeout or START_S + START_PER_PROCESS_S * processes + int(START_PER_PLAYER_S * players)


def wait_limit(deployment: Deployment) -> float:
    """Returns the timeout in seconds for the resources of a run to become available."""
    return deployment.start_timeout or WAIT_S
