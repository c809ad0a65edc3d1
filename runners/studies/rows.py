"""The rows of a study's tables, and how they are selected and grouped."""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from ...topology._support.values.mappings import by_key
from ..plain_values import finite

Rows = list[dict[str, Any]]
"""The rows of a table, each with its values by column."""

type ReadOnlyRows = Sequence[Mapping[str, Any]]
"""Rows that a function only reads, such as trials, settings or players. Each has its values by column."""


_REFERENCE = re.compile(r'\{"kind": "([^"]+)", "options": \{[^{}]*\}\}')
"""The JSON in which a table holds a function, a class or another part that is given by name."""

Selection = Mapping[str, Any]
"""A value, or a list of alternative values, for each of some varied keys."""


def has_values(row: Mapping[str, Any], values: Mapping[str, Any]) -> bool:
    """Returns whether a row has these values of varied keys. A table holds mappings and mixed values as JSON."""
    return all(row[key] in (value, json.dumps(value, default=str)) for key, value in finite(dict(values)).items())


def readable_value(value: Any) -> Any:
    """Returns the value of a varied key, with a short name in place of a reference to a Python object.

    >>> readable_value('{"kind": "__main__:anneal", "options": {"half_life": 5}}'), readable_value("rules:anneal")
    ('anneal (half_life=5)', 'rules:anneal')
    """
    if isinstance(value, dict):  # A trial's own row holds the mapping, and a table holds its JSON.
        value = json.dumps(value, default=str)
    if not isinstance(value, str):
        return value
    if match := _REFERENCE.fullmatch(value):
        options = ", ".join(f"{name}={option}" for name, option in json.loads(value)["options"].items())
        value = f"{match[1]} ({options})" if options else match[1]
    return value.removeprefix("__main__:")


def rows_by(rows: Rows, *columns: str) -> dict[tuple[Any, ...], Rows]:
    """Groups rows by the values of these columns, in the order of first appearance."""
    return by_key((tuple(row[name] for name in columns), row) for row in rows)


def selects(selection: Selection, values: Mapping[str, Any]) -> bool:
    """Returns whether a point has a selected value for every key of the selection.

    >>> selects({"method": ["game", "relay"]}, {"method": "relay", "regime": "ring"})
    True
    """
    return all(key in values and _matches(values[key], wanted) for key, wanted in selection.items())


def value_name(value: Any) -> str:
    """Returns the name of a varied value as a key in `tune`. A mapping such as `{kind: fedavg}` goes by its kind."""
    return str(value.get("kind", value) if isinstance(value, Mapping) else value)


def point_means(trials: Rows, varied: Sequence[str], columns: Sequence[str]) -> Rows:
    """Returns a row for each point, with its varied keys and the means of these columns; see `Study.points`."""
    points = []
    for rows in rows_by(trials, "point").values():
        point = {key: rows[0][key] for key in ("point", *varied)} | {"trials": len(rows)}
        for name in columns:
            values = [row[name] for row in rows if row.get(name) is not None]
            point |= mean_with_error(name, values) | {f"{name}_count": len(values)}
        points.append(point)
    return points


def mean_with_error(name: str, values: Sequence[float]) -> dict[str, float | None]:
    """Returns the mean as `name`, and its standard error as `name_error`. Each is None if there are too few values."""
    mean = float(np.mean(values)) if len(values) else None
    error = float(np.std(values, ddof=1) / np.sqrt(len(values))) if len(values) > 1 else None
    return {name: mean, f"{name}_error": error}


def _matches(value: Any, wanted: Any) -> bool:
    """Returns whether a value equals `wanted`, or one of its items if `wanted` is a list."""
    return bool(value == wanted or (isinstance(wanted, list) and value in wanted))
