"""Decides whether and when messages and requests arrive."""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np

from ...network.durations import Duration
from ...network.settings import Link, Network
from .event_queue import DELIVER, REQUEST, EventQueue
from .shared_links import SharedLinks
from .transfers import RestorePayload, Transfer
from .waiting import Waiting

type Edge = tuple[Hashable, Hashable]


@final
class Transport:
    """Applies the latencies, bandwidths and failures of a network, and schedules the arrivals.

    A message is transmitted over the sender's uplink, the network path and the receiver's downlink at the same time. It
    arrives one latency after the slowest of the three has finished transmitting it. Concurrent transfers share the
    bandwidth of an uplink or a downlink (see `SharedLinks`), but each transfer gets the full bandwidth of its path.
    Pull requests have no size and never queue.

    Arguments:
        queue: the event queue, in which arrivals are scheduled as `Transfer` objects.
        order: a mapping from each player to its index.
        wire: a function that returns the random generator of a sender.
        latency_of: a function that takes a `Duration`, and returns the function that draws latencies from it.
        counts: the message counter, whose entries `lost` and `replaced` this object increases.
        barrier: the synchronisation rule, which is notified when a transfer begins and when it ends. It is None if no
            player waits for rounds.

    Attributes:
        cut: the edges that are down.
    """

    def __init__(
        self,
        network: Network,
        queue: EventQueue,
        order: Mapping[Hashable, int],
        wire: Callable[[Hashable], np.random.Generator],
        latency_of: Callable[[Duration], Callable[..., float]],
        counts: Counter[str],
        barrier: Waiting | None,
    ) -> None:
        self._network = network
        self._queue = queue
        self._order = order
        self._wire = wire
        self._latency_of = latency_of
        self._counts = counts
        self._barrier = barrier
        self._unit = network.compute.average
        self._sized = network.has_bandwidth
        self._shared = None
        if network.uplink or network.downlink:
            rates = self._rates(network.uplink), self._rates(network.downlink)
            replaces = barrier is None or not barrier.needs_every_message
            self._shared = SharedLinks(queue, order, *rates, self._size, replaces=replaces)
        self._paths = defaultdict[Hashable, dict[Hashable, _Path]](dict)  # by sender and receiver
        self._common_delay = _common_delay(network) if self._barrier is None else None
        self.cut = set[Edge]()

    def _rates(self, given: float | Mapping[Hashable, float] | None) -> dict[Hashable, float]:
        rates = given if isinstance(given, Mapping) else dict.fromkeys(self._order if given else (), given or 0.0)
        return {player: rates[player] * self._unit for player in self._order if player in rates}

    def _new_path(self, edge: Edge) -> _Path:
        network = self._network
        link = network.links.get(edge, network.link)
        fixed, bandwidth = (0.0, math.inf) if network.routes is None else network.routes.between(*edge)
        latency = self._latency_of(link.latency)
        bandwidth = min(bandwidth, link.bandwidth or math.inf)
        path = _Path(link, latency, fixed, bandwidth, self._wire(edge[0]))
        self._paths[edge[0]][edge[1]] = path
        return path

    def send(self, transfers: Sequence[Transfer]) -> None:
        """Sends the messages, or the requests, of one sender."""
        if self._common_delay is not None and not self.cut:
            self._dispatch_together(transfers, self._queue.time + self._common_delay)
            return
        shared = self._shared
        if shared is None:
            self._dispatch(transfers, self._queue.time)
            return
        barrier = self._barrier
        for transfer in transfers:
            if transfer.message is None or not shared.limit(transfer.sender, transfer.receiver):
                self._dispatch([transfer], self._queue.time)
                continue
            replaced = shared.add(transfer)
            if barrier is not None:
                barrier.expect(transfer.receiver, transfer.round)
            if replaced is not None:
                self._counts["replaced"] += 1
                if barrier is not None:
                    barrier.settle(replaced.receiver, replaced.round)

    def transmit(self, links: Sequence[int]) -> None:
        """Handles the `TRANSMIT` events that are due now, and schedules the arrivals of the finished transfers."""
        for transfer, started in self._shared.transmitted(links) if self._shared is not None else ():
            self._dispatch([transfer], started)
            if self._barrier is not None:
                self._barrier.settle(transfer.receiver, transfer.round)

    def _dispatch(self, transfers: Sequence[Transfer], started: float) -> None:
        """Schedules the arrival of transfers, after any bandwidth-limited uplink and downlink have transmitted them.

        A lost transfer delivers nothing, and a duplicated transfer arrives twice. `started` is the time at which the
        transmission began.
        """
        now = self._queue.time
        unit = self._unit
        barrier = self._barrier
        has_cuts = self.cut or self._network.partitions
        for transfer in transfers:
            sender = transfer.sender
            receiver = transfer.receiver
            is_request = transfer.message is None
            path = self._paths[sender].get(receiver) or self._new_path((sender, receiver))
            link = path.link
            rng = path.rng
            left = max(self._size(transfer) / path.bandwidth - (now - started) * unit, 0.0) if self._sized else 0.0
            if (has_cuts and self._is_cut((sender, receiver))) or (link.loss and rng.random() < link.loss):
                self._counts["lost"] += 1
                if barrier is None:
                    continue
                transfer.message = None
                transfer.lost = True
            is_duplicated = link.duplication and not transfer.lost and rng.random() < link.duplication
            for _ in (1, 2) if is_duplicated else (1,):
                at = now + (path.latency(sender, receiver, now * unit, rng, path.turn) + path.fixed + left) / unit
                path.turn += 1
                if link.ordered and not transfer.lost:
                    if at < path.last_arrival:
                        at = path.last_arrival
                    path.last_arrival = at
                if barrier is not None:
                    barrier.expect(sender if is_request else receiver, transfer.round)
                self._queue.at(at, REQUEST if is_request else DELIVER).append(transfer)

    def _dispatch_together(self, transfers: Sequence[Transfer], at: float) -> None:
        """Has the effect of `_dispatch` on transfers of one sender, if all that are not lost arrive at one time."""
        if not transfers:
            return
        sender = transfers[0].sender
        link = self._network.link
        loss = link.loss
        paths = self._paths[sender]
        draws = self._wire(sender).random(len(transfers)).tolist() if loss else [0.0] * len(transfers)
        arriving = []
        for k, transfer in enumerate(transfers):
            if draws[k] < loss:
                self._counts["lost"] += 1
                continue
            path = paths.get(transfer.receiver) or self._new_path((sender, transfer.receiver))
            path.turn += 1
            if link.ordered:
                path.last_arrival = at
            arriving.append(transfer)
        if arriving:
            self._queue.at(at, REQUEST if arriving[0].message is None else DELIVER).extend(arriving)

    def arrivals(self, transfers: list[Transfer], *, requests: bool) -> list[Transfer]:
        """Marks the transfers that are due now as finished, and returns the transfers that were not lost."""
        if self._barrier is None:
            return transfers
        for transfer in transfers:
            self._barrier.settle(transfer.sender if requests else transfer.receiver, transfer.round)
        return [transfer for transfer in transfers if not transfer.lost]

    def _size(self, transfer: Transfer) -> float:
        message = transfer.message
        return (self._network.message_size or message.nbytes) if self._sized and message is not None else 0.0

    def _is_cut(self, edge: Edge) -> bool:
        now = self._queue.time * self._unit
        return edge in self.cut or any(one.separates(now, *edge) for one in self._network.partitions)

    def state(self) -> dict[str, Any]:
        """Returns the state of the transport for a checkpoint. Players are identified by index.

        The state does not include the transfers that are in the event queue.
        """
        order = self._order
        paths = sorted((order[a], order[b], path) for a, own in self._paths.items() for b, path in own.items())
        return {
            "cut": sorted([order[a], order[b]] for a, b in self.cut),
            "link_turn": [[a, b, path.turn] for a, b, path in paths if path.turn],
            "last_arrival": [[a, b, path.last_arrival] for a, b, path in paths if path.last_arrival],
            **({} if self._shared is None else {"shared": self._shared.state()}),
        }

    def load(self, state: Mapping[str, Any], payload: RestorePayload) -> None:
        """Restores the state of the transport from the result of `state()`."""
        names = list(self._order)
        self.cut = {(names[a], names[b]) for a, b in state["cut"]}
        self._paths.clear()
        arrivals = {(a, b): at for a, b, at in state["last_arrival"]}
        turns = {(a, b): turn for a, b, turn in state["link_turn"]}
        for a, b in turns | arrivals:
            path = self._new_path((names[a], names[b]))
            path.turn = turns.get((a, b), 0)
            path.last_arrival = arrivals.get((a, b), 0.0)
        latest = max(arrivals.values(), default=0.0)
        if self._common_delay is not None and latest > self._queue.time + self._common_delay:
            self._common_delay = None  # After a fork from a slower network, messages wait for earlier ones.
        if self._shared is not None:
            self._shared.load(state["shared"], names, payload)


def _common_delay(network: Network) -> float | None:
    """Returns the time that every transfer takes, in mean compute times, or None if the network has no such time."""
    link = network.link
    obstacles = network.links, network.routes, network.partitions, network.has_bandwidth, link.duplication
    if any(obstacles) or link.latency.kind != "constant":
        return None
    return link.latency.mean / network.compute.average


@dataclass(eq=False, slots=True)
class _Path:
    """The network path that an edge uses.

    Arguments:
        latency: a function that draws the latency of the link.
        fixed: the additional latency between the two sites.
        rng: the random generator of the sender.
        turn: the number of latencies drawn, which is the position in a trace.
        last_arrival: the latest arrival that was scheduled, if the link keeps messages in order.
    """

    link: Link
    latency: Callable[..., float]
    fixed: float
    bandwidth: float
    rng: np.random.Generator
    turn: int = 0
    last_arrival: float = 0.0
