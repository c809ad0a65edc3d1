"""Converts named arrays to a data set, with one variable for each array."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from .....topology._support.notes import Note
from ....metadata.columns import Column
from ....space import Batch
from ....variables.pixels import WHITE
from ....variables.variable import FEWEST_ROWS, INTEGERS, BatchError, Variable, holds_integers
from ...coding import Coding, ColumnOrders, Scale
from ...dataset import Dataset, owner_names
from ...errors import DatasetCorrupt, DatasetOptionError, EmptyLabel, is_whole, require_few_classes, require_option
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

_ALL = slice(None)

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
    rows: slice = _ALL,
    signed_labels: bool = False,
    numeric_label: bool = False,
    orders: ColumnOrders = (),
) -> Dataset:
    """Converts arrays, `[n, *shape]` each, to a data set; see `load_npz` for the rules and the options.

    Arguments:
        path: the origin of the arrays. It appears in errors, and its stem is the name of the data set.
        rows: the rows to keep. Kinds and categories are inferred from all rows, so all parts of a file have one space.
            The array `player` covers only these rows, unless it is the label.
        orders: see `Coding`.
    """
    _check_options(label, classes, binarize, channels_first)
    arrays = _with_flat_roles(path, arrays, label, player)
    arrays, owners = _without_owners(path, arrays, label, player)
    origins = {name: _origin_of(array, binarized=binarize is not None) for name, array in arrays.items()}
    target = label if numeric_label else None
    if target is not None:
        arrays = {**arrays, target: _target_values(path, target, arrays[target])}
        label = None
    label_values: list[int] = []
    if label is not None:
        origins[label] = Origin(optional=origins[label].optional, inferred=classes is None)
        if classes is None:
            _require_few_classes(path, label, arrays[label])
        if signed_labels and classes is None:
            arrays, label_values = _without_negative_labels(arrays, label)
    stored_shapes = {name: array.shape[1:] for name, array in arrays.items()}
    if channels_first:
        arrays = {name: _channels_first(array) for name, array in arrays.items()}
    if binarize is not None:
        arrays = _binarized(path, arrays, label, binarize)
    encoded = [
        _encode(path, name, array, rows, is_label=name == label, classes=classes) for name, array in arrays.items()
    ]
    batch, gaps = _batch_of(path, encoded)
    if owners is not None:
        if player == label:
            owners = owners[rows]
        if len(owners) != len(batch):
            raise DatasetCorrupt(
                f"{path}: {player!r} has {len(owners):,} owners for {len(batch):,} rows, expected as many"
            )
    notes, columns = _described(encoded, batch, stored_shapes)
    coding = Coding(scales=_scales_of(encoded, batch), orders=orders)
    dataset = Dataset(
        path.stem, batch, label, gaps, owners, notes, columns, coding=coding, origins=origins, target=target
    )
    if label_values:
        dataset = with_integer_names(dataset, label_values)
    return dataset if gaps is None else replace(dataset, missing_cells=_missing_cells(arrays, rows))


@dataclass(frozen=True, eq=False)
class _EncodedArray:
    """An array as the data of a variable.

    Arguments:
        words: the category labels, or None unless the array contains strings.
        intensities: whether the array holds images of bytes, which the batch scales to [0, 1].
    """

    data: Values
    words: tuple[str, ...] | None
    intensities: bool


def _check_options(label: str | None, classes: int | None, binarize: float | None, channels_first: bool) -> None:
    check_binarize(binarize)
    require_option("channels_first", channels_first, isinstance(channels_first, bool), "true or false")
    if classes is not None and (label is None or not is_whole(classes)):
        raise DatasetOptionError(
            f"classes is {classes!r} with label {label!r}, expected a number of categories of a label that is named"
        )


def _with_flat_roles(path: Path, arrays: _Arrays, label: str | None, player: str | None) -> _Arrays:
    """Checks that the labels and the owners exist, and flattens them from `[n, 1]`, as Keras and MedMNIST have them."""
    flat = dict(arrays)
    for name in (label, player):
        if name is None:
            continue
        require_name(f"array in {path},", name, arrays)
        if arrays[name].shape[1:] == (1,):
            flat[name] = arrays[name][:, 0]
    return flat


def _without_owners(
    path: Path, arrays: _Arrays, label: str | None, player: str | None
) -> tuple[_Arrays, NDArray[np.str_] | None]:
    """Returns the arrays that become variables, and the owner of each row."""
    variables = dict(arrays)
    owners = None
    if player is not None:
        owners = owner_names(path, player, arrays[player])
        if player != label:
            del variables[player]
    if not variables:
        raise DatasetCorrupt(f"{path} holds only the owners {player!r}, expected an array to learn from")
    return variables, owners


def _target_values(path: Path, name: str, array: NDArray[Any]) -> NDArray[np.float64]:
    if array.ndim != 1 or array.dtype.kind not in "biuf":
        raise DatasetCorrupt(
            f"{path}: the target {name!r} has shape {array.shape} and dtype {array.dtype}, expected one number a row"
        )
    if np.isnan(array).all():
        raise EmptyLabel.of(path, name)
    return array.astype(np.float64)


def _require_few_classes(path: Path, label: str, array: NDArray[Any]) -> None:
    if array.ndim == 1:  # `_variable_of` refuses other shapes.
        labels, missing, _ = _values(array)
        require_few_classes(path, label, labels[~missing])


def _without_negative_labels(arrays: _Arrays, label: str) -> tuple[_Arrays, list[int]]:
    """Renumbers the labels from 0 if some are negative. Returns the arrays, and the old labels if they changed."""
    labels, missing, _ = _values(arrays[label])
    if _are_whole_floats(labels):
        labels = labels.astype(np.int32)
    if labels.ndim != 1 or not _has_negative_integers(labels):
        return arrays, []
    codes, values = integer_codes(labels, missing)
    return {**arrays, label: np.where(missing, np.nan, codes)}, values


def _binarized(path: Path, arrays: _Arrays, label: str | None, threshold: float) -> _Arrays:
    """Returns the arrays with the pixels of images set to 0 or 1."""
    white = _white_of(arrays, label)
    if not white and not any(_is_binary(arrays[name]) for name in arrays if name != label):
        raise DatasetOptionError(f"binarize is {threshold}, but {path} holds no images of bytes or of values in [0, 1]")
    images = {}
    for name in white:
        if arrays[name].dtype.kind == "f":
            images[name] = (arrays[name] > threshold).astype(np.uint8)
        else:
            images[name] = shades(arrays[name], int(white[name]), threshold)
    return {**arrays, **images}


def _encode(
    path: Path, name: str, array: NDArray[Any], rows: slice, *, is_label: bool, classes: int | None
) -> _EncodedArray:
    """Infers a variable from a whole array, and returns it with the values of `rows`."""
    values, missing, words = _values(array)
    no_complete_row = missing.size and missing.all()
    if no_complete_row and (words is not None or np.isnan(array).all()):
        if is_label:
            raise EmptyLabel.of(path, name)
        what = "number but NaN" if words is None else "text"
        raise DatasetCorrupt(f"{path}: array {name!r} holds no {what}; leave it out")
    if is_label:
        if values.dtype == bool or _are_whole_floats(values):  # only floats can mark a missing label
            values = values.astype(np.int32)
        variable = _label_of(path, name, values, classes)
    elif _has_negative_integers(values):
        variable = Variable(name, "real", values.shape[1:], units=INTEGERS)
    else:
        variable = _variable_of(path, name, values, categorical=words is not None)
        if words is not None:
            common = np.flatnonzero(np.bincount(values[~missing]) >= FEWEST_ROWS)
            variable = replace(variable, common=tuple(common.tolist()))
    values = values[rows]
    intensities = variable.kind == "count" and values.dtype == np.uint8 and values.ndim >= _IMAGE
    if intensities:
        variable = replace(variable, kind="real")
    return _EncodedArray(Values(variable, values, missing[rows]), words, intensities)


def _label_of(path: Path, name: str, labels: NDArray[Any], classes: int | None) -> Variable:
    variable = _variable_of(path, name, labels, categorical=True)
    if classes is None:
        return variable
    if classes < (variable.categories or 0):
        raise DatasetOptionError(
            f"classes is {classes}, but label {name!r} in {path} needs {variable.categories}; increase classes"
        )
    return replace(variable, categories=classes)


def _batch_of(path: Path, encoded: Sequence[_EncodedArray]) -> tuple[Batch, NDArray[np.bool_] | None]:
    pixels = [array.data.variable.name for array in encoded if array.intensities]
    try:
        return batch_with_gaps([array.data for array in encoded], pixels)
    except BatchError as error:
        raise DatasetCorrupt(f"{path}: {error}") from error


def _described(
    encoded: Sequence[_EncodedArray], batch: Batch, stored_shapes: Mapping[str, tuple[int, ...]]
) -> tuple[tuple[str, ...], tuple[Column, ...]]:
    """Returns a note on each array, and the column metadata of the arrays of strings."""
    notes = []
    columns = []
    for array in encoded:
        variable, values, missing = array.data
        name = variable.name
        parts = [
            _meaning_of_bytes(values) if array.intensities else _meaning(variable, batch[name], array.words, missing)
        ]
        if variable.kind == "count" and variable.shape:
            parts.append(_PIXEL_ADVICE)
        parts.append(missing_count(missing))
        if variable.shape != stored_shapes[name]:
            parts.append(f"; images of shape {stored_shapes[name]} are read as {variable.shape}")
        note = Note(*parts, about=name)
        notes.append(note)
        if array.words:
            columns.append(Column(name, name, "categorical", array.words, gaps=int(missing.sum()), note=note))
    return tuple(notes), tuple(columns)


def _scales_of(encoded: Sequence[_EncodedArray], batch: Batch) -> dict[str, Scale]:
    """Returns the scale of each variable that has several real values or counts in a row."""
    scales = {}
    for array in encoded:
        variable = array.data.variable
        if array.intensities:
            scales[variable.name] = Scale.of_bytes(array.data.values)
        elif variable.shape and variable.kind in ("real", "count"):
            scales[variable.name] = Scale.of(batch[variable.name])
    return scales


def _missing_cells(arrays: _Arrays, rows: slice) -> dict[str, NDArray[np.bool_]]:
    """Returns `Dataset.missing_cells` for the chosen rows."""
    masks = {}
    for name, array in arrays.items():
        if array.dtype.kind == "f":
            mask = np.isnan(array[rows])
            mask[mask.all(axis=tuple(range(1, mask.ndim)))] = False
            if mask.any():
                masks[name] = mask
    return masks


def _origin_of(array: NDArray[Any], *, binarized: bool) -> Origin:
    """Describes an array as it is stored."""
    are_images = array.ndim >= _IMAGE
    if array.dtype != np.uint8 or not array.size:
        # Images of floats are binarised only if all their values are in [0, 1].
        inferred = binarized and are_images and array.dtype.kind == "f"
        return Origin(optional=array.dtype.kind in "fUS", inferred=inferred)
    rows_beyond_bits = np.count_nonzero(array.max(axis=tuple(range(1, array.ndim))) > 1)
    return Origin(inferred=bool(rows_beyond_bits <= 1), bounds=(0.0, 1.0) if are_images else None)


def _channels_first(array: NDArray[Any]) -> NDArray[Any]:
    """Returns grey images as `[n, rows, columns]`, colour images as `[n, 3, rows, columns]`, and other arrays as is."""
    if array.ndim != _IMAGE + 1:
        return array
    first, last = array.shape[1], array.shape[3]
    if 1 in (first, last):
        return array[:, 0] if first == 1 else array[..., 0]
    return np.moveaxis(array, 3, 1) if last == 3 and first != 3 else array


def _white_of(arrays: _Arrays, label: str | None) -> dict[str, float]:
    """Returns the pixel value that stands for white in each image array, keyed by the array's name."""
    white: dict[str, float] = {}
    for name, array in arrays.items():
        if array.ndim < _IMAGE or not array.size or _is_binary(array):
            continue
        if array.dtype in (np.uint8, np.uint16):
            white[name] = float(np.iinfo(array.dtype).max)
        elif array.dtype.kind == "f" and 0 <= array.min() <= array.max() <= 1:
            white[name] = 1.0
    flat = (name for name, array in arrays.items() if array.ndim == _IMAGE - 1 and array.dtype == np.uint8)
    return white or {name: 255.0 for name in flat if name != label and not _is_binary(arrays[name])}


