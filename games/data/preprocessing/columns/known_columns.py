"""Reads further rows of a table, such as test rows, with the kinds, categories and scales that it already has."""

import logging
import re
from collections.abc import Container, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.values.mappings import by_position
from ....metadata.columns import Column, column_of, on_scale, zone_of
from ....metadata.dates import is_in_utc
from ...coding import sizes_of
from ...dataset import Dataset
from ...errors import DatasetCorrupt, abridged
from ...sources.tables import reading_options
from ...values import Values
from ..schemas.schema import DeclaredColumn
from .columns import OTHER, Table, clean, key_of, word_of
from .dates import DAY_OR_MONTH_FIRST, compact_dates, local_days
from .gap_variables import gap_values
from .identifiers import names_codes
from .inference import FEW_INTEGERS
from .number_cells import is_gap, number_in
from .number_reader import Conventions, NumberReader, Numbers, conventions_of

_LOG = logging.getLogger(__name__)

_RARE = 0.1
"""The largest share of a column's filled cells that may be unknown. If there are more, it is written in another way."""

_DURATION = re.compile(r"(-?\d+ days?,? ?\+?)?(\d+:\d\d:\d\d(\.\d+)?)?")
_TRUTHS = {"0": "false", "0.0": "false", "1": "true", "1.0": "true"}


