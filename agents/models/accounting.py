"""Budgets of privacy: what models spend of them, and the noise that a plan can be paid with."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...games import Privacy
from ...games.privacy import PrivacyError, PrivacySpent
from ...topology.old_names import compatible
from .protocol import State

ORDERS = (*range(2, 65), 80, 96, 128, 192, 256, 512, 1024)
"""Orders α of the Rényi divergence at which steps are counted: whole ones, whose cost is a finite sum."""

_LEAST_NOISE = 0.05
"""The noise multiplier of a budget that any noise keeps."""

_SLACK = 1e-6
"""Share of the budget that a plan leaves over, so that rounding does not cost it its last step."""


@dataclass(frozen=True)
class PrivacyPlan:
    """How a model will learn from its private rows, as far as is known before play: what noise is chosen by.

    Arguments:
        rows: n, the number of private rows, which is public.
        calls: (weight, calls): so many calls of `learn` in which the private rows have this weight together.
        public_gaps: whether it is public how many private rows lack each variable. Only then may a loss be divided by
            the number of rows that hold its variable.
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
        """(q, steps) in turn, for minibatches of `batch` rows and `steps` gradient steps a call."""
        return [(sampling_rate(weight, batch, self.rows), count * steps) for weight, count in self.calls]


def sampling_rate(weight: float, batch: int, rows: int) -> float:
    """q = min(1, a·B/n): with which probability a private row is in a minibatch.

    Arguments:
        weight: a, that of the private rows together.
        batch: B, rows of a minibatch.
        rows: n, the number of private rows.

    >>> sampling_rate(0.3, 100, 600)
    0.05
    """
    return min(1.0, weight * batch / rows)


@final
class ReleaseAccountant:
    """Accounts for statistics that are released once: the first look at them spends the whole budget.

    Arguments:
        budget: what the statistics were released with.
    """

    def __init__(self, budget: Privacy) -> None:
        self.budget = budget
        self.looked = False

    def spent(self) -> PrivacySpent:
        """Nothing, or everything: whatever is computed from a release costs no more."""
        if not self.looked:
            return PrivacySpent(0.0, 0.0)
        return PrivacySpent(self.budget.epsilon, self.budget.delta, exhausted=True)

    def state(self) -> State:
        """Whether the release was looked at."""
        return {"looked": self.looked}

    def load(self, state: State) -> None:
        """Continues as the accountant whose `state()` this is."""
        self.looked = bool(state.get("looked", False))

    def keep(self, state: State) -> None:
        """See `Accountant`."""
        self.looked = self.looked or bool(state["looked"])


@compatible
@final
class GradientAccountant:
    """Counts private gradient steps against a budget (ε, δ), by Rényi differential privacy.

    A step whose minibatch holds each private row with probability q, and whose noise multiplier is σ, costs ρ_α(q, σ)
    at each order α. Costs add up, and ε = ρ_α + log(1 − 1/α) − log(δα) / (α − 1). The budget is kept at one order, the
    one at which the plan takes the smallest share of it, so that it also holds where q is chosen on the way.

    Arguments:
        budget: ε and δ, and the noise multiplier σ where it is given.
        schedule: (q, steps) in turn as far as they are planned; None where σ is given and nothing is planned.

    Raises:
        PrivacyError: neither noise nor a plan is given; no noise keeps the plan within the budget; or the extra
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

    def __init__(self, budget: Privacy, schedule: Sequence[tuple[float, int]] | None = None) -> None:
        if budget.noise is None and not schedule:
            raise PrivacyError(
                f"privacy with epsilon {budget.epsilon:g} came without noise and without a plan; give `noise`, or the "
                "plan that noise is chosen for"
            )
        self.budget = budget
        self.noise = least_noise(budget, schedule or ()) if budget.noise is None else budget.noise
        self._caps = _caps(budget.epsilon, budget.delta)
        self._order = None if not schedule else self._best_order(schedule)
        self._rho: NDArray[np.float64] = np.zeros(len(ORDERS))
        self._rate = schedule[-1][0] if schedule else None
        self.steps = 0

    def affordable(self, rate: float, steps: int) -> int:
        """How many of so many steps with probability q = `rate` the budget still pays for."""
        order = self._best_order([(rate, 1)]) if self._order is None else self._order
        left = self._caps[order] - self._rho[order]
        if left < 0:
            return 0
        return int(min(steps, left / _cost(rate, self.noise)[order] * (1 + 1e-12)))

    def spend(self, rate: float, steps: int) -> None:
        """Counts so many steps with probability q = `rate`.

        Raises:
            PrivacyError: the budget does not pay for them.
        """
        if steps > self.affordable(rate, steps):
            raise PrivacyError(f"{steps} private steps at rate {rate:g} came, but the budget pays for fewer")
        if self._order is None:
            self._order = self._best_order([(rate, 1)])
        self._rho = self._rho + steps * _cost(rate, self.noise)
        self._rate, self.steps = rate, self.steps + steps

    def spent(self) -> PrivacySpent:
        """ε of all steps so far at the budget's δ; exhausted where one more like the last is not paid for."""
        exhausted = self._rate is not None and self.affordable(self._rate, 1) == 0
        epsilon = 0.0 if not self.steps else max(0.0, float(np.min(self._rho - self._caps)) + self.budget.epsilon)
        return PrivacySpent(epsilon, self.budget.delta, exhausted)

    def state(self) -> State:
        """The number of steps, the last rate, the position of the order, and the costs so far at all orders."""
        return {"steps": self.steps, "rate": self._rate, "order": self._order, "rho": self._rho.tolist()}

    def load(self, state: State) -> None:
        """Continues as the accountant whose `state()` this is."""
        rho: NDArray[np.float64] = np.array(state["rho"], np.float64)
        if rho.shape != self._rho.shape:  # one that numpy would stretch could forget what was spent
            raise PrivacyError(f"the accountant's state holds {rho.shape} costs, expected {self._rho.shape}")
        self._rho, self.steps = rho, int(state["steps"])
        self._rate, self._order = state["rate"], state["order"]

    @compatible
    def keep(self, state: State) -> None:
        """See `Accountant`."""
        self._rho = np.maximum(self._rho, state["rho"])
        if state["steps"] > self.steps:
            self.steps, self._rate, self._order = state["steps"], state["rate"], state["order"]

    def _best_order(self, schedule: Sequence[tuple[float, int]]) -> int:
        """Position of the order at which the steps take the smallest share of the budget."""
        total: NDArray[np.float64] = np.sum([steps * _cost(rate, self.noise) for rate, steps in schedule], axis=0)
        return int(np.argmax(np.where(self._caps > 0, self._caps, 0.0) / total))


