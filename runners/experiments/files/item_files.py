"""Saves the arrays and data sets of an experiment as files, so that it can be stored, resumed and distributed."""

import hashlib
import re
from collections.abc import Collection, Mapping
from typing import Any

import numpy as np

from ....games.data.coding import numbered_alike, renumbered
from ....games.data.dataset import has_items
from ....games.data.readers.arrays.items import arrays_of_items, class_numbers, warn_of_numberings
from ....games.data.readers.strings import array_of_cells
from ....games.data.readers.tables.hugging_face import class_names, is_hugging_face, is_tabular
from ....topology._support.cache import cache_folder
from ....topology._support.extras import is_instance
from ...storage.atomic import private_file
from ..experiment import ExperimentError
from .object_files import has_columns, lists_files, table_file

_UNNAMED = object()
"""The label of an experiment without the key `data.label`. None states that there is no label."""


_DATA = r"data(\.players\.[^.]+)?"
_SECTION = re.compile(rf"data\.players|{_DATA}(\.test|\.options)?")
_SOURCE_KEY = re.compile(rf"{_DATA}\.(source|test)")
_FILE_KEY = re.compile(rf"{_DATA}(\.test|\.options)?\.file")


def with_item_files(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns an experiment's mapping in which files replace the objects in `data` and in its entries of players.

    The files are in the user's cache, where only the user can read them, because a run directory holds no private rows.
    """
    label = content.get("data.label", _UNNAMED)
    if isinstance(data := content.get("data"), Mapping):
        label = data.get("label", label)
        content = {**content, "data": _with_common_source(data)}
    return _with_files(content, "", label)


def data_file(data: Any) -> str | None:
    """Saves a table or a set of arrays, and returns its path. The result is None for any other value."""
    _require_one_split("the data", data)
    if _is_table(data):
        return table_file(data)
    arrays = _arrays_in(data)
    return _saved(data, arrays) if arrays else None


def _with_common_source(data: Mapping[str, Any]) -> Mapping[str, Any]:
    """If each player's source is a table, makes them files of one source, so that they share categories and scales."""
    players = data.get("players")
    if not isinstance(players, Mapping) or not players or str(data.get("source", "table")) != "table":
        return data
    if not all(isinstance(entry, Mapping) and _is_table(entry.get("source")) for entry in players.values()):
        return data
    entries = {name: dict(entry) for name, entry in players.items()}
    for entry in entries.values():
        entry["file"] = entry.pop("source")
    return {**data, "source": "table", "players": entries}


def _with_files(section: Mapping[str, Any], prefix: str, label: Any) -> dict[str, Any]:
    """Converts the keys of a section, which may be dotted. `prefix` is the section's own key, followed by a dot."""
    keys = dict(section)
    for name in section:
        # The name of a player may contain a dot.
        key = prefix + ("*" if prefix == "data.players." else str(name))
        if _SOURCE_KEY.fullmatch(key):
            stem = name.removesuffix("source").removesuffix("test")
            source = keys.get(f"{stem}source")
            files = _file_keys(source, keys.get(f"{stem}test"), label, of_player=key.startswith("data.players."))
            keys |= {stem + inner: value for inner, value in files.items()}
        if _FILE_KEY.fullmatch(key) and not lists_files(keys[name]):
            keys[name] = data_file(keys[name]) or keys[name]
        if _SECTION.fullmatch(key) and isinstance(keys[name], Mapping):
            keys[name] = _with_files(keys[name], f"{key}.", label)
    return keys


def _file_keys(source: Any, test: Any, label: Any, *, of_player: bool) -> dict[str, Any]:
    """Saves the objects in `data.source` and `data.test`, and returns the keys of `data` that replace them."""
    _require_one_split("data.source", source)
    _require_one_split("data.test", test)
    # In `data.source`, a frame without the label's column is the array `x`.
    if _is_table(source) and (of_player or is_hugging_face(source) or label in list(source.columns)):
        return _table_keys(source, test, label)
    if has_columns(test) and isinstance(source, str | None) and source in ("table", None):
        return {"test": {"file": table_file(test)}}
    return _array_keys(source, test, label)


def _require_one_split(key: str, value: Any) -> None:
    if is_instance(value, "datasets", "DatasetDict"):
        raise ExperimentError(f"{key} has the splits {', '.join(map(str, value))}; give one, as in dataset['train']")


def _is_table(source: Any) -> bool:
    return is_tabular(source) if is_hugging_face(source) else has_columns(source)


def _table_keys(source: Any, test: Any, label: Any) -> dict[str, Any]:
    keys: dict[str, Any] = {"source": "table", "file": table_file(source)}
    columns = set(source.column_names if is_hugging_face(source) else source.columns)
    if label is _UNNAMED:
        keys |= _default_label(source, columns)
    if columns - {keys.get("label", label)} == {"text"}:  # A table would drop free text, and keep only the label.
        keys["source"] = "text"
    if has_columns(test):
        keys["test"] = {"file": table_file(test)}
    return keys


def _array_keys(source: Any, test: Any, label: Any) -> dict[str, Any]:
    keys: dict[str, Any] = {}
    if arrays := _arrays_in(source):
        keys = {"source": "npz", "file": _saved(source, arrays)}
        if label is _UNNAMED:
            keys |= _default_label(source, arrays)
    if test_arrays := _arrays_in(test):
        if not arrays and source not in ("npz", None):
            raise ExperimentError("data.test is a set of arrays or a Dataset, so data.source must be one too")
        name = str(keys.get("label", label))
        if name in arrays and name in test_arrays:
            test_arrays[name] = _test_labels(test, test_arrays[name], class_numbers(source, arrays[name]))
        keys["test"] = {"file": _saved(test, test_arrays)}
    return keys


def _default_label(source: Any, names: Collection[str]) -> dict[str, str]:
    """Returns the key `label` for the variable of that name, or else for the only `ClassLabel`, if there is one."""
    if "label" in names:
        return {"label": "label"}
    candidates = [name for name in class_names(source) if name in names] if is_hugging_face(source) else []
    return {"label": candidates[0]} if len(candidates) == 1 else {}


def _test_labels(tests: Any, labels: Any, classes: Mapping[str, int]) -> Any:
    """Returns the labels of a test set in the numbering `classes` of the training set, if both name their classes."""
    own = class_numbers(tests, labels)
    if own.keys() <= classes.keys() and not numbered_alike([classes, own]):
        return renumbered(labels, own, classes)
    warn_of_numberings("data.source and data.test", [classes, own])
    return labels


def _arrays_in(value: Any) -> dict[str, Any]:
    """Returns the arrays of a `Dataset`, an array, a pair `(x, label)` or a dictionary, and else none."""
    if has_items(value):
        return arrays_of_items(value)
    if isinstance(value, tuple | list) and len(value) == 2:
        value = {"x": value[0], "label": value[1]}
    columns = value if isinstance(value, Mapping) else {"x": value}
    if "file" in columns and getattr(columns["file"], "ndim", 0) != 1:  # These are the options of a source.
        return {}
    if not any(getattr(column, "ndim", 0) for column in columns.values()):
        return {}
    arrays = {str(k): np.asarray(v.detach().cpu() if hasattr(v, "detach") else v) for k, v in columns.items()}
    for name, array in arrays.items():
        if array.dtype == object:  # pandas holds strings in this way
            if not all(isinstance(one, str) for one in array.flat):
                raise ExperimentError(f"the array {name!r} of the data holds objects, expected only numbers or strings")
            arrays[name] = array_of_cells(list(array.flat), f"the array {name!r} of the data").reshape(array.shape)
    return arrays


def _saved(given: Any, arrays: dict[str, Any]) -> str:
    """Writes the arrays of the object `given` to a file that is named after their content, and returns its path."""
    title = type(given).__name__ if has_items(given) else "arrays"
    checksum = hashlib.sha256()
    for name, array in arrays.items():
        checksum.update(repr((name, array.dtype.str, array.shape)).encode())
        checksum.update(np.ascontiguousarray(array).view(np.uint8).data)
    path = cache_folder("datasets") / f"{title}-{checksum.hexdigest()[:16]}.npz"
    if not path.is_file():
        with private_file(path) as file:
            np.savez(file, **arrays)
    return str(path)
