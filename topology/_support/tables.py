"""Reads the cells of a table file, for data, edge lists, latencies and events alike."""

import io
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from itertools import chain, islice, pairwise
from statistics import mode, multimode
from typing import Any

import numpy as np

from .input_files import MOST_BYTES, InputError, InputFile, decoded, encoding_of, read_input, suffix_of
from .phrases import abridged, counted, error_text
from .table_formats import SAMPLE_ROWS, Row, find_separator, json_frame, sheet_rows, text_rows
from .values.arrays import Integers

WORKBOOK_SUFFIXES = (".xlsx", ".xls", ".ods")
JSON_SUFFIXES = (".jsonl", ".ndjson", ".json")

MISSING_MARKS = {
    *("", "?", "??", "-", "--", "---", "–", "—", ".", "..", "...", "*", "**", "/", "\\n", "error"),
    *("n/a", "na", "n.a.", "n.a", "#n/a", "#na", "nan", "<na>", "none", "null", "nil", "nul", "(null)"),
    *("missing", "unknown", "nd", "n.d.", "k.a.", "inf", "-inf", "infinity", "-infinity"),
    *("#div/0!", "#value!", "#ref!", "#name?", "#num!", "#null!"),
}
"""The texts that mark a missing number, in lower case."""

type Header = bool | Callable[[list[str]], bool] | None

_NUMBER = re.compile(r"[-+−(]?[.,]?\d[\d.,'\s]*(?:[eE][-+]?\d+)?\)?")
_DATE = re.compile(r"\d+[-/:]\d+(?:[-/.: T+]\d+)*Z?|\d+\.\d\d?\.\d+(?:[ :]\d+)*")
_TOTAL = re.compile(r"((grand )?totals?|sum|average|mean|gesamt|summe|gesamtergebnis|mittelwert):?", re.IGNORECASE)
_MOST_TITLES = 50
_BYTES_PER_LINE = 50
"""The part of the limit on a file's size that one line uses up, however short it is."""


@dataclass(frozen=True, eq=False)
class Cells:
    """The cells of a table, without its titles and its header.

    Arguments:
        name: the name of the file.
        frame: a pandas frame with the columns 0, 1, …, in which empty cells are missing values. The cells of a text
            file are strings.
        header: the name of each column, or an empty list if the table has no header.
        lines: the number of each row's first line, `[n]`; None if the format has no lines.
        notes: sentences on what was skipped or guessed.
        separator: the character between the cells of a text file.
        guessed_encoding: the encoding of a text file, if it was neither given nor Unicode.
        sheet, sheets: the sheet of a workbook that was read, and all its sheets that have cells.
        title: the titles that `without_margins` has removed.
    """

    name: str
    frame: Any
    header: list[str]
    lines: Integers | None = None
    notes: tuple[str, ...] = ()
    separator: str | None = None
    guessed_encoding: str | None = None
    sheet: str | None = None
    sheets: tuple[str, ...] = ()
    title: str = ""

    def place(self, row: int) -> str:
        """Returns the location of a row for error messages, such as `line 7 of links.csv`."""
        return f"row {row + 1} of {self.name}" if self.lines is None else f"line {self.lines[row]} of {self.name}"

    def texts(self, rows: int | None = None) -> list[list[str]]:
        """Returns the first `rows` rows, or all, as stripped strings. An empty cell is an empty string."""
        cells = self.frame.iloc[:rows].astype(object)
        return [list(map(_text, row)) for row in cells.where(cells.notna(), "").to_numpy().tolist()]


