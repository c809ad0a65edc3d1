"""The thread in which models train while the event loop of an actor keeps receiving messages."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import final


@final
class SideThread:
    """Runs functions one at a time in a worker thread, without blocking the event loop."""

    def __init__(self) -> None:
        self._executor = ThreadPoolExecutor(max_workers=1)
        self._loop = asyncio.get_running_loop()
        self._under_way = 0

    @property
    def busy(self) -> bool:
        """Whether a call is running or queued."""
        return self._under_way > 0

    async def run[T](self, call: Callable[[], T]) -> T:
        """Runs a call in the thread and returns its result. Its exceptions propagate to the caller."""
        self._under_way += 1
        try:
            return await self._loop.run_in_executor(self._executor, without_exit, call)
        finally:
            self._under_way -= 1


def without_exit[T](call: Callable[[], T]) -> T:
    """Turns `SystemExit` and the like into an error. They would end the event loop, and leave the driver waiting."""
    try:
        return call()
    except Exception:
        raise
    except BaseException as error:
        raise RuntimeError(f"the code of a player raised {error!r}") from error
