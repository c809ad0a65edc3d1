"""Converts the plain values of trials to Arrow columns and tables."""

import json
from collections.abc import Sequence
from typing import Any

import pyarrow as pa

from ..rows import ReadOnlyRows

_LAST = ("seconds", "error")
"""The columns that are placed last in the table of a study."""


def table_of_rows(rows: ReadOnlyRows) -> pa.Table:
    """Builds a table from rows that may have different columns."""
    names = dict.fromkeys(name for row in rows for name in row)
    order = [*(n for n in names if n not in _LAST), *(n for n in _LAST if n in names)]
    return pa.table({name: array_of([row.get(name) for row in rows]) for name in order})


def array_of(values: Sequence[Any]) -> pa.Array:
    """Builds a column of integers, floats, booleans or strings. Other or mixed values are encoded as JSON."""
    present = [v for v in values if v is not None]
    if present and all(isinstance(v, bool) for v in present):
        return pa.array(values, pa.bool_())
    whole = [v for v in present if not isinstance(v, float)]
    if not all(type(v) is int and abs(v) < 1 << 63 for v in whole):
        return pa.array([v if v is None or isinstance(v, str) else json.dumps(v) for v in values], pa.string())
    if present and len(whole) == len(present):
        return pa.array(values, pa.int64())
    return pa.array([None if v is None else float(v) for v in values], pa.float64())
