"""Chooses the number of processes and threads with which an experiment on the default models is played.

The work is estimated from the size of the game and the cost of its models. No value is read, and nothing is timed.
"""

import math
import os
import sys
from bisect import bisect_right
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from importlib import import_module
from typing import Any

from ...agents.models.ensemble.model import training_seconds
from ...agents.models.protocol import limited_threads
from ...games import Game
from ...games.personal import ENSEMBLE, SAME
from ...games.specs.recommendation import Cost
from ...topology._support.machine_limits import free_memory, usable_cpus
from ...topology._support.names import trusted
from ...topology._support.notes import Note, Remedy
from ...topology._support.phrases import Detail
from ..engines.cluster.capacity import estimate_start
from ..engines.cluster.deployment import Deployment
from .building import build_engine
from .experiment import Experiment, with_keys
from .prepare import Prepared
from .sections.model.kinds import built_in_tags
from .without_budget import has_comparable_scores, is_cheap

type EngineKeys = dict[str, dict[str, Any]]
"""Keys of the sections `play` and `cluster`, by section."""

_PATIENCE_FACTOR = 5
"""The time limit of a move as a multiple of the whole estimated work, which leaves room for one slow core."""

START_SECONDS = 10.0
"""The time that Ray needs to start, with the imports of its actors. Using it must save at least as much again."""

LEAST_SECONDS = 40.0
"""The estimated work below which a game stays in one process on any machine, because the estimate is rough."""

LEAST_PROCESS_SECONDS = 2.0
"""The work that justifies a further process."""

_HEADROOM = 1.6
"""The factor on the estimated memory, which may be too low, and here lacks the messages that a run keeps for audits."""


@dataclass(frozen=True)
class Machine:
    """The number of `cpus` that a run may use, and the free `memory` in bytes, or None if that is unknown."""

    cpus: int
    memory: int | None

    @staticmethod
    def here() -> Machine:
        """Returns this machine, within the limits of this process."""
        return Machine(usable_cpus(), free_memory())


def with_chosen_engine(ready: Prepared, machine: Machine) -> tuple[Prepared, EngineKeys]:
    """Chooses between `rounds` and synchronous `ray`, which give the same results, and adds a note on the choice.

    `ready` must be prepared for `rounds`. The result also has the keys that differ from it.
    """
    if _has_own_ray():
        note = Note(
            "engine: one process, because a Ray cluster is configured, but was not requested with ",
            Remedy("play.runner", "ray"),
        )
        return _with_note(ready, note), {}
    keys = _ray_keys(ready, machine)
    if isinstance(keys, str):
        return _with_note(ready, Detail(f"engine: one process, because {keys}")), {}
    experiment = with_keys(with_keys(ready.experiment, "play", **keys["play"]), "cluster", **keys["cluster"])
    try:
        engine = build_engine(experiment, ready.game)
    except ValueError as error:
        return _with_note(ready, Detail(f"engine: one process, because {error}")), {}
    processes = math.ceil(len(ready.game.players) / keys["cluster"]["players_per_actor"])
    note = Note(
        f"engine: {processes} Ray processes on this machine; ",
        Remedy("play.runner", "rounds"),
        " gives the same results in one",
    )
    return _with_note(replace(ready, experiment=experiment, engine=engine), note), keys


@contextmanager
def threads_as_in_actors(experiment: Experiment) -> Iterator[None]:
    """Limits this process to one BLAS and OpenMP thread in the block, if the experiment has a known cost.

    The engine of such a run may be chosen for it. The number of threads changes rounding, so the results would
    otherwise depend on that choice and on the number of cores.
    """
    cost = _known_cost(experiment)
    if cost is None:
        yield
        return
    for library in ("scipy.linalg", *cost.libraries):  # One that is loaded inside the block would escape the limit.
        import_module(library)
    if experiment.model.personal.kind == ENSEMBLE:
        import_module("sklearn")
    with limited_threads(1):
        yield


def _ray_keys(ready: Prepared, machine: Machine) -> EngineKeys | str:
    """Returns the keys for at most one Ray process per CPU, or else the reason why one process is better."""
    experiment = ready.experiment
    game = ready.game
    cost = _known_cost(experiment)
    if not isinstance(game, Game) or cost is None or experiment.play.exchange != "data":
        return "the work is estimated only for the default models and exchange"
    if trusted() or experiment.play.metrics:
        return "your own code may depend on the process in which it runs"
    costs = [_player_seconds(experiment, game, player, cost) for player in game.players]
    seconds = sum(costs)
    # Only a run in one process adds the score without a budget.
    if seconds < LEAST_SECONDS or (has_comparable_scores(ready) and is_cheap(ready)):
        return "the game is too small to gain from more"
    if machine.cpus < 2:
        return "only one CPU is available"
    room = _processes_in_memory(experiment, game, machine)
    if room < 2:
        return "the free memory is too small for more"
    share = math.ceil(len(costs) / min(room, int(seconds / LEAST_PROCESS_SECONDS)))
    busiest = max(*costs, seconds * share / len(costs))
    if seconds - busiest < 2 * START_SECONDS:
        return "more would save too little time"

    play: dict[str, Any] = {"runner": "ray", "mode": "synchronous"}
    patience = 100.0 * math.ceil(_PATIENCE_FACTOR * seconds / 100)
    if patience > experiment.play.patience:  # One large player may have most of the work.
        play["patience"] = patience
    return {"play": play, "cluster": {"address": "local", "players_per_actor": share}}


def _known_cost(experiment: Experiment) -> Cost | None:
    """Returns the cost of the generator if all players have the same built-in one, and at most a derived predictor."""
    model = experiment.model
    if any(own.keys() & {"kind", "personal"} for own in model.players.values()):
        return None
    if model.personal.kind not in (None, SAME, ENSEMBLE):
        return None
    return built_in_tags(model.kind).cost


def _player_seconds(experiment: Experiment, game: Game, player: Any, cost: Cost) -> float:
    """Returns the estimated CPU seconds of a player."""
    spec = game.specs[player]
    rows = spec.rows + sum(game.specs[sender].samples for sender in game.graph.pred[player] if sender != player)
    width = sum(variable.size for variable in spec.variables if variable.gap_of is None)
    seconds = cost.seconds(experiment.play.moves, rows, width)
    if spec.personal is not None and experiment.model.personal.kind == ENSEMBLE:
        seconds += training_seconds(rows, width)
    return seconds


def _processes_in_memory(experiment: Experiment, game: Game, machine: Machine) -> int:
    """Returns the number of actors, up to one per CPU, for which the memory suffices."""
    players = len(game.players)
    if machine.memory is None:
        return machine.cpus

    def needed(processes: int) -> int:
        deployment = Deployment(players_per_actor=math.ceil(players / processes))
        return int(_HEADROOM * estimate_start(game, deployment, 1.0, experiment.play.moves).memory)

    return bisect_right(range(1, machine.cpus + 1), machine.memory, key=needed)


def _has_own_ray() -> bool:
    """Returns whether the user has named a cluster in the environment, or has opened a session in this process."""
    ray = sys.modules.get("ray")
    return bool(os.environ.get("RAY_ADDRESS")) or (ray is not None and ray.is_initialized())


def _with_note(ready: Prepared, note: str) -> Prepared:
    return replace(ready, timing_notes=(*ready.timing_notes, note))
