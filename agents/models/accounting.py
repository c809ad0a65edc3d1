"""Differential privacy accounting: the budget that a model spends, and the noise that a training plan needs."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, final

import numpy as np

from ...games import Privacy
from ...games.privacy import PrivacyError, PrivacySpent
from .protocol import Array, State

ORDERS = (*range(2, 65), 80, 96, 128, 192, 256, 512, 1024)
"""The orders α at which Rényi differential privacy is tracked.

The orders are integers, so that the privacy cost of a step can be computed as a finite sum.
"""

LEAST_NOISE = 0.05
"""The smallest noise multiplier that calibration returns, however large the budget is."""

_SLACK = 1e-6
"""The fraction of the privacy budget that is left unused when the noise is calibrated.

Without this margin, rounding errors could push the last planned step over the budget.
"""


@dataclass(frozen=True)
class PrivacyPlan:
    """The planned training on a player's private rows, from which the noise multiplier is calibrated before play.

    Arguments:
        rows: n, the number of private rows, which is public.
        calls: a tuple of pairs (weight, count). Each pair stands for `count` calls of `learn` in which the private rows
            have the total weight `weight`.
        public_gaps: whether the number of missing values of each private variable is public. Only then may the loss of
            a variable be divided by the number of rows in which that variable is observed.
    """

    rows: int
    calls: tuple[tuple[float, int], ...]
    public_gaps: bool = field(default=False, repr=False)

    def __post_init__(self) -> None:
        if self.rows < 1 or not self.calls or any(not 0 < weight <= 1 or count < 1 for weight, count in self.calls):
            raise PrivacyError(
                f"the plan is {self}, expected at least one row, and weights above 0 and at most 1, each with at least "
                "one call; a player without private rows needs no privacy"
            )

    def schedule(self, batch: int, steps: int) -> list[tuple[float, int]]:
        """Returns the plan as a list of DP-SGD phases. Each phase is a pair (sampling rate, number of steps).

        `batch` is the batch size, and `steps` is the number of gradient steps in one call of `learn`.
        """
        return [(sampling_rate(weight, batch, self.rows), count * steps) for weight, count in self.calls]


def sampling_rate(weight: float, batch: int, rows: int) -> float:
    """Returns the probability q = min(1, a·B/n) that a private row is in a minibatch.

    Arguments:
        weight: a, the total weight of the private rows.
        batch: B, the batch size.
        rows: n, the number of private rows.

    >>> sampling_rate(0.3, 100, 600)
    0.05
    """
    return min(1.0, weight * batch / rows)


@final
class ReleaseAccountant:
    """The privacy accountant for statistics that are released once. Their first use spends the whole budget.

    With secret noise, a black-box model keeps its release in `state()["privacy"]["released"]`, which is None
    before training. After `load` has restored a release, the model must draw no other; see `agents.releases.secret`.

    Arguments:
        budget: the privacy budget with which the statistics were released.
    """

    def __init__(self, budget: Privacy) -> None:
        self.budget = budget
        self.used = False

    def spent(self) -> PrivacySpent:
        """Returns the privacy budget that has been spent.

        The spent budget is zero until the released statistics are first used, and the whole budget afterwards. Further
        uses are post-processing, which costs nothing.
        """
        if not self.used:
            return PrivacySpent(0.0, 0.0)
        return PrivacySpent(self.budget.epsilon, self.budget.delta, exhausted=True)

    def state(self) -> State:
        """Returns the state for a checkpoint: whether the noisy statistics of the private rows have been used."""
        return {"looked": self.used}

    def load(self, state: State) -> None:
        """Restores the accountant from a result of `state()`."""
        self.used = bool(state.get("looked", False))

    def keep(self, state: State) -> None:
        """Ensures that a rollback does not refund privacy budget. `state` is the `state()` from before the rollback.

        The released statistics are marked as used if they were used in that state.
        """
        self.used = self.used or bool(state["looked"])


@final
class GradientAccountant:
    """The privacy accountant for DP-SGD, which charges gradient steps to a budget (ε, δ) with Rényi DP.

    A step samples each private row with probability q, and has the noise multiplier σ. Its cost at each order α is
    ρ_α(q, σ). Costs are additive, and ε = ρ_α + log(1 − 1/α) − log(δα) / (α − 1). The budget is enforced at a single
    order, which is chosen so that the planned steps use the smallest fraction of the budget. Because the order is
    fixed, the guarantee also holds if q is chosen adaptively.

    It needs more noise than `ScheduleAccountant`. It applies if σ is given, or if δ is below 10⁻⁹. At δ = 10⁻⁵ it
    needs an ε of at least 0.0036. If σ is so small that one step exceeds the budget, the network learns nothing.

    Arguments:
        budget: ε, δ and optionally the noise multiplier σ.
        schedule: the planned phases of training, in order, as pairs (sampling rate q, number of steps). The schedule
            may be None if σ is given.

    Raises:
        PrivacyError: neither σ nor a schedule is given, no σ keeps the schedule within the budget, or the extra
            `privacy` is not installed.

    Sources: Mironov, Talwar & Zhang, *Rényi Differential Privacy of the Sampled Gaussian Mechanism*, 2019; Canonne,
    Kamath & Steinke, *The Discrete Gaussian for Differential Privacy*, 2020, for ε; Feldman & Zrnic, *Individual
    Privacy Accounting via a Rényi Filter*, 2021, for the budget at one order; the library dp-accounting.

    >>> accountant = GradientAccountant(Privacy(epsilon=2.0, noise=1.0))
    >>> steps = accountant.affordable(0.01, 10_000)
    >>> accountant.spend(0.01, steps)
    >>> 500 < steps < 1000, accountant.spent().epsilon <= 2.0, accountant.spent().exhausted
    (True, True, True)
    """

    max_rate = 1.0
    """The highest sampling rate that a step may use. Any rate is allowed, and is charged at its own cost."""

    def __init__(self, budget: Privacy, schedule: Sequence[tuple[float, int]] | None = None) -> None:
        if budget.noise is None and not schedule:
            raise PrivacyError(
                f"privacy with epsilon {budget.epsilon:g} was given without noise and without a plan; give `noise`, or "
                "a training plan from which the noise is calibrated"
            )
        self.budget = budget
        self.noise = budget.noise or least_noise(budget.epsilon, budget.delta, tuple(schedule or ()))
        self._caps = _caps(budget.epsilon, budget.delta)
        self._order = None if not schedule else self._best_order(schedule)
        self._rho: Array = np.zeros(len(ORDERS))
        self._rate = schedule[-1][0] if schedule else None
        self.steps = 0

    def affordable(self, rate: float, steps: int) -> int:
        """Returns the number of steps, at most `steps`, that the remaining budget allows at the given sampling rate."""
        order = self._best_order([(rate, 1)]) if self._order is None else self._order
        left = self._caps[order] - self._rho[order]
        if left < 0:
            return 0
        return int(min(steps, left / _cost(rate, self.noise)[order] * (1 + 1e-12)))

    def spend(self, rate: float, steps: int) -> None:
        """Charges `steps` steps with the sampling rate q = `rate` to the budget.

        Raises:
            PrivacyError: the remaining budget does not allow that many steps.
        """
        if steps > self.affordable(rate, steps):
            raise PrivacyError(f"{steps} private steps at sampling rate {rate:g} exceed the remaining privacy budget")
        if self._order is None:
            self._order = self._best_order([(rate, 1)])
        self._rho = self._rho + steps * _cost(rate, self.noise)
        self._rate, self.steps = rate, self.steps + steps

    def spent(self) -> PrivacySpent:
        """Returns the ε that has been spent, for the δ of the budget.

        The budget is reported as exhausted if it does not allow one more step at the most recent sampling rate.
        """
        exhausted = self._rate is not None and self.affordable(self._rate, 1) == 0
        epsilon = 0.0 if not self.steps else max(0.0, float(np.min(self._rho - self._caps)) + self.budget.epsilon)
        return PrivacySpent(epsilon, self.budget.delta, exhausted)

    def state(self) -> State:
        """Returns the state for a checkpoint.

        The state holds the number of steps taken, the last sampling rate, the index of the Rényi order at which the
        budget is enforced, and the accumulated cost at each Rényi order.
        """
        return {"steps": self.steps, "rate": self._rate, "order": self._order, "rho": self._rho.tolist()}

    def load(self, state: State) -> None:
        """Restores the accountant from a result of `state()`."""
        if "rho" not in state:
            raise PrivacyError("the accountant's state has no Rényi costs; use the original privacy settings")
        rho: Array = np.array(state["rho"], np.float64)
        if rho.shape != self._rho.shape:  # broadcasting another shape could lose recorded spending
            raise PrivacyError(f"the accountant's state holds {rho.shape} costs, expected {self._rho.shape}")
        self._rho, self.steps = rho, int(state["steps"])
        self._rate, self._order = state["rate"], state["order"]

    def keep(self, state: State) -> None:
        """Ensures that a rollback does not refund privacy budget. `state` is the `state()` from before the rollback.

        If that state records more spending than this accountant, the accountant adopts the higher spending.
        """
        self._rho = np.maximum(self._rho, state["rho"])
        if state["steps"] > self.steps:
            self.steps, self._rate, self._order = state["steps"], state["rate"], state["order"]

    def _best_order(self, schedule: Sequence[tuple[float, int]]) -> int:
        """Returns the index of the Rényi order at which a schedule uses the smallest fraction of the budget."""
        total: Array = np.sum([steps * _cost(rate, self.noise) for rate, steps in schedule], axis=0)
        return int(np.argmax(self._caps.clip(min=0) / total))


@lru_cache(maxsize=64)
def least_noise(epsilon: float, delta: float, schedule: tuple[tuple[float, int], ...]) -> float:
    """Returns the smallest noise multiplier σ at which a schedule of DP-SGD steps is (ε, δ)-private by Rényi DP.

    `schedule` holds the phases of training, in order, as pairs (sampling rate q, number of steps).

    Raises:
        PrivacyError: no σ suffices, because ε is too small for the Rényi orders that are tracked.

    >>> round(least_noise(2.0, 1e-5, ((0.01, 1000),)), 2)
    1.02
    """
    accounting = import_dp_accounting()
    if _caps(epsilon, delta).max() <= 0:
        raise PrivacyError(
            f"epsilon {epsilon:g} with delta {delta:g} cannot be reached with any noise; increase epsilon or delta"
        )

    def plan(noise: float) -> Any:
        phases = [accounting.SelfComposedDpEvent(_step(rate, noise), steps) for rate, steps in schedule]
        return accounting.ComposedDpEvent(phases)

    try:
        noise = accounting.calibrate_dp_mechanism(
            lambda: accounting.rdp.RdpAccountant(ORDERS),
            plan,
            epsilon * (1 - _SLACK),
            delta,
            accounting.LowerEndpointAndGuess(LEAST_NOISE, 1.0),
        )
    except accounting.mechanism_calibration.NoBracketIntervalFoundError:  # even the smallest noise is sufficient
        return LEAST_NOISE
    return float(noise)


def _caps(epsilon: float, delta: float) -> Array:
    """Returns, for each Rényi order in `ORDERS`, the largest Rényi DP cost that still guarantees (ε, δ)-DP.

    A negative entry means that this order cannot give the guarantee.
    """
    orders = np.array(ORDERS)
    return np.asarray(epsilon - np.log1p(-1 / orders) + np.log(delta * orders) / (orders - 1))


@lru_cache(maxsize=512)
def _cost(rate: float, noise: float) -> Array:
    """Returns the Rényi cost ρ of one DP-SGD step at each order."""
    accountant = import_dp_accounting().rdp.RdpAccountant(ORDERS)
    accountant.compose(_step(rate, noise))
    return np.asarray(accountant.rdp, np.float64)


def _step(rate: float, noise: float) -> Any:
    events = import_dp_accounting()
    return events.PoissonSampledDpEvent(rate, events.GaussianDpEvent(noise))


def import_dp_accounting() -> Any:
    """Imports dp-accounting, which only DP-SGD needs."""
    try:
        import dp_accounting
    except ModuleNotFoundError as error:
        raise PrivacyError.without_extra("privacy of a network", error) from None
    return dp_accounting
