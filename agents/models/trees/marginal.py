"""The marginal distribution of a numeric column, and its division into the bins that the trees work with."""

from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games.metadata.common_values import count_people, stands_out
from ....games.variables.common_numbers import CommonNumbers
from ....games.variables.variable import FEWEST_ROWS
from ..protocol import Array, Indices, Mask
from .knots import (
    MOST_POINTS,
    Knots,
    Sample,
    after,
    inner_range,
    knots_between,
    knots_on_grid,
    quantile_knots,
    smooth_knots,
)

_ATOM_ROWS, _ATOM_SHARE = 3, 0.005
"""The thresholds from which a frequent value is reproduced exactly instead of being smoothed.

The value must occur in at least `_ATOM_ROWS` rows, and have at least the fraction `_ATOM_SHARE` of the total weight.
"""

_SINGLES = 1 / 3
"""The threshold for treating a numeric column as a fixed list of possible values.

A column is treated in this way if at most this fraction of its distinct values occur only once.
"""

_MOST_CODES = 1000

_FEWEST_REAL = 10
"""The minimum number of private values for classifying a column by these values alone, without the received rows.

The classification decides whether the column takes its values from a fixed list.
"""

_FAR = 3.0
"""The threshold for treating an extreme value as an isolated outlier.

The gap between the value and its nearest neighbour must exceed this multiple of the range of the other values.
"""

_NEARLY_ALL = 0.95

_HOLE = 0.25
"""The threshold for a wide gap between data values, as a fraction of the column's range.

If the column has more than 8 distinct values, no values are sampled from a gap that is wider than the threshold.
"""


