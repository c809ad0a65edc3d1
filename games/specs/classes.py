"""The class variable of a space, and the class shares of rows."""

from collections.abc import Sequence

import numpy as np

from ..families.base import Array
from ..space import Batch, Space


def label_of(space: Space) -> str | None:
    """Returns the name of the only scalar categorical variable of a space, or None unless there is exactly one."""
    return space.labels[0] if len(space.labels) == 1 else None


def class_histogram(batch: Batch, label: str) -> Array:
    """Returns the class proportions of the rows, `[k]`, which are all 0 for an empty batch."""
    counts = np.bincount(batch[label].reshape(-1), minlength=batch.space[label].categories or 0)
    return np.asarray(counts / max(len(batch), 1))


def class_shares_among(parts: Sequence[Batch], label: str) -> Array:
    """Returns the class proportions over several batches, `[k]`. The batches must have at least one row in total."""
    counts = sum(len(rows) * class_histogram(rows, label) for rows in parts)
    return np.asarray(counts / sum(map(len, parts)))
