"""Evaluates the rules that a schema declares, on the cells of rows and on ranges of values.

The rules travel with the variables (`Variable.rules`), so a model needs only its space to find them.
"""

import json
import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ....metadata.columns import Column
from ....metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field, Grid
from ....space import Batch, Space
from ....variables.variable import Variable
from .rule_syntax import Check, Clause, number_of

Array = NDArray[np.float64]
type Mask = NDArray[np.bool_]

_SLACK = 1e-6
"""The tolerance, in steps of a column, within which a number of a rule counts as a whole number of steps."""


class Spans(NamedTuple):
    """Ranges of one column's values, from `low` to `high` inclusive, in the units of `Cells`.

    A single cell or category is a range with `low == high`. `states` has the state code of each range.
    """

    low: Array
    high: Array
    states: NDArray[np.int64]


@final
class DeclaredRules:
    """The declared rules among some columns. The object is false if there are none.

    A clause is left out if one of its columns is absent, or if it is about missing values that are not modelled.

    Attributes:
        clauses: the ways to break a rule.
        places: the position of each column that a clause reads, by its name in the schema.
        steps: the resolution of each numeric column by position, in the units of the table.
        skipped: the rules that were left out because missing values are not modelled.
    """

    def __init__(self, fields: Sequence[Field]) -> None:
        self.fields = fields
        entries = {j: json.loads(field.variable.rules) for j, field in enumerate(fields) if field.variable.rules}
        places = {entry["column"]["name"]: j for j, entry in entries.items()}
        self._columns = {j: Column.from_json(entry["column"]) for j, entry in entries.items()}
        self.steps = {j: float(entry["step"]) for j, entry in entries.items()}
        self.clauses: list[Clause] = []
        self.skipped: list[str] = []
        for text, checks in (clause for entry in entries.values() for clause in entry["clauses"]):
            clause = Clause(text, tuple(Check(*check) for check in checks))
            if not places.keys() >= set(clause.columns):
                continue
            if any(c.operator == "present" and fields[places[c.column]].gap is None for c in clause.checks):
                self.skipped.append(text)
            else:
                self.clauses.append(clause)
        self.places = {name: places[name] for clause in self.clauses for name in clause.columns}

    def __bool__(self) -> bool:
        return bool(self.clauses)

    def partners(self) -> NDArray[np.int64]:
        """Returns the number of columns with which each column shares a clause, counting itself, `[columns]`."""
        names: list[set[str]] = [set() for _ in self.fields]
        for clause in self.clauses:
            for name in clause.columns:
                names[self.places[name]].update(clause.columns)
        return np.array([len(one) for one in names], np.int64)

    def broken(self, cells: Cells, clauses: Sequence[Clause] | None = None) -> Mask:
        """Returns whether each row breaks each clause, `[clauses, n]`. By default all clauses are tested."""
        clauses = self.clauses if clauses is None else clauses
        spans = {}
        for j in self.places.values():
            values = cells.values[:, j]
            spans[j] = Spans(values, values, cells.states[:, j])
        broken = np.ones((len(clauses), len(cells.values)), bool)
        for k, clause in enumerate(clauses):
            for check in clause.checks:
                broken[k] &= self.certain(check, spans)
        return broken

    def certain(self, check: Check, spans: Mapping[int, Spans]) -> Mask:
        """Returns whether a check is true for all values of each range. The ranges of two columns are broadcast."""
        j = self.places[check.column]
        own, words = spans[j], self._columns[j].words
        present = own.states == PRESENT
        if check.operator in ("missing", "present"):
            return np.asarray(present if check.operator == "present" else own.states >= EMPTY)
        if words and check.operator in ("in", "not in"):
            listed = np.array([word in check.values for word in (*words, words[-1])])  # see `Column.cells`
            return np.asarray(present & (listed[own.low.astype(np.intp)] == (check.operator == "in")))
        low, high = self._numbers_of(j, own)
        if check.other is not None:
            k = self.places[check.other]
            compared = _CERTAIN[check.operator](low, high, *self._numbers_of(k, spans[k]))
            return np.asarray(present & (spans[k].states == PRESENT) & compared)
        compare = _CERTAIN[{"in": "=", "not in": "!="}.get(check.operator, check.operator)]
        results = np.array([compare(low, high, number, number) for number in self._rounded(j, check.values)])
        return np.asarray(present & (results.any(axis=0) if check.operator == "in" else results.all(axis=0)))

    def cuts(self, j: int) -> Array:
        """Returns the values of a numeric column at which the result of a check changes, in the units of `Cells`."""
        if j not in self.places.values() or self.fields[j].categories:
            return np.zeros(0)
        steps = []
        for check in (c for clause in self.clauses for c in clause.checks if self.places[c.column] == j):
            for number in np.array(check.values, np.float64) / self.steps[j]:
                steps += [math.ceil(number - _SLACK)] * (check.operator not in ("<=", ">"))
                steps += [math.floor(number + _SLACK) + 1] * (check.operator not in ("<", ">="))
        first = np.unique(np.array(steps, np.float64))
        return first if self.fields[j].stepped else self._unclipped(j, (first - 0.5) * self.steps[j])

    def bounds(self, j: int) -> tuple[float, float]:
        """Returns the declared bounds of a numeric column, in the units of `Cells`."""
        low, high = self.values(j, np.array([-np.inf, np.inf])).tolist()
        return low, high

    def numbers(self, j: int, values: Array) -> Array:
        """Converts values of `Cells` to the numbers that the table shows. Other categories than numbers become NaN."""
        column, field = self._columns[j], self.fields[j]
        if column.words:
            return np.array([number_of(word) for word in (*column.words, column.words[-1])])[values.astype(np.intp)]
        numbers = column.numbers(field.from_steps(values))
        return self._rounded(j, np.round(numbers / self.steps[j]) * self.steps[j]) if column.date else numbers

    def values(self, j: int, numbers: Array) -> Array:
        """Inverts `numbers` for a numeric column, and clips the result to the declared bounds."""
        column = self._columns[j]
        return self._unclipped(j, np.clip(numbers, column.least, column.most))

    def _unclipped(self, j: int, numbers: Array) -> Array:
        column = self._columns[j]
        if column.offset is not None:
            numbers = np.log(np.maximum(numbers + column.offset, 1e-300))
        return self.fields[j].to_steps((numbers - column.mean) / column.deviation)

    def _numbers_of(self, j: int, spans: Spans) -> tuple[Array, Array]:
        low = self.numbers(j, spans.low)
        return low, low if spans.high is spans.low else self.numbers(j, spans.high)

    def _rounded(self, j: int, numbers: Any) -> Array:
        """Rounds dates to whole seconds, so that equal times are equal numbers."""
        numbers = np.asarray(numbers, np.float64)
        return np.asarray(np.round(numbers * 86_400) / 86_400 if self._columns[j].date else numbers)


