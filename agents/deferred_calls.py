"""Calls of models that wait for each other, so that models of one kind learn, or generate, as one.

A hundred small networks that learn one after the other keep a CPU busy with overhead. Computed as one network they
learn several times as fast. But players move one by one, and each move needs the rows that others have generated
before. So a player's call of its model is only noted, and the rows that it will generate are promised. Players send,
keep and learn from promised rows as from any others. All calls run when the values of such rows are needed, or at the
end of a block:

    with DeferredCalls():       # the engine
        player.learn(1)         # calls its model by `call_model`
        player.publish(1)

A model that can work with others of its kind is `Batchable`. All others run alone, in the same order as ever.
"""

import threading
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import partial
from operator import itemgetter
from typing import Any, TypeVar, final

from ..games import Batch
from ..games.space import Promise
from .models.protocol import ModelError, Request, WaitingFor, kind_of

Result = TypeVar("Result")

_OPEN = threading.local()
"""Its `calls` are the `DeferredCalls` whose block this thread is in."""


def call_model(request: Request) -> Any:
    """What a model answers; within a block of `DeferredCalls` rows that are promised.

    Raises:
        ModelError: the model failed.
    """
    calls: DeferredCalls | None = getattr(_OPEN, "calls", None)
    return request.answer() if calls is None else calls.add(request)


def flush(model: Any) -> None:
    """Runs the deferred calls of a model. Call it before you read the model's state during play."""
    calls: DeferredCalls | None = getattr(_OPEN, "calls", None)
    if calls is not None and calls.waits_for(model):
        calls.flush()


def run_batched(functions: Mapping[Hashable, Callable[[], Result]]) -> dict[Hashable, Result | ModelError]:
    """Calls a function for each player, and defers what these ask of the players' models.

    Returns:
        player → what its function returns, as if one were called after the other; or why its model failed.

    >>> run_batched({"a": lambda: 1, "b": lambda: 2})
    {'a': 1, 'b': 2}
    """
    results: dict[Hashable, Result | ModelError] = {}
    with (calls := DeferredCalls(raises=False)):
        for player, function in functions.items():
            try:
                results[player] = function()
            except ModelError as error:
                results[player] = error
    return results | calls.failures


@final
class DeferredCalls:
    """The calls of models that wait within `with calls:`. Those of one kind then run at once.

    Calls stand in stages. Within a stage no call needs what another one gives. A call comes after the last one of its
    own model, and after those that generate the rows that it learns from:

        stage 0   a learns   b learns      as one network
        stage 1   a says x   b says y      as one network
        stage 2   c learns from x and y

    Each model does its own part in order and with its own random streams. So results are those of calls that run at
    once, up to rounding where networks are computed as one.

    Arguments:
        most: how many calls may wait.
        raises: whether a failure is raised once the other calls have run; of several the one that was called first.

    Attributes:
        failures: player → how its model failed. Its later calls do not run.
    """

    def __init__(self, most: int = 2**16, *, raises: bool = True) -> None:
        self.failures: dict[Hashable, ModelError] = {}
        self._most, self._raises = most, raises
        self._stages: list[list[_Call]] = []
        self._next_stage: dict[int, int] = {}  # id of a model → first stage in which it is free again
        self._added = self._waiting = 0
        self._failed: list[tuple[int, ModelError]] = []  # with the number of the call
        self._outer: DeferredCalls | None = None
        self._lock = threading.RLock()  # another thread may look at promised rows

    def __enter__(self) -> "DeferredCalls":
        self._outer, _OPEN.calls = getattr(_OPEN, "calls", None), self
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        _OPEN.calls = self._outer
        if kind is None:
            self.flush()
        else:
            with self._lock:
                self._cancel(self._take())

    def waits_for(self, model: Any) -> bool:
        """Whether a call of the model waits."""
        return id(model) in self._next_stage

    def add(self, request: Request) -> Batch | None:
        """Defers a call; returns the promised rows, or None for a call of `learn`."""
        with self._lock:
            if self._waiting >= self._most or (self._raises and self._failed):
                self.flush()  # which also raises a failure that a caller has caught and passed over
            stage = self._next_stage.get(id(request.model), 0)
            if request.method == "learn":
                for batch, _, _ in request.what:
                    origin = batch.promise
                    if isinstance(origin, _Call) and origin.calls is self and origin.error is None:
                        stage = max(stage, origin.stage + 1)
            if stage == len(self._stages):
                self._stages.append([])
            call = _Call(request, self, self._added, stage)
            self._stages[stage].append(call)
            self._next_stage[id(request.model)] = stage + 1
            self._added += 1
            self._waiting += 1
            return call.batch(request.model.space, request.what) if request.method == "generate" else None

    def flush(self) -> None:
        """Runs all calls that wait.

        Raises:
            ModelError: a model failed, and `raises` is set.
        """
        with self._lock:
            stages = self._take()
            try:
                while stages:
                    self._run(stages[0])
                    del stages[0]
            finally:
                self._cancel(stages)
        if self._raises and self._failed:
            raise min(self._failed, key=itemgetter(0))[1]

    def _take(self) -> "list[list[_Call]]":
        """The stages that wait. A model that is called while they run begins new ones."""
        stages, self._stages, self._next_stage, self._waiting = self._stages, [], {}, 0
        return stages

    def _run(self, stage: "Sequence[_Call]") -> None:
        """Runs the calls of a stage: at once those of one method and one kind of models."""
        groups: dict[Hashable, list[_Call]] = {}
        for call in stage:
            player, _, model, method, *_ = call.request
            if player in self.failures:
                call.error = self.failures[player]
                continue
            kind = None if method in getattr(model, "alone", ()) else kind_of(model)
            groups.setdefault((method, id(call) if kind is None else kind), []).append(call)
        for calls in groups.values():
            requests = [call.request for call in calls]
            answers: Sequence[tuple[Any] | None] = [None] * len(calls)
            if len(calls) > 1:
                first, models = requests[0], [request.model for request in requests]
                arguments = [(one.what, one.rng) for one in requests]
                with WaitingFor(partial(_players, requests)):
                    answers = first.model.at_once(first.method, models, arguments)
            for call, request, answer in zip(calls, requests, answers, strict=True):
                try:
                    rows = request.answer() if answer is None else request.checked(answer[0])
                except ModelError as error:
                    call.error = self.failures[request.player] = error
                    self._failed.append((call.number, error))
                else:
                    if request.method == "generate":
                        call.keep(rows)

    def _cancel(self, stages: "Sequence[Sequence[_Call]]") -> None:
        """Fails the promised rows of calls that will never run."""
        for stage in stages:
            for call in stage:
                call.error = ModelError(str(call.request.player), call.request.move, "play was interrupted")


def _players(requests: Sequence[Request]) -> list[Hashable]:
    return [request.player for request in requests]


@final
class _Call(Promise):
    """A call that waits in a stage of `calls`, numbered in the order of calls. One of `generate` promises its rows."""

    def __init__(self, request: Request, calls: DeferredCalls, number: int, stage: int) -> None:
        super().__init__()
        self.request, self.calls, self.number, self.stage = request, calls, number, stage
        self.error: ModelError | None = None  # raised when the promised rows are read

    def make(self) -> None:
        if self.error is None:
            self.calls.flush()
        if self.error is not None:
            raise self.error
