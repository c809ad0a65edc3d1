"""Compares how the variables depend on each other, by training on synthetic rows and testing on real ones (TSTR).

Each variable is predicted from the others, once by a model of the generated rows, and once by a cross-validated model
of the training mixture. Both are tested on the mixture, and on the private rows alone. The second test still finds an
error that all neighbours repeat. The learners have a closed form, because every player runs them.

Source: Esteban, Hyland & Rätsch, *Real-valued (medical) time series generation with recurrent conditional GANs*, 2017.
"""

from collections.abc import Iterator, Sequence
from itertools import permutations
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...models.protocol import Array
from ...models.sampling import allocated_indices
from ..results import Difference
from .rows import FEWEST_ROWS, Block, ComparedRows, Matrix, effective_size, scattered

_TOLERANCE, _TOLERANCE_OF_LABEL = 0.25, 0.15
"""The share of the explained variance that may be lost with any number of rows."""

_OTHER_SOURCES = 0.4
"""The tolerance grows by this multiple of the weight of the sources that lack the variables. They add other rows."""

_LEAST_EXPLAINED, _LEAST_OF_LABEL = 0.5, 0.3
"""A loss is measured against at least this share of the variance, even if less is explained."""

_LEAST_VARIANCE = 0.05
"""The variance that is assumed for an almost constant variable, such as a rare class."""

_STANDARD_ERRORS = 4.0

_FEWEST_INFORMATIVE = 12
"""The number of rows that must carry the variance of a predicted variable, as the few ones of a rare flag do.

With fewer, the learners fit noise, which the standard error over the test rows does not show.
"""

_FEWEST_DISTINCT = 100
"""With fewer distinct rows, equal ones are taken for the usual repetitions of categories, and not for copies."""

_MOST_VIEWS, _MOST_COLUMNS = 4, 160


_NEIGHBOURS = 10


def utility_differences(rows: ComparedRows, label: str | None, rng: np.random.Generator) -> Iterator[Difference]:
    """Yields the loss of each prediction, on the variables of the private rows and of some messages."""
    for names, has_names in list(rows.views.items())[:_MOST_VIEWS]:
        blocks = [block for block in rows.blocks if block.variable.name in names]
        if has_names.sum() < FEWEST_ROWS or sum(block.variable.size for block in blocks) < 2:
            continue
        weights = rows.weights[has_names]
        mixture = rows.mixture[has_names]
        columns, blocks = _narrowed(blocks, mixture, label)
        mixture = mixture[:, columns]
        generated = _with_gaps(rows.generated[:, columns], mixture, weights, rng)
        yield from _differences(blocks, label, mixture, weights, rows.is_private[has_names], generated, rng)


def _differences(
    blocks: Sequence[Block],
    label: str | None,
    mixture: Matrix,
    weights: Array,
    is_private: NDArray[np.bool_],
    generated: Matrix,
    rng: np.random.Generator,
) -> Iterator[Difference]:
    """Yields the loss of each variable on all rows of the mixture, and then on its private rows."""
    is_known = ~np.isnan(mixture)
    centre = (weights @ np.nan_to_num(mixture) / np.maximum(weights @ is_known, 1e-12)).astype(np.float32)
    mixture = np.where(is_known, mixture - centre, 0)
    candidates = _candidates(np.nan_to_num(generated - centre), weights.sum())
    found = np.stack([residuals(blocks, label, training, mixture) for training in candidates])
    reference = _cross_validated(blocks, label, mixture, weights, len(generated), rng)

    # From here on, the last axis is that of the variables, and the one before it is that of the rows.
    firsts = [block.columns[0] for block in blocks]
    spread = np.add.reduceat(mixture**2, firsts, axis=-1)
    of_generated = np.add.reduceat(found**2, firsts, axis=-1)
    of_mixture = np.add.reduceat(reference**2, firsts, axis=-1)
    known = weights[:, None] * is_known[:, firsts]
    is_label = np.array([block.variable.name == label for block in blocks])
    least = np.where(is_label, _LEAST_OF_LABEL, _LEAST_EXPLAINED) * np.maximum(_means(spread, known), _LEAST_VARIANCE)
    tolerance = np.where(is_label, _TOLERANCE_OF_LABEL, _TOLERANCE) + _OTHER_SOURCES * (1 - weights.sum())
    informative = effective_size(known * spread) * min(len(generated) / len(mixture), 1)
    for tested in (known, known * is_private[:, None]):
        explained = np.maximum(_means(spread - of_mixture, tested), least)
        means, errors = _mean_losses((of_generated - of_mixture) / explained[:, None], tested)
        limits = np.maximum(tolerance + errors, _STANDARD_ERRORS * errors)
        has_enough_rows = (effective_size(tested) >= FEWEST_ROWS) & (informative >= _FEWEST_INFORMATIVE)
        for k in np.flatnonzero(has_enough_rows).tolist():
            worst = np.argmax(means[:, k] / limits[:, k])
            yield Difference(blocks[k].variable.name, "utility", float(means[worst, k]), float(limits[worst, k]))


