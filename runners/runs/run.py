"""The run directory, which stores an experiment with its records and results."""

import io
import json
import logging
import os
import platform
import sys
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, replace
from datetime import UTC, datetime
from functools import cached_property
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray

from ...agents.releases import releases_of
from ...games import Batch, FleetGame, Game, Prediction
from ...games.theory.replay import Replay
from ...topology import read_graph, write_graph
from ...topology._support.json_text import load_json
from ..engines.clocks import Clock
from ..evaluation.columns import OPTIONAL_COLUMNS, PLAYER_COLUMNS, RUN_COLUMNS, outcome_rows
from ..evaluation.outcome import Outcome, short_html
from ..evaluation.quality.examiner import Examiner, Measurement, Resemblance, resemblance_of
from ..evaluation.quality.honest_scores import without_scores
from ..evaluation.quality.table_quality import TableQuality
from ..evaluation.shares import weights_frame
from ..experiments.experiment import Experiment, bound_to_run
from ..experiments.files.loading import as_written, load_experiment
from ..plain_values import finite, flat
from ..storage.atomic import write_whole
from ..storage.credentials import without_credentials, without_folders
from ..storage.directory import FORMAT, Mirror, format_of, is_vacant, only_writer, require_readable, write_consent
from ..storage.file_names import readable
from ..storage.growing_table import read_table
from ..storage.journal import append_line, read_journal
from ..storage.paths import RunPath, StorageError, listing, new_folder, reaching, remove_folder, run_path, set_aside
from ..storage.releases import RELEASES, write_releases
from ..storage.stored import Stored, directory_of, holds_run, holds_study
from .private_copy import PrivateCopy
from .records import (
    DISTANCE_SCHEMA,
    EXPECTED_SCHEMA,
    MOST_PLAYERS,
    RUN_SCHEMA,
    SHARE_SCHEMA,
    WholeRows,
    distances_to_expected,
    expected_errors,
    read_measurements,
    read_whole_rows,
)
from .samples import first_words, word_sheet, written

_PACKAGES = ("nashgossip", "numpy", "scipy", "networkx", "ray", "torch", "scikit-learn", "pyarrow")

_BEFORE, _RESEMBLANCE, _QUALITY = "before", "resemblance.json", "quality.json"
_WORDS, _FIRST_WORDS, _WRITTEN = "words.txt", "first-words.json", "written.jsonl"

_OF_EVERY_END = ("summary.json", "diagnosis.json", "players.json")
"""The files that every finished run has."""

_INCOMPLETE = "incomplete"
"""An empty file that exists from the start of play until all results and models are stored.

It is written in advance, because a full disk may have no room for a note on what is missing.
"""

_IGNORED = "ignored_settings"
"""An optional key of `about.json`. It holds the warnings about settings that have no effect."""

_LARGEST_LOADED = 32_000_000
"""The size on disk, in bytes, up to which `read_run` loads the player records immediately."""


PERSONAL_MODELS = "personal"
"""The folder of a run that holds the trained personal models."""


class RunDirectoryError(ValueError):
    """A run directory exists already, is missing or invalid, cannot be created, or contains a damaged file.

    Unlike with `ExperimentError`, the experiment itself is valid.
    """


