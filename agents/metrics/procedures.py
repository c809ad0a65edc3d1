"""Evaluates several players at once, if their models compute in parallel threads.

The evaluation of a player is a `Procedure`, which pauses whenever it needs generated rows. Procedures advance in two
alternating phases: the rows for all of them are generated in one batched call, and then each continues in a thread.
A procedure has its own random stream, so its result does not depend on the others.
"""

from collections.abc import Callable, Generator, Hashable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, final

from ...games import Batch
from ..deferred_calls import call_model, run_batched
from ..models.protocol import Request, limited_threads

type Procedure[Result] = Generator[Request, Batch, Result]
"""A generator that yields requests of one player, and receives the rows or the error of each.

The code before its first request runs in the calling thread. The rest may run in any thread, so it must neither call a
user's code nor use a global random generator.
"""

_RUNS_PER_THREAD = 2
"""The procedures in progress for each thread. Each holds its generated rows."""


def run_alone[Result](procedure: Procedure[Result]) -> Result:
    """Runs a procedure in this thread, and returns its result."""
    ((_, result),) = run_together([(None, procedure)], threads=1)
    return result


def run_together[Result](
    procedures: Iterable[tuple[Hashable, Procedure[Result]]], *, threads: int
) -> Iterator[tuple[Hashable, Result]]:
    """Runs named procedures of different players, and yields each name with its result as soon as that is known."""
    most = 1 if threads == 1 else _RUNS_PER_THREAD * threads
    runs: list[_Run] = []
    for name, procedure in procedures:
        runs.append(_Run(name, procedure))
        yield from _advance(runs, threads, until=most - 1)
    yield from _advance(runs, threads, until=0)


@final
class _Run:
    """A procedure that has begun. It waits for its `request`, or else it has a `result`."""

    def __init__(self, name: Hashable, procedure: Procedure[Any]) -> None:
        self.name = name
        self.request: Request | None = None
        self.result: Any = None
        self._procedure = procedure
        self._step(partial(next, procedure))

    def resume(self, answer: Batch | Exception) -> None:
        """Continues up to the next request."""
        if isinstance(answer, Exception):
            self._step(partial(self._procedure.throw, answer))
        else:
            self._step(partial(self._procedure.send, answer))

    def _step(self, step: Callable[[], Request]) -> None:
        try:
            self.request = step()
        except StopIteration as end:
            self.request = None
            self.result = end.value


def _advance(runs: list[_Run], threads: int, *, until: int) -> Iterator[tuple[Hashable, Any]]:
    """Removes the runs that finish and yields their results, until at most `until` runs remain."""
    while True:
        yield from [(run.name, run.result) for run in runs if run.request is None]
        runs[:] = [run for run in runs if run.request is not None]
        if len(runs) <= until:
            return
        _resume(runs, threads)


def _resume(runs: Sequence[_Run], threads: int) -> None:
    requests = [run.request for run in runs if run.request is not None]
    answers = run_batched({request.player: partial(call_model, request) for request in requests}).values()
    with limited_threads(1):  # The rounding must not depend on the engine.
        if len(runs) == 1:
            runs[0].resume(*answers)
        else:
            with ThreadPoolExecutor(threads) as pool:
                list(pool.map(_Run.resume, runs, answers))
