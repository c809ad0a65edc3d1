"""What a design aims at, and the score by which its candidates are ranked."""

import math
from typing import Literal, NamedTuple

import numpy as np

from ...families.base import Array

Objective = Literal["time", "bytes"]

LEVELS = (1.0, 0.9, 0.8)
"""The fractions of the target that a graph should hold in the end, because real models stay above their forecast."""

_TIMED_LEVELS = 2
"""The number of these levels over which the cost is averaged."""


class Score(NamedTuple):
    """The rank of a course of distances. Lower scores are better.

    Arguments:
        missed: the number of `LEVELS` that are not held to the end.
        cost: the mean of the objective over the first levels, or the final distance if all are missed.
        other_cost: the same mean of the bytes if the objective is the time, and vice versa.
    """

    missed: int
    cost: float
    other_cost: float = 0.0

    @property
    def reaches(self) -> bool:
        """Whether the target itself is held to the end."""
        return self.missed < len(LEVELS)


class Goal(NamedTuple):
    """A mean distance to the pooled data, which is to be reached within a given length of the run."""

    target: float
    objective: Objective = "time"
    moves: float = math.inf
    time_limit: float = math.inf

    def arrivals(self, distances: Array) -> list[int]:
        """Returns the record from which the distances stay at each of the `LEVELS` that they hold to the end.

        >>> Goal(1.0).arrivals(np.array([4.0, 0.5, 1.2, 0.95, 0.85]))
        [3, 4]
        """
        later = np.maximum.accumulate(distances[::-1])[::-1]
        return [int(np.argmax(later <= level * self.target)) for level in LEVELS if later[-1] <= level * self.target]

    def score(self, distances: Array, times: Array, traffic: Array) -> Score:
        """Returns the score of the distances at some times, until which the players have received `traffic`."""
        records = self.arrivals(distances)
        if not records:
            return Score(len(LEVELS), float(distances[-1]))
        time, size = (
            float(f"{values[records[:_TIMED_LEVELS]].mean():.9g}") for values in (times, traffic)
        )  # Ties must be exact.
        costs = (time, size) if self.objective == "time" else (size, time)
        return Score(len(LEVELS) - len(records), *costs)
