"""One variable of a data set with its data."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ..space import Batch, Space, batch_with_pixels
from ..variables.variable import Variable


class Values(NamedTuple):
    """One variable of a data set together with its data.

    `values` has the shape `[n, *shape]` and contains 0 in place of missing values. `missing`, `[n]`, marks the rows in
    which the value is missing. `values` is an array, or `Pixels` for images that are stored as bytes.
    """

    variable: Variable
    values: Any
    missing: NDArray[np.bool_]


def as_array(value: Any) -> NDArray[Any]:
    """Converts any input of `numpy.asarray`, or a tensor that has a gradient or is on another device.

    The masked entries of a masked array become missing values.
    """
    if np.ma.is_masked(value):
        return np.asarray(value.astype(float if value.dtype.kind in "biuf" else object).filled(np.nan))
    return np.asarray(value.detach().cpu() if hasattr(value, "detach") else value)


def batch_with_gaps(parts: Sequence[Values]) -> tuple[Batch, NDArray[np.bool_] | None]:
    """Combines the data of several variables, and returns a batch and its mask of missing values.

    The mask has the shape `[n, variables]`, as in `Dataset.gaps`. It is None if no value is missing.
    """
    space = Space(tuple(part.variable for part in parts))
    batch = batch_with_pixels(space, {part.variable.name: part.values for part in parts})
    gaps = np.stack([part.missing for part in parts], axis=1)
    return batch, gaps if gaps.any() else None
