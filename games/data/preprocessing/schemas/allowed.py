"""Finds the values that declared rules still allow in a row, and mends rows that break a rule.

Each column is divided into codes: its categories or ranges of numbers, and its kinds of missing value. The domain of a
cell is a mask of its possible codes. Domains are narrowed until they are arc consistent.

Source: Mackworth, *Consistency in networks of relations*, 1977.
"""

from collections.abc import Collection, Mapping
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ....metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field
from .declared_rules import Array, DeclaredRules, Mask, Spans
from .rule_syntax import Clause

Domains = dict[int, Mask]
"""The possible codes of each row, `[n, codes]`, by the position of the column."""

_UNSEEN = 0.01
"""The count of a code that no row has, when a cell is drawn anew."""


class _Relation(NamedTuple):
    """The pairs of codes of two columns that satisfy a condition. A condition on one column names it twice."""

    first: int
    second: int
    holds: NDArray[np.float32]  # [codes of first, codes of second], or [codes] for one column

    def supported(self, domains: Domains, rows: Any) -> Domains:
        """Returns the codes of both columns that have a partner in the domain of the other column."""
        a, b = domains[self.first][rows], domains[self.second][rows]
        if self.first == self.second:
            return {self.first: a & (self.holds > 0)}
        return {self.first: a & (b @ self.holds.T > 0), self.second: b & (a @ self.holds > 0)}


@final
class Allowed:
    """The declared rules as constraints between codes.

    A combination of codes is excluded only if all of its values break a rule. Rows with allowed codes can therefore
    still break a rule, such as an order between two numbers of the same range.

    Arguments:
        spans: the values of each code, for every column in `rules.places`.
    """

    def __init__(self, rules: DeclaredRules, spans: Mapping[int, Spans]) -> None:
        self.spans = spans
        narrow: dict[tuple[int, int], Mask] = {}
        self._constraints: list[list[_Relation]] = []  # one relation of each constraint must hold
        for clause in rules.clauses:
            columns = [rules.places[name] for name in clause.columns]
            parts = [clause] if len(columns) <= 2 else [clause._replace(checks=(check,)) for check in clause.checks]
            kept = [self._kept(rules, part) for part in parts]
            if len(columns) <= 2:  # Clauses of the same columns narrow more together than one by one.
                ((pair, holds),) = kept
                narrow[pair] = narrow.get(pair, holds) & holds
            else:
                self._constraints.append([_Relation(*pair, holds.astype(np.float32)) for pair, holds in kept])
        self._constraints += [[_Relation(*pair, holds.astype(np.float32))] for pair, holds in narrow.items()]

    def domains(self, n: int) -> Domains:
        """Returns the codes that are possible in n rows of which nothing is known."""
        domains = {j: (spans.states != UNKNOWN)[None] for j, spans in self.spans.items()}
        self.narrow(domains, domains.keys())
        return {j: np.repeat(domain, n, axis=0) for j, domain in domains.items()}

    def fix(self, domains: Domains, j: int, codes: NDArray[Any]) -> None:
        """Sets the codes of column j, and narrows the other domains in place."""
        domains[j] = codes[:, None] == np.arange(domains[j].shape[1])
        self.narrow(domains, [j])

    def narrow(self, domains: Domains, changed: Collection[int]) -> Mask:
        """Removes codes without support from `domains` in place, given that the columns `changed` were narrowed.

        A constraint that would leave a cell without a code is ignored in that row. Returns a mask of these rows.
        """
        stuck = np.zeros(len(next(iter(domains.values()))), bool)
        pending = dict.fromkeys(changed, ~stuck)
        while pending:
            column, touched = pending.popitem()
            rows = np.flatnonzero(touched)
            for relations in self._constraints:
                if all(column not in relation[:2] for relation in relations):
                    continue
                supported = [relation.supported(domains, rows) for relation in relations]
                able = np.array([next(iter(one.values())).any(axis=1) for one in supported])
                stuck[rows] |= ~able.any(axis=0)
                for only, one in zip(able & (able.sum(axis=0) == 1), supported, strict=True):
                    for j, domain in one.items():
                        if (fewer := only & (domain != domains[j][rows]).any(axis=1)).any():
                            domains[j][rows[fewer]] = domain[fewer]
                            pending.setdefault(j, np.zeros_like(stuck))[rows[fewer]] = True
        return stuck

    def pairs(self) -> dict[tuple[int, int], Mask]:
        """Returns the allowed combinations of codes for each ordered pair of columns that has excluded ones.

        This includes what follows through other columns.
        """
        masks: dict[tuple[int, int], Mask] = {}
        for i, spans in self.spans.items():
            domains = {j: np.ones((len(spans.low), len(other.low)), bool) for j, other in self.spans.items()}
            domains[i] = np.eye(len(spans.low), dtype=bool)
            self.narrow(domains, [i])
            masks |= {(i, j): domain for j, domain in domains.items() if j != i and not domain.all()}
        return masks

    def _kept(self, rules: DeclaredRules, clause: Clause) -> tuple[tuple[int, int], Mask]:
        """Returns the one or two columns of a clause, and the codes with which it need not be broken."""
        columns = sorted(rules.places[name] for name in clause.columns)
        first, second = columns[0], columns[-1]
        low, high, states = self.spans[first]
        spans = {first: Spans(low[:, None], high[:, None], states[:, None]), second: self.spans[second]}
        broken = np.ones([len(self.spans[j].low) for j in columns], bool)
        for check in clause.checks:
            broken &= rules.certain(check, spans)
        return (first, second), ~broken


