"""Transposes the long lists of a tree, so that the states of many players are stored as few arrays and plain lists.

    [{"moves": 3, "mean": a}, {"moves": 4, "mean": b}, …]  →  Columns({"moves": [3, 4, …], "mean": Stack([a, b, …])})

Each column stands for a list, and is transposed in turn.
"""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.mappings import by_key

RESERVED_KEY = "$array"
"""The key that marks a placeholder in a file, and that a tree therefore must not have."""

_FEWEST = 16
"""The number of similar items from which they are transposed."""

_SCALARS = frozenset({str, int, float, bool, type(None)})

_FORMS: dict[type, Callable[[Any], Hashable]] = {
    dict: tuple,
    list: len,
    tuple: len,
    np.ndarray: attrgetter("dtype", "shape"),
}
"""For each type that is transposed, a function whose results are equal for similar items."""


@final
@dataclass(frozen=True, slots=True)
class Stack:
    """A list of arrays with one data type and shape."""

    arrays: Sequence[NDArray[Any]]


@final
@dataclass(frozen=True, slots=True)
class Columns:
    """A list of dictionaries with the same keys, or of lists with the same length, as a column for each entry."""

    columns: dict[str, Any] | list[Any]


@final
@dataclass(frozen=True, slots=True)
class Groups:
    """A list of different items, as columns of similar ones. `order` holds the number of each item's group."""

    groups: list[Any]
    order: list[int]


def in_columns(tree: Any) -> Any:
    """Returns a tree whose long lists are transposed. It shares its leaves with the argument.

    Raises:
        TypeError: a key is reserved, or is not a string. JSON would silently turn it into one.

    >>> in_columns([{"moves": k} for k in range(16)]).columns["moves"][:3]
    (0, 1, 2)
    """
    if isinstance(tree, dict):
        _require_string_keys(tree)
        return {key: value if type(value) in _SCALARS else in_columns(value) for key, value in tree.items()}
    if not isinstance(tree, list | tuple) or _SCALARS.issuperset(map(type, tree)):
        return tree
    if len(tree) < _FEWEST:
        return list(map(in_columns, tree))
    forms = list(map(_form_of, tree))
    numbers = {form: k for k, form in enumerate(dict.fromkeys(forms))}
    if len(numbers) == 1:
        return _of_similar(tree)
    groups = by_key(zip(forms, tree, strict=True)).values()
    if max(map(len, groups)) < _FEWEST:
        return list(map(in_columns, tree))
    return Groups(list(map(_of_similar, groups)), [numbers[form] for form in forms])


def from_columns(columns: dict[str, Any] | list[Any]) -> list[Any]:
    """Returns the list for which `Columns` stand, given their columns as lists."""
    if isinstance(columns, dict):
        keys = tuple(columns)
        return [dict(zip(keys, row, strict=True)) for row in from_columns(list(columns.values()))]
    _require_lists(columns)
    return list(map(list, zip(*columns, strict=True)))


def from_groups(groups: list[Any], order: list[int]) -> list[Any]:
    """Returns the list for which `Groups` stand, given their groups as lists."""
    _require_lists([order])
    _require_lists(groups)
    remaining = list(map(iter, groups))
    items = [next(remaining[k]) for k in order]
    if len(items) != sum(map(len, groups)):
        raise ValueError("a list has fewer items than its groups")
    return items


def _form_of(item: Any) -> Hashable:
    kind: Any = type(item)
    form = _FORMS.get(kind)
    return None if form is None else (kind, form(item))


def _of_similar(items: Sequence[Any]) -> Any:
    first = items[0]
    is_long = len(items) >= _FEWEST
    if is_long and type(first) is np.ndarray:
        return Stack(items)
    if not is_long or type(first) not in _FORMS or not 0 < len(first) <= len(items):
        return list(map(in_columns, items))
    if type(first) is not dict:
        return Columns(list(map(in_columns, zip(*items, strict=True))))
    _require_string_keys(first)
    columns = zip(*map(dict.values, items), strict=True)
    return Columns(dict(zip(first, map(in_columns, columns), strict=True)))


def _require_string_keys(dictionary: dict[Any, Any]) -> None:
    for key in dictionary:
        if not isinstance(key, str) or key == RESERVED_KEY:
            raise TypeError(f"keys of a checkpoint are strings other than {RESERVED_KEY!r}, got {key!r}")


def _require_lists(columns: list[Any]) -> None:
    if type(columns) is not list or any(type(column) is not list for column in columns):
        raise ValueError("a column is not a list")
