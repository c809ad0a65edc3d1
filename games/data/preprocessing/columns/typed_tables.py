"""Converts typed tables, such as Arrow tables and pandas frames, to cells, and records the types of their columns.

Models see only categories and numbers. `Column.dtype` records the type that a column had, and `stored_types` restores
it. The type is `boolean`, `integer`, `float32`, `text`, `date`, `time`, `datetime`, `datetime[ZONE]` or
`duration[RESOLUTION]`.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import IO, Any

import numpy as np
from numpy.typing import NDArray

from ....metadata.columns import Column, has_plain_numbers
from ...free_texts import dialogue_text
from ...hugging_face import with_missing_labels
from .columns import Table, are_codes, distinct
from .identifiers import MOST_CATEGORIES

_SHAPE = b"nashgossip.shape"
"""The key in the metadata of a column that holds the flat rows of an array. Its value is the shape of a row."""

_INFERRED = {
    **{name: name for name in ("boolean", "integer", "date", "time", "datetime")},
    "timedelta64": "duration",
    "datetime64": "datetime",
}
"""Maps the results of `pandas.api.types.infer_dtype` to the type names that `Column.dtype` uses."""


def arrow_table(stream: IO[bytes], suffix: str) -> Any:
    """Parses an Arrow stream if the suffix is `.arrow`, and otherwise a Parquet file."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    return pa.ipc.open_stream(stream).read_all() if suffix == ".arrow" else pq.ParquetFile(stream).read()


def table_of_arrow(name: str, stored: Any, *, detailed_kinds: bool) -> Table:
    """Returns the cells of an Arrow table. They are the same after the table has been saved as a Parquet file."""
    import pyarrow as pa

    stored = with_missing_labels(stored)
    saved = stored.schema.pandas_metadata or {}
    saved_dtypes = {
        column.get("name"): "category" if column.get("pandas_type") == "categorical" else column.get("numpy_type")
        for column in saved.get("columns", ())
    }
    columns, arrays, types = {}, {}, {}
    for title, field, column in zip(distinct(stored.column_names), stored.schema, stored.columns, strict=True):
        if shape := (field.metadata or {}).get(_SHAPE):
            arrays[title] = np.asarray(column.combine_chunks().flatten()).reshape(len(stored), *json.loads(shape))
            continue
        if pa.types.is_dictionary(column.type) and "string" not in str(column.type.value_type):
            column = column.cast(column.type.value_type)  # Parquet keeps only dictionaries of strings.
        is_decimal = pa.types.is_decimal(column.type)
        if pa.types.is_integer(column.type) or (is_decimal and column.type.scale == 0):
            types[title] = "integer"
        elif pa.types.is_date(column.type):
            types[title] = "date"
        columns[title] = column
    plain = {title: one.cast(pa.float64()) if pa.types.is_decimal(one.type) else one for title, one in columns.items()}
    frame = pa.table(plain).to_pandas(date_as_object=False)
    dtypes = {title: str(saved_dtypes.get(title) or dtype.name) for title, dtype in frame.dtypes.items()}
    table = Table(name, frame, source_dtypes=dtypes, arrays=arrays)
    if detailed_kinds:
        for title in types:
            if frame[title].dtype.kind == "f" and (frame[title].abs() >= 2**53).any():  # Floats would round the codes.
                frame[title] = np.array([cell and int(cell) for cell in columns[title].to_pylist()], object)
        index = frozenset(title for title in columns if title in saved.get("index_columns", ()))
        table = replace(table, types=types, index=index)
    return of_typed_file(table, detailed_kinds=detailed_kinds)


def with_array_columns(table: Any, arrays: Mapping[str, NDArray[Any]]) -> Any:
    """Returns an Arrow table with a further column for each array, `[n, *shape]`. They become `Table.arrays`."""
    import pyarrow as pa

    for name, array in arrays.items():
        column = pa.FixedSizeListArray.from_arrays(array.reshape(-1), array[0].size)
        table = table.append_column(pa.field(name, column.type, metadata={_SHAPE: json.dumps(array.shape[1:])}), column)
    return table


def of_typed_file(table: Table, *, detailed_kinds: bool) -> Table:
    """Joins the messages of dialogues to texts, and marks repeated strings such as `1.10` and `1.2` as codes."""
    frame = table.frame.copy(deep=False)
    codes = set()
    for name, cells in table.frame.items():
        if has_lists(cells):
            frame[name] = cells.map(dialogue_text)
        elif cells.dtype in (object, "str"):
            texts = list(map(str, cells.dropna().unique()))
            are_numbers = all(re.fullmatch(r"-?\d+(\.\d+)?", text) for text in texts)
            if are_numbers and len(texts) <= cells.count() / 2 and are_codes(texts):
                codes.add(name)
    table = replace(table, frame=frame, codes=frozenset(codes))
    return with_types(table, from_file=True) if detailed_kinds else table


def has_lists(cells: Any) -> bool:
    """Returns whether a pandas series holds lists or objects."""
    return cells.dtype == object and any(isinstance(cell, list | dict | np.ndarray) for cell in cells)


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
    frame = table.frame.copy(deep=False)
    codes = set(table.codes)
    types = {}
    for name, cells in table.frame.items():
        if table.source_dtypes.get(name) == "category" and _are_repeated(cells):
            codes.add(name)
        types[name] = _type_of(cells, from_file=from_file)
        if types[name] == "float32":  # the shortest decimal form of a float32 is the number that was entered
            distinct, rows = np.unique(cells.to_numpy(np.float32, na_value=np.nan), return_inverse=True)
            frame[name] = distinct.astype(str).astype(np.float64)[rows]
        elif cells.dtype.kind in "iu" and ((cells >= 2**53) | (cells <= -(2**53))).any():
            frame[name] = cells.astype(object)
    return replace(table, frame=frame, codes=frozenset(codes), types={**types, **table.types})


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
        "boolean": column.words and set(column.words) <= {"False", "True"},
        "float32": numeric,
        "text": numeric and column.words,
        "duration": numeric and cells.dtype.kind == "m",
    }
    if not fits.get(dtype, column.date):  # All other types are those of dates.
        return column
    if dtype == "duration":
        present = cells.dropna()
        unit = next((u for u in ("D", "h", "min", "s", "ms") if (present.dt.round(u) == present).all()), "us")
        dtype = f"duration[{unit}]"
    return replace(column, dtype=dtype)
