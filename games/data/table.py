"""Reads a user's tables from files: delimited text, workbooks, Parquet and JSON."""

import csv
import gzip
import io
import json
import os
import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, islice, pairwise
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology.encodings import encoding_of
from .cells import Table, are_codes, clean, is_gap, key_of, number_in
from .dataset import Dataset, dataset_of, distinct, find_column, require_few_columns
from .errors import DatasetCorrupt, DatasetError, DatasetNotFound, DatasetOptionError


def load_table(
    file: str | Path,
    label: str | None = None,
    *,
    header: bool | None = None,
    encoding: str | None = None,
    sheet: str | None = None,
    **options: Any,
) -> Dataset:
    """The table in a file, a column a variable; see `dataset_of` for the columns.

    Separator, encoding, and the line of names are found. Titles above it, empty lines and empty columns are passed
    over. `Dataset.notes` says what was left out or had to be guessed.

    Arguments:
        file: `.csv`, `.tsv` or `.txt`, `.xlsx`, `.xls` or `.ods`, `.parquet`, `.json` or `.jsonl`; or one of them with
            `.gz` after it.
        header: whether the first line names the columns; None to find it. Without one they are `column 1`, `column 2`…
        encoding: of a text file, such as `cp1252`; None to find it.
        sheet: of a workbook; None for the one with most cells.
        label, options: as for `dataset_of`.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: it holds no such table.
        DatasetOptionError, UnknownNameError: as `dataset_of`.
    """
    wide = options.get("columns") is not None or bool(options.get("drop"))
    return dataset_of(read_cells(file, header=header, encoding=encoding, sheet=sheet, wide=wide), label, **options)


_OF_FILES = ("file", "header", "encoding", "sheet")


def load_tables(files: Sequence[Mapping[str, Any]]) -> list[Dataset]:
    """Several files as the parts of one table: with one set of categories and one scale.

    Arguments:
        files: of each the arguments of `load_table`. A column that is the label or the player's in one of them is
            called as in the first; a column that one lacks is empty there.

    Raises:
        DatasetOptionError: the files are to be understood differently.
        DatasetNotFound, DatasetCorrupt, UnknownNameError: as `load_table`.
    """
    import pandas as pd

    options = [
        {key: value for key, value in one.items() if key not in (*_OF_FILES, "label", "player")} for one in files
    ]
    if any(one != options[0] for one in options):
        raise DatasetOptionError(
            "tables of several players are read as one, so that only file, label, player, header, encoding and sheet "
            f"may differ between them, but the other options are {options}"
        )
    tables: list[Table] = []
    for one in files:
        cells = read_cells(**{key: value for key, value in one.items() if key in _OF_FILES}, wide=bool(options[0]))
        names = [str(column) for column in cells.frame.columns]
        called = {}
        for role in ("label", "player"):
            if one.get(role) is not None:
                called[find_column(cells.name, one[role], names)] = files[0].get(role) or one[role]
        same = {key_of(column): column for column in (tables[0].frame.columns if tables else ())}
        called = {column: called.get(column) or same.get(key_of(column), column) for column in names}
        if len(set(called.values())) < len(names):
            raise DatasetCorrupt(f"{cells.name} has two columns for {Counter(called.values()).most_common(1)[0][0]!r}")
        tables.append(replace(cells, frame=cells.frame.rename(columns=called)))
    sizes = [len(table.frame) for table in tables]
    shared = set.intersection(*(set(table.frame.columns) for table in tables))
    lacking = [
        f"{table.name} has no column {column!r}, which other files have"
        for column in dict.fromkeys(chain.from_iterable(table.frame.columns for table in tables))
        for table in tables
        if column not in table.frame.columns
    ]
    if not shared:
        raise DatasetCorrupt(f"{' and '.join(dict.fromkeys(t.name for t in tables))} have no column in common")
    whole = Table(
        ", ".join(dict.fromkeys(table.name for table in tables)),
        pd.concat([table.frame for table in tables], ignore_index=True),
        None,
        tuple(dict.fromkeys((*lacking, *chain.from_iterable(table.notes for table in tables)))),
        {name: unit for table in tables for name, unit in table.units.items()},
        frozenset().union(*(table.codes for table in tables)),
    )
    found = dataset_of(whole, files[0].get("label"), player=files[0].get("player"), **options[0])
    ends = np.cumsum(sizes)
    return [
        replace(found.select(np.arange(end - size, end)), name=table.name)
        for table, size, end in zip(tables, sizes, ends, strict=True)
    ]


