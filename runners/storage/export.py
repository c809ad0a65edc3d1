"""Export of tables to CSV, TSV, Excel, Parquet, JSON Lines and LaTeX."""

import io
import itertools
import logging
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cache, partial
from pathlib import Path
from typing import IO, Any, final

from ...topology._support.characters import NOT_IN_XML, NOT_PRINTED, escaped
from .atomic import whole_file, write_whole
from .latex import typeset
from .paths import RunPath

_EXCEL_ROWS, _EXCEL_COLUMNS, _EXCEL_CELL = 1_048_576, 16_384, 32_767
"""Excel's limits: the rows of a sheet (including the header), its columns, and the UTF-16 code units of a cell."""

_ROW_GROUP = 1 << 23
"""The size of a Parquet row group, in bytes.

The writer keeps metadata for each group in memory, so many small groups would exhaust the memory.
"""


class TableLimitError(ValueError):
    """A table exceeds a limit of the file format.

    Unlike `OSError`, this is not a failure of the file system.
    """


def write_table(path: RunPath, frames: Iterable[Any], *, like: Any = None, sheet: str = "table") -> None:
    """Writes pandas frames as one table, atomically, in the format given by the suffix of `path`.

    For a local file only one frame is in memory at a time. Text is escaped so that a spreadsheet never executes it as a
    formula. If text had to be escaped, a warning is logged.

    Arguments:
        path: the file, which must end in one of `TABLE_SUFFIXES`. Its folder must exist.
        frames: one or more frames with the same columns. The rows of the frames are concatenated.
        like: a frame with the column types of the whole table. With None, the types of the first frame are used.
        sheet: name of the worksheet in a workbook.

    Raises:
        TableLimitError: the format cannot hold the table. `require_fit` checks this in advance.
    """
    rest = iter(frames)
    first = next(rest)
    target = _Target(path, first if like is None else like, sheet)
    with _opened(path) as file:
        _WRITERS[path.suffix.lower()](file, itertools.chain([first], rest), target)
    target.log_changes()


def write_latex(path: RunPath, frame: Any, note: str = "") -> None:
    """Writes a pandas frame atomically as a booktabs `tabular`, with `note` as a comment in the first line.

    The text of the frame is escaped, so that it cannot run a command.
    """
    target = _Target(path, frame)
    visible = partial(target.change, partial(escaped, characters=_NOT_IN_LATEX), "control characters became escapes")
    text = _map_texts(frame, visible).to_latex(index=False, escape=True, float_format="%.4g", na_rep="–")
    write_whole(path, typeset(text, note).encode())
    target.log_changes()


def require_fit(path: RunPath, rows: int, columns: int, texts: Iterable[str] = ()) -> None:
    """Checks that the format of `path` can hold a table. Only Excel has limits.

    Arguments:
        rows: the number of rows, excluding the header.
        texts: the cells and column names that are known in advance.

    Raises:
        TableLimitError: the table exceeds a limit of the format.
    """
    if path.suffix.lower() == ".xlsx":
        _require_at_most(path, rows, _EXCEL_ROWS - 1, "rows below the header")
        _require_at_most(path, columns, _EXCEL_COLUMNS, "columns")
        for text in texts:
            _require_short(path, _excel_text(text))


@final
class _Target:
    """The destination of a table export, with a record of the changes that were made to the table's text."""

    def __init__(self, path: RunPath, like: Any, sheet: str = "") -> None:
        self.path, self.like, self.sheet = path, like, sheet
        self._examples: dict[str, str] = {}

    def change(self, convert: Callable[[str], str], note: str, text: str) -> str:
        """Returns `convert(text)`, and records whether the conversion changed the text.

        `note` is the warning that describes the change. The first text that changes is kept as an example for it.
        """
        converted = convert(text)
        if converted != text:
            self._examples.setdefault(note, text[:40])
        return converted

    def log_changes(self) -> None:
        for note, example in self._examples.items():
            logging.getLogger(__name__).warning("%s: %s, as in %r", self.path.name, note, example)


@contextmanager
def _opened(path: RunPath) -> Iterator[IO[bytes]]:
    if isinstance(path, Path):
        with whole_file(path) as file:
            yield file
    else:
        buffer = io.BytesIO()
        yield buffer
        write_whole(path, buffer.getvalue())


def _map_texts(frame: Any, convert: Callable[[str], str]) -> Any:
    """Returns a copy of the frame with all text converted, in cells and in column names."""

    once = cache(convert)  # most columns repeat a few categories

    def converted(cell: Any) -> Any:
        return once(cell) if isinstance(cell, str) else cell

    result = frame.copy().rename(columns=converted)
    for k, dtype in enumerate(frame.dtypes):
        if dtype.kind in "OU":
            cells = frame.iloc[:, k].to_numpy(object, copy=True)
            for row, cell in enumerate(cells):
                cells[row] = converted(cell)
            result.isetitem(k, cells)
    return result


# --- CSV and TSV ------------------------------------------------------------------------------------------------------

# pages/report_table.js applies the same two patterns to the tables that a page saves.
_FORMULA = re.compile(r'[=+\-@\t\r].*[\w"]', re.DOTALL)
"""Matches text that a spreadsheet may execute as a formula. A sign alone, such as a test result `+`, is harmless."""