def _are_whole_floats(array: NDArray[Any]) -> bool:
    with np.errstate(invalid="ignore"):
        return array.dtype.kind == "f" and bool((array == array.astype(np.int32)).all())


def _has_negative_integers(array: NDArray[Any]) -> bool:
    return array.dtype.kind == "i" and array.ndim > 0 and array.min(initial=0) < 0


def _is_binary(array: NDArray[Any]) -> bool:
    return array.dtype.kind == "b" or (array.dtype == np.uint8 and array.size > 0 and array.max() <= 1)


def _values(array: NDArray[Any]) -> tuple[NDArray[Any], NDArray[np.bool_], tuple[str, ...] | None]:
    """Converts an array from a `.npz` file to the values of a variable.

    Returns the values with 0 in place of missing ones, a mask of the rows with missing values, and the category labels.
    The labels are None unless the array contains strings.
    """
    missing = np.zeros(array.shape[:1], bool)
    if array.dtype.kind in "US" and array.ndim == 1:
        texts = array if array.dtype.kind == "U" else np.char.decode(array, "utf-8", "replace")
        missing = texts == ""
        words, rows = np.unique(texts[~missing], return_inverse=True)
        values = np.zeros(len(texts), np.int32)
        values[~missing] = rows
        return values, missing, tuple(words.tolist())
    if array.dtype.kind == "f" and array.ndim:
        lacking = np.isnan(array)
        missing = lacking.any(axis=tuple(range(1, array.ndim)))
        return np.where(lacking, 0.0, array) if missing.any() else array, missing, None
    return array, missing, None


