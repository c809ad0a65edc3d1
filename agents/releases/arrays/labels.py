"""Infers the labels of private arrays from received labelled rows.

Semi-supervised EM fits a linear discriminant of the shared variables to both kinds of rows, so the exact private rows
correct the noise of the received ones. Further variables of the private rows get a second discriminant, and count as
independent of the shared ones given the class. EM also estimates the class shares, which may differ between the two.

Sources: Nigam & Ghani, *Analyzing the Effectiveness and Applicability of Co-training*, 2000; Saerens, Latinne &
Decaestecker, *Adjusting the Outputs of a Classifier to New a Priori Probabilities*, 2002.
"""

from collections.abc import Sequence

import numpy as np
from scipy.linalg import solve_triangular
from scipy.special import softmax

from ....games import Batch, Variable
from ...models.mixture.clustering import principal_factors
from ...models.numerics import normalised
from ...models.protocol import Array, Indices, Source
from ...models.sampling import row_weights

_KNOWN_CLASSES = 0.8
"""The share of all classes that the received rows must have. Rows of any other class get a wrong label for good."""

_MOST_AXES = 100
"""The largest number of principal axes of a variable."""

_ROWS_PER_AXIS = 10
"""The private rows for each axis along which EM fits them. With more axes, it would confirm any labels."""

_RIDGE = 0.1
"""The share of the mean variance that is added to each axis."""

_DOUBT = 1e-4
"""The probability that each class keeps in the first discriminant, so that the second can overrule it."""

_RECEIVED_SHARES = 0.3
"""The weight of the received class shares in the estimate of the private ones."""

_RECEIVED_WEIGHT = 2.0
"""The weight of all received rows relative to all private ones. With much less, EM drifts to other clusters."""

_STEPS = 10
_TINY = 1e-9


def inferred_labels(rows: Batch, received: Sequence[Source], label: Variable) -> Indices | None:
    """Returns the class of each row, or None if the received rows share no variable with them or lack many classes.

    >>> from nashgossip.games import Space
    >>> x, c = Variable("x", "real"), Variable("c", "categorical", categories=2)
    >>> received = Space((x, c)).batch({"x": [0, 1, 8, 9], "c": [1, 1, 0, 0]})
    >>> inferred_labels(Space((x,)).batch({"x": [2, 7]}), [Source(received, 1.0)], c).tolist()
    [1, 0]
    """
    shared = max(([v for v in rows.space if v.name in one.batch.space] for one in received), key=len, default=[])
    if not shared:
        return None
    teachers = [source for source in received if all(v.name in source.batch.space for v in shared)]
    classes, positions = np.unique(np.concatenate([one.batch[label.name] for one in teachers]), return_inverse=True)
    if len(classes) < _KNOWN_CLASSES * (label.categories or 0):
        return None

    z, taught = _coordinates(shared, rows, [source.batch for source in teachers])
    members = np.eye(len(classes))[positions] * normalised(row_weights(teachers))[:, None]
    further = [variable for variable in rows.space if variable not in shared]
    posteriors = _posteriors(z, taught, members, _further_coordinates(further, rows))
    return np.asarray(classes[posteriors.argmax(axis=1)])


def _posteriors(z: Array, taught: Array, members: Array, further: Array | None) -> Array:
    """Returns p(class | private row), `[n, classes]`.

    Arguments:
        z, taught: the private and the received rows in the shared coordinates, `[n, k]` and `[m, k]`.
        members: the weight of each received row in each class, `[m, classes]`, with the sum 1.
        further: the other coordinates of the private rows, if they have any.
    """
    received_shares = members.sum(axis=0)
    posteriors = softmax(np.log(received_shares) - _distances(z, taught, members) / 2, axis=1)
    both = np.vstack([taught, z])
    members = members * (_RECEIVED_WEIGHT * len(z))
    for _ in range(_STEPS):
        shares = (1 - _RECEIVED_SHARES) * posteriors.mean(axis=0) + _RECEIVED_SHARES * received_shares
        distances = _distances(z, both, np.vstack([members, posteriors]))
        distances *= _without_itself(posteriors, members.sum(axis=0))
        scores = np.log(shares * (softmax(-distances / 2, axis=1) + _DOUBT))
        if further is not None:
            scores -= _distances(further, further, posteriors) * _without_itself(posteriors, 1.0) / 2
        posteriors = softmax(scores, axis=1)
    return posteriors


