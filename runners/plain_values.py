"""Conversions of nested dictionaries and lists for JSON and for tables."""

import math
from collections.abc import Mapping
from typing import Any


def flat(tree: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Flattens nested dictionaries into one dictionary with dotted keys.

    >>> flat({"play": {"moves": 10}, "seed": 1})
    {'play.moves': 10, 'seed': 1}
    """
    leaves: dict[str, Any] = {}
    for name, value in tree.items():
        leaves |= flat(value, f"{prefix}{name}.") if isinstance(value, Mapping) else {f"{prefix}{name}": value}
    return leaves


def finite(value: Any) -> Any:
    """Returns a copy of nested dictionaries and lists in which NaN and infinite numbers are replaced by None.

    >>> finite({"a": [1.5, float("inf")]})
    {'a': [1.5, None]}
    """
    if isinstance(value, dict):
        return {key: finite(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [finite(inner) for inner in value]
    return None if isinstance(value, float) and not math.isfinite(value) else value
