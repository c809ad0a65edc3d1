"""Carries letters to the other actors without losing any."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, final

from ray.exceptions import RayError, RayTaskError

from .worker import Letter

_RETRY_S = 0.2


@final
class Courier:
    """Sends letters in numbered parcels. While a parcel is on its way to an actor, the next one fills.

    A parcel is sent again until it arrives. If its actor has died, the driver notices that and abandons the attempt.

    Arguments:
        find: a function that returns the handle of the actor with a given index.
        send: a function that takes a handle, the number of a parcel and its letters.
        failed: a callback for an error that sending again would not avoid.
    """

    def __init__(
        self,
        find: Callable[[int], Any],
        send: Callable[[Any, int, list[Letter]], Awaitable[object]],
        failed: Callable[[Exception], None],
    ) -> None:
        self._find = find
        self._send = send
        self._failed = failed
        self._handles: dict[int, Any] = {}
        self._parcels_sent = Counter[int]()
        self._waiting: dict[int, list[Letter]] = {}
        self._tasks: dict[int, asyncio.Task[None]] = {}

    def post(self, letters: Mapping[int, list[Letter]]) -> None:
        """Starts to send letters, which are given by the index of their actor."""
        for home, new in letters.items():
            self._waiting.setdefault(home, []).extend(new)
            if home not in self._tasks:
                self._tasks[home] = asyncio.create_task(self._serve(home))

    async def settle(self) -> None:
        """Waits until all letters have arrived."""
        if self._tasks:
            await asyncio.wait(list(self._tasks.values()))

    def close(self) -> None:
        """Stops sending."""
        for task in self._tasks.values():
            task.cancel()

    async def _serve(self, home: int) -> None:
        try:
            while letters := self._waiting.pop(home, None):
                while not await self._arrives(home, letters):
                    await asyncio.sleep(_RETRY_S)
                self._parcels_sent[home] += 1
        except Exception as error:
            self._failed(error)
        finally:
            del self._tasks[home]

    async def _arrives(self, home: int, letters: list[Letter]) -> bool:
        try:
            if home not in self._handles:
                self._handles[home] = await asyncio.to_thread(self._find, home)
            await self._send(self._handles[home], self._parcels_sent[home], letters)
        except RayTaskError as error:  # The other actor is alive, and has raised an exception.
            raise error.cause from None
        except (RayError, LookupError):
            return False
        return True
