"""Writes the record tables of a run."""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import asdict
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ....agents.metrics.ragged import Ragged
from ....agents.metrics.recorded import PRIVACY, STALENESS
from ....agents.metrics.view_table import MISSING, ViewTable
from ...answers.columns import MOST_PLAYERS
from ...convergence.measurement import Measurement
from ...convergence.trace import RECORD_METRICS, Record
from ...convergence.weight_trace import shares_of
from ...engines.observation import PlayerArrays
from ...storage.growing_table import GrowingTable, MemoryTable, table_parts
from ...storage.paths import RunPath, run_path
from .record_schemas import FIGURES, RECEIVED, SCHEMAS, SCORE_COLUMNS, VARIETY, columns_of


class RecordWriter:
    """A context manager that writes the records of a run as tables; see `GrowingTable`.

    The table `run` has one row per record. The table `players` has one row per record and player, and `measurements`
    has one row per measurement and player. The table `shares` holds the aggregation weight of each neighbour at each
    record, for the players with a weighting rule or a defence. The table `moves` has one row per record, if the engine
    has individual player objects.

    A process that is killed loses no record that it has written. If a fleet has more than 10,000 players, they are not
    recorded individually. Unknown values are stored as null. A metric is unknown if it has no closed form. The regret
    and the error of an absent player are unknown too, and are passed in as NaN.

    Arguments:
        directory: a local folder, which is created if necessary, or None to keep the tables in memory.
        players: the names of the players, in the order of the records.
        rows: the number of rows to keep in each table, as `flush` returned it. Later rows are removed.
        resume: whether to continue after the last complete record. Without `rows` or `resume`, old records are removed.
        timed: whether wall-clock seconds are recorded. If they are not recorded, the records of a discrete-event
            simulation are reproducible.
        hostile: whether some players are Byzantine, which adds the column `honest_error_rms` to `run`.
        private: whether some players have a privacy budget, which adds the columns `epsilon` and `delta` to `players`.
        metrics: the names of the user's player metrics, which become columns of `measurements`.
        means: whether to write the tables `means` and `embeddings`.

    Raises:
        RecordsError: the existing records are damaged.
    """

    def __init__(
        self,
        directory: RunPath | str | None,
        players: Sequence[Any],
        *,
        rows: Mapping[str, int] | None = None,
        resume: bool = False,
        timed: bool = True,
        hostile: bool = False,
        private: bool = False,
        metrics: Sequence[str] = (),
        means: bool = False,
    ) -> None:
        folder = None if directory is None else run_path(directory)
        if folder is not None:
            folder.mkdir(parents=True, exist_ok=True)
            rows = _rows_to_keep(folder, len(players)) if resume else rows
        self._players = players
        self._timed = timed
        self._spent = PRIVACY if private else ()
        self._figures = (*FIGURES, *metrics)
        added = {
            "run": {"honest_error_rms": pa.float64()} if hostile else {},
            "players": columns_of(self._spent),
            "measurements": dict.fromkeys(metrics, pa.float64()),
        }
        self._schemas = {}
        self._tables: dict[str, GrowingTable | MemoryTable] = {}
        for name, schema in SCHEMAS.items():
            if means or name not in ("means", "embeddings"):
                self._schemas[name] = schema = pa.schema([*schema, *added.get(name, {}).items()])
                kept = (rows or {}).get(name, 0)
                self._tables[name] = MemoryTable(schema) if folder is None else GrowingTable(folder, name, schema, kept)

    def __enter__(self) -> RecordWriter:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def extend(self, tables: Mapping[str, pa.Table]) -> None:
        """Appends the rows of another run's tables. Columns that they lack are null."""
        for name, schema in self._schemas.items():
            for part in table_parts(tables, name, schema):
                for batch in part.to_batches():
                    self._tables[name].add({column: batch[column] for column in schema.names})

    def in_memory(self) -> dict[str, pa.Table]:
        """Returns the tables that are kept in memory and have rows."""
        return {name: one.table() for name, one in self._tables.items() if isinstance(one, MemoryTable) and one.rows}

    def write(self, record: Record, *, means: bool = True, sendings: NDArray[np.float64] | None = None) -> None:
        """Appends a record. Without `means`, it gets no row in the table `means`. For `sendings`, see `MOVE_SCHEMA`."""
        if not isinstance(record.players, PlayerArrays):
            table = ViewTable.of(record.players)
            self._write_players(record, table)
            self._tables["moves"].add(
                {"time": [record.time], "heard": [_pack_heard(table.heard)], "sendings": [sendings]}
            )
        elif len(record.players) <= MOST_PLAYERS:
            self._write_players(record, ViewTable.of(record.players))
        self._write_shares(record)
        self._write_embeddings(record)
        mean = PlayerArrays.of(record.players, record.present).mean if means and "means" in self._tables else None
        if mean is not None:
            self._tables["means"].add({"time": [record.time], "mean": [mean.reshape(-1)]})
        values = vars(record) | vars(record.all_players) | {"seconds": record.seconds if self._timed else None}
        row = {name: [_nan_to_none(values[name])] for name in RECORD_METRICS}
        row["honest_error_rms"] = [_nan_to_none(record.honest_error_rms)]  # written only if the schema has it
        self._tables["run"].add(row)  # written last, because this row marks the record as complete

    def write_measurement(self, measurement: Measurement) -> None:
        """Appends a measurement."""
        names = list(map(str, measurement.players))
        gains = list(map(measurement.gains.get, names))
        self._tables["measurements"].add(
            {
                "time": [measurement.time] * len(names),
                "seconds": [measurement.seconds if self._timed else None] * len(names),
                "player": names,
                "shares": [None if one is None else one.tolist() for one in measurement.shares],
                "total_variation": measurement.total_variations,
                "regret_estimate": _each(measurement.regrets, "gain"),
                "regret_error": _each(measurement.regrets, "error"),
                **{name: list(measurement.figure(name)) for name in self._figures},
                **{column: _each(measurement.scores, name) for name, column in SCORE_COLUMNS.items()},
                **{name: _each(measurement.varieties or [None] * len(names), name) for name in VARIETY},
                "gains": [None if one is None else list(map(asdict, one.measured)) for one in gains],
                "gain_note": _each(gains, "note"),
            }
        )

    def write_weights(self, rows: Sequence[tuple[float, Hashable, Hashable, float]]) -> None:
        """Appends aggregation weights, each given as its time, the player, the sender and the weight."""
        if rows:
            times, listeners, senders, shares = zip(*rows, strict=True)
            names = {"listener": list(map(str, listeners)), "sender": list(map(str, senders))}
            self._tables["shares"].add({"time": times, **names, "share": shares})

    def flush(self) -> dict[str, int]:
        """Synchronises all rows to disk, and returns the number of rows in each table."""
        return {name: table.flush() for name, table in self._tables.items()}

    def close(self) -> None:
        """Converts each table to a Parquet file."""
        for table in self._tables.values():
            table.close()

    @cached_property
    def _names(self) -> pa.Array:  # It is built on first use, because a fleet can have millions of players.
        return pa.array(map(str, self._players), pa.string())

    def _write_players(self, record: Record, table: ViewTable) -> None:
        count = len(table)
        self._tables["players"].add(
            {
                "time": np.full(count, float(record.time)),
                "player": self._names,
                "moves": table.moves,
                "regret": _to_column(record.regrets, count),
                "error": _to_column(record.errors, count),
                **{name: _to_column(table.received.get(name), count) for name in RECEIVED},
                "rejected": table.rejections,
                **{age.name: _to_column(getattr(table, age.name), count) for age in STALENESS},
                **{one.name: [getattr(spent, one.name, None) for spent in table.privacy] for one in self._spent},
            }
        )

    def _write_embeddings(self, record: Record) -> None:
        if record._estimates is None or "embeddings" not in self._tables:
            return
        first = list(ViewTable.of(record.players).embedding) if record.time == 0 else None
        self._tables["embeddings"].add(
            {"time": [record.time], "estimates": [record._estimates.reshape(-1)], "first": [first]}
        )

    def _write_shares(self, record: Record) -> None:
        guarded = shares_of(record.players).items()
        rows = [(record.time, self._players[i], sender, share) for i, held in guarded for sender, share in held.items()]
        self.write_weights(rows)


