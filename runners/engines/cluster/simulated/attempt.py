"""Calls the actors during one attempt at a run, and notices when they die or stall."""

import time
from collections.abc import Callable, Sequence
from typing import Any, final

from .....agents import ModelError
from .....agents.actors.simulated.play import SimulatedPlay
from .....agents.actors.simulated.steps import Pulse
from ..driver.actors import ActorPool, Rollback, Silent
from ..driver.failures import FailurePolicy


@final
class Attempt:
    """The time from the start of a run, or from a rollback, until the next rollback.

    Its methods raise `Rollback` if a process has died and is restarted, and otherwise the errors of `cluster`.
    """

    def __init__(self, pool: ActorPool, policy: FailurePolicy, number: int) -> None:
        self.pool = pool
        self.policy = policy
        self.number = number
        self._patience = pool.layout.deployment.patience
        self._pulses: dict[int, Pulse] = {}
        self._changed: dict[int, float] = {}  # When each actor's pulse was last found changed.

    def call(self, method: str, *arguments: Any, **options: Any) -> dict[int, Any]:
        """Calls a method of `PlayerActor` on all actors; see `ActorPool.call`."""
        options.setdefault("lost", self.policy.lost)
        options.setdefault("patience", self._patience)
        try:
            return self.pool.call(method, *arguments, **options)
        except Silent as error:
            self.policy.give_up(self.pool.layout.players_of(*error.indices))

    def ask(
        self,
        method: Callable[..., Any],
        arguments: Callable[[int], tuple[Any, ...]] = lambda index: (),
        on: Sequence[int] | None = None,
    ) -> dict[int, Any]:
        """Calls a method of `SimulatedPlay` on the actors. `arguments` gives those for the actor with an index."""
        answers = self.call("simulate", each=lambda index: (self.number, method, *arguments(index)), on=on)
        if any(answer is None for answer in answers.values()):
            raise Rollback
        return answers

    def query(self, method: str, **options: Any) -> dict[int, Any]:
        """Like `call`, but makes sure that no answer is from a restarted actor, whose players are untrained."""
        try:
            answers = self.call(method, **options)
        except ModelError:
            self.ask(SimulatedPlay.pulse)
            raise
        self.ask(SimulatedPlay.pulse)
        return answers

    def require_progress(self, waiting_since: float, waiting_for: Sequence[int]) -> None:
        """Raises `StallError` if one step has exceeded the patience, or if no actor has begun a step for that long."""
        pulses: dict[int, Pulse] = self.ask(SimulatedPlay.pulse)
        now = time.monotonic()
        for index, pulse in pulses.items():
            if pulse != self._pulses.get(index):
                self._changed[index] = now
        self._pulses = pulses

        unchanged = [index for index in pulses if now - self._changed[index] > self._patience]
        if hanging := [player for index in unchanged for player in pulses[index].busy]:
            self.policy.give_up(hanging)
        if len(unchanged) == len(pulses) and now - waiting_since > self._patience:
            self.policy.give_up(self.pool.layout.players_of(*waiting_for))
