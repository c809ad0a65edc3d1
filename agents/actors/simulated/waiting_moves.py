"""Chooses which of the moves that an actor could compute now are computed next, and which of them together."""

import heapq
from collections import defaultdict
from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from time import perf_counter
from typing import final

from .step_queue import QueuedStep

_FEWEST = 16
"""The smallest number of moves in a batch.

Fewer networks are not worth stacking, so a batch of them would only delay its messages. An actor with this many moves
at hand has a backlog, and the delay then leaves no other actor idle for long.
"""

_BATCH_S = 0.5
"""The seconds that a batch of more than `_FEWEST` moves may be expected to take."""


@final
class WaitingMoves:
    """Moves and answers of different players whose messages have all arrived, so that none depends on another.

    The earliest step is always computed next, because other actors are most likely to wait for it. The object is true
    if it holds a step.
    """

    def __init__(self) -> None:
        self._by_kind = defaultdict[Hashable, list[QueuedStep]](list)  # Heaps, none of which is empty.
        self._seconds_per_step: dict[Hashable, float] = {}  # by kind, in its last batch

    def __bool__(self) -> bool:
        return bool(self._by_kind)

    def add(self, queued: QueuedStep, kind: Hashable) -> None:
        """Adds a step, with the `Batchable.kind` of its model, or None if it must be computed alone."""
        heapq.heappush(self._by_kind[kind], queued)

    @contextmanager
    def next_batch(self) -> Iterator[list[QueuedStep]]:
        """Removes the steps to compute in the block, whose duration sets the size of the next batch of their kind."""
        kind = min(self._by_kind, key=lambda kind: self._by_kind[kind][0].position)
        waiting = self._by_kind[kind]
        batch = [heapq.heappop(waiting) for _ in range(self._batch_size(kind))]
        if not waiting:
            del self._by_kind[kind]
        began = perf_counter()
        yield batch
        if len(batch) > 1:
            self._seconds_per_step[kind] = (perf_counter() - began) / len(batch)

    def _batch_size(self, kind: Hashable) -> int:
        count = len(self._by_kind[kind])
        if kind is None or count < _FEWEST:
            return 1
        if kind not in self._seconds_per_step:
            return _FEWEST
        if count * self._seconds_per_step[kind] <= _BATCH_S:
            return count
        return max(_FEWEST, int(_BATCH_S / self._seconds_per_step[kind]))
