"""The interface of checkpointing, and its implementation for engines in the calling process."""

import math
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Protocol, Self, final

from ...agents.garbage import allocating_in_bulk
from ...agents.packing.saved_rows import sharing_rows
from ..storage.checkpoints import CheckpointError, CheckpointStore, stores_in
from ..storage.paths import RunPath

COMMON = "laboratory"
"""The name of the store in which the driver saves its part of a checkpoint that all actors have in common."""

_REST = 10.0
"""The minimum pause after an upload or a slow checkpoint, as a multiple of that step's duration.

Both the duration of a run and the time to save it grow with the number of players. At a fixed interval, the total time
spent on saving would grow quadratically.
"""

_SLOW = 1.0
"""The duration in seconds above which saving a checkpoint counts as slow.

Only a slow checkpoint can lengthen the interval until the next checkpoint.
"""

type Flush = Callable[[], dict[str, int]]
"""A function that writes all buffered records and returns the number of rows of each table."""


class Interrupted(Exception):
    """A run was asked to stop, and has saved a checkpoint from which it can be resumed.

    In contrast, `KeyboardInterrupt` means that the run ended at once, without saving a checkpoint.
    """


@dataclass(frozen=True, kw_only=True)
class RunStorage:
    """The settings and storage locations that are needed to checkpoint a run.

    Arguments:
        name: the name of the experiment.
        moves: the length of the run, in moves per player.
        interval: the seconds between checkpoints.
        folder: the local folder of the run.
        path: the location of the run, which may be a URL.
        upload: a function that copies new files from `folder` to `path`, if the two locations differ.
        last_totals: a function that returns the move and message counts of the last record, in the format of
            `Persistence.resume`.
        evaluation: a function that returns the state of the run's evaluation, which is saved in each checkpoint.
    """

    name: str
    moves: int
    interval: float
    folder: Path
    path: RunPath
    upload: Callable[[], object]
    last_totals: Callable[[], dict[str, Any]]
    evaluation: Callable[[], dict[str, Any]] = dict

    def upload_and_schedule(self, interval: float) -> float:
        """Uploads the run, and returns the time at which the next upload is due, as a `time.monotonic()` value."""
        begun = time.monotonic()
        self.upload()
        return time.monotonic() + max(interval, _REST * (time.monotonic() - begun))


class Configurable(Protocol):
    """What checkpointing needs of an engine."""

    def with_options(self, **options: Any) -> Self:
        """Returns a copy of the engine in which the given settings are replaced."""


class Checkpointing[Resumable: Configurable](Protocol):
    """Saves and restores one run of one engine."""

    def restore(self, say: Callable[[str], None]) -> dict[str, Any] | None:
        """Finds the newest intact checkpoint. Damaged checkpoints are reported to `say` and skipped.

        Returns:
            The keyword arguments that make `RecordWriter` continue from the checkpoint, or None if the run has to start
            from the beginning. A further entry, `evaluation`, may hold the saved result of `RunStorage.evaluation`.

        Raises:
            CheckpointError: the checkpoint does not fit the run.
        """

    def engine(self, flush: Flush, stop_requested: Callable[[], bool]) -> Resumable:
        """Returns an engine that saves checkpoints. If `restore` found a checkpoint, the engine resumes from it.

        Arguments:
            flush: a function that writes the buffered records to disk, so that a checkpoint can refer to them.
            stop_requested: a function that returns whether a stop signal has arrived. The engine then saves a
                checkpoint and raises `Interrupted`.
        """