def least_noise(privacy: Privacy, schedule: Sequence[tuple[float, int]]) -> float:
    """The least noise multiplier σ at which a plan of steps costs at most ε.

    Arguments:
        privacy: ε and δ.
        schedule: (q, steps) in turn.

    Raises:
        PrivacyError: no noise does it: ε is too small for the orders of divergence that steps are counted at.

    >>> round(least_noise(Privacy(epsilon=2.0), [(0.01, 1000)]), 2)
    1.02
    """
    return _least_noise(privacy.epsilon, privacy.delta, tuple(schedule))


@lru_cache(maxsize=64)
def _least_noise(epsilon: float, delta: float, schedule: tuple[tuple[float, int], ...]) -> float:
    accounting, rdp = _accounting()
    if _caps(epsilon, delta).max() <= 0:
        raise PrivacyError(
            f"epsilon {epsilon:g} with delta {delta:g} cannot be kept by any noise; expected more of either"
        )

    def plan(noise: float) -> Any:
        step = accounting.GaussianDpEvent(noise)
        sampled = [(accounting.PoissonSampledDpEvent(rate, step), steps) for rate, steps in schedule]
        return accounting.ComposedDpEvent([accounting.SelfComposedDpEvent(event, steps) for event, steps in sampled])

    try:
        noise = accounting.calibrate_dp_mechanism(
            lambda: rdp.RdpAccountant(ORDERS),
            plan,
            epsilon * (1 - _SLACK),
            delta,
            accounting.LowerEndpointAndGuess(_LEAST_NOISE, 1.0),
        )
    except accounting.mechanism_calibration.NoBracketIntervalFoundError:  # all noise from the least on is enough
        return _LEAST_NOISE
    return float(noise)


def _caps(epsilon: float, delta: float) -> NDArray[np.float64]:
    """What may be spent at each order for the whole to be (ε, δ)-differentially private; none where below 0."""
    orders = np.array(ORDERS)
    return np.asarray(epsilon - np.log1p(-1 / orders) + np.log(delta * orders) / (orders - 1))


@lru_cache(maxsize=512)
def _cost(rate: float, noise: float) -> NDArray[np.float64]:
    """ρ of one step at each order."""
    events, rdp = _accounting()
    accountant = rdp.RdpAccountant(ORDERS)
    accountant.compose(events.PoissonSampledDpEvent(rate, events.GaussianDpEvent(noise)))
    return np.asarray(accountant.rdp, np.float64)


def _accounting() -> tuple[Any, Any]:
    """dp-accounting, imported only by players with privacy."""
    try:
        import dp_accounting
        from dp_accounting import rdp
    except ModuleNotFoundError as error:
        raise PrivacyError.without_extra("privacy", error) from None
    return dp_accounting, rdp
