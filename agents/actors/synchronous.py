"""Play in rounds: the supervisor calls each phase (a beat), and the players of one process do their part of it."""

import asyncio
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Any, TypeAlias, final

from .host import Host
from .plan import HostPlan
from .side_thread import SideThread
from .transport import Envelope, Packet, pack

Parcel: TypeAlias = tuple[Packet, Sequence[Any]]
"""What the players of one process say to those of another: a packet, and large contents or where they lie."""


class OutOfStepError(Exception):
    """A process is asked for another round than the one it is at: it has died, and lives again from a checkpoint.

    Not `ModelError`: nothing failed here.
    """


@final
class SynchronousPlay:
    """The part that the players of one process have in rounds.

    In a round all hear what the others have published last, answer requests, and move. No process sends anything:
    each beat takes what the other processes have said, and returns what is for them. The next beat begins once all
    have returned. A beat that is asked for twice, because its answer was lost, is done once.

    `number` counts the rounds played. `held` is what the players have published, and others hear in the next round.
    """

    def __init__(self, plan: HostPlan, host: Host, thread: SideThread) -> None:
        self._plan, self._host, self._thread = plan, host, thread
        self.number = 0
        self.held: list[Envelope] = []
        self._answers: list[Envelope] | None = None
        self._beat = asyncio.Lock()

    async def go_on(self, number: int, load: Callable[[], None] = lambda: None) -> None:
        """Goes on after so many rounds, once the beat under way is done.

        Arguments:
            number: of the rounds played.
            load: brings the players and `held` to where they were then; called in the thread.
        """
        async with self._beat:
            await self._thread.run(load)
            self.number, self._answers = number, None

    def connected(self, joining: Iterable[Envelope]) -> None:
        """Drops what is held from or for players that have left, and holds the publications of those that join."""
        absent = self._plan.absent[self._host.graph_index]
        self.held = [*(one for one in self.held if absent.isdisjoint((one.sender, one.listener))), *joining]

    async def publish(self, number: int, homes: Sequence[int]) -> list[Parcel]:
        """A parcel for each of `homes` of what the players have published last; see `answer`."""
        async with self._beat:
            self._require(number)
            return self._parcels(self.held, homes)

    async def answer(self, number: int, homes: Sequence[int], parcels: Sequence[Parcel]) -> list[Parcel]:
        """Delivers the publications of a round, and answers the requests. Called only in games with pull gossip.

        Arguments:
            number: of the round, from 0.
            homes: the other processes that may hear something from here.
            parcels: what other processes say.

        Returns:
            A parcel for each of `homes`.

        Raises:
            OutOfStepError: the players are at another round.
        """
        async with self._beat:
            self._require(number)
            if self._answers is None:
                requests = await self._hear(self.held, parcels)
                self._answers = await self._thread.run(lambda: self._host.answers(requests))
            return self._parcels(self._answers, homes)

    async def move(self, number: int, homes: Sequence[int], parcels: Sequence[Parcel]) -> list[Parcel]:
        """Delivers the answers, or without pull gossip the publications, and moves; see `answer`.

        Raises:
            ModelError: a model failed.
            OutOfStepError: the players are at another round.
        """
        async with self._beat:
            if self.number != number + 1:  # else the move is made, and only its answer was lost
                self._require(number, answered=self._plan.pulls)
                await self._hear(self.held if self._answers is None else self._answers, parcels)
                self.held = await self._thread.run(self._host.move)
                self.number, self._answers = number + 1, None
            return self._parcels(self.held, homes)

    def _require(self, number: int, *, answered: bool = False) -> None:
        if self.number != number or (answered and self._answers is None):
            raise OutOfStepError(
                f"round {number} is played, but the players of actor {self._plan.index} are at round {self.number}"
            )

    async def _hear(self, local: Iterable[Envelope], parcels: Sequence[Parcel]) -> list[tuple[Hashable, Hashable]]:
        """Delivers what was said here and elsewhere; returns the requests as (asker, neighbour).

        Arguments:
            local: sent by the players of this process. Messages to other processes have arrived, and are only counted.
            parcels: from other processes.
        """
        requests: list[tuple[Hashable, Hashable]] = []
        for envelope in local:
            here = envelope.listener in self._host.players
            if envelope.message is None:
                if here:
                    requests.append((envelope.sender, envelope.listener))
            elif here:
                self._host.deliver([envelope])
            elif self._plan.homes[envelope.listener] != self._plan.index:
                self._host.count(envelope)
        fetched = await asyncio.gather(*[asyncio.gather(*map(_fetch, large)) for _, large in parcels])  # all at once
        for (packet, _), contents in zip(parcels, fetched, strict=True):
            requests += self._host.receive(packet, contents)
        return requests

    def _parcels(self, envelopes: Iterable[Envelope], homes: Sequence[int]) -> list[Parcel]:
        parts: dict[int, list[Envelope]] = {home: [] for home in homes}
        for envelope in envelopes:
            if (home := self._plan.homes[envelope.listener]) in parts:
                parts[home].append(envelope)
        return [pack(part, self._plan.put) for part in parts.values()]


async def _fetch(content: Any) -> Any:
    """A large content, given itself or a reference to it."""
    return content if isinstance(content, Mapping) else await content