_NUMBER = re.compile(r"[+-]?[.,\s]*\d[\d.,\s]*+([eE][+-]?\d+)?[^\d()|!=+@*&:^<>-]*")
"""Matches a number with an optional unit."""


def _no_formula(text: str) -> str:
    return f"'{text}" if _FORMULA.match(text) and not _NUMBER.fullmatch(text) else text


def _write_delimited(file: IO[bytes], frames: Iterable[Any], target: _Target, separator: str) -> None:
    protect = partial(target.change, _no_formula, "text that looks like a formula begins with an apostrophe")
    for k, frame in enumerate(frames):
        # The csv module quotes a lone carriage return only if the line terminator contains one.
        text = _map_texts(frame, protect).to_csv(sep=separator, index=False, header=k == 0, lineterminator="\r\n")
        parts = text.split('"')
        parts[::2] = [unquoted.replace("\r\n", "\n") for unquoted in parts[::2]]
        file.write('"'.join(parts).encode())


# --- Excel ------------------------------------------------------------------------------------------------------------

_NOT_IN_EXCEL = re.compile(rf"{NOT_IN_XML.pattern}|\r|_(?=x[0-9A-Fa-f]{{4}}(?:[_\r]|{NOT_IN_XML.pattern}))")
"""Matches the characters that must be escaped in an Excel cell.

These are the characters that XML forbids, the carriage return (which parsers drop), and a `_` that would be read as the
start of an escape.
"""


def _excel_text(text: str) -> str:
    """Replaces each character that an Excel file cannot store as it is by its Office Open XML escape `_xHHHH_`."""
    return _NOT_IN_EXCEL.sub(lambda match: f"_x{ord(match[0]):04X}_", text)


def _require_short(path: RunPath, text: str) -> None:
    _require_at_most(path, len(text.encode("utf-16-le")) // 2, _EXCEL_CELL, "characters in a cell")


def _require_at_most(path: RunPath, count: int, most: int, what: str) -> None:
    if count > most:
        raise TableLimitError(
            f"{path.name} would have {count:,} {what}, but Excel holds at most {most:,}; write .csv or .parquet instead"
        )


def _write_workbook(file: IO[bytes], frames: Iterable[Any], target: _Target) -> None:
    import pandas as pd
    from openpyxl import Workbook
    from openpyxl.cell import WriteOnlyCell

    book = Workbook(write_only=True)
    sheet = book.create_sheet(target.sheet)
    note = "control characters are stored as Excel's escapes (_x0001_), which some other programs do not decode"

    def cell_of(value: Any) -> Any:
        if getattr(value, "tzinfo", None) is not None:
            zoned = "Excel has no time zones, so times that have one are stored as text with their offset"
            value = target.change(lambda text: text.replace(" ", "T"), zoned, str(value))
        if not isinstance(value, str):
            return None if pd.isna(value) else value
        text = target.change(_excel_text, note, value)
        _require_short(target.path, text)  # openpyxl would truncate it
        cell = WriteOnlyCell(sheet, text)
        cell.data_type = "s"  # even if it begins with `=`
        return cell

    rows = 0
    try:
        sheet.append([cell_of(name) for name in target.like])
        for frame in frames:
            rows += len(frame)
            require_fit(target.path, rows, frame.shape[1])
            for row in frame.astype(object).itertuples(index=False, name=None):
                sheet.append([cell_of(value) for value in row])
    except BaseException:
        with suppress(Exception):  # an open sheet prints a traceback when it is collected
            sheet.close()
        raise
    book.save(file)


# --- other formats ----------------------------------------------------------------------------------------------------

_NOT_IN_LATEX = re.compile(rf"{NOT_PRINTED.pattern}|[\t\n\r]")


def _write_parquet(file: IO[bytes], frames: Iterable[Any], target: _Target) -> None:
    import pyarrow as pa
    import pyarrow.parquet as pq

    schema = pa.Schema.from_pandas(target.like, preserve_index=False)
    group, size = [], 0
    with pq.ParquetWriter(file, schema) as writer:
        for frame in frames:
            group.append(pa.Table.from_pandas(frame, schema, preserve_index=False, nthreads=1))
            size += group[-1].nbytes
            if size >= _ROW_GROUP:
                writer.write_table(pa.concat_tables(group))
                group, size = [], 0
        if group:
            writer.write_table(pa.concat_tables(group))


def _write_json_lines(file: IO[bytes], frames: Iterable[Any], _: _Target) -> None:
    for frame in frames:
        file.write(frame.to_json(orient="records", lines=True, force_ascii=False, double_precision=15).encode())


_WRITERS: Mapping[str, Callable[[IO[bytes], Iterable[Any], _Target], None]] = {
    ".csv": partial(_write_delimited, separator=","),
    ".tsv": partial(_write_delimited, separator="\t"),
    ".parquet": _write_parquet,
    ".xlsx": _write_workbook,
    ".jsonl": _write_json_lines,
}

TABLE_SUFFIXES: Sequence[str] = tuple(_WRITERS)