def table_like(
    known: Dataset, table: Table, options: Mapping[str, Any], chosen: Mapping[str, Sequence[str]]
) -> dict[str, Values]:
    """Returns the scalar variables of `known` whose columns a table has, with their missing-value indicators.

    A new whole number becomes the nearest one that its variable can hold. New categories and unreadable cells are
    missing values, as long as they are rare. The schema and the `chosen` categories apply as in the private rows.

    Arguments:
        table: the cells. Its columns have the names of the variables, and others are skipped.
        options: those of `dataset_of`.
        chosen: the categories that were chosen within a privacy budget; see `with_chosen`.

    Raises:
        DatasetCorrupt: the table has another class, unit or scale, a number outside the domain of its column, or a
            column in which more than a tenth of the cells are new or unreadable.
    """
    how = reading_options(options)
    space = known.batch.space
    frame = _with_known_times(table, known.columns)
    readers = {
        v.name: NumberReader(frame[v.name], table.place, how["decimal"], detailed_kinds=how["detailed_kinds"])
        for v in space
        if v.name in frame and v.gap_of is None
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
                _LOG.warning(f"{table.name}: {changes}")
            if entry.column.words:
                words = np.where(missing, "", np.take(entry.column.words, values.astype(int)))
                values = _codes(table, column, words.tolist(), is_label=is_label)
            values = np.where(missing, np.nan, values)
        elif column.words:
            texts = _spelled_like(column.words, reader)
            stand_ins = list(filter(None, chosen.get(name, ())))
            if not is_label and (stand_ins or _holds_amounts(column, options.get("kinds") or {})):
                texts = _with_stand_ins(texts, column, stand_ins or column.words)
            values = _codes(table, column, texts, is_label=is_label)
        else:
            numbers = _numbers(table, column, reader, conventions, known.coding.decimal)
            values = _scaled(table, column, numbers)
        if name in known.coding.limits:
            _require_scale(table, reader, conventions, known.coding.limits[name])
        missing = np.isnan(values)
        parts[name] = Values(variable, np.where(missing, 0, values).astype(variable.dtype), missing)
        if (gap := column.gap_variable) and gap in space:
            parts[gap] = gap_values(space[gap], column.gap_texts, _texts(reader.column[missing]), missing)
    return parts


def cells_of_values(part: Values, own: Column | None, known: Column | None) -> Any:
    """Returns a scalar variable as the cells of its `own` column. Plain numbers are days if `known` holds times."""
    import pandas as pd

    cells = pd.Series(part.values if own is None else own.cells(part.values)).mask(part.missing)
    if known is None or cells.dtype.kind not in "iuf":
        return cells
    if known.date and cells.max() < 100_000:  # Larger numbers are dates such as 20240314.
        return pd.to_datetime(cells, unit="D")
    return pd.to_timedelta(cells, unit="D") if known.dtype.startswith("duration") else cells


def stand_in(word: str, known: Sequence[str], column: Column) -> str:
    """Returns the category that replaces an unknown one: `OTHER`, the nearest number, or else the first category."""
    if OTHER in known:
        return OTHER
    if column.decimals is None:
        return known[0]
    return min(known, key=lambda other: abs(float(other) - float(word)))


def _with_known_times(table: Table, columns: Sequence[Column]) -> Any:
    """Returns the cells with durations as days, and with times in the zones of the known columns."""
    converted = {}
    for column in columns:
        if column.name not in table.frame:
            continue
        cells = table.frame[column.name]
        if column.dtype.startswith("duration"):
            converted[column.name] = _days_of_durations(table, cells)
        elif zone_of(column) and cells.dtype.kind == "M" and getattr(cells.dt, "tz", None):
            converted[column.name] = cells.astype("datetime64[us, UTC]").dt.tz_convert(zone_of(column))
    return table.frame.assign(**converted)


def _days_of_durations(table: Table, cells: Any) -> Any:
    """Converts durations of any type, or their texts, to days. pandas would read plain numbers as nanoseconds."""
    import pandas as pd

    texts = ["" if is_gap(text) else text for text in _texts(cells.infer_objects())]
    if others := [repr(text[:30]) for text in dict.fromkeys(texts) if not _DURATION.fullmatch(text)]:
        raise DatasetCorrupt(
            f"column {cells.name!r} of {table.name} holds {abridged(others, 3)}, expected durations such as "
            "'0 days 06:00:00'; convert it with pandas.to_timedelta and its unit"
        )
    return pd.to_timedelta(texts).to_numpy() / np.timedelta64(1, "D")


def _require_scale(table: Table, reader: NumberReader, conventions: Conventions, limits: Sequence[float]) -> None:
    """Refuses a column whose typical number is far from all numbers of the private rows."""
    try:
        numbers = reader.numbers(conventions)
    except DatasetCorrupt:  # Ambiguous separators leave the scale open.
        return
    low, high = limits
    if numbers and (sizes := sizes_of(numbers.values)).size and not low <= np.median(sizes) <= high:
        raise DatasetCorrupt(
            f"column {reader.column.name!r} of {table.name} has numbers of about {np.median(sizes):.3g}, expected the "
            f"scale of the private rows, between {low:g} and {high:g}; check its unit, and the names of the columns"
        )


def _holds_amounts(column: Column, declared: Container[str]) -> bool:
    """Returns whether the categories of a column are integers that became categories only because they are few."""
    are_codes = column.name in declared or column.source_dtype == "category" or names_codes(column.name)
    return column.decimals == 0 and len(column.words) <= FEW_INTEGERS and not are_codes


def _with_stand_ins(texts: Sequence[str], column: Column, words: Sequence[str]) -> list[str]:
    """Replaces new categories by their `stand_in`. Among numbers, other texts and units are left to be reported."""
    replaced = {}
    for text in set(texts) - {"", *column.words}:
        if column.decimals is None:
            replaced[text] = stand_in(text, words, column)
        elif (number := number_in(text)) and number.unit in ("", column.unit):
            replaced[text] = stand_in(str(number.value), words, column)
    return [replaced.get(text, text) for text in texts]


def _codes(table: Table, column: Column, texts: Sequence[str], *, is_label: bool) -> NDArray[Any]:
    """Returns the category of each cell, or NaN if it has none."""
    numbering = by_position(column.words)
    for text in set(texts) - numbering.keys():
        if column.decimals is not None and (number := number_in(text)):  # 2.0 and 2 kg are the category 2.
            numbering[text] = numbering.get(word_of(number.value), -1)
    if unknown := [text for text in texts if numbering.get(text, -1) < 0 and not is_gap(text)]:
        found = abridged(sorted(set(unknown)), 6)
        problem = f"{table.name} has {column.name} {found}, expected one of {abridged(column.words, 12)}"
        if is_label or not _are_rare(unknown, texts):
            raise DatasetCorrupt(f"{problem}; spell them alike, empty these cells, or list all classes in data.classes")
        _LOG.warning(f"{problem}; these cells are read as missing values")
    codes = np.array([numbering.get(text, -1) for text in texts])
    return np.where(codes < 0, np.nan, codes)


def _are_rare(unknown: Sequence[str], texts: Sequence[str]) -> bool:
    return len(unknown) <= _RARE * sum(map(bool, texts))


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
        conventions = replace(conventions, decimal=usual_decimal)
        numbers = reader.numbers(conventions, asked=True)
        _LOG.warning(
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
    _report_unreadable(where, column, reader, conventions, numbers)
    if not numbers.present.size:
        return numbers.values
    unit = numbers.unit or table.units.get(reader.column.name)
    if unit and unit != column.unit and (column.unit or numbers.unit):
        raise DatasetCorrupt(f"{where} is in {unit}, expected {column.unit or 'no unit'}; convert it")
    are_durations = reader.column.dtype.kind == "m" and reader.detailed_kinds
    if (are_durations or numbers.date) and not column.date:
        raise DatasetCorrupt(f"{where} holds dates or durations, expected numbers in the unit of the private rows")
    if is_in_utc(numbers.date) and zone_of(column):
        return local_days(numbers.values, zone_of(column))
    return numbers.values


def _report_unreadable(
    where: str, column: Column, reader: NumberReader, conventions: Conventions, numbers: Numbers
) -> None:
    """Names the cells that are neither numbers nor marks of missing values, and refuses too many of them."""
    texts = _texts(reader.column[np.isnan(numbers.values)])
    if unreadable := [text for text in texts if not is_gap(text) and text not in column.gap_texts]:
        found = abridged([repr(text[:30]) for text in sorted(set(unreadable))], 6)
        if not _are_rare(unreadable, _texts(reader.column)) and reader.numbers(conventions) is None:
            raise DatasetCorrupt(f"{where} holds texts, expected {column.date or 'numbers'}; correct {found}")
        _LOG.warning(f"{where} has the unreadable cells {found}, which are read as missing values")


def _scaled(table: Table, column: Column, numbers: NDArray[np.float64]) -> NDArray[Any]:
    """Converts numbers to the values of a column's variable."""
    numbers = np.where(numbers == column.placeholder, np.nan, numbers)
    values = numbers if column.most is None else np.clip(numbers, column.least, column.most)
    if column.kind in ("binary", "count"):
        values = np.clip(values.round(), 0, 1 if column.kind == "binary" else None)
    with np.errstate(divide="ignore", invalid="ignore"):
        values = on_scale(column, values)
    if (invalid := numbers[~np.isfinite(values) & ~np.isnan(numbers)]).size:
        raise DatasetCorrupt(
            f"{table.name} has {column.name} {invalid[0]:g}, which does not fit the column's kind; correct or empty "
            "the cell, or train with the kind real"
        )
    return np.asarray(values)


def _spelled_like(words: Sequence[str], reader: NumberReader) -> list[str]:
    """Returns the cells as texts. As with a schema, `TRUE` is the category `True`, and so is 1 among Booleans."""
    exact = set(words)  # The categories of arrays are not cleaned.
    folded = {key_of(word): word for word in words}
    if folded.keys() <= {"false", "true"}:
        folded |= {number: folded[truth] for number, truth in _TRUTHS.items() if truth in folded}
    cells = zip(reader.column, _texts(reader.column), strict=True)
    texts = [cell if isinstance(cell, str) and cell in exact else text for cell, text in cells]
    return [text if text in exact else folded.get(key_of(text), text) for text in texts]


def _texts(cells: Any) -> list[str]:
    return [clean(word_of(cell)) if filled else "" for cell, filled in zip(cells, cells.notna(), strict=True)]
