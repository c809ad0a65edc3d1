"""Small dictionaries that the readers derive from options and names."""

from collections.abc import Container, Iterable, Mapping
from typing import Any


def only(mapping: Mapping[str, Any], keys: Container[str]) -> dict[str, Any]:
    """Returns the entries that have one of the keys."""
    return {key: value for key, value in mapping.items() if key in keys}


def without(mapping: Mapping[str, Any], *keys: str) -> dict[str, Any]:
    """Returns the entries that have none of the keys."""
    return {key: value for key, value in mapping.items() if key not in keys}


def by_position(names: Iterable[str]) -> dict[str, int]:
    """Returns the position of each name."""
    return {name: k for k, name in enumerate(names)}
