"""The headings and cells of a study's tables, in the unit that suits each column."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

from ....agents.metrics.declaration import Heading
from ....topology.graph import first_names
from ...answers.wording import outcome_label
from ...reports.numbers import MISSING, size_text, with_error
from ..rows import Rows, readable_value, rows_by
from .run_columns import MESSAGES, METHOD_KEYS, RUN_NAME
from .titles import Titles
from .units import Unit, unit_of

_MOST_NAMED = 3
"""The largest number of runs, or of values that depend on the seed, that a cell names."""

NAMING = (RUN_NAME, *METHOD_KEYS)
"""The columns whose values are listed for a setting, instead of being averaged."""


class ColumnTexts:
    """Formats the columns of a study's tables.

    Arguments:
        trials: the rows of the successful trials.
        points: the rows of `Study.points`. The attribute adds the names of each setting's runs and method.
        varied: the keys that the study varies.
        averaged: the columns that are averaged over seeds.
    """

    def __init__(self, trials: Rows, points: Rows, varied: Sequence[str], averaged: Sequence[str]) -> None:
        self.trials = trials
        by_point = rows_by(trials, "point")
        self.points = [point | _names_of(by_point[(point["point"],)]) for point in points]
        self._varied = varied
        self._averaged = averaged
        self._titles = Titles.of(trials)
        self._units: dict[str, Unit | None] = {}

    @cached_property
    def run_columns(self) -> list[str]:
        """A list with the column that names compared runs, unless the varied key names them all."""
        return [RUN_NAME] if any(point[RUN_NAME] not in (None, point.get("run")) for point in self.points) else []

    def unit(self, name: str) -> Unit | None:
        """Returns the unit in which a column is shown, or None if it is shown as it is stored."""
        if name not in self._units:
            values = (row[name] for row in self.trials if row.get(name) is not None)
            self._units[name] = unit_of(name, values) if name in self._averaged else None
        return self._units[name]

    def title(self, name: str) -> str:
        """Returns the heading of a column for its stored values. A varied key is its own heading."""
        return name if name in self._varied else str(self._titles.column(name))

    def heading(self, name: str, title: Heading | None = None) -> str:
        """Returns the heading of a column for its cells. `title` replaces the default title."""
        unit = self.unit(name)
        if unit is None:
            return str(title or self.title(name))
        return unit.title(title or replace(self._titles, size="traffic").column(name))

    def cell(self, row: Mapping[str, Any], name: str, *, digits: int = 2) -> str:
        """Formats a value of a point or a trial; see `mean_words`."""
        if name in NAMING:
            return MISSING if row[name] is None else str(row[name])
        if name in self._varied and row[name] is None:
            return "none"
        if name == "outcome":
            return outcome_label(row[name])
        return mean_words(row, name, digits=digits, unit=self.unit(name))


def _names_of(trials: Rows) -> dict[str, str | None]:
    """Returns the texts of the columns `NAMING` for the trials of one setting."""
    names: dict[str, str | None] = {}
    for name in NAMING:
        values = dict.fromkeys(str(row[name]) for row in trials if row.get(name) is not None)
        names[name] = first_names(list(values), _MOST_NAMED) or None
    messages = sum(row.get("messages") or 0 for row in trials)
    if messages and names[MESSAGES] in ("parameters", "generators"):  # The size of other messages is given in rows.
        size = sum(row["bytes"] for row in trials) / messages
        names[MESSAGES] = f"{names[MESSAGES]} ({size_text(float(f'{size:.3g}'))})"
    return names


def mean_words(row: Mapping[str, Any], name: str, *, digits: int = 2, unit: Unit | None = None) -> str:
    """Formats a value in a row of `Study.points` or `Study.table`. A missing value becomes a dash.

    Arguments:
        row: a row of `Study.points` or of `Study.table`.
        name: the column.
        digits: the number of significant digits of the standard error. The value is shown with the same number of
            decimal places as its standard error.
        unit: the unit that the column's heading names.

    >>> mean_words({"trials": 3, "rate": 0.41, "rate_error": 0.0213, "rate_count": 3}, "rate")
    '0.410 ± 0.021'
    >>> mean_words({"trials": 3, "rate": 0.41, "rate_error": None, "rate_count": 1}, "rate")
    '0.41 (1 of 3)'
    >>> mean_words({"trials": 3, "moves": 7884.6, "moves_error": 656.1, "moves_count": 3}, "moves")
    '7,880 ± 660'
    """
    value, error, count = readable_value(row[name]), row.get(f"{name}_error"), row.get(f"{name}_count")
    if value is None or (isinstance(value, float) and not math.isfinite(value)):
        return MISSING
    text = with_error(value, error, digits) if unit is None else unit.text(value, error, digits)
    return text if count is None or count == row["trials"] else f"{text} ({count} of {row['trials']})"
