"""Notices whether the user's code would take rows of data along when it is pickled."""

import io
from typing import Any, final

import cloudpickle

_FEWEST_OF_ARRAY = 5
"""A shorter array is taken for a constant, such as the mean of each colour channel."""

_FEWEST_OF_CONTAINER = 30
"""The same for built-in containers. The pickles of classes and functions consist of short ones."""


def dumps_with_search(code: Any) -> tuple[bytes, bool]:
    """Returns the result of `cloudpickle.dumps`, and whether it holds a table, an array or a long container.

    >>> ages = list(range(100))
    >>> dumps_with_search(lambda: len(ages))[1], dumps_with_search(lambda: 100)[1]
    (True, False)
    """
    file = io.BytesIO()
    pickler = _Pickler(file)
    pickler.dump(code)
    return file.getvalue(), pickler.has_rows


@final
class _Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    has_rows = False

    def persistent_id(self, value: Any) -> None:
        """Inspects each value, and replaces none."""
        self.has_rows = self.has_rows or _may_be_rows(value)


def _may_be_rows(value: Any) -> bool:
    if isinstance(value, list | tuple | set | frozenset | dict):
        return len(value) >= _FEWEST_OF_CONTAINER
    if not hasattr(type(value), "shape") or not hasattr(type(value), "__len__"):
        return False
    shape = value.shape
    return isinstance(shape, tuple) and len(shape) > 0 and shape[0] >= _FEWEST_OF_ARRAY
