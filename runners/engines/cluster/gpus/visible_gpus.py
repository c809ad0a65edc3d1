"""Selects the GPUs that a Ray worker sees if it shares them.

A worker that shares GPUs requests the smallest amount that Ray counts, so any number of runs and replacements fit. Ray
then chooses a node with a GPU, but puts all such workers on the same device. Each worker therefore selects its own
device, before it initialises CUDA.
"""

import itertools
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

from .. import ray_internals

_RESERVED = 0.05
"""The amount of a node's GPUs in use above which some of them count as reserved. It equals 500 sharing workers."""


def after_selecting[Result](select: Callable[[], None], function: Callable[[], Result]) -> Result:
    """Selects the GPUs of this worker, and then returns the result of a function."""
    select()
    return function()


def select_one_gpu() -> None:
    """Lets this worker see one GPU, so that all sharing workers of its node are spread evenly over the node's GPUs.

    If a process has reserved GPUs on the node, the worker keeps the GPU that Ray gave it, because Ray does not report
    which ones are reserved.
    """
    node_id, gpus = _this_node()
    free = ray_internals.free_resources().get(node_id, {}).get("GPU", 0.0)
    if gpus > 1 and gpus - free < _RESERVED:
        number, _ = _ticket(node_id)
        ray_internals.show_gpus([number % gpus])


def select_all_gpus() -> None:
    """Lets this worker see all GPUs of its node, so that `cuda:1` means the same as outside Ray."""
    _, gpus = _this_node()
    ray_internals.show_gpus(range(gpus))


def _this_node() -> tuple[str, int]:
    """Returns the ID of this worker's node, and its number of GPUs."""
    import ray

    node_id = ray.get_runtime_context().get_node_id()
    nodes: list[dict[str, Any]] = ray.nodes()  # type: ignore[no-untyped-call]
    (resources,) = [node["Resources"] for node in nodes if node["NodeID"] == node_id]
    return node_id, int(resources["GPU"])


@cache
def _ticket(node_id: str) -> tuple[int, object]:
    """Returns the lowest number that no other live process on the node holds, with the lock that holds it.

    The cache keeps the lock until this process ends, so the replacement of a dead process gets the same number.
    """
    import filelock

    folder = Path(ray_internals.session_folder())
    numbers = itertools.count()
    while True:
        number = next(numbers)
        lock = filelock.FileLock(folder / f"gpu-{node_id}-{number}.lock", thread_local=False)
        try:
            lock.acquire(blocking=False)
        except filelock.Timeout:
            continue
        return number, lock
