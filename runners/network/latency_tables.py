"""Reads a table of latencies: a matrix with or without the names of its sites, or a list of pairs."""

import json
from collections import Counter
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...games.data.errors import abridged
from ...games.data.preprocessing.columns.columns import Table
from ...games.data.preprocessing.columns.number_cells import is_gap, number_in
from ...games.data.readers.tables.cells import parse_cells
from ...topology._support.bounded_files import read_bounded
from ...topology._support.delimited import find_separator
from ...topology._support.roles import LATENCY_ROLES, Roles, name_words
from ...topology._support.units import Timed, is_quantity, quantity, seconds_in
from ...topology._support.values.mappings import by_position
from .latency_lists import MOST_SITES, LatencyTable, list_columns, read_list

_LARGEST_FILE, _MOST_LINES = 1 << 29, 10_000_000
_HEAD = 1 << 20
"""The number of bytes from which the layout of a long text file is checked, before the whole file is parsed."""

_END_WORDS = ({"from", "source", "src", "sender", "origin"}, {"to", "destination", "dest", "dst", "target", "receiver"})


def read_latencies(file: Path, roles: Roles | None = None) -> LatencyTable:
    """Reads a matrix of latencies, or a list with two sites and a latency in each line.

    The names of a matrix's sites may be in a header row, in the first column, or in both. If they are in both, a
    site may lack its row or its column. An empty cell off the diagonal is a latency that was not measured.

    Raises:
        ValueError: the file cannot be read or is too large, its layout is unclear, or a latency is invalid.
    """
    roles = Roles.of(roles)
    roles.require(LATENCY_ROLES, str(file))
    data = read_bounded(file, _LARGEST_FILE, _MOST_LINES)
    return _parse(str(file), data, json.dumps(roles.columns, default=dict), roles.key)


@lru_cache(maxsize=1)  # Every trial of a study reads the same file.
def _parse(source: str, data: bytes, columns_json: str, key: str) -> LatencyTable:
    roles = Roles(json.loads(columns_json), key)
    if len(data) > _HEAD and b"\0" not in (head := data[:_HEAD]) and not head.lstrip().startswith((b"[", b"{")):
        table, header = _cells(source, head.rpartition(b"\n")[0], roles)
        if table.frame.shape[1] < 3 < len(table.frame):
            raise _not_square(source, f"more than {len(table.frame):,}", table.frame.shape[1], roles)
    table, header = _cells(source, data, roles)
    if not table.frame.size:
        raise ValueError(f"{source} holds no latencies, expected a square matrix or a list of pairs")
    if not roles.columns and _columns_are_sites(table, header):
        return _matrix(source, table, header, roles)
    rows, columns = table.frame.shape
    ends = [{k for k, name in enumerate(header) if words.intersection(name_words(name))} for words in _END_WORDS]
    named = bool(roles.columns) or (all(ends) and ends[0] != ends[1])
    worded = columns > 2 and _are_names(table.frame.iloc[:100, 1].dropna().astype(str).tolist())
    if (named or worded or rows > columns + 1) and (places := list_columns(source, table, header, roles)):
        return read_list(source, table, header, places, roles)
    if roles.columns:
        raise roles.unclear(f"it is unclear which columns of {source} name the sites", "from: 1, to: 2, latency: 3")
    if rows > columns + 1:
        raise _not_square(source, str(rows), columns, roles)
    return _matrix(source, table, header or None, roles)


def _columns_are_sites(table: Table, header: Sequence[str]) -> bool:
    """Returns whether the columns after the first are named after rows, which marks a matrix of any height."""
    return len(header) > 2 and set(header[1:]) <= set(table.frame.iloc[:, 0].unique())


def _not_square(source: str, rows: str, columns: int, roles: Roles) -> ValueError:
    return roles.unclear(
        f"{source} has {rows} rows and {columns} columns of latencies, expected a square matrix with one row and one "
        "column for each site, or a list of pairs",
        "from: 1, to: 2, latency: 3",
    )


def _cells(source: str, data: bytes, roles: Roles) -> tuple[Table, list[str]]:
    """Returns the cells of a table, and its header, which is empty if it has none."""
    lines = [line for line in data[: 1 << 16].decode("latin-1").splitlines()[:8] if line.strip() and line[0] != "#"]
    separator = None  # The table reader detects all others. A matrix never has one column of decimal commas.
    if lines and b"\0" not in data[:1024]:
        separator = {" ": " ", None: ","}.get(find_separator(lines, ragged=False))
    headed: list[bool] = []

    def is_header(cells: Sequence[str]) -> bool:
        headed.append(roles.is_header(cells) or _are_names(cells[1:]))
        return headed[-1]

    table = parse_cells(source, data, is_header=is_header, separator=separator)
    return table, [str(name) for name in table.frame.columns] if not headed or headed[-1] else []