def _variable_of(path: Path, name: str, array: NDArray[Any], categorical: bool) -> Variable:
    kind, shape = array.dtype.kind, array.shape[1:]
    if array.ndim == 0 or 0 in array.shape or kind not in "biuf":
        raise DatasetCorrupt(
            f"{path}: array {name!r} has shape {array.shape} and dtype {array.dtype}, expected rows of booleans,"
            " integers or floats"
        )
    if categorical:
        if kind not in "iu" or shape or array.min() < 0 or array.max() > np.iinfo(np.int32).max:
            raise DatasetCorrupt(f"{path}: array {name!r} cannot be the label, expected integers 0, 1, … of shape (n,)")
        return Variable(name, "categorical", categories=int(array.max()) + 1)
    if kind == "f" or _is_binary(array):
        return Variable(name, "real" if kind == "f" else "binary", shape)
    if array.max() > np.iinfo(np.int64).max:
        raise DatasetCorrupt(
            f"{path}: array {name!r} holds {array.min()} to {array.max()}, expected counts 0, 1, …; save it as floats"
            " to read it as real values"
        )
    return Variable(name, "count", shape)


def _meaning(
    variable: Variable, values: NDArray[Any], words: tuple[str, ...] | None, missing: NDArray[np.bool_]
) -> str:
    """Describes how an array was interpreted, for its note."""
    if words is not None:
        return Note(listed(words), alike(words))
    if holds_integers(variable):
        return f"integers from {values.min():,.0f} to {values.max():,.0f}"
    if variable.kind == "real":
        return real_values(values[~missing] if missing.any() else values)
    if variable.kind == "count":
        return f"counts up to {values.max():,}"
    return "0 or 1" if variable.kind == "binary" else f"classes 0 to {values.max()}"


def _meaning_of_bytes(pixels: NDArray[np.uint8]) -> str:
    """Describes images of bytes. Their moments come from a histogram, which needs no copy as floats."""
    counts = sum(np.bincount(image.ravel("K"), minlength=WHITE + 1) for image in pixels)
    levels = np.arange(WHITE + 1) / WHITE
    mean = np.average(levels, weights=counts)
    deviation = np.sqrt(np.average((levels - mean) ** 2, weights=counts))
    return f"real values, {mean:.4g} ± {deviation:.3g}"