def _cross_validated(
    blocks: Sequence[Block], label: str | None, mixture: Matrix, weights: Array, count: int, rng: np.random.Generator
) -> Matrix:
    """Returns the `residuals` of each half of the mixture, after training on `count` rows drawn from the other half."""
    halves = _halves(mixture, rng)
    found = []
    for held_out, others in permutations(halves):
        training = others[allocated_indices(weights[others] / weights[others].sum(), count, rng)]
        found.append(residuals(blocks, label, mixture[training], mixture[held_out]))
    return np.concatenate(found, axis=1)[:, np.argsort(np.concatenate(halves))]


def _halves(mixture: Matrix, rng: np.random.Generator) -> list[NDArray[np.intp]]:
    """Divides the rows at random. Copies stay together, or the learners would be tested on rows that they know."""
    keys = (mixture * rng.random(mixture.shape[1])).sum(axis=1)
    distinct, groups = np.unique(keys, return_inverse=True)
    if len(distinct) < _FEWEST_DISTINCT:
        return np.array_split(rng.permutation(len(mixture)), 2)
    is_first = rng.permutation(len(distinct))[groups] % 2 == 0
    return [np.flatnonzero(is_first), np.flatnonzero(~is_first)]


def _mean_losses(losses: Array, weights: Array) -> tuple[Array, Array]:
    """Returns the mean loss of the best candidate, and its standard error, each `[learners, k]`.

    Arguments:
        losses: the loss of each row, `[candidates, learners, n, k]`.
        weights: the weights of the rows, `[n, k]`.
    """
    best = _means(losses, weights).argmin(axis=0)
    losses = np.take_along_axis(losses, best[None, :, None], axis=0)[0]
    means = _means(losses, weights)
    variances = _means((losses - means[:, None]) ** 2, weights)
    return means, np.sqrt(variances / np.maximum(effective_size(weights), 1))


def _candidates(generated: Matrix, share: float) -> list[Matrix]:
    """Returns the sets of generated rows of which one must pass, given the `share` of the sources with the variables.

    The other sources may have another population. The second set leaves out the rows that differ most from the tested
    ones, whose mean is 0, by a linear discriminant.
    """
    count = max(round(share * len(generated)), FEWEST_ROWS)
    if count > 0.95 * len(generated):
        return [generated]
    covariance = np.cov(generated.T) + np.eye(generated.shape[1])
    scores = generated @ np.linalg.solve(covariance, generated.mean(axis=0))
    return [generated, generated[np.argsort(scores, kind="stable")[:count]]]


def _means(values: NDArray[Any], weights: Array) -> Array:
    """Returns the weighted means over the rows, given values `[..., n, k]` and weights `[n, k]`."""
    return np.asarray((values * weights).sum(axis=-2) / np.maximum(weights.sum(axis=0), 1e-12))


def _narrowed(blocks: Sequence[Block], mixture: Matrix, label: str | None) -> tuple[NDArray[np.intp], list[Block]]:
    """Returns at most about `_MOST_COLUMNS` columns, and the blocks among these. The label keeps all its columns.

    Half are scattered, with as many for each variable. The others are those that depend most on the label.
    """
    columns = np.concatenate([block.columns for block in blocks])
    if len(columns) > _MOST_COLUMNS:
        target = next((block.columns for block in blocks if block.variable.name == label), columns[:0])
        count = _MOST_COLUMNS // 2 if len(target) else _MOST_COLUMNS
        chosen = np.concatenate([own[scattered(len(own), max(count // len(blocks), 1))] for _, own in blocks])
        relevant = columns[:0]
        if len(target):
            filled = np.nan_to_num(mixture)
            relevant = columns[np.argsort(-relevance(filled[:, columns], filled[:, target]), kind="stable")]
        columns = np.unique(np.r_[chosen[scattered(len(chosen), count)], relevant[: _MOST_COLUMNS - count], target])
    kept = [Block(variable, np.flatnonzero(np.isin(columns, own))) for variable, own in blocks]
    return columns, [block for block in kept if len(block.columns)]


def _with_gaps(generated: Matrix, mixture: Matrix, weights: Array, rng: np.random.Generator) -> Matrix:
    """Gives complete columns the gaps of the mixture. A learner that has seen none would fail on them."""
    gaps = np.isnan(mixture)[rng.permutation(allocated_indices(weights / weights.sum(), len(generated), rng))]
    return np.where(gaps & ~np.isnan(generated).any(axis=0), np.float32(np.nan), generated)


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