@final
class LocalCheckpointing[Resumable: Configurable]:
    """Saves the whole state of a run from this process.

    A checkpoint is saved at regular intervals, and when a stop is requested.

    Arguments:
        storage: the settings and storage locations of the run.
        engine: the engine of the run. If it can pause, the caller saves the states of its pauses with `save`.
    """

    def __init__(self, storage: RunStorage, engine: Resumable) -> None:
        self._storage = storage
        self._engine = engine
        self._store = whole_checkpoints(storage.folder)
        self._saved: Any = None
        self._due = time.monotonic() + storage.interval

    def restore(self, say: Callable[[str], None]) -> dict[str, Any] | None:
        """Finds the newest intact checkpoint, as `Checkpointing.restore` specifies.

        It raises `CheckpointError` if the checkpoint is from after the last observation of the run.
        """
        self._saved = newest_intact(self._store, say)
        if self._saved is None:
            return None
        observed = self._saved["play"].get("observed", self._saved["time"])
        if self._saved["time"] > self._storage.moves or observed >= self._storage.moves:
            raise CheckpointError(
                f"{self._store.folder} holds a checkpoint of time {self._saved['time']}, expected one before the end "
                f"at {self._storage.moves}; there is nothing to resume"
            )
        return {"rows": self._saved["rows"], "evaluation": self._saved.get("evaluation")}

    @property
    def resume(self) -> Callable[[], Any] | None:
        """A function that returns the restored state and forgets it, so that its messages can be freed later."""
        return None if self._saved is None else partial(self._saved.pop, "play")

    @property
    def is_due(self) -> bool:
        """Whether the interval since the last checkpoint has passed."""
        return time.monotonic() >= self._due

    def save(self, content: Callable[[], Mapping[str, Any]], number: int) -> None:
        """Saves a checkpoint with the entries `play`, `time`, `rows` and `evaluation`, and schedules the next one."""
        begun = time.monotonic()
        with sharing_rows(), allocating_in_bulk():
            self._store.save(content(), number)
        took = time.monotonic() - begun
        interval = self._storage.interval
        self._due = self._storage.upload_and_schedule(max(interval, _REST * took) if took > _SLOW else interval)

    def engine(self, flush: Flush, stop_requested: Callable[[], bool]) -> Resumable:
        """Returns an engine that saves through its option `on_pause`, as `Checkpointing.engine` specifies."""

        def on_pause(run: Any) -> None:
            def content() -> dict[str, Any]:
                return {
                    "play": run.state(),
                    "time": run.time,
                    "rows": flush(),
                    "evaluation": self._storage.evaluation(),
                }

            must_stop = stop_requested()
            if must_stop or self.is_due:
                self.save(content, int(run.time))
            if must_stop:
                raise Interrupted

        self._due = time.monotonic() + self._storage.interval
        return self._engine.with_options(resume=self.resume, on_pause=on_pause)


def whole_checkpoints(run: RunPath) -> CheckpointStore:
    """Returns the checkpoints that each hold a whole run. Those that actors save lie in folders below them."""
    return CheckpointStore(run, "checkpoints")


def remove_older_checkpoints(run: RunPath) -> None:
    """Leaves a finished run with the checkpoint from which it can be extended."""
    stores = [(store, numbers) for store in stores_in(run / "checkpoints") if (numbers := store.numbers())]
    # An actor may have saved a later checkpoint than the one that all have in common.
    common = min((numbers[-1] for store, numbers in stores if store.folder.name == COMMON), default=math.inf)
    for store, numbers in stores:
        for number in numbers[:-1]:
            if number < common:
                store.file(number).unlink(missing_ok=True)


def newest_intact(store: CheckpointStore, say: Callable[[str], None], actors: Sequence[CheckpointStore] = ()) -> Any:
    """Returns the content of the newest intact checkpoint in `store`, or None if there is none.

    A checkpoint is skipped if it is damaged, or if one of the stores in `actors` holds a damaged checkpoint with the
    same number. Each skipped checkpoint is reported to `say`.
    """
    for number in reversed(store.numbers()):
        try:
            saved = store.load(number)
            for actor in actors:
                # An actor lacks this checkpoint if it started later or had already ended.
                if number in actor.numbers():
                    actor.load(number)
            return saved
        except CheckpointError as error:
            say(f"{error}; it is skipped")
    return None
