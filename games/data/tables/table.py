"""Reads a user's tables from files: delimited text, workbooks, Parquet, JSON, Stata, SAS and SPSS."""

import csv
import gzip
import io
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, islice
from pathlib import Path
from statistics import mode
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.delimited import (
    CellKind,
    cell_text,
    column_kinds,
    count_titles,
    declared_separator,
    extent,
    find_separator,
    has_header,
    is_blank,
    split_at_blanks,
    usual_width,
)
from ....topology._support.encodings import encoding_of
from ....topology._support.json_text import parse_json
from ..dataset import Dataset, dataset_of, distinct, require_few_columns, with_lacking_columns
from ..errors import DatasetCorrupt, DatasetError, DatasetOptionError, abridged, refuse_pickle, unreadable, warn_misread
from ..images import medium_of_paths
from ..origin import Origin
from ..reading_rules import ALL_DATA_RULES, DataRule, DataRules
from .columns import Table, are_codes, clean, is_gap, key_of, number_in
from .identifiers import is_saved_index
from .quotes import split_records
from .schema import Schema
from .statistical_files import STATISTICAL_SUFFIXES, read_statistical
from .stored_types import with_types
from .value_labels import with_amounts


def load_table(
    file: str | Path,
    label: str | None = None,
    *,
    header: bool | None = None,
    encoding: str | None = None,
    sheet: str | None = None,
    **options: Any,
) -> Dataset:
    """Loads a table from a file, with one variable per column; see `dataset_of` for how columns are interpreted.

    The separator, the encoding and the header are detected. Titles above the header, empty lines and empty columns are
    skipped. `Dataset.notes` lists what was skipped or guessed.

    Arguments:
        file: a `.csv`, `.tsv`, `.txt`, `.xlsx`, `.xls`, `.ods`, `.parquet`, `.json`, `.jsonl`, `.dta`, `.sav`,
            `.zsav`, `.sas7bdat` or `.xpt` file, optionally compressed as `.gz`.
        header: whether the first line names the columns; None to detect it. Without a header the columns are called
            `column 1`, `column 2` and so on.
        encoding: the encoding of a text file, such as `cp1252`; None to detect it. With a `schema`, only Unicode
            encodings are detected.
        sheet: the sheet of a workbook; None for the sheet with the most cells.
        label, options: see `dataset_of`.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file does not contain a valid table.
        DatasetOptionError, UnknownNameError: see `dataset_of`.
    """
    wide = options.get("columns") is not None or bool(options.get("drop"))
    cells = read_cells(file, header=header, encoding=encoding, sheet=sheet, wide=wide, **reading_options(options))
    options.pop("blind", None)
    dataset = dataset_of(cells, label, **options)
    _warn_of_paths(cells, dataset)
    return dataset


_OF_FILES = ("file", "header", "encoding", "sheet")


