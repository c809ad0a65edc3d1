"""Reads tables from delimited text, such as CSV."""

import csv
import io
import re
from collections.abc import Iterator, Sequence
from itertools import chain, islice
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.delimited import (
    declared_separator,
    extent,
    find_separator,
    is_blank,
    split_at_blanks,
    usual_width,
)
from ...errors import (
    DatasetCorrupt,
    abridged,
)
from ...preprocessing.columns.columns import Table
from .layout import (
    FEW_ROWS,
    FORMULA_GUARD,
    SAMPLE_ROWS,
    Layout,
    Row,
    cell_kind,
    find_layout,
    finished_table,
    with_empty_rows,
)
from .quotes import split_records
from .table_file import TableFile

_SAMPLE_LETTERS = 1 << 18

_CHUNK = 1 << 16

_COMMENT = re.compile(r"\s*#(?!\d|N/A|[A-Z/0]+[!?])")  # not #1, nor the error of a spreadsheet

_NAME_AND_UNIT = re.compile(r"[^,]+, (?:in .+|[(\[].+|[kmcµ]?[gml](?:/\w+)?|mmol/l|°[CF]|[%€$]|EUR|USD)", re.IGNORECASE)

_NONE = "\x1f"  # the separator of a file with one column


def read_delimited(file: TableFile) -> Table:
    """Reads a text file whose cells are separated by a character or by white space."""
    encoding = file.found_encoding()
    if encoding is None:
        raise DatasetCorrupt(f"{file.name} is not a text file; save it as CSV UTF-8")
    stream = io.TextIOWrapper(io.BytesIO(file.data), encoding, newline="")
    try:
        text = ("\n" if _COMMENT.match(line) else line for line in stream) if file.comments else stream
        head = list(islice(text, 2 * SAMPLE_ROWS))
        start = [line for line in head if line.strip()]
        start = start[: max(FEW_ROWS, _SAMPLE_LETTERS // max(map(len, start), default=1))]
        separator = file.separator or _separator(file, start)
        strays: list[int] = []
        rows = _split_lines(chain(head, text), separator, start, strays)
        empty: list[int] = []
        if file.keeps_empty_rows:
            rows = _noting_empty(rows, empty)
        layout = find_layout(file, list(islice(rows, len(start) + 1)), separator, start)
        frame, lines = _frame(file, layout, chain(layout.rows, rows))
    except UnicodeDecodeError as error:
        position = stream.buffer.tell() - len(error.object) + error.start  # the error knows only the last block read
        line = len(file.data[: position + 1].splitlines())
        raise DatasetCorrupt(f"line {line} of {file.name} is not {encoding}; set the option encoding") from error
    note = f"{file.name} is not UTF-8, and was read as {encoding}; if letters are wrong, set the option encoding"
    guessed = file.encoding is None and not encoding.startswith("utf")
    notes = [note] if guessed else []
    if separator == _NONE and file.is_data_set and file.decimal is None and _may_be_pairs(start):
        notes.append(
            f"{file.name} was read as one column with decimal commas; if it has two, set the option decimal to '.'"
        )
    if strays:
        place = f"line{'s' * (len(strays) > 1)} {abridged([str(line) for line in strays], 6)} of {file.name}"
        notes.append(f"a stray quote in {place} was read as an ordinary character, as it would join several rows")
    frame, lines = with_empty_rows(frame, lines, layout, empty)
    return finished_table(file, frame, lines, layout, notes)


def _noting_empty(rows: Iterator[Row], empty: list[int]) -> Iterator[Row]:
    """Yields the rows, and appends to `empty` the numbers of the lines that have cells, but only empty ones."""
    for line, row in rows:
        if row and all(map(is_blank, row)):
            empty.append(line)
        yield line, row


def _separator(file: TableFile, start: Sequence[str]) -> str:
    """Returns the character that separates the cells of a text file.

    The first line of the file may declare the separator. Otherwise it is inferred from the first lines, `start`.
    """
    if start and (declared := declared_separator(start[0])):
        return declared
    prefer = "\t" if file.suffix in (".tsv", ".tab") else ""
    found = find_separator(start, ragged=False, prefer=prefer, blanks=file.suffix in (".txt", ".dat", ".data"))
    if found:
        return found
    if file.is_data_set and _may_be_pairs(start) and _are_pairs(file, start[0]):
        return ","
    return _NONE


def _may_be_pairs(start: Sequence[str]) -> bool:
    """Returns whether a comma splits the first line of a file in two, and most other lines too."""
    widths = [len(row) for row in csv.reader(start)]
    return usual_width(widths) == 2 == widths[0]


def _are_pairs(file: TableFile, first: str) -> bool:
    """Returns whether lines such as `34,2` hold two whole numbers, given the first line of their file."""
    if file.decimal is not None:
        return file.decimal == "."
    named = file.header or cell_kind(first) != "number"
    return named and not _NAME_AND_UNIT.fullmatch(first.strip())


def _split_lines(stream: Iterator[str], separator: str, sample: Sequence[str], strays: list[int]) -> Iterator[Row]:
    if separator == " ":
        for number, line in enumerate(stream, 1):
            yield number, split_at_blanks(line)
    else:
        yield from split_records(stream, separator, sample, strays)


def _frame(file: TableFile, layout: Layout, rows: Iterator[Row]) -> tuple[Any, NDArray[np.int64]]:
    """Returns the non-empty rows as a pandas frame with numbered columns, and the line number of each row."""
    import pyarrow as pa
    import pyarrow.compute as pc

    width = len(layout.names)
    expected = f"the {width} columns ({abridged(layout.names, 4)})"
    chunks, lines = [], []
    short: dict[int, list[int]] = {}  # number of cells → lines that end after so many
    last: Row = 0, []
    while chunk := list(islice(rows, _CHUNK)):  # in chunks, as Python's strings take far more memory than Arrow's
        kept, last = [], chunk[-1]
        for line, row in chunk:
            if len(row) != width:
                used = extent(row)
                if not used or row[0].startswith("```"):
                    continue
                if used > width:
                    raise DatasetCorrupt(
                        f"line {line} of {file.name} has {used} cells, more than {expected}; put cells that hold a "
                        "separator, such as 36,6, in quotes, or separate by semicolons"
                    )
                if len(row) < width:
                    short.setdefault(len(row), []).append(line)
                row = [*row[:width], *[""] * (width - len(row))]
            elif not any(row) or row == layout.header:
                continue
            lines.append(line)
            kept.append(row)
        if kept:
            chunks.append([pa.array(cells, pa.string()) for cells in zip(*kept, strict=True)])
    if last[1] and "\n" in last[1][-1] and file.data.count(b'"') % 2:
        raise DatasetCorrupt(f"line {last[0]} of {file.name} opens a quote that is never closed; close or delete it")
    columns = [pa.chunked_array([arrays[k] for arrays in chunks], pa.string()) for k in range(width)]
    columns = [pc.if_else(pc.equal(column, ""), None, column) for column in columns]
    # Excel leaves out the last cells of a line only in columns that have other empty cells too.
    left_out = np.cumsum([len(short.get(k, ())) for k in range(width)])
    for size, short_lines in short.items():
        if any(columns[k].null_count <= left_out[k] for k in range(size, width)):
            raise DatasetCorrupt(
                f"line {short_lines[0]} of {file.name} has {size} cells, fewer than {expected}; add the missing cells, "
                "or their separators"
            )
    columns = [pc.replace_substring_regex(column, FORMULA_GUARD, r"\1") for column in columns]
    frame = pa.table(columns, [str(k) for k in range(width)]).to_pandas()
    return frame.set_axis(range(width), axis=1), np.array(lines, np.int64)
