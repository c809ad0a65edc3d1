"""Places varied values with units, such as `10 ms` and `1 s`, on a numeric axis."""

from contextlib import suppress
from typing import Any

from ....topology._support.units import Dimension, is_quantity, quantity
from ..rows import Rows

_UNITS: dict[Dimension, tuple[str, float]] = {
    "time": ("s", 1.0),
    "bandwidth": ("Mbit/s", 8e-6),
    "size": ("MB", 1e-6),
    "rate": ("1/s", 1.0),
}
"""For each physical dimension, the unit of the axis and a conversion factor.

The factor converts a value in seconds and bytes to the unit of the axis.
"""


def with_numbers(rows: Rows, column: str) -> tuple[Rows, str]:
    """Converts a column of quantities with units, such as `10 ms`, to numbers in a common unit.

    The column is converted only if all of its values are quantities of the same dimension, and at least one has a unit.

    A value of None, such as an unlimited bandwidth, stays None.

    Returns:
        The rows, and the unit of the numbers. The unit is empty if nothing was converted.

    >>> with_numbers([{"latency": "1 s"}, {"latency": "10 ms"}], "latency")
    ([{'latency': 1.0}, {'latency': 0.01}], 's')
    """
    values: list[Any] = [row[column] for row in rows if row[column] is not None]
    if all(map(is_quantity, values)) and any(value.rstrip()[-1].isalpha() for value in values):
        for dimension, (unit, factor) in _UNITS.items():
            with suppress(ValueError):
                numbers = {value: factor * quantity(value, dimension, column) for value in values}
                return [row | {column: numbers.get(row[column])} for row in rows], unit
    return rows, ""
