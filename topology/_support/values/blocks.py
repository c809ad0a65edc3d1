"""Divides a sequence into blocks, to bound the memory or the size of one step."""

from collections.abc import Iterable
from itertools import accumulate, pairwise, starmap
from typing import Any


def blocks_of[Sliceable](items: Sliceable, size: int) -> list[Sliceable]:
    """Returns consecutive slices of a list, an array or bytes. Only the last may have fewer than `size` items.

    >>> blocks_of([1, 2, 3], 2)
    [[1, 2], [3]]
    """
    sequence: Any = items
    return [sequence[start : start + size] for start in range(0, len(sequence), size)]


def consecutive_slices(sizes: Iterable[int]) -> list[slice]:
    """Returns the slices of adjacent blocks with these sizes, beginning at 0."""
    return list(starmap(slice, pairwise(accumulate(sizes, initial=0))))
