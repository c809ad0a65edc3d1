"""Saves the arrays and torch data sets of an experiment as files, so that it can be stored, resumed and distributed."""

import hashlib
import os
from collections.abc import Mapping
from tempfile import NamedTemporaryFile
from typing import Any

import numpy as np

from ....games.data.cache import cache_folder
from ....games.data.coding import numbered_alike, renumbered
from ....games.data.dataset import has_items
from ....games.data.items import arrays_of_items, class_numbers, warn_of_numberings
from ....games.data.strings import array_of_cells
from ..experiment import ExperimentError


def with_item_files(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns an experiment's mapping in which `.npz` files replace the objects in `data.source` and `data.test`.

    The files are in the user's cache, where only the user can read them, because a run directory holds no private rows.
    """
    content, data = dict(content), content.get("data")
    if isinstance(data, Mapping):
        content["data"] = _with_files(data, "", labelled="label" in data or "data.label" in content)
    return _with_files(content, "data.", labelled=isinstance(data, Mapping) and "label" in data)


def _with_files(keys: Mapping[str, Any], prefix: str, *, labelled: bool) -> dict[str, Any]:
    """Replaces the objects under the keys `source` and `test`, whose names begin with `prefix`."""
    keys, source, test = dict(keys), f"{prefix}source", f"{prefix}test"
    label = str(keys.get(f"{prefix}label", "label"))
    classes: dict[str, int] = {}
    if arrays := _arrays_in(keys.get(source)):
        if label in arrays:
            classes = class_numbers(keys[source], arrays[label])
        keys |= {source: "npz", f"{prefix}file": _saved(keys[source], arrays)}
        if "label" in arrays and not labelled:
            keys.setdefault(f"{prefix}label", "label")
    if arrays := _arrays_in(keys.get(test)):
        if keys.get(source) != "npz":
            raise ExperimentError("data.test is a set of arrays or a torch Dataset, so data.source must be one too")
        if label in arrays:
            arrays[label] = _test_labels(keys[test], arrays[label], classes)
        keys[test] = {"file": _saved(keys[test], arrays)}
    return keys


def _test_labels(tests: Any, labels: Any, classes: Mapping[str, int]) -> Any:
    """Returns the labels of a test set in the numbering `classes` of the training set, if both name their classes."""
    own = class_numbers(tests, labels)
    if own.keys() <= classes.keys() and not numbered_alike([classes, own]):
        return renumbered(labels, own, classes)
    warn_of_numberings("data.source and data.test", [classes, own])
    return labels


def _arrays_in(value: Any) -> dict[str, Any]:
    """Returns the arrays of a torch `Dataset`, an array, a pair `(x, label)` or a dictionary, and else none."""
    if has_items(value):
        return arrays_of_items(value)
    if isinstance(value, tuple | list) and len(value) == 2:
        value = {"x": value[0], "label": value[1]}
    columns = value if isinstance(value, Mapping) else {"x": value}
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
        path.parent.mkdir(parents=True, exist_ok=True)
        with NamedTemporaryFile(dir=path.parent, delete=False) as draft:
            np.savez(draft, **arrays)
        os.replace(draft.name, path)
    return str(path)
