"""Many weighted sums of vectors in a few array operations."""

from collections.abc import Sequence
from itertools import chain

import numpy as np

from ...topology._support.values.blocks import blocks_of
from ...topology._support.values.mappings import by_key
from .protocol import Array

_MOST_COUNTED = 64
"""The largest size of vectors that are added number by number, which suits groups of any sizes."""

_CACHED_NUMBERS = 2**16
"""About how many numbers of longer vectors are stacked together, so that they stay in the CPU cache."""


def weighted_sums(groups: Sequence[Sequence[Array]], weights: Sequence[Sequence[float]], size: int) -> list[Array]:
    """Returns Σ_k weight_k · vector_k for each group of vectors.

    The terms are added to 0 in their order, so the results are bit-identical to those of a plain loop. No result is a
    view, which would keep the others in memory.

    Arguments:
        groups: the vectors of each group, `[size]` each.
        weights: the weights of each group's vectors.

    Raises:
        ValueError, TypeError: a group is empty, or a vector does not consist of `size` 64-bit floats.

    >>> weighted_sums([[np.ones(2), np.arange(2.0)], [np.ones(2)]], [[0.5, 2.0], [3.0]], 2)
    [array([0.5, 2.5]), array([3., 3.])]
    """
    counts = list(map(len, groups))
    if not all(counts):
        raise ValueError("got a group without vectors, expected at least one in each")
    if size <= _MOST_COUNTED:
        places = np.arange(len(groups) * size).reshape(-1, size).repeat(counts, axis=0)
        totals = np.bincount(places.ravel(), _terms(groups, weights, size).ravel(), len(groups) * size)
        return list(map(np.ndarray.copy, totals.reshape(-1, size)))
    sums: dict[int, Array] = {}
    for count, alike in by_key(zip(counts, range(len(counts)), strict=True)).items():
        for block in blocks_of(alike, max(1, _CACHED_NUMBERS // (count * size))):
            terms = _terms([groups[k] for k in block], [weights[k] for k in block], size)
            totals = np.add.reduce(terms.reshape(len(block), count, size), axis=1, initial=0.0)
            sums.update(zip(block, map(np.ndarray.copy, totals), strict=True))
    return [sums[k] for k in range(len(groups))]


def _terms(groups: Sequence[Sequence[Array]], weights: Sequence[Sequence[float]], size: int) -> Array:
    """Returns the vectors of all groups times their weights, `[vectors, size]`."""
    vectors = list(chain.from_iterable(groups))
    if set(map(len, vectors)) != {size}:
        raise ValueError(f"got a vector of another size, expected {size} numbers")
    terms = np.concatenate(vectors, dtype=np.float64, casting="no").reshape(len(vectors), size)
    terms *= np.fromiter(chain.from_iterable(weights), np.float64, len(vectors))[:, None]
    return terms
