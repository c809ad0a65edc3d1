"""Reads further rows of a table, such as test rows, with the kinds, categories and scales that it already has."""

from collections.abc import Container, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.values.mappings import by_position
from ....metadata.columns import Column, column_of, on_scale
from ...dataset import Dataset
from ...errors import DatasetCorrupt, abridged, warn_misread
from ...readers.tables.table import reading_options
from ...values import Values
from ..schemas.schema import DeclaredColumn
from .columns import OTHER, Table, clean, key_of, word_of
from .dates import DAY_OR_MONTH_FIRST, compact_dates
from .gap_variables import gap_states
from .number_cells import is_gap, number_in
from .number_reader import Conventions, NumberReader, Numbers, conventions_of


def table_like(
    known: Dataset, table: Table, options: Mapping[str, Any], merging: Container[str] = ()
) -> dict[str, Values]:
    """Returns the scalar variables of `known` whose columns a table has, with their missing-value indicators.

    A cell that its variable cannot hold, such as a new category, causes a warning. It becomes a missing value, unless
    the schema replaces it.

    Arguments:
        table: the cells. Its columns have the names of the variables, and others are skipped.
        options: those of `dataset_of`.
        merging: the columns whose new categories become `OTHER`.

    Raises:
        DatasetCorrupt: the table has another class or another unit, or a numeric column holds only texts.
    """
    how = reading_options(options)
    space = known.batch.space
    frame = _in_known_zones(table.frame, known.columns)
    readers = {
        v.name: NumberReader(frame[v.name], table.place, how["decimal"], detailed_kinds=how["detailed_kinds"])
        for v in space
        if v.name in table.frame and v.gap_of is None
    }
    conventions = conventions_of(readers.values(), options.get("day_first"))
    declared = {} if how["schema"] is None else {key_of(name): one for name, one in how["schema"].columns.items()}

    parts = {}
    for name, reader in readers.items():
        variable = space[name]
        column = column_of(variable, known.columns)
        is_label = name == known.label
        if entry := declared.get(key_of(name)):
            # The game may have standardised a declared target, or reordered the categories.
            entry = replace(entry, column=replace(entry.column, mean=column.mean, deviation=column.deviation))
            values, missing, changes = entry.encode(reader.column, how["decimal"])
            if changes:
                warn_misread(f"{table.name}: {changes}")
            if entry.column.words:
                words = np.where(missing, "", np.take(entry.column.words, values.astype(int)))
                values = _codes(table, column, words.tolist(), is_label=is_label)
            values = np.where(missing, np.nan, values)
        elif column.words:
            texts = _spelled_like(column.words, reader)
            if name in merging:
                texts = [text if text in ("", *column.words) else OTHER for text in texts]
            values = _codes(table, column, texts, is_label=is_label)
        else:
            numbers = _numbers(table, column, reader, conventions, known.coding.decimal)
            if column.kind == "count":
                numbers = _whole(table, column, numbers)
            values = _scaled(table, column, numbers)
        missing = np.isnan(values)
        parts[name] = Values(variable, np.where(missing, 0, values).astype(variable.dtype), missing)
        if (gap := column.gap_variable) and gap in space:
            states = gap_states(column.gap_texts, _texts(reader.column[missing]), missing)
            parts[gap] = Values(space[gap], states, np.zeros_like(missing))
    return parts


def _in_known_zones(frame: Any, columns: Sequence[Column]) -> Any:
    """Converts times to the time zones of the known columns, because variables hold local times."""
    converted = {}
    for column in columns:
        kind, _, zone = column.dtype.removesuffix("]").partition("[")
        if kind == "datetime" and zone and column.name in frame and hasattr(frame[column.name].dtype, "tz"):
            converted[column.name] = frame[column.name].dt.tz_convert(zone)
    return frame.assign(**converted)


def _codes(table: Table, column: Column, texts: Sequence[str], *, is_label: bool) -> NDArray[Any]:
    """Returns the category of each cell, or NaN if it has none."""
    numbering = by_position(column.words)
    for text in set(texts) - numbering.keys():
        if column.decimals is not None and (number := number_in(text)):  # 2.0 and 2 kg are the category 2.
            numbering[text] = numbering.get(word_of(number.value), -1)
    unknown = sorted(text for text in set(texts) if text and numbering.get(text, -1) < 0 and not is_gap(text))
    if unknown:
        problem = f"{table.name} has {column.name} {abridged(unknown, 6)}, expected one of {abridged(column.words, 12)}"
        if is_label:
            raise DatasetCorrupt(f"{problem}; spell the classes alike, or list all of them in data.classes")
        remedy = "" if column.decimals is None else "; if they are amounts, train with the kind real for this column"
        warn_misread(f"{problem}; these cells are read as missing values{remedy}")
    codes = np.array([numbering.get(text, -1) for text in texts])
    return np.where(codes < 0, np.nan, codes)


