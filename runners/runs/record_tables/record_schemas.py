"""The schemas of the tables of a run."""

from collections.abc import Iterable
from dataclasses import fields

import pyarrow as pa

from ....agents.metrics.declaration import Count, Declaration
from ....agents.metrics.measures import MEASURES
from ....agents.metrics.recorded import COUNTERS, STALENESS
from ....agents.metrics.results import Scores
from ...convergence.measurement import Variety
from ...convergence.trace import RECORD_METRICS

_REAL, _INTEGER, _TEXT = pa.float64(), pa.int64(), pa.string()

BAND = ("rms", "low", "high")
"""The columns of the table `expected` that hold the expected error and its limits."""

RECEIVED = tuple(counter.name for counter in COUNTERS)
"""The columns of the table `players` that hold the counters of a player."""

SCORE_COLUMNS = {one.name: one.name for one in fields(Scores) if one.compare} | {"r2": "test.r2", "rmse": "test.rmse"}
"""The column of each field of `Scores`. Stored runs may have a user's metric `rmse`, but no such name has a dot."""

SCORES = tuple(SCORE_COLUMNS.values())
"""The columns for the test scores in the table `measurements`."""

VARIETY = tuple(field.name for field in fields(Variety))
"""The columns for the diversity metrics in the table `measurements`. They are the fields of `Variety`."""

FIGURES = tuple(measure.name for measure in MEASURES)
"""The columns of the table `measurements` that hold the built-in player metrics; see `agents.metrics.measures`."""


def columns_of(metrics: Iterable[Declaration]) -> dict[str, pa.DataType]:
    """Returns the type of the column of each declared metric."""
    return {one.name: _INTEGER if one.kind in (int, Count) else _REAL for one in metrics}


RUN_SCHEMA = pa.schema(columns_of(RECORD_METRICS.values()))
"""The schema of the table `run`, which has one row per record."""

PLAYER_SCHEMA = pa.schema(
    {"time": _REAL, "player": _TEXT, "moves": _INTEGER, "regret": _REAL, "error": _REAL}
    | {**columns_of(COUNTERS), "rejected": _INTEGER, **columns_of(STALENESS)}
)
"""The schema of the table `players`, which has one row per record and player."""

_GAIN = pa.struct(
    {"rows": _TEXT, "metric": _TEXT, "played": _REAL, "alone": _REAL, "error": _REAL}
    | {"count": _INTEGER, "rarest": _INTEGER, "alone_with_noise": _REAL}
)

MEASUREMENT_SCHEMA = pa.schema(
    {"time": _REAL, "seconds": _REAL, "player": _TEXT, "shares": pa.list_(_REAL)}
    | dict.fromkeys(("total_variation", "regret_estimate", "regret_error", *FIGURES, *SCORES, *VARIETY), _REAL)
    | {"gains": pa.list_(_GAIN), "gain_note": _TEXT}
)
"""The schema of the table `measurements`, which has one row per measurement and player."""

SHARE_SCHEMA = pa.schema({"time": _REAL, "listener": _TEXT, "sender": _TEXT, "share": _REAL})
"""The schema of the table `shares`, which holds the aggregation weights that players give to their neighbours.

For each record, the table has one row per pair of a player and a neighbour. Only players with a weighting rule or a
defence are included.
"""

MOVE_SCHEMA = pa.schema([("time", _REAL), ("heard", pa.list_(pa.int32())), ("sendings", pa.list_(_REAL))])
"""The schema of the table `moves`, which logs the messages that each move used.

The table has one row per record. Each row covers the moves since the previous record. The column `heard` concatenates
the logs of all players into one list. Each player's log begins with its number of moves and the length of one log
entry. One entry per move follows, in the format of `agents.metrics.views.take_moves`. The column is null if the engine
does not report these logs.

In simulated time, `sendings` has four numbers for each move and each answer to a request: the position of the player,
its number of moves, the number of distinct messages that it pushed (or -1 for an answer), and the simulated time.
"""

MEAN_SCHEMA = pa.schema([("time", _REAL), ("mean", pa.list_(_REAL))])
"""The schema of the table `means`, which has at most one row per record.

The column `mean` holds the concatenated mean parameters of all players, or null.

Only runs with changing weights or without a closed form have this table. The outcome of such a run is computed from the
mean parameters, so they are needed when the run is resumed.
"""

EMBEDDING_SCHEMA = pa.schema({"time": _REAL, "estimates": pa.list_(_REAL), "first": pa.list_(pa.list_(pa.float32()))})
"""The schema of the table `embeddings`, from which a resumed run restores its distances if they are an MMD.

Each record has a row with its flattened `Estimates` and source shares. At time 0, `first` holds each player's packed
`Embedding`.
"""

EXPECTED_SCHEMA = pa.schema({"time": _REAL, "player": _TEXT, **dict.fromkeys(BAND, _REAL)})
"""The schema of the table `expected`, which is written at the end of a run.

It holds the RMS error that theory expects for the moves that were made, with a band of 2 standard deviations. For each
record, the table has one row per player. A further row, with an empty player name, describes all players together.
"""

DISTANCE_SCHEMA = pa.schema([("time", _REAL), ("player", _TEXT), ("total_variation", _REAL)])
"""The schema of the table `surprises`, which has one row per measurement and player.

The table is written at the end of a run. It holds the total variation distance between two class distributions. The
first is the distribution that the player generated. The second is the distribution that theory expects from the
messages that the player had received by then.
"""

SOURCE_SCHEMA = pa.schema({"time": _REAL, "player": _TEXT, "source": _TEXT, "share": _REAL, "predicted": _REAL})
"""The schema of the table `sources`, which is written at the end of a run; see `Run.frame`."""

SCHEMAS = {
    "run": RUN_SCHEMA,
    "players": PLAYER_SCHEMA,
    "measurements": MEASUREMENT_SCHEMA,
    "shares": SHARE_SCHEMA,
    "moves": MOVE_SCHEMA,
    "means": MEAN_SCHEMA,
    "embeddings": EMBEDDING_SCHEMA,
}
"""The schema of each table in the folder `records`, without its optional columns."""