class Run:
    """A run in its directory, which may be new, in progress, killed or finished.

    `read_run` and `run_experiment` return a run that has loaded its data, and remains usable if its directory is
    removed. A run that was opened in another way reads each part on first use, and raises `RunDirectoryError` if the
    directory is missing by then. The parts are cached until `refresh` is called.

    Files are written atomically. A run at a URL is first copied to a local folder, and `save` copies it back.

    Arguments:
        path: a directory that is empty or does not exist yet, as a local path or a URL that fsspec supports. Use
            `Run.existing` to open a run that has started.

    Raises:
        RunDirectoryError: the directory is not empty, or cannot be created. Its contents are not modified.
        StorageError: the storage of the URL cannot be reached with the installed packages.
    """

    _most: int | None = None
    _begun = _writing = False
    _detached = False  # true for a copy by `dataclasses.replace`, which no longer follows its directory
    _ended_when_loaded: bool | None = None  # None unless `_load` has filled the cache
    _records_copy: PrivateCopy | None = None  # holds records that `_load` found too large for memory
    _mirror: Mirror | None = None  # the local copy of a run at a URL, created on first use

    def __init__(self, path: RunPath | str) -> None:
        self.path = run_path(path)
        try:
            with reaching(self.path, "made"):
                self.path.mkdir(parents=True, exist_ok=True)
                vacant = is_vacant(self.path)
        except FileExistsError:
            vacant = False
        except OSError as error:
            why = error.strerror or error
            raise RunDirectoryError(f"{self.path} cannot be made: {why}; choose another --out") from None
        if not vacant:
            begun = (self.path / "experiment.yaml").is_file()
            more = f"; nashgossip resume {self.path} continues the run in it" if begun else ""
            raise RunDirectoryError(f"{self.path} exists already; choose another --out, or move it away{more}")

    @staticmethod
    def existing(path: Stored, most: int | None = None) -> "Run":
        """Opens a run like `read_run`, but reads each part on first use, so the directory must remain in place."""
        run = Run.__new__(Run)
        run.path, run._most, run._begun = directory_of(path, "a Run"), most, True
        with reaching(run.path, "read"):
            begun = holds_run(run.path)
        if not begun and holds_study(run.path):
            raise RunDirectoryError(
                f"{run.path} is a study, expected a run; a study keeps only the metrics of its trials, so play one "
                "setting with run_experiment or nashgossip run"
            )
        if not begun and isinstance(run.path, Path) and not run.path.exists():
            raise RunDirectoryError(f"there is no directory {run.path}")
        if not begun:
            raise RunDirectoryError(f"{run.path} is not a run directory: it holds no experiment.yaml")
        require_readable(run.path, format_of(run.path))
        return run

    @staticmethod
    def fresh(name: str, parent: Path = Path("runs")) -> "Run":
        """Creates a run in a new directory `runs/NAME-TIME`, with a number appended if that name is taken.

        The name is sanitised, so that it cannot lead out of `parent`.
        """
        stamp = f"{readable(name) or 'run'}-{datetime.now(UTC).strftime('%Y%m%d-%H%M%S')}"
        return Run(new_folder(parent, stamp))

    def __repr__(self) -> str:
        return f"<Run in {self.path}: {self.headline}>"

    def _repr_html_(self) -> str:
        return short_html(self.headline, flat(self.summary or {}))

    # --- files -------------------------------------------------------------------------------------------------------

    @property
    def path(self) -> RunPath:
        """The run directory, or its URL.

        A relative path is returned as an absolute path if the working directory has changed.
        """
        with suppress(FileNotFoundError):  # the working directory was removed
            if self._absolute is self._path or self._path.absolute() == self._absolute:
                return self._path
        return self._absolute

    @path.setter
    def path(self, path: RunPath) -> None:
        self._path = path
        self._absolute = path.absolute() if isinstance(path, Path) else path

    @property
    def folder(self) -> Path:
        """The run directory, or its local copy if the run is at a URL."""
        if isinstance(self.path, Path):
            return self.path
        if self._mirror is None:
            self._mirror = Mirror(self.path)
            self._mirror.fetch()
        return self._mirror.folder

    @property
    def records(self) -> Path:
        """The subfolder of the run directory that holds the record tables."""
        return self.folder / "records"

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Locks the run directory for writing, until the `with` block ends or this process exits.

        Raises:
            BusyError: another process holds the lock.
        """
        with only_writer(self.path):
            self.refresh()  # another process may have written before the lock was taken
            self._writing = True
            try:
                yield
            finally:
                self._writing = False

    def refresh(self) -> None:
        """Clears the cache, so that each part of the run is read again on its next use.

        Raises:
            RunDirectoryError: the directory is gone. The cache is kept then.
        """
        if self._mirror is not None:
            self._mirror.fetch()
            self._require_directory()
        elif isinstance(self.path, Path):
            self._require_directory()
        self._clear_cache()

    def save(self) -> None:
        """Uploads the changes of a run at a URL, so that they outlive this process. It does nothing for a local run.

        Raises:
            StorageError: the storage cannot be written to. The local folder is then kept, and the error names it.
        """
        if self._mirror is not None:
            try:
                self._mirror.save()
            except StorageError as error:
                raise StorageError(f"{error}; the local copy of the run is in {self._mirror.keep()}") from error

    def discard(self) -> None:
        """Removes a run that ended before its first record, so that its path can be used again.

        A run with secret releases is kept, because messages may have been sent, and a new run would release again.
        """
        if not self.resumable:
            remove_folder(self.folder)
            with suppress(StorageError):  # a storage failure may be what ended the run
                self.save()

    def _write(self, name: str, content: Any) -> None:
        """Writes a file of the run, unless `content` is None.

        A `.json` file takes plain values, and a `.parquet` file takes a table. Any other file takes text or bytes.
        """
        if content is None:
            return
        if name.endswith(".json"):
            content = json.dumps(finite(content), indent=2, allow_nan=False) + "\n"
        elif name.endswith(".parquet"):
            content = parquet_bytes(content)
        write_whole(self.folder / name, content.encode() if isinstance(content, str) else content)
        self._clear_cache()

    def _read(self, name: str, expected: type[object] = dict) -> Any:
        """Reads a JSON file of the run, or returns None if it is missing."""
        file = self._require_directory() / name
        try:
            return load_json(file, expected) if file.is_file() else None
        except ValueError as error:
            raise RunDirectoryError(f"{file} is damaged ({error}); remove it, or play the run again") from None

    def _require_directory(self) -> Path:
        """Returns the local folder of the run, or raises `RunDirectoryError` if the run was moved or removed.

        The check is skipped in the process that is writing the run. That process fails at its next write anyway, and
        must still be able to clean up.
        """
        folder = self.folder
        if not self._writing and not (folder / "experiment.yaml" if self._begun else folder).exists():
            raise RunDirectoryError(
                f"the run in {self.path} was moved or removed; put it back, or open it where it is now with read_run"
            )
        return folder

    def _load(self) -> "Run":
        """Reads all parts of the run into the cache, so that the run no longer depends on its directory.

        Player records of more than 32 MB are copied to a temporary folder instead of being loaded.
        """
        self._clear_cache()
        ended = self.ended  # read first, so that the cached parts are at least as recent
        size = sum(file.stat().st_size for file in listing(self.records) if file.name.startswith("players"))
        large = self._most is None and size > _LARGEST_LOADED
        if large and self._mirror is None:  # a mirror is a private copy already
            with suppress(OSError):  # on a full disk, or if the writer replaced a file, use the directory
                self._records_copy = PrivateCopy(self.records)
        for name in _CACHED:
            if not (large and name in ("_rows", "times")):
                with suppress(ValueError, OSError):  # a damaged part raises when it is used; the others stay readable
                    getattr(self, name)
        self._ended_when_loaded = ended
        return self

    def _clear_cache(self) -> None:
        self._ended_when_loaded, self._records_copy, self._detached = None, None, False
        for name in _CACHED:
            vars(self).pop(name, None)

    # --- writing -----------------------------------------------------------------------------------------------------

    def describe(
        self,
        experiment: str,
        game: Game | FleetGame,
        seed: int,
        *,
        ignored: Sequence[str] = (),
        clock: Clock | None = None,
    ) -> None:
        """Writes the files that describe a run before play starts: the experiment, versions, seed and graph.

        `experiment` is YAML text. `ignored` holds the warnings about settings without effect, which `Run.notes` later
        returns. `clock` holds the time units. For a `FleetGame` with more than 10,000 players, the graph is omitted,
        since it can be regenerated from the experiment.

        The releases of players with secret noise are stored first, so that every run that can be resumed has them.
        """
        if isinstance(game, Game) and (releases := releases_of(game)):
            write_releases(self.folder, game.specs, releases)
            self.save()
        self._write("experiment.yaml", experiment)
        self._begun = True
        units = {} if clock is None else asdict(clock)
        self._write("about.json", about(seed) | units | ({_IGNORED: list(ignored)} if ignored else {}))
        write_consent(self.folder)
        buffer = io.BytesIO()
        if isinstance(game, Game):
            write_graph(_without_folder(game.graph), buffer)
            self._write("graph.graphml", buffer.getvalue())
        elif game.size <= MOST_PLAYERS:
            from scipy.sparse import save_npz

            save_npz(buffer, game.listening)
            self._write("listening.npz", buffer.getvalue())

    def predict(self, prediction: Prediction, players: Sequence[Hashable]) -> None:
        """Writes the prediction made before play, with the noise floors of the first 10,000 players."""
        names = ["spectral_radius", "rate", "noise_floor_rms", *["long_run"] * bool(prediction.long_run)]
        floors = [] if prediction.floors is None else prediction.floors[:MOST_PLAYERS].tolist()
        each = {str(player): floor for player, floor in zip(players, floors, strict=False)}
        self._write("prediction.json", {**{name: getattr(prediction, name) for name in names}, "floors": each})

    def write_expected_errors(self, replay: Replay, players: Sequence[Hashable]) -> None:
        """Writes the error that is expected at each move, as computed before play. The live page displays it."""
        times = np.arange(len(replay.squares), dtype=float)
        self._write("foretold.parquet", expected_errors(replay, [str(player) for player in players], times))

    def keep_first_words(self, samples: Mapping[Hashable, Batch | None], examiner: Examiner | None) -> None:
        """Stores the words that players generate before the first move, so that a resumed run still has them."""
        if paragraphs := first_words(samples, examiner):
            self._write(_FIRST_WORDS, paragraphs)

    def keep_written(self, time: float, samples: Mapping[Hashable, Batch | None], examiner: Examiner | None) -> None:
        """Appends one line to `written.jsonl`, with the texts that players generate at this time."""
        if texts := written(samples, examiner):
            line = json.dumps({"time": time, "players": texts}, ensure_ascii=False)
            append_line(self.folder / _WRITTEN, f"{line}\n".encode())
            self._clear_cache()

    def conclude(self, outcome: Outcome) -> list[str]:
        """Writes the missing result files, starting with the summary.

        The result files list at most 10,000 players. If players generate words, the words are written to `words.txt`.

        Returns:
            One sentence for each file that could not be written. A failure does not prevent the other files from being
            written.
        """
        return [unwritten(name, error) for name, error in self._conclude(outcome).items()]

    def _conclude(self, outcome: Outcome) -> dict[str, Exception]:
        """Writes the missing result files, and returns the error of each file that could not be written."""
        files = dict(_RESULTS)
        files[_WORDS] = lambda outcome: word_sheet(outcome, before=self._read(_FIRST_WORDS))
        failures = {}
        for name, make in files.items():
            try:
                if not (self.folder / name).exists():
                    self._write(name, make(outcome))
            except Exception as error:
                failures[name] = error
        if not failures:
            remove_folder(self.folder / _BEFORE)
        return failures

    def reopen(self, *, anew: bool = False) -> None:
        """Moves the existing results of a resumed run to the subfolder `before/`, until the run has ended again.

        Arguments:
            anew: whether the run restarts from the beginning, in which case its records are moved too.
        """
        before = self.folder / _BEFORE
        for name in (*_RESULTS, _WORDS, "models", PERSONAL_MODELS, *(["records", _WRITTEN] if anew else [])):
            if (self.folder / name).exists():
                before.mkdir(exist_ok=True)
                set_aside(self.folder / name, before / name)
        self._clear_cache()

    @property
    def _incomplete(self) -> bool:
        """Whether play has begun and not everything is stored. The summary may exist nevertheless; see `ended`."""
        return (self.folder / _INCOMPLETE).exists()

    def _mark_incomplete(self) -> None:
        self._write(_INCOMPLETE, "")

    def _mark_complete(self) -> None:
        (self.folder / _INCOMPLETE).unlink(missing_ok=True)

    # --- reading -----------------------------------------------------------------------------------------------------

    @property
    def ended(self) -> bool:
        """Whether the run has ended and its results are written."""
        if self._detached:
            return self.summary is not None
        if self._ended_when_loaded is None:
            self._require_directory()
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
        self._require_directory()
        return read_table(self.records, "run", RUN_SCHEMA)[0] is not None

    @property
    def resumable(self) -> bool:
        """Whether the run has something to continue from: a record, or releases with secret noise."""
        return self.has_records or (self.folder / RELEASES).exists()

    @cached_property
    def experiment(self) -> Experiment:
        """The experiment, with all defaults filled in."""
        folder = self._require_directory()
        return bound_to_run(as_written(load_experiment(folder / "experiment.yaml", to_play=False)), folder)

    @cached_property
    def about(self) -> dict[str, Any]:
        """The start time, seed, command and package versions of the run.

        The dictionary is empty if they were not stored.
        """
        return self._read("about.json") or {}

    @cached_property
    def clock(self) -> Clock:
        """The units of `time` and of `simulated_time` in the records."""
        if "time_unit" in self.about:
            return Clock.stored_in(self.about)
        play, network = self.experiment.play, self.experiment.network
        return Clock.of_runner(play.runner, waits=play.mode != "asynchronous", in_seconds=network.in_seconds)

    @cached_property
    def graph(self) -> "nx.DiGraph[Any] | None":
        """The graph with its weights α, or None if the directory holds no graph of individual players."""
        file = self._require_directory() / "graph.graphml"
        return read_graph(str(file), labels=False) if file.is_file() else None  # type: ignore[return-value]

    @property
    def run(self) -> pa.Table:
        """A table with one row per record.

        Its columns are `time`, wall-clock `seconds`, `messages`, `bytes`, `undelivered`, `nash_gap` in nats,
        `error_rms`, `amplitude`, `simulated_time`, and the mean number of `moves` per player. `Run.clock` gives the
        units of `time` and `simulated_time`.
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
        """The names of the recorded players, as strings."""
        return self._rows.names or (() if self.graph is None else tuple(str(player) for player in self.graph))

    @property
    def notes(self) -> tuple[str, ...]:
        """Warnings about the run, with one sentence for each ignored setting and each unusable part of the records."""
        return (*self.about.get(_IGNORED, ()), *self._rows.notes)

    @cached_property
    def measurements(self) -> tuple[Measurement, ...]:
        """The measurements of the players during the run.

        Where it is known, a measurement includes the distance between each player's generated and expected class
        distributions.
        """
        table = read_table(self._require_directory(), "surprises", DISTANCE_SCHEMA)[0]
        measured = read_measurements(self.records)
        if table is None:
            return tuple(measured)
        by_key = {(row["time"], row["player"]): row["total_variation"] for row in table.to_pylist()}
        return tuple(
            replace(m, distance_to_expected=tuple(by_key.get((m.time, str(p))) for p in m.players)) for m in measured
        )

    def _honest_measurements(self) -> list[Measurement]:
        """Returns the measurements without the scores of the attackers that the results of the run name."""
        attackers = {player["player"] for player in self.players or () if player.get("conduct") is not None}
        return [without_scores(measurement, attackers) for measurement in self.measurements]

    @cached_property
    def prediction(self) -> dict[str, Any] | None:
        """The theoretical prediction for the run, or None if the run has not started.

        The dictionary holds the `spectral_radius`, the convergence `rate` per move, and the overall noise floor
        `noise_floor_rms`. The key `floors` maps each player to its own noise floor. For a finished run, these values
        come from a replay of the moves that were made. Otherwise they come from the formulas that were evaluated before
        play.
        """
        before = self._read("prediction.json")
        if self.summary is None:
            return before  # type: ignore[no-any-return]
        floors = {player["player"]: player["floor"] for player in self.players or ()}
        has_floors = any(floor is not None for floor in floors.values())  # a game of arrays has none
        return {**self.summary["predicted"], "floors": floors if has_floors else (before or {}).get("floors", {})}

    @cached_property
    def expected(self) -> pa.Table | None:
        """The expected RMS error with a band of 2 standard deviations, or None if it is unknown.

        The columns are `time`, `player` (empty for all players together), `rms`, `low` and `high`. For a finished run,
        the values are computed for the moves that were made. Until the run ends, they are computed for a simulated
        schedule of moves.
        """
        tables = (read_table(self._require_directory(), name, EXPECTED_SCHEMA)[0] for name in ("expected", "foretold"))
        return next((table for table in tables if table is not None), None)

    @cached_property
    def summary(self) -> dict[str, Any] | None:
        """The metrics of the run, or None before it has ended."""
        summary: dict[str, Any] | None = self._read("summary.json")
        if summary is None:
            return None
        for column in RUN_COLUMNS:  # metrics that an earlier version did not write are None
            if not column.name.startswith(OPTIONAL_COLUMNS):
                section, _, key = column.name.rpartition(".")
                (summary.setdefault(section, {}) if section else summary).setdefault(key, None)
        return summary

    @cached_property
    def players(self) -> list[dict[str, Any]] | None:
        """The final metrics of each player, or None before the run has ended."""
        rows = self._read("players.json", list)
        names = [column.name for column in PLAYER_COLUMNS if column.written]
        return None if rows is None else [{**dict.fromkeys(names), **player} for player in rows]

    @cached_property
    def diagnosis(self) -> dict[str, Any] | None:
        """The `outcome`, `headline`, `reasons` and `signatures` of the run, or None before it has ended."""
        return self._read("diagnosis.json")  # type: ignore[no-any-return]

    @cached_property
    def resemblance(self) -> Resemblance | None:
        """The similarity between the generated table and the real table.

        It is None if the data are not a table, or if the run has not ended.
        """
        stored = self._read(_RESEMBLANCE)
        return None if stored is None else Resemblance.from_json(stored)

    @cached_property
    def table_quality(self) -> TableQuality | None:
        """The quality report of the generated table.

        It is None if the data are not a table, if the run has not ended, or if an older version wrote the run.
        """
        stored = self._read(_QUALITY)
        return None if stored is None else TableQuality.from_json(stored)

    @cached_property
    def written(self) -> dict[float, dict[str, list[str]]]:
        """The generated texts, keyed by `time` and then by player; empty if there are none."""
        lines = sorted(read_journal(self._require_directory() / _WRITTEN), key=lambda line: float(line["time"]))
        return {line["time"]: line["players"] for line in lines}

    @cached_property
    def events(self) -> tuple[dict[str, Any], ...]:
        """The events in the journals of the run's folder `logs/`, oldest first.

        Only runs on Ray have journals. `Supervisor` lists the events of the driver and their fields, and
        `HostPlan.tell` lists the events of the actors.
        """
        logs = [log for log in listing(self._require_directory() / "logs") if log.suffix == ".jsonl"]
        return tuple(sorted((e for log in logs for e in read_journal(log)), key=lambda event: str(event.get("time"))))

    @property
    def troubles(self) -> tuple[dict[str, Any], ...]:
        """The journal events of level `warning` or `error`, such as lost actors and failures of models."""
        return tuple(event for event in self.events if event.get("level") in ("warning", "error"))

    @property
    def outcome(self) -> str | None:
        """How the run ended, as one of `diagnosis.OUTCOMES`, or None before it has ended."""
        return None if self.summary is None else str(self.summary["outcome"])

    @property
    def headline(self) -> str:
        """A short summary of the run, or of its progress if it has not ended."""
        if self.summary is None:
            return self._progress_sentence()
        return str((self.diagnosis or {}).get("headline") or f"The outcome is {self.outcome}.")

    @property
    def floor(self) -> float | None:
        """The noise floor: the predicted RMS error of all players together that remains because of sampling noise."""
        return (self.prediction or {}).get("noise_floor_rms")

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

    def frame(self, name: str = "run") -> Any:
        """Returns one table of the run as a pandas frame.

        Arguments:
            name: the name of the table. `run` has one row per record. `players` has one row per record and player.
                `outcome` has one row per player, and exists once the run has ended. `weights` holds the weights of the
                players that have a weighting rule, in the columns `time`, `player`, `source` and `weight`.

        Raises:
            ValueError: there is no such table, or `outcome` is requested before the run has ended.
        """
        import pandas as pd

        if name in ("run", "players"):
            return (self.run if name == "run" else self.player_rows).to_pandas()
        if name == "weights":
            shares = read_table(self._require_directory() / "records", "shares", SHARE_SCHEMA)[0]
            return weights_frame(() if shares is None else zip(*shares.to_pydict().values(), strict=True))
        if name != "outcome":
            raise ValueError(f"frame is {name!r}, expected one of: run, players, outcome, weights")
        if self.players is None:
            raise ValueError(f"the run in {self.path} has not ended, so it has no outcome; use frame 'players'")
        return pd.DataFrame(self.players)

    @cached_property
    def _rows(self) -> WholeRows:
        """The run's records, up to the last complete record.

        A warning is logged if a finished run has incomplete records.
        """
        ended, copy = self.ended, self._records_copy
        rows = read_whole_rows(self._require_directory() / "records" if copy is None else copy.folder, self._most)
        if ended:
            for note in rows.notes:
                logging.getLogger(__name__).warning("%s is damaged: %s", self.path, note)
        return rows

    def _progress_sentence(self) -> str:
        """Describes the progress of an unfinished run, and estimates the remaining time."""
        if not len(self.run) or not self.times[-1] > 0:
            return "The run has not ended; no player has moved yet."
        done = min(1.0, float(self.times[-1]) / self.experiment.play.moves)
        played = float(self.column("seconds")[-1])
        if not played > 0 and self._mirror is None and self.records.is_dir():
            # Records of the `virtual` engine hold no seconds, so the modification times of the files are used.
            newest = max((file.stat().st_mtime for file in self.records.iterdir()), default=0.0)
            played = newest - (self.folder / "experiment.yaml").stat().st_mtime
        seconds = played * (1 / done - 1)
        left = "" if not seconds > 0 else f"; the rest takes about {_duration(seconds)}"
        return f"The run has not ended: {done:.0%} is played{left}."