def _numbers(
    table: Table, column: Column, reader: NumberReader, conventions: Conventions, usual_decimal: str | None
) -> NDArray[np.float64]:
    """Parses the cells of a numeric column. Missing values are NaN."""
    form = column.date or ""
    if conventions.day_first is None and any(map(form.startswith, DAY_OR_MONTH_FIRST)):
        conventions = replace(conventions, day_first=form.startswith("%d"))
    where = f"column {column.name!r} of {table.name}"
    try:
        numbers = reader.numbers(conventions, asked=True)
    except DatasetCorrupt:
        if conventions.decimal is not None or usual_decimal is None:
            raise
        numbers = reader.numbers(replace(conventions, decimal=usual_decimal), asked=True)
        warn_misread(
            f"the numbers in {where} are ambiguous, and are read with the decimal separator {usual_decimal!r} of the "
            "players' table; if that is wrong, write them like that table"
        )
    if numbers is not None and column.date and not numbers.date:
        days = compact_dates(numbers.values)
        numbers = None if days is None else Numbers(days, 0, date=column.date)
    if numbers is None:  # A short column, or one odd cell in it, hides its kind, so each cell is read alone.
        unscaled = DeclaredColumn(replace(column, kind="real", mean=0.0, deviation=1.0, offset=None))
        values, missing, _ = unscaled.encode(reader.column, conventions.decimal or usual_decimal)
        numbers = Numbers(np.where(missing, np.nan, values), 0, date=column.date)
    _report_unreadable(where, column, reader.column, numbers)
    if not numbers.present.size:
        return numbers.values
    unit = numbers.unit or table.units.get(reader.column.name)
    if unit and column.unit and unit != column.unit:
        raise DatasetCorrupt(f"{where} is in {unit}, expected {column.unit}; convert it")
    if numbers.unit and not column.unit:
        warn_misread(f"{where} has numbers with {numbers.unit!r}, which is ignored, as the players' table has no unit")
    if numbers.date and not column.date:
        raise DatasetCorrupt(f"{where} and of the players' table do not both hold dates; write both as in 2024-03-14")
    return numbers.values


def _report_unreadable(where: str, column: Column, cells: Any, numbers: Numbers) -> None:
    """Names the cells that are neither numbers nor marks of missing values."""
    texts = set(_texts(cells[np.isnan(numbers.values)])).difference(column.gap_texts)
    if unreadable := abridged([repr(text[:30]) for text in sorted(texts) if not is_gap(text)], 6):
        if not numbers.present.size:
            problem = "no dates such as 2024-03-14" if column.date else "texts, expected numbers"
            raise DatasetCorrupt(f"{where} holds {problem}; correct {unreadable}")
        warn_misread(f"{where} has the unreadable cells {unreadable}, which are read as missing values")


def _whole(table: Table, column: Column, numbers: NDArray[np.float64]) -> NDArray[np.float64]:
    """Rounds counts down, which loses less than reading a fraction as a missing value."""
    whole = np.floor(numbers)
    if (whole < numbers).any():
        warn_misread(f"{column.name} holds counts, so its fractions in {table.name} are rounded down")
    return whole


def _scaled(table: Table, column: Column, numbers: NDArray[np.float64]) -> NDArray[Any]:
    """Converts numbers to the values of a column's variable. Those outside its range become NaN."""
    values = numbers if column.most is None else np.clip(numbers, column.least, column.most)
    with np.errstate(divide="ignore", invalid="ignore"):
        values = on_scale(column, values)
    valid = np.isfinite(values)
    if column.kind == "binary":
        valid &= np.isin(values, (0, 1))
    if column.kind == "count":
        valid &= (values >= 0) & (values == values.round())
    if count := np.count_nonzero(~valid & ~np.isnan(numbers)):
        problem = f"{count:,} cells of {column.name} in {table.name} do not fit the column's kind"
        warn_misread(f"{problem}, and are read as missing values; set its kind to real in the option kinds")
    return np.where(valid, values, np.nan)


def _spelled_like(words: Sequence[str], reader: NumberReader) -> list[str]:
    """Returns the cells as texts. As with a schema, `TRUE` is the category `True` unless it is a category itself."""
    exact = set(words)  # The categories of arrays are not cleaned.
    folded = {key_of(word): word for word in words}
    cells = zip(reader.column, _texts(reader.column), strict=True)
    texts = [cell if isinstance(cell, str) and cell in exact else text for cell, text in cells]
    return [text if text in exact else folded.get(key_of(text), text) for text in texts]


def _texts(cells: Any) -> list[str]:
    return [clean(word_of(cell)) if filled else "" for cell, filled in zip(cells, cells.notna(), strict=True)]
