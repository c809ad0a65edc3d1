"""Decides which players share the GPUs of a cluster, and checks that they get the devices that their models name."""

import math
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import replace

from .....games import Game, PlayerSpec
from .....games.model_traits import ModelFactory
from ..deployment import Deployment
from ..errors import ShortageError, named
from ..nodes import SHARED_GPU, Node, Request
from ..placement import find_shortage, left_after
from ..provisioning import provide

type Devices = Mapping[Hashable, set[str]]
"""The options `device` of each player's models. Only players that can use a GPU are included."""


def gpu_devices(game: Game) -> Devices:
    """Returns the devices of the players that can use a GPU."""
    devices = {player: _devices(spec) for player, spec in game.specs.items() if not spec.commons}
    return {player: own for player, own in devices.items() if can_use_gpu(own)}


def can_use_gpu(devices: Iterable[str]) -> bool:
    """Returns whether models with these options `device` use a GPU if their process sees one."""
    return any(device == "auto" or _is_cuda(device) for device in devices)


def needs_gpu(devices: Iterable[str]) -> bool:
    """Returns whether models with these options `device` fail without a GPU."""
    return any(map(_is_cuda, devices))


def highest_number(devices: Iterable[str]) -> int | None:
    """Returns the highest number by which a device names its GPU, or None if none has a number.

    >>> highest_number(["auto", "cuda:0", "cuda:2"]), highest_number(["cuda"])
    (2, None)
    """
    numbers = [device.removeprefix("cuda:") for device in devices if _is_cuda(device)]
    return max((int(number) for number in numbers if number.isdecimal()), default=None)


def with_needed_gpus(deployment: Deployment, devices: Devices) -> Deployment:
    """Returns the deployment in which the players that need a GPU share one, unless they have their own request.

    Raises:
        ValueError: a player requests too few GPUs for its device.
    """
    sharers = set()
    for player, own in devices.items():
        if not needs_gpu(own):
            continue
        gpus = deployment.given_gpus(player)
        if gpus is None:
            sharers.add(player)
        elif math.ceil(gpus) <= (highest_number(own) or 0):
            raise ValueError(
                f"the device of {named([player])} is {max(filter(_is_cuda, own))}, but its actor sees only the "
                f"{gpus:g} GPUs that it requests; change cluster.gpus, or set model.options.device=auto"
            )
    return replace(deployment, _gpu_sharers=frozenset(sharers))


def with_shared_gpus(
    deployment: Deployment, devices: Devices, players: Sequence[Hashable], nodes: Sequence[Node]
) -> Deployment:
    """Returns the result of `with_needed_gpus`, in which the players with the device `auto` also share the GPUs.

    Such a player stays on the CPU if no GPU is left on the nodes with its labels. All of them do if the nodes with GPUs
    are too small for the CPUs or the memory that their actors request.
    """
    least = with_needed_gpus(deployment, devices)
    if not devices or not any(node.gpus for node in nodes):
        return least
    reserving = [request for request in least.requests(players).values() if request.reserves_gpus]
    left = left_after(reserving, nodes)
    sharers = set(least._gpu_sharers)
    for player in devices:
        request = replace(least.request_of(player), gpus=SHARED_GPU)
        if least.given_gpus(player) is None and any(node.room(request) for node in left):
            sharers.add(player)
    shared = replace(least, _gpu_sharers=frozenset(sharers))
    return shared if find_shortage(shared.needed(players), nodes) is None else least


def provide_gpu(deployment: Deployment, request: Request, count: int = 1, *, private: bool = False) -> Sequence[Node]:
    """Waits until the cluster has a GPU for one process with this request, and returns the nodes of the cluster.

    A cluster that can grow is asked for `count` such processes. `private` is as for `provide`.

    Raises:
        ShortageError: the cluster cannot provide a GPU.
    """
    try:
        return provide({request: 1}, {request: count}, deployment, private=private)
    except ShortageError:
        raise ShortageError(
            "the models have the device cuda, but no node has a GPU; add one, or set model.options.device=auto"
        ) from None


def require_numbered_gpus(deployment: Deployment, devices: Devices, nodes: Sequence[Node]) -> None:
    """Raises `ShortageError` if a player that shares GPUs may be placed on a node that lacks the GPU that it names."""
    for player, own in devices.items():
        number = highest_number(own)
        if number is None or player not in deployment._gpu_sharers:
            continue
        request = deployment.request_of(player)
        fewest = min((node.gpus for node in nodes if node.room(request)), default=0)
        if fewest <= number:
            raise ShortageError(
                f"the device of {named([player])} is cuda:{number}, but it may be placed on a node whose last GPU is "
                f"cuda:{fewest - 1:g}; set model.options.device=cuda to share all GPUs, or select nodes with "
                "cluster.labels"
            )


def gpu_notes(game: Game, deployment: Deployment, nodes: Sequence[Node]) -> list[str]:
    """Returns the notes on reserved GPUs that stay idle, and on players that get none of the cluster's GPUs."""
    if not any(node.gpus for node in nodes):
        return []
    notes = []
    unserved = [
        player
        for player in gpu_devices(game)
        if deployment.given_gpus(player) is None and player not in deployment._gpu_sharers
    ]
    if unserved:
        notes.append(
            f"no GPU is shared with {named(unserved)}, because the GPUs are reserved, or their nodes lack the labels "
            "or resources that the section cluster requests"
        )
    idle = [player for player, spec in game.specs.items() if deployment.given_gpus(player) and _is_on_cpu(spec)]
    if idle:
        notes.append(
            f"the GPUs that are reserved for {named(idle)} stay idle, because their models use the CPU; leave "
            "cluster.gpus out, or set model.options.device=auto for neural models"
        )
    return notes


def _devices(spec: PlayerSpec) -> set[str]:
    """Returns the known options `device` of a player's generator and personal model."""
    devices = set[str | None]()
    if isinstance(spec.model, ModelFactory):
        devices.add(spec.model.device)
    if spec.personal is not None:
        devices.add(spec.personal.device)
    return {device for device in devices if device is not None}


def _is_on_cpu(spec: PlayerSpec) -> bool:
    """Returns whether a player is known to use only the CPU. A user's model without the option may use any device."""
    devices = _devices(spec)
    if spec.model is None:
        devices.add("cpu")
    return devices == {"cpu"}


def _is_cuda(device: str) -> bool:
    return device.partition(":")[0] == "cuda"