def _matrix(source: str, table: Table, above: list[str] | None, roles: Roles) -> LatencyTable:
    # The cells stay objects, because an array of strings pads every cell to the length of the longest.
    stripped = np.vectorize(lambda cell: str(cell).strip(), otypes=[object])
    cells = stripped(table.frame.astype(object).fillna("").to_numpy())
    numbered = above is None and _has_numbered_margins(cells)
    if numbered or (above is None and _begins_with_numbered_sites(cells)):
        above, cells = cells[0].tolist(), cells[1:]
    left = None
    if numbered or _are_names(cells[:, 0].tolist()) or (above is not None and cells.shape[1] == len(cells) + 1):
        left, cells, above = cells[:, 0].tolist(), cells[:, 1:], above and above[1:]
    if len(cells) != cells.shape[1] and set(left or ()).isdisjoint(above or ()):
        raise _not_square(source, str(len(cells)), cells.shape[1], roles)
    names = left or above
    lost_names = above and not left and len(cells) > 1 and (cells[:, 0] == "").all()
    if lost_names or (above and "" in (left or ())):
        raise ValueError(f"{source} has a row without the name of its site; name it in the first column, or remove it")
    if twice := [name for name, count in Counter(names or ()).items() if count > 1]:
        raise ValueError(f"{source} has two rows for the site {twice[0]!r:.60}, expected one")
    notes = table.notes
    if left and above:
        names, cells = _squared(source, cells, left, above)
        if partial := sorted(set(left) ^ set(above)):
            notes = (*notes, f"{source} has only a row or only a column for the sites {abridged(partial, 6)}")
    labels = names or [f"site {k}" for k in range(len(cells))]
    return LatencyTable(tuple(names) if names else None, *_times(cells, labels, source), notes)


def _squared(source: str, cells: NDArray[Any], left: list[str], above: list[str]) -> tuple[list[str], NDArray[Any]]:
    """Returns the names of all sites, and a matrix with a row and a column for each. Added cells are empty."""
    only_rows = sorted(set(left) - set(above))
    only_columns = sorted(set(above) - set(left))
    if only_rows and only_columns:  # The two may be spellings of one site.
        raise ValueError(
            f"{source} has a row but no column for the site {only_rows[0]!r:.60}, and a column but no row for "
            f"{only_columns[0]!r:.60}; spell them alike, or add an empty row if they are different sites"
        )
    names = max(left, above, key=len)
    if len(left) != len(above) and len(names) > MOST_SITES:
        raise ValueError(f"{source} has {len(names):,} sites, expected at most {MOST_SITES:,}; use a part of it")
    index = by_position(names)
    square = np.full((len(names), len(names)), "", object)
    square[np.ix_([index[name] for name in left], [index[name] for name in above])] = cells
    return names, square


def _are_names(cells: Sequence[str]) -> bool:
    """Returns whether the cells hold names of sites.

    They do if no cell is a number or a time, and at least one cell is not a missing value such as NA.
    """
    numbers = (seconds_in(cell) is not None or seconds_in(f"{cell.replace(',', '.')} s") is not None for cell in cells)
    return not any(numbers) and not all(map(is_gap, cells))


def _begins_with_numbered_sites(cells: NDArray[Any]) -> bool:
    """Returns whether the first row holds numbers that name the sites, as pandas writes them."""
    rows, columns = cells.shape
    counted = [[str(k + first) for k in range(columns)] for first in (0, 1)]
    return rows == columns + 1 and cells[0].tolist() in counted


def _has_numbered_margins(cells: NDArray[Any]) -> bool:
    """Returns whether numbers name the sites in the first row and in the first column, one of which may lack some."""
    if min(cells.shape) < 2 or is_quantity(cells[0, 0]) or cells[0, 0] == cells[1, 1]:
        return False
    above = set(cells[0, 1:])
    left = set(cells[1:, 0])
    if len(cells) == cells.shape[1]:
        return above == left
    return above < left or left < above


def _times(cells: NDArray[Any], names: Sequence[str], source: str) -> tuple[NDArray[np.float64], NDArray[np.bool_]]:
    """Parses the cells of a latency matrix.

    It returns the matrix of latencies, and a boolean matrix that marks the cells that were written with a unit.
    A missing latency is NaN, or 0 on the diagonal.
    """
    import pandas as pd

    def place(i: int, j: int) -> str:
        return f"the latency from {names[i]:.60} to {names[j]:.60} in {source}"

    values = np.array(pd.to_numeric(cells.ravel(), errors="coerce"), np.float64).reshape(cells.shape)
    timed, commas = np.zeros(cells.shape, np.bool_), dict[tuple[int, int], bool]()
    missing = cells == ""
    for i, j in np.argwhere(np.isnan(values) & ~missing).tolist():
        text = cells[i, j]
        if is_gap(text):
            missing[i, j] = True
            continue
        if "," in text and (spelled := number_in(text)) is not None:
            commas[i, j], text = spelled.thousands is not None, f"{spelled.value} {spelled.unit}"
        time = quantity(text, "time", place(i, j))
        values[i, j], timed[i, j] = time, isinstance(time, Timed)
    if commas and all(commas.values()):
        i, j = next(iter(commas))
        raise ValueError(f"{place(i, j)} is {cells[i, j]}, whose comma may be a decimal mark or not; write it without")
    for i, j in np.argwhere(~(np.isfinite(values) | missing) | (values < 0))[:1].tolist():
        raise ValueError(
            f"{place(i, j)} is {cells[i, j]:.60}, expected a finite time of at least 0; leave the cell empty if none "
            "was measured"
        )
    np.fill_diagonal(values, np.nan_to_num(values.diagonal()))
    return values, timed
