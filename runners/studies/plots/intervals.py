"""The confidence intervals of the means that a figure compares."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from scipy.special import stdtrit


@dataclass(frozen=True)
class Sample:
    """The trials that are averaged into one mean in a figure.

    `seeds` holds the seed of each trial. `values` holds their values, with the shape `[trials]` or `[trials, times]`.
    """

    seeds: Sequence[int]
    values: NDArray[np.float64]


@dataclass(frozen=True)
class Intervals:
    """The 95 % confidence intervals (Student's t) of several samples. A sample is a set of trials that are averaged.

    Arguments:
        halves: the half-width of each sample's interval. It is 0 for a sample with a single trial.
        reference: the index of the reference sample, if the intervals describe seed-by-seed differences from it. It is
            None if each interval describes the sample's own mean.
    """

    halves: Sequence[NDArray[np.float64]]
    reference: int | None = None

    def describe(self, reference: str) -> str:
        """Returns a caption for the intervals, or an empty string if all have zero width.

        `reference` is the name of the reference sample.
        """
        if not any(np.any(half > 0) for half in self.halves):
            return ""
        if self.reference is None:
            return "95 % confidence intervals of each mean over seeds"
        return f"95 % intervals of within-seed differences from {reference}"


def intervals_of(samples: Sequence[Sample], *, comparable: bool = True, reference: int | None = None) -> Intervals:
    """Returns a 95 % confidence interval for each of the samples that a figure compares.

    If all samples have the same seeds, each interval is computed from the seed-by-seed differences between the sample
    and a reference sample. Otherwise each interval is computed for the sample's own mean.

    Taking differences removes the noise that a seed adds to all samples alike. A figure draws the interval of the
    differences around the sample's mean. This interval excludes the mean of the reference if and only if a paired
    t-test is significant at the 5 % level.

    Arguments:
        samples: the samples that a figure compares.
        comparable: whether their values refer to the same times, so that they can be subtracted.
        reference: the index of the reference. The default is the sample that varies least between seeds, because the
            noise of the reference enters every interval.
    """
    seeds = {tuple(sorted(set(sample.seeds))) for sample in samples}
    if not comparable or len(samples) < 2 or len(seeds) > 1 or len(shared := seeds.pop()) < 2:
        return Intervals([_student(sample.values) for sample in samples])
    means = np.array([[one.values[np.equal(one.seeds, seed)].mean(axis=0) for seed in shared] for one in samples])
    if reference is None:
        reference = int(np.argmin([one.var(axis=0).sum() for one in means]))
    return Intervals([_student(one - means[reference]) for one in means], reference)


def _student(values: NDArray[np.float64]) -> NDArray[np.float64]:
    n = len(values)
    if n < 2:
        return np.zeros(values.shape[1:])
    spread = (values - values[0]).std(axis=0, ddof=1)  # exactly 0 for equal values
    return np.asarray(spread / np.sqrt(n) * stdtrit(n - 1, 0.975))
