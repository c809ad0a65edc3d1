"""Refuses a label that has too many classes to be learned."""

from collections.abc import Hashable, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .errors import DatasetCorrupt

_MOST_CLASSES = 10_000

_NEARLY_ALL = 0.8
"""The ratio of classes to rows above which a label is taken for a measurement or an identifier."""

_ONE_ROW_EACH = 2_000
"""The number of classes that one file may have with a single row each, as a test file or a small site may."""


def require_few_classes(
    place: object,
    label: str,
    labels: NDArray[Any] | Sequence[Hashable],
    *,
    most: int = _MOST_CLASSES,
    one_row_each: int = _ONE_ROW_EACH,
) -> None:
    """Raises `DatasetCorrupt` if a label has too many classes, or nearly as many classes as rows.

    Arguments:
        place, label: the names of the data and of its label, for the message.
        labels: the class of each row that has one, `[n]`.
        most: the largest number of classes.
        one_row_each: the number of classes up to which the number of rows does not matter.
    """
    classes = len(np.unique(labels) if isinstance(labels, np.ndarray) else set(labels))
    if classes > most:
        expected = f"at most {most:,}"
    elif classes > max(one_row_each, _NEARLY_ALL * len(labels)):
        expected = "several rows of each"
    else:
        return
    raise DatasetCorrupt(
        f"the label {label!r} of {place} has {classes:,} classes in {len(labels):,} rows, expected {expected}; choose "
        "another label, or group its values into fewer classes. If it is an amount, declare it real in the option kinds"
    )
