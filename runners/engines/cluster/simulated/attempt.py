"""Calls the actors during one attempt at a run, and notices when they die or stall."""

import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, final

from .....agents.activity import WaitingFor
from .....agents.actors.simulated.play import SimulatedPlay
from ..driver.actors import ActorPool, Lost, Rollback, all_ready
from ..driver.failures import FailurePolicy
from ..driver.watchdog import Watchdog

_CHECK_S = 2.0
"""The seconds between two checks of the actors while the driver waits."""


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

    def ask(
        self,
        method: Callable[..., Any],
        arguments: Callable[[int], tuple[Any, ...]] = lambda index: (),
        on: Sequence[int] | None = None,
    ) -> dict[int, Any]:
        """Calls a method of `SimulatedPlay` on the actors. `arguments` gives those for the actor with an index."""
        answers = self.policy.call("simulate", each=lambda index: (self.number, method, *arguments(index)), on=on)
        if any(answer is None for answer in answers.values()):
            raise Rollback
        return answers

    def query(
        self, method: str, each: Callable[[int], tuple[Any, ...]] = lambda index: (), patience: float | None = None
    ) -> dict[int, Any]:
        """Like `FailurePolicy.call`, but no answer is from a restarted actor."""

        def issue(index: int) -> Any:
            return getattr(self.pool.handles[index], method).remote(*each(index))

        calls = {issue(index): index for index in self.pool.handles}
        answers = {}
        while calls:
            finished = self.wait(calls, patience)
            self.ask(SimulatedPlay.check, on=[calls[call] for call in finished])
            for call in finished:
                index = calls.pop(call)
                try:
                    answers[index] = self.pool.result(index, call)
                except Lost as error:
                    self.allow_retry(error)
                    calls[issue(index)] = index
        return dict(sorted(answers.items()))

    def wait(self, calls: Mapping[Any, int], patience: float | None = None) -> list[Any]:
        """Waits until some of the calls have finished, and returns these. `calls` gives the actor of each call."""
        began = time.monotonic()
        patience = patience or self._patience
        watchdog = Watchdog(self.pool.handles, patience)
        behind = sorted(set(calls.values()))
        while True:
            with WaitingFor(partial(self.pool.layout.hosted_by, *behind)):
                if ready := all_ready(calls, min(_CHECK_S, self._patience / 4)):
                    return ready
            self.ask(SimulatedPlay.check)
            watchdog.poll()
            if watchdog.silent.issuperset(self.pool.handles) and time.monotonic() - began > patience:
                self.policy.give_up(behind)

    def allow_retry(self, error: Lost) -> None:
        """Applies the failure policy to a lost call, and returns only if its process has answered again."""
        self.policy.lost(error)
        self.ask(SimulatedPlay.check, on=[error.index])
