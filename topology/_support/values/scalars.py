"""Converts numbers of other libraries, such as scalar tensors, to those of Python."""

from decimal import Decimal
from typing import Any


def plain_number(value: Any) -> Any:
    """Returns the Python value of a decimal, or of an array or tensor with one element, and any other value unchanged.

    >>> import numpy as np
    >>> [plain_number(value) for value in (np.float32(0.5), np.array([3]), Decimal("0.1"), "0.1")]
    [0.5, 3, 0.1, '0.1']
    """
    if isinstance(value, Decimal):
        return float(value)
    if not hasattr(type(value), "item"):
        return value
    try:
        return value.item()
    except ValueError, RuntimeError:  # NumPy and torch raise these for several elements.
        return value
