"""A membership inference attack that examines each message separately."""

from collections.abc import Sequence

import numpy as np

from ....agents.models.sampling import classes_of
from ....games import Batch
from ..auc import FEWEST_ROWS
from ..row_encoder import Matrix, RowEncoder

_RANK = 20
"""The largest number of principal components of one class in a message."""

_MOST_ROWS = 200
"""The largest number of rows from which these components are computed."""


def closest_message(encoder: RowEncoder, rows: Batch, messages: Sequence[Batch], label: str | None) -> Matrix:
    """Scores each row by how much better one message explains it than the others do, `[n]`.

    A message explains a row that lies near the principal subspace of its rows of that class. A forwarded generator
    makes up much of one message but little of all messages together, so attacks on the pooled rows miss its leak.
    """
    score = np.zeros(len(rows))
    classes = classes_of(rows, label)
    for c in np.unique(classes):
        points = encoder.encode(rows.select(classes == c))
        samples = (one.select(np.flatnonzero(classes_of(one, label) == c)[:_MOST_ROWS]) for one in messages)
        fits = [_closeness(points, encoder.encode(sample)) for sample in samples if len(sample) >= FEWEST_ROWS]
        if fits:
            excess = np.stack(fits)
            excess -= np.median(excess, axis=1, keepdims=True)  # Some messages explain all rows well.
            excess -= np.median(excess, axis=0)  # Some rows are typical of all messages.
            score[classes == c] = (excess / (excess.std(axis=1, keepdims=True) + 1e-6)).max(axis=0)
    return np.asarray(score.round(6))  # Rounding keeps equal rows tied.


def _closeness(points: Matrix, sample: Matrix) -> Matrix:
    """Returns the negative log of each point's squared distance from the principal subspace of a sample."""
    mean = sample.mean(axis=0)
    centred = sample - mean
    rank = min(_RANK, min(sample.shape) // 2)
    _, combinations = np.linalg.eigh(centred @ centred.T)
    axes, _ = np.linalg.qr(centred.T @ combinations[:, len(sample) - rank :])
    offsets = points - mean
    residuals = np.einsum("nd,nd->n", offsets, offsets) - np.square(offsets @ axes).sum(axis=1)
    return np.asarray(-np.log(residuals.clip(1e-3)))
