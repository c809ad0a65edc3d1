"""Seeds the global random generators of Python, NumPy and torch while a user's code runs."""

import random
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from typing import Any, TypeVar

import numpy as np

Result = TypeVar("Result")

_PACKAGE = __name__.partition(".")[0]

_LOCK_OF_GAMES, _LOCK_OF_OTHERS = threading.RLock(), threading.RLock()
"""Threads that a user's model starts have a lock of their own, because that model's call holds the first one."""


class _Thread(threading.local):
    """Records whether a game is calling a model in this thread."""

    is_in_game = False


_THREAD = _Thread()


@contextmanager
def seeded_globals(seed: int) -> Iterator[None]:
    """Seeds the global generators inside the block, including those of torch's devices, and restores them afterwards.

    Threads share these generators, so only one thread at a time is inside such a block.

    >>> with seeded_globals(3):
    ...     first = random.random()
    >>> with seeded_globals(3):
    ...     random.random() == first
    True
    """
    with _LOCK_OF_GAMES if _THREAD.is_in_game else _LOCK_OF_OTHERS, ExitStack() as at_end:
        at_end.callback(random.setstate, random.getstate())
        random.seed(seed)
        at_end.callback(np.random.set_state, np.random.get_state())  # noqa: NPY002
        np.random.seed(seed % 2**32)  # noqa: NPY002
        if (torch := sys.modules.get("torch")) is not None:
            at_end.callback(torch.random.set_rng_state, torch.random.get_rng_state())
            torch.default_generator.manual_seed(seed)
            if (accelerator := torch.accelerator.current_accelerator()) is not None:
                devices = torch.get_device_module(accelerator)
                # Reading a state would initialise CUDA, whereas seeding is postponed until something else does.
                if getattr(devices, "is_initialized", devices.is_available)():
                    for index in range(devices.device_count()):
                        at_end.callback(devices.set_rng_state, devices.get_rng_state(index), index)
                torch.manual_seed(seed)
        yield


def mark_game_thread() -> None:
    """Declares that all work of this thread is that of a game, so that it takes turns with the game's other threads."""
    _THREAD.is_in_game = True


def seeded_result(seed: int, function: Callable[[], Result]) -> Result:
    """Returns the result of a function without side effects, for which the global generators are seeded.

    If the function imports torch, which was therefore not seeded, it is called again.
    """
    had_torch = "torch" in sys.modules
    with seeded_globals(seed):
        result = function()
    return result if had_torch or "torch" not in sys.modules else seeded_result(seed, function)


def seed_of(*key: int) -> int:
    """Returns a seed that depends on a key of non-negative integers."""
    return int(np.random.SeedSequence(key).generate_state(1, np.uint64)[0])


@contextmanager
def seeded_for(model: object, *key: int) -> Iterator[None]:
    """Seeds the global generators from a key of non-negative integers, unless the model is built in.

    Built-in models seed them only where it is necessary, so that threads can run these models in parallel.
    """
    outer, _THREAD.is_in_game = _THREAD.is_in_game, True
    try:
        with nullcontext() if is_built_in(model) else seeded_globals(seed_of(*key)):
            yield
    finally:
        _THREAD.is_in_game = outer


@contextmanager
def seeded_call(model: object, rng: np.random.Generator, *, may_advance: bool = True) -> Iterator[None]:
    """Seeds the global generators from `rng` for one call of a model; see `seeded_for`.

    The model draws the same numbers from `rng` as without the block. If a user's model draws none, the block advances
    `rng` if it `may_advance`, so that the next call gets another seed.
    """
    key = () if is_built_in(model) else (_next_number(rng),)
    with seeded_for(model, *key):
        yield
    if may_advance and key and key == (_next_number(rng),):
        rng.bit_generator.random_raw()


def is_built_in(code: object) -> bool:
    """Returns whether this package defines a function, a class, or the class of an object."""
    return str(getattr(code, "__module__", "")).partition(".")[0] == _PACKAGE


def global_states() -> tuple[Any, ...]:
    """Returns a value that changes whenever a global generator of the CPU is used."""
    states: list[Any] = [repr(np.random.get_state()), random.getstate()]  # noqa: NPY002 - watched, not used
    if (torch := sys.modules.get("torch")) is not None:
        states.append(torch.random.get_rng_state().numpy().tobytes())
    return tuple(states)


def _next_number(rng: np.random.Generator) -> int:
    """Returns the next raw number of a generator, without advancing it."""
    bits = rng.bit_generator
    state = bits.state
    number = int(bits.random_raw())
    bits.state = state
    return number
