"""The settings of torch that make a network's results repeatable."""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from typing import Any

import torch
import torch.utils.deterministic
from torch.nn.attention import SDPBackend, sdpa_kernel

from .....topology._support.machine_limits import usable_cpus

_MOST_PARALLEL = 8
"""The number of threads beyond which calls of networks mostly wait for Python's interpreter lock."""

_usable_cpus = cache(usable_cpus)


def parallel_calls(device: torch.device) -> int:
    """Returns the number of threads in which this process may call networks at once.

    Users limit it with `OMP_NUM_THREADS`, and actors and parallel trials set that variable to their share of the cores.
    """
    if device.type != "cpu":
        return 1
    limit = os.environ.get("OMP_NUM_THREADS", "")
    return max(1, min(int(limit) if limit.isdecimal() else _MOST_PARALLEL, _usable_cpus(), _MOST_PARALLEL))


def use_threads(count: int) -> None:
    """Sets the number of threads that torch uses for one CPU operation in this process.

    With one thread, a player's results do not depend on the number of cores. Running players in parallel is also faster
    than parallelising one small step.
    """
    if torch.get_num_threads() != count:
        torch.set_num_threads(count)


@contextmanager
def exact_convolutions() -> Iterator[None]:
    """Keeps a GPU from rounding the inputs of convolutions to TF32 in the block, so that results can be compared."""
    flags: Any = torch.backends.cudnn.conv  # type: ignore[attr-defined]
    before = flags.fp32_precision
    flags.fp32_precision = "ieee"
    try:
        yield
    finally:
        flags.fp32_precision = before


@contextmanager
def deterministic_kernels(*, trains: bool) -> Iterator[None]:
    """Asks for the deterministic kernels of a GPU within the block, and restores the user's flags afterwards.

    An operation that has no such kernel still runs, and torch warns of it. In that mode, the fused kernels of attention
    have nondeterministic gradients, so a block that `trains` uses the plain one. A user who has made nondeterminism an
    error keeps that setting, and the fused kernels.
    """
    was_enabled = torch.are_deterministic_algorithms_enabled()
    only_warned = torch.is_deterministic_algorithms_warn_only_enabled()
    is_strict = was_enabled and not only_warned
    with ExitStack() as at_end:
        at_end.callback(torch.use_deterministic_algorithms, was_enabled, warn_only=only_warned)
        torch.use_deterministic_algorithms(True, warn_only=not is_strict)
        # A benchmark chooses kernels by their times, and filling each new tensor would double the number of kernels.
        for flags, name in (
            (torch.backends.cudnn, "benchmark"),
            (torch.utils.deterministic, "fill_uninitialized_memory"),
        ):
            at_end.callback(setattr, flags, name, getattr(flags, name))
            setattr(flags, name, False)
        if trains and not is_strict:
            at_end.enter_context(sdpa_kernel(SDPBackend.MATH))
        yield