_ROOM = 12
"""Bytes of memory that a byte of a file takes while it is read."""


def read_cells(file: str | Path, **how: Any) -> Table:
    """The cells of a table in a file as they stand: no text becomes a number, a date or a gap.

    `how` takes the options of `_File`: header, encoding, sheet and wide.
    """
    where = Path(file)
    packed = where.suffix.lower() == ".gz"
    suffix = Path(where.stem if packed else where).suffix.lower()
    if suffix not in _READERS:
        raise DatasetOptionError(f"{where.name} has suffix {suffix!r}, expected one of {', '.join(_READERS)}")
    try:
        _require_room(where)
        data = gzip.decompress(where.read_bytes()) if packed else where.read_bytes()
        found = _READERS[suffix](_File(where.name, suffix, data, **how))
    except DatasetError:
        raise
    except OSError as error:
        raise DatasetNotFound(f"{where} cannot be read: {error.strerror or error}") from error
    except Exception as error:  # pandas and pyarrow have dozens of errors for damaged files
        raise DatasetCorrupt(f"{where} is no table ({type(error).__name__}: {error!s:.200})") from error
    if not len(found.frame):
        raise DatasetCorrupt(f"{where} holds no row below the names of its columns")
    if not how.get("wide", True):
        require_few_columns(found.name, found.frame.shape[1])
    return found if _READERS[suffix] is _delimited else replace(found, codes=_codes(found.frame))


def _codes(frame: Any) -> frozenset[str]:
    """The columns of texts that look like numbers, of a file that has numbers too, so that quotes mean something."""
    codes = set()
    for name in frame.columns:
        there = frame[name].dropna()
        if there.dtype == object or there.dtype == "str":
            texts = list(dict.fromkeys(map(str, there)))
            numbers = (
                [number_in(text) for text in texts] if len(texts) <= len(there) / 2 and are_codes(texts) else [None]
            )
            if all(number is not None and not number.unit for number in numbers):
                codes.add(name)
    return frozenset(codes)


def _require_room(where: Path) -> None:
    size, memory = where.stat().st_size, os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    if size * _ROOM > memory:
        raise DatasetOptionError(
            f"{where.name} has {size / 1e9:,.1f} GB, and {memory / 1e9:,.1f} GB of memory hold tables of up to "
            f"{memory / _ROOM / 1e9:,.1f} GB; take a sample of its rows, or fewer columns"
        )


@dataclass(frozen=True)
class _File:
    """The content of a file, and how it is to be read; see `load_table`."""

    name: str
    suffix: str
    data: bytes
    header: bool | None = None
    encoding: str | None = None
    sheet: str | None = None
    wide: bool = True
    """Whether it may have more columns than models can learn, because some are left out later."""


_Row = tuple[int, list[Any]]
"""The line in which a row begins, and its cells."""

_SAMPLE = 200
"""Rows that are looked at to understand a file, unless they are long."""

_FEW_ROWS = 5
_SAMPLE_LETTERS = 1 << 18
_SAMPLE_CELLS = 1 << 14
_CHUNK = 1 << 16


