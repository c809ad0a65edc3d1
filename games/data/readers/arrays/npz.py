"""Loads a user's arrays from a `.npz` file as a data set."""

import io
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from .....topology._support.input_files import Given, InputFile, input_file
from .....topology._support.json_text import load_json
from .....topology._support.notes import Note
from .....topology._support.phrases import error_text
from ...dataset import Dataset
from ...errors import CONVERT_PICKLE, DatasetCorrupt, DatasetOptionError, refuse_pickle, unreadable
from ...preprocessing.classes import classes_of, common_classes, with_classes
from ...sources.parsed import parsed
from .conversion import dataset_of_arrays

_PARTS = {"train": "train", "test": "test", **dict.fromkeys(("val", "valid", "validation"), "validation")}
"""Maps each word that marks a part in the name of an array to the name of the part."""

_NAMES_WITH_PARTS = (
    r"(?P<stem>.+)[_-](?P<part>train|test|val|valid|validation)",
    r"(?P<part>train|test|val|valid|validation)[_-](?P<stem>.+)",
)

_Arrays = dict[str, NDArray[Any]]

COLUMN_ORDERS = ".columns.json"
"""The suffix of the file beside an archive of a program's frames that holds their `Coding.orders`."""


def load_npz(
    file: str | Path,
    label: str | None = None,
    classes: int | None = None,
    binarize: float | None = None,
    *,
    player: str | None = None,
    part: str | None = None,
    columns: Sequence[str] | None = None,
    drop: Sequence[str] = (),
    signed_labels: bool = False,
    numeric_label: bool = False,
    channels_first: bool = False,
) -> Dataset:
    """Loads a `.npz` file. Each array, `[n, *shape]`, becomes a variable with the array's name.

    Booleans, and unsigned bytes that are all 0 or 1, are binary. Strings are categorical. Images of unsigned bytes
    become continuous intensities from 0 to 1. Other integers are counts, unless some are negative. Those arrays and
    floats are real-valued. NaN and empty strings are missing values. `Dataset.notes` describes each array.

    Arrays such as `x_train` and `x_test`, or `train_x` and `test_x`, are parts of one variable `x`. Each part is read
    like a file of its own, but a held-out part has the classes of the training part too.

    Arguments:
        file: a file that `numpy.savez` or `numpy.savez_compressed` wrote. Nothing in it is unpickled.
        label: the array with each row's class, as strings or as integers 0, 1, …. It becomes categorical, with as many
            categories as its largest value needs.
        classes: the number of categories of the label, for files in which the last class does not occur.
        binarize: the threshold in [0, 1] above which an intensity becomes 1; None to keep intensities. It applies to
            images of 8 or 16 bits, or of floats in [0, 1]. If the file has no such images, the threshold applies to
            flattened images of bytes, `[n, pixels]`.
        player: the array with each row's owner, as strings or integers. It becomes `Dataset.owners`.
        part: `train` (the default), `test` or `validation`, for a file with several parts.
        columns: the only arrays to keep besides `label` and `player`; None for all.
        drop: the arrays to omit. Here and in `columns`, `x` also stands for `x_train` and `x_test`.
        signed_labels: whether labels may be negative. If one is, the classes are the labels that occur, and
            `Dataset.columns` has their names. Experiments set this option.
        numeric_label: whether the label holds amounts, and becomes the real variable `Dataset.target`.
        channels_first: whether images with a channel axis in either position get the layout that all models accept:
            `[n, rows, columns]` for one channel, and `[n, 3, rows, columns]` for three. Experiments set this option.

    Raises:
        DatasetOptionError: `classes` is given without a label or is too small, or `binarize` is invalid or finds no
            images.
        UnknownNameError: no array is called `label`. The message suggests the nearest name.
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file is not a valid archive, or contains an array that cannot become a variable.
    """
    source = input_file(file)
    path = Path(source)
    arrays = _selected(path, read_archive(source), columns, drop, list(filter(None, (label, player))))
    orders: list[Any] = []
    if isinstance(source, Given):
        orders = json.loads(source.beside.get(COLUMN_ORDERS, "[]"))
    elif path.with_suffix(COLUMN_ORDERS).is_file():
        orders = load_json(path.with_suffix(COLUMN_ORDERS), list)
    convert = partial(
        dataset_of_arrays, path, classes=classes, signed_labels=signed_labels, numeric_label=numeric_label
    )
    load = partial(convert, binarize=binarize, channels_first=channels_first, orders=orders)
    parts = parts_in(arrays)
    if not parts:
        if part is not None:
            raise DatasetOptionError(
                f"part is {part!r}, but {path} holds {', '.join(arrays)}, expected names such as x_train and x_test"
            )
        return load(arrays, label, player=player)

    part = require_name(f"part of {path},", _PARTS.get(part or "train", str(part)), parts)
    label = label and split_name(label)[0]
    player = player and split_name(player)[0]
    training = parts.pop("train")
    if part == "train":
        dataset = load(training, label, player=player)
        note = Note(
            f"not trained on: the {' and '.join(parts)} arrays, which data.test={{part: {min(parts)}}} can evaluate",
            kind="unused parts",
        )
        return replace(dataset, notes=(*dataset.notes, note))
    dataset = load(parts[part], label, player=player if player in parts[part] else None)
    if dataset.label not in training:
        return dataset
    name = str(label)
    found = {"train": classes_of(convert({name: training[name]}, name), name), part: classes_of(dataset, name)}
    return with_classes(dataset, name, common_classes(found))


