"""Asynchronous play, in which each player of a process moves at its own pace."""

import asyncio
import heapq
import math
import time
from collections import deque
from collections.abc import Callable, Hashable, Iterable
from contextlib import suppress
from typing import final

from ..activity import note_activity
from ..metrics.views import spending
from ..models.protocol import kind_of
from ..player import Player
from .checkpointing import Checkpointer, ModelFailures
from .host import Host
from .plan import HostPlan
from .side_thread import SideThread, without_exit
from .transport import Envelope, Outbox

_IN_LOOP_S, _IN_THREAD_S = 0.0005, 0.002
"""The time in seconds for which moves run without interruption, in the event loop and in the worker thread."""

_QUICK_S = 0.0005
"""The duration in seconds below which a move runs in the event loop instead of the worker thread.

Passing such a short move to the thread would cost more time than the move itself.
"""

_IDLE_S = 1.0
"""The pause in seconds of a player that has made all its moves. Its clock keeps running in case it is rolled back."""


@final
class AsynchronousPlay:
    """Moves players at the ticks of Poisson clocks, or without pause, until they have made their moves or are stopped.

    A move never waits for a message to be sent or to arrive. The outbox keeps only the newest message of each edge.
    """

    def __init__(
        self,
        plan: HostPlan,
        host: Host,
        failures: ModelFailures,
        checkpointer: Checkpointer,
        outbox: Outbox,
        thread: SideThread,
    ) -> None:
        self._plan = plan
        self._host = host
        self._failures = failures
        self._checkpointer = checkpointer
        self._outbox = outbox
        self._thread = thread
        self._clocks = WallClocks(plan.rate, self._pause)
        self._playing: asyncio.Task[None] | None = None
        self._stopping = asyncio.Event()
        self._quick = False
        self._turns: deque[list[Hashable]] = deque()

    def start(self) -> None:
        """Starts play, or resumes it after `stop`. It has no effect if the players are already moving."""
        if self._playing is None or self._playing.done():
            if self._playing is not None:
                self._playing.result()  # re-raises an exception that ended play during `halt`
            self._stopping.clear()
            self._turns.clear()
            self._clocks.stop(*self._host.players)
            self._start_clocks(self._host.players)
            self._checkpointer.reset_timer()
            self._playing = asyncio.create_task(self._play())

    async def _play(self) -> None:
        while not self._stopping.is_set() and self._failures.ended is None:
            wait = 0.0 if self._turns else self._clocks.wait(time.monotonic())
            if wait is None or wait > 0:
                if not self._thread.busy:
                    note_activity()
                with suppress(TimeoutError):  # a sleep that `stop` cuts short
                    await asyncio.wait_for(self._stopping.wait(), 1.0 if wait is None else min(wait, 1.0))
            else:
                if self._quick and not self._thread.busy:
                    self._outbox.post(without_exit(lambda: self._moves(_IN_LOOP_S)))
                else:
                    self._outbox.post(await self._thread.run(lambda: self._moves(_IN_THREAD_S)))
                await asyncio.sleep(0)  # lets messages be sent and received even if the players are always busy
            if self._outbox.failure is not None:
                raise self._outbox.failure
            if self._checkpointer.due:
                await self._thread.run(self._checkpointer.attempt)

    def _moves(self, seconds: float) -> list[Envelope]:
        """Moves the players that are due, for about `seconds`. Returns their envelopes for other processes.

        This method normally runs in the worker thread, so that the event loop is not blocked while models train. If the
        previous moves were faster than the hand-over to the thread and the thread is idle, it runs in the event loop.
        """
        envelopes: list[Envelope] = []
        began = time.monotonic()
        turns = 0
        until = began + seconds
        while (now := time.monotonic()) < until and (players := self._next(now)):
            spent = [spending(self._host.players[player]) for player in players]
            published = self._host.move(players)
            if [spending(self._host.players[player]) for player in players] != spent:
                self._checkpointer.save()  # before delivery, so that a crash cannot refund the privacy budget
            envelopes += self._host.deliver(published)
            for player in self._failures.aside.keys() & set(players):
                self._clocks.stop(player)
            turns += 1
            if self._failures.ended is not None:
                break
        self._quick = time.monotonic() - began < _QUICK_S * max(turns, 1)
        return envelopes

    def _next(self, now: float) -> list[Hashable]:
        """Returns the names of the players that move next, or an empty list if no player is due to move.

        Several players are returned together if they are due and their models can be trained in one batch. Any other
        player is returned alone.
        """
        if not self._turns:
            turns: dict[Hashable, list[Hashable]] = {}
            for player in filter(self._has_moves_left, self._clocks.due(now)):
                kind = kind_of(self._host.players[player].model)
                turns.setdefault(("alone", player) if kind is None else kind, []).append(player)
            self._turns.extend(turns.values())
        return self._turns.popleft() if self._turns else []

    async def halt(self) -> None:
        """Stops play after the current move."""
        self._stopping.set()
        if self._playing is not None:
            await asyncio.wait([self._playing])

    async def stop(self) -> None:
        """Stops play after the current move, and waits until the messages in transit have arrived.

        Raises:
            Exception: the exception that had already ended play, if any.
        """
        self._stopping.set()
        if self._playing is not None:
            await self._playing
        self._outbox.clear()
        await self._outbox.sent()

    def raise_if_crashed(self) -> None:
        """Raises the exception that ended play, unless play was stopped on request."""
        if self._playing is not None and self._playing.done() and not self._stopping.is_set():
            self._playing.result()

    def connected(self, joined: Iterable[Hashable], left: Iterable[Hashable]) -> None:
        """Updates the clocks after the graph has changed, given the players that joined and the players that left."""
        self._turns.clear()
        self._clocks.stop(*left)
        if self._playing is not None:
            self._start_clocks(joined)

    def _start_clocks(self, players: Iterable[Hashable]) -> None:
        """Starts the clocks of the given players, except players that were taken out of play after a failure."""
        self._clocks.start([p for p in players if p not in self._failures.aside], time.monotonic())

    def _has_moves_left(self, player: Hashable) -> bool:
        return self._host.players[player].moves < self._plan.moves.get(player, math.inf)

    def _pause(self, player: Hashable) -> float:
        if not self._has_moves_left(player):
            return _IDLE_S
        rate = self._plan.rate
        return 0.0 if rate is None else pause(self._host.players[player], rate)


