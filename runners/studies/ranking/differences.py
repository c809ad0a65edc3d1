"""The difference between the means of two settings, with its confidence interval and its test."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TypeAlias

import numpy as np

LEVEL = 0.05
"""The significance level of the two-sided tests that compare settings. It matches the 95 % intervals in figures."""

Sample: TypeAlias = Sequence[tuple[int, float]]
"""The seed and the value of each trial of a setting."""


@dataclass(frozen=True)
class Difference:
    """The mean of one setting minus that of another.

    Arguments:
        mean: the difference.
        error: its standard error, or None if a setting has only one seed. The next three values are then None too.
        low, high: the limits of its 95 % confidence interval.
        p: the two-sided p-value.
        test: a description of the test and its result.
    """

    mean: float
    error: float | None = None
    low: float | None = None
    high: float | None = None
    p: float | None = None
    test: str = "one seed gives no interval"


def difference_of(one: Sample, other: Sample) -> Difference:
    """Compares two settings by a paired t-test if they have the same seeds, and otherwise by Welch's t-test."""
    from scipy.special import stdtr  # slow to import

    seeds = [sorted(seed for seed, _ in trials) for trials in (one, other)]
    a, b = (np.array([value for _, value in sorted(trials)], float) for trials in (one, other))
    mean = 0.0 if math.isclose(a.mean(), b.mean(), rel_tol=1e-12) else float(a.mean() - b.mean())
    if min(len(set(own)) for own in seeds) < 2:
        return Difference(mean)
    paired = seeds[0] == seeds[1]
    samples = [a - b] if paired else [a, b]
    variances = np.array([sample.var(ddof=1) / len(sample) for sample in samples])
    error = math.sqrt(variances.sum())
    if error <= 1e-12 * max(np.abs(a).max(), np.abs(b).max()):  # rounding alone
        return Difference(mean, 0.0, mean, mean, 0.0 if mean else 1.0, "the same for every seed")
    freedom = 1 / ((variances / variances.sum()) ** 2 / [len(sample) - 1 for sample in samples]).sum()
    p, half = float(2 * stdtr(freedom, -abs(mean) / error)), error * critical_value(freedom)
    test = f"paired t-test over {len(a)} seeds" if paired else "Welch's t-test, seeds not paired"
    test += ", p < 0.001" if p < 0.001 else f", p = {p:.2g}"
    return Difference(mean, error, mean - half, mean + half, p, test)


def on_common_seeds(one: Sample, other: Sample) -> tuple[Sample, Sample]:
    """Restricts two samples to the seeds that both have, if there are at least two of these."""
    common = {seed for seed, _ in one} & {seed for seed, _ in other}
    if len(common) < 2:
        return one, other
    return [pair for pair in one if pair[0] in common], [pair for pair in other if pair[0] in common]


def critical_value(freedom: float) -> float:
    """Returns the half-width of Student's 95 % interval in standard errors, given the degrees of freedom."""
    from scipy.special import stdtrit

    return float(stdtrit(freedom, 1 - LEVEL / 2))
