"""Checkpointing of a run on a Ray cluster."""

import time
import uuid
from collections.abc import Callable
from dataclasses import replace
from typing import Any, final

from ....topology._support.json_text import load_json
from ...storage.checkpoints import CheckpointError, CheckpointStore, stores_in
from ...storage.paths import remove_folder
from ..base import BaseEngine
from ..checkpointing import COMMON, Flush, Interrupted, RunStorage, newest_intact
from .deployment import PACKING, Deployment, Persistence


@final
class ClusterCheckpointing:
    """Saves the name and the progress of a run, while the actors save their own states under `checkpoints/`.

    In synchronous play, all actors and the records roll back to one common checkpoint. In asynchronous play, each actor
    resumes from its own checkpoint, and every record is kept. If the run is stored at a URL, the actors write directly
    to that URL, because they may be on other machines.

    Arguments:
        storage: the settings and storage locations of the run.
        engine: an engine that has the option `deployment`.
        deployment: the deployment of that engine.
        in_rounds: whether the actors play synchronously. Simulated time counts as synchronous in all modes.
    """

    def __init__(self, storage: RunStorage, engine: BaseEngine, deployment: Deployment, *, in_rounds: bool) -> None:
        self._storage = storage
        self._engine = engine
        self._deployment = deployment
        self._in_rounds = in_rounds
        self._store = CheckpointStore(storage.folder / "checkpoints", COMMON)
        self._saved: Any = None
        self._name = ""  # The name of the run on the cluster, which only a resumed run has at first.

    def restore(self, say: Callable[[str], None]) -> dict[str, Any] | None:
        """Reads the saved name of the run, as the first step of resuming it; see `Checkpointing.restore`.

        In synchronous play it also finds a checkpoint that all actors have in common.
        """
        file = self._storage.folder / PACKING
        if not file.is_file():
            return None  # The engine writes this file before it creates any actor.
        if self._in_rounds:
            self._saved = newest_intact(self._store, say, actors=stores_in(self._store.parent))
            if self._saved is None:
                return None
        try:
            self._name = load_json(file, dict)["run"]
        except (ValueError, KeyError) as error:
            raise CheckpointError(f"{file} is damaged ({error}); remove it to play from the beginning") from None
        if not self._in_rounds:
            return {"resume": True}
        return {"rows": self._saved["rows"], "evaluation": self._saved.get("evaluation")}

    def engine(self, flush: Flush, stop_requested: Callable[[], bool]) -> BaseEngine:
        """Returns an engine whose actors save checkpoints, as `Checkpointing.engine` specifies."""
        storage = self._storage
        interval = self._deployment.checkpoint_seconds
        resume = self._totals() if self._name else None
        if resume is None:
            remove_folder(storage.folder / "checkpoints")  # A run may be killed before its first common checkpoint.
            self._name = f"{storage.name}-{uuid.uuid4().hex[:12]}"
        due = time.monotonic() + interval

        def on_observation(save: Callable[[], None]) -> None:
            nonlocal due
            if stop_requested():
                save()
                raise Interrupted
            if not self._in_rounds and time.monotonic() >= due:
                flush()
                due = storage.upload_and_schedule(interval)

        def on_checkpoint(number: int, totals: dict[str, Any]) -> None:
            self._store.save(
                {"number": number, "rows": flush(), "totals": totals, "evaluation": storage.evaluation()}, number
            )
            storage.upload()

        persistence = Persistence(
            resume=resume,
            on_observation=on_observation,
            on_checkpoint=on_checkpoint,
            whole_states=False,
            stop_requested=stop_requested,
        )
        deployment = replace(self._deployment, run=self._name, storage=storage.path.absolute(), persistence=persistence)
        return self._engine.with_options(deployment=deployment)

    def _totals(self) -> dict[str, Any]:
        """Returns the counts of moves and messages from which the run resumes.

        They come from the checkpoint in synchronous play, and from the last record in asynchronous play.
        """
        if self._in_rounds:
            return {**self._saved["totals"], "checkpoint": self._saved["number"]}
        return self._storage.last_totals()
