"""Loads a user's arrays from a `.npz` file as a data set."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology import require_name
from ..space import BatchError, Variable
from .dataset import Dataset, Values, batch_with_gaps, numbered
from .errors import DatasetCorrupt, DatasetOptionError, is_whole, unreadable
from .images import check_binarize
from .tables.columns import Column, alike

_IMAGE = 3
"""The minimum number of dimensions for which an array of bytes is read as images, `[n, rows, columns]`."""


def load_npz(
    file: str | Path, label: str | None = None, classes: int | None = None, binarize: float | None = None
) -> Dataset:
    """Loads a `.npz` file. Each array, `[n, *shape]`, becomes a variable with the array's name.

    Booleans, and unsigned bytes that are all 0 or 1, are binary. Strings are categorical. Images of unsigned bytes
    become continuous intensities from 0 to 1. Other integers are counts, and floats are real-valued. NaN and empty
    strings are missing values. `Dataset.notes` describes how each array was interpreted.

    Arguments:
        file: a file that `numpy.savez` or `numpy.savez_compressed` wrote. Nothing in it is unpickled.
        label: the array with each row's class, as strings or as integers 0, 1, …. It becomes categorical, with as many
            categories as its largest value needs.
        classes: the number of categories of the label, for files in which the last class does not occur.
        binarize: the threshold in [0, 1] above which an intensity becomes 1; None to keep intensities. It applies to
            images of 8 or 16 bits, or of floats in [0, 1]. If the file has no such images, the threshold applies to
            flattened images of bytes, `[n, pixels]`.

    Raises:
        DatasetOptionError: `classes` is given without a label or is too small, or `binarize` is invalid or finds no
            images.
        UnknownNameError: no array is called `label`. The message suggests the nearest name.
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file is not a valid archive, or contains an array that cannot become a variable.
    """
    path = Path(file)
    check_binarize(binarize)
    if classes is not None and (label is None or not is_whole(classes)):
        raise DatasetOptionError(
            f"classes is {classes!r} with label {label!r}, expected a number of categories of a label that is named"
        )
    arrays = read_archive(path)
    if label is not None:
        require_name(f"array in {path},", label, arrays)
    if binarize is not None:
        white = _white_of(arrays, label)
        if not white and not any(_is_binary(arrays[name]) for name in arrays if name != label):
            raise DatasetOptionError(
                f"binarize is {binarize}, but {path} holds no images of bytes or of values in [0, 1]"
            )
        arrays |= {name: (arrays[name] / white[name] > binarize).astype(np.uint8) for name in white}
    parts, words = [], {}
    for name, array in arrays.items():
        values, missing, words[name] = _values(array)
        if missing.size and missing.all():
            what = "number but NaN" if words[name] is None else "text"
            raise DatasetCorrupt(f"{path}: array {name!r} holds no {what}; leave it out")
        variable = _variable_of(path, name, values, name == label or words[name] is not None)
        if name == label and classes is not None:
            if classes < (variable.categories or 0):
                raise DatasetOptionError(
                    f"classes is {classes}, but label {label!r} in {path} needs {variable.categories}; increase classes"
                )
            variable = replace(variable, categories=classes)
        parts.append(Values(variable, values, missing))
    try:
        batch, gaps = batch_with_gaps(parts)
    except BatchError as error:
        raise DatasetCorrupt(f"{path}: {error}") from error
    notes, columns = [], []
    for v, _, missing in parts:
        notes.append(_note(v, batch[v.name], words[v.name], missing))
        if categories := words[v.name]:
            columns.append(Column(v.name, v.name, "categorical", categories, gaps=int(missing.sum()), note=notes[-1]))
    return Dataset(path.stem, batch, label, gaps, notes=tuple(notes), columns=tuple(columns))


def read_archive(path: Path) -> dict[str, NDArray[Any]]:
    """Returns the arrays of a non-empty `.npz` file by name. Nothing in it is unpickled."""
    try:
        stream = path.open("rb")
    except (OSError, ValueError) as error:  # a name with NUL is a ValueError
        raise unreadable(path, error) from error
    try:
        with stream:
            archive = np.load(stream, allow_pickle=False)
            if not isinstance(archive, np.lib.npyio.NpzFile):
                raise TypeError("it holds one bare array")
            with archive:
                arrays = dict(archive)
        if strange := [name for name, array in arrays.items() if not isinstance(array, np.ndarray)]:
            raise TypeError(f"{', '.join(strange)} is not an array")  # numpy returns other members as bytes
    except Exception as error:  # numpy and zipfile have dozens of errors for damaged files
        raise DatasetCorrupt(
            f"{path} is not an archive of plain arrays from numpy.savez (pandas strings need astype(str)), or"
            f" is damaged ({type(error).__name__}: {error})"
        ) from error
    if not arrays:
        raise DatasetCorrupt(f"{path} holds no array, expected at least one")
    return arrays


def _white_of(arrays: Mapping[str, NDArray[Any]], label: str | None) -> dict[str, float]:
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
    if array.dtype == np.uint8 and array.ndim >= _IMAGE and array.size and not _is_binary(array):
        return array / 255, missing, None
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
    if array.min() < 0 or array.max() > np.iinfo(np.int64).max:
        raise DatasetCorrupt(
            f"{path}: array {name!r} holds {array.min()} to {array.max()}, expected counts 0, 1, …; save it as floats"
            " to read it as real values"
        )
    return Variable(name, "count", shape)


def _note(variable: Variable, values: NDArray[Any], words: tuple[str, ...] | None, missing: NDArray[np.bool_]) -> str:
    """Returns the note that describes how an array was interpreted."""
    if words is not None:
        what = f"{len(words)} categories ({numbered(words)}){alike(words)}"
    elif variable.kind == "real":
        what = f"real values, {values[~missing].mean():.4g} ± {values[~missing].std():.3g}"
    elif variable.kind == "count":
        what = f"counts up to {values.max():,}"
        if variable.shape:
            what += "; if these are pixels, set options.binarize, or save them as floats to keep intensities"
    else:
        what = "0 or 1" if variable.kind == "binary" else f"classes 0 to {values.max()}"
    lack = f", {int(missing.sum())} gaps" if missing.any() else ""
    return f"{variable.name}: {what}{lack}"
