"""Visits the values in an experiment's mapping, and changes those whose dotted keys match a pattern."""

from collections.abc import Callable, Iterator, Mapping
from typing import Any


def with_changed(content: Any, pattern: str, change: Callable[[str, Any], Any], key: str = "") -> Any:
    """Returns a copy of nested mappings and lists, in which `change(key, value)` replaces each matching value.

    Arguments:
        pattern: a dotted key. A star stands for every item of a list or a mapping.
        key: the dotted key of `content` itself.

    >>> with_changed({"edges": [{"loss": 0}, {}]}, "edges.*.loss", lambda key, value: key)
    {'edges': [{'loss': 'edges.0.loss'}, {}]}
    """
    if not pattern:
        return change(key, content)
    if not isinstance(content, Mapping | list | tuple):
        return content
    first, _, rest = pattern.partition(".")
    items = dict(content if isinstance(content, Mapping) else enumerate(content))
    for name, item in items.items():
        if first in ("*", str(name)):
            items[name] = with_changed(item, rest, change, f"{key}.{name}".lstrip("."))
    return items if isinstance(content, Mapping) else list(items.values())


def leaves(content: Any) -> Iterator[Any]:
    """Yields the values in nested mappings and lists."""
    if isinstance(content, Mapping | list | tuple):
        for item in content.values() if isinstance(content, Mapping) else content:
            yield from leaves(item)
    else:
        yield content


def with_leaves(content: Any, change: Callable[[Any], Any]) -> Any:
    """Returns a copy of nested dictionaries and lists, in which `change(value)` replaces each value."""
    if isinstance(content, dict):
        return {key: with_leaves(item, change) for key, item in content.items()}
    if isinstance(content, list):
        return [with_leaves(item, change) for item in content]
    return change(content)
