"""Attacks on tables: singling out, linkability and inference, each beside the same attack on rows held out.

Source: M. Giomi, F. Boenisch, C. Wehmeyer and B. Tasnádi, A Unified Framework for Quantifying Privacy Risk in Synthetic
Data, 2023. As there, except that guesses are as many on held-out rows, that published rows which are equal count once,
and that a p-value stands beside each risk.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.stats import hypergeom, norm

from ...games import Batch, Space
from .gaps import MaskedRows, masked

Matrix = NDArray[np.float64]
Hits = NDArray[np.bool_]
_Predicate = list[tuple[int, str, float]]
"""Conditions that hold together: column, sign, value."""

TABLE_ATTACKS = ("singling out, one column", "singling out, several columns", "linkability", "inference")

_COLUMNS = (3, 64)
"""Fewest and most columns of a table."""

_LEAST, _MOST = 8, 1000
"""Fewest and most rows that are attacked."""

_PREDICATES, _FEWEST = 200, 4
"""Most and fewest predicates that single rows out."""

_TOGETHER = 3
"""Columns of a predicate of several."""

_SPLITS = 4
"""Ways in which the columns are split for linkability."""

_NEAR = 0.05
"""Standard deviations within which a number counts as guessed."""

_PERMUTATIONS, _MORE_PERMUTATIONS = 1999, 98_000
"""Permutations of a test, and how many more if none of the first reaches what was seen."""

_BLOCK = 1 << 16
"""Entries of a matrix that are made at once."""

_Z2 = float(norm.isf(0.025)) ** 2
"""Square of the normal quantile of a 95 % interval."""


@dataclass(frozen=True)
class TableRisk:
    """How often an attack guesses right, and how much of that is due to the rows that were learned from.

    Arguments:
        guesses: of each of the attacks, the naive one included.
        main: share that is right of private rows.
        control: the same of as many rows held out: what the law of the rows gives away.
        baseline: the same of private rows, guessed without looking at whole published rows.
        risk: (main − control) / (1 − control) of Wilson's estimates of both; below 0 where held-out rows fare worse.
        interval: 95 %, from Wilson's half-widths. Of singling out by several columns, whose predicates overlap,
            the jackknife's over rows where they are wider.
        p: one-sided p-value of the hypothesis that private rows and rows held out cannot be told apart.
    """

    guesses: int
    main: float
    control: float
    baseline: float
    risk: float
    interval: tuple[float, float]
    p: float

    def figures(self) -> dict[str, Any]:
        """For JSON."""
        return {**vars(self), "interval": list(self.interval)}


@dataclass(frozen=True, eq=False)
class _Table:
    """Published rows as columns of numbers, which columns are ordered, real numbers and counts, and their units."""

    rows: Matrix
    ordered: NDArray[np.bool_]
    scale: Matrix


def is_table(space: Space) -> bool:
    """Whether rows are those of a table: several variables, each a number or a vector, with 3 to 64 columns in all."""
    flat = all(len(v.shape) <= 1 for v in space)
    return flat and len(tuple(space)) > 1 and _COLUMNS[0] <= sum(v.size for v in space) <= _COLUMNS[1]


def attack_table(
    members: Batch | MaskedRows, others: Batch | MaskedRows, published: Batch, rng: np.random.Generator
) -> Mapping[str, TableRisk | None]:
    """The risks of a player's rows, all over the same variables; see `is_table`.

    **Singling out**: predicates that hold for exactly one published row are guessed to hold for exactly one private
    row: a rare or extreme value of one column, or what three columns of a published row are, beyond their medians.
    **Linkability**: half of a row's columns is linked with the other half, known from elsewhere, if the nearest
    published row is the same for both. **Inference**: a column of a row is guessed from the published row that is
    nearest in the others; right is the same category, or a number within a twentieth of a standard deviation.

    A gap satisfies no predicate and adds nothing to a distance. A guess of a missing value, and a link with a half that
    has only gaps, count as wrong.

    Arguments:
        members: private rows.
        others: rows held out. As many of each are attacked, 1,000 at most, drawn anew.
        published: what the attacker received.
        rng: draws targets, predicates, splits and permutations.

    Returns:
        Attack → its risk; None where there are fewer than 8 rows to attack, or fewer than 4 predicates.
    """
    n = min(len(members), len(others), _MOST)
    if n < _LEAST:
        return dict.fromkeys(TABLE_ATTACKS)
    sides = [masked(rows).matrix() for rows in (members, others)]
    ordered = np.concatenate([np.full(v.size, v.kind in ("real", "count")) for v in published.space])
    table = _Table(np.unique(published.matrix(), axis=0), ordered, units_of(np.concatenate(sides)))
    # Targets, `[2, n, d]`, and the hits on them, `[2, guesses]`, are of private rows first, then of rows held out.
    targets = np.stack([rows[rng.permutation(len(rows))[:n]] for rows in sides])
    single = [_singled_out(predicates, targets, table, rng) for predicates in (_rare(table, rng), _corners(table, rng))]
    rest = [_linked(targets, table, rng), _inferred(targets, table, rng)]
    return dict(zip(TABLE_ATTACKS, [*single, *rest], strict=True))


def units_of(rows: Matrix) -> Matrix:
    """The standard deviation of each column of `[n, d]` without its NaNs, and 1 for a constant column: `[d]`.

    The computed deviation of a constant column is a rounding error. As a unit it would hide all other columns.
    """
    deviation = np.nanstd(rows, axis=0)
    return np.where((np.nanmax(rows, axis=0) > np.nanmin(rows, axis=0)) & (deviation > 0), deviation, 1.0)


# --- singling out -------------------------------------------------------------------------------------------------


def _rare(table: _Table, rng: np.random.Generator) -> list[_Predicate]:
    """A value of one column that one published row has, or the end of what all have."""
    rare: list[_Predicate] = []
    for k, column in enumerate(table.rows.T):
        values, counts = np.unique(column, return_counts=True)
        if table.ordered[k]:
            rare += [[(k, "<=", values[0])]] * int(counts[0] == 1) + [[(k, ">=", values[-1])]] * int(counts[-1] == 1)
        else:
            rare += [[(k, "==", v)] for v in values[counts == 1]]
    return [rare[i] for i in rng.permutation(len(rare))[:_PREDICATES]]


def _corners(table: _Table, rng: np.random.Generator) -> list[_Predicate]:
    """What three columns of a published row are, of numbers beyond the median; those that hold for that row alone."""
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
    """The same columns with random signs, and each with the value of a random published row."""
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
    # Predicates of one column seldom overlap, and the jackknife is crude for so few.
    return _risk(hits, naive, p, [_jackknife(half) if len(predicates[0]) > 1 else 0.0 for half in halves])


def _jackknife(holds: NDArray[np.float32]) -> float:
    """Half-width of the 95 % interval of the share of predicates that hold for exactly one row, over the rows.

    Source: B. Efron and C. Stein, The Jackknife Estimate of Variance, 1981.
    """
    count = holds.sum(axis=1)
    without = (count == 2) @ holds - (count == 1) @ holds  # what leaving out each row adds to those that hold for one
    return float(np.sqrt(_Z2 * (len(without) - 1) * without.var())) / len(holds)


def _permuted(holds: NDArray[np.float32], n: int, count: int, rng: np.random.Generator) -> NDArray[np.int64]:
    """Samples the permutation distribution of right guesses on private rows minus those on the others.

    Guesses are not independent, as predicates overlap. `holds`, `[predicates, 2n]`, is which predicate holds for which
    of the 2n rows, n of which are private; of rows for which none holds it does not matter which they are.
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
    """Each of some splits of the columns is tried on a share of the rows."""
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
    """Each column is guessed of a share of the rows."""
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
    """The published row nearest in some columns: numbers in standard deviations, other values 0 or 1 apart: `[n]`."""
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


