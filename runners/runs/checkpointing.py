"""How a run goes on later: its checkpoints on each kind of engine, and the upgrade of earlier formats."""

import contextlib
import json
import re
import time
import uuid
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np
import pyarrow.parquet as pq
from numpy.typing import NDArray

from ..engines.cluster.deployment import Deployment, Persistence
from ..engines.loop import Simulation
from ..experiments.experiment import Experiment
from ..experiments.loading import dump_experiment, load_experiment
from ..storage.atomic import whole_file, write_whole
from ..storage.checkpoints import CheckpointError, CheckpointStore, stores_in
from ..storage.credentials import without_credentials
from ..storage.directory import FORMAT, format_of, write_format
from ..storage.paths import remove_folder
from .records import read_trace, unrecorded_moves
from .run import Run

_REST = 10.0
"""The pause between two copies of a run to its URL is at least this many times as long as a copy takes."""

Flush: TypeAlias = Callable[[], dict[str, int]]
"""Writes all records that were gathered; the number of rows of each table."""


class Interrupted(Exception):
    """A run was told to stop, and has saved a checkpoint that it can be resumed from.

    Not `KeyboardInterrupt`, which leaves at once and saves nothing more.
    """


# --- saving and restoring --------------------------------------------------------------------------------------------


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
        self._saved = _newest_whole(self._store, say)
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
            self._saved = _newest_whole(self._store, say, actors=stores_in(self._store.parent))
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


def _newest_whole(store: CheckpointStore, say: Callable[[str], None], actors: Sequence[CheckpointStore] = ()) -> Any:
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


# --- earlier formats -------------------------------------------------------------------------------------------------

_PARTS = {"run": "run", "players": "players", "measurements": "looks", "shares": "shares"}
"""Table → its name in format 1."""


def upgrade_run(run: Path) -> list[str]:
    """Brings the directory of a run up to `FORMAT`; one that is there already stays as it is.

    Each file is replaced whole, and the number in `about.json` comes last: a process that is killed on the way leaves a
    run that can be read, and that the next call brings up the rest of the way. Records are not touched here:
    `GrowingTable` joins those of earlier versions once the run writes more.

    Arguments:
        run: the directory, which this process holds for writing.

    Returns:
        What was not recorded at that time, in sentences.
    """
    if (stored := format_of(run)) is not None:
        if stored < FORMAT:
            write_format(run)
        return []
    # Formats 1 and 2 say no number. In 1 the experiment named every default, and measurements were called looks.
    first = re.search(r"^  looks: ", (run / "experiment.yaml").read_text("utf-8"), re.MULTILINE)
    notes = _upgrade_format_1(run) if first else []
    write_format(run)
    return notes


def _upgrade_format_1(run: Path) -> list[str]:
    """Upgrades checkpoints, moves and experiment. The experiment is written last, since it identifies the format."""
    plan, notes = load_experiment(run / "experiment.yaml", to_play=False), list[str]()
    if plan.changes.kind == "rewiring":
        notes.append("an earlier version drew the changes of the graph in another way, so that nothing can go on here")
    else:
        for store in stores_in(run / "checkpoints"):
            _upgrade_store(store, run / "records")
        if (moves := unrecorded_moves(run / "records")) is not None:
            with whole_file(run / "records" / "moves.parquet") as file:
                pq.write_table(moves, file)
            notes.append(
                "an earlier version began this run, and did not record what each move learned from: what theory "
                "expects of these very moves is not known"
            )
    write_whole(run / "experiment.yaml", without_credentials(dump_experiment(plan)).encode())
    return notes


def _upgrade_store(store: CheckpointStore, records: Path) -> None:
    """Rewrites the checkpoints of format 1; one that is damaged stays, and is passed over when it is read."""
    for number in store.numbers():
        with contextlib.suppress(CheckpointError):
            tree = store.load(number)
            if (upgraded := upgraded_checkpoint(tree, records)) is not tree:
                store.replace(upgraded, number)


def upgraded_checkpoint(tree: dict[str, Any], records: Path | None = None) -> dict[str, Any]:
    """A checkpoint of a simulation, a supervisor on Ray or an actor in today's format; `tree` itself if it has that.

    The checkpoint's `rows` are counted in the folder `records`; None leaves them out.
    """
    if "parts" not in tree and "wiring" not in tree.get("ensemble", {}):
        return tree
    new: dict[str, Any] = _upgraded_states({key: value for key, value in tree.items() if key != "parts"})
    if "parts" in tree and records is not None:
        new["rows"] = _rows_in(records, tree["parts"])
    if "simulation" in new:
        new["play"] = new.pop("simulation")
        new["time"] = new["play"]["time"]
    if "ensemble" in new:
        ensemble = new["ensemble"]
        new["ensemble"] = {"graph_index": ensemble.pop("wiring"), "heard": [], **ensemble}
    return new


def _upgraded_states(value: Any) -> Any:
    """A tree whose mailboxes and models have the state that they have in format 2; they are told by their keys."""
    if isinstance(value, list):
        return [_upgraded_states(inner) for inner in value]
    if not isinstance(value, dict):
        return value
    state = {key: _upgraded_states(inner) for key, inner in value.items()}
    if state.keys() == {"counts", "read_up_to", "letters"}:
        state["received"] = state.pop("letters")
    elif state.keys() == {"table", "steps"}:
        state["mean"] = state.pop("table")
    elif state.keys() == {"shares", "means", "covariances", "learned", "steps"}:
        return {"mean": _gaussian_mean(state) if state["learned"] else None, "steps": state["steps"]}
    return state


def _gaussian_mean(member: Mapping[str, Any]) -> NDArray[np.float64]:
    """The mean parameters of a `ConditionalGaussian`: p(c), p(c) m_c, and E x xᵀ, or E 1{c = k} x xᵀ of each class."""
    shares, means, covariances = (np.asarray(member[key]) for key in ("shares", "means", "covariances"))
    second = np.einsum("c,ca,cb->cab", shares, means, means)
    if len(covariances) == len(shares):
        second += shares[:, None, None] * covariances
    else:
        second = second.sum(axis=0) + covariances[0]
    return np.concatenate([shares, (shares[:, None] * means).ravel(), second.ravel()])


def _rows_in(records: Path, parts: Mapping[str, int]) -> dict[str, int]:
    """The rows of each table in its first parts, of which format 1 saved the number."""
    rows = {}
    for table, name in _PARTS.items():
        files = (records / f"{name}-{number:05d}.parquet" for number in range(parts.get(name, 0)))
        rows[table] = sum(pq.read_metadata(file).num_rows for file in files)
    return {**rows, "moves": rows["run"]}
