"""The time that messages need on the edges of a graph, estimated from the mean properties of a network."""

from dataclasses import dataclass
from functools import cached_property
from typing import Literal, NamedTuple, final

import numpy as np

from ....topology._support.values.arrays import Integers
from ...families.base import Array
from .links import Degrees

MOST_TICKS = 60
"""The number of ticks for which a graph is followed at most. A longer hop never ends."""

_TICKS_PER_HOP = 3
"""The ticks are lengthened as long as the median hop keeps at least this many."""

_TIMED_ROUNDS = 4
"""The number of rounds from which the mean duration of a round with neighbour barriers is computed."""

_ROUNDING = 1e-9


class Pace(NamedTuple):
    """The timing of a graph in whole ticks. A tick is a round if players wait, and else one or more compute times.

    Arguments:
        hops: the ticks after which a sender's state has reached that of the receiver, for each edge, `[E]`.
        tick: the duration of a tick.
        start: the time before the first tick.
        moves: the moves of a player in one tick.
    """

    hops: Integers
    tick: float
    start: float = 0.0
    moves: int = 1

    @property
    def usual_hop(self) -> int:
        """The median of `hops`, which is 1 without edges."""
        return int(np.median(self.hops)) if len(self.hops) else 1


@final
@dataclass(frozen=True, eq=False)
class Timing:
    """A network between N players. In all matrices, `[N, N]`, the row is the receiver and the column the sender.

    Arguments:
        mode: the rule by which players wait, as `play.mode`.
        unit: the mean compute time of a player of speed 1.
        compute: draws of each player's compute time, `[S, N]`.
        latency: the mean latencies.
        bandwidth: the bytes per unit of time that one transfer achieves, which may be infinite.
        uplink, downlink: the bandwidths that all transfers of a player share, `[N]`.
        delivery: the probability that a message arrives.
        fixed_bytes, row_bytes: the size of a message without its rows, and that of each row.
        reads_at_start: whether an asynchronous move uses only the messages that arrived before it began.
        deadline: the longest duration of a round.
    """

    mode: Literal["asynchronous", "synchronous", "neighbours"]
    unit: float
    compute: Array
    latency: Array
    bandwidth: Array
    uplink: Array
    downlink: Array
    delivery: Array
    fixed_bytes: float = 0.0
    row_bytes: float = 0.0
    reads_at_start: bool = True
    deadline: float = np.inf

    @staticmethod
    def of_rounds(count: int) -> Timing:
        """Returns the timing of rounds on a perfect network, each of which takes one unit of time."""
        zeros, infinite, ones = (np.broadcast_to(value, (count, count)) for value in (0.0, np.inf, 1.0))
        return Timing("synchronous", 1.0, ones[:1], zeros, infinite, infinite[0], infinite[0], ones)

    def delays(self, receivers: Integers, senders: Integers, samples: int, degrees: Degrees | None = None) -> Array:
        """Returns the time from the end of a move to the arrival of its message on each edge.

        The edges share the uplinks and downlinks, unless `degrees` gives the number of transfers on each of these.
        """
        return np.asarray(self.latency[receivers, senders] + self._transfers(receivers, senders, samples, degrees))

    def hop_times(self, receivers: Integers, senders: Integers, samples: int, degrees: Degrees | None = None) -> Array:
        """Returns the mean time after which a sender's state is part of its receiver's; see `delays`."""
        delays = self.delays(receivers, senders, samples, degrees)
        delivery = np.maximum(self.delivery[receivers, senders], _ROUNDING)
        compute = self._mean_compute
        if self.mode != "asynchronous":
            return np.asarray((compute[senders] + delays) / delivery)
        # A message that takes longer than a move keeps the next one waiting.
        transfers = self._transfers(receivers, senders, samples, degrees)
        period = np.maximum(compute[senders], transfers)
        delays = delays + period / 2 * (transfers > compute[senders]) + period * (1 / delivery - 1)
        if np.ptp(self.compute) == 0:
            waiting = np.ceil(delays / compute[0] - _ROUNDING) if self.reads_at_start else delays // compute[0]
            return np.asarray(compute[0] * (1 + waiting))
        # The last move of the receiver ended some time ago, and read its messages before that.
        age = (self.compute**2).mean(axis=0) / (2 * compute)
        return np.asarray(delays + (age + self.reads_at_start * compute)[receivers])

    def pace(self, receivers: Integers, senders: Integers, samples: int) -> Pace:
        """Returns the timing of the graph with these edges, whose messages have `samples` rows."""
        if not len(senders):
            return Pace(np.ones(0, np.int64), self.unit)
        if self.mode == "asynchronous":
            times = self.hop_times(receivers, senders, samples)
            moves = max(int(np.median(times) / (_TICKS_PER_HOP * self.unit)), 1)
            return Pace(in_ticks(times, moves * self.unit), moves * self.unit, moves=moves)
        delays = self.delays(receivers, senders, samples)
        if self.mode == "neighbours":
            start = 0.0
            tick = self._neighbour_round(receivers, senders, delays)
        else:
            start = min(float(delays.max()), self.deadline)
            tick = float((self.compute[:, senders] + delays).max(axis=1).mean())
            tick = max(tick, float(self.compute.max(axis=1).mean()))
        tick = min(tick, self.deadline)
        rounds = np.ceil((self._mean_compute[senders] + delays) / self.deadline).clip(min=1)
        delivery = np.maximum(self.delivery[receivers, senders], _ROUNDING)
        hops = in_ticks(rounds - 1 + 1 / delivery, 1.0)
        # The losses that whole hops cannot show slow all players down.
        unshown = float(np.median(delivery * hops).clip(0.5, 1))
        return Pace(hops, tick / unshown, start)

    @cached_property
    def _mean_compute(self) -> Array:
        return np.asarray(self.compute.mean(axis=0))

    def _transfers(self, receivers: Integers, senders: Integers, samples: int, degrees: Degrees | None) -> Array:
        counts = degrees or Degrees(np.bincount(receivers), np.bincount(senders))
        sending = counts.receivers[senders]
        receiving = counts.senders[receivers]
        per_byte = np.maximum(sending / self.uplink[senders], receiving / self.downlink[receivers])
        per_byte = np.maximum(per_byte, 1 / self.bandwidth[receivers, senders])
        return np.asarray(per_byte * (self.fixed_bytes + samples * self.row_bytes))

    def _neighbour_round(self, receivers: Integers, senders: Integers, delays: Array) -> float:
        """Returns the mean duration of the first rounds, from the recursion of their ends in max-plus algebra."""
        ends = np.zeros(len(self._mean_compute))
        for number in range(_TIMED_ROUNDS):
            np.maximum.at(ends, receivers, ends[senders] + delays)
            ends += self.compute[number % len(self.compute)]
        return float(ends.mean()) / _TIMED_ROUNDS


def in_ticks(times: Array, tick: float) -> Integers:
    """Rounds times to whole ticks, of which a hop needs at least one."""
    return np.asarray(np.round(times / tick).clip(1, MOST_TICKS + 1), np.int64)
