"""Cheap learners that predict some columns of a matrix from its other columns."""

from collections.abc import Iterator, Sequence

import numpy as np
from numpy.typing import NDArray

from .rows import Block, Matrix

_NEIGHBOURS = 10


def residuals(blocks: Sequence[Block], label: str | None, training: Matrix, test: Matrix) -> Matrix:
    """Returns the errors of each learner on the test rows, `[learners, n, d]`, with 0 for what it does not predict."""
    found = list(_ridge_residuals(blocks, training, test))
    found += [_neighbour_residuals(own, training, test) for variable, own in blocks if variable.name == label]
    return np.stack(found)


def relevance(features: Matrix, targets: Matrix) -> Matrix:
    """Returns the sum of each feature's squared correlations with the targets, `[d]`."""
    first, second = ((one - one.mean(axis=0)) / one.std(axis=0).clip(min=1e-6) for one in (features, targets))
    return np.asarray(((first.T @ second / len(first)) ** 2).sum(axis=1))


def _ridge_residuals(blocks: Sequence[Block], training: Matrix, test: Matrix) -> Iterator[Matrix]:
    """Predicts each variable from the others by ridge regression, and then each value of an array from all others.

    One inverse P of the covariance gives all regressions. The residuals of the columns B are (x P)_B (P_BB)⁻¹.
    """
    mean = training.mean(axis=0)
    centred = training - mean
    covariance = centred.T @ centred / len(centred)
    penalty = 0.02 + len(mean) / len(centred)
    precision = np.linalg.inv(covariance + penalty * np.diag(covariance.diagonal().clip(0.05, 1.0)))
    scores = (test - mean) @ precision
    by_value = scores / precision.diagonal()
    by_variable = by_value.copy()
    in_array = np.zeros(len(mean), bool)
    for variable, columns in blocks:
        if len(columns) > 1:
            by_variable[:, columns] = scores[:, columns] @ np.linalg.inv(precision[np.ix_(columns, columns)])
            in_array[columns] = bool(variable.shape)
    yield by_variable
    if in_array.any():
        yield by_value * in_array


def _neighbour_residuals(columns: NDArray[np.intp], training: Matrix, test: Matrix) -> Matrix:
    """Predicts some columns by their mean over the nearest rows. Columns that are related to them count most."""
    targets = training[:, columns]
    by_chance = 4 * len(columns) / len(training)
    weights = np.sqrt((relevance(training, targets) - by_chance).clip(min=0) + 0.002)
    weights[columns] = 0
    known, asked = training * weights, test * weights
    distances = (known**2).sum(axis=1) - 2 * asked @ known.T
    is_near = distances <= np.partition(distances, _NEIGHBOURS - 1, axis=1)[:, _NEIGHBOURS - 1, None]
    errors = np.zeros_like(test)
    errors[:, columns] = test[:, columns] - is_near @ targets / is_near.sum(axis=1, keepdims=True)
    return errors
