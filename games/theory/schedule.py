"""When players move and what arrives: all that a formula must know of a run, and how fast errors fall by it.

It needs numpy alone, as every experiment file that is loaded imports it.
"""

from dataclasses import dataclass, field
from math import floor, isfinite
from numbers import Real
from typing import Any, Literal

import numpy as np

from ...topology.old_names import compatible

_ROUNDING = 1e-9

_LONGEST_LAG = 100  # rounds; the degree of the polynomial of `mode_rates` grows with them

_LARGEST_EXPONENT = 300.0

_NOTHING = 1e-12


@compatible
@dataclass(frozen=True)
class Schedule:
    """Moves and deliveries, in units of the mean time between two moves of a player.

    Arguments:
        clock: `rounds`: all move at times 1, 2, …; `poisson`: each moves at the ticks of a Poisson clock of rate 1.
        delay: time that every message takes. What arrives at the very moment of a round is too late for it.
        delivery: p, the probability that a publication reaches a listener, the same for all.
        fresh: whether every listener gets a batch of its own instead of one batch for all.
        known: False for everything that is none of this (churn, changing graphs, random delays, unequal speeds, …).
            No formula knows its speed and noise floor; a replay does.
        simulate: whether `predict` plays the schedule without models for a noise floor that no formula knows.

    Raises:
        ValueError: an unknown clock, a negative time, a probability that is not above 0 and at most 1.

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
        if self.clock not in ("rounds", "poisson"):
            raise ValueError(f"clock of a schedule is {self.clock!r}, expected rounds or poisson")
        if not (_is_number(self.delay) and isfinite(self.delay) and self.delay >= 0):
            raise ValueError(f"delay of a schedule is {self.delay!r}, expected a finite time of at least 0")
        if not (_is_number(self.delivery) and 0 < self.delivery <= 1):
            raise ValueError(f"delivery is {self.delivery!r}, expected a probability above 0 and at most 1")

    @property
    def lag(self) -> int:
        """Rounds in which a message is still on its way; 0 if the next round has it."""
        return floor(self.delay + _ROUNDING)

    @property
    def prompt(self) -> bool:
        """Whether the next move of a listener knows the last move of every neighbour."""
        return self.known and self.delivery == 1 and (self.lag if self.clock == "rounds" else self.delay) == 0


def _is_number(value: Any) -> bool:
    return isinstance(value, Real) and not isinstance(value, bool)


def mode_rates(value: complex, eta: float, schedule: Schedule) -> list[float]:
    """Slopes of the exponentials that the error along a left eigenvector of W with eigenvalue λ is made of.

    With e along it and m the best response to what the mailboxes hold, step η and delivery p, the means follow in
    rounds that are `lag` = k late, e(t) = (1 − η) e(t−1) + η m(t), m(t) = (1 − p) m(t−1) + pλ e(t−1−k), so that
    (x − 1 + η)(x − 1 + p) x^k = pηλ x for factors x a round; on Poisson clocks with delay τ, ė = η (m − e),
    ṁ = pλ (e + ė)(t − τ) − pm, so that (s + η)(s + p) = pηλ (1 + s) e^(−sτ) for slopes s. For η = 1 or p = 1 these are
    s = W_k(cλτ e^(cτ))/τ − c with c = pη and all branches W_k of the Lambert function.

    Arguments:
        value: λ.
        eta: η.
        schedule: the schedule.

    Returns:
        The slopes, the slowest first; none where they are not known, or the error ends at once.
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
