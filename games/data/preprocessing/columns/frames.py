"""Converts rows back to a pandas frame in the form of the user's table."""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....metadata.columns import Column
from ....metadata.grid import EMPTY, UNKNOWN
from ....space import Batch
from ....variables.variable import SpaceError


def table_of(columns: Sequence[Column], batch: Batch, gaps: NDArray[np.bool_] | None = None) -> Any:
    """Converts a batch to a pandas frame with the columns, labels and units of a user's table.

    Arguments:
        columns: the columns of the table. Columns without a variable in the batch are omitted.
        batch: the rows. Variables without a column keep their names and values.
        gaps: a mask of the missing values, `[n, variables]`; None if no value is missing.

    Raises:
        SpaceError: a variable without a column has more than one value per row.
    """
    import pandas as pd

    names = batch.space.names
    in_table = {name for column in columns for name in (column.variable, column.gap_variable)}
    for variable in batch.space:
        if variable.name not in in_table and variable.shape:
            raise SpaceError(f"variable {variable.name!r} has shape {variable.shape}, expected one value a row")
    lacking = {name: None if gaps is None else gaps[:, k] for k, name in enumerate(names)}
    cells = {
        column.name: column.cells(batch[column.variable], lacking[column.variable])
        for column in columns
        if column.variable in names
    }
    for column in columns:
        if column.variable in names and column.gap_variable in names:
            _write_gaps(cells[column.name], column, batch[str(column.gap_variable)])
            cells[column.name] = pd.Series(cells[column.name], dtype=_dtype_with_gaps(column, cells[column.name]))
    cells |= {name: batch[name].tolist() for name in names if name not in in_table}
    return pd.DataFrame(cells)


def _dtype_with_gaps(column: Column, cells: Sequence[Any]) -> Any:
    """Returns the pandas data type for a column that can have missing values, or None to let pandas infer it.

    The type does not depend on which cells are missing, and it keeps whole numbers from becoming floats.
    """
    if column.gap_texts:
        return object
    if column.decimals is None or column.date is not None or column.pattern != "{}":
        return None
    return "Int64" if column.decimals == 0 and all(abs(cell or 0) < 2**63 for cell in cells) else np.float64


def _write_gaps(cells: list[Any], column: Column, states: NDArray[Any]) -> None:
    """Overwrites the cells that the column's missing-value indicator marks as missing.

    Each such cell becomes None, or the text that stood for the missing value in the table, such as `<5`.
    """
    texts: list[str | None] = [None] * (EMPTY + 1) + [*column.gap_texts]
    for row in np.flatnonzero(states >= UNKNOWN).tolist():
        cells[row] = texts[states[row]]
