"""The means that a figure compares, and their confidence intervals."""

import math
from typing import Any

import numpy as np
import pandas as pd

from ..columns.declarations import declaration_of
from ..ranking.mean_tests import critical_value, is_rounding
from ..ranking.objective import Objective

_FEWEST_SEEDS = 4
"""The smallest number of seeds that get an interval. Student's is ± 13 standard errors for two, and ± 4.3 for three."""


def mean_of(values: Any, *, log: bool) -> float:
    """Returns the mean, which is geometric with `log`. It is NaN if a value is missing, or has no logarithm."""
    numbers = np.array(values, float)
    if not log:
        return float(numbers.mean())
    return float(np.exp(np.log(numbers).mean())) if (numbers > 0).all() else np.nan


def means_of(
    values: pd.DataFrame, column: str, *, log: bool, comparable: bool = True, objective: Objective | None = None
) -> tuple[pd.DataFrame, str]:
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
        values: a frame like that of `values_of`. Its column `sample` numbers the points or the curves that are
            compared, `step` the positions along a curve, and `name` has the words by which the note refers to a sample.
        column: the metric in `y`.
        log: whether the means are geometric.
        comparable: whether the steps of all samples are the same times, so that they can be subtracted.
        objective: if it ranks by `column`, the best sample is the reference. Otherwise that is the sample that varies
            least between seeds, because the noise of the reference enters every interval.

    Returns:
        The note, after a frame with a row for each sample and step. `y` and `alone` are means, and `low` and `high` the
        ends of the interval. `shows_seeds` marks the means whose few trials are drawn in place of an interval, and
        `is_reference` marks the reference.
    """
    index, heights = ["sample", "step"], ["y", "alone"]
    scaled = values.copy()
    if log:
        scaled[heights] = np.log(values[heights].where(values[heights] > 0))
    points = scaled.groupby(index)
    means = points.first()
    means[heights] = points[heights].mean(skipna=False)
    has_few = points["seed"].nunique() < _FEWEST_SEEDS
    means["shows_seeds"] = has_few & (points.size() > 1)

    by_seed = scaled.pivot_table("y", index, "seed")
    size = by_seed.abs().max(axis=1)
    freedom, pairs = by_seed.shape[1] - 1, math.comb(values["sample"].nunique(), 2)
    reference = None
    can_pair = comparable and pairs and not has_few.any() and by_seed.notna().all(axis=None)
    if can_pair and critical_value(freedom, pairs) <= critical_value(1):
        costs = by_seed.var(axis=1)
        if objective and objective.column == column:
            costs = -means.y if objective.maximise else means.y
        reference = costs.groupby("sample").sum().idxmin()
        differences = by_seed.sub(by_seed.loc[reference], level="step")
        error = differences.sem(axis=1)
        size = size.clip(lower=size.loc[reference].reindex(size.index, level="step"))
        half = error.mask(is_rounding(error, differences.mean(axis=1), size), 0) * critical_value(freedom, pairs)
        note = f"95 % intervals of within-seed differences from {means['name'].loc[reference, 0]}"
        if pairs > 1:
            note += f", with Bonferroni's correction for all {pairs} pairs"
        if (half.groupby("sample").max() == 0).sum() > 1:
            note += "; no interval where all seeds give the same difference"
    else:
        error = points["y"].sem()
        critical = points.size().map({count: critical_value(count - 1) for count in points.size().unique()})
        half = (error * critical).mask(has_few | is_rounding(error, means.y, size), 0)
        note = "95 % confidence intervals of each mean over seeds"
        if pairs > 1:
            note += ", not corrected for multiple comparisons"
    if not half.any():
        reference, note = None, ""

    means = means.assign(low=means.y - half, high=means.y + half).reset_index()
    means["is_reference"] = means["sample"] == reference
    if log:
        heights += ["low", "high"]
        means[heights] = np.exp(means[heights])
    # Cutting keeps the coverage, because the true mean lies within the limits of its metric. A user's column may have
    # the name of a built-in one and other limits.
    if (metric := declaration_of(column)) and values.y.between(*metric.limits).all():
        means[["low", "high"]] = means[["low", "high"]].clip(*metric.limits)
    return means, note


def describe_means(most_trials: int, *, log: bool) -> str:
    """Returns the words with which a caption describes means of up to this number of trials."""
    if most_trials == 1:
        return "one trial per setting"
    return "geometric means over seeds" if log else "means over seeds"
