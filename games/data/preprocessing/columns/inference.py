"""Infers the kind of a column from its cells. `dataset_of` lists the rules."""

from collections import Counter
from dataclasses import dataclass, replace
from statistics import mode
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ....metadata.columns import Column
from ...errors import DatasetCorrupt
from ...free_texts import unused_texts
from ...values import Values
from .columns import Table, Words, left_out, word_of, words_of
from .dates import coarsest_form, compact_dates
from .encoding import as_numbers, as_words
from .identifiers import MOST_CATEGORIES, names_codes, why_numbers_identify, why_texts_identify
from .number_cells import is_gap
from .number_reader import Conventions, NumberReader, Numbers

FEW_INTEGERS = 10
"""The largest number of distinct integers for which a column is read as categorical."""

UNUSUAL = 4
"""The largest number of cells that a robust inference disregards."""

_PLACEHOLDERS = [1 - 10**digits for digits in range(2, 10)]
"""The numbers with which surveys and instruments mark missing values."""

_STEADY = 2.0
"""An integer column is inferred to hold counts only if its variance and its mean differ by at most this factor.

For a Poisson distribution, the variance equals the mean.
"""


Inferred: TypeAlias = tuple[Column, Values | None]
"""The metadata and the values of a column. The values are None if the column is omitted."""


@dataclass(frozen=True)
class UndeclaredColumn:
    """A column of `table` that no schema declares.

    Arguments:
        reader: the parser of the column's cells.
        kind: the kind that the user specified; None to infer it.
        asked: whether the user named the column, in which case it is never omitted as an identifier.
        standardise: whether real values are standardised.
        robust: whether up to `UNUSUAL` numbers must not change the kind or the decimal places.
    """

    table: Table
    reader: NumberReader
    kind: str | None
    asked: bool
    standardise: bool = True
    robust: bool = False

    @property
    def name(self) -> str:
        """The name of the column."""
        return str(self.reader.column.name)

    def convert(self, conventions: Conventions) -> Inferred:
        """Encodes the column, given the table's decimal separator and its order of day and month."""
        numbers = self._numbers(conventions)
        if numbers is None:
            return self._from_words(words_of(self.reader.column))
        if self._holds_codes(numbers):
            return self._from_words(_code_words(self.reader.column))
        if self.robust:
            numbers = _with_usual_decimals(numbers)
        if self.reader.detailed_kinds:
            numbers = self._with_date_format(numbers)
        if np.isinf(numbers.present).any():
            raise DatasetCorrupt(f"column {self.name!r} of {self.table.name} holds an infinite number")
        if self.kind is None and not numbers.date:
            numbers = _without_placeholder(numbers, unusual=UNUSUAL if self.robust else 0)
            if numbers.are_whole:
                return self._from_integers(numbers)
        return as_numbers(self.table, self.name, self.kind or "real", numbers, standardise=self.standardise)

    def _numbers(self, conventions: Conventions) -> Numbers | None:
        """Parses the cells as numbers or dates. Returns None if they are categories or other texts."""
        if self.kind == "categorical":
            return None
        numbers = self.reader.numbers(conventions, asked=self.kind is not None)
        if numbers is not None:
            return replace(numbers, unit=numbers.unit or self.table.units.get(self.name, ""))
        if self.kind is not None:
            example = next((text for text in self.reader.texts if text != ""), None)
            raise DatasetCorrupt(
                f"column {self.name!r} of {self.table.name} holds {example!r}, expected numbers for kind {self.kind}"
            )
        return None

    def _are_bare(self, numbers: Numbers) -> bool:
        """Returns whether no kind, unit or date format indicates what the numbers mean."""
        return not (self.kind or numbers.unit or numbers.date)

    def _holds_codes(self, numbers: Numbers) -> bool:
        """Returns whether the numbers are codes, such as postcodes, that must be read as texts.

        A few distinct integers need not be read as texts, because they become categories anyway.
        """
        if not self.reader.detailed_kinds or not self._are_bare(numbers):
            return False
        different = len(np.unique(numbers.present))
        if different > MOST_CATEGORIES:
            return False
        named = names_codes(self.name) and (different > FEW_INTEGERS or numbers.decimals > 0)
        return named or self.reader.has_long_codes()

    def _with_date_format(self, numbers: Numbers) -> Numbers:
        """Gives dates the coarsest format that fits them, and recognises dates that are written as numbers."""
        if numbers.date:
            return replace(numbers, date=coarsest_form(numbers.date, numbers.values))
        if self._are_bare(numbers) and not names_codes(self.name):
            return _with_compact_dates(numbers, self.reader.column)
        return numbers

    def _from_integers(self, numbers: Numbers) -> Inferred:
        """Decides whether integers are identifiers, counts, real values or categories."""
        different, counts = np.unique(numbers.present, return_counts=True)
        if why := self._why_integers_identify(numbers, len(different)):
            return self._as_identifier(why)
        unusual = UNUSUAL if self.robust and len(numbers.present) > FEW_INTEGERS * UNUSUAL else 0
        if np.sort(counts)[:-FEW_INTEGERS].sum() > unusual:
            has_unit = numbers.unit or self.name in self.table.units
            usual = np.sort(numbers.present)[unusual : len(numbers.present) - unusual]
            kind = "count" if _resembles_poisson(usual) and not has_unit else "real"
            if kind == "count":
                numbers = replace(numbers, values=np.maximum(numbers.values, 0.0))
            return as_numbers(self.table, self.name, kind, numbers, standardise=self.standardise)
        if not all(map(is_gap, numbers.strange)):  # The non-numeric cells are categories too.
            return self._from_words(words_of(self.reader.column))
        rows = np.where(np.isnan(numbers.values), -1, np.searchsorted(different, numbers.values))
        words = Words(rows, tuple(map(word_of, different.tolist())), 0)
        column, data = as_words(self.table, self.name, words, numbers.strange)
        if self.reader.detailed_kinds:
            column = replace(column, unit=numbers.unit, pattern=numbers.pattern)
        return column, data

    def _why_integers_identify(self, numbers: Numbers, different: int) -> str:
        is_measurement = numbers.unit and self.reader.detailed_kinds
        if self.asked or is_measurement:
            return ""
        is_first = self.name == str(self.table.frame.columns[0])
        return why_numbers_identify(self.name, numbers.present, different, is_first)

    def _from_words(self, words: Words) -> Inferred:
        if not words.words:
            return left_out(self.name, "empty", "it is empty"), None
        if not self.asked and (why := why_texts_identify(self.name, words)):
            return self._as_identifier(unused_texts(self.name, words.words) or why)
        return as_words(self.table, self.name, words, {})

    def _as_identifier(self, why: str) -> Inferred:
        return left_out(self.name, "identifier", why), None


