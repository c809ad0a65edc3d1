"""The schedule of moves and deliveries in a run, and the convergence rates that follow from it.

This module depends only on numpy, because loading any experiment file imports it.
"""

from dataclasses import dataclass, field
from math import floor
from typing import Literal

import numpy as np

from ...topology._support.names import require_name
from ...topology._support.values.counts import require_number

_ROUNDING = 1e-9

_LONGEST_LAG = 100  # in rounds; it sets the degree of the polynomial in `mode_rates`

_LARGEST_EXPONENT = 300.0

_NOTHING = 1e-12


@dataclass(frozen=True)
class Schedule:
    """A model of when players move and messages arrive, in units of the mean time between two moves of a player.

    Arguments:
        clock: with `rounds`, all players move at the times 1, 2, …. With `poisson`, each player moves at the ticks of
            its own Poisson clock of rate 1.
        delay: the latency of every message. A message that arrives exactly at the time of a round is too late for it.
        delivery: p, the probability that a message reaches its receiver. This probability is the same for all edges.
        fresh: whether each receiver gets its own batch instead of one batch that is shared by all.
        known: whether the other fields describe the run. It is False if they do not, as with churn, changing graphs,
            random delays or unequal speeds. The convergence rate and the noise floor then require a replay.
        simulate: whether `predict` simulates the schedule, without models, if no formula gives the noise floor.

    Raises:
        ValueError: the clock is unknown, the delay is negative or not finite, or `delivery` is outside (0, 1].

    >>> Schedule("poisson", delay=0.5, delivery=0.8).lag
    0
    """

    clock: Literal["rounds", "poisson"] = "rounds"
    delay: float = 0.0
    delivery: float = 1.0
    fresh: bool = False
    known: bool = True
    simulate: bool = field(default=False, kw_only=True, compare=False, repr=False)

    def __post_init__(self) -> None:
        require_name("clock", self.clock, ("rounds", "poisson"))
        require_number("delay of a schedule is", self.delay, least=0)
        require_number("delivery is", self.delivery, above=0, most=1)

    @property
    def lag(self) -> int:
        """The number of rounds that a message misses while it is in transit; 0 if it is available in the next round."""
        return floor(self.delay + _ROUNDING)

    @property
    def prompt(self) -> bool:
        """Whether there is no delay or loss, so that every move can use the latest message of every neighbour."""
        return self.known and self.delivery == 1 and (self.lag if self.clock == "rounds" else self.delay) == 0


def mode_rates(value: complex, eta: float, schedule: Schedule) -> list[float]:
    """Returns the rates at which the error decays along a left eigenvector of the matrix W of message weights.

    Let λ be the eigenvalue, e the mean error along the eigenvector, and m the mean error of the best response to the
    received messages. Let η be the step size and p the delivery probability. In rounds with `lag` = k, e(t) = (1 − η)
    e(t−1) + η m(t) and m(t) = (1 − p) m(t−1) + pλ e(t−1−k). The factor x by which the error shrinks per round therefore
    solves (x − 1 + η)(x − 1 + p) x^k = pηλ x.

    On Poisson clocks with the delay τ, ė = η (m − e) and ṁ = pλ (e + ė)(t − τ) − pm. The slopes s therefore solve (s +
    η)(s + p) = pηλ (1 + s) e^(−sτ). For η = 1 or p = 1, the solutions are s = W_k(cλτ e^(cτ))/τ − c, with c = pη and
    the branches W_k of the Lambert function.

    Arguments:
        value: the eigenvalue λ.
        eta: the step size η.
        schedule: the schedule.

    Returns:
        The slopes of the log-error, slowest first. The list is empty if the slopes are unknown or the error vanishes at
        once.
    """
    p = schedule.delivery
    if not schedule.known:
        return []
    if schedule.clock == "rounds":
        lag = schedule.lag
        if lag > _LONGEST_LAG:
            return []
        polynomial = np.polymul([1.0, eta - 1.0], [1.0, p - 1.0]).astype(np.complex128)
        if lag:
            polynomial = np.append(polynomial, np.zeros(lag - 1))
            polynomial[-1] -= p * eta * value
        else:
            polynomial[-2] -= p * eta * value
        factors = np.abs(np.roots(polynomial))
        slopes = np.log(factors[factors > _NOTHING])
    elif not schedule.delay:
        slopes = np.roots([1.0, p + eta - p * eta * value, p * eta * (1 - value)]).real
    else:
        from scipy.special import lambertw

        c, delay = p * eta, schedule.delay
        if max(p, eta) < 1 or c * delay > _LARGEST_EXPONENT:
            return []
        if abs(value) < _NOTHING:  # all branches but the principal one are infinite at 0
            return [float(-c)]
        slopes = lambertw(c * value * delay * np.exp(c * delay), np.array([0, -1, 1])).real / delay - c
    return [float(slope) for slope in np.sort(slopes)[::-1]]


_TRANSIENT = 1 / 30
"""The relative change of the slope below which the faster components of the error count as having decayed."""


def settling_time(value: complex, eta: float, schedule: Schedule) -> float:
    """Returns the time after which the error along an eigenvector decays at the slowest of its `mode_rates`.

    With delay or loss, the error first falls faster, because every player starts with a message from each neighbour.
    If the slowest rate is s and the next rate is s − g, the second component changes the slope by about g e^(−gt). The
    arguments are those of `mode_rates`.
    """
    rates = mode_rates(value, eta, schedule)
    if schedule.prompt or not rates or rates[0] > -_ROUNDING:
        return 0.0
    if schedule.clock == "poisson":
        rates.append(-1.0)  # The fraction of players that have not moved yet decays at this rate.
    gaps = [rates[0] - rate for rate in rates if rates[0] - rate > _ROUNDING]
    times = [float(np.log(gap / (_TRANSIENT * -rates[0]))) / gap for gap in gaps]
    return schedule.delay + max([0.0, *times])
