"""Connects the checkpointing of an engine to a run directory."""

import contextlib
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any

from ..engines.base import BaseEngine
from ..engines.checkpointing import Checkpointing, RunStorage
from ..experiments.experiment import Experiment
from .record_tables.records import read_trace
from .run import Run
from .writer import RunWriter


def checkpointing_of(
    experiment: Experiment, run: Run, engine: BaseEngine, evaluation: Callable[[], dict[str, Any]] = dict
) -> Checkpointing[BaseEngine] | None:
    """Returns the object that saves and restores an engine's checkpoints in a run directory.

    The result is None if the engine saves no checkpoints. `evaluation` is as for `RunStorage`.
    """
    storage = RunStorage(
        name=experiment.name,
        moves=experiment.play.moves,
        interval=experiment.play.checkpoint_seconds,
        folder=run.folder,
        path=run.path,
        upload=RunWriter(run).save,
        last_totals=partial(_last_totals, run),
        evaluation=evaluation,
    )
    return engine.checkpointing(storage)


def _last_totals(run: Run) -> dict[str, Any]:
    """Returns the move and message counts in a run's last record, or an empty dictionary if it has no record."""
    with contextlib.suppress(FileNotFoundError):
        for last in deque(read_trace(run.records), maxlen=1):
            names = ("time", "seconds", "messages", "bytes", "undelivered")
            heard = [{**view.received, "rejected": sum(view.rejected.values())} for view in last.players]
            totals: dict[str, Any] = {name: getattr(last, name) for name in names}
            return totals | {"moves": [view.moves for view in last.players], "heard": heard}
    return {}
