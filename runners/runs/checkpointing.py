"""Saves and restores the checkpoints of a run, for each kind of engine."""

import contextlib
import json
import time
import uuid
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, TypeAlias

from ..engines.cluster.deployment import Deployment, Persistence
from ..engines.loop import Simulation
from ..experiments.experiment import Experiment
from ..storage.checkpoints import CheckpointError, CheckpointStore, stores_in
from ..storage.paths import remove_folder
from .records import read_trace
from .run import Run

_REST = 10.0
"""The pause between two copies of a run to its URL is at least this many times as long as a copy takes."""

Flush: TypeAlias = Callable[[], dict[str, int]]
"""Writes all records that were gathered; the number of rows of each table."""


class Interrupted(Exception):
    """A run was told to stop, and has saved a checkpoint that it can be resumed from.

    Not `KeyboardInterrupt`, which leaves at once and saves nothing more.
    """


def checkpointing_of(
    plan: Experiment, run: Run, options: dict[str, Any]
) -> "LocalCheckpointing | ClusterCheckpointing | None":
    """The checkpointing of a run; None on `fleet`, which is fast enough to play again."""
    if plan.play.runner == "ray":
        return ClusterCheckpointing(plan, run, options["deployment"])
    return None if plan.play.runner == "fleet" else LocalCheckpointing(plan, run)


class LocalCheckpointing:
    """Saves all that a run in this process depends on: every `play.checkpoint_seconds`, when told to stop, and shortly
    before the end, from where a longer run can go on."""

    def __init__(self, plan: Experiment, run: Run) -> None:
        self._plan, self._run, self._store = plan, run, CheckpointStore(run.folder, "checkpoints")
        self._saved: Any = None

    def restore(self, say: Callable[[str], None]) -> dict[str, Any] | None:
        """Finds the newest whole checkpoint; `say` is told of damaged ones, which are passed over.

        Returns:
            The arguments with which `RecordWriter` goes on from there; None if the run has to begin anew.

        Raises:
            CheckpointError: it is of a time after the end of the run.
        """
        self._saved = _newest(self._store, say)
        if self._saved is None:
            return None
        if not self._saved["time"] < self._plan.play.moves:
            raise CheckpointError(
                f"{self._store.folder} holds a checkpoint of time {self._saved['time']}, expected one before the end "
                f"at {self._plan.play.moves}; there is nothing to go on with"
            )
        return {"rows": self._saved["rows"]}

    def options(self, flush: Flush, stop_requested: Callable[[], bool]) -> dict[str, Any]:
        """The additional engine options that save checkpoints and resume from one.

        Arguments:
            flush: writes the records that a checkpoint refers to.
            stop_requested: whether a signal has come; the engine then saves, and `Interrupted` is raised.
        """
        moves, spacing = self._plan.play.moves, self._plan.play.checkpoint_seconds
        due = time.monotonic() + spacing

        def save(play: Simulation, number: int, now: float, next_time: float) -> None:
            nonlocal due
            if now >= moves:
                return  # the run is over: there is nothing to go on with
            stop = stop_requested()
            if stop or next_time >= moves or time.monotonic() >= due:
                self._store.save({"play": play.state(), "time": now, "rows": flush()}, number)
                if stop:
                    raise Interrupted
                due = _copy_to_url(self._run, spacing)

        resume = {} if self._saved is None else {"resume": self._saved["play"]}
        if self._plan.play.runner == "rounds":
            return {"on_round": lambda sim: save(sim, sim.number, sim.number - 1.0, sim.number), **resume}
        return {"on_observation": lambda sim: save(sim, sim.observations, sim.time, sim.next_observation), **resume}


class ClusterCheckpointing:
    """The actors save themselves under `checkpoints/`; what is kept here is the name of the run, and how far it is.

    In rounds all go back to one checkpoint, and the records with them. Asynchronous actors go on each from its own, and
    every record stays. Actors may be on other machines: those of a run at a URL write there themselves.
    """

    def __init__(self, plan: Experiment, run: Run, deployment: Deployment) -> None:
        self._plan, self._run = plan, run
        self._rounds = plan.play.mode == "synchronous"
        self._deployment = deployment
        self._store = CheckpointStore(run.folder / "checkpoints", "laboratory")
        self._saved: Any = None
        self._name = ""  # under which the actors play; known before `options` only if the run is resumed

    def restore(self, say: Callable[[str], None]) -> dict[str, Any] | None:
        """See `LocalCheckpointing`. Reads the name of the run, and in rounds finds a checkpoint of all actors."""
        file = self._run.folder / "cluster.json"
        if not file.is_file():
            return None  # the engine writes it before it makes any actor
        if self._rounds:
            self._saved = _newest(self._store, say, actors=stores_in(self._store.parent))
            if self._saved is None:
                return None
        self._name = json.loads(file.read_text("utf-8"))["run"]
        return {"rows": self._saved["rows"]} if self._rounds else {"resume": True}

    def options(self, flush: Flush, stop_requested: Callable[[], bool]) -> dict[str, Any]:
        """See `LocalCheckpointing`."""
        resume = self._totals() if self._name else None
        if resume is None:
            remove_folder(self._run.folder / "checkpoints")  # of a run that was killed before its first common one
            self._name = f"{self._plan.name}-{uuid.uuid4().hex[:12]}"
        due = time.monotonic() + self._deployment.checkpoint_seconds

        def on_observation(save: Callable[[], None]) -> None:
            nonlocal due
            if stop_requested():
                save()
                raise Interrupted
            if not self._rounds and time.monotonic() >= due:
                flush()
                due = _copy_to_url(self._run, self._deployment.checkpoint_seconds)

        def on_checkpoint(number: int, totals: dict[str, Any]) -> None:
            self._store.save({"number": number, "rows": flush(), "totals": totals}, number)
            self._run.save()

        persistence = Persistence(resume=resume, on_observation=on_observation, on_checkpoint=on_checkpoint)
        storage = self._run.path.absolute()
        return {"deployment": replace(self._deployment, run=self._name, storage=storage, persistence=persistence)}

    def _totals(self) -> dict[str, Any]:
        """The totals of the run: at the checkpoint in rounds, else at the last record."""
        if self._rounds:
            return {**self._saved["totals"], "checkpoint": self._saved["number"]}
        with contextlib.suppress(FileNotFoundError):
            for last in deque(read_trace(self._run.records), maxlen=1):
                names = ("time", "seconds", "messages", "bytes", "undelivered")
                heard = [{**view.received, "rejected": sum(view.rejected.values())} for view in last.players]
                totals: dict[str, Any] = {name: getattr(last, name) for name in names}
                return totals | {"moves": [view.moves for view in last.players], "heard": heard}
        return {}


def _copy_to_url(run: Run, spacing: float) -> float:
    """Copies what is new to the URL of a run, and returns when to do so again, by `time.monotonic`."""
    begun = time.monotonic()
    run.save()
    return time.monotonic() + max(spacing, _REST * (time.monotonic() - begun))


def _newest(store: CheckpointStore, say: Callable[[str], None], actors: Sequence[CheckpointStore] = ()) -> Any:
    """The tree of the newest checkpoint that is whole in `store` and in those of the actors; None if there is none."""
    for number in reversed(store.numbers()):
        try:
            saved = store.load(number)
            for actor in actors:
                if number in actor.numbers():  # others came later, or had left
                    actor.load(number)
            return saved
        except CheckpointError as error:
            say(f"{error}; it is passed over")
    return None
