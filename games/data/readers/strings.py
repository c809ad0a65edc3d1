"""Builds arrays of strings within a memory limit."""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..errors import DatasetCorrupt

_LONG = 1_000
"""The number of characters up to which a text is accepted in an array of any size."""

_MOST_PADDING = 100_000_000
"""The number of characters by which a longer text may pad the others. Each takes four bytes."""


def array_of_cells(cells: Sequence[Any], place: str) -> NDArray[Any]:
    """Returns `numpy.array(cells)`, which pads every string to the length of the longest.

    Arguments:
        place: the origin of the cells, for the error message.

    Raises:
        DatasetCorrupt: a text is so much longer than the others that the padding would take more than 400 MB.
    """
    lengths = [len(cell) for cell in cells if isinstance(cell, str | bytes)]
    longest = max(lengths, default=0)
    if longest > _LONG and longest * len(cells) - sum(lengths) > _MOST_PADDING:
        raise DatasetCorrupt(
            f"{place} has a text of {longest:,} characters, expected names of at most {_LONG:,}; shorten or remove it"
        )
    return np.array(cells)
