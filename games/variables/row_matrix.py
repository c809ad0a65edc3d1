"""Converts between batches and matrices with one row each."""

import numpy as np

from ...topology._support.values.arrays import Array
from ..space import Batch, Space
from .variable import SpaceError


def to_matrix(space: Space, batch: Batch) -> Array:
    """Returns the rows as a matrix `[n, d]`, with the variables flattened and concatenated in the order of `space`.

    Raises:
        SpaceError: the batch lacks a variable of the space.

    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("x", "real", (2,)), Variable("y", "real")))
    >>> to_matrix(space, space.batch({"x": [[1, 2]], "y": [3]}))
    array([[1., 2., 3.]])
    """
    missing = [name for name in space.names if name not in batch.space]
    if missing:
        raise SpaceError(
            f"the rows lack {', '.join(missing)}, which this model cannot complete; "
            "let the sender publish it, or take a model that completes missing variables"
        )
    return batch.matrix(space.names)


def from_matrix(space: Space, matrix: Array) -> Batch:
    """Converts a matrix `[n, d]` to a batch over `space`. It is the inverse of `to_matrix`.

    Raises:
        BatchError: a value is not finite.
    """
    return space.batch(split_matrix(space, matrix))


def split_matrix(space: Space, matrix: Array) -> dict[str, Array]:
    """Returns the columns of each variable in a matrix `[n, d]` as an array `[n, *shape]`, without validating them."""
    parts = np.split(matrix, np.cumsum([v.size for v in space])[:-1], axis=1)
    return {v.name: part.reshape(len(matrix), *v.shape) for v, part in zip(space, parts, strict=True)}
