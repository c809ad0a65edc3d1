"""Singling-out, linkability and attribute inference attacks on tables, with held-out rows as the control.

Source: M. Giomi, F. Boenisch, C. Wehmeyer and B. Tasnádi, A Unified Framework for Quantifying Privacy Risk in Synthetic
Data, 2023. This implementation differs in three ways: it makes equally many guesses on held-out rows, it counts
identical published rows once, and it gives a p-value for each risk.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.special import ndtri

from ...games import Batch, Space
from .gaps import MaskedRows
from .row_encoder import Matrix, units_of

Hits = NDArray[np.bool_]
_Predicate = list[tuple[int, str, float]]
"""A conjunction of conditions, each given as a column, a comparison operator and a value."""

TABLE_ATTACKS = ("singling out, one column", "singling out, several columns", "linkability", "inference")

_COLUMNS = (3, 64)
"""The minimum and maximum numbers of columns that a table may have for the attacks to run."""

_LEAST, _MOST = 8, 1000
"""The minimum and maximum numbers of rows that are attacked."""

_PREDICATES, _FEWEST = 200, 4
"""The maximum and minimum numbers of predicates (conditions on a row) that a singling-out attack tries."""

_TOGETHER = 3
"""The number of columns in each predicate of the multivariate singling-out attack."""

_SPLITS = 4
"""The number of random splits of the columns in the linkability attack."""

_NEAR = 0.05
"""The tolerance, in standard deviations, within which a guess of a number counts as correct."""

_PERMUTATIONS, _MORE_PERMUTATIONS = 1999, 98_000
"""The number of permutations in a permutation test, and the number of extra permutations.

