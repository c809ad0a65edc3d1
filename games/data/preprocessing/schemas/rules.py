"""Rules that hold in all rows of a table: one column determines another, varies with it, or never exceeds it."""

from collections.abc import Sequence
from typing import Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....metadata.grid import PRESENT, Cells, Field

EVIDENCE = float(np.log(1000))
"""The threshold on the log-evidence above which a rule between two columns is significant.

Independent columns would satisfy such a rule with a probability below about 0.001.
"""

WINDOW = 200
"""Two columns are tested for a rule only if their positions are at most this far apart.

The limit keeps the cost linear in the number of columns.
"""

_MOST_VALUES = 1000
"""A column is tested as a function of another column only if it has at most this many distinct values."""

_MOST_BANDS = 20

_TOLERATED = 0.05
"""The fraction of received rows that may break a rule, as their sender may have had too few rows to detect the rule."""

_SLACK = 0.02
"""How far a generated number may be from a monotone rule, as a fraction of its column's interquartile range."""


class Rule(NamedTuple):
    """A rule between two columns. It applies to the rows in which both have a value.

    Arguments:
        kind: the type of the rule. `determines` means that equal values of `first` imply equal values of `second`.
            `bands` means that `second` names intervals of the number `first`, as an age group does for age. `precedes`
            means that `first` is never above `second`. `rises` and `falls` mean that the number `second` is a monotone
            function of the number `first`, up to rounding.
        first, second: the positions of the columns.
        significant: whether the rule is unlikely to hold by chance. Only `precedes` rules can be insignificant.
    """

    kind: Literal["determines", "bands", "precedes", "rises", "falls"]
    first: int
    second: int
    significant: bool = True

    @property
    def monotone(self) -> bool:
        """Whether the rule is of the kind `rises` or `falls`."""
        return self.kind in ("rises", "falls")


def find_rules(
    fields: Sequence[Field], cells: Cells, real: int | None = None, repeats: int = 2, *, exact_curves: bool = True
) -> list[Rule]:
    """Finds the functional dependencies and order constraints between the columns of a table.

    Arguments:
        fields: the descriptions of the table's columns.
        cells: the values and states of the table's cells.
        real: the number of real rows; None if all rows are real. In `cells`, the real rows must precede the synthetic
            rows. A rule is reported only if no real row breaks it.
        repeats: how often the values of a column must occur on average, if it is to determine another.
        exact_curves: whether the real rows must follow a monotone rule exactly. Generated rows only come close.
    """
    real = len(cells.values) if real is None else real
    present = cells.states == PRESENT
    ranks = np.zeros(cells.values.shape, np.int64, order="F")
    distinct, agreement = np.zeros(len(fields), np.int64), np.ones(len(fields))
    for j in range(len(fields)):
        _, ranks[present[:, j], j], counts = np.unique(
            cells.values[present[:, j], j], return_inverse=True, return_counts=True
        )
        distinct[j], agreement[j] = len(counts), ((counts / max(int(counts.sum()), 1)) ** 2).sum()
    rules: list[Rule] = []
    varied = (distinct > _MOST_BANDS) & np.array([not field.categories for field in fields], bool)
    for i, field in enumerate(fields):
        if distinct[i] < 2:
            continue
        near = np.arange(max(0, i - WINDOW), min(len(fields), i + WINDOW + 1))
        near = near[(near != i) & (distinct[near] > 1)]
        rows = np.flatnonzero(present[:, i])
        rows = rows[np.argsort(ranks[rows, i], kind="stable")]
        for j in _candidates(ranks, present, rows, i, near[distinct[near] <= min(distinct[i], _MOST_VALUES)]):
            both = rows[present[rows, j]]
            if kind := _dependency(ranks[both, i], ranks[both, j], both < real, repeats, ordered=not field.categories):
                rules.append(Rule(kind, i, j))
        for j in near.tolist() if not field.categories else ():
            if comparable(field, fields[j]) and not _exceeds_early(cells, present, i, j, real):
                both = rows[present[rows, j]]
                significant = _order(cells.values[both, i], cells.values[both, j], both < real)
                rules += [] if significant is None else [Rule("precedes", i, j, significant)]
        for j, sign in _trends(ranks, present, rows, i, near[varied[near] & (near > i)]) if varied[i] else ():
            both = rows[present[rows, j]]
            if _rises(cells.values[both, i], sign * cells.values[both, j], (both < real) & exact_curves):
                rules.append(Rule("rises" if sign > 0 else "falls", i, j))
    exact = {frozenset(rule[1:3]) for rule in rules if rule.kind == "determines"}
    return [rule for rule in rules if not (rule.monotone and frozenset(rule[1:3]) in exact)]


