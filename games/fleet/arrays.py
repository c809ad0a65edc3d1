"""Large arrays in blocks, and sample means drawn into them."""

import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, TypeAlias, final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from ..families.base import ExponentialFamily
from ..families.discrete import Poisson
from ..families.real import Exponential, Gaussian

BLOCK = 16_384
"""Rows of a block. Random streams belong to blocks, so that another number would be another result."""

_CACHE_LINE = 64


@final
class Blocks:
    """A few threads that share the blocks of an array. NumPy and SciPy release the GIL meanwhile.

    Arguments:
        threads: how many; by default one for each processor that this process may use. 1 works in the caller's thread.

    Raises:
        ValueError: fewer than one.

    >>> total = np.zeros(3)
    >>> with Blocks(2) as blocks:
    ...     blocks.run(3, lambda number, rows: total.__setitem__(rows, 1.0))
    >>> total
    array([1., 1., 1.])
    """

    def __init__(self, threads: int | None = None) -> None:
        if threads is not None and threads < 1:
            raise ValueError(f"threads is {threads}, expected at least 1")
        self.threads = threads or len(os.sched_getaffinity(0))
        self._pool = ThreadPoolExecutor(self.threads) if self.threads > 1 else None

    def __enter__(self) -> "Blocks":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends the threads."""
        if self._pool is not None:
            self._pool.shutdown(cancel_futures=True)

    def run(self, n: int, work: Callable[[int, slice], None]) -> None:
        """Calls `work(number, rows)` for each block of n rows; returns when all are done."""
        parts = [slice(low, min(low + BLOCK, n)) for low in range(0, n, BLOCK)]
        if self._pool is None or len(parts) < 2:
            for number, rows in enumerate(parts):
                work(number, rows)
        else:
            list(self._pool.map(work, range(len(parts)), parts))  # waits, and raises what a thread raised


@final
class Streams:
    """One random stream for each block, spawned from a seed and a purpose when it is first wanted.

    Arguments:
        seed: of all random streams.
        purpose: a number that tells this use of random numbers from others.
    """

    def __init__(self, seed: int, purpose: int) -> None:
        self._seed, self._purpose = seed, purpose
        self._streams: list[np.random.Generator] = []

    def upto(self, rows: int) -> list[np.random.Generator]:
        """The streams of the blocks of so many rows. Call it before threads share them."""
        for number in range(len(self._streams), -(-rows // BLOCK)):
            sequence = np.random.SeedSequence(self._seed, spawn_key=(self._purpose, number))
            self._streams.append(np.random.Generator(np.random.SFC64(sequence)))
        return self._streams


def aligned(shape: tuple[int, ...], dtype: DTypeLike) -> NDArray[Any]:
    """An uninitialised array that begins on a cache line.

    Sixteen float32 are one line of 64 bytes: a row that a sparse product picks at random is then read in one go
    instead of two, which saves a fifth of its time.
    """
    kind = np.dtype(dtype)
    size = int(np.prod(shape)) * kind.itemsize
    raw = np.empty(size + _CACHE_LINE, np.uint8)
    start = -raw.ctypes.data % _CACHE_LINE
    return raw[start : start + size].view(kind).reshape(shape)


Law: TypeAlias = Callable[[NDArray[Any], Any, np.random.Generator, NDArray[Any]], None]
"""`law(mu, n, rng, out)`: fills `out` `[m, d]` with means of φ over n rows of p_μ; `mu` `[m, d]`, n one or `[m]`."""


def law_of(family: ExponentialFamily, dtype: DTypeLike) -> Law:
    """The law of the family's sample means, into arrays of the given precision.

    Gaussian of known variance: μ + σξ/√n. Exponential: μ·Gamma(n)/n. Poisson: Poisson(nμ)/n. All others go through
    `family.sample_mean` in float64: Bernoulli and categorical Binomial and Multinomial(n, μ)/n; a Gaussian of unknown
    variance its mean and an independent χ² (Wishart); products and class-conditional families block by block.

    The law is exact, up to the rounding of `dtype`: numbers drawn in float32 lie on a grid of 2⁻²⁴ of their size.
    """
    kind: Any = np.dtype(dtype)
    sigma = np.sqrt(family.variance(family.reference)).astype(kind) if isinstance(family, Gaussian) else None

    def law(mu: NDArray[Any], n: Any, rng: np.random.Generator, out: NDArray[Any]) -> None:
        if sigma is not None:  # Gaussian
            rng.standard_normal(dtype=kind, out=out)
            out *= sigma / np.sqrt(_column(n, kind))
            out += mu
        elif isinstance(family, Exponential):
            rows = _column(n, kind)
            rng.standard_gamma(np.broadcast_to(rows, out.shape) if np.ndim(n) else rows, dtype=kind, out=out)
            out *= mu / rows
        elif isinstance(family, Poisson):
            rows = _column(n, np.float64)
            np.divide(rng.poisson(rows * mu), rows, out=out, casting="same_kind")
        else:
            out[...] = family.sample_mean(np.asarray(mu, np.float64), n, rng)

    return law


def edge_noise(family: ExponentialFamily, w: Any, samples: Any, dtype: DTypeLike) -> NDArray[Any] | None:
    """`[N, d]`, σ√(Σ_j w_ij²/n_j): the noise in what a listener makes of a batch of its own from each neighbour.

    A weighted sum of normal variables is normal, so that for a Gaussian of known variance one draw does for all edges
    of a listener. None for other families, where each edge needs a draw.
    """
    if not isinstance(family, Gaussian):
        return None
    shares = np.broadcast_to(1.0 / np.asarray(samples), (w.shape[0],))
    spread = np.sqrt(np.asarray(w.multiply(w) @ shares).reshape(-1))
    sigma = np.sqrt(family.variance(family.reference))
    return np.asarray(spread[:, None] * sigma, dtype)


def _column(n: Any, kind: Any) -> Any:
    """Numbers of rows, one or `[m]`, in the precision of arrays `[m, d]`, which they scale."""
    return np.asarray(n, kind)[:, None] if np.ndim(n) else np.dtype(kind).type(n)