_CERTAIN: Mapping[str, Callable[[Any, Any, Any, Any], Any]] = {
    "<": lambda low, high, least, most: high < least,
    "<=": lambda low, high, least, most: high <= least,
    ">": lambda low, high, least, most: low > most,
    ">=": lambda low, high, least, most: low >= most,
    "=": lambda low, high, least, most: (low == most) & (high == least),
    "!=": lambda low, high, least, most: (high < least) | (low > most),
}
"""Whether a comparison holds between all numbers of [low, high] and all numbers of [least, most]."""


def with_rules(variable: Variable, declared: Column, step: float, clauses: Sequence[Clause]) -> Variable:
    """Returns a variable that carries its share of the clauses, and what is needed to evaluate them.

    `declared` is the variable's column as the schema names it, and `step` is the resolution of its numbers.
    """
    if not any(declared.name in clause.columns for clause in clauses):
        return variable
    own = [clause for clause in clauses if clause.columns[0] == declared.name]
    entry = {"column": replace(declared, note="").as_json(), "step": step, "clauses": own}
    return replace(variable, rules=json.dumps(entry))


def recoded_rules(variable: Variable, words: Sequence[str]) -> str:
    """Returns `variable.rules` for a categorical variable whose codes now stand for `words`."""
    if not variable.rules:
        return ""
    entry = json.loads(variable.rules)
    entry["column"]["words"] = list(words)
    return json.dumps(entry)


def breaks_rules(batch: Batch) -> Mask:
    """Returns whether each row of a batch breaks a declared rule, `[n]`."""
    if not (rules := rules_of(batch.space)):
        return np.zeros(len(batch), bool)
    return np.asarray(rules.broken(Grid(batch.space).cells([batch])).any(axis=0))


def rules_of(space: Space) -> DeclaredRules:
    """Returns the declared rules among the variables of a space."""
    return DeclaredRules(Grid(space).fields if any(variable.rules for variable in space) else [])


def with_unknown(cells: Cells, columns: Collection[int]) -> Cells:
    """Returns cells in which some columns are unknown, so that no rule applies to these columns."""
    if not columns:
        return cells
    states = cells.states.copy()
    states[:, list(columns)] = UNKNOWN
    return Cells(cells.values, states)
