"""The CPU time of the ensemble. The constants are rough values for a core of 2 GHz."""

import math

_START_SECONDS = 0.6

_ROW_SECONDS = 1.3e-5
"""The cost of each training row, per square root of its number of values."""


def training_seconds(rows: int, width: int) -> float:
    """Returns the time to train and score a player's ensemble on rows of `width` values."""
    return _START_SECONDS + _ROW_SECONDS * rows * math.sqrt(width)