def _delimited(file: _File) -> Table:
    import pyarrow as pa
    import pyarrow.compute as pc

    encoding = file.encoding or encoding_of(file.data)
    if encoding is None:
        raise DatasetCorrupt(f"{file.name} is no text; save it as CSV UTF-8")
    notes = []
    if file.encoding is None and not encoding.startswith("utf"):
        notes.append(
            f"{file.name} is no UTF-8, and was read as {encoding}; if letters are wrong, set the option encoding"
        )

    def text() -> io.TextIOWrapper:
        return io.TextIOWrapper(io.BytesIO(file.data), encoding, newline="")

    try:
        with text() as stream:
            start = [line for line in islice(stream, 2 * _SAMPLE) if line.strip()]
            start = start[: max(_FEW_ROWS, _SAMPLE_LETTERS // max(map(len, start), default=1))]
        separator = _separator(file, start)
        with text() as stream:
            rows = _rows(stream, separator)
            layout = _Layout.of(file, list(islice(rows, len(start) + 1)), separator, start)
            rows, chunks = chain(layout.rows, rows), []
            lines, short, last = list[int](), list[tuple[int, int]](), (0, [""])
            while chunk := list(islice(rows, _CHUNK)):
                last = chunk[-1]
                if kept := list(_fitted(file, layout, chunk, lines, short)):
                    chunks.append(
                        [pa.array([c or None for c in cells], pa.string()) for cells in zip(*kept, strict=True)]
                    )
    except UnicodeDecodeError as error:
        line = file.data[: error.start].count(b"\n") + 1
        raise DatasetCorrupt(f"line {line} of {file.name} is not {encoding}; set the option encoding") from error
    if last[1] and "\n" in last[1][-1] and file.data.count(b'"') % 2:
        raise DatasetCorrupt(f"line {last[0]} of {file.name} opens a quote that is never closed; close or delete it")
    columns = [pa.chunked_array(parts, pa.string()) for parts in zip(*chunks, strict=True)]
    columns = columns or [pa.chunked_array([], pa.string()) for _ in layout.names]
    for line, size in short:  # Excel leaves out the last cells of a line only where they are often empty
        if any(
            column.null_count <= sum(there <= k for _, there in short) for k, column in enumerate(columns) if k >= size
        ):
            raise _miscounted(file, layout, line, size, "fewer")
    columns = [pc.replace_substring_regex(column, _MARKED, r"\1") for column in columns]
    frame = pa.table(columns, [str(k) for k in range(len(columns))]).to_pandas()
    return _finished(file, frame.set_axis(range(len(columns)), axis=1), np.array(lines, np.int64), layout, notes)


def _rows(stream: Iterator[str], separator: str) -> Iterator[_Row]:
    if separator == " ":
        for number, line in enumerate(stream, 1):
            yield number, [cell.strip('"') for cell in _BLANK_SEPARATED.findall(line)]
        return
    csv.field_size_limit(1 << 30)  # texts may be long
    reader = csv.reader(stream, delimiter=separator, skipinitialspace=separator != "\t")
    begin = 1
    for cells in reader:
        yield begin, cells
        begin = reader.line_num + 1


_BLANK_SEPARATED = re.compile(r'"(?:[^"]|"")*"|\S+')
_MARKED = r"^'([=+\-@\t\r])"
"""An apostrophe that keeps a spreadsheet from taking a text for a formula."""
_DECIMAL_COMMA = re.compile(r"-?\d+(,\d+)?")
_SEPARATORS = "\t;|,"
_NONE = "\x1f"


def _separator(file: _File, start: Sequence[str]) -> str:
    """What stands between the cells: what cuts most lines into the same number of them."""
    if start and (told := re.fullmatch(r"\ufeff?\"?sep=(.)\"?\s*", start[0])):  # as Excel reads it
        return told[1]
    best, found = 0.0, ""
    for separator in _SEPARATORS:
        counts = Counter(len(row) for _, row in _rows(iter(start), separator) if any(row) and row[0][:1] != "#")
        if counts:
            cells, lines = max(counts.items(), key=lambda one: (one[1], one[0]))
            share = lines / counts.total() + (0.5 if separator == "\t" and file.suffix in (".tsv", ".tab") else 0)
            if cells > 1 and share > best:
                best, found = share, separator
    if found == "," and all(_DECIMAL_COMMA.fullmatch(line.strip()) for line in start[1:]):
        return _NONE
    if found or file.suffix not in (".txt", ".dat", ".data"):
        return found or _NONE
    counts = Counter(len(row) for _, row in _rows(iter(start), " "))
    return " " if counts and len(counts) <= 2 and max(counts) > 1 else _NONE


@dataclass(frozen=True, eq=False)
class _Layout:
    """Where the rows of a grid begin, and what its columns are called."""

    names: list[str]
    """Empty where a column has none."""
    rows: list[_Row]
    """Those of the sample below the names."""
    header: list[str]
    notes: tuple[str, ...]
    units: Mapping[int, str]

    @staticmethod
    def of(file: _File, sample: list[_Row], separator: str = "", start: Sequence[str] = ()) -> "_Layout":
        """The layout that the first rows of a file show."""
        rows = [(line, row) for line, row in sample if any(not _blank(cell) for cell in row)]
        if rows and separator and re.match(r"\ufeff?sep=", str(rows[0][1][0])):
            rows = rows[1:]
        notes: list[str] = []
        extents = Counter(_extent(row) for _, row in rows)
        width = max(extents, key=lambda size: (extents[size], size), default=0)
        if not file.wide:
            require_few_columns(file.name, width)
        seen = max(_FEW_ROWS, _SAMPLE_CELLS // max(width, 1))
        while len(rows) > 1 and file.header is not False and _is_title([row for _, row in rows[:seen]], width):
            line, row = rows.pop(0)
            shown = " ".join(str(cell) for cell in row if not _blank(cell))
            notes.append(f"line {line} is above the table and was passed over: {shown[:60]!r}")
        if not rows:
            return _Layout([], [], [], tuple(notes), {})
        line, first = rows[0]
        below = [row for _, row in rows[1:seen]]
        if not (_names_columns(first, below) if file.header is None else file.header):
            if file.header is None:
                notes.append(
                    f"the first line holds data, so that the columns are called column 1 to column {_extent(first)}; "
                    "if it names them, set the option header to true"
                )
            width = max(_extent(first), width)
            return _Layout([f"column {k}" for k in range(1, width + 1)], rows, [], tuple(notes), {})
        rows = rows[1:]
        names = [re.sub(_MARKED, r"\1", re.sub(r"\s+", " ", clean(_shown(cell)))) for cell in first]
        while names and not names[-1] and len(names) > width:
            names.pop()
        if names and re.match(r"#.", names[0]):
            names[0] = names[0].lstrip("# ")
        if _has_row_names(names, rows, separator, start):
            names.insert(0, "row.names")
        units = {}
        if len(rows) > 1 and (units := _units(rows[0][1], below[1:])):
            notes.append(f"line {rows.pop(0)[0]} holds units")
        return _Layout(names, rows, [_shown(cell) for cell in first], tuple(notes), units)


def _shown(cell: Any) -> str:
    return "" if cell is None else str(cell)


def _blank(cell: Any) -> bool:
    return cell is None or (isinstance(cell, str) and not cell.strip())


def _extent(row: Sequence[Any]) -> int:
    """Cells up to the last one that is filled."""
    return max((k for k, cell in enumerate(row, 1) if not _blank(cell)), default=0)


def _is_title(rows: Sequence[Sequence[Any]], width: int) -> bool:
    """Whether the first row is a title above the names, a comment, or names groups of columns."""
    row, after = rows[:2]
    filled = sum(not _blank(cell) for cell in row)
    if str(row[0]).startswith("```"):
        return True
    if width == 1 or _blank(row[0]):
        return False
    if filled == 1:
        return len(row) == 1 or width > 2 or _extent(after) == width
    if filled < width and str(row[0]).startswith("#"):
        return True
    named = zip(after, _kinds(rows[2:], len(after)), strict=True)
    return filled < sum(not _blank(cell) for cell in after) and any(
        _kind(cell) == "word" and kind in ("number", "date") for cell, kind in named
    )


def _kind(cell: Any) -> str:
    """What a cell looks like: a gap, a number, a date or a word."""
    if _blank(cell):
        return "gap"
    if not isinstance(cell, str):
        return "date" if hasattr(cell, "isoformat") else "word" if isinstance(cell, bool) else "number"
    text = clean(cell)
    if is_gap(text):
        return "gap"
    if (found := number_in(text)) is not None and not found.unit:
        return "number"
    return "date" if re.fullmatch(r"\d+[-/.:]\d+([-/.: T]\d+)*Z?", text) else "word"


def _kinds(rows: Sequence[Sequence[Any]], width: int) -> list[str]:
    """What most cells of each column look like."""
    found = []
    for k in range(width):
        counts = Counter(_kind(row[k]) for row in rows if k < len(row))
        counts.pop("gap", None)
        found.append(counts.most_common(1)[0][0] if counts else "gap")
    return found


def _names_columns(first: Sequence[Any], below: Sequence[Sequence[Any]]) -> bool:
    """Whether a line names the columns, going by the rows below it."""
    if not below:
        return True
    mine, theirs = [_kind(cell) for cell in first], _kinds(below, len(first))
    if any(
        (m == "word" and t in ("number", "date")) or (m, t) == ("date", "number")
        for m, t in zip(mine, theirs, strict=True)
    ):
        return True
    numbers = [number_in(_shown(cell)).value for cell, m in zip(first, mine, strict=True) if m == "number"]  # type: ignore[union-attr]
    if numbers or "date" in mine:  # years, or the numbers of columns without names
        running = len(numbers) > 1 and all(b - a == 1 for a, b in pairwise(numbers))
        return running and (numbers[0] == 0 or 1800 <= numbers[0] <= 2100)
    known = [{_shown(row[k]) for row in below if k < len(row)} for k in range(len(first))]
    return not all(_blank(cell) or _shown(cell) in there for cell, there in zip(first, known, strict=True))


def _has_row_names(names: Sequence[str], rows: Sequence[_Row], separator: str, start: Sequence[str]) -> bool:
    """Whether R wrote the file: with a name for each row, and none for their column."""
    if not separator or len(rows) < 2 or any(len(row) != len(names) + 1 for _, row in rows):
        return False
    different = len({row[0] for _, row in rows}) == len(rows)
    return different and (separator != "," or all(line.startswith('"') for line in start))  # else a decimal comma


def _units(row: Sequence[Any], below: Sequence[Sequence[Any]]) -> dict[int, str]:
    """The units in a row that holds nothing else; empty if it is no such row."""
    kinds = _kinds(below, len(row))
    found = {k: clean(_shown(cell)) for k, cell in enumerate(row) if not _blank(cell)}
    numbers = {k for k, kind in enumerate(kinds) if kind == "number"}
    fits = found and set(found) <= numbers and all(_kind(cell) in ("word", "gap") for cell in row)
    return (
        {k: unit.strip("()[]") for k, unit in found.items() if unit != "-"}
        if fits and any(_kind(cell) == "word" for cell in row)
        else {}
    )


def _fitted(
    file: _File, layout: _Layout, rows: Sequence[_Row], lines: list[int], short: list[tuple[int, int]]
) -> Iterator[list[str]]:
    """The rows that hold something, each with as many cells as there are columns.

    Their lines are added to `lines`, those that end early to `short`, with how many cells they have.
    """
    width = len(layout.names)
    for line, row in rows:
        if len(row) != width:
            extent = _extent(row)
            if not extent or row[0].startswith("```"):
                continue
            if extent > width:
                raise _miscounted(file, layout, line, extent, "more")
            if len(row) < width:
                short.append((line, len(row)))
            row = [*row[:width], *[""] * (width - len(row))]
        elif not any(row) or row == layout.header:
            continue
        lines.append(line)
        yield row


def _miscounted(file: _File, layout: _Layout, line: int, cells: int, which: str) -> DatasetCorrupt:
    names = layout.names
    remedy = "add the missing cells, or their separators"
    if which == "more":
        remedy = "put cells that hold a separator, such as 36,6, in quotes, or separate by semicolons"
    return DatasetCorrupt(
        f"line {line} of {file.name} has {cells} cells, {which} than the {len(names)} columns "
        f"({', '.join(names[:4])}{', …' * (len(names) > 4)}); {remedy}"
    )


_TOTALS = frozenset(("total", "totals", "grand total", "sum", "gesamt", "summe", "gesamtergebnis"))


def _finished(
    file: _File, frame: Any, lines: NDArray[np.int64] | None, layout: _Layout, notes: Sequence[str] = ()
) -> Table:
    """The table without what is empty throughout, columns named."""
    notes = [*notes, *layout.notes]
    names = [*layout.names, *[""] * (frame.shape[1] - len(layout.names))]
    kept = [k for k in range(frame.shape[1]) if names[k] or frame[k].notna().any()]
    called = distinct([names[k] or f"column {k + 1}" for k in kept])
    for k, name in zip(kept, called, strict=True):
        if names[k] != name:
            why = f"{names[k]!r} comes again" if names[k] else "it has no name"
            notes.append(f"column {k + 1} is called {name!r}, as {why}")
    frame = frame[kept].set_axis(called, axis=1)
    if len(frame) > 2:
        last = next((cell for cell in frame.iloc[-1] if isinstance(cell, str)), "")
        if key_of(last).rstrip(":") in _TOTALS and not (frame.iloc[:-1] == last).any(axis=None):
            where = len(frame) if lines is None else lines[-1]
            notes.append(f"line {where} holds totals and was passed over")
            frame, lines = frame.iloc[:-1], None if lines is None else lines[:-1]
    units = {called[kept.index(k)]: unit for k, unit in layout.units.items() if k in kept}
    return Table(file.name, frame, lines, tuple(notes), units)


def _workbook(file: _File) -> Table:
    import pandas as pd

    sheets = pd.read_excel(
        io.BytesIO(file.data), sheet_name=None, header=None, dtype=object, na_filter=False, engine="calamine"
    )
    sheets = {name: sheet.where(sheet != "", None) for name, sheet in sheets.items()}
    filled = [name for name, sheet in sheets.items() if sheet.notna().any(axis=None)]
    if file.sheet is not None and file.sheet not in filled:
        raise DatasetOptionError(f"{file.name} has no sheet {file.sheet!r} with cells; it has {', '.join(filled)}")
    if not filled:
        raise DatasetCorrupt(f"{file.name} holds no cell")
    name = file.sheet or max(filled, key=lambda sheet: int(sheets[sheet].notna().sum().sum()))
    notes = [
        f"{file.name} has several sheets ({', '.join(filled)}), and {name} was read; the option sheet names another"
    ]
    grid = sheets[name]
    layout = _Layout.of(file, [(k + 1, row) for k, row in enumerate(grid.head(_SAMPLE).to_numpy().tolist())])
    begin = layout.rows[0][0] - 1 if layout.rows else len(grid)
    rows = grid.iloc[begin:]
    rows = rows[rows.notna().any(axis=1)]
    lines = rows.index.to_numpy(np.int64) + 1
    frame = rows.reset_index(drop=True).infer_objects()
    return _finished(file, frame, lines, layout, notes if len(filled) > 1 and file.sheet is None else [])


def _parquet(file: _File) -> Table:
    import pyarrow as pa
    import pyarrow.parquet as pq

    found = pq.ParquetFile(io.BytesIO(file.data)).read()
    columns = [column.cast(pa.float64()) if pa.types.is_decimal(column.type) else column for column in found.columns]
    names = distinct(found.column_names)
    frame = pa.table(columns, [str(k) for k in range(len(names))]).to_pandas(date_as_object=False)
    return Table(file.name, frame.set_axis(names, axis=1))


def _json(file: _File) -> Table:
    """JSON lines, or one list of objects."""
    import pandas as pd

    text = file.data.decode(file.encoding or encoding_of(file.data) or "utf-8")
    if text.lstrip().startswith("["):
        records, lines = json.loads(text), None
    else:
        records, numbers = [], []
        for number, line in enumerate(text.split("\n"), 1):
            if line.strip():
                try:
                    records.append(json.loads(line))
                except ValueError as error:
                    raise DatasetCorrupt(f"line {number} of {file.name} is no JSON: {error}") from None
                numbers.append(number)
        lines = np.array(numbers, np.int64)
    strange = next((k for k, record in enumerate(records) if not isinstance(record, dict)), None)
    if strange is not None:
        raise DatasetCorrupt(f"record {strange + 1} of {file.name} is {records[strange]!r:.40}, expected an object")
    nested = any(isinstance(value, dict) for record in records[:_SAMPLE] for value in record.values())
    frame = pd.json_normalize(records) if nested else pd.DataFrame(records)
    return Table(file.name, frame.set_axis(distinct([str(column) for column in frame.columns]), axis=1), lines)


_READERS: Mapping[str, Callable[[_File], Table]] = {
    **dict.fromkeys((".csv", ".tsv", ".tab", ".txt", ".dat", ".data"), _delimited),
    **dict.fromkeys((".xlsx", ".xls", ".ods"), _workbook),
    ".parquet": _parquet,
    **dict.fromkeys((".jsonl", ".ndjson", ".json"), _json),
}

TABLE_SUFFIXES = tuple(_READERS)
"""What the names of files end in that `load_table` reads."""
