"""Recognises a table that holds a matrix, with or without the names of its rows and columns."""

from collections import Counter
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from .._support.roles import Column, are_numeric, is_numeric, usual_roles
from .._support.tables import Cells, is_total
from .assembly import plain_name, usual_spellings


class Matrix(NamedTuple):
    """A square matrix as text.

    Attributes:
        names: the names of its rows and columns, or None if the table has none.
        entries: its cells, row by row. Those of a name that lacks its row or its column are empty.
    """

    names: list[str] | None
    entries: Column


def matrix_in(where: str, table: Cells) -> Matrix | None:
    """Returns the matrix in a table, or None if the table is a list.

    A matrix has the same names in its first row and its first column, or names in the first row only, or no names.

    Raises:
        ValueError: the names of the rows and of the columns do not agree.
    """
    cells = np.array(table.texts(), object)
    cells = cells[:, (cells != "").any(axis=0)]
    if len(cells) > 2 and len(cells[0]) > 3 and is_total(cells[0, -1]) and cells[0, -1] not in cells[1:, 0]:
        cells = cells[:, :-1]
    spelling = usual_spellings([*cells[1:, 0], *cells[0]])
    top, left = ([spelling[name] for name in names] for names in (cells[0], cells[1:, 0]))
    if top == [*left, ""]:  # R writes no cell above the names of the rows.
        top = ["", *left]
    shared = len(set(top[1:]).intersection(left))
    if len(top) > 2 and not is_numeric(top[0]) and (2 * shared >= len(top) or (shared and not top[0])):
        return _aligned(where, cells[1:, 1:], left, top[1:])
    are_names = not any(map(is_numeric, top)) or top == [str(k) for k in range(len(top))]
    if are_names and not {"from", "to"} <= usual_roles(top) and _is_square(cells[1:]):
        return _aligned(where, cells[1:], top, top)
    if _is_square(cells):
        return Matrix(None, Column("", cells.ravel().tolist(), lambda k: table.place(k // len(cells))))
    return None


def _is_square(cells: NDArray[np.object_]) -> bool:
    return len(cells) == cells.shape[1] > 1 and any(cells[:, 0]) and are_numeric(cells[:, :2].ravel().tolist())


def _aligned(where: str, cells: NDArray[np.object_], left: list[str], top: list[str]) -> Matrix:
    """Puts the rows and the columns into the same order."""
    names = max(left, top, key=len)
    repeated = [name for name, count in (Counter(left) | Counter(top)).items() if count > 1 or not name]
    if wrong := repeated or sorted({*left, *top}.difference(names)):
        raise ValueError(
            f"{where} has the name {wrong[0]!r:.60}, expected a matrix with each name once in the first row and once "
            "in the first column; spell them alike"
        )
    index = {name: k for k, name in enumerate(names)}
    square = np.full((len(names), len(names)), "", object)
    square[np.ix_([index[name] for name in left], [index[name] for name in top])] = cells
    entries = Column("", square.ravel().tolist(), lambda k: f"the row {names[k // len(names)]:.60} of {where}")
    return Matrix(list(map(plain_name, names)), entries)