_CACHED = tuple(name for name, member in vars(Run).items() if isinstance(member, cached_property))


def read_run(path: Stored, most: int | None = None) -> Run:
    """Reads a run directory. A run in progress is read up to its last complete record.

    The result remains usable if the directory is removed or the working directory changes. Player records that take
    more than 32 MB on disk are copied to a temporary folder, and loaded into memory on first use. `Run.existing` reads
    nothing in advance.

    Arguments:
        path: the directory of a run, its URL, or a `Run` to read again.
        most: the maximum number of records whose player rows are read. It must be at least 2. These records are evenly
            spaced, and include the first and the last. None reads the player rows of all records, which takes about 90
            bytes per player and record.

    Raises:
        RunDirectoryError: the path is not a run directory.
        NewerVersionError: a newer version wrote the run.
        StorageError: the storage of the URL cannot be read.
    """
    return Run.existing(path, most)._load()


def as_run(source: Stored, most: int | None = None) -> Run:
    """Returns a `Run` as it is, with the data that it has loaded, and opens anything else with `Run.existing`."""
    return source if isinstance(source, Run) else Run.existing(source, most)


def about(seed: int) -> dict[str, Any]:
    """Returns the content of `about.json`: the format, start time, seed, command, platform and versions."""
    return {
        "format": FORMAT,
        "started": datetime.now(UTC).isoformat(timespec="seconds"),
        "seed": seed,
        "command": without_credentials(without_folders(sys.argv)),
        "python": platform.python_version(),
        "platform": platform.platform(),
        "versions": versions(),
    }


