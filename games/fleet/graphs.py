"""Generators of large random graphs as sparse matrices."""

from collections.abc import Callable, Mapping
from typing import Any

import numpy as np
from scipy import sparse as sp

from ...topology import GeneratorError, named
from ...topology._support.signatures import parameters_of
from ...topology._support.values.arrays import Integers
from ...topology._support.values.counts import require_number

_TRIES = 1000


def array_graph(name: str, rng: np.random.Generator, **arguments: Any) -> Any:
    """Generates a random graph as the matrix P of neighbour weights, a row-stochastic float32 `csr_array`, `[N, N]`.

    Arguments:
        name: the generator. With `array_k_out` (n, k), each player receives from k random others. `array_regular` (n,
            d) is the undirected union of d/2 random cycles through all players, so that each has degree d. With
            `array_small_world` (n, k, p), each player receives from its k nearest neighbours on a ring, and each edge
            is rewired to a random player with probability p. `my_module:function` names a function of a trusted module.
            That function takes `rng` and the arguments.
        arguments: the arguments of the generator, as listed above.

    Raises:
        UnknownNameError: the generator is unknown.
        GeneratorError: no graph can be generated from the arguments.

    Source: Kim & Wormald, *Random matchings which induce Hamilton cycles*, 2001, for the regular graph (contiguous to
    the uniform one); Watts & Strogatz, *Collective dynamics of small-world networks*, 1998.

    >>> array_graph("array_k_out", np.random.default_rng(0), n=50, k=3).nnz
    150
    """
    make = named("generator", name, _GRAPHS)
    try:
        return make(rng, **arguments)
    except TypeError:
        _, *taken = parameters_of(make)
        raise GeneratorError(f"{name} refuses {arguments}; it takes {', '.join(taken)}") from None


def _k_out(rng: np.random.Generator, n: int, k: int) -> Any:
    _require(1 <= k < n, f"k is {k} of n = {n} players, expected at least 1 and below n")
    return _equal_shares(rng, _others(rng, n, np.arange(n), k))


def _small_world(rng: np.random.Generator, n: int, k: int, p: float = 0.1) -> Any:
    _require(2 <= k < n and k % 2 == 0, f"k is {k} of n = {n} players, expected an even number from 2 to below n")
    require_number("p is", p, least=0, most=1, error=GeneratorError)
    steps = np.concatenate([np.arange(-k // 2, 0), np.arange(1, k // 2 + 1)])
    heard = (np.arange(n)[:, None] + steps) % n
    moved = rng.random(heard.shape) < p
    heard[moved] = _others(rng, n, np.arange(n), k)[moved]
    return _equal_shares(rng, heard)


def _regular(rng: np.random.Generator, n: int, d: int) -> Any:
    _require(2 <= d < n and d % 2 == 0, f"d is {d} of n = {n} players, expected an even number from 2 to below n")
    rows, columns = [], []
    for _ in range(d // 2):
        cycle = rng.permutation(n).astype(np.int32)
        after = np.roll(cycle, -1)
        rows += [cycle, after]
        columns += [after, cycle]
    weights = np.full(n * d, 1 / d, np.float32)
    shares = sp.coo_array((weights, (np.concatenate(rows), np.concatenate(columns))), shape=(n, n)).tocsr()
    shares.sort_indices()
    return shares


def _others(rng: np.random.Generator, n: int, listeners: Integers, k: int) -> Integers:
    """Samples k of the n − 1 other players for each receiver, with replacement."""
    drawn = rng.integers(0, n - 1, size=(len(listeners), k))
    return drawn + (drawn >= listeners[:, None])


def _equal_shares(rng: np.random.Generator, heard: Integers) -> Any:
    """Returns a sparse weight matrix in which each receiver gives equal weight to its k senders.

    Row i of `heard`, `[n, k]`, lists the senders of receiver i. Duplicate senders are resampled.
    """
    n, k = heard.shape
    heard.sort(axis=1)
    for _ in range(_TRIES):
        twice = np.zeros(heard.shape, bool)
        twice[:, 1:] = heard[:, 1:] == heard[:, :-1]
        rows = np.flatnonzero(twice.any(axis=1))
        if not len(rows):
            break
        heard[rows] = np.sort(np.where(twice[rows], _others(rng, n, rows, k), heard[rows]), axis=1)
    else:
        raise GeneratorError(f"no graph of n = {n} players with {k} distinct senders each was found")
    index = np.int32 if n * k < 2**31 else np.int64
    pointers = np.arange(0, n * k + 1, k, dtype=index)
    weights = np.full(n * k, 1 / k, np.float32)
    return sp.csr_array((weights, heard.reshape(-1).astype(index), pointers), shape=(n, n))


def _require(holds: bool, text: str) -> None:
    if not holds:
        raise GeneratorError(text)


_GRAPHS: Mapping[str, Callable[..., Any]] = {
    "array_k_out": _k_out,
    "array_regular": _regular,
    "array_small_world": _small_world,
}

ARRAY_GRAPHS: tuple[str, ...] = tuple(_GRAPHS)
"""The names of the built-in generators of `array_graph`."""
