"""Distinguishes amounts, such as prices or ages, from the codes of classes."""

import numpy as np
from numpy.typing import NDArray

FEW_VALUES = 10
"""The number of distinct values up to which a label always holds classes."""

MANY_VALUES = 100
"""The number of distinct integers from which only well-populated, evenly frequent values are classes."""

_POPULATED = 5  # rows of one value
_DENSE = 0.8  # the fraction of the integers in a range that occur


def are_amounts(numbers: NDArray[np.float64]) -> bool:
    """Returns whether the finite values of a label, `[n]`, look like amounts.

    More than ten distinct values are amounts if some are fractions. Integers are judged by their frequencies.

    >>> are_amounts(np.arange(50) / 4), are_amounts(np.arange(2600.0) % 26), are_amounts(np.arange(50.0) ** 2)
    (True, False, True)
    """
    values, counts = np.unique(numbers, return_counts=True)
    if len(values) <= FEW_VALUES:
        return False
    if has_fractions(values):
        return True

    steps = values / np.diff(values).min()  # The codes 10, 20, 30 count as 1, 2, 3.
    filled = len(values) / (steps[-1] - steps[0] + 1)
    is_numbering = abs(steps[0]) <= 1 and filled >= _DENSE
    is_populated = counts.min() >= _POPULATED
    if is_numbering and filled == 1:
        # Classes are often numbered by their frequency, so a trend alone does not show amounts.
        return (not is_populated or len(values) > MANY_VALUES) and _has_trend(counts)
    if is_populated and filled < _DENSE and len(values) <= MANY_VALUES:
        return False
    if _has_trend(counts):
        return True
    if is_numbering:
        return len(values) > MANY_VALUES and not is_populated
    if len(values) <= 2 * FEW_VALUES:
        return bool(np.median(counts) == 1)
    # Ages fill a range such as 18 to 90, whereas a block of codes, such as 101 to 126, is short for its offset.
    fills_wide_range = filled >= _DENSE and values[-1] > 2 * values[0]
    return bool(fills_wide_range or np.mean(counts <= 2) >= 0.2)


def has_fractions(numbers: NDArray[np.float64]) -> bool:
    """Returns whether any number is not whole. NaN is ignored."""
    return bool((numbers > np.floor(numbers)).any())


def _has_trend(counts: NDArray[np.intp]) -> bool:
    """Returns whether frequencies rise or fall with the value, by an F-test of a cubic at a level of about 0.001."""
    heights = np.sqrt(counts)  # The root stabilises the variance of counts.
    positions = np.linspace(-1, 1, len(counts))
    curve = np.polyval(np.polyfit(positions, heights, 3), positions)
    is_significant = curve.var() / 3 > 8 * (heights - curve).var() / (len(counts) - 4)
    return bool(is_significant and curve.max() > 1.5 * curve.min())
