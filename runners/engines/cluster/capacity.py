"""Estimates of the memory and the time that a cluster needs for a run.

The memory of a torch module includes its gradients, optimiser and checkpoint. Each further node needs memory for its
own services of Ray. A run that exceeds the cluster's memory by less than the error of the estimate starts with a
warning.
"""

import logging
import math
import sys
from collections.abc import Hashable, Iterable, Mapping, Sequence

from rich.filesize import decimal

from ....games import Game, PlayerSpec
from ....games.model_traits import ModelFactory, ModelTags, tags_of
from ..published import PublishedBatches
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
    free = list(nodes)
    sharing = [0] * len(nodes)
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

DRIVER_BYTES = 330 * MIB
RAY_BYTES = 170 * MIB
"""The memory of the driver, with the library files that all processes share, and of Ray's services on one node.

These and the following sizes were measured with `benchmarks/timing/default_games.py --memory`.
"""

_FITTING_PROCESS_BYTES = 170 * MIB
"""The memory of a worker with the libraries and the work arrays of the default generators or of a personal model."""

_FITTED_BYTES = 400_000
_FITTED_BYTES_PER_VALUE = 5_000
"""The memory of a default generator with its checkpoint and its results, and the increase for each value of a row."""

_PARAMETER_COPIES = 10
"""A network has weights, gradients and two moments of Adam. A checkpoint briefly holds three of them twice."""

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
    """Estimates the peak memory of a run of `moves` moves, and the time to start its actors on `cpus` CPUs.

    The memory is the sum over the driver, Ray's services on one node, and the actors with their rows, messages and
    models. The size of a model is known for the default generators, and for torch modules other than language models.
    Activations, personal models, test rows and the samples of measurements are not sized.
    """
    homes = deployment.homes(game.players)
    processes = len(set(homes.values()))
    specs = game.specs.values()
    neural = "torch" in sys.modules and any(spec.model is not None for spec in specs)
    process, seconds = PROCESS_COSTS[neural]
    if any(spec.personal is not None or _tags(spec).few_exchanges for spec in specs):
        process = max(process, _FITTING_PROCESS_BYTES)
    players = sum(_bytes_of_player(game, player) for player in homes)
    players += _bytes_of_messages(game, homes, deployment.persistence.kept, moves)
    memory = DRIVER_BYTES + RAY_BYTES + processes * process + players

    # The driver is not part of the memory that Ray reports. All but Ray and its bare workers may be 1.5 times too high.
    uncertain = players + processes * (process - PROCESS_COSTS[False][0])
    margin = DRIVER_BYTES + uncertain // 3
    building = len(homes) * (PLAYER_SECONDS[0] + PLAYER_SECONDS[1] / min(processes, max(cpus, 1.0)))
    return StartEstimate(processes, len(homes), memory, seconds * max(1.0, processes / cpus) + building, margin)


def _tags(spec: PlayerSpec) -> ModelTags:
    """Returns a model's tags without building it. The default generators have `few_exchanges`, and trees `refits`."""
    if not isinstance(spec.model, ModelFactory):
        return ModelTags()
    traits = spec.model.known_traits
    return tags_of(spec.model.source if traits is None else traits.model_class)


def _bytes_of_player(game: Game, player: Hashable) -> int:
    """Estimates the memory of a player's model, and of its private rows in the actor and in the driver."""
    spec = game.specs[player]
    tags = _tags(spec)
    row = spec.variables.row_bytes
    total = PLAYER_BYTES + 2 * spec.rows * row
    if tags.few_exchanges:
        total += _FITTED_BYTES + _FITTED_BYTES_PER_VALUE * sum(variable.size for variable in spec.variables)
    if tags.few_exchanges and tags.refits:  # The model and its checkpoint hold the rows that it resamples.
        total += 2 * row * sum(game.specs[sender].samples for sender in game.graph.pred[player] if sender != player)
    if isinstance(spec.model, ModelFactory) and (traits := spec.model.known_traits) is not None:
        total += _PARAMETER_COPIES * traits.parameter_bytes
    return total


def _bytes_of_messages(game: Game, homes: Mapping[Hashable, int], kept: PublishedBatches | None, moves: int) -> int:
    """Estimates the memory of the messages in mailboxes, and of those that are kept for an audit."""
    total = 0
    for sender, spec in game.specs.items():
        copies: dict[Hashable, int] = {}
        for receiver in game.graph.succ[sender].keys() - {sender}:
            other = game.specs[receiver]
            # The receivers in one process share a message, unless each has its own sample or selection of rows.
            is_own = spec.gossip.fresh or other.gossip.keeps.budget
            holder = (homes[receiver], receiver if is_own else None)
            copies[holder] = max(copies.get(holder, 0), _stored_rows(spec, other, moves))
        rows = sum(copies.values())
        if kept is not None and copies:
            rows += (
                min(kept.limit_of(sender), moves + 1) * spec.samples * (len(copies) + 1)
            )  # The driver collects a copy.
        total += rows * spec.variables.row_bytes
    return total


def _stored_rows(sender: PlayerSpec, receiver: PlayerSpec, moves: int) -> int:
    """Returns the most rows of one sender in a mailbox. Rows that get replaced count twice, as old and new coexist."""
    keeps = receiver.gossip.keeps
    if most := keeps.budget or sender.samples * (keeps.window or 0):
        return 2 * most
    every = (sender if sender.gossip.pushes else receiver).gossip.every
    return sender.samples * (1 if every is None else 1 + moves // every)


def require_room(estimate: StartEstimate, resources: Mapping[str, float]) -> None:
    """Refuses a run that exceeds the available resources, and warns if it does so only within the estimate's margin.

    Arguments:
        estimate: the resources that the run needs.
        resources: the available resources, as `ray.cluster_resources()` returns them. The key `CPU` holds the number of
            CPUs, and the keys `memory` and `object_store_memory` together hold the memory in bytes.

    Raises:
        TooLargeError: the run needs too much memory, or more than `PROCESSES_PER_CPU` processes per CPU.
    """
    cpus = resources.get("CPU", 1.0)
    memory = resources.get("memory", math.inf) + resources.get("object_store_memory", 0.0)
    most = int(PROCESSES_PER_CPU * cpus)
    if estimate.memory - estimate.margin > memory:
        lack = f"only {decimal(int(memory))} of memory is available"
    elif estimate.processes > most:
        lack = f"{cpus:g} CPUs take at most {most} processes ({PROCESSES_PER_CPU} each)"
    else:
        if estimate.memory > memory:
            logging.getLogger(__name__).warning("%s; the available %s may not suffice", estimate, decimal(int(memory)))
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
