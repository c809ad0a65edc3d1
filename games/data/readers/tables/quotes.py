"""Splits delimited text into records, and distinguishes multi-line cells from stray quotes.

A quote at the start of a cell extends the cell to the next quote, even across lines. If the quote is a ditto mark or a
typing error, the rows in between would become one cell. A model would learn that cell and publish it verbatim.
"""

import csv
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain
from statistics import multimode

from ...preprocessing.columns.number_cells import is_gap

_NUMERIC = re.compile(r"[-+.,:/ ]*\d[-+.,:/ \dTZeE%]*")
"""Matches a number, a date or a time."""

_MANY_LINES = 10
"""A multi-line quoted cell is read as separate rows if at least this many lines follow its first line.

This applies only if each of the lines has as many cells as a row of the table.
"""


def split_records(
    lines: Iterator[str], separator: str, sample: Sequence[str], strays: list[int]
) -> Iterator[tuple[int, list[str]]]:
    r"""Yields the first line number and the cells of each record. A stray quote is read as an ordinary character.

    Arguments:
        lines: the lines of the file, with their line ends.
        separator: the character between cells.
        sample: the first lines of the file. The typical row is inferred from these lines. If the sample is empty, no
            quote is treated as stray.
        strays: an output list. If a line has a stray quote, its line number is appended to this list.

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
        assert shape is not None  # it was needed to detect the stray quote
        # The quote that ended the record may open a real cell of several lines: only such a line is read again.
        again = [consumed.pop()] if shape.opens_cell(consumed[-1]) else []
        for line in consumed:
            cells, stray = shape.split(line)
            strays += [begin] * (stray is not None)
            yield begin, cells
            begin += 1
        consumed.clear()


class _RowShape:
    """A description of a table's typical row. The description helps to distinguish stray quotes from multi-line cells.

    It records the number of cells in a row, the numeric columns, and the values that recur in each column.
    """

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
        """Splits a text into cells, and returns the cells and the index of the first cell with an unclosed quote.

        The index is None if all quotes are closed.
        """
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
        """Returns whether a line has an unclosed quote that may start a multi-line cell.

        A quote that stands alone in a cell of a complete row does not count, because it is a ditto mark.
        """
        cells, stray = self.split(line)
        return stray is not None and (cells[stray] != '"' or len(cells) != self._width)

    def are_rows(self, lines: Sequence[str]) -> bool:
        """Returns whether the lines are really separate rows, although a quote joins them into one record."""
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
        """Returns whether most cells of a row match the usual values of their columns.

        The cell with the index `quoted` is ignored.
        """
        filled = {k: cell for k, cell in enumerate(row) if k != quoted and not is_gap(cell.strip())}
        fits = [_NUMERIC.fullmatch(filled[k]) is not None for k in self._numeric if k in filled]
        fits += [filled[k] in values for k, values in self._recurring.items() if k in filled]
        return 2 * sum(fits) > len(fits)
