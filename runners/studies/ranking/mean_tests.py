"""The test of whether two settings have the same mean over seeds."""

import math
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, final

from ....topology._support.values.mappings import by_key

LEVEL = 0.05
"""The significance level of the two-sided tests that compare settings. It matches the 95 % intervals in figures."""

_DOUBLE, _SINGLE = 1e-12, 1e-6
"""Bounds on the relative rounding error of a metric that was computed in double or in single precision."""


@final
class SeedValues:
    """The value of one setting with each seed. It must have at least one.

    Attributes:
        by_seed: the values.
        mean, error: their mean and its standard error, which is 0 for a single value.
        scale: the largest magnitude of a value.
    """

    def __init__(self, by_seed: Mapping[Hashable, float]) -> None:
        self.by_seed = by_seed
        self.mean, self.error = _mean_and_error(list(by_seed.values()))
        self.scale = max(map(abs, by_seed.values()))

    @staticmethod
    def of(trials: Iterable[tuple[Hashable, float]]) -> SeedValues:
        """Collects pairs of a seed and a value. Trials with the same seed are not independent, and are averaged."""
        groups = by_key(trials)
        return SeedValues({seed: sum(values) / len(values) for seed, values in groups.items()})


@dataclass(frozen=True)
class Difference:
    """The mean of one setting minus that of another.

    `low`, `high` and `p` apply to a single comparison that was planned before the results were seen. The adjusted
    values allow for all pairs of the study's settings.

    Arguments:
        mean: the difference.
        error: its standard error, or None if a setting has only one seed. Limits and p-values are then None too.
        low, high: the limits of its 95 % confidence interval, or None if all seeds give the same difference.
        p: the two-sided p-value.
        test: a description of the test and its result.
        adjusted_low, adjusted_high: the limits with Bonferroni's correction.
        adjusted_p: the p-value with the `correction`.
        correction: the procedure and the number of comparisons, in words. It is empty if there are only two settings.
    """

    mean: float
    error: float | None = None
    low: float | None = None
    high: float | None = None
    p: float | None = None
    test: str = "one seed gives no interval"
    adjusted_low: float | None = None
    adjusted_high: float | None = None
    adjusted_p: float | None = None
    correction: str = ""


def compare_means(one: SeedValues, other: SeedValues, comparisons: int = 1) -> Difference:
    """Compares two settings by a paired t-test over their common seeds, or by Welch's if they share fewer than two.

    Values that do not vary between seeds have no t-statistic. This happens by chance with coarse scores, such as
    accuracies on few rows, so an exact test is made instead, and there is no interval. The adjusted limits allow for
    this number of `comparisons`.

    >>> one, other = SeedValues({1: 0.8, 2: 0.7, 3: 0.9}), SeedValues({1: 0.7, 2: 0.6, 3: 0.8})
    >>> compare_means(one, other).p, compare_means(one, other).low
    (0.25, None)
    """
    scale = max(one.scale, other.scale)
    differences = [value - other.by_seed[seed] for seed, value in one.by_seed.items() if seed in other.by_seed]
    if len(differences) > 1:
        return _paired(differences, scale, comparisons)
    return _unpaired(one, other, scale, comparisons)


@lru_cache(maxsize=1024)
def critical_value(freedom: float, comparisons: int = 1) -> float:
    """Returns the half-width of Student's 95 % interval in standard errors, given the degrees of freedom.

    By Bonferroni's inequality, the intervals of all `comparisons` hold together with a probability of at least 95 %.
    """
    from scipy.special import stdtrit  # slow to import

    return -float(stdtrit(freedom, LEVEL / 2 / comparisons))


def is_rounding(error: Any, mean: Any, scale: Any) -> Any:
    """Returns whether the standard error of a difference is only rounding noise. It takes numbers or arrays.

    `scale` is the largest magnitude of the subtracted values. An error as large as the noise of single precision can be
    real, so it counts as rounding only if it is also negligible beside the difference `mean`.
    """
    return (error <= _DOUBLE * scale) | ((error <= _SINGLE * scale) & (error <= 1e-3 * abs(mean)))


def p_text(p: float) -> str:
    """Formats a p-value.

    >>> p_text(0.0312), p_text(1e-5)
    ('p = 0.031', 'p < 0.001')
    """
    return "p < 0.001" if p < 0.001 else f"p = {p:.2g}"


def _paired(differences: Sequence[float], scale: float, comparisons: int) -> Difference:
    n = len(differences)
    mean, error = _mean_and_error(differences)
    mean = _without_rounding(mean, scale)
    if is_rounding(error, mean, scale):
        p = 2 * 0.5**n if mean else 1.0
        return Difference(mean, 0.0, p=p, test=f"the same for every seed; sign test over {n} seeds, {p_text(p)}")
    return _t_test(mean, error, n - 1, comparisons, f"paired t-test over {n} seeds")


def _unpaired(one: SeedValues, other: SeedValues, scale: float, comparisons: int) -> Difference:
    n, m = len(one.by_seed), len(other.by_seed)
    mean = _without_rounding(one.mean - other.mean, scale)
    if min(n, m) < 2:
        return Difference(mean)
    error = math.hypot(one.error, other.error)
    if is_rounding(error, mean, scale):
        # Only one way to divide the trials between the settings separates their values in each direction.
        p = 2 / math.comb(n + m, n) if mean else 1.0
        test = f"the same for every seed; permutation test, seeds not paired, {p_text(p)}"
        return Difference(mean, 0.0, p=p, test=test)
    freedom = 1 / ((one.error / error) ** 4 / (n - 1) + (other.error / error) ** 4 / (m - 1))
    return _t_test(mean, error, freedom, comparisons, "Welch's t-test, seeds not paired")


def _t_test(mean: float, error: float, freedom: float, comparisons: int, name: str) -> Difference:
    from scipy.special import stdtr  # slow to import

    p = float(2 * stdtr(freedom, -abs(mean) / error))
    half = error * critical_value(freedom)
    wide = error * critical_value(freedom, comparisons)
    return Difference(mean, error, mean - half, mean + half, p, f"{name}, {p_text(p)}", mean - wide, mean + wide)


def _mean_and_error(values: Sequence[float]) -> tuple[float, float]:
    n = len(values)
    mean = sum(values) / n
    if n < 2:
        return mean, 0.0
    return mean, math.dist(values, [mean] * n) / math.sqrt(n * (n - 1))


def _without_rounding(difference: float, scale: float) -> float:
    return 0.0 if abs(difference) <= _DOUBLE * scale else difference
