"""Converts named arrays to a data set, with one variable for each array."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from .....topology._support.notes import Note
from .....topology._support.values.mappings import without
from ....metadata.columns import Column
from ....variables.pixels import WHITE, Pixels
from ....variables.variable import FEWEST_ROWS, INTEGERS, BatchError, Variable, holds_integers
from ...coding import Coding, ColumnOrders, Scale
from ...dataset import Dataset, owner_names
from ...errors import (
    DatasetCorrupt,
    DatasetOptionError,
    EmptyLabel,
    is_whole,
    require_few_classes,
    require_flag,
    require_option,
)
from ...origin import Origin
from ...preprocessing.classes import integer_codes, with_integer_names
from ...preprocessing.columns.columns import alike, listed, missing_count, real_values
from ...values import Values, batch_with_gaps
from ..media.images import check_binarize, shades

_Arrays = Mapping[str, NDArray[Any]]

_PIXEL_ADVICE = Note(
    "; if these are pixels, set options.binarize, or save them as floats to keep intensities", kind="pixel advice"
)
"""A part of the note on an array of counts."""

_IMAGE = 3
"""The minimum number of dimensions for which an array of bytes is read as images, `[n, rows, columns]`."""


def dataset_of_arrays(
    path: Path,
    arrays: _Arrays,
    label: str | None = None,
    *,
    player: str | None = None,
    classes: int | None = None,
    binarize: float | None = None,
    channels_first: bool = True,
    signed_labels: bool = False,
    numeric_label: bool = False,
    orders: ColumnOrders = (),
) -> Dataset:
    """Converts arrays, `[n, *shape]` each, to a data set; see `load_npz` for the rules and the options.

    Arguments:
        path: the origin of the arrays. It appears in errors, and its stem is the name of the data set.
        orders: see `Coding`.
    """
    require_flag("channels_first", channels_first)
    valid = classes is None or (label is not None and is_whole(classes))
    require_option("classes", classes, valid, "a number of categories of a label that is named")
    arrays = _checked(path, arrays, label, player)
    owners = None if player is None else owner_names(path, player, arrays[player])
    if player is not None and player != label:
        arrays = without(arrays, player)
    if not arrays:
        raise DatasetCorrupt(f"{path} holds only the owners {player!r}, expected an array to learn from")
    origins = {name: _origin_of(array, binarize) for name, array in arrays.items()}
    if channels_first:
        arrays = {name: _channels_first(array) for name, array in arrays.items()}
    if binarize is not None:
        arrays = {**arrays, **_binarized(path, without(arrays, label or ""), binarize)}

    parts = []
    notes = []
    columns = []
    integers: list[int] = []
    for name, array in arrays.items():
        values, missing, words = _values(array)
        if missing.all() and (array.dtype.kind != "f" or np.isnan(array).all()):
            if name == label:
                raise EmptyLabel.of(path, name)
            raise DatasetCorrupt(f"{path}: array {name!r} holds only NaN or empty strings; leave it out")
        if name != label:
            part = _feature(name, values, missing, are_words=bool(words))
        elif numeric_label:
            if words:
                raise DatasetCorrupt(f"{path}: the target {name!r} holds strings, expected one number a row")
            part = Values(Variable(name, "real"), values.astype(np.float64), missing)
        else:
            if signed_labels and classes is None and _are_integers(values) and values.min() < 0:
                values, integers = integer_codes(values.astype(np.int32), missing)
            part = _label(path, name, values, missing, classes)
            origins[name] = Origin(optional=origins[name].optional, inferred=classes is None)
        parts.append(part)
        notes.append(Note(_meaning(part, words), missing_count(missing), about=name))
        if words:
            columns.append(Column(name, name, "categorical", words, gaps=int(missing.sum()), note=notes[-1]))

    try:
        batch, gaps = batch_with_gaps(parts)
    except BatchError as error:
        raise DatasetCorrupt(f"{path}: {error}") from error
    scales = {v.name: _scale_of(values) for v, values, _ in parts if v.shape and v.kind != "binary"}
    dataset = Dataset(
        path.stem,
        batch,
        None if numeric_label else label,
        gaps,
        owners,
        tuple(notes),
        tuple(columns),
        target=label if numeric_label else None,
        origins=origins,
        coding=Coding(scales=scales, orders=orders),
        missing_cells={} if gaps is None else _missing_cells(arrays),
    )
    return with_integer_names(dataset, integers) if integers else dataset


def _checked(path: Path, arrays: _Arrays, label: str | None, player: str | None) -> _Arrays:
    """Refuses arrays that are not rows, and flattens labels and owners from `[n, 1]`, as Keras has them."""
    for name, array in arrays.items():
        are_strings = array.dtype.kind in "US" and array.ndim == 1
        if not (array.ndim and array.size and (are_strings or array.dtype.kind in "biuf")):
            raise DatasetCorrupt(
                f"{path}: array {name!r} has shape {array.shape} and dtype {array.dtype}, expected rows of booleans, "
                "integers or floats"
            )
        if array.dtype == np.uint64 and array.max() > np.iinfo(np.int64).max and name != player:
            raise DatasetCorrupt(
                f"{path}: array {name!r} holds numbers beyond 2^63, expected counts; save it as floats"
            )
    lengths = {name: len(array) for name, array in arrays.items()}
    if len(set(lengths.values())) > 1:
        raise DatasetCorrupt(f"{path}: the arrays differ in their number of rows, {lengths}; leave the odd ones out")
    flat = dict(arrays)
    for name in filter(None, (label, player)):
        array = arrays[require_name(f"array in {path},", name, arrays)]
        if array.size != len(array):
            raise DatasetCorrupt(f"{path}: array {name!r} has the shape {array.shape}, expected one value in each row")
        flat[name] = array.ravel()
    return flat


def _origin_of(array: NDArray[Any], binarize: float | None) -> Origin:
    """Describes an array as it is stored."""
    are_images = array.ndim >= _IMAGE
    if array.dtype != np.uint8:
        # Images of floats are binarised only if all their values are in [0, 1].
        inferred = binarize is not None and are_images and array.dtype.kind == "f"
        return Origin(optional=array.dtype.kind in "fUS", inferred=inferred)
    rows_beyond_bits = np.count_nonzero(array.max(axis=_within_rows(array)) > 1)
    return Origin(inferred=bool(rows_beyond_bits <= 1), bounds=(0.0, 1.0) if are_images else None)


def _channels_first(array: NDArray[Any]) -> NDArray[Any]:
    """Returns grey images as `[n, rows, columns]`, colour images as `[n, 3, rows, columns]`, and other arrays as is."""
    if array.ndim != _IMAGE + 1:
        return array
    first, last = array.shape[1], array.shape[3]
    if 1 in (first, last):
        return array[:, 0] if first == 1 else array[..., 0]
    return np.moveaxis(array, 3, 1) if last == 3 and first != 3 else array


def _binarized(path: Path, arrays: _Arrays, threshold: float) -> dict[str, Any]:
    """Returns the images among the arrays as bits. Without other images, flat rows of bytes count as images."""
    check_binarize(threshold)
    images = {}
    flat = {}
    for name, array in arrays.items():
        are_levels = array.dtype in (np.uint8, np.uint16) and not _is_binary(array)
        if are_levels and array.ndim >= _IMAGE:
            images[name] = shades(array, np.iinfo(array.dtype).max, threshold)
        elif are_levels and array.ndim > 1 and array.dtype == np.uint8:
            flat[name] = shades(array, WHITE, threshold)
        elif array.ndim >= _IMAGE and array.dtype.kind == "f" and 0 <= array.min() <= array.max() <= 1:
            images[name] = shades(array, 1, threshold)
    if not (images or flat or any(map(_is_binary, arrays.values()))):
        raise DatasetOptionError(f"binarize is {threshold}, but {path} holds no images of bytes or of values in [0, 1]")
    return images or flat


def _values(array: NDArray[Any]) -> tuple[NDArray[Any], NDArray[np.bool_], tuple[str, ...]]:
    """Returns the numbers with 0 in place of missing ones, a mask of the rows that lack any, and the sorted strings."""
    if array.dtype.kind in "US":
        texts = array if array.dtype.kind == "U" else np.char.decode(array, "utf-8", "replace")
        codes, words = integer_codes(texts, texts == "")
        return codes, texts == "", tuple(map(str, words))
    if array.dtype.kind == "f" and (lacking := np.isnan(array)).any():
        return np.where(lacking, 0.0, array), lacking.any(axis=_within_rows(array)), ()
    return array, np.zeros(len(array), bool), ()


def _feature(name: str, values: NDArray[Any], missing: NDArray[np.bool_], *, are_words: bool) -> Values:
    """Infers the variable of an array that is not the label."""
    shape = values.shape[1:]
    if are_words:
        common = np.flatnonzero(np.bincount(values[~missing]) >= FEWEST_ROWS)
        variable = Variable(name, "categorical", categories=int(values.max()) + 1, common=tuple(common.tolist()))
    elif values.dtype.kind == "f":
        variable = Variable(name, "real", shape)
    elif _is_binary(values):
        variable = Variable(name, "binary", shape)
    elif values.dtype == np.uint8 and values.ndim >= _IMAGE:
        return Values(Variable(name, "real", shape), Pixels(values), missing)
    elif values.min() < 0:
        variable = Variable(name, "real", shape, units=INTEGERS)
    else:
        variable = Variable(name, "count", shape)
    return Values(variable, values, missing)


def _label(path: Path, name: str, labels: NDArray[Any], missing: NDArray[np.bool_], classes: int | None) -> Values:
    if classes is None:
        require_few_classes(path, name, labels[~missing])
    if not _are_integers(labels) or labels.min() < 0:
        raise DatasetCorrupt(f"{path}: array {name!r} cannot be the label, expected strings or integers 0, 1, …")
    needed = int(labels.max()) + 1
    if classes is not None and classes < needed:
        raise DatasetOptionError(f"classes is {classes}, but label {name!r} in {path} needs {needed}; increase classes")
    return Values(Variable(name, "categorical", categories=classes or needed), labels.astype(np.int32), missing)


def _meaning(part: Values, words: tuple[str, ...]) -> str:
    """Describes how an array was interpreted, for its note."""
    variable, values, missing = part
    if words:
        return Note(listed(words), alike(words))
    if isinstance(values, Pixels):
        return f"images of {'×'.join(map(str, variable.shape))} bytes, scaled to [0, 1]"
    if holds_integers(variable):
        return f"integers from {values.min():,} to {values.max():,}"
    if variable.kind == "real":
        return real_values(values[~missing] if missing.any() else values)
    if variable.kind == "count":
        return Note(f"counts up to {values.max():,}", _PIXEL_ADVICE if variable.shape else "")
    return "0 or 1" if variable.kind == "binary" else f"classes 0 to {values.max()}"


def _scale_of(values: NDArray[Any] | Pixels) -> Scale:
    return Scale.of_bytes(values.levels) if isinstance(values, Pixels) else Scale.of(values)


def _missing_cells(arrays: _Arrays) -> dict[str, NDArray[np.bool_]]:
    """Returns `Dataset.missing_cells`."""
    masks = {}
    for name, array in arrays.items():
        if array.dtype.kind == "f":
            mask = np.isnan(array)
            mask[mask.all(axis=_within_rows(mask))] = False
            if mask.any():
                masks[name] = mask
    return masks


def _are_integers(array: NDArray[Any]) -> bool:
    """Returns whether all values are integers of 32 bits. They may be stored as floats, which can mark a gap."""
    with np.errstate(invalid="ignore"):
        return bool((array == array.astype(np.int32)).all())


def _is_binary(array: NDArray[Any]) -> bool:
    return array.dtype.kind == "b" or (array.dtype == np.uint8 and array.max() <= 1)


def _within_rows(array: NDArray[Any]) -> tuple[int, ...]:
    return tuple(range(1, array.ndim))
