"""The rules that aggregate weighted parameter vectors."""

from collections.abc import Callable, Mapping, Sequence

import numpy as np

from .context import Vector

_ITERATIONS, _TOLERANCE = 100, 1e-6
"""Weiszfeld's algorithm stops after this many iterations, or at a step below this share of the median distance."""


def weighted_mean(points: Sequence[Vector], weights: Sequence[float]) -> Vector:
    """Returns Σ_k w_k x_k / Σ_k w_k, in the floating-point type of the points."""
    total = sum(weights)
    mean: Vector = np.sum([weight / total * point for point, weight in zip(points, weights, strict=True)], axis=0)
    return mean


def geometric_median(points: Sequence[Vector], weights: Sequence[float]) -> Vector:
    """Returns the point z that minimises Σ_k w_k ‖z − x_k‖, computed by Weiszfeld's algorithm.

    Points that hold less than half of the weight cannot move the result arbitrarily far. The result is a convex
    combination of the points, so it is a valid mean parameter of an exponential family if they are.

    Source: Pillutla, Kakade & Harchaoui, *Robust Aggregation for Federated Learning*, 2022.

    >>> geometric_median([np.array([0.0]), np.array([1.0]), np.array([1e9])], [1.0, 1.0, 1.0]).round(3)
    array([1.])
    """
    w = np.array(weights, np.float64)
    x, w = np.array(points, np.float64)[w > 0], w[w > 0]
    scale = max(float(np.abs(x).max()), 1.0)  # Squares of an attacker's huge values must not overflow.
    median = np.median(x, axis=0)  # The mean would start as far away as an attacker wishes.
    for _ in range(_ITERATIONS):
        distances = np.hypot.reduce(x - median, axis=1) if scale > 1e150 else np.linalg.norm(x - median, axis=1)
        least = max(_TOLERANCE * float(np.median(distances)), 1e-150)
        pull = w / np.maximum(distances, least)
        before, median = median, (pull / pull.sum()) @ x
        if np.abs(median - before).max() <= least / np.sqrt(median.size):
            break
    return np.asarray(median, points[0].dtype)


AGGREGATIONS: Mapping[str, Callable[[Sequence[Vector], Sequence[float]], Vector]] = {
    "mean": weighted_mean,
    "geometric-median": geometric_median,
}
"""The aggregation rules by name."""


def require_aggregation(name: str) -> None:
    """Raises `ValueError` unless an aggregation rule has this name."""
    if not isinstance(name, str) or name not in AGGREGATIONS:
        raise ValueError(f"aggregation is {name!r}, expected {' or '.join(AGGREGATIONS)}")
