"""The direct exchange of parcels between the actors of a synchronous run."""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from typing import Any, final

from ray.exceptions import RayError, RayTaskError

from .plan import HostPlan
from .synchronous import Parcel

_RETRY_S = 0.2
"""The delay in seconds before a parcel is sent again to an unreachable actor."""


@final
class ParcelExchange:
    """Exchanges parcels with a fixed set of other actors, the peers, in numbered steps.

    In each step, an actor sends one parcel to every peer, even an empty one, and waits for one from every peer. A peer
    is therefore at most one step ahead, and at most two of its parcels are stored here.

    A parcel is sent again until it is acknowledged, and duplicates are ignored. An unreachable peer is no error here,
    because the driver decides whether a process has died.

    Arguments:
        epoch: the number that distinguishes this exchange from earlier ones, whose parcels may still be in transit.
        peers: the indices of the peers. Each of them must list this actor too.

    The attribute `step` counts the completed steps.
    """

    def __init__(self, plan: HostPlan, epoch: int, peers: Sequence[int]) -> None:
        self.epoch = epoch
        self.peers = peers
        self.step = 0
        self._plan = plan
        self._handles: dict[int, Any] = {}
        self._inbox: defaultdict[int, dict[int, Parcel]] = defaultdict(dict)  # by step and sender
        self._complete = asyncio.Event()
        self._sending: list[asyncio.Task[None]] = []

    async def swap(self, parcels: Sequence[Parcel]) -> list[Parcel]:
        """Sends one parcel to each peer, and returns one from each. Both are in the order of `peers`."""
        self.check_sends()
        for peer, parcel in zip(self.peers, parcels, strict=True):
            self._sending.append(asyncio.create_task(self._send(peer, self.step, parcel)))
        await asyncio.sleep(0)  # The parcels leave before the next move competes for the interpreter.
        if self.missing:
            self._complete.clear()
            await self._complete.wait()
        received = self._inbox.pop(self.step, {})
        self.step += 1
        return [received[peer] for peer in self.peers]

    def receive(self, epoch: int, step: int, sender: int, parcel: Parcel) -> None:
        """Stores the parcel of a peer, unless it is outdated."""
        if epoch != self.epoch or step < self.step:
            return
        self._inbox[step][sender] = parcel
        if len(self._inbox[self.step]) == len(self.peers):
            self._complete.set()

    @property
    def missing(self) -> list[int]:
        """The peers whose parcels for the current step have not arrived."""
        return [peer for peer in self.peers if peer not in self._inbox[self.step]]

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

    async def _send(self, peer: int, step: int, parcel: Parcel) -> None:
        while not await self._try_to_send(peer, step, parcel):
            self._handles.pop(peer, None)  # A dead actor may be replaced by a new one with the same index.
            await asyncio.sleep(_RETRY_S)

    async def _try_to_send(self, peer: int, step: int, parcel: Parcel) -> bool:
        try:
            if peer not in self._handles:
                self._handles[peer] = await asyncio.to_thread(self._plan.find, peer)
            await self._handles[peer].receive_parcel.remote(self.epoch, step, self._plan.index, parcel)
        except RayTaskError as error:
            if isinstance(error.cause, RayError):  # The peer could not fetch the parcel from the object store.
                return False
            raise
        except (RayError, LookupError):
            return False
        return True
