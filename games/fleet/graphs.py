"""Generators of large random graphs as sparse matrices."""

import inspect
from collections.abc import Callable, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy import sparse as sp

from ...topology import GeneratorError, named
from ...topology.old_names import forward_moved_names

_TRIES = 1000


def array_graph(name: str, rng: np.random.Generator, **arguments: Any) -> Any:
    """P, `[N, N]`: the shares of each listener's neighbours, in rows that sum to 1, as a `csr_array` of float32.

    Arguments:
        name: `array_k_out` (n, k): each player listens to k others at random; `array_regular` (n, d): d/2 random
            cycles through all players, undirected, so that each has d neighbours; `array_small_world` (n, k, p): each
            listens to its k nearest on a ring, where every edge is led to a random player instead with probability p;
            or `my_module:function` of a trusted module, which takes `rng` and the arguments.
        arguments: of the graph, as above.

    Raises:
        UnknownNameError: no such name.
        GeneratorError: arguments from which no graph can be made.

    Source: Kim & Wormald, *Random matchings which induce Hamilton cycles*, 2001, for the regular graph (contiguous to
    the uniform one); Watts & Strogatz, *Collective dynamics of small-world networks*, 1998.

    >>> array_graph("array_k_out", np.random.default_rng(0), n=50, k=3).nnz
    150
    """
    make = named("generator", name, _GRAPHS)
    try:
        return make(rng, **arguments)
    except TypeError:
        _, *taken = inspect.signature(make).parameters
        raise GeneratorError(f"{name} refuses {arguments}; it takes {', '.join(taken)}") from None


def _k_out(rng: np.random.Generator, n: int, k: int) -> Any:
    _require(1 <= k < n, f"k is {k} of n = {n} players, expected at least 1 and below n")
    return _equal_shares(rng, _others(rng, n, np.arange(n), k))


def _small_world(rng: np.random.Generator, n: int, k: int, p: float = 0.1) -> Any:
    _require(2 <= k < n and k % 2 == 0, f"k is {k} of n = {n} players, expected an even number from 2 to below n")
    _require(0 <= p <= 1, f"p is {p}, expected a probability in [0, 1]")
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


def _others(rng: np.random.Generator, n: int, listeners: NDArray[np.int64], k: int) -> NDArray[np.int64]:
    """For each listener, k of the n − 1 other players, drawn with replacement."""
    drawn = rng.integers(0, n - 1, size=(len(listeners), k))
    return drawn + (drawn >= listeners[:, None])


def _equal_shares(rng: np.random.Generator, heard: NDArray[np.int64]) -> Any:
    """P of players that each listen to a row of `heard`, `[n, k]`; a sender that is there twice is drawn again."""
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
        raise GeneratorError(f"no graph of n = {n} players who each listen to {k} different ones was found")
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
"""The names that `array_graph` takes."""


forward_moved_names(__name__)
