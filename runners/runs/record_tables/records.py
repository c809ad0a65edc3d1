"""Reads the record tables of a run."""

import itertools
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ....agents.metrics.gains import Gain, Gains
from ....agents.metrics.recorded import STALENESS
from ....agents.metrics.results import RegretEstimate, Scores
from ...convergence.measurement import Measurement, Variety
from ...convergence.trace import Record
from ...engines.observation import PlayerArrays
from ...storage.directory import format_of, require_readable
from ...storage.formats import numbered_parts
from ...storage.growing_table import RecordsError, Tables, read_table, table_parts
from ...storage.paths import RunPath, listing
from ...storage.stored import Stored, directory_of, holds_run, holds_study
from .record_schemas import (
    FIGURES,
    MEASUREMENT_SCHEMA,
    MOVE_SCHEMA,
    PLAYER_SCHEMA,
    RECEIVED,
    RUN_SCHEMA,
    SCHEMAS,
    SCORE_COLUMNS,
    SCORES,
    VARIETY,
)

_COPIED = [
    "time",
    "messages",
    "bytes",
    "amplitude",
    "undelivered",
    "simulated_time",
    "consensus_distance",
    "pooled_mean",
    "pooled_worst",
]
"""The columns of the table `run` that are fields of a `Record`."""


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
    where = directory_of(directory, "a Run")
    schema = SCHEMAS.get(name)
    if holds_run(where):
        where = where / "records"
    elif holds_study(where):
        raise FileNotFoundError(f"{where} is a study, expected a run; read its tables with read_study")
    require_readable(where, format_of(where.parent))
    table = None if schema is None else read_table(where, name, schema)
    if table is None and name == "moves" and numbered_parts(listing(where), "run"):  # They were not recorded then.
        table = read_table(where, "run", MOVE_SCHEMA)
        table = table and table.select(MOVE_SCHEMA.names)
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
    notes: list[str]


