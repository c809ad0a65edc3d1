"""Gives generated rows the data types that `typed_tables` recorded, in a file or in a pandas frame.

A frame has the types of a generated Parquet file, refined by `Column.source_dtype`. The columns of a CSV file get the
types with which pandas reads it, so its dates remain strings. Categories are sorted and unordered, and the bins of
`pandas.cut` are strings.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from functools import cache
from typing import Any

import numpy as np

from ....metadata.columns import Column
from ....named.codecs import holds_booleans
from .columns import word_of

_EXCEL_LIMIT = 10**15


def typed_frame(frame: Any, columns: Sequence[Column], suffix: str) -> Any:
    """Converts generated rows to the original table's data types, as far as the output format supports these types.

    Arguments:
        frame: the result of `table_of`.
        columns: the columns of the original table.
        suffix: the suffix of the file to be written, such as `.parquet`.
    """
    typed = frame.copy(deep=False)
    for column in columns:
        if column.variable is not None and column.name in frame:
            typed[column.name] = typed_cells(frame[column.name], column, suffix)
    return typed


def typed_cells(cells: Any, column: Column, suffix: str) -> Any:
    """Converts one column; see `typed_frame`."""
    kind, _, detail = column.dtype.removesuffix("]").partition("[")
    if suffix in (".csv", ".tsv"):
        return _converted(cells, column, lambda _: column.constant) if column.constant else cells
    # A Parquet column has a single type, and Excel would round long codes.
    limit = _EXCEL_LIMIT if suffix == ".xlsx" else 2**63
    long = column.decimals == 0 and any(abs(float(word)) >= limit for word in column.words)
    if kind == "text" or long or (suffix == ".parquet" and column.gap_texts):
        return _converted(cells, column, word_of).astype("string" if suffix == ".parquet" else object)
    if kind == "boolean":
        truths = _converted(cells, column, lambda word: word == "True")
        return truths.astype("boolean" if column.gap_variable or truths.isna().any() else bool)
    if kind == "integer":
        numbers = _converted(cells, column, int)
        return numbers if column.gap_texts else numbers.astype("Int64")
    if suffix == ".jsonl" or not kind:
        return cells
    if kind == "float32":
        return cells.astype("Float32").astype(np.float32) if suffix == ".parquet" else cells
    if kind == "duration":
        microseconds = (cells.to_numpy(np.float64, na_value=np.nan) * 86_400e6).round()
        return type(cells)(microseconds.astype("m8[us]"), cells.index).dt.round(detail)
    return _dates(cells, column, kind, detail, excel=suffix == ".xlsx")


def source_frame(frame: Any, columns: Sequence[Column]) -> Any:
    """Converts the result of `table_of`. A column of a reviewed schema gets its type from the schema alone."""
    typed = {}
    for column in columns:
        if column.variable is not None and column.name in frame:
            cells = source_cells(frame[column.name], replace(column, source_dtype="") if column.public else column)
            is_category = cells.dtype == "category"  # It also has the categories that these rows lack.
            typed[column.name] = cells.astype(categories_of(column).dtype) if is_category else cells
    return frame.assign(**typed)


def categories_of(column: Column) -> Any:
    """Returns a pandas series of a column's categories, as strings, numbers or Booleans."""
    return source_cells(column.cells(range(len(column.words))), replace(column, gap_variable=None, gap_texts=()))


def source_cells(cells: Any, column: Column) -> Any:
    """Converts the result of `Column.cells` to a pandas series."""
    import pandas as pd

    if holds_booleans(column):
        column = replace(column, dtype="boolean")
    cells = typed_cells(pd.Series(cells), column, ".parquet")
    if cells.dtype == "string":  # The usual type of texts depends on the version of pandas.
        cells = cells.astype(pd.Series([""]).dtype)
    if column.words and column.source_dtype in ("category", "object", "string"):
        return cells.astype(column.source_dtype)
    return with_number_type(cells, column) if cells.dtype.kind in "biuf" else cells


def with_number_type(cells: Any, column: Column) -> Any:
    """Converts numbers to the data type of their source, if that is a type of numbers that can hold them."""
    import pandas as pd

    if not column.source_dtype.lower().startswith(("bool", "float", "int", "uint")):
        return cells
    dtype = pd.api.types.pandas_dtype(column.source_dtype)
    if dtype.kind != "f" and (cells.dropna() % 1).any():  # Another player's file has fractions in this column.
        return cells
    if dtype.kind in "iu":
        limits = np.iinfo(getattr(dtype, "numpy_dtype", dtype))  # Generated numbers may exceed those of the source.
        cells = cells.clip(limits.min, limits.max) if limits.bits < 64 else cells
    holds_missing = dtype.kind == "f" or not isinstance(dtype, np.dtype)
    return cells.astype(dtype) if holds_missing or not cells.isna().any() else cells


def _dates(cells: Any, column: Column, kind: str, zone: str, *, excel: bool) -> Any:
    form = str(column.date)

    def parsed(text: str) -> Any:
        stamp = datetime.strptime(text, form)
        whole_day = kind == "date" or (excel and not zone and "%H" not in form)
        return stamp.time() if kind == "time" else stamp.date() if whole_day else stamp

    stamps = _converted(cells, column, parsed)
    if kind != "datetime" or column.gap_texts or (excel and not zone):
        return stamps
    stamps = stamps.astype("datetime64[us]")
    # When clocks change, a time that occurs twice is the later one, and a time that is skipped moves forward.
    return stamps.dt.tz_localize(zone or None, ambiguous=np.zeros(len(stamps), bool), nonexistent="shift_forward")


def _converted(cells: Any, column: Column, convert: Any) -> Any:
    """Applies a function to the cells that hold a value.

    Empty cells and missing-value texts such as `<5` are left unchanged.
    """
    once = cache(convert)
    values = [
        None if empty else cell if cell in column.gap_texts else once(cell)
        for cell, empty in zip(cells.tolist(), cells.isna().tolist(), strict=True)
    ]
    return type(cells)(values, cells.index, dtype=object)
