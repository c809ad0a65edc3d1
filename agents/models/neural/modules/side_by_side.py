"""Trains or samples large modules in parallel threads, because a stack would not make them faster.

Each module runs its own code on its own tensors, with the numbers of its `Draws`, so its results are those of a call
alone to the bit. Threads share the global generators and variables. A module therefore takes part only if a stack
could substitute all that it holds, and if a rehearsal shows no other state. If a global generator is used all the same,
the modules are restored, and are called one after another from then on.
"""

from collections.abc import Hashable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, final

import numpy as np

from .....topology._support.values.blocks import blocks_of
from .....topology._support.values.mappings import by_key
from ....activity import WaitingFor, players_waited_for
from ...protocol import State
from ...seeding import global_states, seeded_for, seeded_globals
from ..population.guards import rehearse
from ..population.member import Task
from ..trainer.errors import outcome
from ..trainer.kernels import parallel_calls
from .instance import Instance
from .jobs import Sampling, Training, trainings
from .learner import Learner

_CALLS_PER_THREAD = 4
"""The calls of a thread between two checks of the global generators. Their modules keep a copy of their state."""

_REHEARSED_ROWS = 2


def is_possible(instance: Instance) -> bool:
    """Returns whether a module is trained beside others that move with it."""
    return instance.may_run_beside_others["training"] and threads_for(instance) > 1


def run_in_threads(
    task: Task, learners: Sequence[Learner], requests: Sequence[tuple[Any, ...]]
) -> Iterator[tuple[Any] | None]:
    """Calls the modules side by side, and yields their answers in order; see `Batchable.at_once`."""
    players = players_waited_for() or range(len(learners))
    calls = list(map(partial(_Call, task), players, learners, requests, strict=True))
    threads = min(threads_for(call.instance) for call in calls)
    _admit(calls)
    return (answer for block in blocks_of(calls, _CALLS_PER_THREAD * threads) for answer in _answers(block, threads))


def threads_for(instance: Instance) -> int:
    """Returns the number of such modules that this process may call at once."""
    return parallel_calls(instance.device) // instance.design.threads


@final
class _Call:
    """One call of a module, which is first attempted in a thread."""

    def __init__(self, task: Task, player: Hashable, learner: Learner, request: tuple[Any, ...]) -> None:
        self.task = task
        self.instance = learner.placed.instance
        self.job: Training | Sampling | Exception | None = None
        self._player = player
        self._learner = learner
        self._request = request
        self._before: State | None = None
        self._result: Any = None
        self._has_run = False

    def prepare(self) -> None:
        """Draws the job, unless that has been done."""
        if self.job is None:
            self.job = outcome(self._new_job)

    def attempt(self) -> None:
        """Computes the job beside others."""
        with WaitingFor(lambda: [self._player], self._learner):
            self.prepare()
            if isinstance(self.job, Training | Sampling) and self.instance.may_run_beside_others[self.task]:
                self._result = outcome(partial(self._compute, self.job))
                self._has_run = True

    def answer(self, *, has_used_generators: bool) -> Any:
        """Returns the result of the attempt if that is valid, or else that of a call alone, or the error."""
        learner = self._learner
        job = self.job
        before = self._before
        self.job = self._before = None  # Both can be large.
        if not isinstance(job, Training | Sampling):
            return job
        if self._has_run and not has_used_generators and not isinstance(self._result, Exception):
            return learner.record(job, self._result) if isinstance(job, Training) else self._result
        if before is not None:
            learner.placed.restart(self.instance.seed, before)
        learner.placed.instance.may_run_beside_others[self.task] = False
        with WaitingFor(lambda: [self._player], learner):
            return outcome(partial(learner.train, job) if isinstance(job, Training) else partial(learner.sample, job))

    def _new_job(self) -> Training | Sampling | None:
        if self.task == "sampling":
            return self._learner.jobs.sampling(*self._request)
        order = self._learner.order(*self._request)
        return None if order is None else trainings([order])[0]

    def _compute(self, job: Training | Sampling) -> Any:
        if isinstance(job, Sampling):
            return self._learner.sample(job, is_alone=False)
        self._before = self.instance.state()
        return self.instance.train(job, is_alone=False)


def _answers(calls: Sequence[_Call], threads: int) -> list[tuple[Any]]:
    with seeded_for(calls[0]._learner), seeded_globals(0):
        random_states = global_states()
        _attempt(calls, threads)
        has_used_generators = global_states() != random_states
        return [(call.answer(has_used_generators=has_used_generators),) for call in calls]


def _attempt(calls: Sequence[_Call], threads: int) -> None:
    with ThreadPoolExecutor(threads) as pool:
        try:
            list(pool.map(_Call.attempt, calls))
        except BaseException:  # An interrupted run waits only for the present steps.
            for call in calls:
                call.instance.trainer.is_interrupted = True
            pool.shutdown(cancel_futures=True)
            raise
        finally:
            for call in calls:
                call.instance.trainer.is_interrupted = False


def _admit(calls: Sequence[_Call]) -> None:
    """Rehearses one module of each layout that is new to this task, and excludes the layout if that fails."""
    task = calls[0].task
    allowed = [call for call in calls if call.instance.may_run_beside_others[task]]
    new = [call for call in allowed if not call.instance.member.checks[task]]
    for key, alike in by_key((_key_of(call.instance), call) for call in new).items():
        alike[0].prepare()
        is_safe = key is not None and outcome(partial(_rehearse, alike[0])) is None
        for call in alike:
            call.instance.member.checks[task] += 1
            call.instance.may_run_beside_others[task] = is_safe


def _key_of(instance: Instance) -> bytes | None:
    layout = outcome(instance.member.read_layout)
    return None if isinstance(layout, Exception) else layout.key


def _rehearse(call: _Call) -> None:
    """Raises an error if a copy of a module keeps state, or computes other values without the global generator."""
    job: Any = call.job
    if isinstance(job, Sampling):
        job = job._replace(classes=np.resize(job.classes, _REHEARSED_ROWS))
    first_values = partial(call.instance.first_values, job)
    rehearse(call.task, call.instance.member, first_values, partial(first_values, is_alone=False))
