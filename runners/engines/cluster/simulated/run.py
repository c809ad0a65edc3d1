"""The driver's loop in simulated time, with its checkpoints and rollbacks."""

import copy
import itertools
import math
import time
from collections import deque
from collections.abc import Callable, Generator, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, cast, final

import numpy as np

from ....storage.checkpoints import CheckpointError
from ...local.loop import Timetable
from ...local.simulation import Simulation
from ...observation import Observation
from ...pause import Pause
from ..capacity import start_limit
from ..driver.actors import ActorPool, Rollback, reason_of
from ..driver.failures import FailurePolicy
from ..driver.journal import DriverJournal
from ..driver.queries import Queries
from ..errors import PlayerLostError, named
from ..ray_internals import warnings_of_ray
from .attempt import Attempt
from .executor import ActorExecutor
from .pending_views import PendingViews
from .whole_state import scattered

_OBSERVATIONS_AHEAD = 2
"""The number of observations that the scheduler may pass before the slowest actor has reached them."""

_LEAST_SPACING = 20.0
"""The minimum interval between checkpoints, as a multiple of the time that the last one took."""


@final
class SimulatedRun:
    """Plays a simulation on the actors of a pool, and yields the observations of `virtual`.

    A checkpoint is saved after the first observation, periodically, and before the last observation, so that a finished
    run can be extended. When a process dies, the scheduler and all actors roll back to the newest checkpoint. The
    repeated events have identical results, so their observations are not yielded again.

    A run that pauses has no storage. The caller saves the states of its pauses, and the newest serves for a rollback.

    Arguments:
        new_simulation: a function that builds the simulation from the keyword argument `executor`.
        resume: the `Persistence.resume` of the run, which `require_resumable` has checked. Its `simulation` may be the
            state of a `Pause`.
    """

    def __init__(
        self,
        pool: ActorPool,
        new_simulation: Callable[..., Simulation],
        timetable: Timetable,
        resume: Mapping[str, Any] | None,
    ) -> None:
        self._pool = pool
        self._new_simulation = new_simulation
        self._timetable = timetable
        self._deployment = pool.layout.deployment
        self._journal = DriverJournal(self._deployment.storage)
        self._policy = FailurePolicy(pool, self._journal.tell)
        self._queries = Queries(pool.layout, timetable.measurements)

        self._saved: Mapping[str, Any] | None = None  # The state of the simulation in the newest checkpoint.
        self._number = -1  # The number of that checkpoint.
        self._rollbacks = 0  # The rollbacks since it was saved.
        self._yielded = -math.inf  # The time up to which the caller has all observations.
        self._paused = -math.inf  # The time of the last pause that was yielded.
        self._next_save = -math.inf
        if resume is not None:
            self._saved = resume["simulation"]
            self._number = resume.get("checkpoint", -1)
            self._next_save = time.monotonic() + self._deployment.checkpoint_seconds

    def __iter__(self) -> Generator[Observation | Pause]:
        layout = self._pool.layout
        with warnings_of_ray(self._journal.warned):
            self._pool.admit(layout.indices, np.zeros(len(layout.homes), np.int64))
            layout.forget_blueprints()
            for number in itertools.count():
                try:
                    yield from self._play(Attempt(self._pool, self._policy, number))
                    return
                except Rollback as error:
                    self._allow_rollback(error)

    def _allow_rollback(self, error: Rollback) -> None:
        """Logs a rollback, or raises `PlayerLostError`. An error of Ray may recur although no process has died."""
        self._rollbacks += 1
        restarts = self._deployment.restarts if self._deployment.on_failure == "restart" else 0
        if self._rollbacks > restarts:
            cause = error.__cause__
            reason = reason_of(cause) if isinstance(cause, Exception) else "a process died"
            raise PlayerLostError(
                f"the actors failed, and {restarts} rollbacks to one checkpoint are allowed: {reason}; check the "
                "memory of the nodes, and continue with `nashgossip resume`"
            ) from error
        self._journal.tell("taken back", checkpoint=None if self._saved is None else self._number)
        lost = named(self._pool.layout.players_of(*self._policy.away))
        since = 0 if self._saved is None else self._saved["progress"]
        self._deployment.persistence.say(f"the process of {lost} failed, so play is repeated from time {since:g}")

    def _begin(self, attempt: Attempt) -> ActorExecutor:
        """Waits until every actor, including any that restarts, has players that have not moved."""
        layout = self._pool.layout
        patience = max(self._deployment.patience, start_limit(self._deployment, len(layout.indices), len(layout.homes)))
        self._policy.call("begin_attempt", attempt.number, lost=self._policy.lost_at_restore, patience=patience)
        while self._policy.away:
            self._journal.tell("back", actor=self._policy.away.pop(), incarnation=attempt.number)
        return ActorExecutor(attempt, self._queries)

    def _play(self, attempt: Attempt) -> Iterator[Observation | Pause]:
        persistence = self._deployment.persistence
        executor = self._begin(attempt)
        simulation = self._new_simulation(executor=executor)
        pending: deque[Observation] = deque()
        was_measured = False
        for stop in self._timetable.stops(simulation, self._to_resume()):
            if isinstance(stop, Observation):
                was_measured = stop.has_measurement
                if stop.time > self._yielded:
                    pending.append(stop)
                continue
            yield from self._complete(pending, simulation, leave=_OBSERVATIONS_AHEAD)

            must_save = self._deployment.storage is not None and (stop.is_last or time.monotonic() >= self._next_save)
            if must_save or was_measured or persistence.stop_requested():
                yield from self._complete(pending, simulation, leave=0)
                persistence.on_observation(partial(self._save, executor, simulation))
            was_measured = False
            if must_save:
                self._save(executor, simulation)
            is_new = stop.time > self._paused and stop.time >= self._yielded
            if is_new and persistence._wanted is not None and persistence._wanted(stop):
                yield from self._complete(pending, simulation, leave=0)
                self._paused = stop.time
                for pause in simulation.wait_at(stop):
                    yield replace(pause, state=partial(self._whole_state, executor, pause))
        yield from self._complete(pending, simulation, leave=0)

    def _to_resume(self) -> Mapping[str, Any] | None:
        if self._saved is None or "actors" in self._saved:
            return copy.deepcopy(self._saved)
        scheduler, workers = scattered(self._saved, list(self._pool.layout.homes.values()))
        return copy.deepcopy(scheduler) | {"workers": workers}

    def _whole_state(self, executor: ActorExecutor, pause: Pause) -> dict[str, Any]:
        try:
            self._saved = state = executor.whole_state(pause.state)
        except Rollback as error:
            raise PlayerLostError("a process died while the game was paused, so its state is lost") from error
        self._rollbacks = 0
        return state

    def _complete(self, pending: deque[Observation], simulation: Simulation, *, leave: int) -> Iterator[Observation]:
        """Yields the observations whose views have arrived, and waits for more until at most `leave` are pending."""
        while pending:
            views = cast("PendingViews", pending[0].players)
            if len(pending) <= leave and not views.have_arrived():
                return
            observation = replace(
                pending.popleft(), players=views.table, seconds=time.perf_counter() - simulation.began
            )
            self._yielded = observation.time
            yield observation

    def _save(self, executor: ActorExecutor, simulation: Simulation) -> None:
        records_are_ahead = simulation.time < self._yielded
        if self._deployment.storage is None or records_are_ahead:
            return
        executor.catch_up()
        began = time.monotonic()
        executor.save(self._number + 1, simulation.time)
        self._saved = copy.deepcopy(simulation.state())
        self._number += 1
        self._rollbacks = 0
        self._deployment.persistence.on_checkpoint(self._number, {"time": simulation.time, "simulation": self._saved})
        self._remove_stale_checkpoints()
        now = time.monotonic()
        self._next_save = now + max(self._deployment.checkpoint_seconds, _LEAST_SPACING * (now - began))

    def _remove_stale_checkpoints(self) -> None:
        """Removes the outdated checkpoints of actors that the run had before it was resumed on fewer processes."""
        layout = self._pool.layout
        for index in itertools.count(len(layout.indices)):
            store = layout.store(index)
            if store is None or not (numbers := store.numbers()):
                return
            if numbers[-1] <= self._number - store.kept:
                store.forget_after(-1)


def require_resumable(resume: Mapping[str, Any], moves: int) -> None:
    """Raises `CheckpointError` unless a checkpoint is from simulated time, and from before the end."""
    if "simulation" not in resume:
        raise CheckpointError("the checkpoint is from real time, expected one from simulated time; keep the clock")
    if resume["simulation"].get("observed", resume["time"]) >= moves:
        raise CheckpointError(
            f"the checkpoint is of time {resume['time']}, expected one before the end at {moves}; there is nothing to "
            "resume"
        )
