"""The attacks that infer the members from the means and second moments of the sent rows.

A sent moment is about the mean of that statistic over the members. A ridge regression of it on the statistics of all
candidates therefore gives the members larger coefficients. An attack that scored one row at a time would treat the
other members as noise. Each attack maps `candidates`, `[n, d]`, and `sent`, `[k, d]`, to scores, `[n]`.

Source: Dinur & Nissim, *Revealing information while preserving privacy*, 2003, for reconstruction from noisy sums.
"""

from collections.abc import Callable
from functools import partial
from math import ceil

import numpy as np
from numpy.linalg import multi_dot
from numpy.typing import NDArray
from scipy.linalg import cho_factor, cho_solve, inv

from ..row_encoder import Matrix, evenly_spaced_rows

_WEAK, _MEDIUM, _STRONG = 0.1, 0.3, 1.0
"""Ridge penalties, relative to the mean eigenvalue of the Gram matrix. Noisier moments need stronger ones."""

_SPANNING_ROWS = 400
"""The number of sent rows onto whose span `projected_least_squares` projects."""

_LEAST_VARIANCE = 0.1
"""The fraction of the mean variance that is added to that of each column, so that rare values do not dominate."""

_CLUSTER_SIZE = 100
"""The number of candidates for each cluster."""

_CLUSTERS = (2, 20)
"""The minimum and maximum numbers of clusters."""

_ITERATIONS = 8
"""The number of iterations of k-means."""

_BLOCK = 2_000
"""The largest number of candidates in one regression of second moments."""

_TINY = 1e-12


def by_class(
    candidates: Matrix,
    classes: NDArray[np.int64],
    sent: Matrix,
    sent_classes: NDArray[np.int64],
    attack: Callable[[Matrix, Matrix], Matrix],
) -> Matrix:
    """Runs an attack within each class, on the columns that vary in it. Classes that it cannot attack score 0."""
    scores = np.zeros(len(candidates))
    for c in np.intersect1d(classes, sent_classes):
        alike = candidates[classes == c]
        varies = np.ptp(alike, axis=0) > 0
        if varies.any():
            scores[classes == c] = standardised(attack(alike[:, varies], sent[sent_classes == c][:, varies]))
    return scores


def standardised(scores: Matrix) -> Matrix:
    """Returns scores with the mean 0 and the variance 1, which can be compared across classes, players and attacks."""
    return np.asarray((scores - scores.mean()) / (scores.std() or 1.0))


def least_squares(candidates: Matrix, sent: Matrix, *, ridge: float = _WEAK) -> Matrix:
    """Regresses the mean of the sent rows on the candidates."""
    centre, scale = candidates.mean(axis=0), _scale(candidates)
    target = (sent.mean(axis=0) - centre) / scale
    return np.asarray(multi_dot([*_ridge((candidates - centre) / scale, ridge), target]))


def projected_least_squares(candidates: Matrix, sent: Matrix) -> Matrix:
    """Adapts `least_squares` to a mean with noise, which a generator adds to protect its rows.

    Columns are divided by their spread in the sent rows, to which the noise is usually proportional. Directions in
    which the sent rows hardly vary are ignored, because the generator has probably left them out.
    """
    mean, scale = sent.mean(axis=0), _scale(sent)
    span = (evenly_spaced_rows(sent, _SPANNING_ROWS) - mean) / scale
    offsets = (np.vstack([candidates, mean]) - candidates.mean(axis=0)) / scale
    projected = multi_dot([offsets, span.T, *_ridge(span, 0.01)])
    return np.asarray(multi_dot([*_ridge(projected[:-1], _STRONG), projected[-1]]))


def cluster_means(candidates: Matrix, sent: Matrix) -> Matrix:
    """Clusters the sent rows by k-means, and runs `least_squares` within each cluster, which has fewer members."""
    count = int(np.clip(len(candidates) // _CLUSTER_SIZE, *_CLUSTERS))
    centres = evenly_spaced_rows(sent, count)
    for _ in range(_ITERATIONS):
        clusters = _nearest_centres(sent, centres)
        inside = clusters == np.unique(clusters)[:, None]
        centres = inside / inside.sum(axis=1, keepdims=True) @ sent
    attack = partial(least_squares, ridge=_STRONG)
    return by_class(candidates, _nearest_centres(candidates, centres), centres, np.arange(len(centres)), attack)


def second_moments(candidates: Matrix, sent: Matrix) -> Matrix:
    """Regresses the covariance of the sent rows on the outer products of the centred candidates.

    The regression needs only the inner products of these matrices, which are the squared inner products of the rows.
    The rows are partly whitened first, because a member stands out most in directions of little variance. Many
    candidates are regressed in blocks, so they must be in random order.
    """
    centred = candidates - candidates.mean(axis=0)
    whitened = multi_dot(_ridge(centred, _STRONG))
    lengths = np.sqrt(np.abs(np.einsum("nd,nd->n", whitened, centred)))[:, None] + _TINY
    whitened /= lengths  # Each outer product then has the norm 1.
    excess = _mean_squares(whitened, sent - sent.mean(axis=0)) - _mean_squares(whitened, centred)
    scores = np.empty(len(candidates))
    for block in np.array_split(np.arange(len(candidates)), ceil(len(candidates) / _BLOCK)):
        gram = np.square(whitened[block] @ (centred[block] / lengths[block]).T, dtype=np.float32)
        gram[np.diag_indices_from(gram)] += _MEDIUM
        scores[block] = cho_solve(cho_factor(gram.T, overwrite_a=True), excess[block].astype(np.float32))
    return scores


def _mean_squares(directions: Matrix, rows: Matrix) -> Matrix:
    """Returns the mean squared inner product of each direction with the rows, `[n]`, by the cheaper of two ways."""
    if rows.shape[1] < len(directions):
        return np.asarray(np.einsum("nd,nd->n", directions @ (rows.T @ rows), directions)) / len(rows)
    return np.asarray(np.square(directions @ rows.T).mean(axis=1))


def _scale(rows: Matrix) -> Matrix:
    variance = rows.var(axis=0)
    return np.asarray(np.sqrt(variance + _LEAST_VARIANCE * variance.mean() + _TINY))


def _ridge(design: Matrix, ridge: float) -> list[Matrix]:
    """Returns two factors of (AAᵀ + λI)⁻¹A, `[n, d]`, which maps a target to its coefficients on the rows of A.

    λ is `ridge` times the mean eigenvalue of the smaller Gram matrix. `multi_dot` multiplies in the cheapest order.
    """
    is_wide = len(design) <= design.shape[1]
    gram = design @ design.T if is_wide else design.T @ design
    inverse = inv(gram + (ridge * gram.trace() / len(gram) + _TINY) * np.eye(len(gram)))
    return [inverse, design] if is_wide else [design, inverse]


def _nearest_centres(rows: Matrix, centres: Matrix) -> NDArray[np.int64]:
    return np.asarray((np.square(centres).sum(axis=1) / 2 - rows @ centres.T).argmin(axis=1))
