"""The marginal distribution of a numeric column, and its division into the bins that the trees work with."""

from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray
from scipy.special import ndtr, ndtri

from ....games.variables.variable import FEWEST_ROWS
from ..protocol import Array, Indices, Mask

_ATOM_ROWS, _ATOM_SHARE = 3, 0.005
"""The thresholds from which a frequent value is reproduced exactly instead of being smoothed.

The value must occur in at least `_ATOM_ROWS` rows, and have at least the fraction `_ATOM_SHARE` of the total weight.
"""

_SINGLES = 1 / 3
"""The threshold for treating a numeric column as a fixed list of possible values.

A column is treated in this way if at most this fraction of its distinct values occur only once.
"""

_MOST_CODES, _MOST_KNOTS = 1000, 128

_SPARSE, _LISTED, _CLOSED = 1.5, 0.7, 0.95
"""A private column is a list if its range has so many steps per value, and the share `_LISTED` is not rare.

From the share `_CLOSED` on, its rare values are moved to the nearest common ones, instead of being smoothed.
"""

_SMOOTH_KNOTS, _BANDWIDTH = 33, 0.7
"""The knots of a private column, and the width of their kernel in normal scores, which is divided by n^(1/5)."""

_FEWEST_REAL = 10
"""The minimum number of private values for classifying a column by these values alone, without the received rows.

The classification decides whether the column takes its values from a fixed list.
"""

_FAR = 3.0
"""The threshold for treating an extreme value as an isolated outlier.

The gap between the value and its nearest neighbour must exceed this multiple of the range of the other values.
"""

_HOLE = 0.25
"""The threshold for a wide gap between data values, as a fraction of the column's range.

If the column has more than 8 distinct values, no values are sampled from a gap that is wider than the threshold.
"""


