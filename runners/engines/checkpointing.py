"""The interface of checkpointing, and its implementation for engines in the calling process."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Protocol, TypeAlias, final

from ...agents.saved_rows import sharing_rows
from ..storage.checkpoints import CheckpointError, CheckpointStore
from ..storage.paths import RunPath
from .base import BaseEngine, BuiltInEngine
from .local.loop import Simulation

_REST = 10.0
"""The minimum pause after an upload or a slow checkpoint, as a multiple of that step's duration.

Both the duration of a run and the time to save it grow with the number of players. At a fixed interval, the total time
spent on saving would grow quadratically.
"""

_SLOW = 1.0
"""The duration in seconds above which saving a checkpoint counts as slow.

Only a slow checkpoint can lengthen the interval until the next checkpoint.
"""

Flush: TypeAlias = Callable[[], dict[str, int]]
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


class Checkpointing(Protocol):
    """Saves and restores one run of one engine."""

    def restore(self, say: Callable[[str], None]) -> dict[str, Any] | None:
        """Finds the newest intact checkpoint. Damaged checkpoints are reported to `say` and skipped.

        Returns:
            The keyword arguments that make `RecordWriter` continue from the checkpoint, or None if the run has to start
            from the beginning. A further entry, `evaluation`, may hold the saved result of `RunStorage.evaluation`.

        Raises:
            CheckpointError: the checkpoint does not fit the run.
        """

    def engine(self, flush: Flush, stop_requested: Callable[[], bool]) -> BaseEngine:
        """Returns an engine that saves checkpoints. If `restore` found a checkpoint, the engine resumes from it.

        Arguments:
            flush: a function that writes the buffered records to disk, so that a checkpoint can refer to them.
            stop_requested: a function that returns whether a stop signal has arrived. The engine then saves a
                checkpoint and raises `Interrupted`.
        """


@final
class LocalCheckpointing:
    """Saves the whole state of a `Simulation`.

    A checkpoint is saved at regular intervals, and when a stop is requested. Another checkpoint is saved shortly before
    the end, so that a finished run can be extended with more moves.

    Arguments:
        storage: the settings and storage locations of the run.
        engine: an engine that has the option `resume`, and either the option `on_round` or the option `on_observation`.
        in_rounds: whether to save before the moves of a round rather than after an observation.
    """

    def __init__(self, storage: RunStorage, engine: BaseEngine, *, in_rounds: bool) -> None:
        self._storage, self._engine, self._in_rounds = storage, engine, in_rounds
        self._store = CheckpointStore(storage.folder, "checkpoints")
        self._saved: Any = None

    def restore(self, say: Callable[[str], None]) -> dict[str, Any] | None:
        """Finds the newest intact checkpoint, as `Checkpointing.restore` specifies.

        It raises `CheckpointError` if the simulation in the checkpoint is at or beyond the end of the run.
        """
        self._saved = newest_intact(self._store, say)
        if self._saved is None:
            return None
        if not self._saved["time"] < self._storage.moves:
            raise CheckpointError(
                f"{self._store.folder} holds a checkpoint of time {self._saved['time']}, expected one before the end "
                f"at {self._storage.moves}; there is nothing to resume"
            )
        return {"rows": self._saved["rows"], "evaluation": self._saved.get("evaluation")}

    def engine(self, flush: Flush, stop_requested: Callable[[], bool]) -> BaseEngine:
        """Returns an engine that saves checkpoints of its simulation, as `Checkpointing.engine` specifies."""
        moves, interval = self._storage.moves, self._storage.interval
        due = time.monotonic() + interval

        def save(play: Simulation, number: int, now: float, next_time: float) -> None:
            nonlocal due
            if now >= moves:
                return  # A finished run has nothing to resume.
            stop = stop_requested()
            if stop or next_time >= moves or time.monotonic() >= due:
                begun = time.monotonic()
                with sharing_rows():
                    state = {"play": play.state(), "time": now, "rows": flush()}
                    self._store.save({**state, "evaluation": self._storage.evaluation()}, number)
                if stop:
                    raise Interrupted
                took = time.monotonic() - begun
                due = self._storage.upload_and_schedule(max(interval, _REST * took) if took > _SLOW else interval)

        engine = self._engine
        if self._saved is not None:
            # A built-in engine removes the saved state from this object, so that the restored messages can be freed
            # when newer ones arrive.
            take = partial(self._saved.pop, "play")
            engine = engine.with_options(resume=take if isinstance(engine, BuiltInEngine) else take())
        if self._in_rounds:
            return engine.with_options(on_round=lambda sim: save(sim, sim.number, sim.number - 1.0, sim.number))
        return engine.with_options(
            on_observation=lambda sim: save(sim, sim.observations, sim.time, sim.next_observation)
        )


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
