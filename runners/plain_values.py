"""Conversions of nested dictionaries and lists for JSON and for tables."""

import math
from collections.abc import Callable, Mapping
from functools import wraps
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


def on_leaves(convert: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Extends a function of single values to nested dictionaries and lists, which it copies."""

    @wraps(convert)
    def extended(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: extended(inner) for key, inner in value.items()}
        return list(map(extended, value)) if isinstance(value, list) else convert(value)

    return extended


@on_leaves
def finite(value: Any) -> Any:
    """Returns a copy of nested dictionaries and lists in which NaN and infinite numbers are replaced by None.

    >>> finite({"a": [1.5, float("inf")]})
    {'a': [1.5, None]}
    """
    return None if isinstance(value, float) and not math.isfinite(value) else value