def read_whole_rows(directory: RunPath, most: int | None, *, ended: bool) -> WholeRows:
    """Reads the complete records in a folder.

    The rows of individual players are read for at most `most` evenly spaced records. Until a run has `ended`,
    its players may be ahead of the table `run`.
    """
    run = read_table(directory, "run", RUN_SCHEMA) or RUN_SCHEMA.empty_table()  # The players are written before it.
    detailed = evenly_spaced(len(run), most or len(run))
    names: tuple[str, ...] = ()
    parts = []
    read = 0
    for part in table_parts(directory, "players", PLAYER_SCHEMA):  # They may not fit into memory together.
        names = names or _names_of_record(part)
        parts.append(part.filter(np.isin((read + np.arange(len(part))) // len(names), detailed)))
        read += len(part)
    whole = min(len(run), read // len(names)) if names else len(run)
    notes = []
    if whole < len(run) or (ended and read > whole * len(names)):
        notes.append(f"only the first {whole} records are read, because the later ones are incomplete")
    detailed = detailed[detailed < whole]
    rows = pa.concat_tables(parts or [PLAYER_SCHEMA.empty_table()])
    return WholeRows(run[:whole], detailed, rows[: len(detailed) * len(names)], names, notes)


def evenly_spaced(count: int, most: int) -> NDArray[np.int64]:
    """Returns at most `most` evenly spaced indices below `count`, from the first to the last.

    >>> evenly_spaced(10, 4).tolist(), evenly_spaced(2, 4).tolist(), evenly_spaced(0, 4).tolist()
    ([0, 3, 6, 9], [0, 1], [])
    """
    return np.unique(np.linspace(0, count - 1, min(count, most)).round().astype(np.int64))


def read_trace(directory: Tables, names: Sequence[str] | None = None) -> Iterator[Record]:
    """Yields the stored records of an interrupted run in order, as its monitor produced them.

    The records hold the number of rejected messages, but not the reasons for the rejections.

    Arguments:
        directory: the folder of records, or its tables.
        names: the names of the expected players, in order. None uses the players of the first record.

    Raises:
        FileNotFoundError: there are no records.
        RecordsError: the records are damaged, or belong to other players.
    """
    stored = read_table(directory, "run", RUN_SCHEMA) if isinstance(directory, Mapping) else read_records(directory)
    run = stored.to_pylist() if stored else []
    records = _by_record(table_parts(directory, "players", PLAYER_SCHEMA), names)
    moves = (row for part in table_parts(directory, "moves", MOVE_SCHEMA) for row in part["heard"])
    means, shares, embeddings = (_by_time(directory, name, run) for name in ("means", "shares", "embeddings"))
    for row, views in itertools.zip_longest(run, records):
        if row is None or views is None:
            raise RecordsError(
                f"the player rows in {directory} do not match its {len(run)} records, expected one row for each "
                "player and record; restore the original files"
            )
        players: Sequence[Any] = PlayerArrays(
            views["moves"].to_numpy(),
            _unpack(next(means), "mean", (len(views), -1)),
            {name: views[name].fill_null(0).to_numpy() for name in RECEIVED},
            rejected=views["rejected"].fill_null(0).to_numpy(),
            heard=unpack_heard(next(moves, None), len(views)),
            **{age.name: views[age.name].to_numpy() for age in STALENESS},
        )
        embedded = next(embeddings)
        if embedded and (first := embedded["first"][-1]).is_valid:
            packed = first.values.to_numpy(zero_copy_only=False)
            players = [replace(view, embedding=one) for view, one in zip(players, packed, strict=True)]
        if weights := next(shares):
            players = _with_shares(players, weights, views["player"].to_pylist())
        yield Record(
            **{name: row[name] for name in _COPIED},
            seconds=row["seconds"] or 0.0,
            players=players,
            regrets=_from_column(views, "regret"),
            errors=_from_column(views, "error"),
            moves=float(views["moves"].to_numpy().mean()),
            _estimates=_unpack(embedded, "estimates", (-1, len(views))),
        )


def _by_time(directory: Tables, name: str, run: Iterable[dict[str, Any]]) -> Iterator[pa.Table]:
    """Yields the rows of a table at the time of each row of the table `run`. Both are sorted by time."""
    parts = table_parts(directory, name, SCHEMAS[name])
    rest = SCHEMAS[name].empty_table()
    for row in run:
        while (not rest or rest["time"][-1].as_py() <= row["time"]) and (part := next(parts, None)):
            rest = pa.concat_tables([rest, part.select(rest.column_names)]).combine_chunks()
        times = rest["time"].to_numpy()
        begin = times.searchsorted(row["time"])
        yield rest[begin : times.searchsorted(row["time"], "right")]
        rest = rest[begin:]


def _with_shares(views: Sequence[Any], rows: pa.Table, names: Sequence[str]) -> list[Any]:
    """Returns the views of players with the aggregation weights in some rows of `shares`."""
    shares: dict[str, dict[Hashable, float]] = {}
    for row in rows.to_pylist():
        shares.setdefault(row["listener"], {})[row["sender"]] = row["share"]
    return [replace(view, shares=shares.get(name)) for name, view in zip(names, views, strict=True)]


def read_measurements(directory: Tables) -> Iterator[Measurement]:
    """Yields the stored measurements of a run in order."""
    stored = (row for part in table_parts(directory, "measurements", MEASUREMENT_SCHEMA) for row in part.to_pylist())
    for time, group in itertools.groupby(stored, key=itemgetter("time")):
        rows = list(group)
        figures = [*FIGURES, *(name for name in rows[0] if name not in MEASUREMENT_SCHEMA.names)]
        yield Measurement(
            time=time,
            seconds=rows[0]["seconds"] or 0.0,
            players=tuple(row["player"] for row in rows),
            shares=tuple(None if row["shares"] is None else np.array(row["shares"]) for row in rows),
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
    return Scores(**{name: row[column] for name, column in SCORE_COLUMNS.items()})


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


def _names_of_record(rows: pa.Table) -> tuple[str, ...]:
    """Returns the names of the players in rows of the table `players`, each of whose records has all of them."""
    return tuple(rows["player"].unique().to_pylist())


def unpack_heard(heard: pa.ListScalar | None, players: int) -> list[NDArray[np.int32]] | None:
    """Unpacks the message logs of one row of the table `moves`, and returns the log rows of each player.

    The result is None if the logs were not recorded.
    """
    if heard is None or not heard.is_valid:
        return None
    rest = heard.values.to_numpy()
    rows = []
    for _ in range(players):
        count, width = rest[:2].tolist()
        rows.append(rest[2 : 2 + count * width].reshape(count, width))
        rest = rest[2 + count * width :]
    return rows


def _unpack(rows: pa.Table, column: str, shape: tuple[int, int]) -> NDArray[np.float64] | None:
    """Returns the list in the last row of a column as a matrix, or None if there is none."""
    if not rows or not (cell := rows[column][-1]).is_valid:
        return None
    return np.array(cell.values).reshape(shape)


def _from_column(rows: pa.Table, name: str) -> NDArray[np.float64] | None:
    """Returns the column `name` of the player rows as an array, with NaN for null values, or None if all are null."""
    return None if rows[name].null_count == len(rows) else rows[name].to_numpy()
