"""Divides weighted rows into small clusters, by recursive two-means splits."""

import numpy as np

from ...protocol import Array
from ..coding import Codes

_ITERATIONS = 2
"""The steps of two-means in a split. With so few, repeated partitions differ, and their mixture is smooth."""


def partition(points: Array, classes: Codes, weights: Array, leaf: float, rng: np.random.Generator) -> list[Codes]:
    """Returns the rows of each cluster. A cluster has one class, and at least the weight `leaf` if its class has.

    Arguments:
        points: the coordinates in which distances are measured, `[n, d]`.
        classes, weights: the class and the weight of each row, `[n]`.
    """
    clusters = []
    pending = [np.flatnonzero(classes == c) for c in np.unique(classes)]
    while pending:
        rows = pending.pop()
        halves = _split(points[rows], weights[rows], leaf, rng)
        if halves is None:
            clusters.append(rows)
        else:
            pending += [rows[half] for half in halves]
    return clusters


def _split(points: Array, weights: Array, leaf: float, rng: np.random.Generator) -> tuple[Codes, Codes] | None:
    """Returns the positions of two halves that each weigh at least `leaf`, or None if there are no such halves."""
    total = weights.sum()
    if total < 2 * leaf:
        return None
    first, second = points[rng.permutation(len(points))[[0, -1]]]
    halves = None
    for _ in range(_ITERATIONS):
        direction = first - second
        along = points @ direction
        order = along.argsort(kind="stable")
        below = weights[order].cumsum()
        fewest = int(below.searchsorted(leaf)) + 1
        most = int(below.searchsorted(total - leaf, "right"))
        if fewest > most:
            break
        nearer = int(np.count_nonzero(along < (first + second) @ direction / 2))
        cut = min(max(nearer, fewest), most)
        halves = order[:cut], order[cut:]
        first, second = (points[half].sum(axis=0) / len(half) for half in halves)
    return halves
