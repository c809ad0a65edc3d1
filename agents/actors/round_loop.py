"""The loop in which an actor plays several synchronous rounds without the driver."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import final

from .packet_exchange import PacketExchange, RoutedPackets
from .plan import HostPlan, Report
from .synchronous import OutOfStepError, SynchronousPlay


@dataclass(frozen=True, eq=False)
class RoundProgress:
    """How far an actor has played.

    Arguments:
        finished: whether it has played all requested rounds.
        step: the number of steps that its `PacketExchange` has completed.
        missing: the actors whose packets it still needs for the next step.
        report: its report after the last round, if it has finished and one was requested.
    """

    finished: bool
    step: int
    missing: Sequence[int] = ()
    report: Report | None = None


@final
class RoundLoop:
    """Plays rounds in a background task, and exchanges packets with the other actors before each phase.

    Packets are sent when the phase that needs them begins. Once all actors have finished the same round, every
    undelivered message is therefore still with its sender, where checkpoints and changes of the graph expect it.

    Arguments:
        rounds: the phases of a round.
        report: a function that returns the actor's report.
    """

    def __init__(self, plan: HostPlan, rounds: SynchronousPlay, report: Callable[[], Awaitable[Report]]) -> None:
        self._plan = plan
        self._rounds = rounds
        self._report = report
        self._exchange: PacketExchange | None = None
        self._playing: asyncio.Task[Report | None] | None = None
        self._until = 0

    def link(self, epoch: int, number: int, peers: Sequence[int], relays: Sequence[int]) -> None:
        """Starts a new `PacketExchange` after `number` rounds. A repeated or outdated call has no effect.

        Raises:
            OutOfStepError: the players are at another round.
        """
        if self._exchange is None or epoch > self._exchange.epoch:
            self._rounds.require_round(number)
            self.unlink()
            self._exchange = PacketExchange(self._plan, epoch, peers, relays)

    def unlink(self) -> None:
        """Abandons the rounds in progress and their packets, as a rollback requires."""
        if self._playing is not None:
            self._playing.cancel()
            self._playing = None
        if self._exchange is not None:
            self._exchange.close()
            self._exchange = None

    def receive(self, epoch: int, step: int, sender: int, routed: RoutedPackets) -> None:
        """Stores the packets of another actor. Without a link they are dropped, as their round will be replayed."""
        if self._exchange is not None:
            self._exchange.receive(epoch, step, sender, routed)

    async def play_until(self, epoch: int, until: int, seconds: float, *, report: bool) -> RoundProgress:
        """Plays until the run has `until` rounds, and returns the progress.

        After `seconds`, the call returns as soon as no phase is running, and play continues in the background. So an
        actor that waits for others always answers, and one whose model hangs does not. A repeated call waits for the
        same rounds and returns the same report, which makes a lost reply harmless.

        Raises:
            ModelError: a model failed.
            OutOfStepError: the actor was restarted or rolled back since `link` was called with this epoch.
        """
        exchange = self._exchange
        if exchange is None or exchange.epoch != epoch:
            raise OutOfStepError(f"actor {self._plan.index} has returned to a checkpoint since it was linked")
        if self._playing is None or until > self._until:
            self._until = until
            self._playing = asyncio.create_task(self._play(exchange, until, report=report))
        playing = self._playing
        await asyncio.wait([playing], timeout=seconds)
        await self._rounds.wait_for_phase()
        exchange.check_sends()
        if playing.done() and not playing.cancelled():
            return RoundProgress(finished=True, step=exchange.step, report=playing.result())
        return RoundProgress(finished=False, step=exchange.step, missing=exchange.missing)

    async def _play(self, exchange: PacketExchange, until: int, *, report: bool) -> Report | None:
        for number in range(self._rounds.number, until):
            messages = await self._rounds.publish(number, exchange.peers)
            received = await exchange.swap(messages)
            if self._plan.pulls:
                replies = await self._rounds.answer(number, exchange.peers, received)
                received = await exchange.swap(replies)
            await self._rounds.move(number, received)
        return await self._report() if report else None
