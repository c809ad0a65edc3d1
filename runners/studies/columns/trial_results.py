"""The stored result of a trial, and the Arrow tables of several."""

from collections.abc import Iterable, Sequence
from typing import Any

import pyarrow as pa

from ..ranking.budgets import Budget, budget_columns
from .arrow import array_of, table_of_rows

FAILED = "failed"
"""The outcome of a trial that raised an exception or whose process died."""

UNSCORED = "unscored"
"""The optional key under which a trial's result reports why one of its personal models has no score."""

Result = dict[str, Any]
"""The stored result of a trial, as a dictionary.

The key `row` holds the trial's row of the study's table. The key `curve` holds its values over time by column, or None.
Without a curve, the optional key `TRAINING_TIME` holds the known values of that column.
"""


def tabulate(results: Iterable[Result], budgets: Sequence[Budget] = ()) -> tuple[pa.Table, pa.Table | None]:
    """Returns two tables: the trials ordered by trial number, and their curves.

    The first table includes each trial's results within the `budgets`. The second is None if no trial has a curve.
    """
    trials = sorted(results, key=lambda result: result["row"]["trial"])
    table = table_of_rows([trial["row"] | budget_columns(budgets, trial["curve"]) for trial in trials])
    curves = [(trial["row"]["trial"], trial["curve"]) for trial in trials if trial["curve"]]
    if not curves:
        return table, None
    columns: dict[str, Any] = {"trial": pa.array([n for n, c in curves for _ in c["time"]], pa.int64())}
    names = dict.fromkeys(name for _, curve in curves for name in curve)  # Some trials may have fewer.
    columns |= {name: array_of([v for _, c in curves for v in c.get(name, [None] * len(c["time"]))]) for name in names}
    return table, pa.table(columns)