def _each(values: Iterable[Any], name: str) -> list[Any]:
    """Returns an attribute of each value that is not None."""
    return [None if value is None else getattr(value, name) for value in values]


def _pack_heard(logs: Ragged) -> NDArray[np.int32] | None:
    """Packs the players' logs into one array; see `MOVE_SCHEMA`. A log lists the messages that each move used.

    The result is None if a player has no such log.
    """
    if not logs or not logs.known.all():
        return None
    sizes = np.array([2 + block.shape[1] * block.shape[2] for block in logs.blocks])[logs.block]
    starts = np.cumsum(sizes) - sizes
    packed = np.empty(sizes.sum(), np.int32)
    for at, stacked in logs.groups():
        places = starts[at, None] + np.arange(sizes[at[0]])
        packed[places[:, :2]], packed[places[:, 2:]] = stacked.shape[1:], stacked.reshape(len(at), -1)
    return packed


def _rows_to_keep(directory: RunPath, players: int) -> dict[str, int]:
    """Counts the rows of each table that belong to complete records. A record's row in `run` is written last."""
    times = {
        name: np.concatenate([[], *(part["time"].to_numpy() for part in table_parts(directory, name, schema))])
        for name, schema in SCHEMAS.items()
    }
    whole = min(len(times["run"]), len(times["players"]) // players)
    last = times["run"][:whole].max(initial=-np.inf)
    rows = {name: int((column <= last).sum()) for name, column in times.items()}
    return rows | {"run": whole, "players": whole * players, "measurements": len(times["measurements"])}


def _to_column(values: NDArray[Any] | None, count: int) -> Any:
    """Converts one metric of all players to an Arrow array, in which NaN and `MISSING` counts are null."""
    if values is None:
        return pa.nulls(count)
    return pa.array(values, mask=np.isnan(values) if values.dtype.kind == "f" else values == MISSING)


def _nan_to_none(value: float | None) -> float | None:
    return None if value is None or value != value else value
