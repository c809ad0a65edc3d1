"""The frames of a run that depend only on its record tables."""

from collections.abc import Callable
from typing import Any

import pyarrow as pa

from ..convergence.weight_trace import weights_frame
from .record_tables.record_schemas import SCHEMAS

RECORD_FRAMES = ("run", "players", "weights")
"""The names of the frames that `record_frame` builds."""


def record_frame(name: str, table: Callable[[str], pa.Table | None]) -> Any:
    """Returns one of `RECORD_FRAMES` as a pandas frame; see `Run.frame`.

    Arguments:
        name: the name of the frame.
        table: returns the record table `run`, `players`, `measurements` or `shares`, or None if it has no rows.
    """
    source = "shares" if name == "weights" else name
    rows = table(source) or SCHEMAS[source].empty_table()
    if name == "weights":
        return weights_frame(zip(*rows.to_pydict().values(), strict=True))
    return rows.to_pandas()
