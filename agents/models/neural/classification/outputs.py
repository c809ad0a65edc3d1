"""Finds the logits or the predicted values in the output of a network."""

from collections.abc import Mapping

import torch
from torch import Tensor

_TOLERANCE = 1e-4
"""The largest rounding error of a sum of probabilities in single precision."""


def logits_in(output: object, rows: int, classes: int) -> Tensor:
    """Returns the `values_in` a classifier's output. Probabilities are replaced by their logarithms."""
    scores = values_in(output, rows, classes)
    if (scores < 0).any() or ((scores.sum(1) - 1).abs() > _TOLERANCE).any():
        return scores
    return scores.clamp_min(torch.finfo(scores.dtype).tiny).log()


def values_in(output: object, rows: int, width: int) -> Tensor:
    """Returns the tensor of the shape `[rows, width]` in a network's output. One value per row may also be `[rows]`.

    Arguments:
        output: a tensor, an object with the attribute `logits`, or a tuple, list or mapping that contains the tensor.

    Raises:
        ValueError: not exactly one tensor has this shape.
    """
    tensors = _tensors_in(output)
    candidates = [tensor[:, None] if tensor.ndim == 1 else tensor for tensor in tensors]
    fitting = [tensor for tensor in candidates if tensor.shape == (rows, width)]
    if len(fitting) != 1:
        raise ValueError(
            f"its output has the shapes {[list(tensor.shape) for tensor in tensors]}, expected exactly one of "
            f"[{rows}, {width}]; give the last layer one output for each class, or one for a numeric target, and "
            "return only the logits, or name them `logits`, in both training and evaluation mode"
        )
    return fitting[0]


def _tensors_in(output: object) -> list[Tensor]:
    """Returns the floating-point tensors of an output. If a part is named `logits`, the others are left out."""
    if isinstance(output, Mapping):
        output = output.get("logits", list(output.values()))
    output = getattr(output, "logits", output)
    if isinstance(output, tuple | list):
        return [tensor for part in output for tensor in _tensors_in(part)]
    return [output] if isinstance(output, Tensor) and output.is_floating_point() else []
