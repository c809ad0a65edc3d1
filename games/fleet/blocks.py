"""Blocks of array rows. Threads process the blocks in parallel."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from ...topology._support.machine_limits import usable_cpus

BLOCK = 16_384
"""The number of rows in a block. Each block has its own random stream, so changing this number changes the results."""


_CACHE_LINE = 64


@final
class Blocks:
    """A thread pool that processes the blocks of an array. NumPy and SciPy release the GIL while they compute.

    Arguments:
        threads: the number of threads. The default is one for each processor that this process may use. With 1, the
            work runs in the caller's thread.

    Raises:
        ValueError: `threads` is below 1.

    >>> total = np.zeros(3)
    >>> with Blocks(2) as blocks:
    ...     blocks.run(3, lambda number, rows: total.__setitem__(rows, 1.0))
    >>> total
    array([1., 1., 1.])
    """

    def __init__(self, threads: int | None = None) -> None:
        if threads is not None and threads < 1:
            raise ValueError(f"threads is {threads}, expected at least 1")
        self.threads = threads or usable_cpus()
        self._pool = ThreadPoolExecutor(self.threads) if self.threads > 1 else None

    def __enter__(self) -> Blocks:
        return self

    def __exit__(self, *_: object) -> None:
        if self._pool is not None:
            self._pool.shutdown(cancel_futures=True)

    def run(self, n: int, work: Callable[[int, slice], None]) -> None:
        """Splits n rows into blocks, calls `work(number, rows)` with each block's index and slice, and waits."""
        parts = block_rows(n)
        if self._pool is None or len(parts) < 2:
            for number, rows in enumerate(parts):
                work(number, rows)
        else:
            list(self._pool.map(work, range(len(parts)), parts))  # waits, and propagates exceptions


def block_rows(n: int) -> list[slice]:
    """Returns the slice of each block of an array with n rows."""
    return [slice(low, min(low + BLOCK, n)) for low in range(0, n, BLOCK)]


@final
class BlockStreams:
    """Independent random generators, one for each block of array rows.

    Each generator is created on first use from the seed, the purpose and the number of its block.

    Arguments:
        seed: the seed of all streams.
        purpose: a number that distinguishes this use of random numbers from others.
    """

    def __init__(self, seed: int, purpose: int) -> None:
        self._seed, self._purpose = seed, purpose
        self._streams: list[np.random.Generator] = []

    def upto(self, rows: int) -> list[np.random.Generator]:
        """Returns a list of random generators, one for each block into which an array with `rows` rows is split.

        Missing generators are created here, so call this method before the threads start to use them.
        """
        for number in range(len(self._streams), -(-rows // BLOCK)):
            sequence = np.random.SeedSequence(self._seed, spawn_key=(self._purpose, number))
            self._streams.append(np.random.Generator(np.random.SFC64(sequence)))
        return self._streams

    def state(self) -> list[Any]:
        """Returns the states of the generators that have been created."""
        return [rng.bit_generator.state for rng in self._streams]

    def load(self, state: list[Any]) -> None:
        """Restores a `state()` in place."""
        for rng, saved in zip(self.upto(len(state) * BLOCK), state, strict=True):
            rng.bit_generator.state = saved


def aligned(shape: tuple[int, ...], dtype: DTypeLike) -> NDArray[Any]:
    """Returns an uninitialised array that is aligned to a cache line.

    Sixteen float32 values fill one cache line of 64 bytes. A sparse matrix product then reads a row of that size with
    one memory access instead of two, which saves a fifth of its time.
    """
    kind = np.dtype(dtype)
    size = int(np.prod(shape)) * kind.itemsize
    raw = np.empty(size + _CACHE_LINE, np.uint8)
    start = -raw.ctypes.data % _CACHE_LINE
    return raw[start : start + size].view(kind).reshape(shape)
