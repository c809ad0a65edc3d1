"""Deferred model calls, which let models of the same kind train or generate in one batched operation.

Training a hundred small networks one at a time is dominated by overhead, and is several times slower than training them
as one stacked network. However, players move one at a time, and each move needs the rows that other players generated
earlier. A model call is therefore only queued, and a call of `generate` returns a lazy batch (a promise). Players send,
store and train on lazy batches as they do with ordinary batches. The queued calls run when the values of a lazy batch
are read, or at the end of the block:

    with DeferredCalls():       # the engine
        player.learn(1)         # calls its model by `call_model`
        player.publish(1)

To support batched calls, a model implements `Batchable`. Other models run one at a time, in the original order.
"""

import threading
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from operator import itemgetter
from typing import Any, final

from ..games import Batch
from ..games.space import Promise
from .activity import WaitingFor
from .models.protocol import ModelError, Request, Source, kind_of
from .models.seeding import restoring_once
from .packing.rounding import rounded_together


class _Open(threading.local):
    """Holds the `DeferredCalls` block that this thread is in."""

    calls: DeferredCalls | None = None


_OPEN = _Open()


def call_model(request: Request) -> Any:
    """Calls a model and returns its result.

    Inside a `DeferredCalls` block, the call is only queued, and `generate` returns a batch that is computed lazily.

    Raises:
        ModelError: the model failed.
    """
    calls = _OPEN.calls
    return request.answer() if calls is None else calls.add(request)


def flush(model: Any) -> None:
    """Runs the deferred calls of a model. Call it before you read the model's state during play."""
    calls = _OPEN.calls
    if calls is not None and id(model) in calls.newest:
        calls.flush()


def when_done(model: Any, callback: Callable[[], None]) -> None:
    """Calls `callback` after the model's newest deferred call, or at once if it has none."""
    calls = _OPEN.calls
    newest = None if calls is None else calls.newest.get(id(model))
    if newest is not None:
        newest.callbacks += (callback,)
    else:
        callback()


