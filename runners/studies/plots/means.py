"""The means that a figure compares, and their confidence intervals."""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from numpy.typing import NDArray

from ..columns.declarations import range_of
from ..ranking.mean_tests import critical_value, is_rounding

SINGLE_TRIALS: dict[str, Any] = {"s": 14, "alpha": 0.5, "linewidth": 0, "zorder": 3}
"""The style of the markers of single trials beside their mean."""

_FEWEST_SEEDS = 4
"""The smallest number of seeds that get an interval. Student's is ± 13 standard errors for two, and ± 4.3 for three."""


class Sample(NamedTuple):
    """The trials that are averaged into one mean.

    Arguments:
        seeds: the seed of each trial.
        values: their values, `[trials]` or `[trials, times]`. They are logarithms on a logarithmic axis.
        name: the words with which a note refers to the sample if it is the reference.
    """

    seeds: Sequence[int]
    values: NDArray[np.float64]
    name: str

    @property
    def shows_seeds(self) -> bool:
        """Whether a figure shows the single trials in place of an interval."""
        return len(self.seeds) > 1 and len(set(self.seeds)) < _FEWEST_SEEDS


class Mean(NamedTuple):
    """The mean of a sample, the ends of its interval, and whether the other intervals refer to it."""

    value: Any
    low: Any
    high: Any
    is_reference: bool


def mean_of(values: Any, *, log: bool) -> float:
    """Returns the mean, which is geometric with `log`. It is NaN if a value is missing, or has no logarithm."""
    numbers = np.array(values, float)
    if not log:
        return float(numbers.mean())
    return float(np.exp(np.log(numbers).mean())) if (numbers > 0).all() else np.nan


def means_of(
    samples: Sequence[Sample], column: str, *, log: bool, comparable: bool = True, reference: int | None = None
) -> tuple[list[Mean], str]:
    """Returns the means with their 95 % intervals (Student's t), and a note on the intervals if there are any.

    If all samples have the same seeds, each interval is computed from the seed-by-seed differences between the sample
    and a reference sample. Otherwise each interval is computed for the sample's own mean.

    Taking differences removes the noise that a seed adds to all samples alike. A figure draws the interval of the
    differences around the sample's mean. This interval excludes the mean of the reference if and only if a paired
    t-test is significant at the 5 % level, after Bonferroni's correction. The reference is selected by its values, so
    the correction counts all pairs of samples.

    With many samples and few seeds, corrected intervals would be so wide that they hide the means. If they would span
    more standard errors than a plain interval of two seeds does, each sample gets the interval of its own mean.

    Arguments:
        samples: the samples that a figure compares.
        column: their metric.
        log: whether they hold logarithms. The results are on the original scale.
        comparable: whether their values refer to the same times, so that they can be subtracted.
        reference: the index of the reference. The default is the sample that varies least between seeds, because the
            noise of the reference enters every interval.
    """
    seeds = {tuple(sorted(set(sample.seeds))) for sample in samples}
    pairs = math.comb(len(samples), 2)
    shared = seeds.pop() if len(seeds) == 1 else ()
    can_pair = comparable and pairs > 0 and len(shared) >= _FEWEST_SEEDS
    if can_pair and critical_value(len(shared) - 1, pairs) <= critical_value(1):
        means = np.array([[one.values[np.equal(one.seeds, seed)].mean(axis=0) for seed in shared] for one in samples])
        if reference is None:
            reference = int(np.argmin([one.var(axis=0).sum() for one in means]))
        base = means[reference]
        halves = [_half_width(one - base, np.abs([*one, *base]).max(axis=0), pairs) for one in means]
        note = f"95 % intervals of within-seed differences from {samples[reference].name}"
        if pairs > 1:
            note += f", with Bonferroni's correction for all {pairs} pairs"
        if sum(not np.any(half) for half in halves) > 1:
            note += "; no interval where all seeds give the same difference"
    else:
        reference = None
        halves = [_own_half_width(sample) for sample in samples]
        note = "95 % confidence intervals of each mean over seeds"
        if pairs > 1:
            note += ", not corrected for multiple comparisons"
    if not any(map(np.any, halves)):
        reference, note = None, ""
    return [Mean(*_interval(one, halves[k], column, log), k == reference) for k, one in enumerate(samples)], note


def describe_means(most_trials: int, *, log: bool) -> str:
    """Returns the words with which a caption describes means of up to this number of trials."""
    if most_trials == 1:
        return "one trial per setting"
    return "geometric means over seeds" if log else "means over seeds"


def draw_intervals(panel: Axes, x: Any, mean: Any, low: Any, high: Any, colour: Any, *, band: bool) -> None:
    """Draws the intervals that have a width, as a band or as error bars. The arrays have the shape `[points]`."""
    wide = high > low
    if wide.any() and band and np.ptp(x) > 0:
        panel.fill_between(x, low, high, color=colour, alpha=0.18, linewidth=0)
    elif wide.any():
        lengths = [(mean - low)[wide], (high - mean)[wide]]
        panel.errorbar(x[wide], mean[wide], yerr=np.abs(lengths), fmt="none", color=colour, capsize=3)


def _interval(sample: Sample, half: Any, column: str, log: bool) -> tuple[Any, Any, Any]:
    """Returns the mean and the ends of its interval, which is cut to the values that `column` can take.

    This keeps the coverage, because the true mean lies in that range. A user's column may have the name of a built-in
    one, so the interval is not cut if the sample itself leaves the range.
    """
    mean = sample.values.mean(axis=0)
    values, mean, low, high = (np.exp(v) if log else v for v in (sample.values, mean, mean - half, mean + half))
    lowest, highest = range_of(column)
    if lowest <= values.min() and values.max() <= highest:
        return mean, np.clip(low, lowest, mean), np.clip(high, mean, np.maximum(highest, mean))
    return mean, low, high


def _own_half_width(sample: Sample) -> Any:
    if len(set(sample.seeds)) < _FEWEST_SEEDS:
        return 0.0
    return _half_width(sample.values, np.abs(sample.values).max(axis=0))


def _half_width(values: NDArray[np.float64], scale: Any, comparisons: int = 1) -> Any:
    """Returns the half-width of Student's interval, or 0 if the values differ only by rounding; see `is_rounding`."""
    n = len(values)
    error = values.std(axis=0, ddof=1) / np.sqrt(n)
    return np.where(is_rounding(error, values.mean(axis=0), scale), 0.0, error * critical_value(n - 1, comparisons))
