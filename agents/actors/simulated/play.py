"""The calls that an actor answers in simulated time."""

import asyncio
import warnings
from collections import Counter
from collections.abc import Hashable, Mapping, Sequence
from typing import Any, final

from ...garbage import allocating_in_bulk
from ...models.protocol import ModelError, State
from ...packing.saved_rows import sharing_rows
from ..host import Host
from ..plan import Failure, HostPlan, Store
from ..side_thread import SideThread
from .reliable_outbox import ReliableOutbox
from .steps import Order, Reply, Warned
from .worker import KeyedMessage, Worker


@final
class SimulatedPlay:
    """One actor's part in one attempt at a run. Each rollback begins a new attempt.

    The event loop takes orders and messages, while the `Worker` computes in the side thread. An order or a batch may
    be sent twice if a connection was lost, and then takes effect once.
    """

    def __init__(self, plan: HostPlan, host: Host, thread: SideThread, attempt: int) -> None:
        self.attempt = attempt
        self._plan = plan
        self._host = host
        self._thread = thread
        self._worker = Worker(plan, host)
        self._outbox = ReliableOutbox(plan.find, self._send, self._fail)
        self._replies: dict[int, asyncio.Future[Reply | None]] = {}
        self._early: dict[int, Order] = {}  # Ray does not keep the sequence of calls to an asynchronous actor.
        self._orders_taken = 0
        self._batches_taken = Counter[int]()
        self._working: asyncio.Task[None] | None = None
        self._closed = False
        self._error: Exception | None = None
        self._warnings: list[Warned] = []
        warnings.showwarning = self._keep_warning  # The process belongs to this run, and nobody reads its output.

    async def run(self, order: Order) -> Reply | None:
        """Computes the steps of an order. Returns None if the attempt has ended, and `check` then gives the reason."""
        if self._closed:
            return None
        self._replies = {number: one for number, one in self._replies.items() if number >= order.unanswered}
        if order.number not in self._replies:
            self._take(order)
        reply = await self._replies[order.number]
        if order.settles:
            await self._outbox.sent()
        return None if self._closed else reply

    async def receive(self, origin: int, number: int, messages: Sequence[KeyedMessage]) -> None:
        """Takes the batch `number` of the actor `origin`."""
        fetched = [one for one in messages if isinstance(one.content, list)]
        large = [one for one in messages if not isinstance(one.content, list)]
        contents = await asyncio.gather(*(one.content for one in large))
        fetched += [one._replace(content=content) for one, content in zip(large, contents, strict=True)]
        if number == self._batches_taken[origin]:
            self._batches_taken[origin] += 1
            self._worker.inbox.extend(fetched)
            self._wake()

    async def check(self) -> bool:
        """Returns True, or raises the error that has ended the attempt."""
        if self._error is not None:
            raise self._error
        return True

    async def save(self, number: int, time: float) -> bool:
        """Saves the checkpoint `number`, which belongs to the given time of the run, and returns True."""
        store = self._plan.store
        assert store is not None  # Without storage, the driver asks for no checkpoints.

        def save() -> None:
            with sharing_rows(), allocating_in_bulk():
                store.save({"time": time, **self._worker.state()}, number)

        await self._thread.run(save)
        return True

    async def load(self, number: int, stores: Sequence[Store]) -> set[float]:
        """Restores the players from the stores of the actors that saved them, and returns the saved times."""

        def load(store: Store) -> float:
            saved = store.load(number)
            self._worker.load(saved)
            return float(saved["time"])

        return await self._thread.run(lambda: set(map(load, stores)))

    async def state(self) -> dict[str, Any]:
        """Returns what `save` would store of the players and their messages."""
        return await self._thread.run(sharing_rows()(self._worker.state))

    async def player_state(self, player: Hashable) -> State:
        """Returns the state of one player."""
        return await self._thread.run(self._host.players[player].state)

    async def take(self, state: Mapping[str, Any]) -> bool:
        """Restores the players from a `state`, and returns True."""
        await self._thread.run(lambda: self._worker.load(state))
        return True

    def close(self) -> None:
        """Ends the attempt. A step in progress is still finished."""
        self._closed = True
        self._outbox.close()
        for reply in self._replies.values():
            if not reply.done():
                reply.set_result(None)

    def _take(self, order: Order) -> None:
        self._replies[order.number] = asyncio.get_running_loop().create_future()
        self._early[order.number] = order
        while self._orders_taken in self._early:
            self._worker.inbox.append(self._early.pop(self._orders_taken))
            self._orders_taken += 1
        self._wake()

    def _wake(self) -> None:
        if self._working is None or self._working.done():
            self._working = asyncio.create_task(self._work())

    async def _work(self) -> None:
        while self._worker.has_work and not self._closed:
            try:
                output = await self._thread.run(self._worker.work)
            except Exception as error:
                self._fail(error)
            if self._closed:
                return
            self._outbox.post(output.messages)
            for number, reply in output.replies.items():
                reply.warnings = self._warnings
                self._warnings = []
                self._replies[number].set_result(reply)

    def _fail(self, error: Exception) -> None:
        if isinstance(error, ModelError):
            failure = {"move": error.move, "cause": error.cause, "trace": Failure.of(error).trace, "policy": "fail"}
            self._plan.tell("failed", error.player, level="error", **failure)
        self._error = error
        self.close()

    def _keep_warning(self, message: Warning | str, category: type[Warning], *_: object, **__: object) -> None:
        if issubclass(category, UserWarning | RuntimeWarning):
            self._warnings.append(Warned(str(message), category))

    def _send(self, number: int, messages: list[KeyedMessage], actor: Any) -> Any:
        return actor.simulate.remote(self.attempt, SimulatedPlay.receive, self._plan.index, number, messages)
