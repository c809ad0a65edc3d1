"""Restores the nested dataclasses of a fitted model from its state."""

from collections.abc import Mapping
from dataclasses import is_dataclass
from typing import Any, get_args

from .protocol import State


def restored[Kind](kind: type[Kind], state: State) -> Kind:
    """Inverts `dataclasses.asdict`. The annotations of the fields give the classes of nested parts.

    A field may hold a dataclass, one of a union of them, or a sequence of one of them. Arrays are not copied.
    """
    return kind(**{name: _field(kind.__annotations__.get(name), value) for name, value in state.items()})


def _field(annotation: Any, value: Any) -> Any:
    kinds: list[Any] = [kind for kind in (annotation, *get_args(annotation)) if is_dataclass(kind)]
    if value is None or not kinds:
        return value
    if not isinstance(value, Mapping):
        return [_field(annotation, item) for item in value]
    best_match = max(kinds, key=lambda kind: len(value.keys() & kind.__annotations__))
    return restored(best_match, value)
