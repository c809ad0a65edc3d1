"""Reads tables from workbooks, Parquet files and the files of statistical packages."""

import io
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...errors import DatasetCorrupt, DatasetOptionError
from ...preprocessing.columns.columns import Table, key_of
from ...preprocessing.columns.identifiers import is_saved_index
from .array_columns import split_array_columns
from .column_names import distinct
from .hugging_face import with_missing_labels
from .layout import SAMPLE_ROWS, find_layout, finished_table, with_empty_rows
from .statistical_files import read_statistical
from .table_file import TableFile
from .value_labels import with_amounts


def read_workbook(file: TableFile) -> Table:
    """Reads one sheet of a workbook, by default the one with the most cells."""
    import pandas as pd

    sheets = pd.read_excel(
        io.BytesIO(file.data), sheet_name=None, header=None, dtype=object, na_filter=False, engine="calamine"
    )
    filled = {name: cells for name, sheet in sheets.items() if (cells := int(_is_filled(sheet).sum()))}
    if file.sheet is not None and file.sheet not in filled:
        raise DatasetOptionError(f"{file.name} has no sheet {file.sheet!r} with cells; it has {', '.join(filled)}")
    if not filled:
        raise DatasetCorrupt(f"{file.name} holds no cell")
    usual = file.usual_sheet if file.usual_sheet in filled else None
    name = file.sheet or usual or max(filled, key=filled.__getitem__)
    note = f"{file.name} has several sheets ({', '.join(filled)}), and {name} was read; the option sheet names another"
    head = sheets[name].head(SAMPLE_ROWS).to_numpy(object, copy=True)
    head[head == ""] = None
    layout = find_layout(file, [(k + 1, row) for k, row in enumerate(head.tolist())])
    grid = sheets[name].where(sheets[name] != "", None)
    begin = layout.rows[0][0] - 1 if layout.rows else len(grid)
    rows = grid.iloc[begin:].dropna(how="all")
    lines = rows.index.to_numpy(np.int64) + 1
    frame = rows.reset_index(drop=True).infer_objects()
    if file.keeps_empty_rows:
        frame, lines = with_empty_rows(frame, lines, layout, range(len(grid)))
    notes = [note] if len(filled) > 1 and file.sheet is None else []
    return replace(finished_table(file, frame, lines, layout, notes), sheet=name)


def _is_filled(sheet: Any) -> NDArray[np.bool_]:
    """Returns a mask of the cells that have a value. Pandas would take seconds for thousands of columns."""
    import pandas as pd

    cells = sheet.to_numpy(object)
    return np.asarray(pd.notna(cells) & (cells != ""))


def read_parquet(file: TableFile) -> Table:
    """Reads a Parquet file."""
    import pyarrow.parquet as pq

    parquet = pq.ParquetFile(io.BytesIO(file.data))
    file.require_width(len(parquet.schema_arrow))
    return table_of_arrow(file, parquet.read())


def table_of_arrow(file: TableFile, stored: Any) -> Table:
    """Returns the cells of an Arrow table."""
    import pyarrow as pa

    table, arrays = split_array_columns(stored)
    if file.is_data_set:
        table = with_missing_labels(table)
    columns = [column.cast(pa.float64()) if pa.types.is_decimal(column.type) else column for column in table.columns]
    names = distinct(table.column_names)
    frame = pa.table(columns, [str(k) for k in range(len(names))]).to_pandas(date_as_object=False)
    frame = frame.set_axis(names, axis=1)
    dtypes = _pandas_dtypes(table, frame)
    if not file.detailed_kinds:
        return Table(file.name, frame, source_dtypes=dtypes, arrays=arrays)
    types = {}
    for name, column in zip(names, table.columns, strict=True):
        whole = pa.types.is_integer(column.type) or (pa.types.is_decimal(column.type) and column.type.scale == 0)
        if whole and frame[name].dtype.kind == "f":  # Missing values have turned the numbers into floats
            types[name] = "integer"
            if (frame[name].abs() >= 2**53).any():
                frame[name] = np.array([None if cell is None else int(cell) for cell in column.to_pylist()], object)
        elif pa.types.is_date(column.type):
            types[name] = "date"
    index = (table.schema.pandas_metadata or {}).get("index_columns", ())
    saved_index = frozenset(name for name in names if name in index)
    return Table(file.name, frame, types=types, index=saved_index, source_dtypes=dtypes, arrays=arrays)


def _pandas_dtypes(table: Any, frame: Any) -> dict[str, str]:
    """Returns the data types that the columns had in the frame that was saved, or else those that they have now."""
    saved = {}
    for column in (table.schema.pandas_metadata or {}).get("columns", ()):
        is_category = column.get("pandas_type") == "categorical"
        saved[column.get("name")] = "category" if is_category else column.get("numpy_type")
    return {name: str(saved.get(name) or dtype.name) for name, dtype in frame.dtypes.items()}


def read_labelled(file: TableFile) -> Table:
    """Reads a file of Stata, SAS or SPSS, with its value labels."""
    raw, frame, notes = read_statistical(file)
    declared = {key_of(name): one.column for name, one in file.schema.columns.items()} if file.schema else {}
    for name in frame.columns if file.is_data_set else ():
        if raw[name].dtype.kind in "iuf" and frame[name].dtype.kind == "O":
            frame[name], note = with_amounts(raw[name], frame[name], declared.get(key_of(name)))
            notes += (note,) if note else ()
    # `DataFrame.to_stata` writes the index as a first column of this name.
    index = [
        name
        for name in frame.columns[:1]
        if name == "index" and frame[name].is_unique and is_saved_index("", frame[name])
    ]
    return Table(file.name, frame, notes=notes, index=frozenset(index))
