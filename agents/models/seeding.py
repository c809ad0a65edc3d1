"""Seeds the global random generators of Python, NumPy and torch while a user's code runs."""

import pickle
import random
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import dataclass
from functools import cache
from typing import Any

import numpy as np

_PACKAGE = __name__.partition(".")[0]

_LOCK_OF_GAMES, _LOCK_OF_OTHERS = threading.RLock(), threading.RLock()
"""Threads that a user's model starts have a lock of their own, because that model's call holds the first one."""


@dataclass
class _SharedRestoration:
    """A block of `restoring_once`. `had_torch` is whether the saved states include torch's, or None before any."""

    at_end: ExitStack
    had_torch: bool | None = None


class _Thread(threading.local):
    """Records whether a game is calling a model in this thread, and the enclosing block of `restoring_once`."""

    is_in_game = False
    shared: _SharedRestoration | None = None


_THREAD = _Thread()


def draw_seed(rng: np.random.Generator) -> int:
    """Draws a seed of 31 bits, which every library accepts."""
    return int(rng.integers(2**31))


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
    shared, _THREAD.shared = _THREAD.shared, None  # A block inside this one must restore the states itself.
    try:
        with ExitStack() as at_end:
            if shared is None:
                _save_states(at_end)
            elif shared.had_torch != ("torch" in sys.modules):
                _save_states(shared.at_end)
                shared.had_torch = "torch" in sys.modules
            random.seed(seed)
            np.random.seed(seed % 2**32)  # noqa: NPY002
            if (torch := sys.modules.get("torch")) is not None:
                torch.default_generator.manual_seed(seed)
                if has_accelerator():
                    _seed_accelerator(torch, seed)
            yield
    finally:
        _THREAD.shared = shared


@contextmanager
def restoring_once() -> Iterator[None]:
    """Lets the blocks of `seeded_globals` in this one restore the global generators together, at its end.

    Saving their states costs ten times as much as seeding them. The code between the blocks must not draw from them.
    """
    outer = _THREAD.shared
    try:
        with ExitStack() as at_end:
            _THREAD.shared = _SharedRestoration(at_end)
            yield
    finally:
        _THREAD.shared = outer


def mark_game_thread() -> None:
    """Declares that all work of this thread is that of a game, so that it takes turns with the game's other threads."""
    _THREAD.is_in_game = True


def seeded_result[Result](seed: int, function: Callable[[], Result]) -> Result:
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
    states: list[Any] = [pickle.dumps(np.random.get_state(legacy=False)), random.getstate()]  # noqa: NPY002
    if (torch := sys.modules.get("torch")) is not None:
        states.append(torch.random.get_rng_state().numpy().tobytes())
    return tuple(states)


def _save_states(at_end: ExitStack) -> None:
    """Reserves the global generators for this thread, and lets `at_end` restore and release them."""
    at_end.enter_context(_LOCK_OF_GAMES if _THREAD.is_in_game else _LOCK_OF_OTHERS)
    at_end.callback(random.setstate, random.getstate())
    at_end.callback(np.random.set_state, _numpy_state())
    if (torch := sys.modules.get("torch")) is None:
        return
    at_end.callback(torch.random.set_rng_state, torch.random.get_rng_state())
    if has_accelerator():
        devices = _accelerators(torch)
        # Reading a state initialises CUDA, and so applies a seed that the user has set before. No memory is taken.
        for index in range(devices.device_count()):
            at_end.callback(devices.set_rng_state, devices.get_rng_state(index), index)


def _seed_accelerator(torch: Any, seed: int) -> None:
    """Seeds each GPU. `torch.manual_seed` would take milliseconds, for all the kinds of devices that are absent."""
    devices = _accelerators(torch)
    getattr(devices, "manual_seed_all", devices.manual_seed)(seed)


def _accelerators(torch: Any) -> Any:
    return torch.get_device_module(torch.accelerator.current_accelerator())


@cache
def has_accelerator() -> bool:
    """Returns whether torch can use a GPU."""
    return bool(sys.modules["torch"].accelerator.is_available())


def _numpy_state() -> dict[str, Any]:
    """Returns the state of NumPy's global generator, in a form that NumPy restores quickly."""
    state = np.random.get_state(legacy=False)  # noqa: NPY002
    if state["bit_generator"] == "MT19937":  # Its 624 words are read one by one, which is slow for an array.
        state["state"]["key"] = state["state"]["key"].tolist()
    return state


def _next_number(rng: np.random.Generator) -> int:
    """Returns the next raw number of a generator, without advancing it."""
    bits = rng.bit_generator
    state = bits.state
    number = int(bits.random_raw())
    bits.state = state
    return number
