"""Piecewise linear approximations of the cumulative distribution of weighted numbers."""

from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.special import ndtr, ndtri

from ....games.variables.common_numbers import CommonNumbers
from ....games.variables.variable import FEWEST_ROWS
from ..protocol import Array

_FEWEST_PIECES, _MOST_KNOTS = 12, 128
"""A piece has five values, or down to two if there would be fewer pieces than this."""

_SMOOTH_KNOTS, _BANDWIDTH = 33, 0.17
"""The knots of a private column, and the width of their kernel in normal scores."""

_TAIL = 0.2
"""The expected number of private values beyond the outermost knot."""

_COARSE_RANGES = 4
"""The number of ranges between the bounds of a column that stand for the numbers of fewer than five people."""

MOST_POINTS = 3000
"""A grid with more points in the range of the values gets no knots, because each point would take two."""


class Sample(NamedTuple):
    """Distinct ascending `values`, with the probability `mass` and the `counts` of each.

    `stepped` is whether they are whole numbers. No smooth knot lies outside the bounds `low` and `high`.
    """

    values: Array
    mass: Array
    counts: NDArray[Any]
    stepped: bool
    low: float
    high: float

    def select(self, chosen: Any) -> Sample:
        """Returns some of the values."""
        return self._replace(values=self.values[chosen], mass=self.mass[chosen], counts=self.counts[chosen])


class Knots(NamedTuple):
    """Ascending `edges`, and the probability mass `below` each."""

    edges: Array
    below: Array


