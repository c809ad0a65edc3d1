"""Arrays that check what they are compared with."""

from collections.abc import Callable
from datetime import datetime
from functools import partialmethod
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

type Operand = Callable[[Any, bool], Any]
"""A function that validates and converts the other side of a comparison. The flag is true for `<`, `>` and the like."""

_EQUALITIES = (np.equal, np.not_equal)
_ORDERINGS = (np.less, np.less_equal, np.greater, np.greater_equal)


@final
class CheckedValues(np.ndarray[Any, Any]):
    """An array whose comparisons and `np.isin` pass their other side through `operand`.

    Selections and copies keep the check. The results of computations, and `np.asarray`, have none.
    """

    operand: Operand | None = None

    def __array_ufunc__(self, ufunc: np.ufunc, method: str, *inputs: Any, **options: Any) -> Any:
        if ufunc in _EQUALITIES or ufunc in _ORDERINGS:
            inputs = tuple(self._compared(one, ufunc in _ORDERINGS) for one in inputs)
        if "out" in options:
            options["out"] = tuple(map(_plain, options["out"]))
        return getattr(ufunc, method)(*map(_plain, inputs), **options)

    def __array_function__(self, function: Any, types: Any, arguments: Any, options: Any) -> Any:
        if function is not np.isin:
            return super().__array_function__(function, types, arguments, options)
        options = dict(zip(("element", "test_elements", "assume_unique", "invert"), arguments, strict=False)) | options
        for side in ("element", "test_elements"):
            options[side] = _plain(self._compared(options[side], False))
        return np.isin(**options)

    def __getitem__(self, index: Any) -> Any:
        selected = super().__getitem__(index)
        return checked(selected, self.operand) if isinstance(selected, np.ndarray) else selected

    def copy(self, order: Any = "C") -> Any:
        """Returns a writeable copy with the same check."""
        return checked(np.array(self, order=order), self.operand)

    def _compare(self, method: str, other: Any) -> Any:
        """Wraps a time in an array, because NumPy leaves comparisons with a pandas `Timestamp` to pandas."""
        return getattr(super(), method)(np.asarray(other) if isinstance(other, datetime) else other)

    __eq__: Any = partialmethod(_compare, "__eq__")
    __ne__: Any = partialmethod(_compare, "__ne__")
    __lt__: Any = partialmethod(_compare, "__lt__")
    __le__: Any = partialmethod(_compare, "__le__")
    __gt__: Any = partialmethod(_compare, "__gt__")
    __ge__: Any = partialmethod(_compare, "__ge__")

    def _compared(self, other: Any, ordered: bool) -> Any:
        if isinstance(other, CheckedValues) or self.operand is None:
            return other
        return self.operand(list(other) if isinstance(other, set | frozenset) else other, ordered)


def checked(values: NDArray[Any], operand: Operand | None) -> NDArray[Any]:
    """Returns a view of the values whose comparisons call `operand`."""
    view = values.view(CheckedValues)
    view.operand = operand
    return view


def _plain(values: Any) -> Any:
    return np.asarray(values) if isinstance(values, CheckedValues) else values
