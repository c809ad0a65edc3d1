"""The resources that Ray nodes have and that processes request, and the estimated cost of a start."""

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from rich.filesize import decimal

from ....topology._support.phrases import counted

RESOLUTION = 1e-4
"""The smallest amount of a resource that Ray distinguishes."""

SHARED_GPU = RESOLUTION
"""The amount of GPU that a process requests in order to share a GPU with any number of others; see `gpus`."""

PROCESSES_PER_GPU = 8
"""The most processes that share a GPU by default. Each needs about 0.5 GB of its memory, and seconds to start."""

RESOURCES = ("gpus", "memory", "cpus")
"""The names of the numeric fields of `Request` and `Node`."""


@dataclass(frozen=True)
class Request:
    """The resources that one process needs on a single node.

    Arguments:
        cpus: the number of CPUs. The value `RESOLUTION` is a placeholder for an equal share of the cluster's CPUs. The
            share is computed later.
        gpus: a fraction of one GPU, a whole number of GPUs, or `SHARED_GPU`.
        memory: the memory in bytes.
        labels: the label selectors that the node must match, as sorted pairs.
    """

    cpus: float = RESOLUTION
    gpus: float = 0.0
    memory: float = 0.0
    labels: tuple[tuple[str, str], ...] = ()

    @property
    def is_share(self) -> bool:
        """Whether the request names no amount of CPUs, GPUs or memory, and so gets an equal share of the CPUs."""
        return self == Request(labels=self.labels)

    @property
    def shares_gpu(self) -> bool:
        """Whether the process uses a GPU without reserving a part of it."""
        return self.gpus == SHARED_GPU

    @property
    def reserves_gpus(self) -> bool:
        """Whether the process reserves at least a part of a GPU."""
        return self.gpus > SHARED_GPU

    @property
    def explicit(self) -> Request:
        """A copy of the request that contains only the explicitly requested resources.

        If `cpus` is the placeholder for an equal share of the cluster's CPUs, the copy requests 0 CPUs.
        """
        return replace(self, cpus=0.0) if self.cpus == RESOLUTION else self

    @property
    def occupied_gpus(self) -> float:
        """The amount of GPU that one process effectively occupies.

        Processes that share a device may leave a remainder that is too small for another process. This remainder is
        divided among them. For example, only two requests for 0.4 GPUs fit on a device, so each occupies 0.5 GPUs.

        >>> Request(gpus=0.4).occupied_gpus
        0.5
        """
        return 1 / _times(1.0, rounded(self.gpus)) if 0 < self.gpus < 1 else self.gpus


@dataclass(frozen=True)
class Node:
    """A machine of the cluster, with the CPUs, GPUs, labels and bytes of memory that Ray reports for it."""

    cpus: float
    gpus: float = 0.0
    labels: Mapping[str, str] = field(default_factory=dict)
    memory: float = math.inf

    def fits(self, selectors: Mapping[str, str]) -> bool:
        """Returns whether the node matches Ray label selectors of the forms `a`, `!a` and `in(a, b)`."""
        for name, selector in selectors.items():
            wanted = selector.removeprefix("!").strip()
            choices = wanted[3:-1].split(",") if wanted.startswith("in(") else [wanted]
            listed = self.labels.get(name) in [choice.strip() for choice in choices]
            if listed == selector.startswith("!"):
                return False
        return True

    def room(self, request: Request) -> float:
        """Returns how many processes with this request fit on the node. The result is infinite for an empty request.

        A fraction of a GPU must come from a single device. If some devices are partly in use, Ray reports only their
        total free capacity, and the result is an upper bound.

        >>> Node(8.0, gpus=2.0).room(Request(gpus=0.4))
        4
        """
        if not self.fits(dict(request.labels)):
            return 0
        gpus = rounded(request.gpus) if self.gpus % 1 else request.occupied_gpus
        return min(
            _times(self.cpus, rounded(request.cpus)), _times(self.gpus, gpus), _times(self.memory, request.memory)
        )

    def without(self, request: Request) -> Node:
        """Returns a copy of the node with the resources that remain after a process with this request is placed."""
        return replace(
            self,
            cpus=max(self.cpus - request.cpus, 0.0),
            gpus=max(self.gpus - request.occupied_gpus, 0.0),
            memory=max(self.memory - request.memory, 0.0),
        )


def gpu_places(nodes: Iterable[Node]) -> int:
    """Returns the number of processes that share the GPUs of these nodes by default."""
    return PROCESSES_PER_GPU * sum(math.ceil(node.gpus) for node in nodes)


def rounded(amount: float) -> float:
    """Rounds a resource amount down to a multiple of `RESOLUTION`, as Ray does."""
    return math.floor(amount * 10_000 + 1e-6) / 10_000 if amount < math.inf else amount


def _times(amount: float, part: float) -> float:
    if part == 0 or amount == math.inf:
        return math.inf
    return int(amount / part + 1e-9)  # In floating point, 0.3 / 0.1 is less than 3.


MIB = 2**20


@dataclass(frozen=True)
class StartEstimate:
    """The estimated cost of starting a run's actors.

    `memory` is the peak of the whole run in bytes; see `estimate_start`. The run may still fit if up to `margin` of
    these bytes are lacking. `seconds` is the start-up time if the CPUs are otherwise idle.
    """

    processes: int
    players: int
    memory: int
    seconds: float
    margin: int = 0

    def __str__(self) -> str:
        where = f"{counted(self.players, 'player')} in {counted(self.processes, 'process', 'processes')}"
        return f"{where}: about {decimal(self.memory)} of memory, {self.seconds:.0f} s to start"
