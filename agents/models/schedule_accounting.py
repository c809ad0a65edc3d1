"""Privacy accounting for a DP-SGD schedule that is fixed in advance, with privacy loss distributions (PLD)."""

import math
from bisect import bisect_left
from collections.abc import Sequence
from functools import cache, lru_cache, reduce
from itertools import groupby
from operator import itemgetter
from typing import Any, final

from ...games import Privacy
from ...games.privacy import PrivacyError, PrivacySpent, noise_multiplier
from .accounting import LEAST_NOISE, GradientAccountant, import_dp_accounting
from .protocol import State

_Schedule = tuple[tuple[float, int], ...]

_LEAST_DELTA = 1e-9
"""The smallest δ for PLD accounting. Its Fourier transforms have rounding errors, which must stay far below δ."""

_NOISE_RATIO = 1.002
"""The ratio of neighbouring candidates for σ. On a grid, rounding errors of the processor do not show in the result."""

_STRIDE = 128
"""The number of candidates that the search skips until it has a bracket. A PLD is expensive if σ is far too small."""

_RESOLUTION = 10
"""The number of grid points of a PLD for each standard deviation of the privacy loss of a typical step."""


@final
class ScheduleAccountant:
    """The privacy accountant for DP-SGD that allows only the steps of a schedule, and calibrates the noise to them.

    It needs less noise than `GradientAccountant`, but composition of PLDs does not hold for sampling rates that are
    chosen adaptively. Each step is therefore charged at its planned rate, and may use any rate up to that one: a step
    with a lower rate is dominated by the planned step, however the rate was chosen. If a player's
    self-weight is higher than planned, its minibatches therefore shrink. A run that is resumed with more moves gets no
    further steps.

    Arguments:
        budget: ε and δ.
        schedule: the phases of training, in order, as pairs (sampling rate q, number of steps).

    Raises:
        PrivacyError: the extra `privacy` is not installed.

    Sources: Zhu, Dong & Wang, *Optimal Accounting of Differential Privacy via Characteristic Function*, 2022, for the
    composition of dominating pairs; Doroshenko et al., *Connect the Dots*, 2022; the library dp-accounting.

    >>> accountant = ScheduleAccountant(Privacy(epsilon=2.0), [(0.01, 1000)])
    >>> round(accountant.noise, 2), accountant.affordable(0.01, 5000), accountant.affordable(0.02, 1)
    (0.96, 1000, 0)
    """

    def __init__(self, budget: Privacy, schedule: Sequence[tuple[float, int]]) -> None:
        self.budget = budget
        self._planned = tuple(schedule)
        self._schedule = _merged(schedule)
        self.noise = _least_noise(budget.epsilon, budget.delta, self._schedule)
        self.steps = 0

    @property
    def max_rate(self) -> float:
        """The highest sampling rate that the next step may use. It is 1, and has no meaning, if no step is left."""
        left = self._left()
        return left[0][0] if left else 1.0

    def affordable(self, rate: float, steps: int) -> int:
        """Returns the number of steps, at most `steps`, that the rest of the schedule allows at the given rate."""
        if rate == 0:  # Such a step reads no private row.
            return steps
        allowed = 0
        for planned, count in self._left():
            if rate > planned:
                break
            allowed += count
        return min(steps, allowed)

    def spend(self, rate: float, steps: int) -> None:
        """Charges `steps` steps with the sampling rate q = `rate` to the budget.

        Raises:
            PrivacyError: the rest of the schedule does not allow that many steps at this rate.
        """
        if steps > self.affordable(rate, steps):
            raise PrivacyError(f"{steps} private steps at sampling rate {rate:g} exceed the remaining privacy budget")
        if rate > 0:
            self.steps += steps

    def spent(self) -> PrivacySpent:
        """Returns the ε of the steps so far at their planned rates, for the δ of the budget."""
        epsilon = _epsilon_after(self.steps, self.budget.epsilon, self.budget.delta, self._schedule, self.noise)
        return PrivacySpent(epsilon, self.budget.delta, exhausted=not self._left())

    def state(self) -> State:
        """Returns the state for a checkpoint: the number of steps taken, the schedule, and σ."""
        return {"steps": self.steps, "schedule": [list(phase) for phase in self._schedule], "noise": self.noise}

    def load(self, state: State) -> None:
        """Restores a result of `state()`. Its schedule and σ are adopted, because its steps were taken with them.

        Raises:
            PrivacyError: the state is from another kind of accountant, or its schedule exceeds this budget.
        """
        if "schedule" not in state:
            raise PrivacyError("the accountant's state has no schedule; use the original privacy settings")
        schedule, noise = _merged(state["schedule"]), float(state["noise"])
        is_own = (schedule, noise) == (self._schedule, self.noise)
        if not is_own and not _suffices(noise, self.budget.epsilon, self.budget.delta, schedule):
            raise PrivacyError(
                f"the saved training needs more than epsilon {self.budget.epsilon:g} with delta {self.budget.delta:g}; "
                "use the original privacy settings"
            )
        self._schedule, self.noise = schedule, noise
        self.steps = int(state["steps"])

    def keep(self, state: State) -> None:
        """Ensures that a rollback does not refund privacy budget. `state` is the `state()` from before the rollback."""
        if state["steps"] > self.steps:
            self.load(state)

    def for_state(self, state: State) -> StepAccountant:
        """Returns the accountant that can load a state. Training continues with the accounting that it began with.

        For a state of Rényi accounting, this is a new `GradientAccountant` with the same budget and schedule.
        """
        return GradientAccountant(self.budget, self._planned) if "rho" in state else self

    def _left(self) -> _Schedule:
        return _split(self._schedule, self.steps)[1]


