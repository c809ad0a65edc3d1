"""Converts the values of one variable to those of the user's data, and back."""

from abc import ABC, abstractmethod
from datetime import datetime
from numbers import Real
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.phrases import first_names
from ...topology._support.values.arrays import Array
from ..metadata.columns import Column, on_scale, resolution, zone_of
from ..metadata.dates import CLOCKS, DAY
from ..metadata.texts import decode_texts, encode_texts
from ..variables.checked_values import Operand
from ..variables.pixels import WHITE
from ..variables.variable import BatchError, Variable, is_text

TEXT_TYPES = ("object", "str", "string")
"""The pandas data types of strings."""


class Codec(ABC):
    """The conversion of one variable.

    Attributes:
        variable: the variable, as models see it.
        name: its name in the user's data.
        operand: the check of comparisons with the user's values, if they need one.
    """

    operand: Operand | None = None

    def __init__(self, variable: Variable, column: Column | None) -> None:
        self.variable = variable
        self.name = variable.name if column is None else column.name

    @abstractmethod
    def decode(self, values: NDArray[Any]) -> NDArray[Any]:
        """Returns the user's values for those of a batch."""

    @abstractmethod
    def encode(self, cells: NDArray[Any]) -> Array:
        """Returns the values of a batch for the user's values, with NaN for missing ones."""


def codec_of(variable: Variable, column: Column | None, *, is_pixels: bool) -> Codec:
    """Returns the conversion of a variable that may have a column, or hold images that were scaled from bytes."""
    if is_text(variable):
        return Texts(variable, column)
    if variable.shape:
        return Numbers(variable, None, is_pixels=is_pixels)
    if variable.kind in ("categorical", "binary"):
        return Categories(variable, column)
    if column is not None and (column.date is not None or column.dtype.startswith("duration")):
        return Times(variable, column)
    return Numbers(variable, column, is_pixels=False)


@final
class Categories(Codec):
    """Converts codes to the names of their categories, which are strings, numbers or Booleans."""

    def __init__(self, variable: Variable, column: Column | None) -> None:
        super().__init__(variable, column)
        codes = range(variable.categories or 2)
        cells = list(codes) if column is None else _names(column, codes)
        self.codes = {name: code for code, name in reversed(list(enumerate(cells))) if name is not None}
        self.names = sorted(self.codes, key=self.codes.__getitem__)
        self.are_numbers = not any(isinstance(name, str) for name in self.names)
        self._cells = np.array(cells, None if self.are_numbers else object)
        self.operand = self.require_names

    def decode(self, values: NDArray[Any]) -> NDArray[Any]:
        """Returns the name of each code."""
        return self._cells.take(values)

    def encode(self, cells: NDArray[Any]) -> Array:
        """Returns the code of each name."""
        self.require_names(cells)
        return np.array([self.codes.get(cell, np.nan) for cell in cells.tolist()], np.float64)

    def require_names(self, values: Any, ordered: bool = False) -> Any:
        """Returns `values` if they are names or missing. Numbers may be `ordered` against any threshold."""
        for value in dict.fromkeys(np.asarray(values, object).ravel().tolist()):
            is_threshold = ordered and self.are_numbers and isinstance(value, Real)
            if value not in self.codes and not is_threshold and not _is_missing(value):
                names = first_names([repr(name) for name in self.names], 30)
                raise BatchError("range", f"{self.name!r} has no category {value!r}, expected one of {names}")
        return values


@final
class Numbers(Codec):
    """Converts numbers to the unit, bounds and decimal places of their column, and pixels to the scale of bytes."""

    def __init__(self, variable: Variable, column: Column | None, *, is_pixels: bool) -> None:
        super().__init__(variable, column)
        self._column = column
        self._is_pixels = is_pixels
        self.is_scaled = column is not None and (column.mean, column.deviation, column.offset) != (0, 1, None)

    def decode(self, values: NDArray[Any]) -> NDArray[Any]:
        """Returns the user's numbers."""
        if self._is_pixels:
            return np.asarray((values * WHITE).round(9))  # Bytes become whole numbers again.
        if self._column is None:
            return values
        return self._column.numbers(values).astype(values.dtype)

    def encode(self, cells: NDArray[Any]) -> Array:
        """Returns the numbers on the scale of the variable."""
        numbers = np.array(cells, np.float64)
        if self._is_pixels:
            return numbers / WHITE
        return numbers if self._column is None else np.asarray(on_scale(self._column, numbers))


