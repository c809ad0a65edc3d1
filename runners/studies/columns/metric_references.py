"""Converts the forms in which a study can specify its metrics to the form in which they are stored.

`StudyFile.measure` is a mapping with three kinds of entries:

- `NAME: OPTIONS`, where the name is that of a built-in measure or `my_module:Name`;
- `COLUMN: {kind: NAME, options: OPTIONS}`, for a metric whose column the user has named;
- `COLUMN: {object: NAME}`, for a Python object that another process cannot import, such as a lambda. Code is never
  stored, so the caller has to supply the object again to play more trials.
"""

import contextlib
import hashlib
import json
from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np

from ....agents.plugin_state import encode
from ....topology._support.plugins import plugin_name, split_reference
from ...experiments.files.python_values import plain_content

ROLE = "study metric"

OBJECT = "object"
"""The key that marks an entry whose metric cannot be imported."""


def metric_entries(given: Any) -> dict[str, Any]:
    """Converts a metric, or a list or mapping of them, to entries of `StudyFile.measure`. Callables are unchanged.

    Raises:
        ValueError: a reference has an invalid form, or two different metrics have the same name.

    >>> metric_entries(["graph", {"kind": "mine:f", "options": {"q": 2}}, {"worst": "mine:g"}])
    {'graph': {}, 'mine:f': {'q': 2}, 'worst': {'kind': 'mine:g', 'options': {}}}
    """
    entries: dict[str, Any] = {}
    for name, entry in _entries(given):
        is_own = ":" in name or callable(entry) or _is_named(name, entry)
        if is_own and entries.get(name, entry) != entry:
            raise ValueError(f"two study metrics are called {name!r}; name each of them, as in {{a: ..., b: ...}}")
        entries[name] = entry
    return entries


def stored_entries(entries: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a study's metric entries with each Python object replaced by a reference that can be stored in a file."""
    return {name: _stored(name, entry) if callable(entry) else entry for name, entry in entries.items()}


def reference_of(name: str, entry: Mapping[str, Any]) -> Mapping[str, Any]:
    """Takes a stored entry of `StudyFile.measure`, and returns the reference to its metric.

    The reference has the form `{kind, options}`, or the form `{object}` if the metric cannot be imported.
    """
    if not _is_named(name, entry):
        return {"kind": name, "options": entry}
    return {OBJECT: entry[OBJECT]} if OBJECT in entry else entry


def column_name(name: str) -> str:
    """Returns the column name for a metric that returns a single number."""
    return name.rpartition(":")[2]


def _entries(given: Any) -> Iterator[tuple[str, Any]]:
    if isinstance(given, list | tuple):
        for one in given:
            yield from _entries(one)
    elif callable(given):
        stored = _reference(given)
        name = column_name(plugin_name(given)).rpartition(".")[2].replace("<lambda>", "metric")
        yield stored.get("kind", name), given
    elif not isinstance(given, Mapping):
        yield str(given), {}
    elif isinstance(given.get("kind"), str):
        yield split_reference(ROLE, given)
    else:
        for name, entry in given.items():
            if isinstance(entry, str) or (_is_named(str(name), entry) and OBJECT not in entry):
                kind, options = split_reference(ROLE, entry)
                entry = {"kind": kind, "options": options}
            yield str(name), entry


def _is_named(name: str, entry: Any) -> bool:
    """Returns whether the key of an entry in `StudyFile.measure` is a user-chosen column, not a metric's name."""
    return ":" not in name and isinstance(entry, Mapping) and ("kind" in entry or OBJECT in entry)


def _stored(name: str, metric: Any) -> Any:
    reference = _reference(metric)
    return reference["options"] if reference.get("kind") == name else reference


def _reference(metric: Any) -> dict[str, Any]:
    """Returns a reference by which another process can import a metric object.

    If the object cannot be imported, the result is a description of the object instead.
    """
    try:
        reference: dict[str, Any] = plain_content(metric)
        json.dumps(reference)
    except ValueError, TypeError:
        return {OBJECT: plugin_name(metric), "options": {"digest": _digest(metric)}}
    if reference["kind"].startswith("__main__:"):  # another process has another main module
        return {OBJECT: reference["kind"], "options": reference["options"]}
    return reference


def _digest(metric: Any) -> str:
    """Returns a hash of the values that a metric object or closure holds.

    The hash prevents a study from being resumed with a metric that holds other values.

    The code is left out, because a study may resume after its metric has been corrected; see `Sources`.
    """
    closure = [cell.cell_contents for cell in getattr(metric, "__closure__", None) or ()]
    values = [*getattr(metric, "__dict__", {}).values(), *getattr(metric, "keywords", {}).values(), *closure]
    digest = hashlib.sha256()
    for value in values:
        with contextlib.suppress(TypeError):  # other objects have no stable representation
            digest.update(json.dumps(encode(value), default=np.ndarray.tolist).encode())
    return digest.hexdigest()[:16]
