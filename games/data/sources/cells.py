"""Returns the raw cells of a table of data, which may be a file or a Python object."""

import math
import os
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from ....topology._support.input_files import Given, InputFile, input_file
from ..errors import DatasetCorrupt
from ..preprocessing.columns.columns import Table, require_few_columns
from ..preprocessing.columns.typed_tables import table_of_arrow
from ..readers.tables.table_files import TABLE_SUFFIXES as TABLE_SUFFIXES
from ..readers.tables.table_files import Reading, read_file
from .parsed import parsed


def read_cells(file: str | Path, **how: Any) -> Table:
    """Returns the cells of a table, without converting text to numbers, dates or missing values.

    `how` holds fields of `Reading`.
    """
    where = input_file(file)
    reading = Reading(**how)
    table = parsed(("cells", os.path.abspath(where), repr(reading)), partial(_cells, where, reading))
    require_few_columns(where.name, table.frame.shape[1], reading.dropped)
    return table


def dropped_columns(options: Mapping[str, Any]) -> float:
    """Returns `Reading.dropped`, given a loader's options `columns` and `drop`."""
    return len(options.get("drop") or ()) if options.get("columns") is None else math.inf


def _cells(file: InputFile, reading: Reading) -> Table:
    if isinstance(file, Given) and file.value is not None:
        table = table_of_arrow(file.name, file.value, detailed_kinds=reading.detailed_kinds)
    else:
        table = read_file(file, reading)
    if not len(table.frame):
        raise DatasetCorrupt(f"{file} holds no row below the names of its columns")
    return table
