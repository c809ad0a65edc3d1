"""The steps that an actor has yet to compute, and the messages for which they wait."""

import heapq
import itertools
from collections import defaultdict, deque
from collections.abc import Hashable, Iterator
from dataclasses import dataclass
from typing import NamedTuple, final

from ...messages import Message
from .steps import Key, Order, ReceiveStep, Step


@dataclass(eq=False, slots=True)
class _Slot:
    """The place of one message, which may arrive before or after the steps that deliver it."""

    message: Message | None = None
    waiting: QueuedStep | None = None
    discarded: bool = False


class QueuedStep(NamedTuple):
    """A step with its position among all steps of the actor, and the number of its order."""

    position: int  # It is unique, so a heap compares no other field.
    order: int
    step: Step
    slot: _Slot | None

    @property
    def message(self) -> Message | None:
        """The message that the step delivers, if any."""
        return None if self.slot is None else self.slot.message


@final
class StepQueue:
    """Returns the earliest step that can be computed. The queue is true if there is such a step.

    The steps of one player keep their order. While a player waits for a message, or until its last step is
    `done`, the other players go ahead.
    """

    def __init__(self) -> None:
        self._positions = itertools.count()
        self._of_player = defaultdict[Hashable, deque[QueuedStep]](deque)
        self._ready: list[QueuedStep] = []  # A heap with at most one step per player.
        self._slots = defaultdict[Key, _Slot](_Slot)

    def __bool__(self) -> bool:
        return bool(self._ready)

    def add(self, order: Order) -> None:
        """Adds the steps of the next order."""
        for step in order.steps:
            slot = self._slots[step.key] if isinstance(step, ReceiveStep) else None
            entries = self._of_player[step.player]
            entries.append(QueuedStep(next(self._positions), order.number, step, slot))
            if len(entries) == 1:
                self._offer(entries[0])
        for key in order.discarded:
            self._slots[key].discarded = True
            self._release(key)

    def put(self, key: Key, message: Message) -> None:
        """Keeps a message for the steps that deliver it."""
        slot = self._slots[key]
        slot.message = message
        if slot.waiting is not None:
            heapq.heappush(self._ready, slot.waiting)
            slot.waiting = None
        self._release(key)

    def pop(self) -> QueuedStep:
        """Returns the next step, which stays queued until it is `done`."""
        return heapq.heappop(self._ready)

    def done(self, step: Step) -> None:
        """Removes a step that `pop` has returned, so that the next step of its player can follow."""
        entries = self._of_player[step.player]
        entries.popleft()
        if entries:
            self._offer(entries[0])

    def in_transit(self) -> Iterator[tuple[Key, Message]]:
        """Yields the messages that later orders may deliver."""
        for key, slot in self._slots.items():
            if slot.message is not None:
                yield key, slot.message

    def _offer(self, entry: QueuedStep) -> None:
        if entry.slot is not None and entry.slot.message is None:
            entry.slot.waiting = entry
        else:
            heapq.heappush(self._ready, entry)

    def _release(self, key: Key) -> None:
        """Forgets a slot that nothing will look up again. Queued steps still refer to it."""
        slot = self._slots[key]
        if slot.discarded and slot.message is not None:
            del self._slots[key]
