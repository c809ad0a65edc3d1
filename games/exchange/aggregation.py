"""The rules that aggregate weighted parameter vectors."""

from collections.abc import Callable, Mapping, Sequence

import numpy as np

from ...topology._support.values.arrays import Mask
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

    Sources: Pillutla, Kakade & Harchaoui, *Robust Aggregation for Federated Learning*, 2022; Vardi & Zhang, *The
    Multivariate L1-Median and Associated Data Depth*, 2000.

    >>> geometric_median([np.array([0.0]), np.array([1.0]), np.array([1e9])], [1.0, 1.0, 1.0]).round(3)
    array([1.])
    """
    w = np.array(weights, np.float64)
    x, w = np.array(points, np.float64)[w > 0], w[w > 0]
    scale = max(float(np.abs(x).max()), 1.0)  # Squares of an attacker's huge values must not overflow.
    median = _weighted_median(x, w)  # The mean would start as far away as an attacker wishes.
    for _ in range(_ITERATIONS):
        distances = np.hypot.reduce(x - median, axis=1) if scale > 1e150 else np.linalg.norm(x - median, axis=1)
        least = max(_TOLERANCE * float(_weighted_median(distances, w)), 1e-150)
        before = median
        median = _weiszfeld_step(x, w, distances, distances <= least)
        if np.abs(median - before).max() <= least / np.sqrt(median.size):
            break
    return np.asarray(median, points[0].dtype)


def _weighted_median(values: Vector, weights: Vector) -> Vector:
    """Returns the weighted median along the first axis, and the midpoint if two values halve the weight."""
    order = np.argsort(values, axis=0)
    shares = np.cumsum(weights[order], axis=0) / weights.sum()
    ranks = np.stack([(shares < 0.5 - 1e-12).sum(axis=0), (shares <= 0.5 + 1e-12).sum(axis=0)])
    lower, upper = np.take_along_axis(values, np.take_along_axis(order, ranks, axis=0), axis=0)
    return np.asarray(lower / 2 + upper / 2)


def _weiszfeld_step(x: Vector, w: Vector, distances: Vector, reached: Mask) -> Vector:
    """Returns the next estimate. It leaves the points that it has `reached` only if the others pull harder."""
    if not reached.any():
        pull = w / distances
        return np.asarray((pull / pull.sum()) @ x)
    held = w[reached].sum()
    here: Vector = (w[reached] / held) @ x[reached]
    pull = w[~reached] / distances[~reached]
    force = pull @ (x[~reached] - here)
    strength = np.linalg.norm(force)
    if strength <= held:
        return here
    return np.asarray(here + (1 - held / strength) * force / pull.sum())


AGGREGATIONS: Mapping[str, Callable[[Sequence[Vector], Sequence[float]], Vector]] = {
    "mean": weighted_mean,
    "geometric-median": geometric_median,
}
"""The aggregation rules by name."""


def aggregate(name: str, points: Sequence[Vector], weights: Sequence[float], buffers: Mask) -> Vector:
    """Applies the aggregation rule `name` separately to the trainable parameters and to the `buffers`, a mask `[d]`.

    Batch statistics have the units of the data. They could otherwise dominate the distances between the points, and
    hide an attacker's parameters from a robust rule.
    """
    rule = AGGREGATIONS[name]
    if not buffers.any() or buffers.all():
        return rule(points, weights)
    result = np.empty_like(points[0])
    for entries in (buffers, ~buffers):
        result[entries] = rule([point[entries] for point in points], weights)
    return result


def require_aggregation(name: str) -> None:
    """Raises `ValueError` unless an aggregation rule has this name."""
    if not isinstance(name, str) or name not in AGGREGATIONS:
        raise ValueError(f"aggregation is {name!r}, expected {' or '.join(AGGREGATIONS)}")
