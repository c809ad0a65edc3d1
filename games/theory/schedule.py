"""The schedule of moves and deliveries in a run, and the convergence rates that follow from it.

This module depends only on numpy, because loading any experiment file imports it.
"""

from dataclasses import dataclass, field
from math import ceil, comb, floor, perm
from typing import Any, Literal, get_args

import numpy as np

from ...topology._support.names import require_name
from ...topology._support.values.counts import require_number

_ROUNDING = 1e-9

_LONGEST_LAG = 100  # in rounds; it sets the degree of the polynomial in `mode_rates`

_NOTHING = 1e-12

_PADE_DEGREE = 10

_NEWTON_STEPS = 30

ReadAt = Literal["start", "end"]
"""The moment of an asynchronous move at which it reads its messages."""


@dataclass(frozen=True)
class Schedule:
    """A model of when players move and messages arrive, in units of the mean time between two moves of a player.

    Arguments:
        clock: with `rounds`, all players move at the times 1, 2, …. With `poisson`, each player moves at the ticks of
            its own Poisson clock of rate 1.
        delay: the latency of every message.
        delivery: p, the probability that a message reaches its receiver. This probability is the same for all edges.
        fresh: whether each receiver gets its own batch instead of one batch that is shared by all.
        known: whether the other fields describe the run. It is False if they do not, as with churn, changing graphs,
            random delays or unequal speeds. The convergence rate and the noise floor then require a replay.
        read_at: with `start`, a move uses the messages that had arrived when the player's previous move ended. With
            `end`, it uses those that arrive before its own end.
        simulate: whether `predict` simulates the schedule, without models, if no formula gives the noise floor.

    Raises:
        ValueError: a name is unknown, the delay is negative or not finite, or `delivery` is outside (0, 1].

    >>> Schedule(delay=0.5).lag, Schedule(delay=0.5, read_at="end").lag
    (1, 0)
    """

    clock: Literal["rounds", "poisson"] = "rounds"
    delay: float = 0.0
    delivery: float = 1.0
    fresh: bool = False
    known: bool = True
    read_at: ReadAt = field(default="start", kw_only=True)
    simulate: bool = field(default=False, kw_only=True, compare=False, repr=False)

    def __post_init__(self) -> None:
        require_name("clock", self.clock, ("rounds", "poisson"))
        require_name("read_at", self.read_at, get_args(ReadAt))
        require_number("delay of a schedule is", self.delay, least=0)
        require_number("delivery is", self.delivery, above=0, most=1)

    @property
    def lag(self) -> int:
        """The number of rounds that a message misses while it is in transit; 0 if it is available in the next round."""
        if self.read_at == "start":
            return ceil(self.delay - _ROUNDING)
        return floor(self.delay + _ROUNDING)

    @property
    def prompt(self) -> bool:
        """Whether there is no delay or loss, so that a move reads the latest message of every neighbour."""
        return self.known and self.delivery == 1 and (self.lag if self.clock == "rounds" else self.delay) == 0

    @property
    def overlapping(self) -> bool:
        """Whether players move while the moves of others are under way, and have already read their messages."""
        return self.clock == "poisson" and self.read_at == "start"

    @property
    def lossless(self) -> Schedule:
        """The schedule with the same clock and reading, broadcast batches, and no delay or loss."""
        return Schedule(self.clock, read_at=self.read_at)


def prompt_slopes(values: Any, eta: float, schedule: Schedule) -> Any:
    """Returns the slowest of the `mode_rates` without delay or loss, for eigenvalues of the update matrix.

    Arguments:
        values: an eigenvalue 1 − η + ηλ of the update matrix, or an array of them.
        eta: the step size η.
        schedule: the schedule. Only its clock and its reading are used.

    >>> [round(float(prompt_slopes(0.64, 1.0, Schedule("poisson", read_at=at))), 2) for at in ("start", "end")]
    [-0.2, -0.36]
    """
    if schedule.clock == "rounds":
        with np.errstate(divide="ignore"):
            return np.log(np.abs(values))
    if not schedule.overlapping:
        return np.real(values) - 1
    half = (1 + eta) / 2
    return np.sqrt(half**2 + values - 1 + 0j).real - half


def update_eigenvalue(slope: float, eta: float, schedule: Schedule) -> float:
    """Returns the real eigenvalue of the update matrix for which `prompt_slopes` gives this slope."""
    if schedule.clock == "rounds":
        return float(np.exp(slope))
    if schedule.overlapping:
        return 1 + slope * (slope + 1 + eta)
    return 1 + slope