@final
class Times(Codec):
    """Converts days to dates, or to time spans for durations and times of day."""

    def __init__(self, variable: Variable, column: Column) -> None:
        super().__init__(variable, column)
        self._column = column
        is_span = column.date is None or column.date in CLOCKS
        self._zero: Any = np.timedelta64(0, "ms") if is_span else np.datetime64(0, "ms")
        self._step = 1 if column.date is None else round(resolution(column) * DAY * 1000)  # in milliseconds
        self.operand = self._times

    def decode(self, values: NDArray[Any]) -> NDArray[Any]:
        """Returns the times, rounded to the resolution of the column."""
        steps = np.rint(self._column.numbers(values) * DAY * 1000 / self._step)
        return np.asarray(self._zero + steps.astype(np.int64) * np.timedelta64(self._step, "ms"))

    def encode(self, cells: NDArray[Any]) -> Array:
        """Returns the days on the scale of the variable."""
        return np.asarray(on_scale(self._column, (self._times(cells) - self._zero) / np.timedelta64(1, "D")))

    def _times(self, values: Any, ordered: bool = False) -> NDArray[Any]:
        """Converts times of any type, and dates in ISO format. NumPy would read numbers as milliseconds."""
        times = np.asarray(values)
        if times.size and times.dtype.kind in "biuf":
            raise BatchError("type", f"{self.name!r} holds times, expected a {type(self._zero).__name__} and no number")
        if times.dtype.kind in "OU":
            times = np.frompyfunc(self._local, 1, 1)(times)
        return np.asarray(times, self._zero.dtype)

    def _local(self, time: Any) -> Any:
        """Converts a time with an offset or zone to the column's local time. NumPy would convert it to UTC."""
        import pandas as pd

        if not isinstance(time, str | datetime) or pd.Timestamp(time).tz is None:
            return time
        if not (zone := zone_of(self._column)):
            raise BatchError("type", f"{self.name!r} has no time zone, but {time} has one; give local time without it")
        return pd.Timestamp(time).tz_convert(zone).tz_localize(None)


@final
class Texts(Codec):
    """Converts rows of bytes to strings."""

    def decode(self, values: NDArray[Any]) -> NDArray[Any]:
        """Returns the strings."""
        return np.array(decode_texts(values), object)

    def encode(self, cells: NDArray[Any]) -> Array:
        """Returns the bytes of each string, which is cut to the length of a row."""
        texts = cells.tolist()
        if not all(isinstance(text, str) or _is_missing(text) for text in texts):
            raise BatchError("type", f"{self.name!r} holds texts, expected one string for each row")
        missing = np.array([_is_missing(text) for text in texts], bool)
        rows = encode_texts(np.where(missing, "", cells).tolist(), self.variable.size)
        return np.where(missing[:, None], np.nan, rows)


def holds_booleans(column: Column) -> bool:
    """Returns whether the categories of a column were Booleans, and no strings."""
    return bool(column.words) and set(column.words) <= {"False", "True"} and column.source_dtype not in TEXT_TYPES


def _names(column: Column, codes: range) -> list[Any]:
    """Returns the name of each code. It is None if the code stands for an empty cell."""
    cells = column.cells(codes)
    if column.dtype == "boolean" or holds_booleans(column):
        return [None if cell is None else cell in ("True", 1) for cell in cells]
    if column.dtype == "text":
        return [None if cell is None else str(cell) for cell in cells]
    return cells


def _is_missing(cell: Any) -> bool:
    return cell is None or (isinstance(cell, float) and cell != cell)
