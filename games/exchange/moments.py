"""The counts, means, variances and ranges of rows, on which players agree before they train one network.

The agreement costs no bytes, and attacks do not alter it, which favours the methods that exchange parameters.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array
from ...topology._support.values.mappings import by_key
from ..space import Batch
from ..variables.variable import Variable, is_numeric_scalar


class Moments(NamedTuple):
    """The `mean` and `variance`, `[width]`, of one variable in the `rows` that have it. Categories are one-hot."""

    rows: int
    mean: Array
    variance: Array


class Extent(NamedTuple):
    """The moments of one variable, and the least and the largest of each of its values, `[size]`."""

    moments: Moments
    low: Array
    high: Array


@dataclass(frozen=True, eq=False)
class LabelledRows:
    """A summary of the rows on which a network trains, which are those with the label and another variable.

    Arguments:
        label: the name of the class variable or of the numeric target.
        rows: the number of these rows.
        moments: the moments of the other variables and of a numeric target, by name. A single array has them only if
            it is standardised.
    """

    label: str
    rows: int
    moments: Mapping[str, Moments]

    @staticmethod
    def of(
        parts: Sequence[Batch], variables: Sequence[Variable], label: str, *, standardise: bool = False
    ) -> LabelledRows:
        """Summarises a player's private rows for a network over `variables`."""
        inputs = [v for v in variables if v.name != label and v.gap_of is None]
        labelled = [part for part in parts if label in part.space and any(v.name in part.space for v in inputs)]
        rows = sum(map(len, labelled))
        if len(inputs) == 1 and inputs[0].shape and not standardise:
            inputs = []
        targets = [v for v in variables if v.name == label and is_numeric_scalar(v)]
        moments = {}
        for variable in (*inputs, *targets):
            if values := [part[variable.name] for part in labelled if part and variable.name in part.space]:
                moments[variable.name] = _moments(variable, np.concatenate(values))
        return LabelledRows(label, rows, moments)


def pooled_moments(summaries: Sequence[LabelledRows]) -> dict[str, Moments]:
    """Returns the moments of all rows together. Their variance includes the spread between the players' means."""
    groups = by_key((name, moments) for summary in summaries for name, moments in summary.moments.items())
    return {name: _pooled(group) for name, group in groups.items()}


def pooled_extents(parts: Sequence[Batch]) -> dict[str, Extent]:
    """Returns the extent of each variable in all these rows together."""
    groups = by_key((v, part[v.name].reshape(len(part), -1)) for part in parts if part for v in part.space)
    extents = {}
    for variable, group in groups.items():
        low = np.min([values.min(axis=0) for values in group], axis=0).astype(np.float64)
        high = np.max([values.max(axis=0) for values in group], axis=0).astype(np.float64)
        extents[variable.name] = Extent(_pooled([_moments(variable, values) for values in group]), low, high)
    return extents


def _moments(variable: Variable, values: NDArray[np.generic]) -> Moments:
    rows = len(values)
    columns = values.reshape(rows, -1)
    if variable.categories is None:
        numbers = columns.astype(np.float64)
        offsets = numbers - numbers[0]  # A constant column then has a variance of exactly 0.
        return Moments(rows, numbers[0] + offsets.mean(axis=0), offsets.var(axis=0))
    shares = np.concatenate([np.bincount(column, minlength=variable.categories) for column in columns.T]) / rows
    return Moments(rows, shares, shares * (1 - shares))


def _pooled(group: Sequence[Moments]) -> Moments:
    rows = [one.rows for one in group]
    mean = np.average([one.mean for one in group], axis=0, weights=rows)
    variance = np.average([one.variance + (one.mean - mean) ** 2 for one in group], axis=0, weights=rows)
    return Moments(sum(rows), mean, variance)
