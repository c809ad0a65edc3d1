"""Reads a latency matrix from a table, with or without the names of its sites."""

import gzip
from collections import Counter
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...games.data.columns import is_gap, number_in
from ...games.data.table import parse_cells
from ...topology.delimited import find_separator
from .units import Timed, is_quantity, quantity, seconds_in


class LatencyTable(NamedTuple):
    """The content of a latency matrix.

    Arguments:
        names: the names of the sites, or None.
        values: the latencies, `[sites, sites]`. Entry (i, j) is the latency from site i to site j.
        timed: a boolean matrix, `[sites, sites]`, that marks the cells that were written with a unit. The values of
            these cells are in seconds.
        notes: remarks on what was skipped or guessed while reading.
    """

    names: tuple[str, ...] | None
    values: NDArray[np.float64]
    timed: NDArray[np.bool_]
    notes: tuple[str, ...] = ()


def read_latencies(file: Path) -> LatencyTable:
    """Reads a square matrix of latencies from a table file.

    The names of the sites may be in a header row, in the first column, or in both. The diagonal may be empty.

    Raises:
        ValueError: the file cannot be read, the matrix is not square, or a latency is missing, negative or not a time.
    """
    try:
        data = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
    except (OSError, EOFError) as error:
        raise ValueError(f"{file} cannot be read: {getattr(error, 'strerror', None) or error}") from None
    return _parse(str(file), data)


@lru_cache(maxsize=1)  # Every trial of a study reads the same file.
def _parse(source: str, data: bytes) -> LatencyTable:
    lines = [line for line in data[: 1 << 16].decode("latin-1").splitlines()[:8] if line.strip() and line[0] != "#"]
    separator = None  # The table reader detects all others. A matrix never has one column of decimal commas.
    if lines and b"\0" not in data[:1024]:
        separator = {" ": " ", None: ","}.get(find_separator(lines, ragged=False))
    headed: list[bool] = []

    def is_header(cells: Sequence[str]) -> bool:
        headed.append(_are_names(cells[1:]))
        return headed[-1]

    table = parse_cells(source, data, is_header=is_header, separator=separator)
    cells = np.char.strip(table.frame.astype(object).fillna("").to_numpy().astype(str))
    if not cells.size:
        raise ValueError(f"{source} holds no latencies, expected a square matrix")
    above = [str(name) for name in table.frame.columns] if not headed or headed[-1] else None
    if above is None and _begins_with_numbered_sites(cells):
        above, cells = cells[0].tolist(), cells[1:]
    left = None
    if _are_names(cells[:, 0].tolist()) or (above is not None and cells.shape[1] == len(cells) + 1):
        left, cells, above = cells[:, 0].tolist(), cells[:, 1:], above and above[1:]
    if len(cells) != cells.shape[1]:
        raise ValueError(
            f"{source} has {len(cells)} rows and {cells.shape[1]} columns of latencies, expected a square matrix with "
            "one row and one column for each site"
        )
    names = left or above
    if twice := [name for name, count in Counter(names or ()).items() if count > 1]:
        raise ValueError(f"{source} has two rows for the site {twice[0]!r}, expected one")
    if left and above:
        if lacking := [name for name in left if name not in above]:
            raise ValueError(f"{source} has a row but no column for the site {lacking[0]!r}, expected the same names")
        cells = cells[:, [above.index(name) for name in left]]
    labels = names or [f"site {k}" for k in range(len(cells))]
    return LatencyTable(tuple(names) if names else None, *_times(cells, labels, source), table.notes)


def _are_names(cells: Sequence[str]) -> bool:
    """Returns whether the cells hold names of sites.

    They do if no cell is a number or a time, and at least one cell is not a missing value such as NA.
    """
    numbers = (seconds_in(cell) is not None or seconds_in(f"{cell.replace(',', '.')} s") is not None for cell in cells)
    return not any(numbers) and not all(map(is_gap, cells))


def _begins_with_numbered_sites(cells: NDArray[Any]) -> bool:
    """Returns whether the first row holds numbers that name the sites, as pandas writes them."""
    rows, columns = cells.shape
    if rows == columns + 1:
        return cells[0].tolist() in ([str(k + first) for k in range(columns)] for first in (0, 1))
    has_corner = rows == columns > 1 and not is_quantity(cells[0, 0]) and cells[0, 0] != cells[1, 1]
    return bool(has_corner and set(cells[0, 1:]) == set(cells[1:, 0]))


def _times(cells: NDArray[Any], names: Sequence[str], source: str) -> tuple[NDArray[np.float64], NDArray[np.bool_]]:
    """Parses the cells of a latency matrix.

    It returns the matrix of latencies, and a boolean matrix that marks the cells that were written with a unit.
    """
    import pandas as pd

    def place(i: int, j: int) -> str:
        return f"the latency from {names[i]} to {names[j]} in {source}"

    values = np.array(pd.to_numeric(cells.ravel().astype(object), errors="coerce"), np.float64).reshape(cells.shape)
    timed, commas = np.zeros(cells.shape, np.bool_), dict[tuple[int, int], bool]()
    for i, j in np.argwhere(np.isnan(values)).tolist():
        text = str(cells[i, j])
        if is_gap(text) and i != j:
            raise ValueError(f"{place(i, j)} is missing, expected a time; write 0 where none was measured")
        if "," in text and (spelled := number_in(text)) is not None:
            commas[i, j], text = spelled.thousands is not None, f"{spelled.value} {spelled.unit}"
        time = 0.0 if is_gap(text) else quantity(text, "time", place(i, j))
        values[i, j], timed[i, j] = time, isinstance(time, Timed)
    if commas and all(commas.values()):
        i, j = next(iter(commas))
        raise ValueError(f"{place(i, j)} is {cells[i, j]}, whose comma may be a decimal mark or not; write it without")
    for i, j in np.argwhere(~np.isfinite(values) | (values < 0))[:1].tolist():
        raise ValueError(
            f"{place(i, j)} is {cells[i, j]}, expected a finite time of at least 0; write 0 where none was measured"
        )
    return values, timed