def _with_usual_decimals(numbers: Numbers) -> Numbers:
    """Rounds to the fewest decimal places that change at most `UNUSUAL` numbers. Times can only become whole days."""
    for decimals in range(1 if numbers.date else numbers.decimals):
        rounded = np.floor(numbers.values) if numbers.date else numbers.values.round(decimals)
        changed = np.count_nonzero(~np.isclose(rounded, numbers.values, rtol=1e-14, atol=0.0, equal_nan=True))
        if changed <= UNUSUAL < len(numbers.present) / 2:
            return replace(numbers, values=rounded, decimals=decimals)
    return numbers


def _without_placeholder(numbers: Numbers, *, unusual: int) -> Numbers:
    """Reads -99, -999 and so on as missing, if all but `unusual` other numbers are above a tenth of it."""
    codes = numbers.present[np.isin(numbers.present, _PLACEHOLDERS)]
    if not len(codes):
        return numbers
    code = float(mode(codes))
    others = numbers.present[numbers.present != code]
    if np.count_nonzero(others <= code / 10) > unusual or len(np.unique(others)) <= FEW_INTEGERS:
        return numbers
    is_code = numbers.values == code
    strange = {**numbers.strange, word_of(code): int(is_code.sum())}
    return replace(numbers, values=np.where(is_code, np.nan, numbers.values), strange=strange, placeholder=code)


def _resembles_poisson(integers: NDArray[np.float64]) -> bool:
    return bool(integers.min() >= 0 and 1 / _STEADY <= integers.var() / integers.mean() <= _STEADY)


def _code_words(cells: Any) -> Words:
    """Parses codes as categories. They are written back as numbers only if that keeps every digit."""
    words = words_of(cells)
    whole = all(word.isdecimal() and str(int(word)) == word and int(word) < 2**63 for word in words.words)
    return replace(words, decimals=0 if whole else None)


def _with_compact_dates(numbers: Numbers, cells: Any) -> Numbers:
    """Reinterprets a column of numbers such as 20220314 as dates. Any other column is returned unchanged."""
    days = compact_dates(numbers.values)
    if days is None:
        return numbers
    invalid = Counter(map(word_of, cells[np.isnan(days) & ~np.isnan(numbers.values)]))
    return Numbers(days, 0, {**numbers.strange, **invalid}, date="%Y%m%d")
