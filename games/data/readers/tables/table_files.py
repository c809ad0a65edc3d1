"""Reads a file as a table of data: it names the columns, and removes the lines of units and totals."""

import io
import math
import re
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

import numpy as np

from .....topology._support.input_files import InputError, InputFile, most_bytes_of_data, read_input, suffix_of
from .....topology._support.notes import Note, Remedy
from .....topology._support.table_formats import SAMPLE_ROWS
from .....topology._support.tables import (
    JSON_SUFFIXES,
    WORKBOOK_SUFFIXES,
    Cells,
    is_total,
    kind_of,
    parsing,
    read_table,
    usual_kinds,
)
from ...errors import DatasetCorrupt, DatasetOptionError, refuse_pickle, unreadable
from ...preprocessing.columns.columns import Table, clean, distinct, key_of, require_few_columns
from ...preprocessing.columns.identifiers import is_saved_index
from ...preprocessing.columns.typed_tables import arrow_table, of_typed_file, table_of_arrow
from ...preprocessing.schemas.schema import Schema
from .statistical_files import STATISTICAL_SUFFIXES, read_statistical

_TEXT_SUFFIXES = (".csv", ".tsv", ".tab", ".txt", ".dat", ".data")
_ARROW_SUFFIXES = (".parquet", ".arrow")

TABLE_SUFFIXES = (*_TEXT_SUFFIXES, *WORKBOOK_SUFFIXES, *_ARROW_SUFFIXES, *JSON_SUFFIXES, *STATISTICAL_SUFFIXES)

_FORMULA_GUARD = r"^'([=+\-@\t\r])"
"""Matches the apostrophe that stops a spreadsheet from interpreting a text as a formula."""

_UNIT = re.compile(r"in .+|[(\[].+|[kmcµ]?[gml](?:/\w+)?|mmol/l|°[CF]|[%€$]|EUR|USD", re.IGNORECASE)


@dataclass(frozen=True)
class Reading:
    """The options for reading a table. For `header`, `encoding` and `sheet`, see `cells_of`.

    Arguments:
        schema: the declared schema. If there is one, no row may affect how other rows are decoded.
        decimal, detailed_kinds: see `dataset_of`.
        blind: whether a last row stays if it begins with a declared category, such as `Total`.
        keeps_empty_rows: whether a line of empty cells between the header and the last row is a row.
        usual_sheet: the sheet that is read if `sheet` is None and the workbook has it.
        usual_encoding: the encoding that is assumed if `encoding` is None and the content is not Unicode.
        dropped: the number of columns that may be dropped later, and so do not count towards the limit.
    """

    header: bool | None = None
    encoding: str | None = None
    sheet: str | None = None
    schema: Schema | None = None
    decimal: str | None = None
    detailed_kinds: bool = True
    blind: bool = False
    keeps_empty_rows: bool = False
    usual_sheet: str | None = None
    usual_encoding: str | None = None
    dropped: float = field(default=math.inf, repr=False)


def read_file(file: InputFile, reading: Reading) -> Table:
    """Reads a file in one of the formats `TABLE_SUFFIXES`; see `cells_of` for the errors."""
    suffix = suffix_of(file)
    if suffix not in TABLE_SUFFIXES:
        refuse_pickle(Path(file))
        raise DatasetOptionError(f"{file.name} has suffix {suffix!r}, expected one of {', '.join(TABLE_SUFFIXES)}")
    try:
        if suffix in _ARROW_SUFFIXES:
            return _read_arrow(file, reading)
        if suffix in STATISTICAL_SUFFIXES:
            table = read_statistical(file, reading.encoding, reading.schema)
        elif suffix in JSON_SUFFIXES:  # Other formats have a layout around their rows.
            cells = _read_cells(file, reading)
            table = Table(cells.name, cells.frame.set_axis(distinct(cells.header), axis=1), cells.lines, cells.notes)
        else:
            table = _table_of(_read_cells(file, reading), reading)
    except InputError as error:
        if isinstance(error.__cause__, OSError):
            raise unreadable(Path(file), error.__cause__) from error
        raise DatasetCorrupt(str(error)) from None
    return table if suffix in _TEXT_SUFFIXES else of_typed_file(table, detailed_kinds=reading.detailed_kinds)


def _read_arrow(file: InputFile, reading: Reading) -> Table:
    stream = io.BytesIO(read_input(file, most_bytes_of_data()))
    with parsing(file.name):
        return table_of_arrow(file.name, arrow_table(stream, suffix_of(file)), detailed_kinds=reading.detailed_kinds)