def _selected(
    path: Path, arrays: _Arrays, columns: Sequence[str] | None, drop: Sequence[str], roles: Sequence[str]
) -> _Arrays:
    """Applies the options `columns` and `drop`. `roles` holds the names of the label and of the owners."""
    stems = {name: split_name(name)[0] for name in arrays}
    for name in (*(columns or ()), *drop):
        require_name(f"array in {path},", name, dict.fromkeys([*stems.values(), *arrays]))
    if needed := sorted(set(drop).intersection(roles)):
        raise DatasetOptionError(f"drop names {', '.join(map(repr, needed))}, which is the label or the player array")
    wanted = {split_name(name)[0] for name in (*(arrays if columns is None else columns), *roles)}.difference(drop)
    kept = {name: array for name, array in arrays.items() if stems[name] in wanted and name not in drop}
    if not kept:
        raise DatasetOptionError(f"columns and drop leave no array of {path}; keep one of {', '.join(arrays)}")
    return kept


def split_name(name: str) -> tuple[str, str | None]:
    """Returns the name of an array without the word that marks its part, and that part.

    >>> split_name("x_train"), split_name("val_images"), split_name("testosterone")
    (('x', 'train'), ('images', 'validation'), ('testosterone', None))
    """
    for pattern in _NAMES_WITH_PARTS:
        if found := re.fullmatch(pattern, name, re.IGNORECASE):
            return found["stem"], _PARTS[found["part"].lower()]
    return name, None


def parts_in(arrays: Mapping[str, NDArray[Any]]) -> dict[str, _Arrays]:
    """Groups arrays by part. An array without a part belongs to `train`.

    The result is empty unless some variable has an array for training and one for another part.
    """
    parts: dict[str, _Arrays] = {"train": {}}
    marked = set()
    for name, array in arrays.items():
        stem, part = split_name(name)
        parts.setdefault(part or "train", {})[stem] = array
        marked.add((stem, part))
    return parts if any((stem, "train") in marked for stem, part in marked if part not in (None, "train")) else {}


def read_archive(path: InputFile) -> dict[str, NDArray[Any]]:
    """Returns the arrays of a non-empty `.npz` file by name. Nothing in it is unpickled."""
    if isinstance(path, Given):
        return dict(path.value or np.load(io.BytesIO(path.content())))
    return parsed(("archive", path.absolute()), partial(_parsed_archive, path))


def array_named(arrays: Mapping[str, NDArray[Any]], name: str) -> NDArray[Any] | None:
    """Returns the array with a name, or its training part, or None if there is neither."""
    if name in arrays:
        return arrays[name]
    return parts_in(arrays).get("train", {}).get(split_name(name)[0])


def _parsed_archive(path: Path) -> dict[str, NDArray[Any]]:
    refuse_pickle(path)
    try:
        stream = path.open("rb")
    except (OSError, ValueError) as error:  # a name with NUL is a ValueError
        raise unreadable(path, error) from error
    try:
        with stream:
            archive = np.load(stream, allow_pickle=False)
            if not isinstance(archive, np.lib.npyio.NpzFile):
                raise TypeError("it holds one bare array")
            arrays = dict(archive)
        if not arrays or not all(isinstance(array, np.ndarray) for array in arrays.values()):
            raise TypeError("it holds no array, or other members too")  # numpy returns these as bytes.
    except Exception as error:  # numpy and zipfile have dozens of errors for damaged files
        if "Object arrays" in str(error):
            raise DatasetCorrupt(
                f"{path} is not an archive of plain arrays from numpy.savez: it holds Python objects (pandas strings "
                f"need astype(str)), and {CONVERT_PICKLE}"
            ) from error
        raise DatasetCorrupt(
            f"{path} is not an archive of plain arrays from numpy.savez, or is damaged ({error_text(error)})"
        ) from error
    return arrays