def comparable(first: Field, second: Field) -> bool:
    """Returns whether two columns of a user's table hold dates, or numbers, in the same unit and resolution."""
    a, b = first.variable.units, second.variable.units
    return a is not None and b is not None and bool(a.step) and (a.step, a.unit) == (b.step, b.unit)


def breaks(rule: Rule, reference: Cells, cells: Cells) -> NDArray[np.bool_]:
    """Returns a mask, `[n]`, that marks which rows of `cells` break a rule. The rule must hold in `reference`.

    A rule of the kind `determines` says that one column is a function of another. A row can break this rule only if its
    value in the determining column also occurs in `reference`.
    """
    columns = [rule.first, rule.second]
    applies = (cells.states[:, columns] == PRESENT).all(axis=1)
    a, b = cells.values[:, columns].T
    if rule.kind == "precedes":
        return np.asarray(applies & (a > b))
    known = reference.values[(reference.states[:, columns] == PRESENT).all(axis=1)][:, columns]
    if rule.monotone:
        sign = 1 if rule.kind == "rises" else -1
        x, y = np.sort(known[:, 0]), np.r_[-np.inf, np.sort(sign * known[:, 1]), np.inf]
        low, high = y[np.searchsorted(x, a)], y[np.searchsorted(x, a, "right") + 1]
        return np.asarray(applies & (np.maximum(low - sign * b, sign * b - high) > _slack(known[:, 1])))
    known = known[np.argsort(known[:, 0])]
    above = np.minimum(np.searchsorted(known[:, 0], a), len(known) - 1)
    seen = known[above, 0] == a
    if rule.kind == "determines":
        return np.asarray(applies & seen & (known[above, 1] != b))
    below = np.where(seen, above, np.maximum(above - (known[above, 0] > a), 0))
    return np.asarray(applies & (known[above, 1] != b) & (known[below, 1] != b))


