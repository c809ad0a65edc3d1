"""Monotone curves that predict one numeric column from another, such as a logarithm from its argument."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import final

import numpy as np

from ....games.data.preprocessing.schemas.rules import Rule, comparable
from ....games.metadata.grid import UNKNOWN, Cells, Field
from ....topology._support.values.mappings import by_key
from ..protocol import Array, Mask

_KNOTS, _MOST_EXTRA_KNOTS = 128, 1000

_PARTNERS = 4
"""The number of earlier columns that each column is tried with. It keeps the cost linear in the number of columns."""


@final
@dataclass(frozen=True, eq=False)
class Curve:
    """A monotone, piecewise cubic function. It is constant outside its knots.

    Arguments:
        x, y: the knots in ascending order, and the values at them, each `[knots]`.
        stepped: whether the results are rounded to whole numbers.
    """

    x: Array
    y: Array
    stepped: bool

    @staticmethod
    def fit(x: Array, y: Array, *, stepped: bool) -> Curve:
        """Fits a curve to points. A value of x is a knot only if it is repeated, so that no single row is stored."""
        values, group, counts = np.unique(x, return_inverse=True, return_counts=True)
        means = np.bincount(group, y) / counts
        half = len(means) // 2
        means = np.sort(means)[:: 1 if means[:half].mean() < means[half:].mean() else -1]
        middles = (values[1:] + values[:-1]) / 2
        levels = (1 - np.cos(np.linspace(0, np.pi, min(_KNOTS, half + 1)))) / 2  # finer in the sparse tails
        chosen = np.round(levels * (len(middles) - 1)).astype(int)
        if len(jumps := np.flatnonzero(np.diff(means))) <= min(half, _MOST_EXTRA_KNOTS):  # a step function
            chosen = np.r_[chosen, jumps]
        frequent = np.argsort(-counts, kind="stable")[:_MOST_EXTRA_KNOTS]
        knots = np.union1d(middles[chosen], values[frequent[counts[frequent] > 1]])
        return Curve(knots, Curve(values, means, False)(knots), stepped)

    def __call__(self, x: Array) -> Array:
        """Returns the value of the curve at each x."""
        from scipy.interpolate import PchipInterpolator

        y = PchipInterpolator(self.x, self.y)(np.clip(x, self.x[0], self.x[-1]))
        return np.asarray(y.round() if self.stepped else y)

    def covers(self, x: Array) -> Mask:
        """Returns a mask of the values within the range of the knots."""
        return np.asarray((self.x[0] <= x) & (x <= self.x[-1]))

    def invert(self, y: Array, uniform: Array | float) -> tuple[Array, Array]:
        """Returns an x at which the curve is y, and |dx/dy|. If there are several such x, `uniform` selects one."""
        order, half = (1 if self.y[0] < self.y[-1] else -1), 0.5 if self.stepped else 1e-6
        low, high = (np.interp(y + shift, self.y[::order], self.x[::order]) for shift in (-half, half))
        return low + uniform * (high - low), np.abs(high - low) / (2 * half)


def fit_curves(
    fields: Sequence[Field],
    cells: Cells,
    amounts: Mask,
    rules: Sequence[Rule],
    excluded: Collection[int],
    real: int,
) -> dict[int, tuple[int, Curve]]:
    """Chooses the columns to predict by curves, and returns the base column and the curve of each.

    Of two columns with a monotone rule, the one with the smaller relative error is predicted.

    Arguments:
        fields, cells, rules, real: see `fit_codings`.
        amounts: a mask of the cells that are neither missing nor sentinels, `[n, columns]`.
        excluded: the columns that must not be predicted.
    """
    partners = by_key((rule.second, rule.first) for rule in rules if rule.monotone)
    pairs = [(i, j) for j, earlier in partners.items() for i in earlier[:_PARTNERS]]
    candidates = []
    for i, j in [*pairs, *((j, i) for i, j in pairs)]:
        if j in excluded:
            continue
        x, y, both = cells.values[:, i], cells.values[:, j], amounts[:, i] & amounts[:, j]
        used = both.copy()
        if len(own := np.unique(x[:real][both[:real]])) > _KNOTS // 4:
            # Received rows carry the errors of their senders' curves, so they only extend the range.
            used[real:] &= (x[real:] < own[0]) | (x[real:] > own[-1])
        curve = Curve.fit(x[used], y[used], stepped=fields[j].stepped)
        rows = both & curve.covers(x)
        residual = np.abs(y[rows] - curve(x[rows])).mean()
        differences = y[rows] - x[rows]
        if comparable(fields[i], fields[j]) and np.abs(differences - np.median(differences)).mean() < 2 * residual:
            continue  # A curve would only fit the noise of a duration or a change.
        error = residual / np.ptp(np.quantile(np.unique(y[both]), [0.25, 0.75]))
        without_base = (amounts[:, j] & ~both & (cells.states[:, i] != UNKNOWN)).mean()
        candidates.append((float(error + without_base), i, j, curve))
    curves: dict[int, tuple[int, Curve]] = {}
    bases: dict[int, int] = {}
    for _, i, j, curve in sorted(candidates, key=lambda one: one[:3]):
        if j not in curves and not derives_from(i, j, bases):
            curves[j], bases[j] = (i, curve), i
    return curves


def derives_from(column: int, other: int, bases: Mapping[int, int]) -> bool:
    """Returns whether `other` is reached by following the base columns from `column`."""
    while column != other and column in bases:
        column = bases[column]
    return column == other