def isolate(x: Array, *, stepped: bool, smooth: bool) -> tuple[Array, Array]:
    """Finds the extreme values that lie far from all others.

    Returns:
        A pair of arrays. The first array is `x` with one change: if an isolated value occurs only once, it is replaced
        by the nearest ordinary value. The second array holds the isolated values that occur repeatedly, such as −999 or
        9999-12-31. These values are called sentinels, and are not treated as quantities. With `smooth`, no rare value
        is a sentinel or a replacement.
    """
    values, counts = np.unique(x, return_counts=True)
    if len(values) < 8:
        return x, values[:0]
    trim = min(3, len(values) // 4)
    trim = max(trim, len(values) // 50)
    holes = np.flatnonzero(np.diff(values) > _FAR * (values[-1 - trim] - values[trim]))
    low = max((k + 1 for k in holes if k < min(trim, 3)), default=0)
    high = min((k for k in holes if k >= len(values) - 1 - min(trim, 3)), default=len(values) - 1)
    is_ordinary = (values[low] <= x) & (x <= values[high])
    sentinels = values[((values < values[low]) | (values > values[high])) & (counts >= (FEWEST_ROWS if smooth else 2))]
    ends = inner_range(x[is_ordinary], FEWEST_ROWS if smooth else 1, stepped=stepped and smooth)
    return np.where(is_ordinary | np.isin(x, sentinels), x, np.clip(x, *ends)), sentinels


def holds_codes(counts: NDArray[Any]) -> bool:
    """Returns whether a numeric column seems to take its values from a fixed list, so that new values are unlikely.

    `counts` has the number of occurrences of each distinct value of the column.
    """
    return len(counts) <= _MOST_CODES and int((counts == 1).sum()) <= _SINGLES * len(counts)


def _stands_out(values: Array, counts: NDArray[Any]) -> Mask:
    """Returns a mask of the integer values that occur far more often than their neighbours.

    The neighbours of a value are the three integers below it and the three integers above it.
    """
    below = np.r_[0, np.cumsum(counts)]
    near = below[np.searchsorted(values, values + 3, "right")] - below[np.searchsorted(values, values - 3)] - counts
    return np.asarray(counts > near / 3 + 3 * np.sqrt(near / 6 + 1))


def inner_range(x: Array, fewest: int = 2, *, stepped: bool) -> tuple[float, float]:
    """Returns a lower and an upper bound for a column, so that the model need not store its exact minimum and maximum.

    They are the means of the `fewest` smallest values, and of as many largest ones.
    """
    ordered = np.sort(x)
    low, high = float(ordered[:fewest].mean()), float(ordered[-fewest:].mean())
    return (min(np.ceil(low), np.floor(high)), float(np.floor(high))) if stepped else (low, high)


@final
@dataclass(frozen=True, eq=False)
class Marginal:
    """The piecewise uniform marginal distribution of a numeric column.

    Its range is divided into segments, and the distribution is uniform within each segment. A segment may consist of a
    single value.

    Arguments:
        edges: `[segments + 1]`. Segment k covers the values from `edges[k]` up to, but not including, `edges[k + 1]`.
        cdf: `[segments + 1]`, the probability below each edge.
        bins: `[bins + 1]`, the positions in `edges` at which the bins begin and end. Each bin has a positive
            probability.
        stepped: whether the values are whole numbers.
        novelty: the estimated probability that a new row has a value to which this distribution gives the probability
            0.
    """

    edges: Array
    cdf: Array
    bins: Indices
    stepped: bool
    novelty: float

    @staticmethod
    def fit(
        x: Array,
        weights: Array,
        *,
        stepped: bool,
        bins: int,
        cuts: Array,
        exact: bool,
        real: int,
        smooth: bool,
    ) -> Marginal:
        """Estimates the distribution of weighted values.

        Frequent values keep their own probability. The other values are smoothed by interpolating between quantiles. If
        a column takes its values from a fixed list, it is not smoothed. In such a column, a value that occurs once is
        replaced by the nearest repeated value.

        Arguments:
            x, weights: the values and their weights, each `[n]`. There must be at least one value.
            stepped: whether the values are whole numbers.
            bins: the number of bins of about equal probability. A very frequent value gets a bin of its own.
            cuts: values at which a bin must begin. Nothing is interpolated across them.
            exact: whether every distinct value keeps its own probability and gets its own bin.
            real: the number of private values, which come before the received ones. Rounded values repeat by chance
                among many received rows. Such repetitions alone therefore do not make a value count as frequent, or the
                column count as a fixed list.
            smooth: whether the values are private. There must then be at least five, and no rare one is reproduced.
        """
        values, inverse, counts = np.unique(x, return_inverse=True, return_counts=True)
        mass = np.bincount(inverse, weights) / weights.sum()

        codes = holds_codes(counts)
        atom = (counts > 1) if codes else (counts >= _ATOM_ROWS) & (mass >= _ATOM_SHARE)
        rows = len(x)
        if stepped and _FEWEST_REAL <= real < len(x):
            own = np.bincount(inverse[:real], minlength=len(values))
            if not holds_codes(own[own > 0]):
                codes, rows = False, real
                atom = (counts >= _ATOM_ROWS) & (mass >= _ATOM_SHARE) & _stands_out(values, counts)
        atom |= exact
        if smooth:
            codes, atom = _common_values(values, counts, stepped=stepped, exact=exact)
        holes = values[1:][np.diff(values) > _HOLE * (values[-1] - values[0])]
        group = np.searchsorted(np.union1d(cuts, holes if len(values) > 8 else []), values, "right")
        if smooth and not atom.any() and np.bincount(group, counts).max() < FEWEST_ROWS:
            group[:] = 0
        knots, below = [np.zeros(0)], [np.zeros(0)]
        knots_of = _smooth_knots if smooth else _quantile_knots
        smoothed = np.zeros(len(values), bool)
        for g in () if codes else np.unique(group[~atom]):
            members = np.flatnonzero(~atom & (group == g))
            if smooth and counts[members].sum() < FEWEST_ROWS:
                continue
            if len(members) == 1 and counts[members[0]] > 1:
                atom[members] = True
            elif len(members) > 1:
                edges, cdf = knots_of(values[members], mass[members], counts[members], stepped=stepped)
                knots.append(edges)
                below.append(mass[smoothed].sum() + cdf)
                smoothed[members] = True
        if not (atom.any() or smoothed.any()):
            atom[:] = True
        atoms, held = values[atom], mass[atom]
        left = ~atom & ~smoothed
        if len(atoms) and left.any():
            held = held + np.bincount(
                np.searchsorted((atoms[1:] + atoms[:-1]) / 2, values[left]), mass[left], len(atoms)
            )

        ends = _after(atoms, stepped=stepped)
        edges = np.unique(np.concatenate([*knots, atoms, ends]))
        passed = np.searchsorted(ends, edges, "right")  # the number of atoms below each edge
        cdf = np.r_[0.0, np.cumsum(held)][passed]
        if smoothed.any():
            cdf = cdf + np.interp(edges, np.concatenate(knots), np.concatenate(below))
        cdf /= cdf[-1]

        # The other bins divide the remaining probability, which may be small, as in a column that is mostly 0.
        heavy = held >= 1 / bins
        rest = np.maximum.accumulate(cdf - np.r_[0.0, np.cumsum(held * heavy)][passed])
        count = max(1, round(bins * np.sqrt(max(rest[-1], 0.0))))
        alone = heavy | exact | (codes and len(atoms) <= 2 * bins)
        even = np.searchsorted(rest, rest[-1] * np.arange(1, count) / count)
        required = np.searchsorted(edges, np.r_[cuts, atoms[alone], ends[alone]])
        inner = np.unique(np.minimum(np.r_[even, required], len(edges) - 1))
        inner = inner[(cdf[inner] > 0) & (cdf[inner] < 1)]
        inner = inner[np.diff(cdf[inner], append=1.0) > 0]
        novelty = ((counts == 1).sum() + 0.5 if codes else 3.0) / (rows + 4)
        return Marginal(edges, cdf, np.r_[0, inner, len(edges) - 1].astype(np.int64), stepped, float(novelty))

    def __len__(self) -> int:
        return len(self.bins) - 1

    @property
    def shares(self) -> Array:
        """The probability of each bin."""
        return np.diff(self.cdf[self.bins])

    @property
    def single(self) -> Mask:
        """A mask of the bins that put nearly all of their probability on one value."""
        narrow = self.edges[1:] == _after(self.edges[:-1], stepped=self.stepped)
        largest = np.maximum.reduceat(np.diff(self.cdf) * narrow, self.bins[:-1])
        return np.asarray(largest >= 0.999 * self.shares)

    def bin_of(self, x: Array) -> NDArray[np.intp]:
        """Returns the bin of each value. Values outside the range belong to the first or the last bin."""
        return np.searchsorted(self.edges[self.bins[1:-1]], x, "right")

    def draw(self, bins: NDArray[Any], uniform: Array) -> Array:
        """Draws a value from each of the given bins, using one uniform random number for each."""
        low, high = self.cdf[self.bins[bins]], self.cdf[self.bins[bins + 1]]
        target = np.minimum(low + uniform * (high - low), np.nextafter(high, 0))
        k = np.searchsorted(self.cdf, target, "right") - 1
        within = (target - self.cdf[k]) / (self.cdf[k + 1] - self.cdf[k])
        x = np.minimum(
            self.edges[k] + within * (self.edges[k + 1] - self.edges[k]), np.nextafter(self.edges[k + 1], -np.inf)
        )
        return np.asarray(np.floor(x) if self.stepped else x)

    def ranks(self, x: Array) -> tuple[Array, Array]:
        """Returns the probability below each value, and the probability up to and including it."""
        low, high = (x, x + 1.0) if self.stepped else (x - _half_window(x), x + _half_window(x))
        return np.interp(low, self.edges, self.cdf), np.interp(high, self.edges, self.cdf)

    def density_in_bin(self, x: Array) -> Array:
        """Returns the density of each value, conditional on the bin that contains the value.

        For a column of whole numbers, this is the probability of the value. For other columns, it is the mean density
        in a narrow window around the value.
        """
        low, high = self.ranks(x)
        width = 1.0 if self.stepped else 2 * _half_window(x)
        return np.asarray((high - low) / width / self.shares[self.bin_of(x)])


def _half_window(x: Array) -> Array:
    """Returns the distance within which real values count as equal to x."""
    return np.asarray(5e-7 * np.maximum(1.0, np.abs(x)))


def _after(x: Array, *, stepped: bool) -> Array:
    """Returns the next larger integer if `stepped` is True, and otherwise the next larger float."""
    following = np.nextafter(x, np.inf)
    return np.maximum(x + 1, following) if stepped else following


def _quantile_knots(values: Array, mass: Array, counts: NDArray[Any], *, stepped: bool) -> tuple[Array, Array]:
    """Approximates the cumulative distribution of sorted, weighted values by a piecewise linear function.

    Returns the knots of this function, and the probability mass below each knot. The knots increase and lie between the
    values.
    """
    below = np.cumsum(mass)
    pieces = int(np.clip(counts.sum() // 5, 1, _MOST_KNOTS))
    levels = (1 - np.cos(np.linspace(0, np.pi, pieces + 1)[1:-1])) / 2  # finer in the tails, which would shrink
    last = np.unique(np.searchsorted(below, levels * below[-1]))  # the last value of each piece
    last = last[(last >= 1) & (last < len(values) - 2)]
    middle = (values[last] + values[last + 1]) / 2
    ends = np.repeat(values[[0, 1, -2, -1]], np.minimum(counts[[0, 1, -2, -1]], 2)) if len(values) > 2 else values
    low, high = inner_range(ends, stepped=stepped)
    knots = np.r_[low, np.floor(middle) + 1 if stepped else middle, _after(np.array([high]), stepped=stepped)]
    return np.maximum.accumulate(knots), np.r_[0.0, below[last], below[-1]]


def _common_values(values: Array, counts: NDArray[Any], *, stepped: bool, exact: bool) -> tuple[bool, Mask]:
    """Returns whether a private column is a closed list, and a mask of the values that keep their own probability.

    No such value is rare. Unless the column is a list, it must also stand out, because the frequency of an ordinary
    value on a dense grid would tell whether one more row has it.
    """
    common = counts >= FEWEST_ROWS
    is_sparse = not stepped or np.ptp(values) > _SPARSE * len(values)
    share = counts[common].sum() / counts.sum()
    if (exact and common.any()) or (holds_codes(counts) and is_sparse and share >= _LISTED):
        return exact or bool(share >= _CLOSED), common
    return False, common & _stands_out(np.arange(len(values), dtype=np.float64), counts)


def _smooth_knots(values: Array, mass: Array, counts: NDArray[Any], *, stepped: bool) -> tuple[Array, Array]:
    """Like `_quantile_knots`, but each knot is an average of many values, and so are both ends of the range.

    The knots are a local linear regression of the sorted values on their normal scores.
    """
    x = np.repeat(values, counts)
    weights = np.repeat(mass / counts, counts)
    low, high = inner_range(x, FEWEST_ROWS, stepped=stepped)
    high = _after(np.array([high]), stepped=stepped)[0]
    if stepped:  # The rows of a whole number are spread over its step.
        x += (np.arange(len(x)) - np.repeat(counts.cumsum() - counts, counts) + 0.5) / np.repeat(counts, counts)
    for extreme in (x[:FEWEST_ROWS], x[-FEWEST_ROWS:]):
        extreme[:] = extreme.mean()
    z = ndtri((weights.cumsum() - weights / 2) / weights.sum())
    levels = np.linspace(z[0], z[-1], _SMOOTH_KNOTS)
    kernel = np.exp(-(((z - levels[:, None]) / (_BANDWIDTH * len(x) ** -0.2)) ** 2) / 2)
    kernel /= kernel.sum(axis=1, keepdims=True)
    centres = kernel @ z
    centred = z - centres[:, None]
    slopes = (kernel * centred) @ (x - low) / (kernel * centred**2).sum(axis=1)
    knots = np.sort(low + kernel @ (x - low) + slopes * (levels - centres))
    inside = (low < knots) & (knots < high)
    knots = np.r_[low, knots[inside], high]
    ranks = np.r_[0.0, ndtr(levels[inside]), 1.0]
    edges = np.unique(np.r_[np.floor(knots), np.ceil(knots)] if stepped else knots)
    return edges, np.interp(edges, knots, ranks) * mass.sum()
