"""Reads the newest checkpoint of a stored run as a snapshot, whichever engine has saved it."""

from collections import deque
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, cast

import numpy as np

from ...agents import Message
from ...games import Game
from ..engines.checkpointing import COMMON, newest_intact, whole_checkpoints
from ..engines.cluster.simulated.whole_state import gathered
from ..engines.local.simulation import world_of
from ..engines.pause import Timing
from ..experiments.prepare import Prepared
from ..runs.recording.history import read_history
from ..runs.recording.snapshot import Lineage, Snapshot
from ..runs.run import Run
from ..runs.showing.progress import Progress
from ..storage.checkpoints import CheckpointError, CheckpointStore, stores_in


def stored_snapshot(run: Run, ready: Prepared, progress: Progress) -> Snapshot:
    """Returns a run at its newest intact checkpoint, given its prepared experiment, or raises `CheckpointError`."""

    def warn(damage: str) -> None:
        progress.say(damage, warning=True)

    game = cast("Game", ready.game)
    checkpoint = newest_intact(whole_checkpoints(run.folder), warn)
    if checkpoint is None:
        common = CheckpointStore(run.folder / "checkpoints", COMMON)
        actors = [store for store in stores_in(common.parent) if store.folder != common.folder]
        saved = newest_intact(common, warn, actors)
        if saved is None:
            raise CheckpointError(f"{run.path} has no intact checkpoint; play it with: nashgossip resume {run.path}")
        trees = [store.load(saved["number"]) for store in actors if saved["number"] in store.numbers()]
        totals = saved["totals"]
        if "simulation" in totals:
            state = gathered(totals["simulation"], [tree for tree in trees if tree["time"] == totals["time"]])
        else:
            state = _after_round(saved["number"], totals, trees, ready)
        checkpoint = {**saved, "play": state, "time": state["progress"]}

    state = checkpoint["play"]
    timing = cast("Timing", ready.engine.traits.timing)
    checkpoint["evaluation"] = checkpoint.get("evaluation") or {}
    checkpoint.setdefault("simulated_time", state["time"] * timing.network.compute.average if timing.timed else None)
    observed = state.get("observed", state["progress"])
    history = read_history(run.folder, game).until(checkpoint["rows"], observed)
    snapshot = Snapshot(checkpoint, history, Lineage.read(run.folder, run.about))
    if observed < ready.experiment.play.moves:
        return snapshot
    snapshot = snapshot.before_observation()  # Actors in real time save their last checkpoint after the last record.
    rows = snapshot.checkpoint["rows"]
    if (measured := history.tables.get("measurements")) is not None:
        rows = rows | {"measurements": int(np.searchsorted(measured["time"], observed))}
    history = history.until(rows, snapshot.checkpoint["play"]["observed"])
    return replace(snapshot, checkpoint={**snapshot.checkpoint, "rows": rows}, history=history)


def _after_round(number: int, totals: Mapping[str, Any], actors: list[Any], ready: Prepared) -> dict[str, Any]:
    """Returns the `Simulation.state()` of actors that have played this number of rounds in real time."""
    timing = cast("Timing", ready.engine.traits.timing)
    if timing.graphs is not None:
        raise CheckpointError(
            "a run on changing graphs in real time continues only in its own directory; use nashgossip resume"
        )
    names = ready.game.players
    world = world_of(cast("Game", ready.game), ready.experiment.seed, timing)
    deque(world.open(), maxlen=0)
    deque(world.advance(number), maxlen=0)
    for sender, receiver, *message in sorted(
        (one for actor in actors for one in actor["held"]), key=lambda one: one[:2]
    ):
        if message[0] is None:
            world.request(names[sender], [names[receiver]])
        else:
            world.send(names[sender], [(names[receiver], Message.from_state(names[sender], message))])
    world.counts.update(delivered=totals["messages"], bytes=totals["bytes"], missed=totals["undelivered"])
    players, heard = (dict(one for actor in actors for one in actor["ensemble"][key]) for key in ("players", "heard"))
    for k, rows in enumerate(totals.get("logged", ())):
        heard[k] = np.concatenate([one for one in (rows, heard[k]) if len(one)] or [heard[k]])
    observed = totals.get("observed_at", float(number))
    return world.state() | {
        "players": [players[k] for k in sorted(players)],
        "heard": [heard[k] for k in sorted(players)],
        "seconds": totals["seconds"],
        "observed": observed,
        "observed_at": observed,
    }
