"""Detects the layout of a table in a file: its separator, the titles above it, and its header.

The readers of data tables and of graph files both use this module. The two readers can make different assumptions, so
the functions have a parameter for each difference. A data table is rectangular and can have any column names. A graph
file may have rows of different lengths, and its first row of names is more likely to be an edge than a header.
"""

import csv
import re
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from itertools import pairwise
from statistics import mode, multimode
from typing import Any, Literal, TypeAlias

SEPARATORS = {"\t": "tabs", ";": "semicolons", "|": "bars", ",": "commas"}
"""The separators that are detected, in order of preference, with their names for messages."""

CellKind: TypeAlias = Literal["gap", "number", "date", "word"]
"""The kind of value in a table cell, where `gap` is a missing value.

Each file reader supplies its own function that classifies cells, because the readers accept different number formats.
"""

_Rows: TypeAlias = Sequence[Sequence[Any]]

_DECLARATION = re.compile(r'\ufeff?"?sep=(.?)"?\s*')
_DECIMAL_COMMA = re.compile(r"-?\d+(,\d+)?")
_ENDS_IN_DECIMAL_COMMA = re.compile(r"\S\s+\S+\s+\d+,\d+$")
_BLANK_SEPARATED = re.compile(r'"(?:[^"]|"")*"|\S+')
_HEADER_WITHIN = 5
"""The number of leading rows that are searched for a header with known names."""


def find_separator(lines: Sequence[str], *, ragged: bool, prefer: str = "", blanks: bool = True) -> str | None:
    """Detects the separator between the cells of a table.

    The result is one of `SEPARATORS`, or a space if any white space separates the cells. It is None if the table has
    only one column.

    A decimal comma is not taken for a separator.

    Arguments:
        lines: the file's non-empty lines, or a sample from the start of the file.
        ragged: whether rows may differ in length, as in an adjacency list. If so, the separator must occur in every
            line below the titles. Otherwise the result is the separator that splits the most lines into the same number
            of cells.
        prefer: the separator that the file name suggests. It is favoured unless `ragged` is set.
        blanks: whether white space may separate the cells if nothing else does.

    >>> find_separator(["age;weight", "31;70,5", "45;82,0"], ragged=False)
    ';'
    >>> find_separator(["a b 0,5", "b c 0,25"], ragged=True)
    ' '
    """
    if ragged:
        return next((mark for mark in SEPARATORS if _is_in_every_line(mark, lines)), " " if blanks else None)
    best, best_share = None, 0.0
    csv.field_size_limit(1 << 30)  # a cell may hold a long text
    for mark in SEPARATORS:
        rows = csv.reader(lines, delimiter=mark, skipinitialspace=mark != "\t")
        widths = [len(row) for row in rows if any(row) and row[0][:1] != "#"]
        width = usual_width(widths)
        if width > 1 and (share := widths.count(width) / len(widths) + 0.5 * (mark == prefer)) > best_share:
            best, best_share = mark, share
    if best == "," and all(_DECIMAL_COMMA.fullmatch(line.strip()) for line in lines[1:]):
        return None
    if best is None and blanks:
        widths = [len(split_at_blanks(line)) for line in lines]
        if len(set(widths)) <= 2 and max(widths, default=0) > 1:
            return " "
    return best


def declared_separator(line: str) -> str | None:
    """Returns the separator from an Excel declaration such as `sep=;`, or None for any other line.

    The result is empty if nothing follows `sep=`.

    >>> declared_separator("sep=;"), declared_separator("from;to")
    (';', None)
    """
    match = _DECLARATION.fullmatch(line)
    return None if match is None else match[1]


def count_titles(
    rows: _Rows,
    kind: Callable[[Any], CellKind],
    *,
    is_header: Callable[[_Rows], bool] | None = None,
    depth: int | None = None,
) -> int:
    """Returns the number of leading rows that are titles, comments or names of column groups.

    Arguments:
        rows: the cells of each non-empty row.
        kind: returns the kind of a cell.
        is_header: a function that returns whether the first of the given rows is a header with known names. If this
            function is given, a short row counts as a title only above such a header, because a short row may be data
            in a table whose rows differ in length. Otherwise titles are recognised by comparing their filled cells with
            the rows below.
        depth: the number of rows, at least 2, that are examined to decide whether a row is a title. With None, all rows
            are examined.

    >>> rows = [["Visits in May"], ["site", "count"], ["Leeds", "4"]]
    >>> count_titles(rows, lambda cell: "number" if cell.isdigit() else "word")
    1
    """
    if is_header is not None:
        filled = [_filled(row) for row in rows[:_HEADER_WITHIN]]
        return next((k for k in range(1, len(filled)) if max(filled[:k]) < filled[k] and is_header(rows[k:])), 0)
    count, width = 0, usual_width(map(extent, rows))
    while count + 1 < len(rows) and _is_title(rows[count:][:depth], width, kind):
        count += 1
    return count