def _read_cells(file: InputFile, reading: Reading) -> Cells:
    """Calls `read_table`, and calls it again if the options overrule one of its choices."""
    read = partial(
        read_table,
        file,
        header=reading.header,
        encoding=reading.encoding,
        sheet=reading.sheet,
        keep_empty=reading.keeps_empty_rows,
        most_bytes=most_bytes_of_data(),
        check_width=partial(require_few_columns, file.name, dropped=reading.dropped),
    )
    cells = read()
    if reading.sheet is None and reading.usual_sheet in set(cells.sheets) - {cells.sheet}:
        return read(sheet=reading.usual_sheet)
    if cells.guessed_encoding and reading.usual_encoding:
        return read(encoding=reading.usual_encoding)
    if cells.guessed_encoding and reading.schema:
        raise DatasetOptionError(
            f"{file.name} is not UTF-8, and with a schema its encoding is not guessed from the rows; set the option "
            f"encoding, perhaps to {cells.guessed_encoding}"
        )
    if reading.decimal == "." or not _may_be_one_column(cells):
        return cells
    if reading.decimal == ",":
        return read(separator=";")
    if not cells.header or _UNIT.fullmatch(cells.header[1]):
        raise DatasetCorrupt(
            f"the commas in {file.name} may separate two columns, or the decimals of one; set the option decimal to "
            "'.' for two columns, or to ',' for one"
        )
    return cells


def _may_be_one_column(cells: Cells) -> bool:
    """Returns whether all rows look like `34,2`."""
    if cells.separator != "," or cells.frame.shape[1] != 2 or cells.frame.empty:
        return False
    return all(re.fullmatch(r"-?\d+,\d+", ",".join(row)) for row in cells.texts(SAMPLE_ROWS))


def _table_of(cells: Cells, reading: Reading) -> Table:
    """Names the columns, and drops those with neither a name nor a cell."""
    frame = cells.frame
    if cells.separator is not None:
        frame = frame.apply(lambda column: column.str.replace(_FORMULA_GUARD, r"\1", regex=True))
    names = [re.sub(_FORMULA_GUARD, r"\1", " ".join(clean(name).split())) for name in cells.header]
    names = names or [""] * frame.shape[1]
    if names and re.match(r"#.", names[0]):  # NumPy writes its header as a comment.
        names[0] = names[0].lstrip("# ")
    kept = [k for k, name in enumerate(names) if name or frame[k].notna().any()]
    called = distinct([names[k] or f"column {k + 1}" for k in kept])
    table = Table(cells.name, frame[kept].set_axis(called, axis=1), cells.lines, cells.notes, sheet=cells.sheet)
    if cells.header:
        table = _without_units(table, [[row[k] for k in kept] for row in cells.texts(SAMPLE_ROWS)], reading)
    elif reading.header is None:
        note = (
            "the first line holds data, so the columns are called column 1 and so on; if it names them, set the "
            "option header to true"
        )
        table = replace(table, notes=(*table.notes, note))
    table = _without_totals(table, reading)
    has_index = bool(cells.header and kept) and not names[kept[0]] and is_saved_index("", table.frame[called[0]])
    index = frozenset(called[:1] if has_index else ())
    return replace(table, frame=table.frame.infer_objects(), index=index)


def _without_units(table: Table, sample: list[list[str]], reading: Reading) -> Table:
    """Removes a first row that has only words, all of them above numbers, and records these as units.

    Raises:
        DatasetCorrupt: the row has further words, and so may be a second header.
    """
    if len(sample) < 2:
        return table
    first, *below = sample
    if set(map(kind_of, first)) - {"gap"} != {"word"}:
        return table
    kinds = usual_kinds(below, len(first))
    if all(kind == "number" for cell, kind in zip(first, kinds, strict=True) if cell):
        named = zip(table.frame.columns, first, strict=True)
        units = {name: clean(cell).strip("()[]") for name, cell in named if cell not in ("", "-")}
        return replace(_skipping(table, 0, "units"), units=units)
    above_values = {cell for cell, kind in zip(first, kinds, strict=True) if kind in ("number", "date")}
    if reading.header is None and sum(kind_of(cell) == "word" for cell in above_values) > 1:
        raise DatasetCorrupt(
            Note(
                f"{table.place(0)} has words above numbers, like a second header; merge it with the first, or if it "
                "is a row, add ",
                Remedy("data.options.header", True),
            )
        )
    return table


def _without_totals(table: Table, reading: Reading) -> Table:
    """Removes the first and the last three rows if their first text is a word such as `Total`, but no category."""
    declared = reading.schema.columns.values() if reading.blind and reading.schema else ()
    categories = {key_of(word) for entry in declared for word in entry.column.words}
    rows = len(table.frame)
    for row in sorted({0, rows - 3, rows - 2, rows - 1}, reverse=True) if rows > 2 else ():
        word = next((cell for cell in table.frame.iloc[row] if isinstance(cell, str)), "")
        if is_total(key_of(word)) and key_of(word) not in categories and (table.frame == word).any(axis=1).sum() == 1:
            table = _skipping(table, row, "totals")
    return table


def _skipping(table: Table, row: int, content: str) -> Table:
    assert table.lines is not None  # Only formats with lines have a layout.
    note = f"line {table.lines[row]} holds {content} and was skipped"
    frame = table.frame.drop(index=row).reset_index(drop=True)
    return replace(table, frame=frame, lines=np.delete(table.lines, row), notes=(*table.notes, note))
