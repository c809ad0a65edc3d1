"""The uplinks and downlinks of players. All transfers of a player share these links."""

import heapq
import math
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, final

from .event_queue import TRANSMIT, EventQueue
from .transfers import RestorePayload, Transfer

_TIE = 1 + 1e-12


@final
@dataclass(eq=False, slots=True)
class _SharedLink:
    """A link that divides its rate equally among its transfers (processor sharing).

    All active transfers advance equally fast, so one counter, `served`, tracks the bytes transmitted per transfer. A
    transfer ends when `served` has grown by the transfer's size since its start. Starting or ending one of n transfers
    therefore costs O(log n).

    Arguments:
        rate: the bandwidth of the link, in bytes per mean compute time.
        updated: the time at which `served` was last updated.
        ends: the time at which the next transfer ends, unless another transfer starts first.
        event: the time of the link's next event. This time is never after `ends`.
        active: a heap with one entry for each active transfer. An entry holds the value of `served` at which the
            transfer ends, the index of the sender, and the index of the receiver.
    """

    rate: float
    served: float = 0.0
    updated: float = 0.0
    ends: float = math.inf
    event: float = math.inf
    active: list[tuple[float, int, int]] = field(default_factory=list)

    def start(self, edge: tuple[int, int], size: float, now: float) -> None:
        self.served = self.served + (now - self.updated) * self.rate / len(self.active) if self.active else 0.0
        heapq.heappush(self.active, (self.served + size, *edge))
        self._update(now)

    def finish(self, now: float) -> list[tuple[int, int]]:
        """Removes the transfers that end now, and returns their edges."""
        if now < self.ends:
            return []
        self.served = self.active[0][0]
        ended = []
        while self.active and self.active[0][0] <= self.served * _TIE:
            ended.append(heapq.heappop(self.active)[1:])
        self._update(now)
        return ended

    def _update(self, now: float) -> None:
        active = self.active
        self.updated = now
        self.ends = now + max(active[0][0] - self.served, 0.0) * len(active) / self.rate if active else math.inf


@final
@dataclass(eq=False, slots=True)
class _Connection:
    """The queue of messages on one edge.

    Only the first message is being transmitted. Its transmission began at time `started`, and `links` is the number of
    shared links that have not finished serving it.
    """

    transfers: list[Transfer]
    started: float = 0.0
    links: int = 0


@final
class SharedLinks:
    """Transmits messages over the uplink of their sender and the downlink of their receiver.

    An edge transmits one message at a time, like a TCP connection, and its other messages queue. A link divides its
    rate equally among the edges that are transmitting on it. A message has been transmitted when both links have
    served it.

    Arguments:
        queue: the event queue. Whenever a transfer may end on a link, a `TRANSMIT` event is scheduled for that time.
            The event holds the number of the link.
        order: a mapping from each player to its index.
        uplink: the upload bandwidth of each player that has a limit, in bytes per mean compute time.
        downlink: the download bandwidth of each player that has a limit, in the same unit.
        size_of: a function that returns the size of a transfer in bytes.
        replaces: whether a newer message replaces a queued message whose transmission has not started. An edge then
            holds at most two messages.
    """

    def __init__(
        self,
        queue: EventQueue,
        order: Mapping[Hashable, int],
        uplink: Mapping[Hashable, float],
        downlink: Mapping[Hashable, float],
        size_of: Callable[[Transfer], float],
        *,
        replaces: bool,
    ) -> None:
        self._queue = queue
        self._order = order
        self._size_of = size_of
        self._replaces = replaces
        # The uplink of the player at position k has the number 2k, and its downlink 2k + 1.
        self._links = {
            2 * k + side: _SharedLink(rates[player])
            for player, k in order.items()
            for side, rates in enumerate((uplink, downlink))
            if player in rates
        }
        self._connections: dict[tuple[int, int], _Connection] = {}

    def limit(self, sender: Hashable, receiver: Hashable) -> bool:
        """Returns whether the sender's uplink or the receiver's downlink has a bandwidth limit."""
        return 2 * self._order[sender] in self._links or 2 * self._order[receiver] + 1 in self._links

    def add(self, transfer: Transfer) -> Transfer | None:
        """Starts or queues a transfer. If it replaces an older queued transfer, the older transfer is returned."""
        edge = self._order[transfer.sender], self._order[transfer.receiver]
        connection = self._connections.get(edge)
        if connection is None:
            connection = self._connections[edge] = _Connection([transfer])
            self._start(edge, connection)
            return None
        replaced = connection.transfers.pop() if self._replaces and len(connection.transfers) > 1 else None
        connection.transfers.append(transfer)
        return replaced

    def transmitted(self, numbers: Iterable[int]) -> Iterator[tuple[Transfer, float]]:
        """Handles the `TRANSMIT` events that are due now on the links with these numbers.

        For each transfer that has finished, it yields the transfer and the time at which its transmission began.
        """
        now = self._queue.time
        for number in numbers:
            link = self._links[number]
            if link.event != now:  # An earlier event has taken the place of this one.
                continue
            link.event = math.inf
            for edge in link.finish(now):
                connection = self._connections[edge]
                connection.links -= 1
                if not connection.links:
                    yield connection.transfers.pop(0), connection.started
                    if connection.transfers:
                        self._start(edge, connection)
                    else:
                        del self._connections[edge]
            self._schedule(number, link)

    def _start(self, edge: tuple[int, int], connection: _Connection) -> None:
        size = self._size_of(connection.transfers[0])
        connection.started = self._queue.time
        for number in (2 * edge[0], 2 * edge[1] + 1):
            if (link := self._links.get(number)) is not None:
                connection.links += 1
                link.start(edge, size, connection.started)
                self._schedule(number, link)

    def _schedule(self, number: int, link: _SharedLink) -> None:
        if link.ends < link.event:
            link.event = link.ends
            self._queue.at(link.ends, TRANSMIT).append(number)

    def state(self) -> dict[str, Any]:
        """Returns the state of the links and their queues for a checkpoint. Players are identified by index."""
        return {
            "links": [
                [number, link.served, link.updated, link.ends, link.event, sorted(map(list, link.active))]
                for number, link in self._links.items()
                if link.active
            ],
            "connections": [
                [one.started, one.links, [list(transfer.state(self._order)) for transfer in one.transfers]]
                for _, one in sorted(self._connections.items())
            ],
        }

    def load(self, state: Mapping[str, Any], names: Sequence[Hashable], payload: RestorePayload) -> None:
        """Restores the shared links and their queued transfers from the result of `state()`."""
        self._links = {number: _SharedLink(link.rate) for number, link in self._links.items()}
        for number, served, updated, ends, event, active in state["links"]:
            heap = [(final_value, sender, receiver) for final_value, sender, receiver in active]
            self._links[number] = _SharedLink(self._links[number].rate, served, updated, ends, event, heap)
        self._connections = {}
        for started, links, saved in state["connections"]:
            transfers = [Transfer.from_state(names, content, fields, payload) for content, fields in saved]
            edge = self._order[transfers[0].sender], self._order[transfers[0].receiver]
            self._connections[edge] = _Connection(transfers, started, links)