def load_tables(files: Sequence[Mapping[str, Any]]) -> list[Dataset]:
    """Loads several files as parts of one table, so that they share their categories and their scaling.

    Arguments:
        files: the arguments of `load_table` for each file. The label column and the player column get the names that
            they have in the first file. If a file lacks a column, that column is empty in the file's rows.

    Raises:
        DatasetOptionError: the files have different options for interpreting the columns.
        DatasetNotFound, DatasetCorrupt, UnknownNameError: see `load_table`.
    """
    import pandas as pd

    options = [{key: one[key] for key in one if key not in (*_OF_FILES, "label", "player", "blind")} for one in files]
    if any(one != options[0] for one in options):
        raise DatasetOptionError(
            "tables of several players are read as one, so that only file, label, player, header, encoding and sheet "
            f"may differ between them, but the other options are {options}"
        )
    tables: list[Table] = []
    for one in files:
        how = {key: one[key] for key in _OF_FILES if key in one}
        wide = bool(options[0].keys() - {"model_gaps", "rules"})
        table = read_cells(**how, wide=wide, **reading_options(one))
        as_in_first = {key_of(column): column for column in (tables[0].frame.columns if tables else ())}
        names = {column: as_in_first.get(key_of(column), column) for column in table.frame.columns}
        for role in ("label", "player"):
            if one.get(role) is not None:
                names[table.find(one[role])] = files[0].get(role) or one[role]
        if len(set(names.values())) < len(names):
            raise DatasetCorrupt(f"{table.name} has two columns for {mode(names.values())!r}")
        tables.append(table.renamed(names))
    file_names = dict.fromkeys(table.name for table in tables)
    if not set.intersection(*(set(table.frame.columns) for table in tables)):
        raise DatasetCorrupt(f"{' and '.join(file_names)} have no column in common")
    frame = pd.concat([table.frame for table in tables], ignore_index=True)
    lacking = [
        f"{table.name} has no column {column!r}, which other files have"
        for column in frame.columns
        for table in tables
        if column not in table.frame.columns
    ]
    notes = tuple(dict.fromkeys(chain(lacking, *(table.notes for table in tables))))
    units = {name: unit for table in tables for name, unit in table.units.items()}
    codes = frozenset(name for table in tables for name in table.codes)
    found = {c: {table.types.get(c, "") for table in tables if c in table.frame.columns} for c in frame.columns}
    types = {column: dtypes.pop() for column, dtypes in found.items() if len(dtypes) == 1}
    index = frozenset(name for table in tables for name in table.index)
    joined = Table(", ".join(file_names), frame, None, notes, units, codes, types, index)
    dataset = dataset_of(joined, files[0].get("label"), player=files[0].get("player"), **options[0])
    _warn_of_paths(joined, dataset)
    parts = np.split(np.arange(len(frame)), np.cumsum([len(table.frame) for table in tables[:-1]]))
    dataset = with_lacking_columns(dataset, parts)
    datasets = []
    for table, rows in zip(tables, parts, strict=True):
        origins = {} if dataset.label is None else {dataset.label: Origin(absent=dataset.label not in table.frame)}
        datasets.append(replace(dataset.select(rows), name=table.name, origins=origins))
    return datasets


def _warn_of_paths(table: Table, dataset: Dataset) -> None:
    """Warns of each column that names images or recordings, unless the user has dropped or declared it."""
    for column in dataset.columns:
        if column.public or column.name == dataset.label or column.kind not in ("identifier", "categorical"):
            continue
        if medium := medium_of_paths(table.frame[column.name]):
            warn_misread(
                f"column {column.name!r} of {table.name} names {medium} files, which are not opened; to learn from "
                f"them, set data.encoders={{{column.name!r}: null}}, or else list the column in data.drop"
            )


def reading_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options of `read_cells` that follow from the options of `dataset_of`.

    Experiments add the option `blind` if no row's values may decide whether it counts as a row; see `data.blind`.
    """
    schema = options.get("schema")
    blind = bool(options.get("blind")) and schema is not None
    return {
        "blind": blind,
        "keeps_empty_rows": blind and options.get("player") is None,  # A line without an owner is no one's row.
        "schema": None if schema is None else Schema.of(schema),
        "decimal": options.get("decimal"),
        "rules": options.get("rules", ALL_DATA_RULES),
    }


_ROOM = 12
"""The memory that is needed to read a table, as a multiple of the file's size."""


def read_cells(file: str | Path, **how: Any) -> Table:
    """Reads the raw cells of a table, without converting text to numbers, dates or missing values.

    `how` takes these keyword options. `header`, `encoding` and `sheet` are as for `load_table`. `wide` is whether the
    file may have more columns than models can handle. For `schema`, `decimal` and `rules`, see `_File`.
    """
    where = Path(file)
    packed = where.suffix.lower() == ".gz"
    suffix = Path(where.stem if packed else where).suffix.lower()
    if suffix not in _READERS:
        refuse_pickle(where)
        raise DatasetOptionError(f"{where.name} has suffix {suffix!r}, expected one of {', '.join(_READERS)}")
    try:
        size, memory = where.stat().st_size, os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        if size * _ROOM > memory:
            raise DatasetOptionError(
                f"{where.name} has {size / 1e9:,.1f} GB, and {memory / 1e9:,.1f} GB of memory hold tables of up to "
                f"{memory / _ROOM / 1e9:,.1f} GB; take a sample of its rows, or fewer columns"
            )
        data = gzip.decompress(where.read_bytes()) if packed else where.read_bytes()
        table = _READERS[suffix](_File(where.name, suffix, data, **how))
    except DatasetError:
        raise
    except OSError as error:
        raise unreadable(where, error) from error
    except Exception as error:  # pandas and pyarrow have dozens of errors for damaged files
        raise DatasetCorrupt(f"{where} is not a valid table ({type(error).__name__}: {error!s:.200})") from error
    if not len(table.frame):
        raise DatasetCorrupt(f"{where} holds no row below the names of its columns")
    if not how.get("wide", True):
        require_few_columns(table.name, table.frame.shape[1])
    if _READERS[suffix] is _read_delimited:
        return table
    table = replace(table, codes=_codes(table.frame))
    if DataRule.STORED_TYPES in how.get("rules", ALL_DATA_RULES):
        return with_types(table, from_file=True)
    return table


