"""Short representations of objects that hold arrays, or values for each player."""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from typing import Any

from .phrases import counted

_LONGEST = 100
"""The number of characters up to which a value is shown."""


def short_repr(record: Any, *properties: str) -> str:
    """Returns the name of a dataclass or a named tuple, with its public fields and `properties` that have a value.

    Arrays are shown by their shape and collections by their length, so that no rows are printed.

    >>> import numpy as np
    >>> from collections import namedtuple
    >>> short_repr(namedtuple("Move", "time rows senders loss")(1 / 3, np.ones((5, 2)), ["Oslo", "Bern"], None))
    '<Move: time=0.3333, rows=array(5, 2), senders=2 items>'
    """
    names = [field.name for field in fields(record) if field.repr] if is_dataclass(record) else record._fields
    texts = {name: _brief(getattr(record, name)) for name in (*names, *properties) if not name.startswith("_")}
    return f"<{type(record).__name__}: {', '.join(f'{name}={text}' for name, text in texts.items() if text)}>"


def _brief(value: Any) -> str:
    """Returns a short text for a value, which is empty if the value holds nothing."""
    if value is None:
        return ""
    if isinstance(value, float):
        return f"{value:.4g}"
    if shape := getattr(value, "shape", ()):
        return f"array{tuple(shape)}"
    if isinstance(value, Mapping | list | tuple | set | frozenset):
        count = sum(one is not None for one in (value.values() if isinstance(value, Mapping) else value))
        return counted(count, "item") if count else ""
    text = repr(value)
    return text if len(text) <= _LONGEST else f"<{type(value).__name__}>"
