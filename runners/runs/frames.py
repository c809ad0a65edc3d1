"""The frames of a run that depend only on its record tables."""

from collections.abc import Callable, Collection, Mapping
from typing import Any

import pyarrow as pa

from ...games.game import with_titles
from ..convergence.weight_trace import weights_frame
from .record_tables.record_schemas import MEASUREMENT_SCHEMA, SCHEMAS

RECORD_FRAMES = ("run", "players", "weights")
"""The names of the frames that `record_frame` builds."""


def record_frame(
    name: str, table: Callable[[str], pa.Table | None], titles: Mapping[str, str], attackers: Collection[str]
) -> Any:
    """Returns one of `RECORD_FRAMES` as a pandas frame; see `Run.frame`.

    Arguments:
        name: the name of the frame.
        table: returns the record table `run`, `players`, `measurements` or `shares`, or None if it has no rows.
        titles: the name of each player in the frame, by its node.
        attackers: the nodes of the players that the means of the user's metrics leave out.
    """
    source = "shares" if name == "weights" else name
    rows = table(source) or SCHEMAS[source].empty_table()
    if name == "weights":
        return weights_frame(zip(*rows.to_pydict().values(), strict=True), titles)
    frame = rows.to_pandas()
    measurements = table("measurements") or MEASUREMENT_SCHEMA.empty_table()
    own = [column for column in measurements.column_names if column not in (*MEASUREMENT_SCHEMA.names, *frame)]
    if own:
        measured = measurements.select(["time", "player", *own]).to_pandas()
        keys = ["time", "player"]
        if name == "run":
            measured = measured[~measured["player"].isin(attackers)]
            keys = ["time"]
        frame = frame.join(measured.groupby(keys)[own].mean(), on=keys)
    return frame if name == "run" else with_titles(frame, titles)
