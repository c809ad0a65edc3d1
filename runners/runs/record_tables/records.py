"""Reads the record tables of a run."""

import itertools
from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Sequence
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
from ...storage.growing_table import RecordsError, read_table, table_parts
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
    where, schema = directory_of(directory, "a Run"), SCHEMAS.get(name)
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
    """Returns a table `moves` of nulls if a folder of records has numbered parts, and no such table; otherwise None."""
    files = listing(directory)
    if any(file.name.startswith("moves") for file in files) or not numbered_parts(files, "run"):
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
    means, shares, embeddings = (
        _by_time(table_parts(directory, name, SCHEMAS[name]), times) for name in ("means", "shares", "embeddings")
    )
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
            pooled_mean=row["pooled_mean"],
            pooled_worst=row["pooled_worst"],
        )
        if (embedded := next(embeddings)) is not None:
            record = _with_embeddings(record, embedded)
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


def _with_embeddings(record: Record, rows: pa.Table) -> Record:
    """Returns the record with the content of its row in the table `embeddings`."""
    record = replace(record, _estimates=np.array(rows["estimates"][-1].values).reshape(-1, len(record.players)))
    if not (first := rows["first"][-1]).is_valid:
        return record
    views = zip(record.players, first.values.to_numpy(zero_copy_only=False), strict=True)
    return replace(record, players=[replace(view, embedding=packed) for view, packed in views])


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
    """Unpacks the message logs of one row of the table `moves`, and returns the log rows of each player.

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


def _unpack_means(rows: pa.Table | None, players: int) -> NDArray[np.float64] | None:
    if rows is None or not (mean := rows["mean"][-1]).is_valid:
        return None
    return np.array(mean.values).reshape(players, -1)


def _from_column(rows: pa.Table, name: str) -> NDArray[np.float64] | None:
    """Returns the column `name` of the player rows as an array, with NaN for null values, or None if all are null."""
    return None if rows[name].null_count == len(rows) else rows[name].to_numpy()
