"""Encodes a column of a known kind as the values of a variable."""

import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note
from ....metadata.columns import Column
from ....metadata.common_values import common_categories
from ....metadata.dates import date_text
from ....variables.variable import Variable
from ...errors import DatasetCorrupt, DatasetOptionError, abridged
from ...values import Values
from ..schemas.schema import DeclaredColumn, unscaled_meaning
from .columns import Table, Words, alike, listed
from .identifiers import MOST_CATEGORIES
from .number_reader import Numbers

_FAR_BELOW_THE_MEAN = 100
"""The divisor that gives the offset of a log transform.

A column with zeros is shifted by its mean divided by this number.
"""


def as_declared(declared: DeclaredColumn, cells: Any, decimal: str | None) -> tuple[Column, Values | None, str]:
    """Encodes the cells of a column as the schema declares it.

    Returns the column's metadata, its encoded values, and a note on the cells that were changed. The values are None if
    the column is not modelled.
    """
    column = declared.column
    if column.variable is None:
        return column, None, ""
    values, missing, note = declared.encode(cells, decimal)
    categories = max(len(column.words), 2) if column.words else None
    variable = Variable(column.name, column.kind, categories=categories)  # type: ignore[arg-type]
    return column, Values(variable, values.astype(variable.dtype), missing), note


def as_words(table: Table, name: str, words: Words, strange: Mapping[str, int]) -> tuple[Column, Values]:
    """Encodes a categorical column. `strange` counts the texts that were read as missing values."""
    count = len(words.words)
    if count > MOST_CATEGORIES:
        raise DatasetCorrupt(
            f"column {name!r} of {table.name} holds {count:,} different texts, expected at most "
            f"{MOST_CATEGORIES:,} categories; leave it out with the option drop if it only names the rows"
        )
    missing = words.rows < 0
    gaps = int(missing.sum())
    note = Note(listed(words.words), _gap_note(gaps, strange), alike(words.words), about=name)
    column = Column(name, name, "categorical", words.words, decimals=words.decimals, gaps=gaps, note=note)
    common = common_categories(words.rows[~missing], np.flatnonzero(~missing))
    variable = Variable(name, "categorical", categories=max(count, 2), common=common)
    return column, Values(variable, np.where(missing, 0, words.rows).astype(np.int32), missing)


def as_numbers(
    table: Table, name: str, kind: str, numbers: Numbers, *, standardise: bool = True
) -> tuple[Column, Values]:
    """Encodes a column of the kind `binary`, `count`, `real` or `log`, and returns its metadata and its values.

    Without `standardise`, the values are the table's numbers, and the metadata holds no statistic of them.
    """
    if kind == "log" and not standardise:
        raise DatasetOptionError(
            f"column {name!r} has the kind log, whose scale a privacy budget cannot take from the rows; leave the kind "
            "out, or declare the column with its bounds in data.schema"
        )
    if not _fits(kind, numbers):
        raise DatasetCorrupt(f"column {name!r} of {table.name} has numbers that are invalid for kind {kind!r}")
    column = Column(
        name,
        name,
        kind,
        unit=numbers.unit,
        decimals=0,
        date=numbers.date,
        pattern=numbers.pattern,
        capitals=numbers.capitals,
        placeholder=numbers.placeholder,
    )
    values = numbers.values
    missing = np.isnan(values)
    if kind in ("real", "log") and standardise:
        column, values = standardised(column, numbers)
    elif kind == "real":
        column = replace(column, decimals=numbers.decimals)
    meaning = _meaning(column, numbers.present) if standardise else unscaled_meaning(column)
    gaps = int(missing.sum())
    note = Note(meaning, _gap_note(gaps, numbers.strange), about=name)
    variable = Variable(name, column.kind)  # type: ignore[arg-type]
    filled = np.where(missing, 0.0, values).astype(variable.dtype, copy=False)
    return replace(column, gaps=gaps, note=note), Values(variable, filled, missing)


def with_constant(column: Column, cells: Any, data: Values) -> Column:
    """Returns the column's metadata. If the column has only one numeric value, the field `constant` is set.

    Generated rows then contain exactly this value, whatever the model produces.
    """
    values = data.values[~data.missing]
    if column.decimals is None or column.kind not in ("real", "categorical") or (values != values[0]).any():
        return column
    if column.kind == "real" and column.offset is None:  # the mean of equal numbers can differ from them
        column = replace(column, mean=column.mean + float(values[0]) * column.deviation)
    (cell,) = column.cells(values[:1])
    text = str(cells[~data.missing].iloc[0]).strip()
    # Zeros at the end are kept, as in 2.50. Other spellings, such as a decimal comma, are changed as in every column.
    same = re.fullmatch(r"-?\d+\.\d+", text) and float(text) == cell and cells.dtype.kind != "f"
    column = replace(column, constant=text)
    return column if same else replace(column, constant=str(column.cells(values[:1])[0]))


def _fits(kind: str, numbers: Numbers) -> bool:
    """Returns whether a column of this kind can hold the numbers."""
    present = numbers.present
    if kind == "binary":
        return bool(np.isin(present, (0, 1)).all())
    if kind == "count":
        return numbers.are_whole and not (present < 0).any()
    return kind != "log" or (_are_amounts(numbers) and bool(present.any()))


def _are_amounts(numbers: Numbers) -> bool:
    """Returns whether the numbers are neither dates nor negative."""
    return numbers.date is None and bool(numbers.present.min() >= 0)


def standardised(column: Column, numbers: Numbers) -> tuple[Column, NDArray[np.float64]]:
    """Scales a `real` column, or the logarithms of a `log` column, to mean 0 and variance 1.

    Returns the metadata that reverses this, and the scaled values.
    """
    values = numbers.values
    present = numbers.present
    offset = None
    if column.kind == "log":
        offset = 0.0 if present.min() > 0 else float(present.mean()) / _FAR_BELOW_THE_MEAN
        values = np.log(values + offset)
        present = np.log(present + offset)
    column = replace(
        column,
        kind="real",
        decimals=numbers.decimals,
        least=0.0 if _are_amounts(numbers) else None,
        mean=float(present.mean()),
        deviation=float(present.std()) or 1.0,
        offset=offset,
    )
    return column, (values - column.mean) / column.deviation


def _meaning(column: Column, present: NDArray[np.float64]) -> str:
    """Describes a numeric column for its note. `present` holds its numbers in the units of the table."""
    unit = column.unit and f" {column.unit}"
    if column.kind == "binary":
        return "0 or 1"
    if column.kind == "count":
        return f"counts up to {int(present.max())}{unit}"
    if column.date is not None:
        meaning = f"dates and times as real values, {column.cells([0.0])[0]} ± {column.deviation:.3g} days"
        if "%y" in column.date:
            years = f", from {date_text(present.min(), '%Y')} to {date_text(present.max(), '%Y')}"
            return Note(meaning, years, kind="guess")
        return meaning
    meaning = f"real values, {present.mean():.4g} ± {present.std() or 1.0:.3g}{unit}"
    if column.offset is not None:
        meaning += ", modelled on a log scale"
    return meaning


def _gap_note(gaps: int, strange: Mapping[str, int]) -> str:
    """Returns a phrase for a column's note. The phrase counts missing values and lists the texts read as missing."""
    cells = abridged([f"{count} with {cell[:20]!r}" for cell, count in Counter(strange).most_common()], 3)
    if not gaps:
        return ""
    return Note(f", {gaps} missing", cells and Note(f" ({cells})", kind="guess"))
