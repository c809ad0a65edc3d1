"""Finds the titles, names, units and totals around the rows of a text file or a workbook."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.delimited import (
    CellKind,
    cell_text,
    column_kinds,
    count_titles,
    extent,
    has_header,
    is_blank,
    usual_width,
)
from ...preprocessing.columns.columns import Table, clean, key_of
from ...preprocessing.columns.identifiers import is_saved_index
from ...preprocessing.columns.number_cells import is_gap, number_in
from .column_names import distinct
from .table_file import TableFile

Row = tuple[int, list[Any]]
"""A row of a file, as a pair that holds the row's first line number and the list of its cells."""

SAMPLE_ROWS = 200
"""The number of rows from which the layout of a file is detected. Fewer rows are used if the rows are long."""

FEW_ROWS = 5

_SAMPLE_CELLS = 1 << 14

FORMULA_GUARD = r"^'([=+\-@\t\r])"
"""Matches the apostrophe that stops a spreadsheet from interpreting a text as a formula."""

_TOTALS = frozenset(("total", "totals", "grand total", "sum", "gesamt", "summe", "gesamtergebnis"))


@dataclass(frozen=True, eq=False)
class Layout:
    """The column names of a table, and the position at which its data begins."""

    names: list[str]  # empty where a column has none
    rows: list[Row]  # the sampled rows below the header
    header: list[str]  # the raw header, which may be repeated among the rows
    notes: list[str]
    units: Mapping[int, str]
    header_line: int = 0


def find_layout(file: TableFile, sample: list[Row], separator: str = "", start: Sequence[str] = ()) -> Layout:
    """Finds the column names and the start of the data in the first rows of a file.

    It looks for title lines, then for a header, and then for a row of units. Each of these may be absent.
    """
    rows = [(line, row) for line, row in sample if not all(map(is_blank, row))]
    if rows and separator and re.match(r"\ufeff?sep=", str(rows[0][1][0])):
        rows = rows[1:]
    if not rows:
        return Layout([], [], [], [], {})
    width = usual_width(extent(row) for _, row in rows)
    file.require_width(width)
    notes, depth = [], max(FEW_ROWS, _SAMPLE_CELLS // width)
    titles = 0 if file.header is False else count_titles([row for _, row in rows], cell_kind, depth=depth)
    for line, row in rows[:titles]:
        title = " ".join(str(cell) for cell in row if not is_blank(cell))
        notes.append(f"line {line} is above the table and was skipped: {title[:60]!r}")
    rows = rows[titles:]
    first, *below = [row for _, row in rows[:depth]]
    named = file.header if file.is_header is None else file.is_header([cell_text(cell).strip() for cell in first])
    if not (has_header([first, *below], cell_kind, strict=False, number=_number) if named is None else named):
        if named is None:
            notes.append(
                f"the first line holds data, so the columns are called column 1 to column {extent(first)}; "
                "if it names them, set the option header to true"
            )
        return Layout([f"column {k + 1}" for k in range(max(extent(first), width))], rows, [], notes, {})
    header_line = rows[0][0]
    header, rows = [cell_text(cell) for cell in first], rows[1:]
    names = [re.sub(FORMULA_GUARD, r"\1", re.sub(r"\s+", " ", clean(cell))) for cell in header]
    while len(names) > width and not names[-1]:
        names.pop()
    if re.match(r"#.", names[0]):
        names[0] = names[0].lstrip("# ")
    if _has_row_names(names, rows, separator, start):
        names.insert(0, "row.names")
    units = _units_in(below[0], below[1:]) if len(below) > 1 else {}
    if units:
        notes.append(f"line {rows.pop(0)[0]} holds units")
    return Layout(names, rows, header, notes, units, header_line)


def finished_table(
    file: TableFile, frame: Any, lines: NDArray[np.int64], layout: Layout, notes: Sequence[str]
) -> Table:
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


def with_empty_rows(
    frame: Any, lines: NDArray[np.int64], layout: Layout, empty: Iterable[int]
) -> tuple[Any, NDArray[np.int64]]:
    """Inserts a row of missing values for each of the lines `empty` that is between the header and the last row."""
    inside = [line for line in empty if len(lines) and layout.header_line < line < lines[-1]]
    if not inside:
        return frame, lines
    every = np.union1d(lines, inside)
    return frame.set_axis(lines).reindex(every).reset_index(drop=True), every


def cell_kind(cell: Any) -> CellKind:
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


def _has_row_names(names: Sequence[str], rows: Sequence[Row], separator: str, start: Sequence[str]) -> bool:
    """Returns whether the file has row names as R writes them, in a first column without a header cell."""
    if not separator or len(rows) < 2 or any(len(row) != len(names) + 1 for _, row in rows):
        return False
    different = len({row[0] for _, row in rows}) == len(rows)
    return different and (separator != "," or all(line.startswith('"') for line in start))  # or a decimal comma


def _units_in(row: Sequence[Any], below: Sequence[Sequence[Any]]) -> dict[int, str]:
    """Reads a table row that gives the units of the columns, such as `kg`, and returns the units by column index.

    The result is empty if the row holds anything other than units.
    """
    kinds = column_kinds(below, len(row), cell_kind)
    units = {k: clean(cell_text(cell)) for k, cell in enumerate(row) if not is_blank(cell)}
    if set(map(cell_kind, row)) - {"gap"} != {"word"} or any(kinds[k] != "number" for k in units):
        return {}
    return {k: unit.strip("()[]") for k, unit in units.items() if unit != "-"}


def _names_totals(file: TableFile, word: str) -> bool:
    if file.blind and file.schema is not None:
        declared = {key_of(one) for entry in file.schema.columns.values() for one in entry.column.words}
        if key_of(word) in declared:
            return False
    return key_of(word).rstrip(":") in _TOTALS


def _number(text: str) -> float:
    """Returns the numeric value of a cell that `cell_kind` has classified as a number."""
    return number_in(text).value  # type: ignore[union-attr]
