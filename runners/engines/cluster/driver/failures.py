"""The response of a run to actors that die or stall."""

from collections.abc import Callable, Collection, Hashable
from typing import Any, NoReturn, final

import numpy as np
from numpy.typing import NDArray

from .....agents.actors.plan import Failure, Report
from ..errors import PlayerLostError, named
from .actors import ActorPool, Lost, Rollback, Silent, reason_of
from .watchdog import Watchdog, stall_error


@final
class FailurePolicy:
    """Applies `Deployment.on_failure` when an actor dies, and ends the run when players stall.

    Arguments:
        tell: a function that writes an event to the journal.

    `away` holds the actors that are being restarted, and `skipped` those that are lost permanently. `aside` maps each
    player that was dropped from the run to the failure of its model, or to None if its process died.
    """

    def __init__(self, pool: ActorPool, tell: Callable[..., None]) -> None:
        self.away: set[int] = set()
        self.skipped: set[int] = set()
        self.aside: dict[Hashable, Failure | None] = {}
        self._layout = pool.layout
        self._pool = pool
        self._deployment = pool.layout.deployment
        self._tell = tell
        self._watchdog = Watchdog(pool.handles, self._deployment.patience)

    def call(self, method: str, *arguments: Any, **options: Any) -> dict[int, Any]:
        """Calls one method on all actors, and retries lost calls as the policy decides; see `ActorPool.call`.

        Raises:
            Rollback: a process died in synchronous play, and is being restarted.
            ModelError: a model failed.
            PlayerLostError: a process died.
            StallError: no actor answered within the timeout `patience`. The error names the players concerned.
        """
        options.setdefault("lost", self.lost)
        options.setdefault("patience", self._deployment.patience)
        try:
            return self._pool.call(method, *arguments, **options)
        except Silent as error:
            self.give_up(error.indices)

    def lost(self, error: Lost) -> bool:
        """Handles a call that failed because its actor was dead or unreachable, and returns whether to retry it.

        Raises:
            Rollback: the actor is restarted in synchronous play, so all actors must roll back.
            PlayerLostError: the failure policy is `fail`, or the policy is `skip` and play is synchronous, or the actor
                has no restarts left.
        """
        again = self.lost_at_restore(error)
        if again and self._layout.synchronous and self._deployment.on_failure == "restart":
            raise Rollback
        return again

    def lost_at_restore(self, error: Lost) -> bool:
        """Handles a call that failed during a rollback because its actor was dead or unreachable.

        It returns whether to retry the call. Unlike the method `lost`, it never raises `Rollback`.
        """
        players = self._layout.players_of(error.index)
        policy = self._deployment.on_failure
        loss = {"level": "warning", "actor": error.index, "players": [str(player) for player in players]}
        if error.lives and policy != "restart":  # The retry reaches the same process.
            return True
        if getattr(error.error, "actor_init_failed", False):
            raise PlayerLostError(
                f"the process of {named(players)} could not start again: {reason_of(error.error)}"
            ) from error.error
        if policy == "restart" and not error.forever:
            if error.index not in self.away:
                self.away.add(error.index)
                self._tell("away", **loss, cause=str(error.error))
            return True
        if policy == "skip" and not self._layout.synchronous:
            for player in players:
                self.aside.setdefault(player, None)
            self._pool.handles.pop(error.index, None)
            self.skipped.add(error.index)
            self._tell("aside", **loss, cause="its process died")
            return False
        more = {
            "fail": "",
            "skip": ", and rounds need all players (on_failure restart restarts the process)",
            "restart": f" {self._deployment.restarts + 1} times, so its restarts are used up",
        }[policy]
        raise PlayerLostError(
            f"the process of {named(players)} died{more}; if memory is short, play fewer players or smaller models"
        ) from error.error

    def read(self, index: int, report: Report) -> None:
        """Records that an actor has sent a report, and notes any of its players that were dropped after a failure."""
        if index in self.away:
            self.away.remove(index)
            self._tell("back", actor=index, incarnation=report.incarnation)
        for name, failure in report.aside.items():
            if name not in self.aside:
                self.aside[name] = failure
                self._tell("aside", player=str(name), move=failure.move, cause=failure.cause)

    @property
    def causes(self) -> dict[Hashable, str]:
        """For each player that was dropped from the run, the cause of its failure."""
        return {p: "its process died" if f is None else str(f.error) for p, f in self.aside.items()}

    def require_players(self, present: NDArray[np.bool_]) -> None:
        """Raises an error if all players have been dropped from the run.

        The error is the first failure of a model, or PlayerLostError if no model has failed.
        """
        if present.any() or not self.aside:
            return
        failure = next((f for f in self.aside.values() if f is not None), None)
        if failure is not None:
            raise failure.error
        raise PlayerLostError("the processes of all players died; if memory is short, play fewer or smaller models")

    def require_progress(self) -> None:
        """Raises StallError if a move in asynchronous play exceeds `patience`, or an actor is silent for that long."""
        self._watchdog.poll()
        if self._watchdog.silent:
            self.give_up(self._watchdog.silent)

    def give_up(self, actors: Collection[int]) -> NoReturn:
        """Raises a StallError that names the players of these actors."""
        raise stall_error(self._layout.players_of(*actors), self._deployment.patience)
