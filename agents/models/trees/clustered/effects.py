"""Estimates the additive effects of categories on the numeric columns of a table."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from scipy import sparse

from ...protocol import Array
from ..coding import Codes
from ..pairs import Coded

_SWEEPS = 5
"""The sweeps of backfitting."""

_SMALLEST_PRIOR = 0.25
"""The smallest pseudo-count that shrinks an effect. Without it, a category of one row would reproduce that row."""


class Effects(NamedTuple):
    """The effects of the `inputs`: their `tables`, each `[codes, d]`, and the `shifts` of the rows, `[n, d]`."""

    inputs: list[int]
    tables: list[Array]
    shifts: Array


def category_effects(data: Coded, scores: Array, classes: Codes, inputs: Sequence[int]) -> Effects:
    """Fits score = mean of the class + Σ_i e_i(c_i) + residual by backfitting, with random effects e_i.

    This must precede the clustering. Rows of one cluster have nearly equal scores, so no effect shows among them.

    Arguments:
        data, scores, classes: the codes, the numeric columns, `[n, d]`, and the classes of the training rows.
        inputs: the columns whose categories have effects.
    """
    effects = [np.zeros((len(data.codings[j]), scores.shape[1])) for j in inputs]
    shifts = np.zeros(scores.shape)
    for _ in range(_SWEEPS):
        within_class = scores - group_means(scores - shifts, classes, data.weights)[classes]
        for j, of_input in zip(inputs, effects, strict=True):
            codes = data.codes[:, j]
            shifts -= of_input.take(codes, 0)
            of_input[: codes.max() + 1] = _shrunk_means(within_class - shifts, codes, data.weights, data.fewest)
            shifts += of_input.take(codes, 0)
    return Effects(list(inputs), effects, shifts)


def group_means(values: Array, groups: Codes, weights: Array) -> Array:
    """Returns the weighted mean of the rows of each group, `[groups, d]`. An empty group gets 0."""
    shares = weights / np.bincount(groups, weights)[groups]
    return np.asarray(sparse.csc_array((shares, groups, np.arange(len(groups) + 1))) @ values)


def _shrunk_means(values: Array, groups: Codes, weights: Array, fewest: float) -> Array:
    """Returns the empirical Bayes estimates of the groups' deviations from the overall mean, `[groups, d]`.

    A one-way analysis of variance estimates the variances within and between the groups. A column in which the groups
    differ no more than by chance gets no effects.
    """
    masses = np.bincount(groups, weights)
    count = np.count_nonzero(masses)
    values = values - weights @ values / masses.sum()
    means = group_means(values, groups, weights)
    if not 1 < count < len(values):
        return np.zeros(means.shape)
    within = weights @ (values - means.take(groups, 0)) ** 2 / (len(values) - count)
    between = (masses @ means**2 - (count - 1) * within) / (masses.sum() - masses @ masses / masses.sum())
    priors = np.maximum(within / np.maximum(between, 1e-12), _SMALLEST_PRIOR)
    return np.asarray(means * (masses * (masses >= fewest))[:, None] / (masses[:, None] + priors))
