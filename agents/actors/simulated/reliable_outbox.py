"""Sends messages to the other actors in order, without losing any."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any, final

from ray.exceptions import RayTaskError

from ..send_loop import SendLoop
from .worker import KeyedMessage


@final
class ReliableOutbox:
    """Sends messages in numbered batches. While a batch is on its way to an actor, the next one fills.

    Unlike `Outbox`, it never replaces or drops a message, because the simulated network decides which ones are lost.

    Arguments:
        find: a function that returns the handle of the actor with a given index.
        send: a function that takes the number of a batch, its messages and a handle.
        failed: a callback for an error that sending again would not avoid.
    """

    def __init__(
        self,
        find: Callable[[int], Any],
        send: Callable[[int, list[KeyedMessage], Any], Awaitable[object]],
        failed: Callable[[Exception], None],
    ) -> None:
        self._loop = SendLoop(find)
        self._send = send
        self._failed = failed
        self._batches_sent = Counter[int]()
        self._waiting: dict[int, list[KeyedMessage]] = {}
        self._tasks: dict[int, asyncio.Task[None]] = {}

    def post(self, messages: Mapping[int, list[KeyedMessage]]) -> None:
        """Starts to send messages, which are given by the index of their actor."""
        for home, new in messages.items():
            self._waiting.setdefault(home, []).extend(new)
            if home not in self._tasks:
                self._tasks[home] = asyncio.create_task(self._serve(home))

    async def sent(self) -> None:
        """Waits until all messages have arrived."""
        if self._tasks:
            await asyncio.wait(list(self._tasks.values()))

    def close(self) -> None:
        """Stops sending."""
        for task in self._tasks.values():
            task.cancel()

    async def _serve(self, home: int) -> None:
        try:
            while batch := self._waiting.pop(home, None):
                await self._loop.send(home, partial(self._send, self._batches_sent[home], batch), retry=True)
                self._batches_sent[home] += 1
        except RayTaskError as error:
            self._failed(error.cause if isinstance(error.cause, Exception) else error)
        except Exception as error:
            self._failed(error)
        finally:
            del self._tasks[home]
