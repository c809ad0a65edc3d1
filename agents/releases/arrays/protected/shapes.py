"""Gives the columns of stand-ins the shapes of the private ones, where moments do not describe these.

The private values of a column are counted between quantiles of its stand-ins. If the counts differ clearly from those
of the stand-ins, they get noise, and the stand-ins are moved between the bins accordingly. They keep their order, and
so their relations to other columns. No private value becomes an edge of a bin.
"""

import numpy as np
from scipy.special import chdtri

from ....models.protocol import Array, Mask

_BINS = 12

_PASSES = 3
"""Each pass has finer bins where the one before has found many rows."""

_LEVEL = 1e-4
"""The level of the χ² test that finds a column whose shape differs."""

_EXPOSURE = 0.06
"""The exposure of all counts together."""

_CLEAR = 2.0
"""The standard errors below which a noisy share is taken for 0."""

_MOST_LEVELS = 256
"""A column of integers, or with at most this many distinct values, gets no other values."""


def reshaped(stand_ins: Array, weights: Array, private: Array, repeats: float, rng: np.random.Generator) -> Array:
    """Returns the stand-ins, `[n, d]`, with about the marginal distributions of the private rows, `[m, d]`.

    Arguments:
        weights: the weights of the stand-ins, which sum to 1.
        repeats: the factor by which the exposure of a person exceeds that of a row.
    """
    result = stand_ins.copy()
    columns = list(range(private.shape[1]))
    for _ in range(_PASSES):
        histograms = {j: _Histogram(result[:, j], weights, private[:, j]) for j in columns}
        columns = [j for j in columns if histograms[j].differs]
        if not columns:
            break
        exposure = _EXPOSURE / _PASSES / repeats
        noise = len(columns) / len(private) ** 2 / exposure  # A row adds 1 to one count of each column.
        for j in columns:
            result[:, j] = histograms[j].moved(noise, rng)
    return result


class _Histogram:
    """The shares of the stand-ins and of the private values of one column, in bins with similar shares of stand-ins."""

    def __init__(self, values: Array, weights: Array, private: Array) -> None:
        self._order = np.argsort(values, kind="stable")
        self._sorted = values[self._order]
        upto = weights[self._order].cumsum()
        self._ranks = upto - weights[self._order] / 2
        edges = np.unique(self._sorted[upto.searchsorted(np.arange(1, _BINS) / _BINS)])
        edges = edges[edges < self._sorted[-1]]
        self._expected = np.bincount(edges.searchsorted(values), weights)
        self._found = np.bincount(edges.searchsorted(private), minlength=len(edges) + 1) / len(private)
        self._sampling = 1 / len(private) + weights @ weights

    @property
    def differs(self) -> bool:
        """Whether the shares differ significantly."""
        statistic = np.sum((self._found - self._expected) ** 2 / self._expected) / self._sampling
        return len(self._found) > 1 and bool(statistic > chdtri(len(self._found) - 1, _LEVEL))

    def moved(self, noise: float, rng: np.random.Generator) -> Array:
        """Returns the stand-ins with the private shares, as far as these show through noise of this variance."""
        noisy = self._found + np.sqrt(noise) * rng.standard_normal(len(self._found))
        change = noisy - self._expected
        trust = max(1 - noise / np.mean(change**2), 0.0)
        shares = self._expected + trust * change
        is_empty: Mask = (noisy < _CLEAR * np.sqrt(noise)) & (self._expected - noisy > 2 * _CLEAR * np.sqrt(noise))
        shares = np.where(is_empty, 0.0, shares.clip(min=0)) + 1e-12
        ranks = np.interp(self._ranks, np.r_[0, shares.cumsum()] / shares.sum(), np.r_[0, self._expected.cumsum()])
        values = np.empty(len(ranks))
        is_whole = (self._sorted == np.rint(self._sorted)).all()
        if not is_whole and len(np.unique(self._sorted)) > _MOST_LEVELS:
            values[self._order] = np.interp(ranks, self._ranks, self._sorted)
        else:
            values[self._order] = self._sorted[((self._ranks[1:] + self._ranks[:-1]) / 2).searchsorted(ranks)]
        return values
