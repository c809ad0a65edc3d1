"""Distributions of latencies and compute times in simulated time."""

import math
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, final

import numpy as np

from ...agents.plugins import Plugin, is_number
from ...topology._support.plugins import load_plugin
from ...topology._support.signatures import parameters_of
from ...topology._support.units import Timed, is_quantity, quantity

_NEEDS = {"constant": None, "exponential": None, "lognormal": "sigma", "pareto": "shape", "trace": "trace"}
"""The parameter that each built-in distribution needs."""


class DurationFunction(Protocol):
    """A function that returns the latency of a message, or the compute time of a move.

    The function may have two optional parameters. A parameter named `rng` receives the sender's random generator. A
    parameter named `turn` receives the number of earlier calls for the same edge or player.
    """

    def __call__(self, sender: Hashable, receiver: Hashable, time: float, /) -> float:
        """Returns a finite time, which is at least 0 for a latency and above 0 for a compute time.

        Arguments:
            sender: the player that sends a message or a request, or that begins a move.
            receiver: the player that will receive the message or the request. For a compute time this is the sender.
            time: the current simulated time, in the same unit as the result.
        """
        ...


@dataclass(frozen=True)
class Duration:
    """The distribution of a latency or of a compute time.

    Arguments:
        kind: the distribution, which is `constant`, `exponential`, `lognormal`, `pareto` or `trace`. `pareto` models
            stragglers, and `trace` repeats a list of times. It may also be your own `DurationFunction`, given as a
            callable or as `my_module:Name`.
        mean: the mean time, as a number or with a unit, such as `25 ms`. A trace uses the mean of its times instead. If
            your own function gives the compute times, `mean` is the nominal duration of a move. The length of the run
            is counted in multiples of that duration.
        sigma: standard deviation of the logarithm, for `lognormal`.
        shape: the tail exponent for `pareto`, which must exceed 1. A smaller exponent gives a heavier tail.
        trace: the times to cycle through, for `trace`.
        file: a text file with one column of at most 100,000 times, from which the trace is read if `trace` is not
            given. Times with a unit are converted to seconds.
        options: keyword arguments of your own function or class.

    Raises:
        ValueError: a negative or infinite time, a missing or wrong parameter, or a file that cannot be read.

    >>> Duration("constant", 2.0).draw(np.random.default_rng(0), 0)
    2.0
    """

    kind: str | Callable[..., float] = field(default="constant", hash=False)
    mean: float = 1.0
    sigma: float | None = None
    shape: float | None = None
    trace: tuple[float, ...] | None = None
    file: Path | None = field(default=None, compare=False)
    options: dict[str, Any] = field(default_factory=dict, hash=False)

    if TYPE_CHECKING:  # The times may be texts, which `__post_init__` converts.

        def __init__(
            self,
            kind: str | Callable[..., float] = ...,
            mean: float | str = ...,
            sigma: float | None = ...,
            shape: float | None = ...,
            trace: Sequence[float | str] | None = ...,
            file: Path | None = ...,
            options: dict[str, Any] = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        if self.file is not None and self.trace is None:
            from .timetables import trace_times  # Only a file needs the parsers.

            vars(self).update(trace=trace_times(self.file))
        if is_quantity(self.kind):
            vars(self).update(kind="constant", mean=self.kind)
        vars(self).update(mean=quantity(self.mean, "time", "the mean of a duration"))
        if self.trace is not None:
            vars(self).update(trace=tuple(quantity(time, "time", "a time of a trace") for time in self.trace))
        if isinstance(self.kind, str) and self.kind not in _NEEDS and ":" not in self.kind:
            raise ValueError(f"duration kind is {self.kind!r}, expected one of {', '.join(_NEEDS)}, or my_module:Name")
        if self.options and not self.is_custom:
            raise ValueError(f"a {self.kind} duration has options, which only my_module:Name takes; leave them out")
        if not 0 <= self.mean < math.inf:
            raise ValueError(f"mean of a duration is {self.mean}, expected a finite time of at least 0")
        needed = _NEEDS.get(str(self.kind))
        if needed and getattr(self, needed) is None:
            raise ValueError(f"a {self.kind} duration needs {needed}")
        if self.kind == "lognormal" and not 0 <= (self.sigma or 0.0) < math.inf:
            raise ValueError(f"sigma of a duration is {self.sigma}, expected a finite number of at least 0")
        if self.kind == "pareto" and not 1 < (self.shape or 0.0) < math.inf:
            raise ValueError(f"shape of a Pareto duration is {self.shape}, expected above 1, where the mean is finite")
        if self.trace is not None and not (self.trace and all(0 <= t < math.inf for t in self.trace)):
            raise ValueError("a trace of durations needs at least one time, and no negative or infinite ones")

    @staticmethod
    def of(given: DurationLike) -> Duration:
        """Creates a `Duration` from a constant time, such as 2 or `25 ms`, or from a function."""
        if isinstance(given, Duration):
            return given
        if callable(given) or isinstance(given, str):
            return Duration(given)
        return Duration(mean=given if isinstance(given, Timed) else float(given))

    @property
    def in_seconds(self) -> bool:
        """Whether the mean or a time of the trace was given with a unit, so that the times are in seconds."""
        return any(isinstance(time, Timed) for time in (self.mean, *(self.trace or ())))

    @property
    def is_custom(self) -> bool:
        """Whether the times come from a user's function instead of a built-in distribution."""
        return not isinstance(self.kind, str) or self.kind not in _NEEDS

    def load(self, role: str) -> Callable[..., float]:
        """Returns the `DurationFunction` that draws the times.

        For a built-in distribution, the function is this object itself. Otherwise it is the user's function.

        Raises:
            ValueError: the user's function cannot be loaded; see `topology._support.plugins.load_plugin`.
        """
        if isinstance(self.kind, str):
            return load_plugin(role, {"kind": self.kind, "options": self.options}) if self.is_custom else self
        return load_plugin(role, self.kind, options=self.options)

    def __call__(self, sender: Hashable, receiver: Hashable, time: float, rng: np.random.Generator, turn: int) -> float:
        """Draws one latency or compute time. The arguments are those of `DurationFunction`."""
        return self.mean if self.kind == "constant" else self.draw(rng, turn)

    @property
    def average(self) -> float:
        """The mean of the distribution."""
        return float(np.mean(self.trace)) if self.kind == "trace" and self.trace else float(self.mean)

    def draw(self, rng: np.random.Generator, turn: int) -> float:
        """Draws one time from a built-in distribution.

        If the distribution is a trace (a repeating list of times), `turn` is the index of the time to return.
        """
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
        if self.is_custom:
            raise ValueError("a duration of your own has no distribution to draw from; call its function instead")
        trace = self.trace or (self.mean,)
        return trace[turn % len(trace)]


type DurationLike = Duration | float | str | Callable[..., float]
"""A distribution, a constant time, or a `DurationFunction`."""


def identity_of(duration: Duration) -> Hashable:
    """Returns a hashable key for a `Duration` that uses a user's function.

    Two durations have the same key if their `kind` is the same function or name, and their `options` are the same.
    """
    return duration.kind if isinstance(duration.kind, str) else id(duration.kind), repr(duration.options)


@final
class CheckedDuration:
    """Calls a user's `DurationFunction` with the arguments that it takes, and validates the result.

    Arguments:
        role: `latency` or `compute time`.
        duration: the duration that holds the function.
        moves_of: a function that returns the number of moves that a player has made. It is used in error messages.
    """

    def __init__(self, role: str, duration: Duration, moves_of: Callable[[Hashable], int]) -> None:
        self.plugin = Plugin(role, duration.load(role))
        self._moves_of = moves_of
        self._computes = role != "latency"
        parameters = parameters_of(self.plugin.function)
        self._optional = [name for name in ("rng", "turn") if name in parameters]

    def __call__(self, sender: Hashable, receiver: Hashable, time: float, rng: np.random.Generator, turn: int) -> float:
        """Calls the user's function, and returns its time after validating it; see `DurationFunction`.

        Raises:
            PluginError: the function raised an exception or returned an invalid time.
        """
        move = self._moves_of(sender)
        given = {"rng": rng, "turn": turn}
        takes = self.plugin.call(sender, move, sender, receiver, time, **{key: given[key] for key in self._optional})
        if is_number(takes) and 0 <= takes < math.inf and not (self._computes and time + takes == time):
            return float(takes)
        expected = "a finite time above 0" if self._computes else f"a finite time of at least 0 to player {receiver}"
        raise self.plugin.error(sender, move, f"it returned {takes!s:.60} at time {time:g}, expected {expected}")