def pause(player: Player, rate: float) -> float:
    """Samples the seconds until the next tick of a player's Poisson clock, which has `rate` ticks per second."""
    return float(player.streams["pace"].exponential(1.0 / rate))


@final
class WallClocks:
    """One real-time clock per player, which ticks at the events of a Poisson process.

    If the process cannot keep up, ticks are handled late, and only one tick per player is handled at a time. A clock
    drops the ticks that are more than one mean interval late. In an overloaded process every player is therefore due
    each time, and the players take turns.

    Arguments:
        rate: the mean number of ticks per second of each clock. If None, the players take turns without a pause.
        pause: a function that samples the seconds until a given player's next tick. It returns 0 if `rate` is None.

    >>> clocks = WallClocks(None, pause=lambda player: 0.0)
    >>> clocks.start(["a", "b"], 0.0)
    >>> clocks.due(0.0), clocks.due(0.0)
    (['a', 'b'], ['a', 'b'])
    """

    def __init__(self, rate: float | None, pause: Callable[[Hashable], float]) -> None:
        self._pause = pause
        self._slack = 0.0 if rate is None else 1.0 / rate
        self._queue: list[tuple[float, int, Hashable]] = []
        self._count = 0

    def start(self, players: Iterable[Hashable], now: float) -> None:
        """Starts the clocks of players."""
        for player in players:
            self._schedule(player, now)

    def stop(self, *players: Hashable) -> None:
        """Stops the clocks of players."""
        stopped = set(players)
        self._queue = [entry for entry in self._queue if entry[2] not in stopped]
        heapq.heapify(self._queue)

    def due(self, now: float) -> list[Hashable]:
        """Returns the players whose clocks have ticked, and schedules the next tick of each of them.

        The players are ordered by the time of their tick, and each player is listed at most once.
        """
        ticked = []
        while self._queue and self._queue[0][0] <= now:
            tick, _, player = heapq.heappop(self._queue)
            ticked.append((tick, player))
        for tick, player in ticked:
            self._schedule(player, max(tick, now - self._slack))
        return [player for _, player in ticked]

    def wait(self, now: float) -> float | None:
        """Returns the time until the next tick in seconds (at least 0), or None if no clock is running."""
        return max(0.0, self._queue[0][0] - now) if self._queue else None

    def _schedule(self, player: Hashable, after: float) -> None:
        heapq.heappush(self._queue, (after + self._pause(player), self._count, player))
        self._count += 1