type StepAccountant = GradientAccountant | ScheduleAccountant
"""An accountant for DP-SGD."""


def dp_sgd_accountant(budget: Privacy, schedule: Sequence[tuple[float, int]] | None) -> StepAccountant:
    """Returns the accountant of a neural network. It uses PLDs if the noise is to be calibrated to a schedule."""
    is_calibrated = budget.noise is None
    if schedule and is_calibrated and budget.delta >= _LEAST_DELTA:
        return ScheduleAccountant(budget, schedule)
    return GradientAccountant(budget, schedule)


def _merged(schedule: Sequence[Sequence[float]]) -> _Schedule:
    """Returns a schedule in which consecutive phases with equal rates are one phase."""
    runs = groupby(schedule, key=itemgetter(0))
    return tuple((float(rate), sum(int(steps) for _, steps in phases)) for rate, phases in runs)


def _split(schedule: _Schedule, steps: int) -> tuple[_Schedule, _Schedule]:
    """Returns the first `steps` steps of a schedule, and the rest."""
    first, rest = [], []
    for rate, count in schedule:
        taken = min(steps, count)
        steps -= taken
        if taken:
            first.append((rate, taken))
        if taken < count:
            rest.append((rate, count - taken))
    return tuple(first), tuple(rest)


@lru_cache(maxsize=1024)
def _least_noise(epsilon: float, delta: float, schedule: _Schedule) -> float:
    """Returns the smallest candidate for σ at which the schedule is (ε, δ)-private."""

    def noise(index: int) -> float:
        return float(f"{LEAST_NOISE * _NOISE_RATIO**index:.6g}")

    @cache
    def suffices(index: int) -> bool:
        return index >= 0 and _suffices(noise(index), epsilon, delta, schedule)

    # If σ is large, a step at the rate q costs about as much as a Gaussian mechanism with the sensitivity q.
    guess = noise_multiplier(epsilon, delta) * math.sqrt(sum(steps * rate**2 for rate, steps in schedule))
    high = math.ceil(math.log(max(guess, 1.0) / LEAST_NOISE, _NOISE_RATIO))
    while not suffices(high):
        high += _STRIDE
    while suffices(high - _STRIDE):
        high -= _STRIDE
    return noise(bisect_left(range(high), True, lo=max(0, high - _STRIDE + 1), key=suffices))


def _suffices(noise: float, epsilon: float, delta: float, schedule: _Schedule) -> bool:
    losses = _composed(schedule, noise, _interval(epsilon, delta, schedule))
    return bool(losses.get_delta_for_epsilon(epsilon) <= delta)


@lru_cache(maxsize=4096)
def _epsilon_after(steps: int, epsilon: float, delta: float, schedule: _Schedule, noise: float) -> float:
    """Returns the ε of the first steps of a schedule, all of which is known to be (`epsilon`, `delta`)-private."""
    if steps == 0:
        return 0.0
    losses = _composed(_split(schedule, steps)[0], noise, _interval(epsilon, delta, schedule))
    return min(epsilon, float(losses.get_epsilon_for_delta(delta)))


def _interval(epsilon: float, delta: float, schedule: _Schedule) -> float:
    """Returns the spacing of the grid of privacy losses. Rounding is pessimistic, so a coarse grid only adds noise.

    The loss of a Gaussian mechanism that uses the whole budget has the standard deviation 1/σ, and each of T equal
    steps contributes 1/T of its variance.
    """
    steps = sum(count for _, count in schedule)
    deviation = 1 / (noise_multiplier(epsilon, delta) * math.sqrt(steps))
    return min(1.0, deviation / _RESOLUTION)


def _composed(schedule: _Schedule, noise: float, interval: float) -> Any:
    phases = [_one_step(rate, noise, interval).self_compose(steps) for rate, steps in schedule]
    return reduce(lambda first, second: first.compose(second), phases)


@lru_cache(maxsize=64)
def _one_step(rate: float, noise: float, interval: float) -> Any:
    """Returns the PLD of one step. Replacing a row by a null row has the same PLD as removing it."""
    return import_dp_accounting().pld.privacy_loss_distribution.from_gaussian_mechanism(
        noise, sampling_prob=rate, value_discretization_interval=interval, pessimistic_estimate=True
    )
