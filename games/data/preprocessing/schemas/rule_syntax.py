"""Parses the rules that a schema declares, such as `if AGEP < 15 then MSP is N`.

    rule  := ["if" tests "then"] tests
    tests := test {"and" test}
    test  := column "is" ["not"] (value | "missing")
           | column ["not"] "in" "[" value {"," value} "]"
           | column ("<" | "<=" | ">" | ">=" | "=" | "!=") (value | column)

A test of a value is undecided if the cell is missing, and a comparison is undecided for a category that is not a
number. A row breaks a rule if all tests after `if` are true and one test after `then` is false.
"""

import math
import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, final

from ....metadata.columns import Column
from ...errors import DatasetOptionError, abridged
from ..columns.columns import key_of

_OPPOSITES = {"<": ">=", ">": "<=", "=": "!=", "in": "not in", "missing": "present"}
_OPPOSITES |= {second: first for first, second in _OPPOSITES.items()}

_COMPARISONS = ("<", "<=", ">", ">=", "=", "!=")
_TOKEN = re.compile(r"""\s*("[^"]*"|'[^']*'|[<>!]=|[<>=\[\],]|[^\s<>=!\[\],"'][^\s<>=!\[\],]*)""")
_EXAMPLE = "if age < 15 then status is child"


class Check(NamedTuple):
    """A test of one cell, or a comparison of two cells of a row.

    Arguments:
        column: the name of the column in the schema.
        operator: `in`, `not in`, `missing`, `present` or a comparison, such as `<=`.
        values: the category labels or the numbers that the cell is compared with. Dates are days since 1970.
        other: the name of the column that the cell is compared with, if any.
    """

    column: str
    operator: str
    values: tuple[Any, ...] = ()
    other: str | None = None


class Clause(NamedTuple):
    """One way to break the rule `text`: all of `checks` are true."""

    text: str
    checks: tuple[Check, ...]

    @property
    def columns(self) -> tuple[str, ...]:
        """The names of the columns that the checks read."""
        names = (name for check in self.checks for name in (check.column, check.other) if name is not None)
        return tuple(dict.fromkeys(names))


Reader = Callable[[Column, str], float]
"""A function that converts a value in a rule to a category index or a number, or to NaN if it is invalid."""


def parse_rules(rules: Any, columns: Mapping[str, Column], with_gaps: set[str], read: Reader) -> tuple[Clause, ...]:
    """Returns the clauses of a schema's rules: one for each test after `then`.

    Arguments:
        rules: the value of the key `rules`.
        columns: the declared columns, by name.
        with_gaps: the names of the columns that may have missing values.
        read: the parser of values.

    Raises:
        DatasetOptionError: a rule has invalid syntax, or does not fit the columns.
    """
    if not isinstance(rules, list | tuple) or not all(isinstance(rule, str) for rule in rules):
        raise DatasetOptionError(
            f"the rules of the schema are {rules!r:.80}, expected a list of texts such as '{_EXAMPLE}'; put a rule in "
            "quotes if it begins with a quote or holds a colon"
        )
    return tuple(clause for rule in rules for clause in _Parser(rule.strip(), columns, with_gaps, read).clauses())


