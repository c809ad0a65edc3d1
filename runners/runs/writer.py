"""Writing the description, the prediction and the results of a run into its directory."""

import io
import json
import os
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict
from typing import Any, final

import pyarrow as pa
import pyarrow.parquet as pq

from ...agents.releases.secret import releases_of
from ...games import FleetGame, Game, Prediction
from ...games.data.preprocessing.preprocessor import Preprocessor
from ...games.data.preprocessing.stored import as_json
from ...topology import write_graph
from ...topology.graph import DiGraph
from ..answers.columns import MOST_PLAYERS
from ..engines.base import BaseEngine
from ..engines.clocks import Clock
from ..engines.outages import outages_of
from ..evaluation.copied_rows import table_columns
from ..evaluation.outcome import Outcome
from ..plain_values import finite
from ..storage.atomic import write_json, write_whole
from ..storage.directory import write_consent, write_note
from ..storage.paths import StorageError, remove_folder, set_aside
from ..storage.releases import write_releases
from .directory import (
    COLUMNS,
    DRIVER_SCORES,
    INCOMPLETE,
    MODELS,
    PERSONAL_MODELS,
    PREPROCESSOR,
    SCHEMA_DRAFT,
    UNFULFILLED,
    WRITTEN,
)
from .provenance import IGNORED, LEFT_OUT, OUTAGES, REQUESTS, ROWS_HASH, Request, about, requests_in, rows_hash
from .results import RESULTS
from .run import Run
from .samples import word_sheet

_BEFORE = "before"
_WORDS = "words.txt"


