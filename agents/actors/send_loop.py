"""The calls with which an actor sends to other actors, which may be unreachable or restarted."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, final

from ray.exceptions import RayError, RayTaskError

RETRY_S = 0.1
"""The pause in seconds after a call that has not reached its actor."""


@final
class SendLoop:
    """Finds the handles of other actors, and calls them.

    An unreachable actor is no error here, because the driver decides whether a process has died.

    Arguments:
        find: a function that returns the handle of the actor with a given index, or raises `LookupError`.
    """

    def __init__(self, find: Callable[[int], Any]) -> None:
        self._find = find
        self._handles: dict[int, Any] = {}

    async def send(self, target: int, call: Callable[[Any], Awaitable[object]], *, retry: bool) -> bool:
        """Awaits `call(handle)` for the actor `target`, and returns whether the call has reached it.

        With `retry`, the call is repeated until it does, so the receiver must ignore duplicates.

        Raises:
            RayTaskError: the other actor is alive, and has raised an exception.
        """
        while not await self._reaches(target, call):
            self._handles.pop(target, None)  # A dead actor may be replaced by a new one with the same index.
            await asyncio.sleep(RETRY_S)
            if not retry:
                return False
        return True

    def forget_handles(self) -> None:
        """Looks up every actor again at its next call."""
        self._handles.clear()

    async def _reaches(self, target: int, call: Callable[[Any], Awaitable[object]]) -> bool:
        try:
            if (handle := self._handles.get(target)) is None:
                handle = self._handles[target] = await asyncio.to_thread(self._find, target)
            await call(handle)
        except RayTaskError:
            raise
        except RayError, LookupError:
            return False
        return True
