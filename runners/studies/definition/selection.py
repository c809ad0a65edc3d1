"""Selects points of a study by the values of their varied keys."""

from collections.abc import Mapping
from typing import Any, TypeAlias

Selection: TypeAlias = Mapping[str, Any]
"""A value, or a list of alternative values, for each of some varied keys."""


def selects(selection: Selection, values: Mapping[str, Any]) -> bool:
    """Returns whether a point has a selected value for every key of the selection.

    >>> selects({"method": ["game", "relay"]}, {"method": "relay", "regime": "ring"})
    True
    """
    return all(key in values and _matches(values[key], wanted) for key, wanted in selection.items())


def value_name(value: Any) -> str:
    """Returns the name of a varied value as a key in `tune`. A mapping such as `{kind: fedavg}` goes by its kind."""
    return str(value.get("kind", value) if isinstance(value, Mapping) else value)


def _matches(value: Any, wanted: Any) -> bool:
    """Returns whether a value equals `wanted`, or one of its items if `wanted` is a list."""
    return bool(value == wanted or (isinstance(wanted, list) and value in wanted))