@final
class RunWriter:
    """Writes the files of a run, apart from its records (see `RecordWriter`), checkpoints, models and images.

    Files are written atomically. Each change clears the cache of `run`, which therefore never returns an outdated
    file. A run at a URL is changed in its local copy, which `save` uploads.
    """

    def __init__(self, run: Run) -> None:
        self._run = run
        self._directory = run._directory

    @contextmanager
    def lock(self) -> Iterator[None]:
        """Locks the run directory for writing, until the `with` block ends or this process exits.

        Raises:
            BusyError: another process holds the lock.
        """
        with self._directory.lock():
            self._run._clear_cache()
            yield

    def save(self) -> None:
        """Uploads the changes of a run at a URL, so that they outlive this process. It does nothing for a local run.

        Raises:
            StorageError: the storage cannot be written to. The local folder is then kept, and the error names it.
        """
        self._directory.upload()

    def discard(self) -> None:
        """Removes a run that ended before its first record, so that its path can be used again.

        A run with secret releases is kept, because messages may have been sent, and a new run would release again.
        """
        if not self._run.resumable:
            remove_folder(self._run.folder)
            with suppress(StorageError):  # a storage failure may be what ended the run
                self.save()

    def describe(
        self,
        experiment: str,
        game: Game | FleetGame,
        seed: int,
        *,
        ignored: Sequence[str] = (),
        clock: Clock | None = None,
        requests: Collection[Request] = (),
        left_out: Collection[str] = (),
    ) -> None:
        """Writes the files that describe a run before play starts: the experiment, versions, seed and graph.

        `experiment` is YAML text. `ignored` holds the warnings about settings,
        which `Run.notes` later returns. `clock` holds the time units. `left_out` holds the keys whose values
        in `experiment` are defaults. For a `FleetGame` with more than 10,000 players, the graph is omitted, since it
        can be regenerated from the experiment.

        The releases of players with secret noise are stored first, so that every run that can be resumed has them.
        """
        if isinstance(game, Game) and (releases := releases_of(game)):
            write_releases(self._run.folder, game.specs, releases)
            self.save()
        self.write("experiment.yaml", experiment)
        self._directory.begun = True
        facts = about(seed) | {ROWS_HASH: rows_hash(game)}
        if clock is not None:
            facts |= asdict(clock)
        lists = {IGNORED: ignored, REQUESTS: sorted(requests), LEFT_OUT: sorted(left_out)}
        facts |= {key: list(values) for key, values in lists.items() if values}
        self.write("about.json", facts)
        write_consent(self._run.folder)
        self._write_graph(game)

    def add_request(self, request: Request) -> None:
        """Stores a further request, which is then fulfilled again if the run is extended."""
        write_note(self._run.folder, REQUESTS, sorted(requests_in(self._run.about) | {request}))
        self.write(UNFULFILLED, "")

    def write_outages(self, engine: BaseEngine) -> None:
        """Stores the partitions and planned events of the engine's network, which the figures mark."""
        outages = outages_of(engine)
        if outages != self._run.about.get(OUTAGES, []):
            write_note(self._run.folder, OUTAGES, outages)
            self._run._clear_cache()

    def write_prediction(self, prediction: Prediction, players: Sequence[Hashable]) -> None:
        """Writes the prediction made before play, with the noise floors of the first 10,000 players."""
        names = ["spectral_radius", "rate", "noise_floor_rms"]
        if prediction.long_run:
            names.append("long_run")
        values = {name: getattr(prediction, name) for name in names}
        floors = [] if prediction.floors is None else prediction.floors[:MOST_PLAYERS].tolist()
        values["floors"] = {str(player): floor for player, floor in zip(players, floors, strict=False)}
        self.write("prediction.json", values)

    def write_preprocessors(self, preprocessors: Sequence[Preprocessor], game: Game | FleetGame) -> None:
        """Writes the fitted preprocessors, and the columns of all tables. No rows are written."""
        if preprocessors:
            write_json(self._run.folder / PREPROCESSOR, as_json(preprocessors))
        if columns := table_columns(game):
            write_json(self._run.folder / COLUMNS, [column.as_json() for column in columns])

    def write_results(self, outcome: Outcome) -> dict[str, Exception]:
        """Writes the missing result files, starting with the summary.

        The result files list at most 10,000 players. If players generate words, the words are written to `words.txt`.

        Returns:
            The error of each file that could not be written. A failure does not prevent the other files from being
            written.
        """
        self._run._clear_cache()  # The generated texts have grown.
        files: dict[str, Callable[[Outcome], Any]] = {**RESULTS, _WORDS: lambda outcome: word_sheet(self._run.written)}
        failures = {}
        for name, make in files.items():
            try:
                if not (self._run.folder / name).exists():
                    self.write(name, make(outcome))
            except Exception as error:
                failures[name] = error
        if not failures:
            remove_folder(self._run.folder / _BEFORE)
        return failures

    def add_to_summary(self, **sections: Mapping[str, Any]) -> None:
        """Adds or replaces sections of the stored summary, if there is one."""
        if (summary := self._directory.read_json("summary.json")) is not None:
            self.write("summary.json", summary | sections)

    def write_schema_draft(self, text: str) -> None:
        """Writes the draft of a schema, unless the run has one, which its owner may have edited."""
        if not (self._run.folder / SCHEMA_DRAFT).exists():
            self.write(SCHEMA_DRAFT, text)

    def reopen(self, *, anew: bool = False) -> None:
        """Moves the existing results of a resumed run to the subfolder `before/`, until the run has ended again.

        Arguments:
            anew: whether the run restarts from the beginning, in which case its records are moved too.
        """
        names = [*RESULTS, DRIVER_SCORES, _WORDS, MODELS, PERSONAL_MODELS]
        if anew:
            names += ["records", WRITTEN]
        before = self._run.folder / _BEFORE
        for name in names:
            if (self._run.folder / name).exists():
                before.mkdir(exist_ok=True)
                set_aside(self._run.folder / name, before / name)
        self._run._clear_cache()

    def mark_incomplete(self) -> None:
        """Records that play has begun; see `INCOMPLETE` and `UNFULFILLED`."""
        self.write(INCOMPLETE, "")
        if requests_in(self._run.about):
            self.write(UNFULFILLED, "")

    def mark_complete(self) -> None:
        """Records that all results and models are stored."""
        (self._run.folder / INCOMPLETE).unlink(missing_ok=True)

    def mark_fulfilled(self) -> None:
        """Records that all requests are fulfilled."""
        (self._run.folder / UNFULFILLED).unlink(missing_ok=True)

    def _write_graph(self, game: Game | FleetGame) -> None:
        buffer = io.BytesIO()
        if isinstance(game, Game):
            write_graph(_without_folder(game.graph), buffer)
            self.write("graph.graphml", buffer.getvalue())
        elif game.size <= MOST_PLAYERS:
            from scipy.sparse import save_npz

            save_npz(buffer, game.listening)
            self.write("listening.npz", buffer.getvalue())

    def write(self, name: str, content: Any) -> None:
        """Writes a file of the run, unless `content` is None.

        A `.json` file takes plain values, and a `.parquet` file takes a table. Any other file takes text or bytes.
        """
        if content is None:
            return
        if name.endswith(".json"):
            content = json.dumps(finite(content), indent=2, allow_nan=False) + "\n"
        elif name.endswith(".parquet"):
            content = parquet_bytes(content)
        write_whole(self._run.folder / name, content.encode() if isinstance(content, str) else content)
        self._run._clear_cache()


def parquet_bytes(table: pa.Table | None) -> bytes | None:
    """Returns a table as the content of a Parquet file, or None if the table is None."""
    if table is None:
        return None
    sink = pa.BufferOutputStream()
    pq.write_table(table, sink)
    return sink.getvalue().to_pybytes()  # type: ignore[no-any-return]


def _without_folder(graph: DiGraph) -> DiGraph:
    """Returns a view of a graph. The view does not reveal the folder of the graph's source file.

    The graph's note on its source has only the file name instead of the absolute path.
    """
    file, colon, note = str(graph.graph.get("read", "")).partition(": ")
    if not os.path.isabs(file):
        return graph
    view: DiGraph = graph.copy(as_view=True)
    view.graph = graph.graph | {"read": f"{os.path.basename(file)}{colon}{note}"}
    return view
