"""Statistics of pairs of columns: how strongly they depend on each other, and which codes never occur together."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import final

import numpy as np
from scipy.special import gammaln, xlogy

from ....games.data.preprocessing.schemas.rules import EVIDENCE, WINDOW, Rule
from ..numerics import totals_by
from ..protocol import Array, Mask
from .coding import Codes, Coding

_TOLERATED = 0.03
"""The threshold for excluding a combination of two columns' codes, although the combination occurs in received rows.

The combination may occur at most this fraction as often as it would if the two columns were independent.
"""


@final
@dataclass(frozen=True, eq=False)
class Coded:
    """The training rows of a table model, with each cell encoded as an integer code.

    Arguments:
        codings: the coding of each column.
        codes: the code of each cell, `[n, columns]`. Cells that were not observed hold imputed codes.
        observed: a mask of the cells that were observed, `[n, columns]`.
        weights: the weight of each row, `[n]`. The weights sum to the effective number of rows.
        real: the number of private rows. The private rows come before the received rows.
        fewest: the weight below which a category has no effect on other columns, as that would describe single people.
    """

    codings: Sequence[Coding]
    codes: Codes
    observed: Mask
    weights: Array
    real: int
    fewest: float = 0.0

    def table(self, i: int, j: int, rows: slice = slice(None)) -> Array:
        """Returns the weighted contingency table of two columns over the rows in which both were observed."""
        shape = len(self.codings[i]), len(self.codings[j])
        weights = self.weights[rows] * (self.observed[rows, i] & self.observed[rows, j])
        cells = self.codes[rows, i] * shape[1] + self.codes[rows, j]
        return totals_by(cells, weights, shape[0] * shape[1]).reshape(shape)


def analyse_pairs(
    data: Coded, rules: Sequence[Rule], label: int
) -> tuple[list[dict[int, float]], dict[tuple[int, int], Mask]]:
    """Measures the dependence between pairs of columns, and finds the combinations of codes to exclude.

    Each column is paired with the label, and with the columns that are at most `WINDOW` positions away from it.

    Returns:
        A pair (strengths, masks). The strengths are a list with one dictionary per column. That dictionary maps each
        paired column to the log-likelihood that the dependence between the two columns adds beyond chance. The masks
        are a dictionary whose keys are pairs of columns (i, j) with i < j. Each mask marks the allowed combinations of
        codes. Pairs of columns without an excluded combination have no mask.
    """
    count = len(data.codings)
    strength: list[dict[int, float]] = [{} for _ in range(count)]
    allowed = {}
    dependencies = {frozenset(rule[1:3]): rule for rule in rules if rule.kind in ("determines", "bands")}
    for j in range(count):
        for i in range(j):
            if j - i > WINDOW and label not in (i, j):
                continue
            table = data.table(i, j)
            rows, columns, total = table.sum(axis=1), table.sum(axis=0), table.sum()
            if not total > 0:
                continue
            gain = xlogy(table, table).sum() - xlogy(rows, rows).sum() - xlogy(columns, columns / total).sum()
            chance = (np.minimum(np.outer(rows, columns) / total, 1.0).sum() - np.minimum(rows, 1.0).sum()) / 2
            strength[i][j] = strength[j][i] = float(gain - max(chance, 0.0))
            rule = dependencies.get(frozenset((i, j)))
            has_base = data.codings[j].base == i or data.codings[i].base == j
            if rule is None and not has_base and gain < EVIDENCE / 2:
                continue
            mask = _possible(data, i, j, table)
            if has_base:
                mask &= (
                    _differences(data, i, j, table)
                    if data.codings[j].base == i
                    else _differences(data, j, i, table.T).T
                )
            if rule is not None:
                mask &= _function(data, i, j, table) if rule.first == i else _function(data, j, i, table.T).T
            if not mask.all():
                allowed[i, j] = mask
    return strength, allowed


def _possible(data: Coded, i: int, j: int, table: Array) -> Mask:
    """Returns a mask that marks which combinations of codes columns i and j may have in the same row.

    A combination is excluded if no private row has it, and Fisher's exact test finds its absence significant.
    """
    first, second = data.codings[i].groups, data.codings[j].groups
    grouped, total = first @ table @ second.T, table.sum()
    a, b = first @ table.sum(axis=1), second @ table.sum(axis=0)
    k, m = np.nonzero(grouped <= _TOLERATED * np.outer(a, b) / total)
    a, b = a[k], b[m]
    rest = np.maximum(total - a - b, 0.0)
    log_chance = gammaln(rest + b + 1) + gammaln(rest + a + 1) - gammaln(rest + 1) - gammaln(total + 1)
    excluded = np.zeros(grouped.shape, bool)
    excluded[k, m] = log_chance < -EVIDENCE
    if not excluded.any():
        return np.ones(table.shape, bool)
    excluded &= first @ data.table(i, j, slice(data.real)) @ second.T == 0
    return np.asarray(first.T @ excluded @ second == 0)


def _differences(data: Coded, base: int, j: int, table: Array) -> Mask:
    """Returns a mask that excludes, where the base has a value, the differences that occur only where it has none.

    These are differences from a placeholder, and can be as large as the whole range of column j.
    """
    amounts = data.codings[base].values
    bins = data.codings[j].values
    mask = np.ones(table.shape, bool)
    mask[:amounts, :bins] = table[:amounts, :bins].any(axis=0) | ~table[amounts:, :bins].any(axis=0)
    return mask


def _function(data: Coded, i: int, j: int, table: Array) -> Mask:
    """Returns a mask of the allowed code combinations, given the rule that column i determines column j.

    Each code of column i is allowed with only one code of column j, namely the code that accompanies it most often.

    Missing values are allowed in any combination.
    """
    first, second = data.codings[i].filled, data.codings[j].filled
    own = data.table(i, j, slice(data.real))[:first, :second]
    counts = np.where(own.any(axis=1, keepdims=True), own, table[:first, :second])
    mask = np.ones(table.shape, bool)
    mask[:first, :second] = (np.arange(second) == counts.argmax(axis=1)[:, None]) | ~counts.any(axis=1, keepdims=True)
    return mask
