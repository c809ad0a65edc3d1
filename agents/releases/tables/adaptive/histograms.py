"""The noisy histogram of each column, in bins that follow its estimated centre and scale."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import final

import numpy as np

from .....games.metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field
from .....games.releases.queries import Queries
from ....models.numerics import normalised
from ....models.protocol import Array, Indices, Mask
from ...estimation.frame import Frame
from ...estimation.location import locate
from ...estimation.sums import signal_variance

_BULK, _TAILS = 2.5, (3.5, 4.7, 6.0, 7.5, 9.0)
"""The end of the evenly spaced bins, and the edges of the bins beyond it, as values of `Frame.compressed`."""

_ROWS_PER_BIN, _FEWEST_BINS, _MOST_BINS = 3.0, 5, 30
"""The rows of an average bin in standard deviations of the noise, and the limits of the number of bins."""

_FINE_BINS = 40
"""Measured bins are divided into about this many, so that the ranks of values within them are not lost."""

_SIGNIFICANT, _SIGNIFICANT_TAIL = 2.5, 3.5
"""The standard deviations by which a count must exceed 0 if a false one would mean impossible values, or outliers."""

_LARGEST = 1e100


@final
@dataclass(frozen=True, eq=False)
class Histogram:
    """The distribution of a column's codes. Its categories or bins come first, and its kinds of missing value last.

    Arguments:
        edges: the edges of the bins, in the units of `Cells`. A category k is the bin from k to k + 1.
        shares: the probability of each code, `[codes]`.
        known: whether the player has the column.
    """

    field: Field
    edges: Array
    shares: Array
    known: bool = True

    @property
    def bins(self) -> int:
        """The number of categories or bins."""
        return len(self.edges) - 1

    def cells(self, codes: Indices, rng: np.random.Generator) -> tuple[Array, Indices]:
        """Returns values that are drawn evenly within the bins of the codes, and their states."""
        bins = np.where(codes < self.bins, codes, self.shares[: self.bins].argmax())
        values = self.edges[bins] + rng.random(len(codes)) * np.diff(self.edges)[bins]
        states = np.where(codes < self.bins, PRESENT, EMPTY + codes - self.bins)
        if not self.known and self.field.gap is not None:
            states[:] = UNKNOWN
        return np.floor(values) if self.field.stepped else np.where(np.abs(values) < 1e-300, 0.0, values), states


def column_frames(fields: Sequence[Field], cells: Cells, rows: int, queries: Queries) -> dict[int, Frame]:
    """Returns the centre and the scale of each numeric column, by its position."""
    numeric = [j for j, field in enumerate(fields) if not field.categories]
    if not numeric:
        return {}
    low, high = np.array([declared_bounds(fields[j]) for j in numeric]).T
    is_bounded = np.isfinite(low) & np.isfinite(high)
    x = np.where(cells.states == PRESENT, cells.values, np.nan)[:, numeric].clip(low, high).clip(-_LARGEST, _LARGEST)
    low, high = (np.where(is_bounded, end, np.nan) for end in (low, high))
    declared = Frame(np.where(low == 0, 0.0, np.floor((low + high) / 2)), (high - low) / 4)
    found = locate(x, rows, declared, np.array([fields[j].stepped for j in numeric], np.float64), queries)
    return {j: Frame(found.centre[k : k + 1], found.scale[k : k + 1]) for k, j in enumerate(numeric)}


def declared_bounds(field: Field) -> tuple[float, float]:
    """Returns the public bounds of a numeric column in the units of `Cells`. They may be infinite."""
    low, high = (0.0, np.inf) if field.variable.kind == "count" else field.variable.bounds
    low = low if field.units.low is None else max(low, field.units.low)
    high = high if field.units.high is None else min(high, field.units.high)
    low, high = field.to_steps([low, high]).tolist()
    return low, high


def table_codes(edges: Sequence[Array], cells: Cells) -> Indices:
    """Returns the `cell_codes` of all columns, `[n, columns]`, given the edges of each."""
    return np.column_stack(list(map(cell_codes, edges, cells.values.T, cells.states.T, strict=True)))


def cell_codes(edges: Array, x: Array, states: Indices) -> Indices:
    """Returns an integer code for each cell of a column.

    The code identifies the bin of the value, or the kind of missing value. It is −1 if the cell is unknown.
    """
    bins = np.searchsorted(edges[1:-1], x, "right")
    return np.where(states == UNKNOWN, -1, np.where(states >= EMPTY, len(edges) - 1 + states - EMPTY, bins))


def lowered_counts(counts: Array, total: float) -> Array:
    """Returns non-negative counts. If they sum to more than `total`, all are lowered by the same amount, down to 0."""
    ordered = np.sort(counts)[::-1]
    levels = (np.cumsum(ordered) - total) / np.arange(1, len(counts) + 1)
    return np.asarray(np.maximum(counts - max(levels[np.flatnonzero(ordered > levels)[-1]], 0.0), 0.0))


def as_shares(counts: Array) -> Array:
    """Returns probabilities in proportion to non-negative counts, or equal ones if all counts are 0."""
    return normalised(counts if counts.any() else np.ones(len(counts)))


def noisy_histogram(
    field: Field,
    frame: Frame | None,
    values: Array,
    states: Indices,
    rows: int,
    share: float,
    queries: Queries,
) -> Histogram:
    """Measures one column, whose values and states are `[n]`. A row adds 1 to at most one count."""
    noise = queries.deviation(share)
    edges = np.arange(field.categories + 1.0) if frame is None else _edges(field, frame, rows / noise)
    size = len(edges) - 1 + field.gap_states
    codes = cell_codes(edges, values, states)
    counts = queries.counts(codes[codes >= 0], size, share)
    known = bool(counts.sum() > min(rows / 2, rows - 4 * noise * np.sqrt(size)))
    is_gap = np.arange(size) >= len(edges) - 1
    counts[is_gap & (counts < _SIGNIFICANT * noise)] = 0.0
    if _are_all_missing(counts, is_gap, rows, noise):
        return Histogram(field, edges, as_shares(counts * is_gap), known)
    if frame is None:
        return Histogram(field, edges, _category_shares(counts, is_gap, rows, noise), known)
    return _subdivided(Histogram(field, edges, _bin_shares(counts, edges, frame, rows, noise), known))


def _are_all_missing(counts: Array, is_gap: Mask, rows: int, noise: float) -> bool:
    """Returns whether the missing cells account for all rows, and no count of a value is more than noise."""
    missing = counts[is_gap].sum()
    is_complete = missing > max(rows / 2, rows - _SIGNIFICANT_TAIL * noise)
    return bool(is_complete and counts[~is_gap].max() < _SIGNIFICANT_TAIL * noise)


def _edges(field: Field, frame: Frame, signal: float) -> Array:
    """Returns the edges of the bins of a numeric column, within its declared bounds. Zero has a bin of its own."""
    bins = int(np.clip(signal / _ROWS_PER_BIN, _FEWEST_BINS, _MOST_BINS))
    tails = np.array(_TAILS)
    edges = frame.expanded(np.r_[-tails[::-1], np.linspace(-_BULK, _BULK, bins + 1), tails])[0]
    step = 1.0 if field.stepped else 1e-305
    if edges[0] < 0 < edges[-1]:
        edges = np.r_[edges, 0.0, step]
    low, high = declared_bounds(field)
    edges = np.unique((edges.round() if field.stepped else edges).clip(low, high + step))
    if len(edges) > 1:
        return edges
    start = min(edges[0], high)
    return np.array([start, max(start + step, np.nextafter(start, np.inf))])


def _category_shares(counts: Array, is_gap: Mask, rows: int, noise: float) -> Array:
    """Shrinks the counts towards equal ones as far as noise explains their differences (James-Stein)."""
    categories = counts[~is_gap]
    mean = max(rows - counts[is_gap].sum(), 1.0) / len(categories)
    # A few counts say little about their own spread, so their prior is that of uniformly random shares.
    signal = signal_variance(categories - mean, noise) if len(categories) > 3 else mean**2 / 3
    if signal < 10 * noise**2:
        counts = np.r_[mean + (categories - mean) * signal / (signal + noise**2), counts[is_gap]]
    return as_shares(lowered_counts(counts, rows))


def _bin_shares(counts: Array, edges: Array, frame: Frame, rows: int, noise: float) -> Array:
    """Empties the tails, and a whole side of zero, unless their counts are significant."""
    bins = counts[: len(edges) - 1].copy()
    middles = frame.compressed((edges[:-1, None] + edges[1:, None]) / 2)[:, 0]
    is_tail = np.abs(middles) > _BULK
    is_zero = edges[:-1] == 0
    bins[is_zero & (bins < _SIGNIFICANT * noise)] = 0.0
    bins[is_tail & (bins < _SIGNIFICANT_TAIL * noise)] = 0.0
    is_opposite = edges[:-1] < 0 if frame.centre[0] > -0.3 * frame.scale[0] else edges[:-1] > 0
    if bins[is_opposite].sum() < _SIGNIFICANT * noise * np.sqrt((is_opposite & ~is_tail).sum()):
        bins[is_opposite] = 0.0
    if not (bins > 0).any():
        bins[np.abs(middles).argmin()] = 1.0
    return as_shares(lowered_counts(np.r_[bins, counts[len(bins) :]], rows))


def _subdivided(coarse: Histogram) -> Histogram:
    """Divides each bin by its share. Empty bins at the ends are dropped, so that their rows count in the nearest."""
    filled = np.flatnonzero(coarse.shares[: coarse.bins] > 0)
    first, last = (filled[0], filled[-1]) if len(filled) else (0, coarse.bins - 1)
    parts = [
        np.linspace(coarse.edges[k], coarse.edges[k + 1], int(_FINE_BINS * coarse.shares[k]) + 2)
        if coarse.edges[k] != 0
        else coarse.edges[k : k + 2]
        for k in range(first, last + 1)
    ]
    edges = np.concatenate(parts)
    edges = np.unique(edges.round() if coarse.field.stepped else edges)
    source = np.searchsorted(coarse.edges, edges[:-1], "right") - 1
    shares = coarse.shares[source] * (np.diff(edges) / np.diff(coarse.edges)[source])
    return Histogram(coarse.field, edges, np.r_[shares, coarse.shares[coarse.bins :]], coarse.known)
