"""Fingerprints by which a mixture recognises the images and long vectors on which it was trained."""

from collections.abc import Iterable
from functools import lru_cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....games import Variable
from ....games.variables.variable import Units

type Fingerprints = NDArray[np.uint64]

ONE_HOT = Units(unit="category")
"""The units of the bits that stand for a category. However many they are, they identify no row."""

_FEWEST_VALUES = 64


def identifying(variables: Iterable[Variable]) -> list[Variable]:
    """Returns the variables that are large enough to identify a row. Smaller ones equal a training row by chance."""
    return [v for v in variables if v.size >= _FEWEST_VALUES and v.units != ONE_HOT]


def fingerprints(values: NDArray[Any]) -> Fingerprints:
    """Returns a hash of each row of `[n, ...]`, `[n]`. Rows that are equal in float32 have the same hash.

    >>> first, second, third = fingerprints(np.array([[0.0, 1.0], [1.0, 0.0], [-0.0, 1.0]]))
    >>> bool(first == second), bool(first == third)
    (False, True)
    """
    with np.errstate(over="ignore"):
        rounded = values.reshape(len(values), int(np.prod(values.shape[1:]))).astype(np.float32)
    rounded += np.float32(0)  # turns −0 into 0
    return np.asarray(np.einsum("nd,d->n", rounded.view(np.uint32), _multipliers(rounded.shape[1])))


@lru_cache(maxsize=8)
def _multipliers(size: int) -> Fingerprints:
    return np.random.SeedSequence(0).generate_state(size, np.uint64) | np.uint64(1)
