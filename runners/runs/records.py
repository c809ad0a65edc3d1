"""The record tables of a run, with their schemas, writer and readers."""

import itertools
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, fields, replace
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ...agents.metrics.declaration import (
    Count,
    Declaration,
)
from ...agents.metrics.gains import Gain, Gains
from ...agents.metrics.measures import MEASURES
from ...agents.metrics.ragged import Ragged
from ...agents.metrics.recorded import COUNTERS, PRIVACY, STALENESS
from ...agents.metrics.results import RegretEstimate, Scores
from ...agents.metrics.view_table import MISSING, ViewTable
from ...games.theory.replay import Replay
from ...topology._compat.adapters import warn_old
from ..engines.observation import PlayerArrays
from ..evaluation.outcome import Outcome
from ..evaluation.quality.examiner import Measurement
from ..evaluation.quality.variety import Variety
from ..evaluation.shares import shares_of
from ..evaluation.trace import RECORD_METRICS, Record
from ..storage.directory import format_of, require_readable
from ..storage.growing_table import GrowingTable, RecordsError, read_table, table_parts
from ..storage.paths import RunPath, listing, run_path
from ..storage.stored import Stored, directory_of, holds_run, holds_study

_BAND = ("rms", "low", "high")

RECEIVED = tuple(counter.name for counter in COUNTERS)
"""The columns of the table `players` that hold the counters of a player."""

_SCORE_COLUMNS = {one.name: one.name for one in fields(Scores) if one.compare} | {"r2": "test.r2", "rmse": "test.rmse"}
"""The column of each field of `Scores`. Stored runs may have a user's metric `rmse`, but no such name has a dot."""

SCORES = tuple(_SCORE_COLUMNS.values())
"""The columns for the test scores in the table `measurements`."""

VARIETY = tuple(field.name for field in fields(Variety))
"""The columns for the diversity metrics in the table `measurements`. They are the fields of `Variety`."""

FIGURES = tuple(measure.name for measure in MEASURES)
"""The columns of the table `measurements` that hold the built-in player metrics; see `agents.metrics.measures`."""


def _fields(metrics: Iterable[Declaration]) -> list[pa.Field]:
    return [pa.field(one.name, pa.int64() if one.kind in (int, Count) else pa.float64()) for one in metrics]


RUN_SCHEMA = pa.schema(_fields(RECORD_METRICS.values()))
"""The schema of the table `run`, which has one row per record."""

PLAYER_SCHEMA = pa.schema(
    [
        ("time", pa.float64()),
        ("player", pa.string()),
        ("moves", pa.int64()),
        ("regret", pa.float64()),
        ("error", pa.float64()),
        *_fields(COUNTERS),
        ("rejected", pa.int64()),
        *_fields(STALENESS),
    ]
)
"""The schema of the table `players`, which has one row per record and player."""

_GAIN = pa.struct(
    [
        *((name, pa.string()) for name in ("rows", "metric")),
        *((name, pa.float64()) for name in ("played", "alone", "error")),
        *((name, pa.int64()) for name in ("count", "rarest")),
        ("alone_with_noise", pa.float64()),
    ]
)

MEASUREMENT_SCHEMA = pa.schema(
    [
        ("time", pa.float64()),
        ("seconds", pa.float64()),
        ("player", pa.string()),
        ("shares", pa.list_(pa.float64())),
        ("total_variation", pa.float64()),
        ("regret_estimate", pa.float64()),
        ("regret_error", pa.float64()),
        *((name, pa.float64()) for name in (*FIGURES, *SCORES, *VARIETY)),
        ("gains", pa.list_(_GAIN)),
        ("gain_note", pa.string()),
    ]
)
"""The schema of the table `measurements`, which has one row per measurement and player."""

SHARE_SCHEMA = pa.schema({"time": pa.float64(), "listener": pa.string(), "sender": pa.string(), "share": pa.float64()})
"""The schema of the table `shares`, which holds the aggregation weights that players give to their neighbours.

For each record, the table has one row per pair of a player and a neighbour. Only players with a weighting rule or a
defence are included.
"""

