"""Records the data types of a table's columns when it is read, and restores them when generated rows are written.

Models see only categories and numbers. `Column.dtype` records the type that a column had in a typed file or a pandas
frame. The type is `boolean`, `integer`, `float32`, `text`, `date`, `time`, `datetime`, `datetime[ZONE]` or
`duration[RESOLUTION]`.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from functools import cache
from typing import Any

import numpy as np

from ....metadata.columns import Column, has_plain_numbers
from .columns import Table, word_of
from .identifiers import MOST_CATEGORIES

_INFERRED = {
    **{name: name for name in ("boolean", "integer", "date", "time", "datetime")},
    "timedelta64": "duration",
    "datetime64": "datetime",
}
"""Maps the results of `pandas.api.types.infer_dtype` to the type names that `Column.dtype` uses."""

_EXCEL_LIMIT = 10**15


def with_types(table: Table, *, from_file: bool) -> Table:
    """Returns the table with the data type of each column recorded in `Table.types`.

    Float32 values and very large integers are converted so that a later conversion to float64 does not change their
    digits. Repeated numbers in a column of the pandas type `category` are marked as codes.

    Arguments:
        table: the table, whose cells still have the data types of their source. Existing entries of its `types` are
            kept.
        from_file: whether the table comes from a typed file. The strings of such a file are kept as text even if they
            look like numbers.
    """
    declared = [name for name, dtype in table.source_dtypes.items() if dtype == "category"]
    table = replace(table, codes=table.codes | {name for name in declared if _are_repeated(table.frame[name])})
    frame, types = table.frame.copy(deep=False), {}
    for name, cells in table.frame.items():
        types[name] = _type_of(cells, from_file=from_file)
        if types[name] == "float32":  # the shortest decimal form of a float32 is the number that was entered
            distinct, rows = np.unique(cells.to_numpy(np.float32, na_value=np.nan), return_inverse=True)
            frame[name] = distinct.astype(str).astype(np.float64)[rows]
        elif cells.dtype.kind in "iu" and ((cells >= 2**53) | (cells <= -(2**53))).any():
            frame[name] = cells.astype(object)
    return replace(table, frame=frame, types={**types, **table.types})


def _are_repeated(cells: Any) -> bool:
    """Returns whether values are few enough for categories. Others would be omitted as identifiers."""
    return bool(cells.dtype.kind not in "mM" and cells.nunique() <= min(cells.count() / 2, MOST_CATEGORIES))


def _type_of(cells: Any, *, from_file: bool) -> str:
    import pandas as pd
    import pyarrow as pa

    if isinstance(cells.dtype, pd.DatetimeTZDtype):
        return f"datetime[{pa.timestamp('us', cells.dtype.tz).tz}]"
    if str(cells.dtype).lower() == "float32":
        return "float32"
    if cells.dtype.kind == "O":
        values = [cell for cell in cells.dropna().tolist() if not isinstance(cell, str)]
        if not values:
            return "text" if from_file else ""
        if any(getattr(cell, "tzinfo", None) for cell in values):
            return "datetime[UTC]" if isinstance(values[0], datetime) else ""
        cells = values
    return _INFERRED.get(pd.api.types.infer_dtype(cells), "")


def typed_column(column: Column, cells: Any, dtype: str) -> Column:
    """Returns the column's metadata with the original data type of its cells recorded in `Column.dtype`.

    The metadata is unchanged if that data type cannot represent the values that are generated for the column.
    """
    numeric = column.decimals is not None and has_plain_numbers(column)
    fits = {
        "boolean": bool(column.words) and set(column.words) <= {"False", "True"},
        "integer": column.date is not None,
        "float32": numeric,
        "text": numeric and bool(column.words),
        "duration": numeric and cells.dtype.kind == "m",
        **dict.fromkeys(("date", "time", "datetime"), column.date is not None),
    }
    if not fits.get(dtype.partition("[")[0]):
        return column
    if dtype == "duration":
        present = cells.dropna()
        unit = next((u for u in ("D", "h", "min", "s", "ms") if (present.dt.round(u) == present).all()), "us")
        dtype = f"duration[{unit}]"
    return replace(column, dtype=dtype)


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