def versions() -> dict[str, str | None]:
    """Returns the versions of this package and of the packages that affect results.

    The version of a package that is not installed is None.
    """
    installed: dict[str, str | None] = dict.fromkeys(_PACKAGES)
    for name in _PACKAGES:
        with suppress(PackageNotFoundError):
            installed[name] = version(name)
    return installed


def parquet_bytes(table: pa.Table | None) -> bytes | None:
    """Returns a table as the content of a Parquet file, or None if the table is None."""
    if table is None:
        return None
    sink = pa.BufferOutputStream()
    pq.write_table(table, sink)
    return sink.getvalue().to_pybytes()  # type: ignore[no-any-return]


def _without_folder(graph: "nx.DiGraph[Any]") -> "nx.DiGraph[Any]":
    """Returns a view of a graph. The view does not reveal the folder of the graph's source file.

    The graph's note on its source has only the file name instead of the absolute path.
    """
    file, colon, note = str(graph.graph.get("read", "")).partition(": ")
    if not os.path.isabs(file):
        return graph
    view: nx.DiGraph[Any] = graph.copy(as_view=True)
    view.graph = graph.graph | {"read": f"{os.path.basename(file)}{colon}{note}"}
    return view


def _float_array(column: Any) -> NDArray[np.float64]:
    values: NDArray[np.float64] = column.cast(pa.float64()).to_numpy()
    return values


