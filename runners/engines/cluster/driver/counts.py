"""The progress of a run on Ray, accumulated from the reports of its actors."""

import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from copy import deepcopy
from functools import partial
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....agents.actors.plan import Report
from .....agents.metrics.view_table import MISSING, ViewTable


@final
class Counts:
    """The progress of a run: each player's moves, the total messages and bytes, and the time. No count decreases.

    An actor that was rolled back to its checkpoint reports lower counts than before. A repeated move counts once. In
    asynchronous play it sends different messages, which are added to the totals. In synchronous play the repeated
    rounds are identical, so the supervisor instead restores the counts from the time of the checkpoint.

    Arguments:
        players: the number N of players that take part at any time. A server has the position N, and only the messages
            that it sends are counted.
        before: the totals of the run that is resumed (see `Persistence.resume`), or an empty mapping for a new run.
        left: the positions of the players that left before the run was resumed. The totals of `before` already include
            their messages.

    Attributes:
        moves: the number of moves of each player, `[N]`.
        received, rejected: the counts of incoming messages, as in `ViewTable`.
        time: the progress in moves per player.
        unreported: a mask of the players in `left` that have not reported since, `[N + 1]`.
    """

    def __init__(self, players: int, before: Mapping[str, Any], left: Sequence[int] = ()) -> None:
        self.moves = np.array(before.get("moves", np.zeros(players)), np.int64).reshape(players)
        self.received = defaultdict[str, NDArray[np.int64]](partial(np.full, players, MISSING))
        self.rejected = self.received.copy()
        self.time: float = before.get("time", 0.0)
        self.unreported = np.isin(np.arange(players + 1), left)
        self._marked = (self.time, self.moves.copy())
        self._seconds = before.get("seconds") or 0.0
        self._began = time.perf_counter()
        self._least = {name: before.get(name, 0) for name in ("messages", "bytes", "undelivered")}
        self._sums = dict.fromkeys(self._least, 0)
        self._reported = defaultdict[str, NDArray[np.int64]](partial(np.full, players + 1, 0))
        self._undelivered: dict[int, int] = {}  # as last reported, by actor
        self._recorded = self.received.copy()
        for k, heard in enumerate(before.get("heard", ())):
            for name, count in heard.items():
                self._recorded[name][k] = count or 0

    def copy(self) -> Counts:
        """Returns an independent copy of the counts."""
        return deepcopy(self)

    def begin(self) -> None:
        """Starts the wall clock, so that the start-up time of the actors is not counted as play."""
        self._began = time.perf_counter()

    def take(self, index: int, report: Report) -> None:
        """Updates the counts of moves, messages and bytes from a progress report of the actor with this index."""
        table = ViewTable.of(report.players)
        at = report.positions
        # Count by player, because the sum of an actor drops when a player leaves, and jumps when it returns.
        for name, counts in (("messages", table.sent), ("bytes", table.bytes)):
            self._sums[name] += int(self._increase(name, at, counts)[~self.unreported[at]].sum())
        self.unreported[at] = False
        undelivered = report.superseded + report.unreachable
        self._sums["undelivered"] += max(0, undelivered - self._undelivered.get(index, 0))
        self._undelivered[index] = undelivered

        plays = at < len(self.moves)
        self.moves[at[plays]] = np.maximum(self.moves[at[plays]], table.moves[plays])
        for totals, reported in ((self.received, table.received), (self.rejected, table.rejected)):
            for name, counts in reported.items():
                has = plays & (counts != MISSING)
                own = at[has]
                totals[name][own] = np.maximum(totals[name][own], 0) + self._increase(name, own, counts[has])
        self._raise_to_record(at[plays])

    def _raise_to_record(self, at: NDArray[np.int64]) -> None:
        """Increases the message counts of players after a resume, so that none is below its value in the last record.

        Records do not store why messages were rejected, so the added rejections get the reason `any`.
        """
        for name, recorded in self._recorded.items():
            if name != "rejected":
                self.received[name][at] = np.maximum(self.received[name][at], recorded[at])
                continue
            lacking = recorded[at] - sum(np.maximum(counts[at], 0) for counts in self.rejected.values())
            if (lacking > 0).any():
                self.rejected["any"][at[lacking > 0]] = lacking[lacking > 0]

    def _increase(self, name: str, at: NDArray[np.int64], counts: NDArray[np.int64]) -> NDArray[np.int64]:
        """Returns the increase of a count since the players at these positions last reported it."""
        before = self._reported[name][at]
        self._reported[name][at] = counts
        return (counts - before).clip(min=0)

    def mark(self) -> None:
        """Saves the current time and move counts, from which `tick` measures further progress.

        It is called when the graph changes, because the time is an average over the players that are present.
        """
        self._marked = (self.time, self.moves.copy())

    def tick(self, present: NDArray[np.bool_]) -> None:
        """Updates the time of the run from the moves of the players in the mask `present`.

        The new time is the time of the last call of `mark`, plus the mean number of moves that these players have made
        since that call. The time never decreases.
        """
        if present.any():
            began, moves = self._marked
            self.time = max(self.time, began + float((self.moves - moves)[present].mean()))

    def catch_up(self) -> None:
        """Raises the totals to those of the resumed run. Its actors may have rolled back, and its players left."""
        for name, least in self._least.items():
            self._sums[name] = max(self._sums[name], least)

    @property
    def totals(self) -> dict[str, Any]:
        """The progress of the run, in the format of `Persistence.resume`.

        The keys are `time`, `seconds`, `messages`, `bytes`, `undelivered` and `moves`. The value of `moves` is a list
        with each player's number of moves.
        """
        self.catch_up()
        seconds = self._seconds + time.perf_counter() - self._began
        return {"time": self.time, "seconds": seconds, "moves": self.moves.tolist(), **self._sums}