The extra permutations are drawn if none of the first permutations reaches the observed statistic.
"""

_BLOCK = 1 << 16
"""The maximum number of matrix entries that are computed at a time."""

_Z2 = float(ndtri(0.025)) ** 2
"""The square of the normal quantile for a 95 % confidence interval."""


@dataclass(frozen=True)
class TableRisk:
    """The success rate of an attack on a table, and the excess success that is due to training on the attacked rows.

    Arguments:
        guesses: the number of guesses in each of the main, control and baseline attacks.
        main: the success rate on private training rows.
        control: the success rate on equally many held-out rows. This rate measures what the distribution alone reveals.
        baseline: the success rate of a naive attack on the private rows. The naive attack does not use whole published
            rows.
        risk: (main − control) / (1 − control), with Wilson's estimates of both rates. It is negative if the attack is
            more successful on held-out rows.
        interval: the 95 % confidence interval of `risk`. Each of the two rates has a Wilson interval, and the
            half-widths of these intervals determine the interval of `risk`. In multivariate singling out, the
            predicates overlap, so the guesses are not independent. That attack therefore uses jackknife half-widths
            over the rows wherever these are wider.
        p: the one-sided p-value for the hypothesis that private and held-out rows are indistinguishable.
    """

    guesses: int
    main: float
    control: float
    baseline: float
    risk: float
    interval: tuple[float, float]
    p: float

    def figures(self) -> dict[str, Any]:
        """Returns the risk as plain values for a JSON file."""
        return {**vars(self), "interval": list(self.interval)}


@dataclass(frozen=True, eq=False)
class _Table:
    """The published rows as a matrix, with column scales and a mask of the ordered (continuous or count) columns."""

    rows: Matrix
    ordered: NDArray[np.bool_]
    scale: Matrix


def is_table(space: Space) -> bool:
    """Returns whether a space is a table: several scalar or vector variables, with 3 to 64 columns in total."""
    flat = all(len(v.shape) <= 1 for v in space)
    return flat and len(tuple(space)) > 1 and _COLUMNS[0] <= sum(v.size for v in space) <= _COLUMNS[1]


def attack_table(
    members: MaskedRows, others: MaskedRows, published: Batch, rng: np.random.Generator
) -> Mapping[str, TableRisk | None]:
    """Runs the singling-out, linkability and attribute inference attacks against one player's table; see `is_table`.

    All rows must have the same variables.

    **Singling out** finds predicates that match exactly one published row. A predicate succeeds if it also matches
    exactly one private row. A predicate is a rare or extreme value of one column, or a condition on three columns of a
    published row. **Linkability** splits the columns of a row into two halves, and succeeds if both halves have the
    same nearest published row. **Inference** hides one column of a row, and finds the published row that is nearest in
    the other columns. That published row supplies the guess. The guess succeeds if the category is the same, or if the
    number is within 0.05 standard deviations.

    A missing value satisfies no predicate and adds nothing to a distance. A guess counts as a failure if the true value
    is missing. A link counts as a failure if all values in one half of the row are missing.

    Arguments:
        members: the private training rows.
        others: the held-out rows. Equally many rows of both kinds, at most 1,000, are sampled as targets.
        published: the rows that the attacker received.
        rng: the generator for targets, predicates, splits and permutations.

    Returns:
        The risk of each attack by name, or None for an attack with fewer than 8 target rows or 4 predicates.
    """
    n = min(len(members), len(others), _MOST)
    if n < _LEAST:
        return dict.fromkeys(TABLE_ATTACKS)
    sides = [rows.matrix() for rows in (members, others)]
    ordered = np.concatenate([np.full(v.size, v.kind in ("real", "count")) for v in published.space])
    table = _Table(np.unique(published.matrix(), axis=0), ordered, units_of(np.concatenate(sides)))
    # In targets, `[2, n, d]`, and in hits, `[2, guesses]`, index 0 is the private rows and 1 the held-out rows.
    targets = np.stack([rows[rng.permutation(len(rows))[:n]] for rows in sides])
    single = [_singled_out(predicates, targets, table, rng) for predicates in (_rare(table, rng), _corners(table, rng))]
    rest = [_linked(targets, table, rng), _inferred(targets, table, rng)]
    return dict(zip(TABLE_ATTACKS, [*single, *rest], strict=True))


# --- singling out -------------------------------------------------------------------------------------------------


def _rare(table: _Table, rng: np.random.Generator) -> list[_Predicate]:
    """Returns single-column predicates for the singling-out attack. Each predicate matches exactly one published row.

    A predicate tests for a category, a minimum or a maximum that occurs only once.
    """
    rare: list[_Predicate] = []
    for k, column in enumerate(table.rows.T):
        values, counts = np.unique(column, return_counts=True)
        if table.ordered[k]:
            rare += [[(k, "<=", values[0])]] * int(counts[0] == 1) + [[(k, ">=", values[-1])]] * int(counts[-1] == 1)
        else:
            rare += [[(k, "==", v)] for v in values[counts == 1]]
    return [rare[i] for i in rng.permutation(len(rare))[:_PREDICATES]]


def _corners(table: _Table, rng: np.random.Generator) -> list[_Predicate]:
    """Returns predicates for the singling-out attack. Each predicate matches exactly one published row.

    Each predicate is a condition on three random columns of that row.

    To match, a row must have the same category in each categorical column. In each numeric column, it must be at least
    as far from the median as the published row, in the same direction.
    """
    middle, predicates = np.median(table.rows, axis=0), []
    for _ in range(5 * _PREDICATES):
        row = table.rows[rng.integers(len(table.rows))]
        columns = rng.choice(len(row), _TOGETHER, replace=False)
        signs = [(">=" if row[k] > middle[k] else "<=") if table.ordered[k] else "==" for k in columns]
        predicate = [(int(k), sign, float(row[k])) for k, sign in zip(columns, signs, strict=True)]
        if _holds(predicate, table.rows).sum() == 1:
            predicates.append(predicate)
        if len(predicates) == _PREDICATES:
            break
    return predicates


def _naive(predicate: _Predicate, table: _Table, rng: np.random.Generator) -> _Predicate:
    """Returns a random predicate on the same columns as `predicate`, for the naive baseline attack.

    Its operators are random, and its values come from random published rows.
    """
    rows = table.rows
    return [
        (k, str(rng.choice(["<=", ">="])) if table.ordered[k] else "==", float(rows[rng.integers(len(rows)), k]))
        for k, _, _ in predicate
    ]


def _holds(predicate: _Predicate, rows: Matrix) -> Hits:
    holds = np.ones(len(rows), dtype=bool)
    for k, sign, value in predicate:
        column = rows[:, k]
        holds &= column == value if sign == "==" else column <= value if sign == "<=" else column >= value
    return holds


def _singled_out(
    predicates: list[_Predicate], targets: Matrix, table: _Table, rng: np.random.Generator
) -> TableRisk | None:
    if len(predicates) < _FEWEST:
        return None
    both, n = np.concatenate(targets), targets.shape[1]
    holds = np.stack([_holds(predicate, both) for predicate in predicates]).astype(np.float32)
    halves = holds[:, :n], holds[:, n:]
    hits = np.stack([half.sum(axis=1) == 1 for half in halves])
    naive = np.array([_holds(_naive(predicate, table, rng), targets[0]).sum() == 1 for predicate in predicates])
    observed = int(hits[0].sum()) - int(hits[1].sum())
    null = _permuted(holds, n, _PERMUTATIONS, rng)
    if null.max() < observed:
        null = np.concatenate([null, _permuted(holds, n, _MORE_PERMUTATIONS, rng)])
    p = (1 + int((null >= observed).sum())) / (1 + len(null))
    # Single-column predicates seldom overlap and are too few for an accurate jackknife, so it is skipped for them.
    return _risk(hits, naive, p, [_jackknife(half) if len(predicates[0]) > 1 else 0.0 for half in halves])


def _jackknife(holds: NDArray[np.float32]) -> float:
    """Returns the jackknife half-width of the 95 % interval for the share of predicates that match exactly one row.

    Source: B. Efron and C. Stein, The Jackknife Estimate of Variance, 1981.
    """
    count = holds.sum(axis=1)
    without = (count == 2) @ holds - (count == 1) @ holds  # change in the number of hits if each row is left out
    return float(np.sqrt(_Z2 * (len(without) - 1) * without.var())) / len(holds)


def _permuted(holds: NDArray[np.float32], n: int, count: int, rng: np.random.Generator) -> NDArray[np.int64]:
    """Samples the null distribution of the singling-out statistic, by permuting private and held-out rows.

    The statistic is the number of successful guesses on private rows minus the number on held-out rows.

    A permutation test is needed because overlapping predicates make the guesses dependent. `holds`, `[predicates, 2n]`,
    marks which predicate matches which row. Of the 2n rows, n are private. A row affects the statistic only if it
    matches a predicate.
    """
    touched = holds[:, holds.any(axis=0)]
    differences, step = np.empty(count, dtype=np.int64), max(1, _BLOCK // max(1, touched.shape[1]))
    for start in range(0, count, step):
        size = min(step, count - start)
        private_counts = rng.hypergeometric(n, n, touched.shape[1], size=size)
        order = rng.permuted(np.tile(np.arange(touched.shape[1]), (size, 1)), axis=1)
        private = (order < private_counts[:, None]).T.astype(np.float32)
        hits = touched @ private
        rest = touched.sum(axis=1, keepdims=True) - hits
        differences[start : start + size] = (hits == 1).sum(axis=0) - (rest == 1).sum(axis=0)
    return differences


# --- linkability and inference ------------------------------------------------------------------------------------


def _linked(targets: Matrix, table: _Table, rng: np.random.Generator) -> TableRisk:
    """Runs the linkability attack. The target rows are divided among several random splits of the columns."""
    _, n, d = targets.shape
    hits = np.zeros((2, n), dtype=bool)
    for part in range(_SPLITS):
        left, right = np.split(rng.permutation(d), [d // 2])
        for side, rows in enumerate(targets[:, part::_SPLITS]):
            known = ~np.isnan(rows[:, left]).all(axis=1) & ~np.isnan(rows[:, right]).all(axis=1)
            hits[side, part::_SPLITS] = known & (_nearest(rows, table, left) == _nearest(rows, table, right))
    naive = rng.random(len(targets[0])) < 1 / len(table.rows)
    return _risk(hits, naive, _fisher_p(hits))


def _inferred(targets: Matrix, table: _Table, rng: np.random.Generator) -> TableRisk:
    """Runs the attribute inference attack. The target rows are divided among the columns that are guessed."""
    _, n, d = targets.shape
    hits, naive = np.zeros((2, n), dtype=bool), np.zeros(n, dtype=bool)
    for part, k in enumerate(rng.permutation(d)[:n]):
        given, column, truth = np.delete(np.arange(d), k), table.rows[:, k], targets[:, part::d, k]
        tolerance = _NEAR * table.scale[k] if table.ordered[k] else 0.0
        guesses = np.stack([column[_nearest(rows, table, given)] for rows in targets[:, part::d]])
        hits[:, part::d] = np.abs(guesses - truth) <= tolerance
        naive[part::d] = np.abs(column[rng.integers(len(column), size=truth.shape[1])] - truth[0]) <= tolerance
    return _risk(hits, naive, _fisher_p(hits))


def _nearest(rows: Matrix, table: _Table, columns: NDArray[np.int64]) -> NDArray[np.int64]:
    """Returns the index of the published row that is nearest to each row in the given columns, `[n]`.

    Numbers are measured in standard deviations. Other values have the distance 0 if they are equal, and otherwise 1.
    """
    scale = np.where(table.ordered, table.scale, 1.0)[columns]
    real, targets, published = table.ordered[columns], rows[:, columns] / scale, table.rows[:, columns] / scale
    least, indices = np.full(len(rows), np.inf), np.zeros(len(rows), dtype=np.int64)
    step = max(1, _BLOCK // max(1, len(rows)))
    for start in range(0, len(published), step):
        block = published[start : start + step]
        apart = np.zeros((len(rows), len(block)))
        for k, is_real in enumerate(real):
            between = np.subtract.outer(targets[:, k], block[:, k])
            between[np.isnan(targets[:, k])] = 0.0
            apart += between * between if is_real else between != 0
        nearest = apart.argmin(axis=1)
        distance = apart[np.arange(len(rows)), nearest]
        closer = distance < least
        least[closer], indices[closer] = distance[closer], start + nearest[closer]
    return indices


# --- risks and p-values -------------------------------------------------------------------------------------------


def _fisher_p(hits: Hits) -> float:
    """Returns the one-sided p-value of Fisher's exact test on the successes of an attack.

    The null hypothesis is that the attack succeeds no more often on private rows than on held-out rows.
    """
    from scipy.stats import hypergeom  # imported late, as it takes a second

    return float(hypergeom.sf(int(hits[0].sum()) - 1, hits.size, int(hits.sum()), hits.shape[1]))


def _risk(hits: Hits, naive: Hits, p: float, least: Sequence[float] = (0.0, 0.0)) -> TableRisk:
    """Computes the `TableRisk` of an attack from the successes (hits) of its guesses.

    `least` holds lower bounds on the half-widths of two confidence intervals. The first bound is for the success rate
    on private rows, and the second is for the success rate on held-out rows.
    """
    n, (private, held_out) = hits.shape[1], hits.mean(axis=1).tolist()
    main, main_width = _wilson(private, n, least[0])
    control, control_width = _wilson(held_out, n, least[1])
    risk = (main - control) / (1 - control)
    reach = float(np.hypot(main_width / (1 - control), (1 - main) * control_width / (1 - control) ** 2))
    interval = max(-1.0, risk - reach), min(1.0, risk + reach)
    return TableRisk(n, main=private, control=held_out, baseline=float(naive.mean()), risk=risk, interval=interval, p=p)


def _wilson(share: float, n: int, least: float) -> tuple[float, float]:
    """Returns Wilson's estimate of a proportion in n trials, and the half-width of its 95 % confidence interval.

    The half-width is never smaller than `least`.
    """
    half = np.sqrt(_Z2 * (n * share * (1 - share) + _Z2 / 4)) / (n + _Z2)
    return (n * share + _Z2 / 2) / (n + _Z2), max(float(half), least)