def has_header(
    rows: _Rows, kind: Callable[[Any], CellKind], *, strict: bool, number: Callable[[str], float] = float
) -> bool:
    """Returns whether the first row names the columns, judged by the rows below it.

    The first row is a header if it has a word above a column of numbers or dates, or a date above a column of numbers.

    Arguments:
        rows: the cells of the rows, without titles.
        kind: returns the kind of a cell.
        strict: whether to accept only the evidence described above, and only from a column whose cells are all of one
            kind. Use it where a row of words is usually data, as in an edge list. If it is False, the majority of cells
            decides the kind of a column. The first row then also counts as a header in three more cases. It may be the
            only row. It may hold consecutive years or the numbers 0, 1, 2, and so on. Or it may hold words, at least
            one of which does not occur again in its column.
        number: converts the text of a cell of the kind `number`. It is not called if `strict` is set.

    >>> def kind(cell):
    ...     return "number" if cell.isdigit() else "word"
    >>> rows = [["Leeds", "York"], ["York", "Hull"]]
    >>> has_header(rows, kind, strict=True), has_header(rows, kind, strict=False)
    (False, True)
    """
    first, *below = rows
    if not below:
        return not strict
    kinds = [kind(cell) for cell in first]
    pairs = set(zip(kinds, column_kinds(below, len(first), kind, unanimous=strict), strict=True))
    if pairs & {("word", "number"), ("word", "date"), ("date", "number")}:
        return True
    if strict:
        return False
    numbers = [number(cell_text(cell)) for cell, one in zip(first, kinds, strict=True) if one == "number"]
    if numbers or "date" in kinds:
        consecutive = len(numbers) > 1 and all(b - a == 1 for a, b in pairwise(numbers))
        return consecutive and (numbers[0] == 0 or 1800 <= numbers[0] <= 2100)
    columns = [{cell_text(row[k]) for row in below if k < len(row)} for k in range(len(first))]
    return not all(is_blank(cell) or cell_text(cell) in column for cell, column in zip(first, columns, strict=True))


def column_kinds(
    rows: _Rows, width: int, kind: Callable[[Any], CellKind], *, unanimous: bool = False
) -> list[CellKind]:
    """Returns the most common kind of cell in each of the first `width` columns. Empty cells are not counted.

    The function `kind` classifies a cell as `number`, `date`, `word` or `gap` (empty). An empty column has the kind
    `gap`. With `unanimous`, a column of mixed kinds has the kind `word`.
    """
    kinds: list[CellKind] = []
    kind_of_text = cache(kind)  # Most texts occur many times.
    for k in range(width):
        cells = (row[k] for row in rows if k < len(row))
        found = (kind_of_text(cell) if isinstance(cell, str) else kind(cell) for cell in cells)
        column: list[CellKind] = [one for one in found if one != "gap"]
        kinds.append("gap" if not column else "word" if unanimous and len(set(column)) > 1 else mode(column))
    return kinds


def split_at_blanks(line: str) -> list[str]:
    """Splits a line at white space outside double quotes, and removes the quotes around each cell."""
    return [cell.strip('"') for cell in _BLANK_SEPARATED.findall(line)]


def usual_width(widths: Iterable[int]) -> int:
    """Returns the most common row width. A tie goes to the largest width. The result is 0 if `widths` is empty."""
    return max(multimode(widths), default=0)


def extent(row: Sequence[Any]) -> int:
    """Returns the number of cells in a row, not counting the blank cells at its end."""
    return max((k for k, cell in enumerate(row, 1) if not is_blank(cell)), default=0)


def is_blank(cell: Any) -> bool:
    """Returns whether a cell is None or holds only white space."""
    return cell is None or (isinstance(cell, str) and not cell.strip())


def cell_text(cell: Any) -> str:
    """Returns a cell as text, which is empty for None."""
    return "" if cell is None else str(cell)


def _is_in_every_line(mark: str, lines: Sequence[str]) -> bool:
    """Returns whether the separator `mark` occurs in every line below the titles, other than as a decimal comma."""
    having = [mark in line for line in lines]
    first = having.index(True) if True in having else len(having)
    if not all(having[first:]) or first > len(having) // 2:
        return False
    return mark != "," or not all(map(_ENDS_IN_DECIMAL_COMMA.search, lines[first:]))


def _is_title(rows: _Rows, width: int, kind: Callable[[Any], CellKind]) -> bool:
    """Returns whether the first row is a title, a comment, a code fence, or a row of names for column groups."""
    row, after = rows[:2]
    filled = _filled(row)
    if str(row[0]).startswith("```"):
        return True
    if width == 1 or is_blank(row[0]):
        return False
    if filled == 1:
        return len(row) == 1 or width > 2 or extent(after) == width
    if filled < width and str(row[0]).startswith("#"):
        return True
    named = zip(after, column_kinds(rows[2:], len(after), kind), strict=True)
    return filled < _filled(after) and any(kind(cell) == "word" and one in ("number", "date") for cell, one in named)


def _filled(row: Sequence[Any]) -> int:
    return sum(not is_blank(cell) for cell in row)
