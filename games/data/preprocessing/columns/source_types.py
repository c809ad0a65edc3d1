"""Gives generated cells the pandas data types of the user's table.

These are the types of a generated Parquet file, refined by `Column.source_dtype`. The columns of a CSV file get the
types with which pandas reads it, so its dates remain strings. Categories are sorted and unordered, and the bins of
`pandas.cut` are strings.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from ....metadata.columns import Column
from ....named.codecs import holds_booleans
from .stored_types import typed_cells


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
