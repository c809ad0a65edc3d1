"""Infers the kind of a column from its cells. `dataset_of` lists the rules."""

from collections import Counter
from dataclasses import replace
from statistics import mode
from typing import Any, NamedTuple

import numpy as np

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


type Inferred = tuple[Column, Values | None]
"""The metadata and the values of a column. The values are None if the column is omitted."""


class Inference(NamedTuple):
    """The options of `dataset_of` that apply to the columns that no schema declares."""

    standardise: bool
    detailed_kinds: bool
    robust_kinds: bool


def infer_column(
    table: Table, reader: NumberReader, conventions: Conventions, kind: str | None, *, asked: bool, how: Inference
) -> Inferred:
    """Encodes a column of `table` that no schema declares.

    Arguments:
        reader: the parser of the column's cells.
        conventions: the table's decimal separator and its order of day and month.
        kind: the kind that the user specified; None to infer it.
        asked: whether the user named the column, in which case it is never omitted as an identifier.
    """
    cells = reader.column
    name = cells.name
    numbers = None if kind == "categorical" else reader.numbers(conventions, asked=kind is not None)
    if numbers is None:
        if kind in (None, "categorical"):
            return _from_words(table, name, words_of(cells), asked=asked)
        example = next(filter(None, reader.texts), None)
        raise DatasetCorrupt(f"column {name!r} of {table.name} holds {example!r}, expected numbers for kind {kind}")
    numbers = replace(numbers, unit=numbers.unit or table.units.get(name, ""))
    is_bare = how.detailed_kinds and not (kind or numbers.unit or numbers.date)
    if is_bare and _holds_codes(reader, numbers):
        return _from_words(table, name, _code_words(cells), asked=asked)
    if how.robust_kinds:
        numbers = _with_usual_decimals(numbers)
    if how.detailed_kinds and numbers.date:
        numbers = replace(numbers, date=coarsest_form(numbers.date, numbers.values))
    if is_bare and not names_codes(name):
        numbers = _with_compact_dates(numbers, cells)
    if np.isinf(numbers.present).any():
        raise DatasetCorrupt(f"column {name!r} of {table.name} holds an infinite number")
    if kind is None and not numbers.date:
        numbers = _without_placeholder(numbers, unusual=UNUSUAL if how.robust_kinds else 0)
        if numbers.are_whole:
            return _from_integers(table, cells, numbers, asked=asked, how=how)
    return as_numbers(table, name, kind or "real", numbers, standardise=how.standardise)


def _from_integers(table: Table, cells: Any, numbers: Numbers, *, asked: bool, how: Inference) -> Inferred:
    """Decides whether integers are identifiers, counts, real values or categories."""
    name = cells.name
    present = numbers.present
    different, counts = np.unique(present, return_counts=True)
    may_identify = not (asked or (numbers.unit and how.detailed_kinds))
    if may_identify and (why := why_numbers_identify(name, present, len(different), name == table.frame.columns[0])):
        return left_out(name, "identifier", why), None
    unusual = UNUSUAL if how.robust_kinds and len(present) > FEW_INTEGERS * UNUSUAL else 0
    if np.sort(counts)[:-FEW_INTEGERS].sum() > unusual:
        usual = np.sort(present)[unusual : len(present) - unusual]
        if numbers.unit or usual[0] < 0 or not 1 / _STEADY <= usual.var() / usual.mean() <= _STEADY:
            return as_numbers(table, name, "real", numbers, standardise=how.standardise)
        numbers = replace(numbers, values=np.maximum(numbers.values, 0.0))
        return as_numbers(table, name, "count", numbers, standardise=how.standardise)
    if not all(map(is_gap, numbers.strange)):  # The non-numeric cells are categories too.
        return _from_words(table, name, words_of(cells), asked=asked)
    rows = np.where(np.isnan(numbers.values), -1, np.searchsorted(different, numbers.values))
    column, data = as_words(table, name, Words(rows, tuple(map(word_of, different.tolist())), 0), numbers.strange)
    if how.detailed_kinds:
        column = replace(column, unit=numbers.unit, pattern=numbers.pattern)
    return column, data


def _from_words(table: Table, name: str, words: Words, *, asked: bool) -> Inferred:
    if not words.words:
        return left_out(name, "empty", "it is empty"), None
    if not asked and (why := why_texts_identify(name, words)):
        return left_out(name, "identifier", unused_texts(name, words.words) or why), None
    return as_words(table, name, words, {})


def _holds_codes(reader: NumberReader, numbers: Numbers) -> bool:
    """Returns whether numbers are codes, such as postcodes. A few distinct integers become categories anyway."""
    different = len(np.unique(numbers.present))
    named = names_codes(reader.column.name) and (different > FEW_INTEGERS or numbers.decimals > 0)
    return different <= MOST_CATEGORIES and (named or reader.has_long_codes())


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
