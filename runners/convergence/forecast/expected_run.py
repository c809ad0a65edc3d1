"""The expected distances, times and traffic of one run."""

import math
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np

from ....games.families.base import Array
from ....games.theory.graph_design.mixing import held
from ....games.theory.message_size import require_target_error
from ...engines.clocks import Clock

QUARTER = 0.25
"""The fraction of the way that is left at the default target."""

_NEGLIGIBLE = 1e-5
"""The fraction of the first squared distance that no longer matters, even if messages have almost no noise."""

_SPARE_SHARE = 0.2
"""The margin on the time of arrival, because real models and real clocks deviate from their expectation."""

_SPARE_RECORDS = 2
"""The records after that of the arrival, from which a run judges whether its distance has stopped changing."""

_INDEPENDENT_RECORDS = 9
"""The independent records that the test of an exponential family gets. It needs fewer, but estimates their number."""


@dataclass(frozen=True, eq=False)
class ExpectedRun:
    """What fully expressive, honest players would do in a run with T records, one in each unit of `time`.

    Arguments:
        clock: the units of time.
        times: the simulated time of each record, or its `time` if the engine has no simulated clock, `[T]`.
        moves: the mean number of moves per player, `[T]`.
        bytes: the delivered bytes of all players, `[T]`.
        squares: the expected squared distance to the equilibrium, averaged over the players, `[T]`.
        lasting: the part of `squares` that does not decay, `[T]`. It comes from the noise of messages, and from
            graphs that recur.
        since: the first record after the last planned event, and after the last change of a graph that does not recur.
        slowest: the convergence rate of the slowest mode if the players share an exponential family, and else None.
        players: the players that are present at the end.
        pooled: the distance of each of their equilibria from the pooled data of these players.
        pooled_curve: the expected mean distance of the present players from these pooled data, `[T]`.
        crossing: the moves after `since` in which classes and variables reach the players that lack them, or None if
            that is unknown. The distance hardly shows their arrival.
    """

    clock: Clock
    times: Array
    moves: Array
    bytes: Array
    squares: Array
    lasting: Array
    since: int
    slowest: float | None
    players: Sequence[Hashable]
    pooled: Array
    pooled_curve: Array
    crossing: int | None = 0

    @property
    def distances(self) -> Array:
        """The expected distance at each record, `[T]`."""
        return np.sqrt(self.squares)

    @cached_property
    def arrival(self) -> int | None:
        """The first record at which the start adds at most half as much as the lasting part, or None."""
        negligible = np.maximum(self.lasting / 2, _NEGLIGIBLE * self.squares[0])
        arrived = np.flatnonzero((self.squares - self.lasting <= negligible)[self.since :])
        return self.since + int(arrived[0]) if len(arrived) else None

    @property
    def floor(self) -> float:
        """The noise floor, which is the lasting distance over the last quarter of the records."""
        return float(np.sqrt(self.lasting[max(3 * len(self.lasting) // 4, self.since) :].mean()))

    @property
    def first_rate(self) -> float | None:
        """The mean slope of the log-distance per unit of `time` until a quarter is left, or None if more is left."""
        distances = self.distances
        record = self.record_at(Target(QUARTER * distances[0], is_pooled=False))
        return math.log(distances[record] / distances[0]) / record if record and distances[record] else None

    def until(self, record: int) -> ExpectedRun:
        """Returns the run that ends with this record."""
        curves = ("times", "moves", "bytes", "squares", "lasting", "pooled_curve")
        shortened: dict[str, Any] = {name: getattr(self, name)[: record + 1] for name in curves}
        return replace(self, **shortened, since=min(self.since, record))

    def moves_needed(self, every: float = 1.0) -> int | None:
        """Returns the `play.moves` after which a run with this interval between records has a verdict, or None.

        They include the `crossing`.
        """
        if self.arrival is None or self.crossing is None:
            return None
        approach = self.arrival - self.since
        if self.slowest is None:
            settling = math.ceil((1 + _SPARE_SHARE) * approach + _SPARE_RECORDS * every)
            return self.since + max(settling, self.crossing)
        # Exponential families are tested for a trend in the last half of the run, whose records are correlated.
        correlation = min(math.exp(2 * self.slowest * every), 0.999)
        tested = _INDEPENDENT_RECORDS * every * (1 + correlation) / (1 - correlation)
        return self.since + math.ceil(2 * max((1 + _SPARE_SHARE) * approach, tested))

    def record_at(self, target: Target) -> int | None:
        """Returns the first record at a target, or None. Below the noise floor, a distance is reached by chance."""
        if target.distance is None or not (target.is_pooled or target.distance > self.floor):
            return None
        return first_at(held(self.pooled_curve) if target.is_pooled else self.distances, target.distance)


class Target(NamedTuple):
    """A distance that players are to reach.

    Arguments:
        distance: its value, or None if there is none.
        is_pooled: whether it is the mean distance to the pooled data, and not the distance to the equilibrium.
    """

    distance: float | None = None
    is_pooled: bool = True

    @staticmethod
    def of(error: float | None, pooled: float | None) -> Target:
        """Returns the target that the arguments `target_error` and `target_pooled` give, or raises ValueError."""
        if error is not None and pooled is not None:
            raise ValueError("there are targets for both the equilibrium and the pooled data; give one of them")
        target = Target(pooled) if error is None else Target(error, is_pooled=False)
        if target.distance is not None:
            require_target_error(target.distance)
        return target


def common_target(ways: Iterable[tuple[float, float]]) -> float | None:
    """Returns the default distance to the pooled data, given the first and the final one of each setting.

    It lies three quarters of the way to the nearest final distance. It is None if no setting comes nearer at all.

    >>> common_target([(0.9, 0.5), (0.9, 0.1)])
    0.3
    """
    firsts, finals = zip(*ways, strict=True)
    first, nearest = min(firsts), min(finals)
    return round(float(nearest + QUARTER * (first - nearest)), 12) if nearest < first else None


def first_at(distances: Array, target: float) -> int | None:
    """Returns the first record at which `distances` are at most `target`, or None.

    Nothing is interpolated between records, because no part of a round is of use.

    >>> first_at(np.array([8.0, 4.0, 1.0]), 2.0)
    2
    """
    reached = np.flatnonzero(distances <= target)
    return int(reached[0]) if len(reached) else None