MOVE_SCHEMA = pa.schema([("time", pa.float64()), ("heard", pa.list_(pa.int32()))])
"""The schema of the table `moves`, which logs the messages that each move used.

The table has one row per record. Each row covers the moves since the previous record. The column `heard` concatenates
the logs of all players into one list. Each player's log begins with its number of moves and the length of one log
entry. One entry per move follows, in the format of `agents.metrics.views.take_moves`. The column is null if the engine
does not report these logs.
"""

MEAN_SCHEMA = pa.schema([("time", pa.float64()), ("mean", pa.list_(pa.float64()))])
"""The schema of the table `means`, which has at most one row per record.

The column `mean` holds the concatenated mean parameters of all players, or null.

Only runs with changing weights or without a closed form have this table. The outcome of such a run is computed from the
mean parameters, so they are needed when the run is resumed.
"""

EXPECTED_SCHEMA = pa.schema({"time": pa.float64(), "player": pa.string(), **dict.fromkeys(_BAND, pa.float64())})
"""The schema of the table `expected`, which is written at the end of a run.

It holds the RMS error that theory expects for the moves that were made, with a band of 2 standard deviations. For each
record, the table has one row per player. A further row, with an empty player name, describes all players together.
"""

DISTANCE_SCHEMA = pa.schema([("time", pa.float64()), ("player", pa.string()), ("total_variation", pa.float64())])
"""The schema of the table `surprises`, which has one row per measurement and player.

The table is written at the end of a run. It holds the total variation distance between two class distributions. The
first is the distribution that the player generated. The second is the distribution that theory expects from the
messages that the player had received by then.
"""

_MOST_EXPECTED = 100_000

MOST_PLAYERS = 10_000
"""The largest number of players that the files of a run list individually."""

_SCHEMAS = {
    "run": RUN_SCHEMA,
    "players": PLAYER_SCHEMA,
    "measurements": MEASUREMENT_SCHEMA,
    "shares": SHARE_SCHEMA,
    "moves": MOVE_SCHEMA,
    "means": MEAN_SCHEMA,
}


