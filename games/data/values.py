"""One variable of a data set with its data."""

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ..space import Variable


class Values(NamedTuple):
    """One variable of a data set together with its data.

    `values` has the shape `[n, *shape]` and contains 0 in place of missing values. `missing`, `[n]`, marks the rows in
    which the value is missing.
    """

    variable: Variable
    values: NDArray[Any]
    missing: NDArray[np.bool_]