# --- figures ------------------------------------------------------------------------------------------------------


def _fisher_p(hits: Hits) -> float:
    """Fisher's exact p-value of private rows being guessed no more often than others."""
    return float(hypergeom.sf(int(hits[0].sum()) - 1, hits.size, int(hits.sum()), hits.shape[1]))


def _risk(hits: Hits, naive: Hits, p: float, least: Sequence[float] = (0.0, 0.0)) -> TableRisk:
    """The risk of an attack; `least` are lower bounds on the half-widths of the two shares of hits."""
    n, (private, held_out) = hits.shape[1], hits.mean(axis=1).tolist()
    main, main_width = _wilson(private, n, least[0])
    control, control_width = _wilson(held_out, n, least[1])
    risk = (main - control) / (1 - control)
    reach = float(np.hypot(main_width / (1 - control), (1 - main) * control_width / (1 - control) ** 2))
    interval = max(-1.0, risk - reach), min(1.0, risk + reach)
    return TableRisk(n, main=private, control=held_out, baseline=float(naive.mean()), risk=risk, interval=interval, p=p)


def _wilson(share: float, n: int, least: float) -> tuple[float, float]:
    """Wilson's estimate of a share of n, and the half-width of its 95 % interval, or `least` if that is more."""
    half = np.sqrt(_Z2 * (n * share * (1 - share) + _Z2 / 4)) / (n + _Z2)
    return (n * share + _Z2 / 2) / (n + _Z2), max(float(half), least)