def read_table(
    file: InputFile,
    *,
    header: Header = None,
    encoding: str | None = None,
    sheet: str | None = None,
    separator: str | None = None,
    comments: str = "",
    ragged: bool = False,
    keep_empty: bool = False,
    most_bytes: int = MOST_BYTES,
    check_width: Callable[[int], None] = lambda _: None,
) -> Cells:
    """Reads a workbook, a Parquet or JSON file, or else delimited text, according to the suffix.

    Arguments:
        header: whether the first row below the titles names the columns; None to detect it, or a function that
            decides it from the texts of a row. With False, no row is skipped as a title.
        encoding: the encoding of a text file; None to detect it.
        sheet: the sheet of a workbook; None for the one with the most cells.
        separator: the character between cells, where a space stands for any white space; None to detect it.
        comments: the characters that begin a line of comment.
        ragged: whether rows may differ in length. Short rows are then padded with empty cells.
        keep_empty: whether a row of empty cells is kept if it is above the last row.
        most_bytes: the limit on the decompressed size.
        check_width: a function that may refuse the number of columns before all rows are parsed.

    Raises:
        InputError: the file is unreadable, damaged or too large, or a row has the wrong number of cells.
    """
    name = file.name
    suffix = suffix_of(file)
    data = read_input(file, most_bytes)
    if suffix == ".parquet":
        import pandas as pd

        with parsing(name):
            return _cells_of_frame(name, pd.read_parquet(io.BytesIO(data)))
    if suffix in WORKBOOK_SUFFIXES:
        with parsing(name):
            rows, chosen, sheets = sheet_rows(name, data, sheet)
        cells = _cells_of_rows(name, rows, header, check_width, keep_empty=keep_empty)
        if sheet is None and len(sheets) > 1:
            note = f"{name} has several sheets ({', '.join(sheets)}), and {chosen} was read"
            cells = replace(cells, notes=(*cells.notes, f"{note}; the option sheet names another"))
        return replace(cells, sheet=chosen, sheets=sheets)

    if max(data.count(b"\n"), data.count(b"\r")) > most_bytes // _BYTES_PER_LINE:
        raise InputError(f"{file} holds more than {most_bytes // _BYTES_PER_LINE:,} lines; use a part of it")
    found = encoding or encoding_of(data, name)
    text = decoded(data, found, name)
    if suffix in JSON_SUFFIXES:
        with parsing(name):
            cells = _cells_of_frame(name, *json_frame(name, text, suffix))
    else:
        separator = separator or find_separator(text, suffix, comments, ragged=ragged)
        rows = text_rows(name, text, separator, comments)
        cells = _cells_of_rows(name, rows, header, check_width, separator, ragged=ragged, keep_empty=keep_empty)
    if encoding is not None or found.startswith("utf"):
        return cells
    note = f"{name} is not UTF-8, and was read as {found}; if letters are wrong, set the option encoding"
    return replace(cells, notes=(note, *cells.notes), guessed_encoding=found)


@contextmanager
def parsing(name: str) -> Iterator[None]:
    """Converts the errors of a library that parses a file to `InputError`. There are dozens for damaged files."""
    try:
        yield
    except InputError, MemoryError:
        raise
    except Exception as error:
        raise InputError(f"{name} is not a valid table ({error_text(error):.200})") from None


def kind_of(text: str) -> str:
    """Classifies a stripped cell as a missing value (`gap`), a `number`, a `date` or other text (`word`)."""
    if text.lower() in MISSING_MARKS:
        return "gap"
    if _DATE.fullmatch(text):
        return "date"
    return "number" if _NUMBER.fullmatch(text.lstrip("<>≤≥~")) else "word"


def is_total(text: str) -> bool:
    """Returns whether a stripped cell names a row or a column of totals or averages."""
    return _TOTAL.fullmatch(text) is not None


def without_margins(cells: Cells) -> Cells:
    """Removes the titles and a last row of totals from a table of edges or events that was read without a header.

    Both begin with a word that no other row has below the first. A title has no further cell, and totals only numbers.
    """
    if cells.lines is None or cells.header or len(cells.frame) < 3 or cells.frame.shape[1] < 2:
        return cells
    rows = cells.texts()
    counts = Counter(chain.from_iterable(rows))
    first = 0
    for title, *rest in rows[: min(_MOST_TITLES, len(rows) - 2)]:
        if any(rest) or kind_of(title) != "word" or counts[title] > 1:
            break
        first += 1
    name, *rest = rows[-1]
    is_player = counts[name] > 1 + (rows[first][-1] == name) or rest[-1] == "0"  # 0 ends the diagonal of a matrix.
    has_totals = is_total(name) and not is_player and "word" not in map(kind_of, rest)
    kept = slice(first, len(rows) - has_totals)
    titles = " ".join(row[0] for row in rows[:first])
    return replace(cells, frame=cells.frame[kept].reset_index(drop=True), lines=cells.lines[kept], title=titles)


