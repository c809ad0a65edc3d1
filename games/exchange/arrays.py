"""Messages of named arrays, whose names, types and shapes the sender chooses.

Such a message is a batch of one row, with one variable for each array. Engines, mailboxes, checkpoints and attacks
therefore handle it as they handle rows.
"""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import Any, final

import numpy as np

from ..space import Batch, Space
from ..variables.variable import BatchError, Variable
from .context import Arrays

MOST_ARRAYS = 4096
"""The largest number of arrays in one message."""

_NAME = re.compile(r"[\w.-]{1,200}")


@final
@dataclass(frozen=True)
class OpenSpace(Space):
    """The space of an edge that carries any named arrays.

    Arguments:
        variables: the reserved variables. A message that has exactly their names is converted to their types.
        max_bytes: the size of the largest message that is accepted.

    >>> space = OpenSpace((Variable("<number>", "real"),), max_bytes=100)
    >>> content = space.pack({"index": np.uint16([7, 9]), "scale": np.float32(0.5)})
    >>> content.nbytes, arrays_in(content)["index"].tolist()
    (8, [7, 9])
    """

    max_bytes: int

    def pack(self, arrays: Mapping[str, Any]) -> Batch:
        """Returns the content of a message with these arrays, which later changes of them do not affect."""
        content = self.checked({name: np.asarray(values)[None] for name, values in arrays.items()})
        content.remember(self, True)
        return content

    def has_packed(self, content: Batch) -> bool:
        """Returns whether an equal space has packed the content, which then needs no second validation."""
        return content.known(self, lambda _: False)

    def checked(self, arrays: Mapping[str, Any]) -> Batch:
        """Validates the untrusted content of a message. Its size is checked before any value is read.

        Raises:
            BatchError: the content is invalid.
        """
        if not 0 < len(arrays) <= MOST_ARRAYS:
            raise BatchError("size", f"got {len(arrays)} arrays, expected 1 to {MOST_ARRAYS}")
        if any(type(values) is not np.ndarray for values in arrays.values()):
            raise BatchError("type", "got a value that is not an array")
        size = sum(values.nbytes for values in arrays.values())
        if size > self.max_bytes:
            raise BatchError("size", f"got {size:,} bytes, expected at most {self.max_bytes:,}")
        content = self.batch(arrays)
        if len(content) != 1:
            raise BatchError("size", f"got {len(content)} copies of the arrays, expected one")
        return content

    def batch(self, arrays: Mapping[str, Any]) -> Batch:
        """Validates arrays `[n, ...]`, and returns them as a batch over variables that describe them."""
        if arrays.keys() != set(self.names):
            return Space(tuple(_describe(name, arrays[name]) for name in sorted(arrays))).batch(arrays)
        shapes = {name: np.shape(values)[1:] for name, values in arrays.items()}
        if all(shapes[v.name] == v.shape for v in self):
            return super().batch(arrays)
        reshaped = (ArrayVariable.of(v.name, v.dtype, shapes[v.name]) if v.shape else v for v in self)
        return Space(tuple(reshaped)).batch(arrays)


@final
@dataclass(frozen=True)
class ArrayVariable(Variable):
    """A variable with a given numeric type. Its kind is `real` for floats, and `count` for all other types."""

    type_code: str = "<f8"

    def __post_init__(self) -> None:
        """Accepts all shapes, because an array may be empty."""

    @staticmethod
    @lru_cache(maxsize=1024)
    def of(name: str, dtype: np.dtype[Any], shape: tuple[int, ...]) -> ArrayVariable:
        """Returns the variable of an array."""
        return ArrayVariable(name, "real" if dtype.kind == "f" else "count", shape, type_code=dtype.str)

    @cached_property
    def dtype(self) -> np.dtype[Any]:
        """The type of the values, in the byte order of this machine."""
        return np.dtype(self.type_code).newbyteorder("=")

    @cached_property
    def bounds(self) -> tuple[float, float]:
        """Infinite bounds, because all finite values of the type are allowed."""
        return -math.inf, math.inf


def arrays_in(content: Batch) -> Arrays:
    """Returns the read-only arrays of a message by name."""
    return {name: values[0, ...] for name, values in content.arrays.items()}


def _describe(name: str, values: Any) -> ArrayVariable:
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise BatchError("space", f"got an array named {name!r:.40}, expected letters, digits and the signs _ . -")
    array = np.asarray(values)
    if array.dtype.kind not in "biuf" or array.dtype.itemsize > 8:
        raise BatchError(
            "type", f"array {name!r} has dtype {array.dtype}, expected booleans, integers or floats of up to 64 bits"
        )
    return ArrayVariable.of(name, array.dtype, array.shape[1:])
