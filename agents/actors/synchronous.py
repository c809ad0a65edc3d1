"""The phases of a synchronous round in one process."""

import asyncio
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Any, final

from .host import Host
from .plan import HostPlan
from .side_thread import SideThread
from .transport import Envelope, Packet, pack

type _Request = tuple[Hashable, Hashable]
"""A pull request, as the requester and its neighbour."""


class OutOfStepError(Exception):
    """An actor was asked to play a round other than its current round.

    This can happen after the actor has restarted from a checkpoint.

    Unlike `ModelError`, this error does not mean that a model failed.
    """


@final
class SynchronousPlay:
    """Runs the phases of synchronous rounds for the players of one process.

    In a round, all players receive the latest messages, answer pull requests and move. Each phase takes the packets
    from other processes as arguments, and returns the packets for the other processes. `RoundLoop`
    calls the phases and exchanges the packets.

    The attribute `number` counts the rounds played. The attribute `held` stores the players' latest messages, which are
    delivered in the next round.
    """

    def __init__(self, plan: HostPlan, host: Host, thread: SideThread) -> None:
        self._plan = plan
        self._host = host
        self._thread = thread
        self.number = 0
        self.held: list[Envelope] = []
        self._answers: list[Envelope] = []
        self._beat = asyncio.Lock()

    async def go_on(self, number: int, load: Callable[[], None] = lambda: None) -> None:
        """Sets the number of rounds played, after the current phase has finished.

        Arguments:
            number: the number of rounds played.
            load: a function that restores the players and their undelivered messages (`held`) to their state at that
                round. It is called in the worker thread.
        """
        async with self._beat:
            await self._thread.run(load)
            self.number = number

    async def wait_for_phase(self) -> None:
        """Waits until the phase that is running, if any, has finished."""
        async with self._beat:
            pass

    def connected(self, joining: Iterable[Envelope]) -> None:
        """After a change of graph, updates the messages that wait for the next round.

        A message is dropped if its sender or its receiver has left. The envelopes in `joining` are added. They hold the
        first messages of the joining players.
        """
        absent = self._plan.absent[self._host.graph_index]
        self.held = [*(one for one in self.held if absent.isdisjoint((one.sender, one.listener))), *joining]

    async def publish(self, number: int, homes: Sequence[int]) -> list[Packet]:
        """Returns the players' latest messages, packed into one packet for each receiving actor.

        `number` is the number of the round, from 0. `homes` holds the indices of the receiving actors.
        """
        async with self._beat:
            self.require_round(number)
            return self._packets(self.held, homes)

    async def answer(self, number: int, homes: Sequence[int], packets: Sequence[Packet]) -> list[Packet]:
        """Delivers the messages of a round, and answers the pull requests. Called only in games with pull gossip.

        Arguments:
            number: the number of the round, from 0.
            homes: the indices of the other actors that may receive messages from this actor.
            packets: the packed messages and requests from other actors.

        Returns:
            A list with one packet of replies for each actor in `homes`.

        Raises:
            OutOfStepError: the players are at another round.
        """
        async with self._beat:
            self.require_round(number)
            # As in the simulation, a player answers before the messages of the round arrive, and a server after.
            to_players, to_server = self._requests(packets)
            answers = await self._answer(to_players)
            await self._hear(self.held, packets)
            self._answers = answers + await self._answer(to_server)
            return self._packets(self._answers, homes)

    async def move(self, number: int, packets: Sequence[Packet]) -> None:
        """Delivers the pending messages of a round, and lets each player move.

        In a game with pull gossip, the pending messages are the replies to pull requests. Otherwise they are the
        messages from the players' previous moves. The arguments are as for `answer`.

        Raises:
            ModelError: a model failed.
            OutOfStepError: the players are at another round.
        """
        async with self._beat:
            self.require_round(number)
            await self._hear(self._answers if self._plan.pulls else self.held, packets)
            self.held = await self._thread.run(self._host.move)
            self.number = number + 1
            self._answers = []

    def require_round(self, number: int) -> None:
        """Raises OutOfStepError unless the players are at this round."""
        if self.number != number:
            raise OutOfStepError(
                f"round {number} is played, but the players of actor {self._plan.index} are at round {self.number}"
            )

    def _requests(self, packets: Sequence[Packet]) -> tuple[list[_Request], list[_Request]]:
        """Returns the round's requests to the players of this process, and those to a server in it."""
        players = self._host.players
        requests = [(one.sender, one.listener) for one in self.held if one.message is None]
        for packet in packets:
            requests += packet.requests
        here = [(asker, asked) for asker, asked in requests if asked in players]
        to_players = [(asker, asked) for asker, asked in here if not players[asked].serves]
        to_server = [(asker, asked) for asker, asked in here if players[asked].serves]
        return to_players, to_server

    async def _answer(self, requests: Sequence[_Request]) -> list[Envelope]:
        return await self._thread.run(lambda: self._host.answers(requests)) if requests else []

    async def _hear(self, local: Iterable[Envelope], packets: Sequence[Packet]) -> None:
        """Delivers local and remote messages.

        Arguments:
            local: the envelopes that the players of this process have sent. If a message is for another process, it has
                already been sent there, so this method only adds it to the message counts.
            packets: the packets from other processes.
        """
        for envelope in local:
            if envelope.message is None:
                continue
            if envelope.listener in self._host.players:
                self._host.deliver([envelope])
            elif self._plan.homes[envelope.listener] != self._plan.index:
                self._host.count(envelope)
        for packet in await asyncio.gather(*map(_with_payloads, packets)):
            self._host.receive(packet)

    def _packets(self, envelopes: Iterable[Envelope], homes: Sequence[int]) -> list[Packet]:
        parts: dict[int, list[Envelope]] = {home: [] for home in homes}
        for envelope in envelopes:
            if (home := self._plan.homes[envelope.listener]) in parts:
                parts[home].append(envelope)
        return [pack(part, self._plan.put) for part in parts.values()]


async def _with_payloads(packet: Packet) -> Packet:
    """Returns a packet with its large payloads fetched."""
    return packet._replace(large=await asyncio.gather(*map(_fetch, packet.large)))


async def _fetch(content: Any) -> Any:
    """Returns a large payload, given either the payload or a reference to it."""
    return content if isinstance(content, Mapping) else await content
