"""Finds the values of a column that enough people have, so that sending them points to nobody.

`people` numbers the person of each row, `[n]`.
"""

from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..variables.common_numbers import CommonNumbers
from ..variables.variable import FEWEST_ROWS

type _Numbers = NDArray[np.float64]
type _Integers = NDArray[np.int64]

_PERIODS = (7, 10, 60, 100, 1000, 1440, 1461, 3600, 10_000, 86_400)
"""The periods of round numbers, clocks and calendars. Four years have 1,461 days."""

_LONGEST_GRID = 1000

_ON_GRID, _GAIN = 0.8, 0.25
"""A grid must hold this share of the values, and explain them by so many nats. Working days gain log(7 / 5) = 0.34."""

_FREQUENT = 0.04
"""A value with significantly more than this share is frequent, even if its neighbours are so too."""


def count_people(codes: NDArray[Any], people: _Integers, size: int = 0) -> _Integers:
    """Returns the number of people who have each code in at least one row.

    >>> count_people(np.array([0, 0, 0, 1, 1]), np.array([7, 7, 7, 7, 8])).tolist()
    [1, 2]
    """
    base = int(people.max(initial=0)) + 1
    return np.bincount(np.unique(codes.astype(np.int64) * base + people) // base, minlength=size)


def common_categories(codes: NDArray[Any], people: _Integers) -> tuple[int, ...]:
    """Returns the categories that at least five people have."""
    return tuple(np.flatnonzero(count_people(codes, people) >= FEWEST_ROWS).tolist())


def common_flags(vectors: _Numbers, people: _Integers) -> tuple[int, ...]:
    """Returns the columns of some vectors `[n, size]` that hold only 0 and 1, each for at least five people."""
    bits = np.flatnonzero(((vectors == 0) | (vectors == 1)).all(axis=0)).tolist()
    return tuple(k for k in bits if common_categories(vectors[:, k], people) == (0, 1))


def common_numbers(x: _Numbers, people: _Integers, *, stepped: bool) -> CommonNumbers:
    """Returns the grid, the frequent values and the bounds of some numbers. `stepped` is whether they are whole.

    >>> common_numbers(np.r_[np.zeros(40), 5 * np.arange(1.0, 41)], np.arange(80), stepped=True)
    CommonNumbers(frequent=(0.0,), bounds=(15.0, 190.0), grid=(0.0, 5.0), period=10)
    """
    if not len(x):
        return CommonNumbers()
    values, codes = np.unique(x, return_inverse=True)
    counts = count_people(codes, people)
    found = _best_grid(values, counts, stepped=stepped)
    is_on_grid = found.is_on_grid(values)
    is_frequent = counts - 3 * np.sqrt(counts) >= _FREQUENT * counts.sum()
    for alike in (is_on_grid, ~is_on_grid):
        is_frequent[alike] |= stands_out(np.arange(alike.sum(), dtype=np.float64), counts[alike])
    is_frequent &= counts >= FEWEST_ROWS
    others = ~is_frequent[codes]
    bounds = _bounds(x[others], people[others], stepped=stepped)
    return replace(found, frequent=tuple(values[is_frequent].tolist()), bounds=bounds)


def stands_out(values: _Numbers, counts: NDArray[Any]) -> NDArray[np.bool_]:
    """Returns which of some ascending integers occur far more often than the three integers on either side."""
    below = np.r_[0, np.cumsum(counts)]
    near = below[np.searchsorted(values, values + 3, "right")] - below[np.searchsorted(values, values - 3)] - counts
    return np.asarray(counts > near / 3 + 3 * np.sqrt(near / 6 + 1))


def _best_grid(values: _Numbers, counts: _Integers, *, stepped: bool) -> CommonNumbers:
    """Returns the grid that explains the distinct values best, or none if no grid is clearly better than all steps."""
    candidates = [CommonNumbers(grid=tuple(values[counts >= FEWEST_ROWS].tolist()))]
    for period in _PERIODS if stepped else ():
        if 2 * period <= values[-1] - values[0]:
            remainders, codes = np.unique(values % period, return_inverse=True)
            is_common = np.bincount(codes, counts) >= FEWEST_ROWS
            candidates.append(CommonNumbers(grid=tuple(remainders[is_common].tolist()), period=period))
    best = CommonNumbers()
    highest = _GAIN
    for candidate in candidates:
        if 0 < len(candidate.grid) <= _LONGEST_GRID and (gain := _gain(candidate, values, counts, stepped)) > highest:
            best = candidate
            highest = gain
    return best


def _gain(candidate: CommonNumbers, values: _Numbers, counts: _Integers, stepped: bool) -> float:
    """Returns the log-likelihood that a grid adds for each value, or 0 if it misses too many.

    Each point of the grid costs one nat. The most frequent value does not count, because a column that is mostly 0
    would fit any grid.
    """
    weights = counts * (np.arange(len(counts)) != counts.argmax())
    if not weights.any():
        return 0.0
    share = np.average(candidate.is_on_grid(values), weights=weights)
    if share < _ON_GRID:
        return 0.0
    if not stepped:
        return np.inf
    ends = np.quantile(values, [0.05, 0.95], weights=weights, method="inverted_cdf")
    density = (np.ptp(candidate.position_of(ends)) + 1) / (np.ptp(ends) + 1)
    if density >= share:
        return 0.0
    shares = np.array([share, 1 - share])
    gain = shares @ np.log(np.maximum(shares, 1e-12) / [density, 1 - density])
    return float(gain - len(candidate.grid) / weights.sum())


def _bounds(x: _Numbers, people: _Integers, *, stepped: bool) -> tuple[float, ...]:
    """Returns the means of the extreme values of five people at either end, or nothing if there are fewer people."""
    means = []
    ascending = np.argsort(x)
    for order in (ascending, ascending[::-1]):
        firsts = np.sort(np.unique(people[order], return_index=True)[1])
        if len(firsts) < FEWEST_ROWS:
            return ()
        means.append(float(x[order[firsts[:FEWEST_ROWS]]].mean()))
    return tuple(np.round(means).tolist() if stepped else means)