def _duration(seconds: float) -> str:
    """Formats a duration, for example as `40 s`, `12 min` or `3.5 h`."""
    if seconds < 100:
        return f"{max(1, round(seconds))} s"
    return f"{seconds / 60:.0f} min" if seconds < 6000 else f"{seconds / 3600:.1f} h"


# --- the results of a run --------------------------------------------------------------------------------------------


def unwritten(name: str, error: Exception) -> str:
    """Returns a sentence on a result file that could not be written."""
    return f"{name} cannot be written: {type(error).__name__}: {error}"


def _diagnosis_values(outcome: Outcome) -> dict[str, Any]:
    diagnosis = outcome.diagnosis
    return {
        "outcome": diagnosis.outcome,
        "headline": outcome.headline,
        "reasons": list(diagnosis.reasons),
        "signatures": [{**vars(sign), "players": [str(p) for p in sign.players]} for sign in diagnosis.signatures],
        "sender_scores": None if diagnosis.senders is None else diagnosis.senders.scores.tolist(),
    }


def _player_values(outcome: Outcome) -> list[dict[str, Any]]:
    listed = outcome.players[:MOST_PLAYERS]
    hostile = any(p.conduct is not None for p in listed)
    return [{name: v for name, v in row.items() if hostile or name != "conduct"} for row in outcome_rows(listed)]


def _resemblance_values(outcome: Outcome) -> dict[str, Any] | None:
    found = None if outcome.examiner is None else resemblance_of(outcome.examiner.game, outcome.after)
    return None if found is None else found.as_json()


def _quality_values(outcome: Outcome) -> dict[str, Any] | None:
    return None if outcome.table_quality is None else outcome.table_quality.as_json()


def _expected_table(outcome: Outcome) -> pa.Table | None:
    if outcome.prediction.replay is None:  # as for a game of arrays, whose millions of players must not be listed
        return None
    times = np.array([record.time for record in outcome.trace], np.float64)
    return expected_errors(outcome.prediction.replay, [str(player.player) for player in outcome.players], times)


_RESULTS: dict[str, Callable[[Outcome], Any]] = {
    "summary.json": Outcome.summary,
    "diagnosis.json": _diagnosis_values,
    "players.json": _player_values,
    "expected.parquet": _expected_table,
    "surprises.parquet": distances_to_expected,
    _RESEMBLANCE: _resemblance_values,
    _QUALITY: _quality_values,
}
"""A mapping from the name of each result file to the function that computes its content from the outcome.

The files are written in this order. If a function returns None, its file is not written.
"""
