"""The direct exchange of packets between the actors of a synchronous run."""

import asyncio
import pickle
from collections import defaultdict
from collections.abc import Sequence
from typing import Any, final

from ray import cloudpickle
from ray.exceptions import RayError, RayTaskError

from .plan import HostPlan
from .routing import Hop, hops_of
from .send_loop import SendLoop
from .transport import Packet

type RoutedPackets = dict[tuple[int, int], tuple[bytes, Sequence[Any]]]
"""The packets of one call, by their origin and their final destination.

Each is pickled, so that a relay need not rebuild its arrays. The references to its large payloads stand beside it.
"""


@final
class PacketExchange:
    """Exchanges packets with a fixed set of other actors, the peers, in numbered steps.

    Each step is one `Hop`: the actor calls each target once, even without a packet for it, and waits for a call from
    each source. Another actor is therefore at most one `swap` ahead, which bounds the packets that are stored here.

    A call is repeated until it is acknowledged, and duplicates are ignored.

    Arguments:
        epoch: the number that distinguishes this exchange from earlier ones, whose packets may still be in transit.
        peers: the indices of the peers. Each of them must list this actor too.
        relays: the result of `choose_relays`, which is the same for all actors.

    The attribute `step` counts the completed steps.
    """

    def __init__(self, plan: HostPlan, epoch: int, peers: Sequence[int], relays: Sequence[int]) -> None:
        self.epoch = epoch
        self.peers = peers
        self.step = 0
        self._plan = plan
        self._hops = hops_of(plan.index, peers, relays)
        self._send_loop = SendLoop(plan.find)
        self._inbox: defaultdict[int, dict[int, RoutedPackets]] = defaultdict(dict)  # by step and sender
        self._complete = asyncio.Event()
        self._sending: list[asyncio.Task[None]] = []

    async def swap(self, packets: Sequence[Packet]) -> list[Packet]:
        """Sends one packet to each peer, and returns one from each. Both are in the order of `peers`."""
        self.check_sends()
        here = self._plan.index
        carried: RoutedPackets = {
            (here, peer): (cloudpickle.dumps(packet[:2]), packet.large)  # type: ignore[no-untyped-call]
            for peer, packet in zip(self.peers, packets, strict=True)
        }
        for hop in self._hops:
            carried = self._forward(carried, hop)
            for routed in await self._finish_step():
                carried.update(routed)
        arrived = (carried[peer, here] for peer in self.peers)
        return [Packet(*pickle.loads(pickled))._replace(large=large) for pickled, large in arrived]

    def receive(self, epoch: int, step: int, sender: int, routed: RoutedPackets) -> None:
        """Stores the packets of another actor, unless they are outdated."""
        if epoch != self.epoch or step < self.step:
            return
        self._inbox[step][sender] = routed
        if not self.missing:
            self._complete.set()

    @property
    def missing(self) -> list[int]:
        """The actors whose packets for the current step have not arrived."""
        hop = self._hops[self.step % len(self._hops)]
        return [source for source in hop.sources if source not in self._inbox[self.step]]

    def check_sends(self) -> None:
        """Forgets the finished sends, and raises the exception of any that failed."""
        for task in self._sending:
            if task.done():
                task.result()
        self._sending = [task for task in self._sending if not task.done()]

    def close(self) -> None:
        """Stops sending."""
        while self._sending:
            self._sending.pop().cancel()

    def _forward(self, carried: RoutedPackets, hop: Hop) -> RoutedPackets:
        """Starts to send the packets that travel in this hop, and returns the others."""
        here = self._plan.index
        by_target: dict[int, RoutedPackets] = {target: {} for target in (here, *hop.via.values())}
        for (origin, destination), packet in carried.items():
            by_target[hop.via.get(destination, here)][origin, destination] = packet
        staying = by_target.pop(here)
        for target, routed in by_target.items():
            self._sending.append(asyncio.create_task(self._send(target, self.step, routed)))
        return staying

    async def _finish_step(self) -> list[RoutedPackets]:
        """Waits for the packets of the current step, and returns them."""
        await asyncio.sleep(0)  # This actor's packets leave before the next move competes for the interpreter.
        if self.missing:
            self._complete.clear()
            await self._complete.wait()
        received = self._inbox.pop(self.step, {})
        self.step += 1
        return list(received.values())

    async def _send(self, target: int, step: int, routed: RoutedPackets) -> None:
        async def call(actor: Any) -> None:
            try:
                await actor.receive_packets.remote(self.epoch, step, self._plan.index, routed)
            except RayTaskError as error:
                if isinstance(error.cause, RayError):  # The target could not fetch its argument, so it is sent again.
                    raise error.cause from None
                raise

        await self._send_loop.send(target, call, retry=True)
