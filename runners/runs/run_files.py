"""The directory of a run as a reader sees it: its progress, its description, its records and its logs."""

import inspect
import logging
from abc import ABC
from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, Self

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ...topology import read_graph
from ...topology.graph import DiGraph
from ..engines.clocks import Clock
from ..experiments.experiment import Experiment, bound_to_run
from ..experiments.files.loading import as_written, load_experiment
from ..storage.growing_table import read_table
from ..storage.journal import read_journal
from ..storage.paths import RunPath, listing, statuses
from ..storage.releases import RELEASES
from .directory import INCOMPLETE, UNFULFILLED, WRITTEN, RunDirectory
from .provenance import FINDINGS, IGNORED
from .record_tables.record_schemas import RUN_SCHEMA, SCHEMAS
from .record_tables.records import WholeRows, read_whole_rows

_OF_EVERY_END = ("summary.json", "diagnosis.json", "players.json")
"""The files that every finished run has."""

_LARGEST_LOADED = 32_000_000
"""The size on disk, in bytes, up to which `read_run` loads the player records immediately."""


class RunFiles(ABC):
    """The base class of `Run`. It reads the files that a run has before its end, and manages the cache of all parts."""

    _directory: RunDirectory
    _most: int | None = None
    _ended_when_loaded: bool | None = None  # None unless `_load` has filled the cache

    @property
    def path(self) -> RunPath:
        """The run directory, or its URL.

        A relative path is returned as an absolute path if the working directory has changed.
        """
        return self._directory.path

    @property
    def folder(self) -> Path:
        """The run directory, or its local copy if the run is at a URL."""
        return self._directory.folder

    @property
    def records(self) -> Path:
        """The subfolder of the run directory that holds the record tables."""
        return self.folder / "records"

    def refresh(self) -> None:
        """Clears the cache, so that each part of the run is read again on its next use.

        Raises:
            RunDirectoryError: the directory is gone. The cache is kept then.
        """
        self._directory.fetch()
        self._clear_cache()

    @property
    def ended(self) -> bool:
        """Whether the run has ended and its results are written."""
        if self._ended_when_loaded is None:
            self._directory.require_folder()
        elif self._ended_when_loaded:
            return True
        ended = all((self.folder / name).is_file() for name in _OF_EVERY_END)
        if ended and self._ended_when_loaded is False:
            self._load()  # the cache was filled before the run ended
        return ended

    @property
    def has_records(self) -> bool:
        """Whether a record has been written."""
        if self._ended_when_loaded is not None and not self.folder.exists():
            return len(self.run) > 0
        self._directory.require_folder()
        return read_table(self.records, "run", RUN_SCHEMA) is not None

    @property
    def resumable(self) -> bool:
        """Whether the run has something to continue from: a record, or releases with secret noise."""
        return self.has_records or (self.folder / RELEASES).exists()

    @property
    def _incomplete(self) -> bool:
        """Whether play has begun and not everything is stored. The summary may exist nevertheless; see `ended`."""
        return (self.folder / INCOMPLETE).exists()

    @property
    def _unfulfilled(self) -> bool:
        """Whether a step that was requested to follow play has yet to end."""
        return (self.folder / UNFULFILLED).exists()

    @cached_property
    def experiment(self) -> Experiment:
        """The experiment, with all defaults filled in."""
        folder = self._directory.require_folder()
        return bound_to_run(as_written(load_experiment(folder / "experiment.yaml", to_play=False)), folder)

    @cached_property
    def about(self) -> dict[str, Any]:
        """The start time, seed, command and package versions of the run.

        The dictionary is empty if they were not stored.
        """
        return self._directory.read_json("about.json") or {}

    @cached_property
    def clock(self) -> Clock:
        """The units of `time` and of `simulated_time` in the records."""
        if "time_unit" in self.about:
            return Clock.stored_in(self.about)
        play = self.experiment.play
        network = self.experiment.network
        return Clock.of_runner(play.runner, waits=play.mode != "asynchronous", in_seconds=network.in_seconds)

    @cached_property
    def graph(self) -> DiGraph | None:
        """The graph with its weights α, or None if the directory holds no graph of individual players."""
        file = self._directory.require_folder() / "graph.graphml"
        return read_graph(str(file), labels=False) if file.is_file() else None  # type: ignore[return-value]

    @property
    def run(self) -> pa.Table:
        """A table with one row per record.

        Its columns are `time`, wall-clock `seconds`, `messages`, `bytes`, `undelivered`, `nash_gap` in nats,
        `error_rms`, `amplitude`, `simulated_time`, the mean number of `moves` per player, and `consensus_distance`.
        `Run.clock` gives the units of `time` and `simulated_time`.
        """
        return self._rows.run

    @property
    def detailed(self) -> NDArray[np.int64]:
        """The indices of the records for which the metrics of individual players were read.

        These are all records, unless `read_run` was called with `most`.
        """
        return self._rows.detailed

    @property
    def player_rows(self) -> pa.Table:
        """A table of player metrics, with one row for each player at each record that was read in detail.

        `detailed` lists these records. Within a record, the players are in the order of `names`. The table is empty if
        individual players are not recorded.
        """
        return self._rows.player_rows

    @property
    def names(self) -> tuple[str, ...]:
        """The nodes of the recorded players, as strings. `frame` has the names of their sites instead."""
        return self._rows.names or (() if self.graph is None else tuple(str(player) for player in self.graph))

    @property
    def notes(self) -> tuple[str, ...]:
        """Warnings about the run, on ignored settings, findings in its data and unusable parts of the records."""
        return (*self.about.get(IGNORED, ()), *self.about.get(FINDINGS, ()), *self._rows.notes)

    @cached_property
    def times(self) -> NDArray[np.float64]:
        """The `time` of each of the T records, as an array of shape `[T]`. `Run.clock` gives the unit."""
        return self.column("time")

    def column(self, name: str) -> NDArray[np.float64]:
        """Returns a column of the table `Run.run` as an array with one value per record. Unknown values are NaN."""
        return _float_array(self.run.column(name))

    def figures(self, name: str, at: Sequence[int] | NDArray[np.int64]) -> NDArray[np.float64]:
        """Returns one metric of each player at the selected records.

        The result has the shape `[len(at), len(names)]`, with one column per player. Unknown values are NaN.

        Arguments:
            name: a column of `player_rows`, such as `regret` (nats) or `error`.
            at: indices of records, which must be in `detailed`.
        """
        rows = _float_array(self.player_rows.column(name)).reshape(-1, len(self.names) or 1)
        return rows[np.searchsorted(self.detailed, at)] if len(rows) else np.empty((0, len(self.names)))

    @cached_property
    def written(self) -> dict[float, dict[str, list[str]]]:
        """The generated texts, keyed by `time` and then by player; empty if there are none."""
        lines = sorted(read_journal(self._directory.require_folder() / WRITTEN), key=lambda line: float(line["time"]))
        return {line["time"]: line["players"] for line in lines}

    @cached_property
    def events(self) -> tuple[dict[str, Any], ...]:
        """The events in the journals of the run's folder `logs/`, oldest first.

        Only runs on Ray have journals. `Supervisor` lists the events of the driver and their fields, and
        `HostPlan.tell` lists the events of the actors.
        """
        logs = [log for log in listing(self._directory.require_folder() / "logs") if log.suffix == ".jsonl"]
        return tuple(sorted((e for log in logs for e in read_journal(log)), key=lambda event: str(event.get("time"))))

    @property
    def troubles(self) -> tuple[dict[str, Any], ...]:
        """The journal events of level `warning` or `error`, such as lost actors and failures of models."""
        return tuple(event for event in self.events if event.get("level") in ("warning", "error"))

    @cached_property
    def _undelivered(self) -> int | None:
        """The number of messages that never arrived. `Run.run` has it too, but reads the records of all players."""
        table = read_table(self.records, "run", RUN_SCHEMA)
        return table["undelivered"][-1].as_py() if table else None

    def _table(self, name: str) -> pa.Table | None:
        """Returns a record table, or None if it has no rows."""
        if name == "run":
            return self.run
        if name == "players":
            return self.player_rows
        if name == "measurements":
            return self._measurement_rows
        return read_table(self._directory.require_folder() / "records", name, SCHEMAS[name])

    @cached_property
    def _measurement_rows(self) -> pa.Table | None:
        return read_table(self._directory.require_folder() / "records", "measurements", SCHEMAS["measurements"])

    @cached_property
    def _rows(self) -> WholeRows:
        """The run's records, up to the last complete record.

        A warning is logged if a finished run has incomplete records.
        """
        ended = self.ended
        rows = read_whole_rows(self._directory.require_folder() / "records", self._most, ended=ended)
        if ended:
            for note in rows.notes:
                logging.getLogger(__name__).warning("%s is damaged: %s", self.path, note)
        return rows

    def _load(self) -> Self:
        """Reads all parts of the run into the cache, so that the run no longer depends on its directory.

        Player records of more than 32 MB are read on first use.
        """
        self._clear_cache()
        ended = self.ended  # read first, so that the cached parts are at least as recent
        size = sum(status.st_size for status in statuses(self.records.glob("players*")).values())
        large = self._most is None and size > _LARGEST_LOADED
        for name in self._cached_parts():
            if not (large and name in ("_rows", "times")):
                with suppress(ValueError, OSError):  # a damaged part raises when it is used; the others stay readable
                    getattr(self, name)
        self._ended_when_loaded = ended
        return self

    def _clear_cache(self) -> None:
        self._ended_when_loaded = None
        for name in self._cached_parts():
            vars(self).pop(name, None)

    @classmethod
    def _cached_parts(cls) -> list[str]:
        return [name for name, member in inspect.getmembers(cls) if isinstance(member, cached_property)]


def _float_array(column: Any) -> NDArray[np.float64]:
    values: NDArray[np.float64] = column.cast(pa.float64()).to_numpy()
    return values
