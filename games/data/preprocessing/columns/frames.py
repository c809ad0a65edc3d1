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
    missing = {} if gaps is None else dict(zip(names, gaps.T, strict=True))
    frame = {}
    for column in columns:
        if column.variable not in names:
            continue
        cells = column.cells(batch[column.variable], missing.get(column.variable))
        if column.gap_variable in names:
            # A cell that the indicator marks is empty, or has the text that stood for a missing value, such as `<5`.
            states = batch[column.gap_variable]
            texts = [None] * (EMPTY + 1) + [*column.gap_texts]
            for row in np.flatnonzero(states >= UNKNOWN):
                cells[row] = texts[states[row]]
            cells = pd.Series(cells, dtype=_dtype_with_gaps(column, cells))
        frame[column.name] = cells

    for variable in batch.space:
        if variable.name in in_table:
            continue
        if variable.shape:
            raise SpaceError(f"variable {variable.name!r} has shape {variable.shape}, expected one value a row")
        frame[variable.name] = batch[variable.name].tolist()
    return pd.DataFrame(frame)


def _dtype_with_gaps(column: Column, cells: Sequence[Any]) -> Any:
    """Returns the pandas data type for a column that can have missing values, or None to let pandas infer it.

    The type does not depend on which cells are missing, and it keeps whole numbers from becoming floats.
    """
    if column.gap_texts:
        return object
    if column.decimals is None or column.date or column.pattern != "{}":
        return None
    return "Int64" if column.decimals == 0 and all(abs(cell or 0) < 2**63 for cell in cells) else np.float64
