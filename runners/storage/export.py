"""Export of tables to CSV, TSV, Excel, Parquet and JSON Lines."""

import itertools
import re
from collections.abc import Callable, Iterable
from contextlib import closing
from functools import cache
from typing import IO, Any

import numpy as np

from ...topology._support.characters import NOT_IN_XML
from .atomic import whole_file
from .paths import RunPath

TABLE_SUFFIXES = (".csv", ".tsv", ".parquet", ".xlsx", ".jsonl")

_EXCEL_ROWS, _EXCEL_COLUMNS, _EXCEL_CELL = 1_048_576, 16_384, 32_767
"""Excel's limits: the rows of a sheet (including the header), its columns, and the UTF-16 code units of a cell."""

# pages/report_table.js applies the same two patterns to the tables that a page saves.
_FORMULA = re.compile(r'[=+\-@\t\r].*[\w"]', re.DOTALL)
"""Matches text that a spreadsheet may execute as a formula. A sign alone, such as a test result `+`, is harmless."""

_NUMBER = re.compile(r"[+-]?[.,\s]*\d[\d.,\s]*+([eE][+-]?\d+)?[^\d()|!=+@*&:^<>-]*")
"""Matches a number with an optional unit."""

_NOT_IN_EXCEL = re.compile(rf"{NOT_IN_XML.pattern}|\r|_(?=x[0-9A-Fa-f]{{4}}(?:[_\r]|{NOT_IN_XML.pattern}))")
"""Matches the characters that XML forbids, the carriage return, and a `_` that would begin an escape `_xHHHH_`."""


class TableLimitError(ValueError):
    """A table exceeds a limit of the file format.

    Unlike `OSError`, this is not a failure of the file system.
    """


def write_table(path: RunPath, frames: Iterable[Any], *, like: Any = None, sheet: str = "table") -> None:
    """Writes pandas frames as one table, atomically, with only one frame in memory at a time.

    A spreadsheet never executes its text as a formula. In CSV and TSV files, such text gets a leading apostrophe.

    Arguments:
        path: the file, which must end in one of `TABLE_SUFFIXES`. Its folder must exist.
        frames: one or more frames with the same columns. The rows of the frames are concatenated.
        like: a frame with the column types of the whole table. With None, the types of the first frame are used.
        sheet: name of the worksheet in a workbook.

    Raises:
        TableLimitError: the format cannot hold the table. `require_fit` checks this in advance.
    """
    frames = iter(frames)
    if like is None:
        like = next(frames)
        frames = itertools.chain([like], frames)
    with whole_file(path) as file:
        match path.suffix.lower():
            case ".parquet":
                _write_parquet(file, frames, like)
            case ".xlsx":
                _write_workbook(file, frames, like, sheet)
            case ".jsonl":
                for frame in frames:
                    text = frame.to_json(orient="records", lines=True, force_ascii=False, double_precision=15)
                    file.write(text.encode())
            case suffix:
                _write_delimited(file, frames, "\t" if suffix == ".tsv" else ",")


def require_fit(path: RunPath, rows: int, columns: int) -> None:
    """Raises `TableLimitError` unless the format of `path` can hold so many rows below the header, and columns."""
    if path.suffix.lower() == ".xlsx":
        _require_size(rows, columns)


def map_texts(frame: Any, convert: Callable[[str], str]) -> Any:
    """Returns a copy of a frame with all text converted, in cells and in column names."""
    once = cache(convert)  # most columns repeat a few categories

    def converted(cell: Any) -> Any:
        return once(cell) if isinstance(cell, str) else cell

    result = frame.copy().rename(columns=converted)
    for k, dtype in enumerate(frame.dtypes):
        if dtype.kind in "OU":  # `Series.map` would turn the integers of a column with gaps into floats.
            result.isetitem(k, np.frompyfunc(converted, 1, 1)(frame.iloc[:, k].to_numpy(object)))
    return result


def _write_delimited(file: IO[bytes], frames: Iterable[Any], separator: str) -> None:
    for k, frame in enumerate(frames):
        # The csv module quotes a lone carriage return only if the line terminator contains one.
        text = map_texts(frame, _no_formula).to_csv(sep=separator, index=False, header=k == 0, lineterminator="\r\n")
        parts = text.split('"')
        parts[::2] = [unquoted.replace("\r\n", "\n") for unquoted in parts[::2]]
        file.write('"'.join(parts).encode())


def _no_formula(text: str) -> str:
    return f"'{text}" if _FORMULA.match(text) and not _NUMBER.fullmatch(text) else text


def _write_parquet(file: IO[bytes], frames: Iterable[Any], like: Any) -> None:
    import pyarrow as pa
    import pyarrow.parquet as pq

    schema = pa.Schema.from_pandas(like, preserve_index=False)
    with pq.ParquetWriter(file, schema) as writer:
        for frame in frames:
            writer.write_table(pa.Table.from_pandas(frame, schema, preserve_index=False, nthreads=1))


def _write_workbook(file: IO[bytes], frames: Iterable[Any], like: Any, name: str) -> None:
    import pandas as pd
    from openpyxl import Workbook
    from openpyxl.cell import WriteOnlyCell

    def cell_of(value: Any) -> Any:
        if getattr(value, "tzinfo", None) is not None:  # Excel has no time zones.
            value = value.isoformat()
        if not isinstance(value, str):
            return None if pd.isna(value) else value
        text = _NOT_IN_EXCEL.sub(lambda match: f"_x{ord(match[0]):04X}_", value)
        _require_at_most(len(text.encode("utf-16-le")) // 2, _EXCEL_CELL, "characters in a cell")
        cell = WriteOnlyCell(sheet, text)
        cell.data_type = "s"  # even if it begins with `=`
        return cell

    book = Workbook(write_only=True)
    rows = 0
    with closing(book.create_sheet(name)) as sheet:
        sheet.append(list(map(cell_of, like)))
        for frame in frames:
            rows += len(frame)
            _require_size(rows, frame.shape[1])
            for row in frame.astype(object).itertuples(index=False, name=None):
                sheet.append(list(map(cell_of, row)))
    book.save(file)


def _require_size(rows: int, columns: int) -> None:
    _require_at_most(rows, _EXCEL_ROWS - 1, "rows below the header")
    _require_at_most(columns, _EXCEL_COLUMNS, "columns")


def _require_at_most(count: int, most: int, what: str) -> None:
    if count > most:
        raise TableLimitError(
            f"the table has {count:,} {what}, but Excel holds at most {most:,}; write .csv or .parquet instead"
        )
