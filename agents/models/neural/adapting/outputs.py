"""Finds the logits or the predicted values in the output of a network."""

from collections.abc import Mapping

import torch
from torch import Tensor

_TOLERANCE = 1e-4
"""The largest rounding error of probabilities in single precision, and of their sum."""


class OutputError(ValueError):
    """A network returned no logits, or several tensors that could be the logits. Its forward pass did not fail."""


def logits_in(output: object, shape: tuple[int, int]) -> Tensor:
    """Returns the logits in a network's output. Probabilities are replaced by their logarithms.

    Arguments:
        output: a tensor, an object with the attribute `logits`, or a tuple, list or mapping that contains the logits.
        shape: the numbers of rows and classes.

    Raises:
        OutputError: no tensor has this shape, or several have it and give different probabilities.
    """
    candidates = [tensor for tensor in _tensors_in(output) if tensor.shape == shape]
    if len(candidates) > 1:
        candidates.sort(key=_are_probabilities)  # True logits come first, because they cannot underflow.
    logits = [_as_logits(tensor) for tensor in candidates]
    if not logits or not all(_agree(logits[0], other) for other in logits[1:]):
        raise OutputError(
            f"the network's output, a {type(output).__name__}, has {len(logits)} tensors of the shape {list(shape)}, "
            "expected one; return only the logits, or name them `logits`, in both training and evaluation mode"
        )
    return logits[0]


def values_in(output: object, rows: int) -> Tensor:
    """Returns the one value per row in a regression network's output, `[rows, 1]`.

    Raises:
        OutputError: not exactly one tensor has the shape `[rows]` or `[rows, 1]`.
    """
    candidates = [tensor for tensor in _tensors_in(output) if tensor.shape in ((rows,), (rows, 1))]
    if len(candidates) != 1:
        raise OutputError(
            f"the network's output, a {type(output).__name__}, has {len(candidates)} tensors with one value per row, "
            "expected one; return only the prediction, in both training and evaluation mode"
        )
    return candidates[0] if candidates[0].ndim == 2 else candidates[0][:, None]


def _tensors_in(output: object) -> list[Tensor]:
    """Returns the floating-point tensors of an output. If a part is named `logits`, the others are left out."""
    if isinstance(output, Tensor):
        return [output] if output.is_floating_point() else []
    if isinstance(output, Mapping):
        return _tensors_in(output.get("logits", list(output.values())))
    if hasattr(output, "logits"):
        return _tensors_in(output.logits)
    if isinstance(output, tuple | list):
        return [tensor for part in output for tensor in _tensors_in(part)]
    return []


def _as_logits(scores: Tensor) -> Tensor:
    if _are_probabilities(scores):
        return scores.clamp_min(torch.finfo(scores.dtype).tiny).log()
    return scores


def _are_probabilities(scores: Tensor) -> bool:
    """Returns whether all rows without NaN are non-negative and sum to 1."""
    if (scores < 0).any():
        return False
    return not ((scores.sum(1) - 1).abs() > _TOLERANCE).any()


def _agree(logits: Tensor, others: Tensor) -> bool:
    return torch.allclose(logits.softmax(1), others.softmax(1).to(logits), atol=_TOLERANCE, equal_nan=True)
