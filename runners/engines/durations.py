"""Latencies and compute times in virtual time."""

import math
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

import numpy as np

from .timetables import read_times

_NEEDS = {"constant": (), "exponential": (), "lognormal": ("sigma",), "pareto": ("shape",), "trace": ("trace",)}

_LONGEST_TRACE = 100_000


@dataclass(frozen=True)
class Duration:
    """A law of times: `constant`, `exponential`, `lognormal`, `pareto` (stragglers), or a `trace` that is repeated.

    Arguments:
        kind: the law.
        mean: its mean, in units of virtual time; of a trace, its own mean counts.
        sigma: standard deviation of the logarithm, for `lognormal`.
        shape: tail exponent above 1, for `pareto`; the smaller, the heavier the tail.
        trace: times to go through one after the other, for `trace`.
        file: a text file that holds the trace instead, one time a line, at most 100,000.

    Raises:
        ValueError: a negative or infinite time, a missing or wrong parameter, or a file that cannot be read.

    >>> Duration("constant", 2.0).draw(np.random.default_rng(0), 0)
    2.0
    """

    kind: Literal["constant", "exponential", "lognormal", "pareto", "trace"] = "constant"
    mean: float = 1.0
    sigma: float | None = None
    shape: float | None = None
    trace: tuple[float, ...] | None = None
    file: Path | None = field(default=None, compare=False)

    def __post_init__(self) -> None:
        if self.file is not None and self.trace is None:
            times = tuple(time for (time,) in read_times(self.file))
            if len(times) > _LONGEST_TRACE:
                raise ValueError(f"{self.file} holds {len(times)} times, expected at most {_LONGEST_TRACE}; cut it")
            object.__setattr__(self, "trace", times)
        if self.kind not in _NEEDS:
            raise ValueError(f"duration kind is {self.kind!r}, expected one of {', '.join(_NEEDS)}")
        if not (math.isfinite(self.mean) and self.mean >= 0):
            raise ValueError(f"mean of a duration is {self.mean}, expected a finite time of at least 0")
        for name in _NEEDS[self.kind]:
            if getattr(self, name) is None:
                raise ValueError(f"a {self.kind} duration needs {name}")
        if self.kind == "lognormal" and not (math.isfinite(self.sigma or 0.0) and (self.sigma or 0.0) >= 0):
            raise ValueError(f"sigma of a duration is {self.sigma}, expected a finite number of at least 0")
        if self.kind == "pareto" and not 1 < (self.shape or 0.0) < math.inf:
            raise ValueError(f"shape of a Pareto duration is {self.shape}, expected above 1, where the mean is finite")
        if self.trace is not None and not (self.trace and all(math.isfinite(t) and t >= 0 for t in self.trace)):
            raise ValueError("a trace of durations needs at least one time, and no negative or infinite ones")

    @property
    def average(self) -> float:
        """The mean of the law."""
        return float(np.mean(self.trace)) if self.kind == "trace" and self.trace else self.mean

    def draw(self, rng: np.random.Generator, turn: int) -> float:
        """One time; `turn` counts the draws, for a trace."""
        if self.kind == "constant":
            return self.mean
        if self.kind == "exponential":
            return self.mean * float(rng.standard_exponential())
        if self.kind == "lognormal":
            sigma = self.sigma or 0.0
            return self.mean * math.exp(sigma * float(rng.standard_normal()) - sigma**2 / 2)
        if self.kind == "pareto":
            shape = self.shape or 2.0
            return self.mean * (shape - 1) / shape * (1.0 + float(rng.pareto(shape)))
        trace = self.trace or (self.mean,)
        return trace[turn % len(trace)]