def _without_itself(posteriors: Array, other_weights: Array | float) -> Array:
    """Returns the factors by which squared distances grow if each row is left out of the means, `[n, classes]`."""
    sizes = posteriors.sum(axis=0) + other_weights
    return np.asarray((sizes / (sizes - posteriors)) ** 2)


def _distances(z: Array, fitted: Array, members: Array) -> Array:
    """Returns the squared Mahalanobis distance of each row of `z` from each class of the `fitted` rows.

    Arguments:
        members: the weight of each fitted row in each class, `[m, classes]`.
    """
    sizes = members.sum(axis=0) + _TINY
    means = members.T @ fitted / sizes[:, None]
    within = ((fitted.T * members.sum(axis=1)) @ fitted - (means.T * sizes) @ means) / sizes.sum()
    within += (_RIDGE * within.diagonal().mean() + _TINY) * np.eye(len(within))
    root = np.linalg.cholesky(within)
    points = solve_triangular(root, z.T, lower=True)
    centres = solve_triangular(root, means.T, lower=True)
    return np.asarray((points**2).sum(axis=0)[:, None] - 2 * points.T @ centres + (centres**2).sum(axis=0))


def _further_coordinates(variables: Sequence[Variable], rows: Batch) -> Array | None:
    """Returns the rows along as many principal axes of these variables as they can fit, or None if that is none."""
    count = len(rows) // _ROWS_PER_AXIS
    if not variables or not count:
        return None
    z, _ = _coordinates(variables, rows, [rows])
    return z @ _principal_axes(z, count).T


def _coordinates(variables: Sequence[Variable], rows: Batch, reference: Sequence[Batch]) -> tuple[Array, Array]:
    """Returns the rows and the reference rows along the principal axes that each variable has in the reference."""
    of_rows = []
    of_reference = []
    for variable in variables:
        x = _numbers(variable, [rows])
        fitted = _numbers(variable, reference)
        is_measured = np.isfinite(x).any(axis=0) & np.isfinite(fitted).any(axis=0)
        centre = np.nanmean(fitted[:, is_measured], axis=0)
        x = np.nan_to_num(x[:, is_measured] - centre)
        fitted = np.nan_to_num(fitted[:, is_measured] - centre)
        variances = fitted.var(axis=0)
        # The pixels of an image have one unit, and those that hardly vary must not be amplified.
        scale = np.sqrt((variances.mean() if len(variable.shape) > 1 else variances) + _TINY)
        fitted /= scale
        axes = _principal_axes(fitted, _MOST_AXES)
        fitted = fitted @ axes.T
        spread = np.sqrt(fitted.var(axis=0).mean() + _TINY)
        of_rows.append(x / scale @ axes.T / spread)
        of_reference.append(fitted / spread)
    return np.hstack(of_rows), np.hstack(of_reference)


def _numbers(variable: Variable, batches: Sequence[Batch]) -> Array:
    values = np.concatenate([batch[variable.name].reshape(len(batch), -1) for batch in batches])
    if variable.categories is not None:
        values = values == np.arange(variable.categories)
    return np.asarray(values, np.float64)


def _principal_axes(centred: Array, count: int) -> Array:
    """Returns at most `count` orthonormal directions of the largest variance, `[k, d]`."""
    if centred.shape[1] <= count:
        return np.eye(centred.shape[1])
    factors = principal_factors(centred.astype(np.float32), min(count, len(centred)), np.random.default_rng(0))
    return np.asarray(factors / (np.linalg.norm(factors, axis=1, keepdims=True) + _TINY), np.float64)
