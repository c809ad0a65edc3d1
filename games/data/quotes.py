"""Splits delimited text into records, and distinguishes cells of several lines from stray quotes.

A quote at the start of a cell extends the cell to the next quote, even across lines. If it is a ditto mark or a typing
error, the rows in between would become one cell, which a model would learn and publish verbatim.
"""

import csv
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain
from statistics import multimode

from .columns import is_gap

_NUMERIC = re.compile(r"[-+.,:/ ]*\d[-+.,:/ \dTZeE%]*")
"""A number, a date or a time."""

_MANY_LINES = 10
"""Lines from which on an equal number of cells in each is no coincidence."""


def split_records(
    lines: Iterator[str], separator: str, sample: Sequence[str], strays: list[int]
) -> Iterator[tuple[int, list[str]]]:
    r"""The number of the first line of each record, and its cells. A stray quote is read as an ordinary character.

    Arguments:
        lines: of the file, with their line ends.
        separator: between cells.
        sample: the first lines, which show what a row looks like; empty to accept every quote as a delimiter.
        strays: receives the numbers of the lines with a stray quote.

    >>> lines, strays = ['1,"\n', "2,calm\n", '3,"\n', '4,"two\n', 'lines"\n'], []
    >>> [cells for _, cells in split_records(iter(lines), ",", lines, strays)], strays
    ([['1', '"'], ['2', 'calm'], ['3', '"'], ['4', 'two\nlines']], [1, 3])
    """
    csv.field_size_limit(1 << 30)  # texts may be long
    begin, consumed, again = 1, list[str](), list[str]()
    shape = None

    def remembered() -> Iterator[str]:
        for line in chain(again, lines):
            consumed.append(line)
            yield line

    while True:
        for cells in csv.reader(remembered(), delimiter=separator, skipinitialspace=separator != "\t"):
            if len(consumed) > 1 and sample:
                shape = shape or _RowShape(sample, separator)
                if shape.are_rows(consumed):
                    break
            yield begin, cells
            begin += len(consumed)
            consumed.clear()
        else:
            return
        assert shape is not None  # it has found the stray quote
        # The quote that ended the record may open a real cell of several lines: only such a line is read again.
        again = [consumed.pop()] if shape.opens_cell(consumed[-1]) else []
        for line in consumed:
            cells, stray = shape.split(line)
            strays += [begin] * (stray is not None)
            yield begin, cells
            begin += 1
        consumed.clear()


class _RowShape:
    """What the rows of a table look like: their width, the columns of numbers, and the values that recur."""

    def __init__(self, sample: Sequence[str], separator: str) -> None:
        sign, blanks = re.escape(separator), "" if separator == "\t" else " *"
        self._cell = re.compile(rf'{blanks}(?:"((?:[^"]|"")*+)" *(?={sign}|\Z)|([^{sign}]*))')
        rows = [self.split(line)[0] for line in sample if line.strip() and not line.count('"') % 2]
        self._width = max(multimode(map(len, rows)), default=0)
        columns = zip(*(row for row in rows[1:] if len(row) == self._width), strict=True)
        self._numeric: set[int] = set()
        self._recurring: dict[int, set[str]] = {}
        for k, column in enumerate(columns):
            counts = Counter(cell for cell in column if not is_gap(cell.strip()))
            if sum(n for cell, n in counts.items() if _NUMERIC.fullmatch(cell)) > 0.9 * counts.total():
                self._numeric.add(k)
            elif 0 < len(counts) <= counts.total() / 2:
                self._recurring[k] = set(counts)

    def split(self, text: str) -> tuple[list[str], int | None]:
        """The cells of a text, and the position of the first one that begins with a quote and does not end with one."""
        text, position = text.rstrip("\r\n"), 0
        cells: list[str] = []
        stray = None
        while position <= len(text) and (match := self._cell.match(text, position)):
            if match[1] is None and match[2].startswith('"') and stray is None:
                stray = len(cells)
            cells.append(match[2] if match[1] is None else match[1].replace('""', '"'))
            position = match.end() + 1
        return cells, stray

    def opens_cell(self, line: str) -> bool:
        """Whether a line may open a cell of several lines: it has an open quote that is not a ditto mark in a row."""
        cells, stray = self.split(line)
        return stray is not None and (cells[stray] != '"' or len(cells) != self._width)

    def are_rows(self, lines: Sequence[str]) -> bool:
        """Whether lines that a quote joins into one record are rows of their own."""
        first, column = self.split(lines[0])
        if column is None or len(first) != self._width:
            return False
        rest = [self.split(line)[0] for line in lines[1:] if line.strip()]
        full = [row for row in rest if len(row) == self._width]
        malformed = self.split("".join(lines))[1] is not None
        ditto = first[column] == '"' and bool(rest) and '"' in rest[-1]
        if malformed or ditto:
            return bool(full) and 2 * len(full) >= len(rest)
        if self._width > 1 and len(full) == len(rest) >= _MANY_LINES and not any(row[-1] == "" for row in full):
            return True
        typical = sum(self._is_typical(row, column) for row in full)
        enough = len(rest) > 1 or self._width > 2  # one typical cell in one line is no reason to doubt a closed quote
        return enough and self._is_typical(first, column) and 2 * typical > len(rest)

    def _is_typical(self, row: Sequence[str], quoted: int) -> bool:
        """Whether most cells of a row, apart from the one with the quote, are of their column's kind."""
        filled = {k: cell for k, cell in enumerate(row) if k != quoted and not is_gap(cell.strip())}
        fits = [_NUMERIC.fullmatch(filled[k]) is not None for k in self._numeric if k in filled]
        fits += [filled[k] in values for k, values in self._recurring.items() if k in filled]
        return 2 * sum(fits) > len(fits)