def quantile_knots(sample: Sample) -> Knots:
    """Returns knots that lie between the values, of which there must be at least two."""
    values, mass, counts, stepped, least, most = sample
    below = np.cumsum(mass)
    pieces = int(np.clip(max(counts.sum() // 5, min(counts.sum() // 2, _FEWEST_PIECES)), 1, _MOST_KNOTS))
    levels = (1 - np.cos(np.linspace(0, np.pi, pieces + 1)[1:-1])) / 2  # finer in the tails, which would shrink
    last = np.unique(np.searchsorted(below, levels * below[-1]))  # the last value of each piece
    last = last[(last >= 1) & (last < len(values) - 2)]
    middle = (values[last] + values[last + 1]) / 2
    ends = np.repeat(values[[0, 1, -2, -1]], np.minimum(counts[[0, 1, -2, -1]], 2)) if len(values) > 2 else values
    low, high = inner_range(ends, stepped=stepped)
    low = max(min(low, least), values[0])
    high = min(max(high, most), values[-1])
    knots = np.r_[low, np.floor(middle) + 1 if stepped else middle, after(high, stepped=stepped)]
    return Knots(np.maximum.accumulate(knots), np.r_[0.0, below[last], below[-1]])


def smooth_knots(sample: Sample) -> Knots:
    """Returns knots of which each is an average over many people, whom the `counts` must count.

    The knots are a local linear regression of the sorted values on their normal scores. The five values at either end
    are first replaced by a line through their mean. Cutting them off would narrow the range at every site alike.
    """
    values, mass, counts, stepped, low, high = sample
    if counts.sum() < FEWEST_ROWS:
        return _coarse_knots(sample)
    values = values.clip(low, high)
    if counts[0] >= FEWEST_ROWS:
        low = values[0]
    if counts[-1] >= FEWEST_ROWS:
        high = values[-1]
    x = np.repeat(values - low, counts)
    weights = np.repeat(mass / counts, counts)
    if stepped:  # The rows of a whole number are spread over its step.
        x += (np.arange(len(x)) - np.repeat(counts.cumsum() - counts, counts) + 0.5) / np.repeat(counts, counts)
    z = ndtri((weights.cumsum() - weights / 2) / weights.sum())
    lower = _tail_line(x, z)
    upper = _tail_line(x[::-1], z[::-1])
    x[:FEWEST_ROWS] = lower
    x[-FEWEST_ROWS:] = upper[::-1]

    levels = np.linspace(1, -1, _SMOOTH_KNOTS) * ndtri(_TAIL / len(x))
    kernel = np.exp(-(((z - levels[:, None]) / _BANDWIDTH) ** 2) / 2)
    kernel /= kernel.sum(axis=1, keepdims=True)
    centres = kernel @ z
    centred = z - centres[:, None]
    slopes = (kernel * centred) @ x / np.maximum((kernel * centred**2).sum(axis=1), 1e-12)
    knots = np.sort(low + kernel @ x + slopes * (levels - centres))

    first, last = knots[[0, -1]].clip(low, after(high, stepped=stepped))
    first = min(first, high)
    last = max(last, after(first, stepped=False))
    inside = (first < knots) & (knots < last)
    knots = np.r_[first, knots[inside], last]
    ranks = np.r_[0.0, ndtr(levels[inside]), 1.0]
    edges = np.unique(np.r_[np.floor(knots), np.ceil(knots)] if stepped else knots)
    return Knots(edges, np.interp(edges, knots, ranks) * mass.sum())


def knots_between(sample: Sample, taken: Array, knots_of: Callable[[Sample], Knots]) -> Knots:
    """Applies `knots_of` as if the ascending whole numbers `taken` did not exist. They have their own probabilities."""
    taken = np.setdiff1d(taken, sample.values)
    if not sample.stepped or not len(taken):
        return knots_of(sample)
    values = sample.values - taken.searchsorted(sample.values)
    high = sample.high - taken.searchsorted(sample.high, "right")
    low = min(sample.low - taken.searchsorted(sample.low), high)
    knots = knots_of(sample._replace(values=values, low=low, high=high))
    slots = taken - np.arange(len(taken))
    edges = np.union1d(knots.edges, slots.clip(knots.edges[0], knots.edges[-1]))
    both_sides = np.c_[edges + slots.searchsorted(edges), edges + slots.searchsorted(edges, "right")]
    return Knots(both_sides.ravel()[1:-1], np.repeat(np.interp(edges, *knots), 2)[1:-1])


def knots_on_grid(sample: Sample, common: CommonNumbers, knots_of: Callable[[Sample], Knots]) -> Knots:
    """Applies `knots_of` to the positions of the values on a grid, so that only its points have a probability."""
    positions, merged = np.unique(common.position_of(sample.values).round(), return_inverse=True)
    if positions[-1] - positions[0] > MOST_POINTS:
        return knots_of(sample)
    low, high = common.position_of(np.array([sample.low, sample.high]))
    mass = np.bincount(merged, sample.mass)
    counts = np.bincount(merged, sample.counts).astype(np.int64)
    numbered = Sample(positions, mass, counts, True, min(np.ceil(low), np.floor(high)), np.floor(high))
    frequent = np.array(common.frequent)
    edges, below = knots_between(numbered, common.position_of(frequent[common.is_on_grid(frequent)]), knots_of)
    if edges[-1] - edges[0] > 2 * MOST_POINTS:
        return knots_of(sample)
    every = np.arange(edges[0], edges[-1] + 1)
    points = common.value_at(every[:-1])
    edges_of_points = np.c_[points, after(points, stepped=sample.stepped)].ravel()
    return Knots(edges_of_points, np.repeat(np.interp(every, edges, below), 2)[1:-1])


def inner_range(x: Array, fewest: int = 2, *, stepped: bool) -> tuple[float, float]:
    """Returns a lower and an upper bound for a column, so that the model need not store its exact minimum and maximum.

    They are the means of the `fewest` smallest values, and of as many largest ones.
    """
    ordered = np.sort(x)
    low, high = float(ordered[:fewest].mean()), float(ordered[-fewest:].mean())
    return (min(np.ceil(low), np.floor(high)), float(np.floor(high))) if stepped else (low, high)


def after(x: Any, *, stepped: bool) -> Any:
    """Returns the next larger integer if `stepped` is True, and otherwise the next larger float."""
    following = np.nextafter(x, np.inf)
    return np.maximum(x + 1, following) if stepped else following


def _tail_line(x: Array, z: Array) -> Array:
    """Returns a line through the mean of the first five values, with the slope of twice as many on their scores `z`."""
    centred = z[: 2 * FEWEST_ROWS] - z[: 2 * FEWEST_ROWS].mean()
    slope = centred @ x[: 2 * FEWEST_ROWS] / (centred @ centred)
    return np.asarray(x[:FEWEST_ROWS].mean() + slope * (z[:FEWEST_ROWS] - z[:FEWEST_ROWS].mean()))


def _coarse_knots(sample: Sample) -> Knots:
    """Spreads each value over a wide range that depends only on the bounds. Positive bounds give equal ratios."""
    end = after(sample.high, stepped=sample.stepped)
    edges = (np.geomspace if sample.low > 0 else np.linspace)(sample.low, end, _COARSE_RANGES + 1)
    edges = np.unique(edges.round() if sample.stepped else edges)
    ranges = np.searchsorted(edges[1:-1], sample.values, "right")
    return Knots(edges, np.r_[0.0, np.bincount(ranges, sample.mass, len(edges) - 1).cumsum()])
