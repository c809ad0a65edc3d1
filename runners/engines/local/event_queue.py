"""The clock and the pending events of the discrete-event simulation."""

import heapq
from collections.abc import Iterator
from typing import Any, final

CHANGE, MOVE, OBSERVE, REQUEST, DELIVER, TRANSMIT, BEGIN, SERVE = range(8)
"""The priorities of simultaneous events, in the order in which they are processed.

If several moves end at the same time, all of them are processed before their messages are delivered. Moves that begin
at that time come after the deliveries. `TRANSMIT` is the end of a transfer on a shared link. `SERVE` is a
request to a server on a perfect network, which is answered after the uploads have been delivered.
"""


@final
class EventQueue:
    """A queue of simulation events, ordered by time and priority. Times are in units of the mean compute time.

    Events with the same time and priority share one list, in the order of their creation. The seed alone therefore
    determines the order of all events, and a synchronous round needs only a few lists.

    Attributes:
        time: the present time.
        moments: a heap of (time, priority) pairs. A pair is in the heap if it has events.
    """

    def __init__(self) -> None:
        self.time = 0.0
        self.moments: list[tuple[float, int]] = []
        self._events: dict[tuple[float, int], list[Any]] = {}

    def at(self, time: float, priority: int) -> list[Any]:
        """Returns the list of the events with this time and priority. Append to the list to schedule an event."""
        moment = time, priority
        events = self._events.get(moment)
        if events is None:
            events = self._events[moment] = []
            heapq.heappush(self.moments, moment)
        return events

    def pop(self) -> tuple[int, list[Any]]:
        """Removes the earliest group of events from the queue, and advances the clock to their time.

        It returns the priority of the group and the list of its events.
        """
        moment = self.time, priority = heapq.heappop(self.moments)
        return priority, self._events.pop(moment)

    def __iter__(self) -> Iterator[tuple[float, int, Any]]:
        """Yields the time, the priority and the event for all pending events, in order."""
        for time, priority in sorted(self._events):
            for event in self._events[time, priority]:
                yield time, priority, event

    def reset(self, time: float) -> None:
        """Removes all events and sets the clock."""
        self.time = time
        self.moments = []
        self._events = {}
