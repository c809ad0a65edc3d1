"""Reads the items of a torch `Dataset`, or of any object with its protocol, without importing torch."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import count
from numbers import Integral
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.phrases import error_text
from ...coding import numbered_alike
from ...dataset import Dataset
from ...errors import DatasetCorrupt, abridged
from ...hugging_face import UNLABELLED, class_names, is_hugging_face, unlabelled_columns
from ...sources.amounts import has_fractions
from ...values import as_array
from .conversion import dataset_of_arrays


def dataset_of_items(
    items: Any,
    *,
    label: str | None = None,
    player: str | None = None,
    classes: int | None = None,
    binarize: float | None = None,
) -> Dataset:
    """Converts a torch `Dataset` to a data set; see `arrays_of_items` for its items and `load_npz` for the options.

    The label defaults to the variable `label`, if there is one. A label with fractions is a numeric target.
    """
    arrays = arrays_of_items(items)
    if label is None and "label" in arrays:
        label = "label"
    path = Path(type(items).__name__)
    numeric = label in arrays and classes is None and arrays[label].dtype.kind == "f" and has_fractions(arrays[label])
    dataset = dataset_of_arrays(
        path, arrays, label, player=player, classes=classes, binarize=binarize, numeric_label=numeric
    )
    if label is None:
        return dataset
    return replace(dataset, coding=replace(dataset.coding, classes=class_numbers(items, arrays[label])))


def arrays_of_items(items: Any) -> dict[str, NDArray[Any]]:
    """Reads each item once, and returns one array `[n, *shape]` for each variable.

    An item is a pair of `x` and `label`, only `x`, or a mapping from names to values. A value is a tensor, an array, a
    Pillow image, a number or a string. The class −1 of a Hugging Face `ClassLabel` becomes NaN.

    Raises:
        DatasetCorrupt: there is no item, an item cannot be read, or the items differ in their variables or shapes.

    >>> arrays_of_items([([0.5, 1.5], 0), ([2.5, 3.5], 1)])["label"]
    array([0, 1])
    """
    name = type(items).__name__
    if not hasattr(items, "__len__") or not len(items):
        raise DatasetCorrupt(f"{name} has no items or no __len__, expected a known number of items, at least one")
    stream = iter(items) if hasattr(items, "__iter__") else map(items.__getitem__, count())
    rows = []
    for k in range(len(items)):
        try:
            rows.append({key: _array_of(value) for key, value in _by_name(next(stream)).items()})
        except Exception as error:  # The user's code may raise anything.
            raise DatasetCorrupt(f"item {k} of {name} cannot be read ({error_text(error):.200})") from error
        own, first = ({key: value.shape for key, value in row.items()} for row in (rows[k], rows[0]))
        if own != first:
            raise DatasetCorrupt(
                f"item {k} of {name} has the shapes {own}, and item 0 has {first}; resize or pad the items alike"
            )
    arrays = {key: np.stack([row[key] for row in rows]) for key in rows[0]}
    for key in _unlabelled_columns(items).intersection(arrays):
        arrays[key] = np.where(arrays[key] == UNLABELLED, np.nan, arrays[key])
    return arrays


def class_numbers(items: Any, labels: NDArray[Any]) -> dict[str, int]:
    """Returns the label of each class name that a data set publishes in `class_to_idx` or `classes`.

    The result is empty if there are no names, or if they do not describe `labels`, the labels of the items.
    """
    numbering = published_classes(items)
    known = labels[~np.isnan(labels)] if labels.dtype.kind == "f" else labels
    described = known.dtype.kind in "iuf" and np.isin(known, list(numbering.values())).all()
    return numbering if described and numbered_alike([numbering]) else {}


def published_classes(items: Any) -> dict[str, int]:
    """Returns the numbering of classes that a data set has, or that the data sets inside it have."""
    if getattr(items, "target_transform", None) is not None:  # The labels are no longer the published ones.
        return {}
    numbering = getattr(items, "class_to_idx", None)
    if isinstance(numbering, Mapping) and all(isinstance(label, Integral) for label in numbering.values()):
        return {str(name): int(label) for name, label in numbering.items()}
    names = getattr(items, "classes", None)
    if is_hugging_face(items) and len(columns := class_names(items)) == 1:
        (names,) = columns.values()
    if isinstance(names, list | tuple | np.ndarray) and all(isinstance(name, str) for name in names):
        return {str(name): label for label, name in enumerate(names)}
    inner = [published_classes(part) for part in _wrapped(items)]
    require_same_numbers(f"the parts of a {type(items).__name__}", inner)
    if not all(inner):
        return {}
    return {name: label for part in inner for name, label in part.items()}


def require_same_numbers(holders: str, numberings: Sequence[Mapping[str, int]]) -> None:
    """Raises `DatasetCorrupt` if a label stands for different class names, or a name has different labels."""
    if not numbered_alike(numberings):
        found = [abridged([f"{label} {name}" for name, label in numbering.items()], 6) for numbering in numberings]
        raise DatasetCorrupt(
            f"{holders} number their classes differently: {'; '.join(dict.fromkeys(found))}; give them the same "
            "classes and class_to_idx"
        )


def _unlabelled_columns(items: Any) -> set[str]:
    """Returns the `ClassLabel` columns with rows without a class, of a data set or of the data sets inside it."""
    if is_hugging_face(items):
        return set(unlabelled_columns(items))
    return {name for part in _wrapped(items) for name in _unlabelled_columns(part)}


def _wrapped(items: Any) -> list[Any]:
    """Returns the data sets inside torch's `Subset` or `ConcatDataset`. Other wrappers may change the labels."""
    if type(items).__module__ != "torch.utils.data.dataset":
        return []
    if type(items).__name__ == "Subset":
        return [items.dataset]
    return list(items.datasets) if type(items).__name__ == "ConcatDataset" else []


def _by_name(item: Any) -> dict[str, Any]:
    if isinstance(item, Mapping):
        return {str(key): value for key, value in item.items()}
    values = item if isinstance(item, tuple | list) else (item,)
    if len(values) not in (1, 2):
        raise ValueError(f"it has {len(values)} values, expected (x, label) or a dictionary that names them")
    return dict(zip(("x", "label"), values, strict=False))


def _array_of(value: Any) -> NDArray[Any]:
    if hasattr(value, "getpalette") and value.mode == "P":  # its pixels are indices of colours
        value = value.convert("RGB")
    array = as_array(value).copy()  # The data set may reuse its buffer.
    if array.dtype.kind not in "biufUS":
        raise ValueError(f"it holds a {type(value).__name__}, expected tensors, arrays, images, numbers or strings")
    return array