# --- writing ---------------------------------------------------------------------------------------------------------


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
        directory: a local folder, which is created if necessary.
        players: the names of the players, in the order of the records.
        rows: the number of rows to keep in each table, as `flush` returned it. Later rows are removed.
        resume: whether to continue after the last complete record. Without `rows` or `resume`, old records are removed.
        timed: whether wall-clock seconds are recorded. If they are not recorded, the records of a discrete-event
            simulation are reproducible.
        hostile: whether some players are Byzantine, which adds the column `honest_error_rms` to `run`.
        private: whether some players have a privacy budget, which adds the columns `epsilon` and `delta` to `players`.
        metrics: the names of the user's player metrics, which become columns of `measurements`.
        means: whether to write the table `means`.

    Attributes:
        dropped: the number of player rows that `resume` removed because their record was incomplete.

    Raises:
        ValueError: both `rows` and `resume` are given.
        RecordsError: the existing records are damaged.
    """

    def __init__(
        self,
        directory: RunPath | str,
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
        if resume and rows is not None:
            raise ValueError(
                "rows and resume were both given, expected one; rows truncates the tables, and resume keeps all "
                "complete records"
            )
        directory = run_path(directory)
        directory.mkdir(parents=True, exist_ok=True)
        self._players = players
        self._timed = timed
        self._names: Any = None  # built on first use, because a fleet can have millions of players
        self._spent = PRIVACY if private else ()
        self.dropped = 0
        if resume:
            rows, self.dropped = _rows_to_keep(directory, len(players))
        self._figures = (*FIGURES, *metrics)
        schemas = _schemas(metrics, hostile=hostile, private=private, means=means)
        self._tables = {
            name: GrowingTable(directory, name, schema, (rows or {}).get(name, 0)) for name, schema in schemas.items()
        }

    def __enter__(self) -> "RecordWriter":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def write(self, record: Record, *, means: bool = True) -> None:
        """Appends a record. If `means` is False, it gets no row in the table `means`."""
        if not isinstance(record.players, PlayerArrays):
            table = ViewTable.of(record.players)
            self._write_players(record, table)
            self._tables["moves"].add({"time": [record.time], "heard": [_pack_heard(table.heard)]})
        elif len(record.players) <= MOST_PLAYERS:
            self._write_players(record, ViewTable.of(record.players))
        self._write_shares(record)
        mean = PlayerArrays.of(record.players, record.present).mean if means and "means" in self._tables else None
        if mean is not None:
            self._tables["means"].add({"time": [record.time], "mean": [mean.reshape(-1)]})
        values = vars(record) | vars(record.all_players) | {"seconds": record.seconds if self._timed else None}
        row = {name: [_nan_to_none(values[name])] for name in RECORD_METRICS}
        row["honest_error_rms"] = [_nan_to_none(record.honest_error_rms)]  # written only if the schema has it
        self._tables["run"].add(row)  # written last, because this row marks the record as complete

    def write_measurement(self, measurement: Measurement) -> None:
        """Appends a measurement."""
        count = len(measurement.players)
        seconds = measurement.seconds if self._timed else None
        columns = {"time": [measurement.time] * count, "seconds": [seconds] * count}
        figures = {name: list(measurement.figure(name)) for name in self._figures}
        self._tables["measurements"].add({**columns, **figures, **_measurement_columns(measurement)})

    def flush(self) -> dict[str, int]:
        """Synchronises all rows to disk, and returns the number of rows in each table."""
        return {name: table.flush() for name, table in self._tables.items()}

    def close(self) -> None:
        """Converts each table to a Parquet file."""
        for table in self._tables.values():
            table.close()

    def _write_players(self, record: Record, table: ViewTable) -> None:
        if self._names is None:
            self._names = pa.array([str(player) for player in self._players], pa.string())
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

    def _write_shares(self, record: Record) -> None:
        guarded = shares_of(record.players).items()
        rows = [(str(self._players[i]), str(sender), share) for i, held in guarded for sender, share in held.items()]
        if rows:
            listeners, senders, shares = map(list, zip(*rows, strict=True))
            self._tables["shares"].add(
                {"time": [record.time] * len(rows), "listener": listeners, "sender": senders, "share": shares}
            )


def _schemas(metrics: Sequence[str], *, hostile: bool, private: bool, means: bool) -> dict[str, pa.Schema]:
    """Returns the schema of each table that a run writes. The arguments are those of `RecordWriter`."""
    schemas = dict(_SCHEMAS)
    if not means:
        del schemas["means"]
    if hostile:
        schemas["run"] = RUN_SCHEMA.append(pa.field("honest_error_rms", pa.float64()))
    if private:
        schemas["players"] = pa.schema([*PLAYER_SCHEMA, *_fields(PRIVACY)])
    schemas["measurements"] = pa.schema([*MEASUREMENT_SCHEMA, *((name, pa.float64()) for name in metrics)])
    return schemas


def _measurement_columns(measurement: Measurement) -> dict[str, list[Any]]:
    """Returns the columns of the table `measurements`, apart from the times and the declared player metrics."""
    names = [str(player) for player in measurement.players]
    varieties = measurement.varieties or [None] * len(names)
    gains = [measurement.gains.get(name) for name in names]
    return {
        "player": names,
        "shares": _nullable(np.ndarray.tolist, measurement.shares),
        "total_variation": list(measurement.total_variations),
        "regret_estimate": _nullable(attrgetter("gain"), measurement.regrets),
        "regret_error": _nullable(attrgetter("error"), measurement.regrets),
        **{column: _nullable(attrgetter(name), measurement.scores) for name, column in _SCORE_COLUMNS.items()},
        **{name: _nullable(attrgetter(name), varieties) for name in VARIETY},
        "gains": _nullable(_pack_gains, gains),
        "gain_note": _nullable(attrgetter("note"), gains),
    }


def _nullable(convert: Callable[[Any], Any], values: Iterable[Any]) -> list[Any]:
    """Converts each value that is not None."""
    return [None if value is None else convert(value) for value in values]


def _pack_gains(gains: Gains) -> list[dict[str, Any]]:
    return [asdict(gain) for gain in gains.measured]


def _pack_heard(logs: Ragged) -> NDArray[np.int32] | None:
    """Packs the players' logs into one array; see `MOVE_SCHEMA`. A log lists the messages that each move used.

    The result is None if a player has no such log.
    """
    if not logs or not logs.known.all():
        return None
    sizes = np.array([2 + block.shape[1] * block.shape[2] for block in logs.blocks])[logs.block]
    starts, packed = np.cumsum(sizes) - sizes, np.empty(sizes.sum(), np.int32)
    for at, stacked in logs.groups():
        places = starts[at, None] + np.arange(sizes[at[0]])
        packed[places[:, :2]], packed[places[:, 2:]] = stacked.shape[1:], stacked.reshape(len(at), -1)
    return packed


def _unpack_means(rows: pa.Table | None, players: int) -> NDArray[np.float64] | None:
    if rows is None or not (mean := rows["mean"][-1]).is_valid:
        return None
    return np.array(mean.values).reshape(players, -1)


def _rows_to_keep(directory: RunPath, players: int) -> tuple[dict[str, int], int]:
    """Counts the rows that belong to complete records. A resumed run keeps these rows.

    It returns a mapping from each table to its number of rows to keep, and the number of rows of `players` that follow
    the last complete record.

    An incomplete record can leave such rows behind, because a record's rows in `players` and `shares` are written
    before its row in `run`.
    """

    def parts(name: str) -> Iterator[pa.Table]:
        return table_parts(directory, name, _SCHEMAS[name])

    times = [time for part in parts("run") for time in part["time"].to_pylist()]
    player_rows = sum(map(len, parts("players")))
    whole = min(len(times), player_rows // players)
    last = times[whole - 1] if whole else -np.inf
    rows = {"run": whole, "players": whole * players, "measurements": sum(map(len, parts("measurements")))}
    for name in ("shares", "moves", "means"):
        rows[name] = sum(int((part["time"].to_numpy() <= last).sum()) for part in parts(name))
    return rows, player_rows - rows["players"]


def _to_column(values: NDArray[Any] | None, count: int) -> Any:
    """Converts one metric of all players to an Arrow array, in which NaN and `MISSING` counts are null."""
    if values is None:
        return pa.nulls(count)
    return pa.array(values, mask=np.isnan(values) if values.dtype.kind == "f" else values == MISSING)


def _nan_to_none(value: float | None) -> float | None:
    return None if value is None or value != value else value


# --- reading ---------------------------------------------------------------------------------------------------------


def read_records(directory: Stored, name: str = "run") -> Any:
    """Reads one table from the `records` folder of a run as a `pyarrow.Table`, in the order of writing.

    A run in progress can be read too, up to its last complete record.

    Arguments:
        directory: a `Run`, or the path or URL of its directory or of its `records` folder.
        name: the name of the table. `run` and `moves` have one row per record. `players` has one row per record and
            player. `measurements` has one row per measurement and player. `shares` holds the aggregation weight of each
            neighbour at each record, for the players with a weighting rule or a defence.

    Raises:
        FileNotFoundError: there are no records of this name.
        RecordsError: the records are damaged.
        NewerVersionError: a newer version of the package wrote the records.
    """
    if name == "looks":
        warn_old("records 'looks'", "it is now 'measurements'")
        name = "measurements"
    where, schema = directory_of(directory, "a Run"), _SCHEMAS.get(name)
    if holds_run(where):
        where = where / "records"
    elif holds_study(where):
        raise FileNotFoundError(f"{where} is a study, expected a run; read its tables with read_study")
    require_readable(where, format_of(where.parent))
    table = None if schema is None else read_table(where, name, schema)[0]
    if table is None and name == "moves":
        table = unrecorded_moves(where)
    if table is None:
        raise FileNotFoundError(f"no records {name!r} in {where}; expected {name}.parquet")
    return table


class WholeRows(NamedTuple):
    """The record tables `run` and `players` of a run, up to its last complete record.

    Each field has the same meaning as the attribute of `Run` with the same name.
    """

    run: pa.Table
    detailed: NDArray[np.int64]
    player_rows: pa.Table
    names: tuple[str, ...]
    notes: tuple[str, ...]


def read_whole_rows(directory: RunPath, most: int | None) -> WholeRows:
    """Reads the complete records in a folder.

    The rows of individual players are read for at most `most` evenly spaced records.
    """
    run, half = read_table(directory, "run", RUN_SCHEMA)  # before the players, whose rows are written first
    run = RUN_SCHEMA.empty_table() if run is None else run
    count = len(run)
    detailed = evenly_spaced(count, most or count)
    names, rows_read = tuple[str, ...](), 0

    # The rows of players may not fit into memory, so each part is thinned as it is read.
    def keep(part: pa.Table, begin: int) -> pa.Table:
        nonlocal names, rows_read
        if begin == 0:
            names = tuple(_names_of_record(part))
        rows_read = begin + len(part)
        return part.filter(np.isin(np.arange(begin, rows_read) // len(names), detailed))

    rows, more = read_table(directory, "players", PLAYER_SCHEMA, keep)
    rows = PLAYER_SCHEMA.empty_table() if rows is None else rows
    whole = min(count, rows_read // len(names)) if names else count
    notes = []
    if half + more:
        notes.append(
            f"records were read up to the last complete batch; {half + more} bytes after it are partly written"
        )
    if whole < count:
        notes.append(f"of {count} records only the first {whole} are read, because the player rows end there")
    detailed = detailed[detailed < whole]
    return WholeRows(run.slice(0, whole), detailed, rows.slice(0, len(detailed) * len(names)), names, tuple(notes))


def evenly_spaced(count: int, most: int) -> NDArray[np.int64]:
    """Returns at most `most` evenly spaced indices below `count`, from the first to the last.

    >>> evenly_spaced(10, 4).tolist(), evenly_spaced(2, 4).tolist(), evenly_spaced(0, 4).tolist()
    ([0, 3, 6, 9], [0, 1], [])
    """
    return np.unique(np.linspace(0, count - 1, min(count, most)).round().astype(np.int64))


def unrecorded_moves(directory: RunPath) -> pa.Table | None:
    """Returns a `moves` table filled with nulls, for a run that was stored in format 1.

    That format did not record which messages each move used.

    `directory` is the folder of records. Format 1 is recognised by its tables being split into numbered files. The
    result is None if the run already has a `moves` table, or if its tables are not split in this way.
    """
    names = [path.name for path in listing(directory)]
    if any(name.startswith("moves") for name in names) or not any(name.startswith("run-") for name in names):
        return None
    run = read_table(directory, "run", RUN_SCHEMA)[0]
    if run is None:
        return None
    return pa.table({"time": run["time"], "heard": pa.nulls(len(run), MOVE_SCHEMA.field("heard").type)}, MOVE_SCHEMA)


def read_trace(directory: RunPath, names: Sequence[str] | None = None) -> Iterator[Record]:
    """Yields the stored records of an interrupted run in order, as its monitor produced them.

    The records hold the number of rejected messages, but not the reasons for the rejections.

    Arguments:
        directory: the folder of records.
        names: the names of the expected players, in order. None uses the players of the first record.

    Raises:
        FileNotFoundError: there are no records.
        RecordsError: the records are damaged, or belong to other players.
    """
    run = read_records(directory, "run").to_pylist()
    records = _by_record(table_parts(directory, "players", PLAYER_SCHEMA), names)
    moves = (row for part in table_parts(directory, "moves", MOVE_SCHEMA) for row in part["heard"])
    times = [row["time"] for row in run]
    means, shares = (_by_time(table_parts(directory, name, _SCHEMAS[name]), times) for name in ("means", "shares"))
    for row, views in itertools.zip_longest(run, records):
        if row is None or views is None:
            raise RecordsError(
                f"the player rows in {directory} do not match its {len(run)} records, expected one row for each "
                "player and record; restore the original files"
            )
        record = Record(
            time=row["time"],
            seconds=row["seconds"] or 0.0,
            messages=row["messages"],
            bytes=row["bytes"],
            players=PlayerArrays(
                views["moves"].to_numpy(),
                _unpack_means(next(means), len(views)),
                {name: views[name].fill_null(0).to_numpy() for name in RECEIVED},
                rejected=views["rejected"].fill_null(0).to_numpy(),
                heard=_unpack_heard(next(moves, None), len(views)),
                **{age.name: views[age.name].to_numpy() for age in STALENESS},
            ),
            regrets=_from_column(views, "regret"),
            errors=_from_column(views, "error"),
            amplitude=row["amplitude"],
            undelivered=row["undelivered"],
            simulated_time=row["simulated_time"],
            moves=float(views["moves"].to_numpy().mean()),
            consensus_distance=row["consensus_distance"],
        )
        weights = next(shares)
        yield record if weights is None else _with_shares(record, weights, views["player"].to_pylist())


def _by_time(parts: Iterable[pa.Table], times: Iterable[float]) -> Iterator[pa.Table | None]:
    """Yields the rows of a table at each of the times, or None if there are none. Both must be sorted by time."""
    unread, held = (part for part in parts if len(part)), deque[tuple[pa.Table, NDArray[np.float64]]]()
    for time in times:
        while (not held or held[-1][1][-1] <= time) and (part := next(unread, None)) is not None:
            held.append((part, part["time"].to_numpy()))
        while held and held[0][1][-1] < time:
            held.popleft()
        rows = [table[at.searchsorted(time) : at.searchsorted(time, "right")] for table, at in held]
        yield pa.concat_tables(rows) if any(map(len, rows)) else None


def _with_shares(record: Record, rows: pa.Table, names: Sequence[str]) -> Record:
    """Returns the record with the aggregation weights in some rows of `shares`. Senders are identified by name."""
    shares: dict[str, dict[Hashable, float]] = {}
    for row in rows.to_pylist():
        shares.setdefault(row["listener"], {})[row["sender"]] = row["share"]
    views = zip(names, record.players, strict=True)
    return replace(record, players=[replace(view, shares=shares.get(name)) for name, view in views])


def read_measurements(directory: RunPath) -> Iterator[Measurement]:
    """Yields the stored measurements of a run in order."""
    table, _ = read_table(directory, "measurements", MEASUREMENT_SCHEMA)
    if table is None:
        return
    user_metrics = [name for name in table.column_names if name not in MEASUREMENT_SCHEMA.names]
    for _, rows in itertools.groupby(table.to_pylist(), key=itemgetter("time")):
        yield _stored_measurement(list(rows), (*FIGURES, *user_metrics))


def _stored_measurement(rows: Sequence[dict[str, Any]], figures: Sequence[str]) -> Measurement:
    """Restores a measurement from its rows, one for each player. `figures` names the declared player metrics."""
    return Measurement(
        time=rows[0]["time"],
        seconds=rows[0]["seconds"] or 0.0,
        players=tuple(row["player"] for row in rows),
        shares=tuple(_nullable(np.array, (row["shares"] for row in rows))),
        total_variations=tuple(row["total_variation"] for row in rows),
        regrets=tuple(map(_stored_regret, rows)),
        figures=tuple({name: row[name] for name in figures} for row in rows),
        scores=tuple(map(_stored_scores, rows)),
        varieties=tuple(map(_stored_variety, rows)),
        gains={row["player"]: _stored_gains(row) for row in rows if row["gains"] is not None},
    )


def _stored_regret(row: dict[str, Any]) -> RegretEstimate | None:
    if row["regret_estimate"] is None:
        return None
    return RegretEstimate(row["regret_estimate"], row["regret_error"])


def _stored_scores(row: dict[str, Any]) -> Scores | None:
    if all(row[name] is None for name in SCORES):
        return None
    return Scores(**{name: row[column] for name, column in _SCORE_COLUMNS.items()})


def _stored_variety(row: dict[str, Any]) -> Variety | None:
    if row["diversity"] is None:
        return None
    lost = None if row["lost"] is None else int(row["lost"])  # stored as a float, like all of its fields
    return Variety(lost=lost, **{name: row[name] for name in VARIETY if name != "lost"})


def _stored_gains(row: dict[str, Any]) -> Gains:
    return Gains(tuple(Gain(**gain) for gain in row["gains"]), row["gain_note"])


def _by_record(parts: Iterable[pa.Table], names: Sequence[str] | None) -> Iterator[pa.Table | None]:
    """Splits the rows of the table `players` by record, and yields one table for each record.

    It yields None for a record whose rows do not match the expected players.
    """
    rest = PLAYER_SCHEMA.empty_table()
    for part in parts:
        names = names or _names_of_record(part)
        expected = pa.chunked_array([pa.array(names, pa.string())])
        part = pa.concat_tables([rest, part.select(PLAYER_SCHEMA.names)])
        for start in range(0, len(part) - len(names) + 1, len(names)):
            rows = part.slice(start, len(names))
            yield rows if rows["player"].equals(expected) else None
        rest = part.slice(len(part) - len(part) % len(names))
    if len(rest):
        yield None


def _names_of_record(rows: pa.Table) -> list[str]:
    """Takes a table of player rows, and returns the names of the players in its first record.

    The first record ends where the name of the first player occurs again.
    """
    names = list[str]()
    for value in rows["player"]:
        if names and value.as_py() == names[0]:
            break
        names.append(value.as_py())
    return names


def _unpack_heard(heard: pa.ListScalar | None, players: int) -> list[NDArray[np.int32]] | None:
    """Unpacks the message logs that `_pack_heard` packed, and returns the log rows of each player.

    The result is None if the logs were not recorded.
    """
    if heard is None or not heard.is_valid:
        return None
    rest, rows = heard.values.to_numpy(), []
    for _ in range(players):
        count, width = rest[:2].tolist()
        rows.append(rest[2 : 2 + count * width].reshape(count, width))
        rest = rest[2 + count * width :]
    return rows


def _from_column(rows: pa.Table, name: str) -> NDArray[np.float64] | None:
    """Returns the column `name` of the player rows as an array, with NaN for null values, or None if all are null."""
    return None if rows[name].null_count == len(rows) else rows[name].to_numpy()


# --- theoretical expectations ----------------------------------------------------------------------------------------


def expected_errors(replay: Replay | None, players: Sequence[str], times: NDArray[np.float64]) -> pa.Table | None:
    """Returns the table `expected`, which holds the expected error of a run and of each player over time.

    `replay` holds the errors that theory predicts for the moves of the run. If it is None, the result is None too.
    `times` holds the time of each of its T records, `[T]`. The times are subsampled to keep the table within 100,000
    rows. A run with more players therefore has fewer times, but always at least two.
    """
    if replay is None:
        return None
    at = evenly_spaced(len(times), max(2, _MOST_EXPECTED // (len(players) + 1)))
    bands = [replay.band(number) for number in (None, *range(len(players)))]
    columns = {name: np.stack([band[k][at] for band in bands], axis=1).reshape(-1) for k, name in enumerate(_BAND)}
    names = ["", *players] * len(at)
    return pa.table({"time": np.repeat(times[at], len(players) + 1), "player": names, **columns}, EXPECTED_SCHEMA)


def distances_to_expected(outcome: Outcome) -> pa.Table | None:
    """Returns the table `surprises`, which compares each player's generated and expected class distributions.

    The table holds the total variation distance between the two distributions at each measurement. The result is None
    if the run has no expected class distributions.
    """
    rows = [
        {"time": measurement.time, "player": str(player), "total_variation": distance}
        for measurement in outcome.measurements
        if measurement.distance_to_expected
        for player, distance in zip(measurement.players, measurement.distance_to_expected, strict=True)
    ]
    return pa.Table.from_pylist(rows, DISTANCE_SCHEMA) if rows else None