def mode_rates(value: complex, eta: float, schedule: Schedule) -> list[float]:
    """Returns the rates at which the error decays along a left eigenvector of the matrix W of message weights.

    Let λ be the eigenvalue, e the mean error along the eigenvector, and m the mean error of the best response to the
    received messages. Let η be the step size and p the delivery probability. In rounds with `lag` = k, e(t) = (1 − η)
    e(t−1) + η m(t) and m(t) = (1 − p) m(t−1) + pλ e(t−1−k). The factor x by which the error shrinks per round therefore
    solves (x − 1 + η)(x − 1 + p) x^k = pηλ x.

    On Poisson clocks with the delay τ, ṁ = pλ (e + ė)(t − τ) − pm. If moves read at their end, ė = η (m − e), and the
    slopes s solve (s + η)(s + p) = pηλ (1 + s) e^(−sτ). If they read at their start, let y be the mean error of the
    best response that the moves in progress have read. Then ė = η (y − e) and ẏ = m − y, and the slopes solve (s + η)(s
    + p) = pηλ e^(−sτ).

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
    else:
        left = np.polymul([1.0, eta], [1.0, p])
        right = p * eta * value * np.array([1.0] if schedule.overlapping else [1.0, 1.0])
        if schedule.delay and abs(value) >= _NOTHING:
            slopes = _delayed_roots(left, right, schedule.delay).real
        else:
            slopes = np.roots(np.polysub(left, right)).real
    return [float(slope) for slope in np.sort(slopes)[::-1]]


def _delayed_roots(left: Any, right: Any, delay: float) -> Any:
    """Returns the rightmost solutions s of L(s) = R(s) e^(−sτ), given the coefficients of the polynomials L and R.

    A Padé approximant P(−sτ) / P(sτ) of the exponential turns the equation into a polynomial. Newton's method then
    refines its roots, and those that do not converge to a solution are dropped.
    """
    powers = range(_PADE_DEGREE, -1, -1)
    pade = np.array([comb(_PADE_DEGREE, k) / perm(2 * _PADE_DEGREE, k) * delay**k for k in powers])
    mirrored = pade * (-1.0) ** np.array(powers)
    approximate = np.roots(np.polysub(np.polymul(left, pade), np.polymul(right, mirrored)))
    # The approximant fails for large |sτ|. If a long delay is the cause, e^(sτ) is close to R(0) / L(0).
    roots = np.append(approximate, np.log(right[-1] / left[-1] + 0j) / delay)
    right_derivative = np.polysub(np.polyder(right), delay * right)
    with np.errstate(all="ignore"):  # A root that is no solution may diverge.
        for _ in range(_NEWTON_STEPS):
            decay = np.exp(-delay * roots)
            residual = np.polyval(left, roots) - np.polyval(right, roots) * decay
            derivative = np.polyval(np.polyder(left), roots) - np.polyval(right_derivative, roots) * decay
            is_solved = np.abs(residual) < _NOTHING * np.polyval(left, np.abs(roots))
            roots = np.where(is_solved, roots, roots - residual / derivative)
    solutions = roots[is_solved]
    _, distinct = np.unique(solutions.round(8), return_index=True)
    return solutions[distinct]


_TRANSIENT = 1 / 30
"""The relative change of the slope below which the faster components of the error count as having decayed."""


def settling_time(value: complex, eta: float, schedule: Schedule) -> float:
    """Returns the time after which the error along an eigenvector decays at the slowest of its `mode_rates`.

    With delay, loss or overlapping moves, the error first falls faster, because every player starts with a current
    message from each neighbour. If the slowest rate is s and the next rate is s − g, the second component changes the
    slope by about g e^(−gt). The arguments are those of `mode_rates`.
    """
    rates = mode_rates(value, eta, schedule)
    is_single = schedule.prompt and not schedule.overlapping
    if is_single or not rates or rates[0] > -_ROUNDING:
        return 0.0
    if schedule.clock == "poisson" and not schedule.prompt:
        rates.append(-1.0)  # The fraction of players that have not moved yet decays at this rate.
    gaps = [rates[0] - rate for rate in rates if rates[0] - rate > _ROUNDING]
    times = [float(np.log(gap / (_TRANSIENT * -rates[0]))) / gap for gap in gaps]
    return schedule.delay + max([0.0, *times])