def _candidates(
    ranks: NDArray[np.int64], present: NDArray[np.bool_], rows: NDArray[np.intp], i: int, others: NDArray[np.intp]
) -> list[int]:
    """Returns the columns that column i may determine, as a quick filter before the full test.

    The filter samples pairs of rows that have the same value in column i. A column qualifies if its values rarely
    differ within these pairs.
    """
    tied = np.flatnonzero(ranks[rows[1:], i] == ranks[rows[:-1], i])
    tied = tied[:: max(1, len(tied) // 300)]
    before, after = np.ix_(rows[tied], others), np.ix_(rows[tied + 1], others)
    compared = present[before] & present[after]
    differing = (compared & (ranks[before] != ranks[after])).sum(axis=0)
    return [int(j) for j in others[differing <= 2 * _TOLERATED * compared.sum(axis=0)]]


def _dependency(
    a: NDArray[np.int64], b: NDArray[np.int64], real: NDArray[np.bool_], repeats: int, *, ordered: bool
) -> Literal["determines", "bands"] | None:
    """Tests whether column b is a function of column a, and returns the kind of the rule, or None if there is none.

    The rows must be sorted by a. Among rows with equal values of a, the real rows must come first.
    """
    counts = np.bincount(b)
    # Neither kind of rule allows so many values. This spares wide tables of measurements the full test.
    if len(a) < 2 or (real.all() and np.count_nonzero(counts) > max(_MOST_BANDS, len(b) / 2)):
        return None
    values, surprise = np.count_nonzero(counts), -np.log(((counts / len(b)) ** 2).sum())
    new = np.r_[True, a[1:] != a[:-1]]
    group = np.cumsum(new) - 1
    wrong = b != b[new][group]
    if values < 2 or wrong[real].any() or wrong.sum() > _TOLERATED * min((~real).sum(), len(b) - counts.max()):
        return None
    # Rows that are alone in their group carry no information, so the evidence comes from the repeated ones.
    repeated = np.bincount(b[np.bincount(group)[group] > 1], minlength=1)
    runs = 1 + np.count_nonzero(np.diff(b[new]))
    intervals = ordered and runs == values <= _MOST_BANDS and not wrong.any() and new.sum() > values
    if intervals and (len(b) - 3 * runs) * surprise > EVIDENCE and np.sort(counts)[-2] >= 4:
        return "bands"
    enough = repeated.sum() - repeated.max() >= 4 and repeats * new.sum() <= len(b) and new.sum() <= _MOST_VALUES
    return "determines" if enough and (len(b) - new.sum()) * surprise > EVIDENCE else None


def _trends(
    ranks: NDArray[np.int64], present: NDArray[np.bool_], rows: NDArray[np.intp], i: int, others: NDArray[np.intp]
) -> list[tuple[int, int]]:
    """Returns the columns that mostly rise (1) or fall (−1) with column i in a sample of rows, as a quick filter."""
    rows = rows[np.diff(ranks[rows, i], prepend=-1) > 0]
    sample = np.ix_(rows[:: max(1, len(rows) // 40)], others)
    steps = np.sign(np.diff(ranks[sample], axis=0)) * (present[sample][1:] & present[sample][:-1])
    net, total = steps.sum(axis=0), np.abs(steps).sum(axis=0)
    return [(int(j), sign) for sign in (1, -1) for j in others[sign * net >= total / 2]]


def _rises(a: NDArray[np.float64], b: NDArray[np.float64], real: NDArray[np.bool_]) -> bool:
    """Returns whether column b never falls as column a rises.

    This must hold exactly in the real rows. If they are too few to decide, it must nearly hold in the others too.
    """
    order = np.lexsort((b, a))
    a, b, real = a[order], b[order], real[order]
    if (np.diff(b[real]) < 0).any() or np.count_nonzero((np.diff(a) > 0) & (np.diff(b) > 0)) < _MOST_BANDS:
        return False
    if np.count_nonzero((np.diff(a[real]) > 0) & (np.diff(b[real]) > 0)) >= _MOST_BANDS:
        return True
    wrong = np.abs(b - np.sort(b)) > _slack(b)
    # Where the curve is steep, a small error in a is a large error in b.
    by_b = np.argsort(b, kind="stable")
    wrong[by_b] &= np.abs(a[by_b] - a) > _slack(a)
    return len(np.unique(b)) > _MOST_BANDS and bool(wrong.mean() <= _TOLERATED)


def _slack(values: NDArray[np.float64]) -> float:
    return _SLACK * float(np.ptp(np.quantile(np.unique(values), [0.25, 0.75])))


def _exceeds_early(cells: Cells, present: NDArray[np.bool_], i: int, j: int, real: int) -> bool:
    """Returns whether column i exceeds column j in one of the first real rows, as a quick filter before `_order`."""
    rows = slice(min(real, 500))
    return bool(((cells.values[rows, i] > cells.values[rows, j]) & present[rows, i] & present[rows, j]).any())


def _order(a: NDArray[np.float64], b: NDArray[np.float64], real: NDArray[np.bool_]) -> bool | None:
    """Tests the rule that column a never exceeds column b, and returns whether the rule is significant.

    Returns None if the rule does not hold, or if it follows from the ranges of the two columns alone. The rows must be
    sorted by a.
    """
    wrong = a > b
    if len(a) < 2 or a[-1] <= b.min() or wrong[real].any():
        return None
    by_chance = (len(a) - np.searchsorted(a, b, "right")).sum() / len(a)
    return None if wrong.sum() > _TOLERATED * min((~real).sum(), by_chance) else bool(by_chance > EVIDENCE)
