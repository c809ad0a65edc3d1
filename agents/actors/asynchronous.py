"""Asynchronous play: the players of one process, each at its own pace."""

import asyncio
import heapq
import time
from collections import deque
from collections.abc import Callable, Hashable, Iterable
from contextlib import suppress
from typing import final

from ..models.protocol import kind_of
from ..player import Player
from ..views import spending
from .checkpointing import Checkpointer, ModelFailures
from .host import Host
from .plan import HostPlan
from .side_thread import SideThread
from .transport import Envelope, Outbox

_IN_LOOP_S, _IN_THREAD_S = 0.0005, 0.002
"""Seconds of one slice of moves, in the event loop and in the thread."""

_QUICK_S = 0.0005
"""Seconds of a turn below which a hand-over to the thread costs more than the turn."""


@final
class AsynchronousPlay:
    """Moves players at the ticks of Poisson clocks, or without pause, until it is stopped.

    No move waits for a message to be sent or to arrive: the outbox keeps the newest, and replaces what is older.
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
        self._plan, self._host, self._failures, self._checkpointer = plan, host, failures, checkpointer
        self._outbox, self._thread = outbox, thread
        self._clocks = WallClocks(plan.rate, self._pause, time.monotonic())
        self._playing: asyncio.Task[None] | None = None
        self._stopping = asyncio.Event()
        self._quick = False
        self._turns: deque[list[Hashable]] = deque()

    def start(self) -> None:
        """Begins to move, or goes on after `stop`; does nothing while it plays."""
        if self._playing is None or self._playing.done():
            if self._playing is not None:
                self._playing.result()  # raises what ended play while it was being halted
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
                with suppress(TimeoutError):  # a sleep that `stop` cuts short
                    await asyncio.wait_for(self._stopping.wait(), 1.0 if wait is None else min(wait, 1.0))
            else:
                if self._quick and not self._thread.busy:
                    self._outbox.post(self._moves(_IN_LOOP_S))
                else:
                    self._outbox.post(await self._thread.run(lambda: self._moves(_IN_THREAD_S)))
                await asyncio.sleep(0)  # messages come and go in between, however busy the players are
            if self._outbox.failure is not None:
                raise self._outbox.failure
            if self._checkpointer.due:
                await self._thread.run(self._checkpointer.attempt)

    def _moves(self, seconds: float) -> list[Envelope]:
        """Moves the players whose turn it is, for so long; returns what they publish for other processes.

        The event loop works on while models learn in the thread. Moves that take less time than a thread needs to take
        them up are made in the event loop.
        """
        envelopes: list[Envelope] = []
        began, turns = time.monotonic(), 0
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
        """The next due players whose models can be batched, or a single one; empty if no clock has ticked."""
        if not self._turns:
            turns: dict[Hashable, list[Hashable]] = {}
            for player in self._clocks.due(now):
                kind = kind_of(self._host.players[player].model)
                turns.setdefault(("alone", player) if kind is None else kind, []).append(player)
            self._turns.extend(turns.values())
        return self._turns.popleft() if self._turns else []

    async def halt(self) -> None:
        """Ends play after the move under way."""
        self._stopping.set()
        if self._playing is not None:
            await asyncio.wait([self._playing])

    async def stop(self) -> None:
        """Ends play after the move under way, and once the messages on their way have arrived.

        Raises:
            Exception: what ended play before.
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
        """The host has gone over to another graph, which these players have joined and left."""
        self._turns.clear()
        self._clocks.stop(*left)
        if self._playing is not None:
            self._start_clocks(joined)

    def _start_clocks(self, players: Iterable[Hashable]) -> None:
        """Starts the clocks of these players, except those that were set aside."""
        self._clocks.start([p for p in players if p not in self._failures.aside], time.monotonic())

    def _pause(self, player: Hashable) -> float:
        rate = self._plan.rate
        return 0.0 if rate is None else pause(self._host.players[player], rate)


def pause(player: Player, rate: float) -> float:
    """Seconds to the next tick of a Poisson clock with `rate` ticks a second, from the player's own random stream."""
    return float(player.streams["pace"].exponential(1.0 / rate))


@final
class WallClocks:
    """One clock a player, which ticks in real time at the events of a Poisson process.

    A process that cannot keep up serves the ticks late, each player once at a time, so that the clocks alone decide how
    often each moves. When it is more than a mean period behind, all its clocks stop until it has caught up.

    Arguments:
        rate: ticks per second; None for players that take turns without pause.
        pause: player → seconds to its next tick, drawn anew at each call; 0 without a rate.
        now: the time at the start, in seconds.

    >>> clocks = WallClocks(None, pause=lambda player: 0.0, now=0.0)
    >>> clocks.start(["a", "b"], 0.0)
    >>> clocks.due(0.0), clocks.due(0.0)
    (['a', 'b'], ['a', 'b'])
    """

    def __init__(self, rate: float | None, pause: Callable[[Hashable], float], now: float) -> None:
        self._rate, self._pause = rate, pause
        self._behind = now
        self._queue: list[tuple[float, int, Hashable]] = []
        self._count = 0

    def start(self, players: Iterable[Hashable], now: float) -> None:
        """Starts the clocks of players."""
        taking_turns = self._rate is None and self._queue  # a newcomer with a later time would miss turns
        begin = self._queue[0][0] if taking_turns else self._time(now)
        for player in players:
            self._schedule(player, begin)

    def stop(self, *players: Hashable) -> None:
        """Stops the clocks of players."""
        stopped = set(players)
        self._queue = [entry for entry in self._queue if entry[2] not in stopped]
        heapq.heapify(self._queue)

    def due(self, now: float) -> list[Hashable]:
        """The players whose clocks have ticked, the earliest first, each once; their next ticks are drawn."""
        slack = 0.0 if self._rate is None else 1.0 / self._rate
        ticked = []
        while self._queue and self._queue[0][0] <= self._time(now):
            tick, _, player = heapq.heappop(self._queue)
            ticked.append((tick, player))
            self._behind += max(0.0, self._time(now) - tick - slack)
        for tick, player in ticked:
            self._schedule(player, tick)
        return [player for _, player in ticked]

    def wait(self, now: float) -> float | None:
        """Seconds to the next tick, at least 0; None if no clock goes."""
        return max(0.0, self._queue[0][0] - self._time(now)) if self._queue else None

    def _time(self, now: float) -> float:
        """The time of the clocks, which began at 0 and was stopped now and then."""
        return now - self._behind

    def _schedule(self, player: Hashable, after: float) -> None:
        heapq.heappush(self._queue, (after + self._pause(player), self._count, player))
        self._count += 1
