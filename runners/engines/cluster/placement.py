"""Checks whether the processes of a run fit on a set of nodes, with Ray's accounting of resources."""

import math
from collections.abc import Iterable, Mapping, Sequence

from rich.filesize import decimal

from ....topology._support.phrases import abridged, counted
from .nodes import RESOLUTION, RESOURCES, SHARED_GPU, Node, Request, rounded

type Demand = Mapping[Request, int]
"""A mapping from each resource request to the number of processes that make this request."""


_LISTED = 5


def find_shortage(demand: Demand, nodes: Sequence[Node]) -> str | None:
    """Returns a reason why the processes cannot all run at once, or None if none is found.

    Placing the processes is a bin-packing problem, and only necessary conditions are checked. A reported shortage is
    therefore always real, but a shortage may go undetected. The answer is exact if all requests are equal.

    >>> find_shortage({Request(gpus=1.0): 3}, [Node(8.0, gpus=2.0)])
    'there is no room for 3 processes with 1 GPU each on 1 node with a total of 2 GPUs and 8 CPUs'
    """
    matching = {}
    for labels in dict.fromkeys(request.labels for request in demand):
        matching[labels] = {k for k, node in enumerate(nodes) if node.fits(dict(labels))}
        if not matching[labels]:
            return f"no node has the labels {dict(labels)}"
    for places in matching.values():
        eligible = [nodes[k] for k in places]
        confined = {request: count for request, count in demand.items() if matching[request.labels] <= places}
        if not _may_fit(confined, eligible):
            where = f"{counted(len(eligible), 'node')} with a total of {describe_supply(eligible, confined)}"
            return f"there is no room for {describe(confined)} on {where}"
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


def describe_supply(nodes: Sequence[Node], demand: Demand) -> str:
    """Formats how much the nodes have of each resource that a demand requests."""
    supplies = {name: supply_of(nodes, name) for name in RESOURCES if total_of(demand, name)}
    return " and ".join(_amount(name, supply) for name, supply in supplies.items() if supply < math.inf)


def _may_fit(demand: Demand, nodes: Sequence[Node]) -> bool:
    """Returns whether the nodes have enough of each resource, and room for all processes of each size or larger."""
    for size in {Request(one.cpus, one.gpus, one.memory) for one in demand}:
        larger = sum(
            count
            for request, count in demand.items()
            if all(getattr(request, name) >= getattr(size, name) for name in RESOURCES)
        )
        if larger > sum(node.room(size) for node in nodes):
            return False
    return all(total_of(demand, name) <= supply_of(nodes, name) + RESOLUTION / 2 for name in RESOURCES)


def supply_of(nodes: Sequence[Node], resource: str) -> float:
    """Returns how much of a resource all nodes have together."""
    return float(sum(getattr(node, resource) for node in nodes))


def total_of(demand: Demand, resource: str) -> float:
    """Returns how much of a resource all requests take together."""
    return sum(rounded(getattr(request, resource)) * count for request, count in demand.items())


def _amount(resource: str, amount: float) -> str:
    if resource == "memory":
        return f"{decimal(int(amount))} of memory"
    if resource == "gpus" and amount == SHARED_GPU:
        return "a shared GPU"
    name = "GPU" if resource == "gpus" else "CPU"
    return f"{round(amount, 4):g} {name}{'' if amount == 1 else 's'}"
