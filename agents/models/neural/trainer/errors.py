"""The errors of training."""

import textwrap
from collections.abc import Callable

import torch

from .....topology._support.phrases import error_text

_LONGEST_SENTENCE = 200


class LossError(RuntimeError):
    """A loss or an updated parameter was not finite.

    Unlike `BatchError`, this error does not mean that the rows were invalid.
    """


class MemoryLimitError(RuntimeError):
    """The device has too little memory for a step. The message states which setting to reduce.

    Unlike Python's `MemoryError`, this error also covers the memory of a GPU.
    """


class ArchitectureError(ValueError):
    """A saved state belongs to a model with a different network architecture.

    Unlike `CheckpointError`, this error does not mean that the file is unreadable.
    """


def is_out_of_memory(error: Exception) -> bool:
    """Returns whether an exception means that the device or the machine ran out of memory."""
    return isinstance(error, torch.OutOfMemoryError | MemoryError) or "can't allocate memory" in str(error)


def first_sentence(error: Exception) -> str:
    """Returns the type of an error and the beginning of its message, on one line."""
    return textwrap.shorten(error_text(error).partition(". ")[0], _LONGEST_SENTENCE, placeholder=" …")


def outcome[Result](function: Callable[[], Result]) -> Result | Exception:
    """Returns the result of a call, or the exception that it raises."""
    try:
        return function()
    except Exception as error:
        return error