def spans_between(field: Field, edges: Array) -> Spans:
    """Returns the codes of a column: the bins between `edges`, the kinds of missing value, and the unknown cell.

    A bin includes its lower edge, but not its upper edge.
    """
    margin = 0.0 if field.stepped else 1e-9 * np.diff(edges)
    low, high = edges[:-1] + margin, edges[1:] - (1.0 if field.stepped else margin)
    others = np.r_[EMPTY + np.arange(field.gap_states), UNKNOWN].astype(np.int64)
    filler = np.full(len(others), low[0])
    return Spans(np.r_[low, filler], np.r_[high, filler], np.r_[np.full(len(low), PRESENT), others])


def refined(rules: DeclaredRules, j: int, edges: Array) -> Array:
    """Returns bin edges with further edges wherever the result of a check on column j changes."""
    cuts = rules.cuts(j)
    return np.union1d(edges, cuts[(edges[0] < cuts) & (cuts < edges[-1])])


def satisfiable(rules: DeclaredRules) -> bool:
    """Returns False if narrowing the domains shows that no row keeps all rules."""
    allowed = _coarsest(rules)[0]
    domains = {j: (spans.states != UNKNOWN)[None] for j, spans in allowed.spans.items()}
    return not allowed.narrow(domains, domains.keys()).any()


