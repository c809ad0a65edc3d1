"""The units in which tables and figures show accuracies and bytes. Stored values are fractions and bytes."""

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

from ....agents.metrics.declaration import Heading
from ...reports.numbers import ROUNDING, size_unit, with_error
from .declarations import declaration_of

_NEGLIGIBLE = 5e-4
"""The relative standard error below which that of bytes is left out, because it does not reach their third digit."""

_PERCENT = 0.01


@dataclass(frozen=True)
class Unit:
    """A unit with its `size` in stored values, such as 0.01 for per cent."""

    name: str
    size: float

    @property
    def of_differences(self) -> Unit:
        """The unit of a difference of two values."""
        return Unit("points", _PERCENT) if self.size == _PERCENT else self

    def title(self, heading: Heading) -> str:
        """Adds the unit to the heading of a column.

        >>> Unit("%", 0.01).title(Heading("accuracy", "mean over players")), Unit("MB", 1e6).title(Heading("traffic"))
        ('accuracy (%, mean over players)', 'traffic (MB)')
        """
        return str(heading._replace(unit=f"{self.name}, {heading.unit}" if heading.unit else self.name))

    def text(self, value: float, error: float | None, digits: int) -> str:
        """Formats a stored value in this unit, without the unit's name. For `digits` see `with_error`.

        >>> Unit("%", 0.01).text(0.45582, 0.0031, 1), Unit("%", 0.01).text(0.5, None, 1)
        ('45.6 ± 0.3', '50.0')
        >>> Unit("%", 0.01).text(0.767, 0.018, 1), Unit("MB", 1e6).text(4_226_000, 12.0, 1)
        ('76.7 ± 1.8', '4.23')
        """
        shown = value / self.size
        is_percent = self.size == _PERCENT
        if is_percent and error and error >= self.size:  # Percentages have at least one decimal place.
            return f"{shown:z.1f} ± {error / self.size:.1f}"
        if error and error > (ROUNDING if is_percent else _NEGLIGIBLE) * abs(value):
            return with_error(shown, error / self.size, digits)
        if is_percent and not 0 < abs(shown) < 1:  # A small gain keeps two digits.
            return f"{shown:z.1f}"
        return np.format_float_positional(shown, precision=2 if is_percent else 3, fractional=False, trim="-")


def unit_of(column: str, values: Iterable[float]) -> Unit | None:
    """Returns the unit in which these values of a column are shown, or None if they are shown as they are stored.

    A column of the user may have the name of a built-in one, so values outside the built-in's limits get no unit.

    >>> unit_of("accuracy_mean", [0.4]).name, unit_of("bytes", [900, 4e6]).name, unit_of("accuracy", [40.0])
    ('%', 'MB', None)
    """
    metric = declaration_of(column)
    if metric is None or not (metric.percent or counts_bytes(column)):
        return None
    numbers = list(values)
    lowest, highest = metric.limits
    if not numbers or not all(lowest <= number <= highest for number in numbers):
        return None
    if metric.percent:
        return Unit("points" if lowest < 0 else "%", _PERCENT)
    return Unit(*size_unit(max(numbers)))


def counts_bytes(column: str) -> bool:
    """Returns whether the values of a column are numbers of bytes."""
    return column.startswith("bytes") or column == "averaging_bytes"
