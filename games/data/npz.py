"""A user's own arrays in a `.npz` file, as a data set."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology import require_name
from ...topology.old_names import compatible
from ..space import BatchError, Variable
from .columns import Column, alike
from .dataset import Dataset, Values, batch_with_gaps, numbered
from .errors import DatasetCorrupt, DatasetOptionError, is_whole, unreadable
from .images import check_binarize

_IMAGE = 3
"""Dimensions from which on bytes are images, `[n, rows, columns]`."""


@compatible
def load_npz(
    file: str | Path, label: str | None = None, classes: int | None = None, binarize: float | None = None
) -> Dataset:
    """The arrays of one's own `.npz` file, each `[n, *shape]`, as variables of the arrays' names.

    Booleans, and unsigned bytes that are all 0 or 1, are binary; texts are categories; images of unsigned bytes are
    intensities, real values from 0 to 1; other integers are counts; floats are real. NaN and empty texts are missing
    values. `Dataset.notes` says what was made of each array.

    Arguments:
        file: a file that `numpy.savez` or `numpy.savez_compressed` wrote. Nothing in it is unpickled.
        label: the array that is each row's class, of texts or of integers 0, 1, …; it becomes categorical, with as many
            categories as its largest value needs.
        classes: number of categories of the label, where the rows do not hold the last of them.
        binarize: threshold in [0, 1] above which an intensity is 1; None to keep intensities. It is meant for images,
            of bytes, of 16 bits, or of floats in [0, 1]; where there is none, for flat ones of bytes, `[n, pixels]`.

    Raises:
        DatasetOptionError: `classes` without a label, or fewer than the label has; a threshold that is none, or for
            which there are no images.
        UnknownNameError: no array is called `label`; the nearest is suggested.
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: it is no such archive, is damaged, or holds arrays that are no variables.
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
                    f"classes is {classes}, but label {label!r} in {path} needs {variable.categories}; make it as many"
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
    """The arrays of a `.npz` file by name, at least one. Nothing in it is unpickled."""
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
            raise TypeError(f"{', '.join(strange)} is no array")  # a member in another format comes as bytes
    except Exception as error:  # numpy and zipfile have dozens of errors for damaged files
        raise DatasetCorrupt(
            f"{path} is no archive of plain arrays as numpy.savez writes it (texts of pandas need astype(str)), or"
            f" is damaged ({type(error).__name__}: {error})"
        ) from error
    if not arrays:
        raise DatasetCorrupt(f"{path} holds no array, expected at least one")
    return arrays


def _white_of(arrays: Mapping[str, NDArray[Any]], label: str | None) -> dict[str, float]:
    """The arrays that hold intensities, and what is white in them."""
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
    """An array as its variable holds it, with something in the gaps; which rows lack it; and the words of texts."""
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
            " to have it real"
        )
    return Variable(name, "count", shape)


def _note(variable: Variable, values: NDArray[Any], words: tuple[str, ...] | None, missing: NDArray[np.bool_]) -> str:
    """What was made of an array, in words."""
    if words is not None:
        what = f"{len(words)} categories ({numbered(words)}){alike(words)}"
    elif variable.kind == "real":
        what = f"real values, {values[~missing].mean():.4g} ± {values[~missing].std():.3g}"
    elif variable.kind == "count":
        what = f"counts up to {values.max():,}"
        if variable.shape:
            what += "; if these are pixels, options.binarize makes bits of them, and floats are intensities"
    else:
        what = "0 or 1" if variable.kind == "binary" else f"classes 0 to {values.max()}"
    lack = f", {int(missing.sum())} gaps" if missing.any() else ""
    return f"{variable.name}: {what}{lack}"