@final
class _Parser:
    """A recursive-descent parser of one rule. Quoted tokens keep their quotes, so they never equal a keyword."""

    def __init__(self, text: str, columns: Mapping[str, Column], with_gaps: set[str], read: Reader) -> None:
        self._text, self._with_gaps, self._read = text, with_gaps, read
        self._columns = {name: column for name, column in columns.items() if column.variable is not None}
        if _TOKEN.sub("", text):
            raise self._error("has an unclosed quote or a stray '!'; put names and values with such signs in quotes")
        self._tokens: list[str] = _TOKEN.findall(text)

    def clauses(self) -> list[Clause]:
        premises = []
        if self._skip("if"):
            premises = self._tests()
            self._expect("then", "'and' or 'then'")
        conclusions = self._tests()
        if self._tokens:
            raise self._unexpected("'and' or the end")
        return [Clause(self._text, (*premises, one._replace(operator=_OPPOSITES[one.operator]))) for one in conclusions]

    def _tests(self) -> list[Check]:
        tests = [self._test()]
        while self._skip("and"):
            tests.append(self._test())
        return tests

    def _test(self) -> Check:
        name = self._word("a column")
        if (column := self._find(name)) is None:
            raise self._error(
                f"names {name!r}, expected a declared column ({abridged(list(self._columns), 8)}); declare it, and put "
                "a name with spaces in quotes"
            )
        if self._skip("is"):
            negated = self._skip("not")
            if not self._skip("missing"):
                return Check(column.name, "not in" if negated else "in", (self._value(column),))
            if column.name not in self._with_gaps:
                raise self._error(f"tests whether {column.name} is missing, which it never is; give it `gaps: true`")
            return Check(column.name, "present" if negated else "missing")
        if self._tokens and self._tokens[0] in _COMPARISONS:
            return self._comparison(column, self._tokens.pop(0))
        negated = self._skip("not")
        self._expect("in", f"is, is not, in, not in, {', '.join(_COMPARISONS)}")
        self._expect("[", "a list such as [1, 2]")
        values = [self._value(column)]
        while self._skip(","):
            values.append(self._value(column))
        self._expect("]", "',' or ']'")
        return Check(column.name, "not in" if negated else "in", tuple(values))

    def _comparison(self, column: Column, operator: str) -> Check:
        other = self._find(_unquoted(self._tokens[0])) if self._tokens else None
        if other is None and operator in ("=", "!="):
            return Check(column.name, "in" if operator == "=" else "not in", (self._value(column),))
        for one in (column, other or column):
            if one.words and all(math.isnan(number_of(word)) for word in one.words):
                raise self._error(f"compares {one.name}, whose categories are not numbers; use 'is' or 'in'")
        word = self._word("a number or a column")
        if other is None:
            number = number_of(word) if column.words else self._read(column, word)
            if not math.isfinite(number):
                raise self._error(f"compares {column.name} with {word!r}, expected a number, an ISO date or a column")
            return Check(column.name, operator, (number,))
        if other is column or (column.date is None) != (other.date is None):
            raise self._error(f"compares {column.name} with {other.name}, expected two numbers or two dates")
        return Check(column.name, operator, other=other.name)

    def _value(self, column: Column) -> str | float:
        """Consumes a value of a column, and returns its category label or its number."""
        word = self._word("a value")
        if not math.isfinite(value := self._read(column, word)):
            expected = (
                f"one of {abridged(column.words, 12)}" if column.words else "a number, or a date in a date column"
            )
            raise self._error(f"gives {column.name} the value {word!r}, expected {expected}")
        return column.words[int(value)] if column.words else value

    def _find(self, name: str) -> Column | None:
        alike = (column for other, column in self._columns.items() if key_of(other) == key_of(name))
        return self._columns.get(name) or next(alike, None)

    def _word(self, expected: str) -> str:
        if not self._tokens or self._tokens[0] in ("[", "]", ",", "and", "then", *_COMPARISONS):
            raise self._unexpected(expected)
        return _unquoted(self._tokens.pop(0))

    def _skip(self, token: str) -> bool:
        found = self._tokens[:1] == [token]
        del self._tokens[:found]
        return found

    def _expect(self, token: str, expected: str) -> None:
        if not self._skip(token):
            raise self._unexpected(expected)

    def _unexpected(self, expected: str) -> DatasetOptionError:
        found = f"has {self._tokens[0]!r}" if self._tokens else "ends"
        return self._error(
            f"{found}, expected {expected}; write a rule like '{_EXAMPLE}', with spaced values in quotes"
        )

    def _error(self, problem: str) -> DatasetOptionError:
        return DatasetOptionError(f"the rule {self._text!r} of the schema {problem}")


def number_of(word: str) -> float:
    """Returns the number that a category label stands for, or NaN."""
    try:
        return number if math.isfinite(number := float(word)) else math.nan
    except ValueError:
        return math.nan


def _unquoted(token: str) -> str:
    return token[1:-1] if token[0] in "'\"" else token
