"""Saves and restores the checkpoints of a run, for each kind of engine."""

import contextlib
import json
import time
import uuid
from collections import deque
from collections.abc import Callable
from dataclasses import replace
from typing import Any, TypeAlias

from ..engines.cluster.deployment import Deployment, Persistence
from ..engines.loop import Simulation
from ..experiments.experiment import Experiment
from ..storage.checkpoints import CheckpointError, CheckpointStore
from ..storage.paths import listing, remove_folder
from .records import read_trace
from .run import Run

_CLUSTER = "cluster.json"
"""Written by the engine `cluster`, before it makes any actor."""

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

    @property
    def resumed(self) -> bool:
        """Whether `restore` found a checkpoint."""
        return self._saved is not None

    def restore(self, say: Callable[[str], None]) -> None:
        """Finds the newest whole checkpoint; records that came after it are taken back.

        Arguments:
            say: is told of checkpoints that are damaged and passed over.

        Raises:
            CheckpointError: it is of a time after the end of the run.
        """
        self._saved = _newest(self._store, say)
        if self.resumed and not self._saved["time"] < self._plan.play.moves:
            raise CheckpointError(
                f"{self._store.folder} holds a checkpoint of time {self._saved['time']}, expected one before the end "
                f"at {self._plan.play.moves}; there is nothing to go on with"
            )

    @property
    def writing(self) -> dict[str, Any]:
        """How records are written: arguments of `RecordWriter`."""
        return {"rows": self._saved["rows"] if self.resumed else None, "timed": self._plan.play.runner == "rounds"}

    def options(self, flush: Flush, told_to_stop: Callable[[], bool]) -> dict[str, Any]:
        """The additional engine options that save checkpoints and resume from one.

        Arguments:
            flush: writes the records that a checkpoint refers to.
            told_to_stop: whether a signal has come; the engine then saves, and `Interrupted` is raised.
        """
        moves, spacing = self._plan.play.moves, self._plan.play.checkpoint_seconds
        due = time.monotonic() + spacing

        def save(play: Simulation, number: int, now: float, ahead: float) -> None:
            nonlocal due
            if now >= moves:
                return  # the run is over: there is nothing to go on with
            stop = told_to_stop()
            if stop or ahead >= moves or time.monotonic() >= due:
                self._store.save({"play": play.state(), "time": now, "rows": flush()}, number)
                if stop:
                    raise Interrupted
                due = _copied(self._run, spacing)

        def on_round(now: Simulation) -> None:
            save(now, now.number, now.number - 1.0, now.number)

        def on_observation(now: Simulation) -> None:
            save(now, now.observations, now.time, now.next_observation)

        resume = {"resume": self._saved["play"]} if self.resumed else {}
        if self._plan.play.runner == "rounds":
            return {"on_round": on_round, **resume}
        return {"on_observation": on_observation, **resume}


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
        self._name = ""

    @property
    def resumed(self) -> bool:
        """See `LocalCheckpointing`."""
        return bool(self._name)

    def restore(self, say: Callable[[str], None]) -> None:
        """Finds out under which name the actors play, and in rounds the newest checkpoint that all of them have."""
        file = self._run.folder / _CLUSTER
        if not file.is_file():
            return  # no actor was ever started
        if self._rounds:
            self._saved = _newest(self._store, say, self._require_actors)
        if not self._rounds or self._saved is not None:
            self._name = json.loads(file.read_text("utf-8"))["run"]

    @property
    def writing(self) -> dict[str, Any]:
        """See `LocalCheckpointing`."""
        if not self.resumed:
            return {}
        return {"rows": self._saved["rows"]} if self._rounds else {"resume": True}

    def options(self, flush: Flush, told_to_stop: Callable[[], bool]) -> dict[str, Any]:
        """See `LocalCheckpointing`."""
        resume = self._totals() if self.resumed else None
        if not self.resumed:
            remove_folder(self._run.folder / "checkpoints")  # of a run that was killed before its first common one
            self._name = f"{self._plan.name}-{uuid.uuid4().hex[:12]}"
        due = time.monotonic() + self._deployment.checkpoint_seconds

        def on_observation(save: Callable[[], None]) -> None:
            nonlocal due
            if told_to_stop():
                save()
                raise Interrupted
            if not self._rounds and time.monotonic() >= due:
                flush()
                due = _copied(self._run, self._deployment.checkpoint_seconds)

        def on_checkpoint(number: int, totals: dict[str, Any]) -> None:
            self._store.save({"number": number, "rows": flush(), "totals": totals}, number)
            self._run.save()

        persistence = Persistence(resume=resume, on_observation=on_observation, on_checkpoint=on_checkpoint)
        storage = self._run.path.absolute()
        return {"deployment": replace(self._deployment, run=self._name, storage=storage, persistence=persistence)}

    def _require_actors(self, number: int) -> None:
        """Raises CheckpointError if one of the actors could not go back to a common checkpoint."""
        for folder in listing(self._store.parent):
            store = replace(self._store, name=folder.name)
            if number in store.numbers():  # others came later, or had left
                store.load(number)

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


def _copied(run: Run, spacing: float) -> float:
    """Copies what is new to the URL of a run, and returns when to do so again, by `time.monotonic`."""
    begun = time.monotonic()
    run.save()
    return time.monotonic() + max(spacing, _REST * (time.monotonic() - begun))


def _newest(
    store: CheckpointStore,
    say: Callable[[str], None],
    require_others: Callable[[int], None] = lambda number: None,
) -> Any:
    """The tree of the newest whole checkpoint; None where there is none, so that the run begins anew."""
    for number in reversed(store.numbers()):
        try:
            saved = store.load(number)
            require_others(number)
            return saved
        except CheckpointError as error:
            say(f"{error}; it is passed over")
    return None
