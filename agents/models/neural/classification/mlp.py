"""A multilayer perceptron for rows of any shape."""

import math
from collections.abc import Sequence

from torch import nn

from .....topology._support.values.counts import require_count


def mlp(shape: Sequence[int], classes: int, width: int = 64) -> nn.Sequential:
    """Returns a network with one hidden layer of ReLU units.

    Arguments:
        shape: the shape of one input.
        classes: the number of classes, or 1 for a numeric target.
        width: the number of hidden units.

    >>> sum(weights.numel() for weights in mlp((1, 14, 14), 10).parameters())
    13258
    """
    require_count("width is", width)
    return nn.Sequential(nn.Flatten(), nn.Linear(math.prod(shape), width), nn.ReLU(), nn.Linear(width, classes))
