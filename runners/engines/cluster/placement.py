"""Checks whether the processes of a run fit on a set of nodes, with Ray's accounting of resources."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from rich.filesize import decimal

from ....topology._support.phrases import abridged, counted
from .nodes import RESOLUTION, RESOURCES, Node, Request, rounded

type Demand = Mapping[Request, int]
"""A mapping from each resource request to the number of processes that make this request."""

_NAMES = {"cpus": "CPUs", "gpus": "GPUs", "memory": "memory"}

_LISTED = 5


@dataclass(frozen=True)
class Shortage:
    """The reason why processes cannot be placed on the nodes of a cluster.

    `resource` names what is lacking, and is `labels`, `gpus`, `memory` or `cpus`. `reason` is the text for the user.
    """

    resource: str
    reason: str

    def __str__(self) -> str:
        return self.reason


def find_shortage(demand: Demand, nodes: Sequence[Node], *, free: bool = False) -> Shortage | None:
    """Returns a reason why the processes cannot all run at once, or None if none is found.

    Placing the processes is a bin-packing problem, and only necessary conditions are checked. A reported shortage is
    therefore always real, but a shortage may go undetected. The answer is exact if all requests are equal.

    Arguments:
        demand: the number of processes that make each resource request.
        nodes: the resources of each node.
        free: whether `nodes` holds the unused resources instead of the totals. This changes only the wording of the
            reason.

    >>> print(find_shortage({Request(gpus=1.0): 3}, [Node(8.0, gpus=2.0)]))
    there are too few GPUs for 3 processes with 1 GPU each: the cluster has 2 GPUs, with room for 2
    """
    matching = {
        labels: frozenset(k for k, node in enumerate(nodes) if node.fits(dict(labels)))
        for labels in {request.labels for request in demand}
    }
    for request in demand:
        if not matching[request.labels]:
            return Shortage("labels", f"no node has the labels {dict(request.labels)}")
    for labels in dict.fromkeys(request.labels for request in demand):
        eligible = [nodes[k] for k in matching[labels]]
        confined = {request: count for request, count in demand.items() if matching[request.labels] <= matching[labels]}
        if found := _too_many(confined, eligible) or _too_much(confined, eligible):
            resource, processes, detail = found
            owner = f"the nodes with the labels {dict(labels)} have" if labels else "the cluster has"
            total = _amount(resource, sum(getattr(node, resource) for node in eligible)) + (" free" if free else "")
            lack = "there is too little" if resource == "memory" else "there are too few"
            return Shortage(resource, f"{lack} {_NAMES[resource]} for {describe(processes)}: {owner} {total}{detail}")
    return None


def left_after(requests: Iterable[Request], nodes: Sequence[Node]) -> list[Node]:
    """Returns the resources that remain on each node after processes with these requests are placed.

    A process that fits on no node is skipped.
    """
    left = list(nodes)
    for request in sorted(requests, key=lambda one: (one.gpus, one.memory, one.cpus), reverse=True):
        chosen = next((k for k, node in enumerate(left) if node.room(request)), None)
        if chosen is not None:
            left[chosen] = left[chosen].without(request.explicit)
    return left


def describe(demand: Demand) -> str:
    """Formats the first few resource requests of a demand for an error message.

    >>> describe({Request(cpus=0.5, gpus=1.0): 4, Request(memory=2e10, labels=(("site", "north"),)): 1})
    "4 processes with 1 GPU and 0.5 CPUs each, 1 process with 20.0 GB of memory on a node with {'site': 'north'}"
    """
    parts = []
    for request, count in demand.items():
        amounts = [_amount(name, amount) for name in RESOURCES if (amount := getattr(request.explicit, name))]
        part = counted(count, "process", "processes")
        if amounts:
            part += f" with {' and '.join(amounts)}" + ("" if count == 1 else " each")
        parts.append(part + (f" on a node with {dict(request.labels)}" if request.labels else ""))
    return abridged(parts, _LISTED)


def _too_many(demand: Demand, nodes: Sequence[Node]) -> tuple[str, Demand, str] | None:
    """Finds a resource request for which the nodes have too little room, or returns None.

    For each distinct request, the function counts how many such processes fit on the nodes. It compares this count with
    the number of processes that request at least as much of every resource. The result holds the name of the lacking
    resource, the processes concerned, and a detail for the error message.
    """
    for size in dict.fromkeys(Request(one.cpus, one.gpus, one.memory) for one in demand):
        larger = {
            request: count
            for request, count in demand.items()
            if all(getattr(request, name) >= getattr(size, name) for name in RESOURCES)
        }
        room = sum(node.room(size) for node in nodes)
        if sum(larger.values()) > room:
            alone = {name: sum(node.room_by(name, size) for node in nodes) for name in RESOURCES}
            lacking = [name for name in RESOURCES if alone[name] < sum(larger.values())]
            resource = lacking[0] if lacking else min(RESOURCES, key=alone.__getitem__)
            detail = f", with room for {room}"
            if not lacking:
                detail += ", because the other resources must be on the same node"
            elif sum(getattr(node, resource) for node in nodes) + RESOLUTION / 2 >= total_of(larger, resource):
                part = "a fraction cannot span GPUs" if resource == "gpus" and size.gpus < 1 else None
                detail += f", because {part or 'a process cannot span nodes'}"
            return resource, larger, detail
    return None


def _too_much(demand: Demand, nodes: Sequence[Node]) -> tuple[str, Demand, str] | None:
    """Finds a resource of which the processes together request more than the nodes have, or returns None.

    The result is a tuple of the resource's name, the part of `demand` that requests the resource, and an empty string.
    The string takes the place of the error detail that `_too_many` returns.
    """
    for resource in RESOURCES:
        if total_of(demand, resource) > sum(getattr(node, resource) for node in nodes) + RESOLUTION / 2:
            return resource, {request: count for request, count in demand.items() if getattr(request, resource)}, ""
    return None


def total_of(demand: Demand, resource: str) -> float:
    """Returns how much of a resource all requests take together."""
    return sum(rounded(getattr(request, resource)) * count for request, count in demand.items())


def _amount(resource: str, amount: float) -> str:
    if resource == "memory":
        return f"{decimal(int(amount))} of memory"
    name = _NAMES[resource]
    return f"{round(amount, 4):g} {name[:-1] if amount == 1 else name}"