def usual_kinds(rows: Sequence[Sequence[str]], width: int) -> list[str]:
    """Returns the most common `kind_of` the filled cells in each column, or `gap` if it has none."""
    columns = ([kind_of(row[k]) for row in rows if k < len(row)] for k in range(width))
    return [mode([kind for kind in column if kind != "gap"] or ["gap"]) for column in columns]


def _cells_of_frame(name: str, frame: Any, lines: Integers | None = None) -> Cells:
    header = [str(column) for column in frame.columns]
    return Cells(name, frame.set_axis(range(len(header)), axis=1), header, lines)


def _cells_of_rows(
    name: str,
    rows: Iterator[Row],
    header: Header,
    check_width: Callable[[int], None],
    separator: str | None = None,
    *,
    ragged: bool = False,
    keep_empty: bool = False,
) -> Cells:
    """Separates the titles and the header from the rows of a sheet, or of a text file if there is a `separator`."""
    start = list(islice(rows, None if ragged else SAMPLE_ROWS))
    filled = [(line, texts) for line, row in start[:SAMPLE_ROWS] if any(texts := list(map(_text, row)))]
    sample = [texts for _, texts in filled]
    width = max(multimode(map(_extent, sample)), default=0)
    check_width(width)
    titles, is_named = _find_header(sample, width, header, ragged=ragged)
    notes = [
        f"line {line} is above the table and was skipped: {' '.join(filter(None, texts))[:60]!r}"
        for line, texts in filled[:titles]
    ]
    names: list[str] = []
    first_line = filled[titles][0] if titles else 0
    if is_named:
        first_line, names = filled[titles][0] + 1, sample[titles]
        if _has_row_names(names, sample[titles + 1 :], separator):
            names = ["", *names]
        width = len(names)
    else:
        width = max(multimode(map(len, sample[titles:])), default=0)
    if ragged:
        width = max([width, *(len(row) for _, row in start)])
    least = 0 if ragged else _extent(names) or width

    repeated = dict(start)[first_line - 1] if is_named else None  # Joined files have their header several times.
    body = (row for row in chain(start, rows) if row[0] >= first_line and row[1] != repeated)
    frame, lines = _frame(_aligned(name, body, names, least, width), width, are_texts=separator is not None)
    is_kept = frame.notna().any(axis=1).to_numpy()
    if keep_empty:
        is_kept = np.logical_or.accumulate(is_kept[::-1])[::-1]
    frame = frame[is_kept].reset_index(drop=True).infer_objects()
    names = names and names + [""] * (width - len(names))
    return Cells(name, frame, names, lines[is_kept], tuple(notes), separator)


def _find_header(rows: Sequence[list[str]], width: int, header: Header, *, ragged: bool) -> tuple[int, bool]:
    """Returns the number of titles in the first non-empty rows, and whether the next row names the columns.

    A title is a single text that is not in the last column. It may have more cells above a header that is evident.
    """
    if header is False or not rows:
        return 0, False
    filled = [sum(map(bool, row)) for row in rows[:_MOST_TITLES]]
    titles = 0
    while titles + 1 < len(filled) and filled[titles] == 1 and _extent(rows[titles]) < width:
        if kind_of(max(rows[titles])) == "number":
            break
        titles += 1
    for k in range(titles + 1, len(filled)):
        # A header may lack the name of one column, so one more cell is no evidence in a row of the same length.
        is_fuller = filled[k] > max(filled[:k]) + (len(rows[k]) == len(rows[titles]))
        if is_fuller and (header(rows[k]) if callable(header) else _names_all_values(rows[k], rows[k + 1 :])):
            return k, True
    is_named = header(rows[titles]) if callable(header) else header or _names_columns(rows[titles], rows[titles + 1 :])
    return (0 if ragged and not is_named else titles), is_named


