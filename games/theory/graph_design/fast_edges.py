"""The edges and the numbers of neighbours with which every hop stays within a time."""

from collections.abc import Sequence
from typing import final

import numpy as np

from ...families.base import Array
from .links import Degrees, Links
from .timing import Timing


@final
class FastEdges:
    """The `Timing.hop_times` of all allowed edges, for messages of `samples` rows and at most `degree` neighbours.

    Attributes:
        least_bound: the time within which the most remote player can receive from one sender.
    """

    def __init__(self, timing: Timing, allowed: Links, samples: int, degree: int) -> None:
        self._timing = timing
        self._allowed = allowed
        self._samples = samples
        self._degree = degree
        # The time of each player's fastest edge if it has 1, 2, … senders or receivers, `[degree, N]` each.
        self._receiving = np.array([self._times_with(k, degree).min(axis=1) for k in range(1, degree + 1)])
        self._sending = np.array([self._times_with(1, k).min(axis=0) for k in range(1, degree + 1)])
        self.least_bound = float(self._receiving[0, allowed.any(axis=1)].max())

    def bounds(self, shares: Sequence[float]) -> Array:
        """Returns the distinct times within which these shares of the edges lie, the longest first."""
        bounds = np.quantile(self._times_with(self._degree, self._degree)[self._allowed], shares, method="lower")
        if self._timing.mode != "asynchronous":  # A round waits for the most remote player anyway.
            bounds = np.maximum(bounds, self.least_bound)
        return np.asarray(np.unique(bounds)[::-1])

    def within(self, bound: float) -> tuple[Links, Degrees]:
        """Returns the edges within a time, and limits that keep shared links that fast. Each player keeps a sender."""
        limits = Degrees(*((times <= bound).sum(axis=0).clip(min=1) for times in (self._receiving, self._sending)))
        times = self._times(limits)
        return self._allowed & (times <= np.maximum(bound, times.min(axis=1, keepdims=True))), limits

    def slowest(self, links: Links) -> float:
        """Returns the time of the slowest edge of a graph, or 0 if it has none."""
        return float(self._times(Degrees.of(links))[links].max(initial=0))

    def _times_with(self, senders: int, receivers: int) -> Array:
        count = len(self._allowed)
        return self._times(Degrees(np.full(count, senders), np.full(count, receivers)))

    def _times(self, degrees: Degrees) -> Array:
        players = np.arange(len(self._allowed))
        times = self._timing.hop_times(players[:, None], players, self._samples, degrees)
        return np.where(self._allowed, times, np.inf)