def parse_cells(
    name: str, data: bytes, *, is_header: Callable[[Sequence[str]], bool], separator: str | None = None
) -> Table:
    """Returns the raw cells of a table, such as a timetable, for a caller that already knows the columns.

    Unlike in `read_cells`, the table may be empty, any unknown suffix means delimited text, and a line of text is a
    comment if it begins with `#`.

    Arguments:
        name: the name of the file. Its suffix gives the format.
        data: the decompressed content of the file.
        is_header: a function that returns whether the cells of the first row are the names of the columns.
        separator: the character between cells. A space stands for any white space, and None detects the separator.

    Raises:
        DatasetCorrupt: the content is not a valid table.
    """
    suffix = Path(name.lower().removesuffix(".gz")).suffix
    read = _READERS.get(suffix, _read_delimited)
    file = _File(name, ".csv" if read is _read_delimited else suffix, data, rules=frozenset({DataRule.STORED_TYPES}))
    try:
        return read(replace(file, is_header=is_header, separator=separator, comments=True))
    except DatasetError:
        raise
    except Exception as error:  # see `read_cells`
        raise DatasetCorrupt(f"{name} is not a valid table ({type(error).__name__}: {error!s:.200})") from error


def _codes(frame: Any) -> frozenset[str]:
    """Returns the names of the columns that a typed file stores as text although their values look like numbers.

    Such values are treated as codes rather than as quantities.
    """
    codes = set()
    for name in frame.columns:
        cells = frame[name].dropna()
        if cells.dtype == object or cells.dtype == "str":
            texts = set(map(str, cells))
            repeated = len(texts) <= len(cells) / 2
            if repeated and are_codes(texts) and all(number and not number.unit for number in map(number_in, texts)):
                codes.add(name)
    return frozenset(codes)


@dataclass(frozen=True)
class _File:
    """The content of a file and the options for reading it; see `load_table`."""

    name: str
    suffix: str
    data: bytes
    header: bool | None = None
    encoding: str | None = None
    sheet: str | None = None
    wide: bool = True
    """Whether the file may have more columns than models can handle, because some columns are dropped later."""
    schema: Schema | None = None
    """The declared schema. If there is one, no row may affect how other rows are decoded."""
    decimal: str | None = None
    rules: DataRules = ALL_DATA_RULES
    is_header: Callable[[Sequence[str]], bool] | None = None
    """A function that decides whether the first row is a header. If given, it replaces the automatic detection."""
    separator: str | None = None
    comments: bool = False
    """Whether a line is skipped if it begins with `#`."""
    blind: bool = False
    """Whether a last row stays if it begins with a declared category, such as `Total`."""
    keeps_empty_rows: bool = False
    """Whether a line of empty cells between the header and the last row is a row."""

    def found_encoding(self) -> str | None:
        """Returns the file's text encoding as the user specified it, or else as detected from the content.

        The result is None if no encoding was specified and the content is not text.
        """
        encoding = self.encoding or encoding_of(self.data, european_first=DataRule.EUROPEAN_ENCODINGS in self.rules)
        if self.schema and self.encoding is None and encoding is not None and not encoding.startswith("utf"):
            raise DatasetOptionError(
                f"{self.name} is not UTF-8, and with a schema its encoding is not guessed from the rows; set the "
                f"option encoding, perhaps to {encoding}"
            )
        return encoding


