"""The direct exchange of parcels between the actors of a synchronous run."""

import asyncio
import pickle
from collections import defaultdict
from collections.abc import Sequence
from typing import Any, TypeAlias, final

from ray import cloudpickle
from ray.exceptions import RayError, RayTaskError

from .plan import HostPlan
from .routing import Hop, hops_of
from .synchronous import Parcel

Bundle: TypeAlias = dict[tuple[int, int], tuple[bytes, Sequence[Any]]]
"""The parcels of one call, by origin and destination.

Their packets are pickled, so that a relay need not rebuild the arrays. Large payloads are only referenced.
"""

_RETRY_S = 0.2
"""The delay in seconds before a bundle is sent again to an unreachable actor."""


@final
class ParcelExchange:
    """Exchanges parcels with a fixed set of other actors, the peers, in numbered steps.

    Each step is one `Hop`: the actor sends one bundle to each target, even an empty one, and waits for one from each
    source. Another actor is therefore at most one `swap` ahead, which bounds the bundles that are stored here.

    A bundle is sent again until it is acknowledged, and duplicates are ignored. An unreachable actor is no error here,
    because the driver decides whether a process has died.

    Arguments:
        epoch: the number that distinguishes this exchange from earlier ones, whose parcels may still be in transit.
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
        self._handles: dict[int, Any] = {}
        self._inbox: defaultdict[int, dict[int, Bundle]] = defaultdict(dict)  # by step and sender
        self._complete = asyncio.Event()
        self._sending: list[asyncio.Task[None]] = []

    async def swap(self, parcels: Sequence[Parcel]) -> list[Parcel]:
        """Sends one parcel to each peer, and returns one from each. Both are in the order of `peers`."""
        self.check_sends()
        here = self._plan.index
        carried: Bundle = {
            (here, peer): (cloudpickle.dumps(packet), large)  # type: ignore[no-untyped-call]
            for peer, (packet, large) in zip(self.peers, parcels, strict=True)
        }
        for hop in self._hops:
            carried = self._forward(carried, hop)
            for bundle in await self._finish_step():
                carried.update(bundle)
        arrived = (carried[peer, here] for peer in self.peers)
        return [(pickle.loads(packet), large) for packet, large in arrived]

    def receive(self, epoch: int, step: int, sender: int, bundle: Bundle) -> None:
        """Stores the bundle of another actor, unless it is outdated."""
        if epoch != self.epoch or step < self.step:
            return
        self._inbox[step][sender] = bundle
        if not self.missing:
            self._complete.set()

    @property
    def missing(self) -> list[int]:
        """The actors whose bundles for the current step have not arrived."""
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

    def _forward(self, carried: Bundle, hop: Hop) -> Bundle:
        """Starts to send the parcels that travel in this hop, and returns the others."""
        here = self._plan.index
        bundles: dict[int, Bundle] = {target: {} for target in (here, *hop.via.values())}
        for (origin, destination), parcel in carried.items():
            bundles[hop.via.get(destination, here)][origin, destination] = parcel
        staying = bundles.pop(here)
        for target, bundle in bundles.items():
            self._sending.append(asyncio.create_task(self._send(target, self.step, bundle)))
        return staying

    async def _finish_step(self) -> list[Bundle]:
        """Waits for the bundles of the current step, and returns them."""
        await asyncio.sleep(0)  # This actor's bundles leave before the next move competes for the interpreter.
        if self.missing:
            self._complete.clear()
            await self._complete.wait()
        received = self._inbox.pop(self.step, {})
        self.step += 1
        return list(received.values())

    async def _send(self, target: int, step: int, bundle: Bundle) -> None:
        while not await self._try_to_send(target, step, bundle):
            self._handles.pop(target, None)  # A dead actor may be replaced by a new one with the same index.
            await asyncio.sleep(_RETRY_S)

    async def _try_to_send(self, target: int, step: int, bundle: Bundle) -> bool:
        try:
            if target not in self._handles:
                self._handles[target] = await asyncio.to_thread(self._plan.find, target)
            await self._handles[target].receive_bundle.remote(self.epoch, step, self._plan.index, bundle)
        except RayTaskError as error:
            if isinstance(error.cause, RayError):  # The target could not fetch the bundle from the object store.
                return False
            raise
        except (RayError, LookupError):
            return False
        return True
