"""The title and the unit with which sentences state the values of a study's objective."""

from collections.abc import Mapping
from typing import Any, final

from ...reports.numbers import with_error
from ..columns.alone import alone_column
from ..columns.declarations import declaration_of
from ..columns.titles import Titles
from ..columns.units import Unit, unit_of
from ..rows import ReadOnlyRows


@final
class ColumnWording:
    """The words for one numeric column, given the rows of a study's successful trials.

    Attributes:
        title: the title of a built-in column, or the name of the user's.
    """

    def __init__(self, column: str, trials: ReadOnlyRows) -> None:
        self._column = column
        self._unit = unit_of(column, (row[column] for row in trials if row.get(column) is not None))
        self.title = str(Titles.of(trials).column(column)) if declaration_of(column) else column

    def value(self, point: Mapping[str, Any]) -> str:
        """Formats the mean in a row of `Study.points`, followed by that of training alone if all seeds have one."""
        text = self._mean(point, self._column)
        alone = alone_column(self._column)
        if alone is not None and point.get(f"{alone}_count") == point["trials"]:
            text += f" ({self._mean(point, alone)} alone)"
        return text

    def difference(self, mean: float, error: float | None = None) -> str:
        """Formats a difference of two means."""
        return _text(mean, error, self._unit and self._unit.of_differences)

    def _mean(self, point: Mapping[str, Any], column: str) -> str:
        return _text(point[column], point[f"{column}_error"], self._unit)


def _text(value: float, error: float | None, unit: Unit | None) -> str:
    return with_error(value, error, 2) if unit is None else f"{unit.text(value, error, 2)} {unit.name}"