_Row = tuple[int, list[Any]]
"""A row of a file, as a pair that holds the row's first line number and the list of its cells."""

_SAMPLE = 200
"""The number of rows from which the layout of a file is detected. Fewer rows are used if the rows are long."""

_FEW_ROWS = 5
_SAMPLE_LETTERS = 1 << 18
_SAMPLE_CELLS = 1 << 14
_CHUNK = 1 << 16


# --- delimited text ---------------------------------------------------------------------------------------------------

_MARKED = r"^'([=+\-@\t\r])"
"""Matches the apostrophe that stops a spreadsheet from interpreting a text as a formula."""
_COMMENT = re.compile(r"\s*#(?!\d|N/A|[A-Z/0]+[!?])")  # not #1, nor the error of a spreadsheet
_NAME_AND_UNIT = re.compile(r"[^,]+, (?:in .+|[(\[].+|[kmcµ]?[gml](?:/\w+)?|mmol/l|°[CF]|[%€$]|EUR|USD)", re.IGNORECASE)
_NONE = "\x1f"  # the separator of a file with one column


def _read_delimited(file: _File) -> Table:
    encoding = file.found_encoding()
    if encoding is None:
        raise DatasetCorrupt(f"{file.name} is not a text file; save it as CSV UTF-8")
    stream = io.TextIOWrapper(io.BytesIO(file.data), encoding, newline="")
    try:
        text = ("\n" if _COMMENT.match(line) else line for line in stream) if file.comments else stream
        head = list(islice(text, 2 * _SAMPLE))
        start = [line for line in head if line.strip()]
        start = start[: max(_FEW_ROWS, _SAMPLE_LETTERS // max(map(len, start), default=1))]
        separator = file.separator or _separator(file, start)
        strays: list[int] = []
        rows = _split_lines(chain(head, text), separator, start, strays)
        empty: list[int] = []
        if file.keeps_empty_rows:
            rows = _noting_empty(rows, empty)
        layout = _find_layout(file, list(islice(rows, len(start) + 1)), separator, start)
        frame, lines = _frame(file, layout, chain(layout.rows, rows))
    except UnicodeDecodeError as error:
        position = stream.buffer.tell() - len(error.object) + error.start  # the error knows only the last block read
        line = len(file.data[: position + 1].splitlines())
        raise DatasetCorrupt(f"line {line} of {file.name} is not {encoding}; set the option encoding") from error
    note = f"{file.name} is not UTF-8, and was read as {encoding}; if letters are wrong, set the option encoding"
    guessed = file.encoding is None and not encoding.startswith("utf")
    notes = [note] if guessed else []
    if separator == _NONE and DataRule.NUMBER_PAIRS in file.rules and file.decimal is None and _may_be_pairs(start):
        notes.append(
            f"{file.name} was read as one column with decimal commas; if it has two, set the option decimal to '.'"
        )
    if strays:
        place = f"line{'s' * (len(strays) > 1)} {abridged([str(line) for line in strays], 6)} of {file.name}"
        notes.append(f"a stray quote in {place} was read as an ordinary character, as it would join several rows")
    frame, lines = _with_empty_rows(frame, lines, layout, empty)
    return _finished(file, frame, lines, layout, notes)


def _noting_empty(rows: Iterator[_Row], empty: list[int]) -> Iterator[_Row]:
    """Yields the rows, and appends to `empty` the numbers of the lines that have cells, but only empty ones."""
    for line, row in rows:
        if row and all(map(is_blank, row)):
            empty.append(line)
        yield line, row


def _with_empty_rows(
    frame: Any, lines: NDArray[np.int64], layout: "_Layout", empty: Iterable[int]
) -> tuple[Any, NDArray[np.int64]]:
    """Inserts a row of missing values for each of the lines `empty` that is between the header and the last row."""
    inside = [line for line in empty if len(lines) and layout.header_line < line < lines[-1]]
    if not inside:
        return frame, lines
    every = np.union1d(lines, inside)
    return frame.set_axis(lines).reindex(every).reset_index(drop=True), every


def _separator(file: _File, start: Sequence[str]) -> str:
    """Returns the character that separates the cells of a text file.

    The first line of the file may declare the separator. Otherwise it is inferred from the first lines, `start`.
    """
    if start and (declared := declared_separator(start[0])):
        return declared
    prefer = "\t" if file.suffix in (".tsv", ".tab") else ""
    found = find_separator(start, ragged=False, prefer=prefer, blanks=file.suffix in (".txt", ".dat", ".data"))
    if found:
        return found
    if DataRule.NUMBER_PAIRS in file.rules and _may_be_pairs(start) and _are_pairs(file, start[0]):
        return ","
    return _NONE


def _may_be_pairs(start: Sequence[str]) -> bool:
    """Returns whether a comma splits the first line of a file in two, and most other lines too."""
    widths = [len(row) for row in csv.reader(start)]
    return usual_width(widths) == 2 == widths[0]


def _are_pairs(file: _File, first: str) -> bool:
    """Returns whether lines such as `34,2` hold two whole numbers, given the first line of their file."""
    if file.decimal is not None:
        return file.decimal == "."
    named = file.header or _kind(first) != "number"
    return named and not _NAME_AND_UNIT.fullmatch(first.strip())


def _split_lines(stream: Iterator[str], separator: str, sample: Sequence[str], strays: list[int]) -> Iterator[_Row]:
    if separator == " ":
        for number, line in enumerate(stream, 1):
            yield number, split_at_blanks(line)
    else:
        yield from split_records(stream, separator, sample, strays)


def _frame(file: _File, layout: "_Layout", rows: Iterator[_Row]) -> tuple[Any, NDArray[np.int64]]:
    """Returns the non-empty rows as a pandas frame with numbered columns, and the line number of each row."""
    import pyarrow as pa
    import pyarrow.compute as pc

    width = len(layout.names)
    expected = f"the {width} columns ({abridged(layout.names, 4)})"
    chunks, lines = [], []
    short: dict[int, list[int]] = {}  # number of cells → lines that end after so many
    last: _Row = 0, []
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
            chunks.append([pa.array([c or None for c in cells], pa.string()) for cells in zip(*kept, strict=True)])
    if last[1] and "\n" in last[1][-1] and file.data.count(b'"') % 2:
        raise DatasetCorrupt(f"line {last[0]} of {file.name} opens a quote that is never closed; close or delete it")
    columns = [pa.chunked_array([arrays[k] for arrays in chunks], pa.string()) for k in range(width)]
    # Excel leaves out the last cells of a line only in columns that have other empty cells too.
    left_out = np.cumsum([len(short.get(k, ())) for k in range(width)])
    for size, short_lines in short.items():
        if any(columns[k].null_count <= left_out[k] for k in range(size, width)):
            raise DatasetCorrupt(
                f"line {short_lines[0]} of {file.name} has {size} cells, fewer than {expected}; add the missing cells, "
                "or their separators"
            )
    columns = [pc.replace_substring_regex(column, _MARKED, r"\1") for column in columns]
    frame = pa.table(columns, [str(k) for k in range(width)]).to_pandas()
    return frame.set_axis(range(width), axis=1), np.array(lines, np.int64)


# --- titles, names, units and totals, in text and in workbooks --------------------------------------------------------


@dataclass(frozen=True, eq=False)
class _Layout:
    """The column names of a table, and the position at which its data begins."""

    names: list[str]  # empty where a column has none
    rows: list[_Row]  # the sampled rows below the header
    header: list[str]  # the raw header, which may be repeated among the rows
    notes: list[str]
    units: Mapping[int, str]
    header_line: int = 0


def _find_layout(file: _File, sample: list[_Row], separator: str = "", start: Sequence[str] = ()) -> _Layout:
    """Finds the column names and the start of the data in the first rows of a file.

    It looks for title lines, then for a header, and then for a row of units. Each of these may be absent.
    """
    rows = [(line, row) for line, row in sample if not all(map(is_blank, row))]
    if rows and separator and re.match(r"\ufeff?sep=", str(rows[0][1][0])):
        rows = rows[1:]
    if not rows:
        return _Layout([], [], [], [], {})
    width = usual_width(extent(row) for _, row in rows)
    if not file.wide:
        require_few_columns(file.name, width)
    notes, depth = [], max(_FEW_ROWS, _SAMPLE_CELLS // width)
    titles = 0 if file.header is False else count_titles([row for _, row in rows], _kind, depth=depth)
    for line, row in rows[:titles]:
        title = " ".join(str(cell) for cell in row if not is_blank(cell))
        notes.append(f"line {line} is above the table and was skipped: {title[:60]!r}")
    rows = rows[titles:]
    first, *below = [row for _, row in rows[:depth]]
    named = file.header if file.is_header is None else file.is_header([cell_text(cell).strip() for cell in first])
    if not (has_header([first, *below], _kind, strict=False, number=_number) if named is None else named):
        if named is None:
            notes.append(
                f"the first line holds data, so the columns are called column 1 to column {extent(first)}; "
                "if it names them, set the option header to true"
            )
        return _Layout([f"column {k + 1}" for k in range(max(extent(first), width))], rows, [], notes, {})
    header_line = rows[0][0]
    header, rows = [cell_text(cell) for cell in first], rows[1:]
    names = [re.sub(_MARKED, r"\1", re.sub(r"\s+", " ", clean(cell))) for cell in header]
    while len(names) > width and not names[-1]:
        names.pop()
    if re.match(r"#.", names[0]):
        names[0] = names[0].lstrip("# ")
    if _has_row_names(names, rows, separator, start):
        names.insert(0, "row.names")
    units = _units_in(below[0], below[1:]) if len(below) > 1 else {}
    if units:
        notes.append(f"line {rows.pop(0)[0]} holds units")
    return _Layout(names, rows, header, notes, units, header_line)


def _has_row_names(names: Sequence[str], rows: Sequence[_Row], separator: str, start: Sequence[str]) -> bool:
    """Returns whether the file has row names as R writes them, in a first column without a header cell."""
    if not separator or len(rows) < 2 or any(len(row) != len(names) + 1 for _, row in rows):
        return False
    different = len({row[0] for _, row in rows}) == len(rows)
    return different and (separator != "," or all(line.startswith('"') for line in start))  # or a decimal comma


def _units_in(row: Sequence[Any], below: Sequence[Sequence[Any]]) -> dict[int, str]:
    """Reads a table row that gives the units of the columns, such as `kg`, and returns the units by column index.

    The result is empty if the row holds anything other than units.
    """
    kinds = column_kinds(below, len(row), _kind)
    units = {k: clean(cell_text(cell)) for k, cell in enumerate(row) if not is_blank(cell)}
    if set(map(_kind, row)) - {"gap"} != {"word"} or any(kinds[k] != "number" for k in units):
        return {}
    return {k: unit.strip("()[]") for k, unit in units.items() if unit != "-"}


_TOTALS = frozenset(("total", "totals", "grand total", "sum", "gesamt", "summe", "gesamtergebnis"))


def _finished(file: _File, frame: Any, lines: NDArray[np.int64], layout: _Layout, notes: Sequence[str]) -> Table:
    """Builds a `Table` from the parsed cells of a file.

    It names the columns, drops empty columns that have no name, and drops a final row of totals.
    """
    notes = [*notes, *layout.notes]
    names = [*layout.names, *[""] * (frame.shape[1] - len(layout.names))]
    kept = [k for k in range(frame.shape[1]) if names[k] or frame[k].notna().any()]
    called = distinct([names[k] or f"column {k + 1}" for k in kept])
    for k, name in zip(kept, called, strict=True):
        if names[k] != name:
            why = f"{names[k]!r} is repeated" if names[k] else "it has no name"
            notes.append(f"column {k + 1} is called {name!r}, as {why}")
    frame = frame[kept].set_axis(called, axis=1)
    if len(frame) > 2:
        last = next((cell for cell in frame.iloc[-1] if isinstance(cell, str)), "")
        if _names_totals(file, last) and not (frame.iloc[:-1] == last).any(axis=None):
            notes.append(f"line {lines[-1]} holds totals and was skipped")
            frame, lines = frame.iloc[:-1], lines[:-1]
    units = {called[kept.index(k)]: unit for k, unit in layout.units.items() if k in kept}
    index = [name for name in called[:1] if not names[kept[0]] and is_saved_index("", frame[name])]
    return Table(file.name, frame, lines, tuple(notes), units, index=frozenset(index))


def _names_totals(file: _File, word: str) -> bool:
    if file.blind and file.schema is not None:
        declared = {key_of(one) for entry in file.schema.columns.values() for one in entry.column.words}
        if key_of(word) in declared:
            return False
    return key_of(word).rstrip(":") in _TOTALS


def _kind(cell: Any) -> CellKind:
    """Classifies a cell as a missing value (`gap`), a `number`, a `date` or other text (`word`)."""
    if is_blank(cell):
        return "gap"
    if hasattr(cell, "isoformat"):
        return "date"
    if not isinstance(cell, str):
        return "word" if isinstance(cell, bool) else "number"
    text = clean(cell)
    if is_gap(text):
        return "gap"
    if (number := number_in(text)) is not None and not number.unit:
        return "number"
    return "date" if re.fullmatch(r"\d+[-/.:]\d+([-/.: T]\d+)*Z?", text) else "word"


def _number(text: str) -> float:
    """Returns the numeric value of a cell that `_kind` has classified as a number."""
    return number_in(text).value  # type: ignore[union-attr]


# --- workbooks, Parquet, JSON and statistical packages ----------------------------------------------------------------


def _read_workbook(file: _File) -> Table:
    import pandas as pd

    sheets = pd.read_excel(
        io.BytesIO(file.data), sheet_name=None, header=None, dtype=object, na_filter=False, engine="calamine"
    )
    sheets = {name: sheet.where(sheet != "", None) for name, sheet in sheets.items()}
    filled = {name: cells for name, sheet in sheets.items() if (cells := int(sheet.count().sum()))}
    if file.sheet is not None and file.sheet not in filled:
        raise DatasetOptionError(f"{file.name} has no sheet {file.sheet!r} with cells; it has {', '.join(filled)}")
    if not filled:
        raise DatasetCorrupt(f"{file.name} holds no cell")
    name = file.sheet or max(filled, key=filled.__getitem__)
    note = f"{file.name} has several sheets ({', '.join(filled)}), and {name} was read; the option sheet names another"
    grid = sheets[name]
    layout = _find_layout(file, [(k + 1, row) for k, row in enumerate(grid.head(_SAMPLE).to_numpy().tolist())])
    begin = layout.rows[0][0] - 1 if layout.rows else len(grid)
    rows = grid.iloc[begin:].dropna(how="all")
    lines = rows.index.to_numpy(np.int64) + 1
    frame = rows.reset_index(drop=True).infer_objects()
    if file.keeps_empty_rows:
        frame, lines = _with_empty_rows(frame, lines, layout, range(len(grid)))
    return _finished(file, frame, lines, layout, [note] if len(filled) > 1 and file.sheet is None else [])


def _read_parquet(file: _File) -> Table:
    import pyarrow as pa
    import pyarrow.parquet as pq

    table = pq.ParquetFile(io.BytesIO(file.data)).read()
    columns = [column.cast(pa.float64()) if pa.types.is_decimal(column.type) else column for column in table.columns]
    names = distinct(table.column_names)
    frame = pa.table(columns, [str(k) for k in range(len(names))]).to_pandas(date_as_object=False)
    frame = frame.set_axis(names, axis=1)
    if DataRule.STORED_TYPES not in file.rules:
        return Table(file.name, frame)
    types = {}
    for name, column in zip(names, table.columns, strict=True):
        whole = pa.types.is_integer(column.type) or (pa.types.is_decimal(column.type) and column.type.scale == 0)
        if whole and frame[name].dtype.kind == "f":  # gaps have turned the numbers into floats
            types[name] = "integer"
            if (frame[name].abs() >= 2**53).any():
                frame[name] = np.array([None if cell is None else int(cell) for cell in column.to_pylist()], object)
        elif pa.types.is_date(column.type):
            types[name] = "date"
    index = (table.schema.pandas_metadata or {}).get("index_columns", ())
    return Table(file.name, frame, types=types, index=frozenset(name for name in names if name in index))


def _read_statistical(file: _File) -> Table:
    raw, frame, notes = read_statistical(file.name, file.suffix, file.data, file.encoding)
    declared = {key_of(name): one.column for name, one in file.schema.columns.items()} if file.schema else {}
    for name in frame.columns if DataRule.LABELLED_AMOUNTS in file.rules else ():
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


def _read_json(file: _File) -> Table:
    """Reads JSON Lines, a list of objects, or an object in one of the layouts of `DataFrame.to_json`."""
    import pandas as pd

    text = file.data.decode(file.found_encoding() or "utf-8")
    if text.lstrip().startswith("["):
        records, lines = parse_json(text), None
    elif file.suffix == ".json" and (records := _records_in_object(text)) is not None:
        lines = None
    else:
        records, numbers = [], []
        for number, line in enumerate(text.split("\n"), 1):
            if line.strip():
                try:
                    records.append(parse_json(line))
                except ValueError as error:
                    raise DatasetCorrupt(f"line {number} of {file.name} is not valid JSON: {error}") from None
                numbers.append(number)
        lines = np.array(numbers, np.int64)
    for number, record in enumerate(records, 1):
        if not isinstance(record, dict):
            raise DatasetCorrupt(f"record {number} of {file.name} is {record!r:.40}, expected an object")
    nested = any(isinstance(value, dict) for record in records[:_SAMPLE] for value in record.values())
    frame = pd.json_normalize(records) if nested else pd.DataFrame(records)
    for name in frame.select_dtypes("float").columns if DataRule.STORED_TYPES in file.rules else ():
        if name in records[0] and (frame[name].abs() >= 2**53).any():  # gaps have turned long codes into floats
            frame[name] = np.array([record.get(name) for record in records], object)
    return Table(file.name, frame.set_axis(distinct([str(column) for column in frame.columns]), axis=1), lines)


def _records_in_object(text: str) -> list[Any] | None:
    """Parses a table that is written as a single JSON object, and returns its rows without the row index.

    Returns None if the text is not such a table.
    """
    try:
        content = parse_json(text)
    except ValueError:
        return None
    if not isinstance(content, dict) or not content:
        return None
    if content.keys() == {"schema", "data"}:
        index = content["schema"].get("primaryKey", ()) if "pandas_version" in content["schema"] else ()
        unnamed = [name for name in index if re.fullmatch(r"index|level_\d+", name)]
        return [{name: cell for name, cell in row.items() if name not in unnamed} for row in content["data"]]
    if content.keys() - {"index"} == {"columns", "data"}:
        return [dict(zip(content["columns"], row, strict=True)) for row in content["data"]]
    if all(isinstance(cells, list) for cells in content.values()):
        if len(content) == 1 and all(isinstance(row, dict) for row in next(iter(content.values()))):
            return list(*content.values())
        return [dict(zip(content, row, strict=True)) for row in zip(*content.values(), strict=True)]
    if not all(isinstance(cells, dict) for cells in content.values()):
        return None
    inner = dict.fromkeys(chain.from_iterable(content.values()))
    if all(map(str.isdecimal, content)) and not all(map(str.isdecimal, inner)):  # the outer keys number the rows
        return list(content.values())
    return [{name: cells.get(row) for name, cells in content.items()} for row in inner]


_READERS: Mapping[str, Callable[[_File], Table]] = {
    **dict.fromkeys((".csv", ".tsv", ".tab", ".txt", ".dat", ".data"), _read_delimited),
    **dict.fromkeys((".xlsx", ".xls", ".ods"), _read_workbook),
    ".parquet": _read_parquet,
    **dict.fromkeys((".jsonl", ".ndjson", ".json"), _read_json),
    **dict.fromkeys(STATISTICAL_SUFFIXES, _read_statistical),
}

TABLE_SUFFIXES = tuple(_READERS)
"""The file suffixes that `load_table` reads."""
