"""The class prior with which the table model classifies."""

from typing import Literal

import numpy as np

from ..numerics import normalised
from ..protocol import Array

Prior = Literal["fitted", "received", "equal"]

_SMALLEST_RATIO = 0.5
"""The part of its fitted share that a class keeps under the prior `received`, even if no sender knows it."""


def prior_ratios(prior: Prior, private: Array, received: Array) -> Array | None:
    """Returns the ratio of each class's prior to its fitted share, up to a common factor, `[classes]`.

    By Bayes' rule, multiplying the fitted class probabilities by these ratios replaces their prior. The result is None
    if the fitted shares remain the prior, as they do until labelled rows have been received.

    Arguments:
        private, received: the total weight of each class in the private rows and in the received rows, `[classes]`.

    >>> prior_ratios("equal", np.array([6.0, 0.0, 0.0]), np.array([2.0, 2.0, 0.0])).tolist()
    [1.25, 5.0, 0.0]
    """
    if prior == "fitted" or not received.any():
        return None
    total = private + received
    fitted = normalised(total)
    wanted = 1.0 if prior == "equal" else np.maximum(normalised(received), _SMALLEST_RATIO * fitted)
    return np.asarray(np.divide(wanted, fitted, out=np.zeros(len(fitted)), where=fitted > 0))
