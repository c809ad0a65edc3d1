"""Saves the torch `Dataset` objects of an experiment as files, so that it can be stored, resumed and distributed."""

import hashlib
import os
from collections.abc import Mapping
from tempfile import NamedTemporaryFile
from typing import Any

import numpy as np

from ....games.data.dataset import cache_folder, has_items
from ....games.data.items import arrays_of_items
from ..experiment import ExperimentError


def with_item_files(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns an experiment's mapping in which `.npz` files replace the objects in `data.source` and `data.test`.

    The files are in the user's cache, where only the user can read them, because a run directory holds no private rows.
    """
    data = content.get("data")
    if not isinstance(data, Mapping):
        return dict(content)
    data = dict(data)
    if has_items(data.get("source")):
        file, names = _saved(data["source"])
        data = {**({"label": "label"} if "label" in names else {}), **data, "source": "npz", "file": file}
    if has_items(data.get("test")):
        if data.get("source") != "npz":
            raise ExperimentError("data.test is a torch Dataset, so data.source must be one too")
        data["test"] = {"file": _saved(data["test"])[0]}
    return {**content, "data": data}


def _saved(items: Any) -> tuple[str, list[str]]:
    """Writes the items to a file that is named after its content, and returns the path and the names of the arrays."""
    arrays: dict[str, Any] = arrays_of_items(items)
    checksum = hashlib.sha256()
    for name, array in arrays.items():
        checksum.update(repr((name, array.dtype.str, array.shape)).encode())
        checksum.update(np.ascontiguousarray(array).view(np.uint8).data)
    path = cache_folder("datasets") / f"{type(items).__name__}-{checksum.hexdigest()[:16]}.npz"
    if not path.is_file():
        path.parent.mkdir(parents=True, exist_ok=True)
        with NamedTemporaryFile(dir=path.parent, delete=False) as draft:
            np.savez(draft, **arrays)
        os.replace(draft.name, path)
    return str(path), list(arrays)