def _names_all_values(first: Sequence[str], below: Sequence[Sequence[str]]) -> bool:
    """Returns whether there are columns of numbers or dates, and a row has a word above each of them."""
    kinds = zip(first, usual_kinds(below, len(first)), strict=True)
    return {kind_of(cell) for cell, kind in kinds if kind in ("number", "date")} == {"word"}


def _names_columns(first: Sequence[str], below: Sequence[Sequence[str]]) -> bool:
    """Returns whether a row differs from the rows below it as a header does."""
    kinds = list(map(kind_of, first))
    pairs = set(zip(kinds, usual_kinds(below, len(first)), strict=True))
    if not below or pairs & {("word", "number"), ("word", "date"), ("date", "number")}:
        return True
    if "number" in kinds or "date" in kinds:  # Columns may be named after years, or numbered from 0.
        values = [cell for cell, kind in zip(first, kinds, strict=True) if kind in ("number", "date")]
        if len(values) < 2 or not all(map(str.isdecimal, values)):
            return False
        numbers = list(map(int, values))
        return all(b - a == 1 for a, b in pairwise(numbers)) and (numbers[0] == 0 or 1800 <= numbers[0] <= 2100)
    return any(cell and all(row[k : k + 1] != [cell] for row in below) for k, cell in enumerate(first))


def _has_row_names(names: Sequence[str], rows: Sequence[Sequence[str]], separator: str | None) -> bool:
    """Returns whether the rows begin with names as R writes them, in a column without a cell in the header."""
    if separator == "," or any(len(row) != len(names) + 1 for row in rows):  # A comma may be a decimal comma.
        return False
    return any(row[-1] for row in rows) and len({row[0] for row in rows}) == len(rows) > 1


def _aligned(name: str, rows: Iterable[Row], names: Sequence[str], least: int, width: int) -> Iterator[Row]:
    """Yields rows of `width` cells. Only empty cells are cut off, and only rows of `least` cells are padded."""
    for line, row in rows:
        if len(row) == width:
            yield line, row
        elif used := _extent(list(map(_text, row))):
            expected = f"the {counted(width, 'column')}" + (f" ({abridged(names, 4)})" if names else "")
            if used > width:
                raise InputError(
                    f"line {line} of {name} has {used} cells, more than {expected}; put cells that hold a separator, "
                    "such as 36,6, in quotes, or separate by semicolons"
                )
            if len(row) < least:
                raise InputError(
                    f"line {line} of {name} has {counted(len(row), 'cell')}, fewer than {expected}; add the missing "
                    "cells or their separators, or remove the line"
                )
            yield line, (row + [""] * width)[:width]


def _frame(rows: Iterator[Row], width: int, *, are_texts: bool) -> tuple[Any, Integers]:
    """Returns the cells as a frame, and the line of each row. Chunks keep few of Python's large strings alive."""
    import pandas as pd

    parts = []
    lines: list[int] = []
    while chunk := list(islice(rows, 1 << 14)):
        lines += [line for line, _ in chunk]
        cells = np.array([row for _, row in chunk], object)
        cells[cells == ""] = None
        parts.append(pd.DataFrame(cells, dtype=pd.Series([""]).dtype if are_texts else object))
    frame = pd.concat(parts, ignore_index=True) if parts else pd.DataFrame(columns=range(width))
    return frame, np.array(lines, np.int64)


def _extent(row: Sequence[str]) -> int:
    """Returns the number of cells in a row, without the empty ones at its end."""
    return max((k for k, cell in enumerate(row, 1) if cell), default=0)


def _text(cell: Any) -> str:
    if isinstance(cell, float) and cell.is_integer():
        return str(int(cell))
    return cell.isoformat() if hasattr(cell, "isoformat") else str(cell).strip()
