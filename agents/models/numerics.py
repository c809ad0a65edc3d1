"""Small operations on weights and covariance matrices that several models share."""

from collections.abc import Iterable
from itertools import accumulate, pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .protocol import Array


def normalised(weights: NDArray[Any]) -> Array:
    """Returns the weights divided by their sum.

    >>> normalised(np.array([1, 3])).tolist()
    [0.25, 0.75]
    """
    return np.asarray(weights / weights.sum())


def totals_by(groups: NDArray[Any], weights: NDArray[Any], size: int = 0) -> Array:
    """Returns the total weight of each of at least `size` groups, given the group and the weight of each row."""
    return np.asarray(np.bincount(groups, weights, size), np.float64)


def total_variation(p: Array, q: Array | float) -> float:
    """Returns the total variation distance between two probability vectors."""
    return float(np.abs(p - q).sum() / 2)


def slices_of(sizes: Iterable[int]) -> list[slice]:
    """Returns the positions of consecutive parts that have these sizes."""
    return [slice(start, stop) for start, stop in pairwise(accumulate(sizes, initial=0))]


def factors_of(covariance: Array, floor: float = 0.0) -> Array:
    """Returns W, `[d, d]`, for which WᵀW is the covariance with all eigenvalues lowered by `floor`, down to 0.

    The rows of W are the scaled principal axes, in ascending order of variance.
    """
    variances, axes = np.linalg.eigh(covariance)
    return np.asarray((axes * np.sqrt((variances - floor).clip(min=0))).T)
