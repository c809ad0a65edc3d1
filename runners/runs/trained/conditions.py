"""Conditional generation of rows, with the condition given in the columns and values of a user's table."""

import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Any, cast

import numpy as np

from ....agents import GenerativeModel
from ....games import Batch, Space, Variable
from ....games.data.errors import abridged
from ....games.data.preprocessing.columns.columns import key_of
from ....games.data.preprocessing.columns.number_cells import number_in
from ....games.metadata.columns import Column, column_of, on_scale
from ....games.metadata.dates import EPOCH
from ....games.metadata.grid import EMPTY
from ....topology import require_name
from .synthetic import GenerationError

_AT_ONCE, _RAREST = 10_000, 1e-4
"""The batch size of rejection sampling, and the smallest acceptance rate at which it continues."""


def condition_of(given: Mapping[str, Any], columns: Sequence[Column], spaces: Sequence[Space]) -> dict[str, Any]:
    """Converts a user's condition on table cells to a condition on the variables of the models.

    The input maps column names to cell values. The result maps variable names to encoded values.

    Arguments:
        given: the required cell value for each column. None or an empty string requests a missing value.
        columns: the columns of the table. If there are no columns, the keys of `given` are names of scalar variables.
        spaces: the variables of the players.

    Raises:
        UnknownNameError: there is no such column.
        GenerationError: the column cannot hold such a cell.
    """
    variables = {variable.name: variable for space in spaces for variable in space if not variable.shape}
    by_name = {column.name: column for column in columns if column.variable in variables or column.kind == "player"}
    if not columns:
        by_name = {name: column_of(variable, ()) for name, variable in variables.items()}
    values: dict[str, float] = {}
    for name, cell in given.items():
        require_name("column", name, by_name)
        column = by_name[name]
        text = "" if cell is None else str(cell).strip()
        if column.variable is None:
            raise GenerationError(f"{name} names the players; choose one with the option `player` instead")
        if text in ("", *column.gap_texts):
            if column.gap_variable not in variables:
                raise GenerationError(f"the models have seen no missing value in {name}; give a value")
            values[str(column.gap_variable)] = EMPTY + ("", *column.gap_texts).index(text)
        else:
            values[column.variable] = _value(column, variables[column.variable], text)
    return values


def rows_given(model: GenerativeModel, values: Mapping[str, Any], n: int, rng: np.random.Generator) -> Batch:
    """Samples n rows in which some variables have the given values.

    If the model has the method `generate_given`, that method is used. Otherwise, rejection sampling is used if all the
    given variables are discrete, and the model's method `complete` is used if any given variable is real-valued.

    Raises:
        ValueError: the model cannot generate such rows; the message is a clause that gives the reason.
    """
    if lacking := [name for name in values if name not in model.space]:
        raise ValueError(f"the model does not include {abridged(lacking, 5)}")
    over = model.space._only(values)
    condition = over.batch({name: [value] for name, value in values.items()})
    if (generate_given := getattr(model, "generate_given", None)) is not None:
        return cast("Batch", generate_given(condition, n, rng))
    if all(variable.kind != "real" for variable in over):
        return _by_rejection(model, values, n, rng)
    if (complete := getattr(model, "complete", None)) is None:
        raise ValueError("this kind of model cannot be conditioned on a real number")
    return cast("Batch", complete(condition.select(np.zeros(n, int)), rng))


def _by_rejection(model: GenerativeModel, values: Mapping[str, Any], n: int, rng: np.random.Generator) -> Batch:
    parts = []
    found = 0
    tried = 0
    while found < n:
        drawn = model.generate(_AT_ONCE, rng)
        parts.append(drawn.select(np.flatnonzero(np.all([drawn[name] == v for name, v in values.items()], axis=0))))
        found = found + len(parts[-1])
        tried = tried + _AT_ONCE
        if found + 2 < _RAREST * tried:
            raise ValueError(f"the model {'too rarely' if found else 'never'} generates such rows")
    return Batch.concatenate(parts).select(slice(n))


def _value(column: Column, variable: Variable, text: str) -> float:
    if variable.kind in ("categorical", "binary"):
        cells = [str(cell) for cell in column.cells(range(len(column.words) or 2))]
        for same in (str, key_of, _number):
            if same(text) is not None and same(text) in (keys := list(map(same, cells))):
                return keys.index(same(text))
        raise GenerationError(f"{column.name} is {text!r}, which no model has seen; it may be {abridged(cells, 12)}")
    number = _number(text) if column.date is None else _days(text, column.date)
    if number is None or (variable.kind == "count" and (number < 0 or number % 1)):
        expected = "a date such as 2024-01-31" if column.date else "a count" if variable.kind == "count" else "a number"
        raise GenerationError(f"{column.name} is {text!r}, expected {expected}")
    has_no_logarithm = column.offset is not None and number <= -column.offset
    if has_no_logarithm or (column.least is not None and number < column.least):
        raise GenerationError(f"{column.name} is {text}, which is below all values that the models have seen")
    if variable.kind == "count":
        return int(number)
    return float(on_scale(column, number))


def _number(text: str) -> float | None:
    spelled = number_in(text)
    return None if spelled is None or not math.isfinite(spelled[0]) else float(spelled[0])


def _days(text: str, pattern: str) -> float | None:
    with suppress(ValueError):
        text = datetime.strptime(text, pattern).isoformat()
    try:
        return (datetime.fromisoformat(text).replace(tzinfo=None) - EPOCH) / timedelta(days=1)
    except ValueError:
        return None