def isolate(x: Array, *, stepped: bool, common: CommonNumbers, people: Indices | None) -> tuple[Array, Array]:
    """Finds the extreme values that lie far from all others.

    Returns:
        A pair of arrays. The first array is `x` with one change: if an isolated value occurs only once, it is replaced
        by the nearest ordinary value. The second array holds the isolated values that occur repeatedly, such as −999 or
        9999-12-31. These values are called sentinels, and are not treated as quantities. If the values have `people`,
        no rare value is a sentinel or a replacement.
    """
    values, inverse, counts = np.unique(x, return_inverse=True, return_counts=True)
    if len(values) < 8:
        return x, values[:0]
    trim = min(3, len(values) // 4)
    trim = max(trim, len(values) // 50)
    holes = np.flatnonzero(np.diff(values) > _FAR * (values[-1 - trim] - values[trim]))
    low = max((k + 1 for k in holes if k < min(trim, 3)), default=0)
    high = min((k for k in holes if k >= len(values) - 1 - min(trim, 3)), default=len(values) - 1)
    is_ordinary = (values[low] <= x) & (x <= values[high])
    is_repeated = counts >= 2
    ends = values[low], values[high]
    if people is not None:
        is_repeated = count_people(inverse, people) >= FEWEST_ROWS
        ends = inner_range(x[is_ordinary], FEWEST_ROWS, stepped=stepped)
    is_far = (values < values[low]) | (values > values[high])
    sentinels = values[is_far & (is_repeated | np.isin(values, common.frequent))]
    return np.where(is_ordinary | np.isin(x, sentinels), x, np.clip(x, *ends)), sentinels


def holds_codes(counts: NDArray[Any]) -> bool:
    """Returns whether a numeric column seems to take its values from a fixed list, so that new values are unlikely.

    `counts` has the number of occurrences of each distinct value of the column.
    """
    return len(counts) <= _MOST_CODES and int((counts == 1).sum()) <= _SINGLES * len(counts)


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
        grid: the grid to which drawn values are rounded, if it has too many points for a segment each.
    """

    edges: Array
    cdf: Array
    bins: Indices
    stepped: bool
    novelty: float
    grid: CommonNumbers | None = None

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
        common: CommonNumbers,
        people: Indices | None,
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
            common: what is known about the column. Its frequent values and its grid are kept.
            people: the person of each value, `[n]`, if the values are private. No rare one is then reproduced.
        """
        values, inverse, counts = np.unique(x, return_inverse=True, return_counts=True)
        mass = np.bincount(inverse, weights) / weights.sum()

        rows = len(x)
        if people is not None:
            counts = count_people(inverse, people)
            is_listed = common.is_on_grid(values) & common.is_list
            atom = exact & ((counts >= FEWEST_ROWS) | is_listed)
            codes = bool(atom.any())
        else:
            codes = holds_codes(counts)
            atom = (counts > 1) if codes else (counts >= _ATOM_ROWS) & (mass >= _ATOM_SHARE)
            if stepped and _FEWEST_REAL <= real < len(x):
                own = np.bincount(inverse[:real], minlength=len(values))
                if not holds_codes(own[own > 0]):
                    codes, rows = False, real
                    atom = (counts >= _ATOM_ROWS) & (mass >= _ATOM_SHARE) & stands_out(values, counts)
            atom |= exact
            if common.bounds and not common.is_list:  # Many rows repeat their values by chance, except in the tails.
                codes = False
        atom |= np.isin(values, common.frequent)

        sample = Sample(values, mass, counts, stepped, *(common.bounds or inner_range(x, stepped=stepped)))
        smoothed = ~atom & (not codes)
        if people is None:
            pieces, is_single = _quantile_pieces(sample, smoothed, cuts, common)
            atom |= is_single & (counts > 1)
            smoothed &= ~is_single
        else:
            smoothed &= bool(common.bounds)
            pieces = _smooth_pieces(sample.select(smoothed), cuts, common)
        if not (atom.any() or smoothed.any()):
            atom[:] = True
        atoms, held = values[atom], mass[atom]
        left = ~atom & ~smoothed
        if len(atoms) and left.any():
            held = held + np.bincount(
                np.searchsorted((atoms[1:] + atoms[:-1]) / 2, values[left]), mass[left], len(atoms)
            )

        ends = after(atoms, stepped=stepped)
        edges = np.unique(np.concatenate([*(piece.edges for piece in pieces), atoms, ends]))
        passed = np.searchsorted(ends, edges, "right")  # the number of atoms below each edge
        cdf = np.r_[0.0, np.cumsum(held)][passed]
        for piece in pieces:
            cdf = cdf + np.interp(edges, *piece)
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
        starts = np.r_[0, inner, len(edges) - 1].astype(np.int64)
        return Marginal(edges, cdf, starts, stepped, float(novelty), _long_grid(sample.select(smoothed), common))

    def __len__(self) -> int:
        return len(self.bins) - 1

    @property
    def shares(self) -> Array:
        """The probability of each bin."""
        return np.diff(self.cdf[self.bins])

    @property
    def single(self) -> Mask:
        """A mask of the bins that put nearly all of their probability on one value."""
        narrow = self.edges[1:] == after(self.edges[:-1], stepped=self.stepped)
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
        if self.grid is not None:
            is_single = self.edges[k + 1] - self.edges[k] == 1
            return np.where(is_single, self.edges[k], self._on_grid(self.grid, np.floor(x), bins))
        return np.asarray(np.floor(x) if self.stepped else x)

    def _on_grid(self, grid: CommonNumbers, x: Array, bins: NDArray[Any]) -> Array:
        """Returns the nearest point of the grid within the bin of each value, or the value if the bin has none."""
        first = np.ceil(grid.position_of(self.edges[self.bins[bins]]))
        last = np.floor(grid.position_of(self.edges[self.bins[bins + 1]] - 1))
        return np.where(first <= last, grid.value_at(grid.position_of(x).round().clip(first, last)), x)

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


def _long_grid(sample: Sample, common: CommonNumbers) -> CommonNumbers | None:
    """Returns the periodic grid of a column, if the values are nearly all on it and may span too many of its points."""
    if not common.period or not len(sample.values):
        return None
    points = np.ptp(common.position_of(np.r_[sample.values, sample.low, sample.high]))
    if points <= MOST_POINTS or np.average(common.is_on_grid(sample.values), weights=sample.mass) < _NEARLY_ALL:
        return None
    return CommonNumbers(grid=common.grid, period=common.period)


def _half_window(x: Array) -> Array:
    """Returns the distance within which real values count as equal to x."""
    return np.asarray(5e-7 * np.maximum(1.0, np.abs(x)))


def _quantile_pieces(sample: Sample, chosen: Mask, cuts: Array, common: CommonNumbers) -> tuple[list[Knots], Mask]:
    """Returns the knots of each group of the `chosen` values, and a mask of those that are alone in their group."""
    is_on_grid = common.is_on_grid(sample.values)
    groups = 2 * np.searchsorted(np.union1d(cuts, _holes(sample.values)), sample.values, "right") + is_on_grid
    is_single = np.zeros(len(groups), bool)
    pieces = []
    for group in np.unique(groups[chosen]):
        members = np.flatnonzero(chosen & (groups == group))
        if len(members) == 1:
            is_single[members] = True
        elif is_on_grid[members[0]]:
            pieces.append(knots_on_grid(sample.select(members), common, quantile_knots))
        else:
            pieces.append(knots_between(sample.select(members), np.array(common.frequent), quantile_knots))
    return pieces, is_single


def _smooth_pieces(sample: Sample, cuts: Array, common: CommonNumbers) -> list[Knots]:
    """Returns the knots of each group of private values. A few beyond a hole or beside the grid form no group."""
    holes = _holes(sample.values)
    below = np.r_[0, sample.counts.cumsum()][np.searchsorted(sample.values, holes)]
    holes = holes[np.minimum(below, sample.counts.sum() - below) >= FEWEST_ROWS]
    groups = np.searchsorted(np.union1d(cuts, holes), sample.values, "right")
    limits = np.r_[-np.inf, np.unique(cuts), np.inf]
    pieces = []
    for group in np.unique(groups):
        own = sample.select(groups == group)
        k = np.searchsorted(limits, own.values[0], "right")
        last = limits[k] - 1 if sample.stepped else np.nextafter(limits[k], -np.inf)
        low, high = np.clip([sample.low, sample.high], limits[k - 1], last)
        own = own._replace(low=low, high=high)

        is_off_grid = ~common.is_on_grid(own.values)
        if common.grid and own.counts[is_off_grid].sum() < FEWEST_ROWS:
            is_off_grid[:] = False
        if is_off_grid.any():
            pieces.append(knots_between(own.select(is_off_grid), np.array(common.frequent), smooth_knots))
        if not is_off_grid.all():
            pieces.append(knots_on_grid(own.select(~is_off_grid), common, smooth_knots))
    return pieces


def _holes(values: Array) -> Array:
    """Returns those of some distinct ascending values that follow a wide gap."""
    if len(values) <= 8:
        return values[:0]
    return np.asarray(values[1:][np.diff(values) > _HOLE * (values[-1] - values[0])])
