"""The precision of a numeric column, as a category that a privacy budget can choose; see `chosen_categories`."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ...metadata.columns import Column, on_scale, with_units
from ...metadata.dates import CLOCKS, DAY
from ..values import Values
from .columns.dates import coarsest_form

PRECISION = "precision="
"""The prefix that tells a precision from a category."""

UNKNOWN_PRECISION = f"{PRECISION}unknown"
"""The choice for a column in which no precision is frequent enough."""

_UNROUNDED = 10
"""The decimal places of such a column. Models treat numbers with so many as continuous."""

_SECONDS = {"day": DAY, "minute": 60, "second": 1}


def precisions(column: Column, values: NDArray[np.float64]) -> NDArray[np.object_]:
    """Returns the decimal places that each value needs, or the unit of a date. A 0 fits any, and gets an empty text.

    >>> precisions(Column("dose", "dose", "real", decimals=2), np.array([3.0, 0.25, 0.0])).tolist()
    ['precision=0', 'precision=2', '']
    """
    numbers = column.numbers(values)
    found = np.full(len(numbers), "", object)
    if column.date is not None:
        for unit, seconds in reversed(_SECONDS.items()):
            found[np.round(numbers * DAY) % seconds == 0] = PRECISION + unit
        return found
    for decimals in reversed(range(min(column.decimals or 0, _UNROUNDED - 1) + 1)):
        found[np.isclose(numbers, numbers.round(decimals), rtol=1e-14, atol=0.0)] = f"{PRECISION}{decimals}"
    found[numbers == 0] = ""
    return found


def is_numeric(chosen: Sequence[str]) -> bool:
    """Returns whether what was chosen for a variable names no category."""
    return all(word.startswith(PRECISION) for word in chosen if word)


def with_precision(column: Column, data: Values, chosen: Sequence[str]) -> tuple[Column, Values]:
    """Rounds a column to the finest of the `chosen` precisions, each row on its own. A date without any gets days."""
    if column.kind != "real" or column.date in CLOCKS:
        return column, data
    numbers = column.numbers(data.values)
    found = [word.removeprefix(PRECISION) for word in chosen]
    if column.date is not None:
        step = min(_SECONDS.get(unit, DAY) for unit in found)
        numbers = np.round(numbers * DAY) // step * step / DAY
        column = replace(column, date=coarsest_form(column.date, np.array([step / DAY])))
    else:
        decimals = _UNROUNDED if UNKNOWN_PRECISION in chosen else max(map(int, found))
        column = replace(column, decimals=decimals)
        if UNKNOWN_PRECISION not in chosen and column.offset is None:
            numbers = numbers.round(decimals)
    variable = data.variable if data.variable.units is None else with_units(data.variable, column)
    return column, Values(variable, np.where(data.missing, 0.0, on_scale(column, numbers)), data.missing)