def run_batched[Result](functions: Mapping[Hashable, Callable[[], Result]]) -> dict[Hashable, Result | ModelError]:
    """Calls one function per player, and batches the model calls that these functions make.

    Returns:
        A dictionary with the result of each player's function, or with the `ModelError` if the player's model failed.
        The results are the same as if the functions had run one at a time.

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
    """A context manager that queues model calls, and runs the calls to models of the same kind as one batch.

    Calls are grouped into stages, within which no call depends on another. A call is placed after the previous call to
    the same model, and after the calls that generate its training rows:

        stage 0   a trains        b trains         batched
        stage 1   a generates x   b generates y    batched
        stage 2   c trains on x and y

    Each model runs its calls in order and with its own random streams. The results therefore equal those of immediate
    calls, up to floating-point rounding in batched networks.

    Arguments:
        most: the maximum number of queued calls.
        raises: whether to raise the error of a failed call after the other calls have run. If several calls fail, the
            error of the earliest call is raised.

    Attributes:
        failures: the error of each player whose model failed. Later calls of that player are skipped.
        newest: the call that was queued last for each model, by the model's id.
    """

    def __init__(self, most: int = 2**16, *, raises: bool = True) -> None:
        self.failures: dict[Hashable, ModelError] = {}
        self.newest: dict[int, _Call] = {}
        self._most, self._raises = most, raises
        self._stages: list[list[_Call]] = []
        self._added = self._waiting = 0
        self._has_promised = False  # Whether any lazy rows may still be missing.
        self._failed: list[tuple[int, ModelError]] = []  # with the number of the call
        self._outer: DeferredCalls | None = None
        self._lock = threading.RLock()  # another thread may read lazy rows

    def __enter__(self) -> DeferredCalls:
        self._outer, _OPEN.calls = _OPEN.calls, self
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        _OPEN.calls = self._outer
        if kind is None:
            self.flush()
        else:
            with self._lock:
                self._cancel(self._take())

    def add(self, request: Request) -> Batch | None:
        """Queues a call. Returns None for `learn`, and otherwise a lazy batch."""
        with self._lock:
            if self._waiting >= self._most or (self._raises and self._failed):
                self.flush()  # this also re-raises a failure that a caller has caught and ignored
            key = id(request.model)
            generates = request.method != "learn"
            previous = self.newest.get(key)
            stage = 0 if previous is None else previous.stage + 1
            if self._has_promised and not generates:
                stage = self._after_senders(request.what, stage)
            if stage == len(self._stages):
                self._stages.append([])
            call = self.newest[key] = _Call(request, self, self._added, stage)
            self._stages[stage].append(call)
            self._added += 1
            self._waiting += 1
            if not generates:
                return None
            self._has_promised = True
            return call.batch(request.model.space, request.rows)

    def _after_senders(self, sources: Sequence[Source], stage: int) -> int:
        """Returns the first stage from `stage` on that follows the queued calls that generate the sources."""
        for source in sources:
            origin = source.batch.promise
            if type(origin) is _Call and origin.calls is self and origin.error is None and origin.stage >= stage:
                stage = origin.stage + 1
        return stage

    def flush(self) -> None:
        """Runs all queued calls.

        Raises:
            ModelError: a model failed, and `raises` is set.
        """
        with self._lock:
            stages = self._take()
            try:
                with restoring_once():
                    while stages:
                        self._run(stages[0])
                        del stages[0]
            finally:
                self._cancel(stages)
                if not self._stages:
                    self._has_promised = False
        if self._raises and self._failed:
            raise min(self._failed, key=itemgetter(0))[1]

    def _take(self) -> list[list[_Call]]:
        """Empties the queue and returns its calls, grouped by stage.

        If further calls are made while the returned calls are running, the further calls are queued in new stages.
        """
        stages, self._stages, self.newest, self._waiting = self._stages, [], {}, 0
        return stages

    def _run(self, stage: Sequence[_Call]) -> None:
        """Runs one stage, which is a group of queued calls that do not depend on each other.

        Calls are batched if they have the same method and the same kind of model.
        """
        groups = defaultdict[Hashable, list[_Call]](list)
        for call in stage:
            request = call.request
            if self.failures and request.player in self.failures:
                call.error = self.failures[request.player]
                continue
            kind = None if request.method in getattr(request.model, "alone", ()) else kind_of(request.model)
            groups[request.method, call if kind is None else kind].append(call)
        for calls in groups.values():
            self._run_batch(calls)

    def _run_batch(self, calls: Sequence[_Call]) -> None:
        """Runs calls of one method on one kind of model. A call that the batch does not answer runs alone."""
        requests = [call.request for call in calls]
        answers: Iterable[tuple[Any] | None] = [None] * len(calls)
        if len(calls) > 1:
            models = [request.model for request in requests]
            arguments = [(one.what, one.rng) for one in requests]
            with WaitingFor(lambda: [request.player for request in requests]):
                answers = models[0].at_once(requests[0].method, models, arguments)
            answers = map(_screened, requests, answers, strict=True)
            if requests[0].rounding is not None:
                answers = rounded_together(requests, answers)
        for call, request, answer in zip(calls, requests, answers, strict=True):
            try:
                rows = request.answer() if answer is None else request.checked(answer[0])
            except ModelError as error:
                call.error = self.failures[request.player] = error
                self._failed.append((call.number, error))
            else:
                if request.method != "learn":
                    call.keep(rows)
            for callback in call.callbacks:
                callback()

    def _cancel(self, stages: Sequence[Sequence[_Call]]) -> None:
        """Marks calls that will never run as failed, so that reading their lazy rows raises an error."""
        for stage in stages:
            for call in stage:
                call.error = ModelError(str(call.request.player), call.request.move, "play was interrupted")


def _screened(request: Request, answer: tuple[Any] | None) -> tuple[Any] | None:
    return answer if answer is None or request.screen is None else (request.screened(answer[0]),)


@final
class _Call(Promise):
    """A queued call of a model's method `learn` or `generate`.

    `number` is the position of the call in the queue. `stage` is the index of the group of independent calls with which
    it runs. A queued call of `generate` returns a lazy batch, and this object supplies the values of that batch when
    they are read.
    """

    __slots__ = ("callbacks", "calls", "error", "number", "request", "stage")

    def __init__(self, request: Request, calls: DeferredCalls, number: int, stage: int) -> None:
        Promise.__init__(self)
        self.request = request
        self.calls = calls
        self.number = number
        self.stage = stage
        self.error: ModelError | None = None  # raised when the lazy rows are read
        self.callbacks: tuple[Callable[[], None], ...] = ()  # see `when_done`

    def make(self) -> None:
        if self.error is None:
            self.calls.flush()
        if self.error is not None:
            raise self.error