def mended(rules: DeclaredRules, cells: Cells, rank: NDArray[Any], rng: np.random.Generator) -> Cells:
    """Returns the rows with some cells changed so that they keep the rules, as far as that can be found.

    Rows that break no rule stay as they are. In the others, a cell keeps its value if the cells before it allow that.
    Otherwise it gets an allowed category, or the nearest number in an allowed range. The category or range is drawn in
    proportion to its frequency in all rows.

    Arguments:
        rank: `[n, columns]` or `[columns]`, integers that order the cells. A cell of rank 0 never changes, and a cell
            of negative rank may change its value but not whether it is missing.
    """
    rows = np.flatnonzero(rules.broken(cells).any(axis=0))
    if not len(rows):
        return cells
    (values, states), rank = cells.select(rows), np.broadcast_to(rank, cells.values.shape)[rows]
    allowed, edges = _coarsest(rules)
    codes, counts, domains = {}, {}, {}
    for j, spans in allowed.spans.items():
        same_state = spans.states == cells.states[:, [j]]
        bins = np.searchsorted(edges[j][1:-1], cells.values[:, j], "right")
        every = np.where(cells.states[:, j] == PRESENT, bins, same_state.argmax(axis=1))
        codes[j], counts[j] = every[rows], np.bincount(every, minlength=len(spans.low))
        fixed = (rank[:, [j]] == 0) | (states[:, [j]] == UNKNOWN)
        free = np.where(rank[:, [j]] < 0, same_state[rows], spans.states != UNKNOWN)
        domains[j] = np.where(fixed, codes[j][:, None] == np.arange(len(spans.low)), free)
    allowed.narrow(domains, domains.keys())
    for j in sorted(domains, key=lambda j: np.abs(rank[:, j]).max()):
        spans, kept = allowed.spans[j], domains[j][np.arange(len(rows)), codes[j]]
        keys = np.log(counts[j] + _UNSEEN) + rng.gumbel(size=domains[j].shape)
        new = np.where(kept, codes[j], np.where(domains[j], keys, -np.inf).argmax(axis=1))
        allowed.fix(domains, j, new)
        states[:, j] = spans.states[new]
        moved = ~kept & (states[:, j] == PRESENT)
        values[moved, j] = np.clip(values[:, j], spans.low[new], spans.high[new])[moved]
    _put_in_order(rules, Cells(values, states), rank != 0)
    result = Cells(cells.values.copy(), cells.states.copy())
    result.values[rows], result.states[rows] = values, states
    return result


def _coarsest(rules: DeclaredRules) -> tuple[Allowed, dict[int, Array]]:
    """Returns the constraints over the fewest codes that decide every check of one column, and their bin edges."""
    edges = {}
    for j in rules.places.values():
        field = rules.fields[j]
        if field.categories:
            edges[j] = np.arange(field.categories + 1.0)
        else:
            low, high = rules.bounds(j)
            edges[j] = refined(rules, j, np.array([low, high + field.stepped]))
    return Allowed(rules, {j: spans_between(rules.fields[j], e) for j, e in edges.items()}), edges


def _put_in_order(rules: DeclaredRules, cells: Cells, free: Mask) -> None:
    """Changes free numbers in place where a comparison of two columns breaks a rule.

    Swapping the two numbers is tried first, because it keeps their distance. Then a number is raised to the other one
    or just above it, and at last it is lowered. Each is repeated, so that a change passes along a chain of comparisons.
    """
    compared = [(clause, check) for clause in rules.clauses for check in clause.checks if check.other is not None]
    others = [clause for clause in rules.clauses if all(check.other is None for check in clause.checks)]

    def attempt(clause: Clause, rows: NDArray[np.intp], numbers: Mapping[int, Array]) -> None:
        if any(rules.fields[j].categories for j in numbers):
            return
        before, after = cells.select(rows), cells.select(rows)
        for j, new in numbers.items():
            after.values[:, j] = rules.values(j, new)
        better = ~rules.broken(after, [clause])[0] & rules.broken(before, [clause])[0]
        better &= (rules.broken(after, others) <= rules.broken(before, others)).all(axis=0)
        better &= free[np.ix_(rows, np.array([*numbers], np.int64))].all(axis=1)
        cells.values[rows[better]] = after.values[better]

    for direction in (0, 1, -1):
        for clause, check in compared * len(compared):
            if not len(rows := np.flatnonzero(rules.broken(cells, [clause])[0])):
                continue
            i, j = rules.places[check.column], rules.places[str(check.other)]
            a, b = (rules.numbers(k, cells.values[rows, k]) for k in (i, j))
            if not direction:
                attempt(clause, rows, {i: b, j: a})
            for k, own, other in ((i, a, b), (j, b, a)) if direction else ():
                toward = direction * (other - own) >= 0
                for steps in (0, direction):
                    attempt(clause, rows[toward], {k: other[toward] + steps * rules.steps[k]})
