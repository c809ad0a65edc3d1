"""The stored result of a trial, and the Arrow tables of several."""

import json
from collections.abc import Iterable, Sequence
from typing import Any

import pyarrow as pa

from ..ranking.budgets import Budget, budget_columns
from ..rows import ReadOnlyRows

FAILED = "failed"
"""The outcome of a trial that raised an exception or whose process died."""

UNSCORED = "unscored"
"""The optional key under which a trial's result reports why one of its personal models has no score."""

PLAYER_CURVES = "player_curves"
"""The optional key under which a trial's result holds the columns of `player_curves_of`, or None."""

Result = dict[str, Any]
"""The stored result of a trial, as a dictionary.

The key `row` holds the trial's row of the study's table. The key `curve` holds its values over time by column, or None.
Without a curve, the optional key `TRAINING_TIME` holds the known values of that column.
"""

_LAST = ("seconds", "error")
"""The columns that are placed last in the table of a study."""


def tabulate(results: Iterable[Result], budgets: Sequence[Budget] = ()) -> tuple[pa.Table, pa.Table | None]:
    """Returns two tables: the trials ordered by trial number, and their curves.

    The first table includes each trial's results within the `budgets`. The second is None if no trial has a curve.
    """
    trials = sorted(results, key=lambda result: result["row"]["trial"])
    table = table_of_rows([trial["row"] | budget_columns(budgets, trial["curve"]) for trial in trials])
    return table, table_of_curves(trials, "curve")


def table_of_curves(results: Iterable[Result], key: str) -> pa.Table | None:
    """Joins the curves that trials hold under a key in the order of the trials, or returns None if there are none."""
    curves = sorted({result["row"]["trial"]: result[key] for result in results if result.get(key)}.items())
    if not curves:
        return None
    columns: dict[str, Any] = {"trial": pa.array([n for n, c in curves for _ in c["time"]], pa.int64())}
    names = dict.fromkeys(name for _, curve in curves for name in curve)  # Some trials may have fewer.
    columns |= {name: array_of([v for _, c in curves for v in c.get(name, [None] * len(c["time"]))]) for name in names}
    return pa.table(columns)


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


def filled_columns(table: pa.Table) -> set[str]:
    """Returns the names of the columns that have any value."""
    return {name for name in table.column_names if table[name].null_count < len(table)}
