"""Asks the actors what they are doing, to detect stalls and to show the progress of long calls.

The limit `play.patience` applies to one fit, generation, evaluation or checkpoint, and to each gradient step of a
personal network. Waiting for a turn does not count, and up to ten models that train as one batch add up their limits.
Except in simulated time, a first fit may also use the time limit of the start.
"""

import time
from collections.abc import Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, final

import ray
from ray.exceptions import RayError

from .....agents.actors.plan import Pulse
from .....agents.player_loops import LoopProgress, merged, set_loop_progress
from ..errors import CHECK_CLUSTER, StallError, named

PULSE_GROUP = "pulse"
"""The Ray concurrency group of `PlayerActor.pulse`. Its thread also answers if a move blocks the actor's event loop."""

_INTERVAL_S, _INTERVAL_PER_ACTOR_S = 1.0, 0.02
"""The least interval between two polls in seconds, and the interval per actor if that gives more."""

_MOST_LIMITS = 10
"""The largest multiple of the time limit that a batch gets, so that a large batch cannot hang for days."""


@final
class Watchdog:
    """Polls the `Pulse` of actors without waiting for them.

    Each actor times its own calls, so the time for which a player waits for its turn does not count.

    Arguments:
        handles: the actors by their numbers. The mapping may change between polls.
        patience: the seconds after which an actor counts as silent.
        move_limit: the time limit for one call of a player, by default `patience`. A batched call gets it once for each
            of its players, up to `_MOST_LIMITS`.
        shows_loops: whether to pass the actors' progress to `set_loop_progress`.

    Attributes:
        due: the time of `time.monotonic` from which `poll` has something to do.
        silent: the actors that, at the last poll, had not answered or had called no player for `patience` seconds.
    """

    def __init__(
        self, handles: Mapping[int, Any], patience: float, move_limit: float | None = None, *, shows_loops: bool = False
    ) -> None:
        self._handles = handles
        self._patience = patience
        self._move_limit = move_limit or patience
        self._shows_loops = shows_loops
        self._asked: dict[int, Any] = {}
        self._missed_since: dict[int, float] = {}
        self._progress: LoopProgress | None = None
        self.due = time.monotonic() + self._interval
        self.silent: set[int] = set()

    def poll(self) -> None:
        """Reads the answers that have arrived, and asks again. It does nothing before it is due.

        Raises:
            StallError: a call of a player has exceeded the time limit.
        """
        now = time.monotonic()
        if now < self.due:
            return
        self.due = now + self._interval
        pulses = self._arrived()
        for index in self._handles.keys() - self._asked.keys():
            self._asked[index] = self._handles[index].pulse.options(concurrency_group=PULSE_GROUP).remote()

        missed = self._handles.keys() - pulses.keys()
        self._missed_since = {index: self._missed_since.get(index, now) for index in missed}
        self.silent = {index for index, since in self._missed_since.items() if now - since > self._patience}
        for index, pulse in pulses.items():
            if pulse.busy and pulse.seconds > self._move_limit * min(len(pulse.busy), _MOST_LIMITS):
                raise stall_error(pulse.busy, self._move_limit)
            if not pulse.busy and pulse.seconds > self._patience:
                self.silent.add(index)
        if self._shows_loops:
            self._show(pulses.values(), asked_at=now - self._interval)

    def close(self) -> None:
        """Reports that all actors have answered the driver's call, so that their loops have ended."""
        if self._progress is not None:
            ended = self._progress.ended()
            set_loop_progress(lambda: ended)

    @property
    def _interval(self) -> float:
        return max(_INTERVAL_S, _INTERVAL_PER_ACTOR_S * len(self._handles))

    def _arrived(self) -> dict[int, Pulse]:
        calls = {call: index for index, call in self._asked.items()}
        pulses = {}
        ready, _ = ray.wait(list(calls), num_returns=len(calls), timeout=0)
        for call in ready:
            del self._asked[calls[call]]
            with suppress(RayError):  # The driver's own calls fail too, and their failure is handled.
                pulses[calls[call]] = ray.get(call)
        return pulses

    def _show(self, pulses: Iterable[Pulse], asked_at: float) -> None:
        parts = [pulse.loop for pulse in pulses if pulse.loop is not None]
        if len(parts) == len(self._handles):
            progress = merged(parts)
            self._progress = progress
            set_loop_progress(lambda: progress.aged(time.monotonic() - asked_at, self._interval))


def stall_error(players: Sequence[Hashable], patience: float) -> StallError:
    """Returns the error that names stalled players."""
    return StallError(
        f"{named(players)} did not move or answer for {patience:g} s; check its model, or raise play.patience if its "
        f"moves take longer; {CHECK_CLUSTER}"
    )
