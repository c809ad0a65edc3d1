"""A player's check that generated images can stand in for its private images, for `own_rows="auto"`."""

from collections.abc import Callable, Sequence

import numpy as np
from numpy.typing import NDArray

from ...games import Batch
from ...games.folds import folds_of
from ..models.encoding import Inputs
from ..models.protocol import Source
from ..models.sampling import class_weights

_ROWS = 1000
"""The most rows that the check takes from one source, which bounds its cost."""

_FOLDS = 10

_MARGIN = 0.05
"""The accuracy that a classifier may fall short by. It exceeds two standard errors of an accuracy on `_ROWS` rows."""


def misses_private_images(
    classify: Callable[[Batch], NDArray[np.int64]], inputs: Inputs, sources: Sequence[Source]
) -> bool:
    """Returns whether a classifier that has learned only from generated images is too poor on the private ones.

    Its accuracy on the private images estimates that on real images of all classes. The alternative is to train on the
    private images. That scores at least as training alone does on all classes, and at most about as it does on the
    player's own. Both are estimated by cross-validating a nearest-neighbour classifier on the private images.

    The required accuracy is their harmonic mean. It stays near the lower one for a player with few of the classes,
    because there the realism of an image is most misleading as a clue to its class.

    Arguments:
        classify: returns the predicted class of each row.
        inputs: the classifier's encoding of rows.
        sources: the private and the received rows, over the variables of the classifier.
    """
    private = [source.batch for source in inputs.labelled(sources) if source.own]
    if not private:
        return False
    rows = _sample(max(private, key=len))
    labels = rows[inputs.label]
    images = inputs.encode(rows)
    distances = _distances(images, images)
    [folds] = folds_of([rows], _FOLDS)
    distances[folds[:, None] == folds] = np.inf
    is_right = labels[distances.argmin(axis=1)] == labels
    if not is_right.any():
        return False
    recalls = np.bincount(labels, is_right) / np.bincount(labels).clip(1)
    on_all_classes = recalls.sum() / np.count_nonzero(class_weights(sources, inputs.label))
    required = 2 / (1 / on_all_classes + 1 / is_right.mean())
    return bool(np.mean(classify(rows) == labels) < required - _MARGIN)


def nearest_classes(inputs: Inputs, labelled: Sequence[Source], rows: Batch) -> NDArray[np.int64]:
    """Returns for each row the class of the nearest image in a sample of the `labelled` sources, `[n]`."""
    images, labels, _ = inputs.examples([source._replace(batch=_sample(source.batch)) for source in labelled])
    return np.asarray(labels[_distances(inputs.encode(rows), images).argmin(axis=1)])


def _sample(rows: Batch) -> Batch:
    """Returns evenly spaced rows, so that the check takes no random numbers away from training."""
    return rows.select(np.linspace(0, len(rows) - 1, min(len(rows), _ROWS), dtype=int))


def _distances(queries: NDArray[np.float32], images: NDArray[np.float32]) -> NDArray[np.float32]:
    """Returns the squared distances, less the squared norm of each query, `[queries, images]`."""
    queries = queries.reshape(len(queries), -1)
    images = images.reshape(len(images), -1)
    return np.asarray(np.square(images).sum(axis=1) - 2 * (queries @ images.T))
