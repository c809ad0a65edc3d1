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
from ..parsed_files import parsed
from .conversion import dataset_of_arrays

_PARTS = {"train": "train", "test": "test", **dict.fromkeys(("val", "valid", "validation"), "validation")}
"""Maps each word that marks a part in the name of an array to the name of the part."""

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

    Arrays such as `x_train` and `x_test`, or `train_x` and `test_x`, are parts of one variable `x`.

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
    arrays = _selected(path, read_archive(source), columns, drop, [name for name in (label, player) if name])
    options: dict[str, Any] = {"classes": classes, "binarize": binarize, "channels_first": channels_first}
    options["signed_labels"] = signed_labels
    options["numeric_label"] = numeric_label
    if isinstance(source, Given):
        options["orders"] = json.loads(source.beside.get(COLUMN_ORDERS, "[]"))
    elif path.with_suffix(COLUMN_ORDERS).is_file():
        options["orders"] = load_json(path.with_suffix(COLUMN_ORDERS), list)
    parts = parts_in(arrays)
    if not parts:
        if part is not None:
            raise DatasetOptionError(
                f"part is {part!r}, but {path} holds {', '.join(arrays)}, expected names such as x_train and x_test"
            )
        return dataset_of_arrays(path, arrays, label, player=player, **options)
    part = require_name(f"part of {path},", _PARTS.get(part or "train", str(part)), parts)
    label, player = (None if name is None else split_name(name)[0] for name in (label, player))
    owners = {}
    if player is not None and require_name(f"array in {path},", player, parts["train"]) != label:
        owners = {name: own.pop(player) for name, own in parts.items() if player in own}  # test rows need none
    joined, rows = _joined(path, parts, part)
    if part in owners:
        joined[str(player)] = owners[part]
    dataset = dataset_of_arrays(path, joined, label, player=player if player in joined else None, rows=rows, **options)
    others = [name for name in parts if name != part]
    note = Note(
        f"not trained on: the {' and '.join(others)} arrays, which data.test={{part: {others[-1]}}} can evaluate",
        kind="unused parts",
    )
    return replace(dataset, notes=(*dataset.notes, note)) if part == "train" else dataset


def _selected(
    path: Path, arrays: _Arrays, columns: Sequence[str] | None, drop: Sequence[str], roles: Sequence[str]
) -> _Arrays:
    """Applies the options `columns` and `drop`. `roles` holds the names of the label and of the owners."""
    stems = {name: split_name(name)[0] for name in arrays}
    for name in (*(columns or ()), *drop):
        require_name(f"array in {path},", name, dict.fromkeys([*stems.values(), *arrays]))
    if needed := sorted(set(drop).intersection(roles)):
        raise DatasetOptionError(f"drop names {', '.join(map(repr, needed))}, which is the label or the player array")
    kept = [name for name in arrays if name not in drop and stems[name] not in drop]
    if columns is not None:
        wanted = {split_name(name)[0] for name in (*columns, *roles)}
        kept = [name for name in kept if stems[name] in wanted]
    if not kept:
        raise DatasetOptionError(f"columns and drop leave no array of {path}; keep one of {', '.join(arrays)}")
    return {name: arrays[name] for name in kept}


def split_name(name: str) -> tuple[str, str | None]:
    """Returns the name of an array without the word that marks its part, and that part.

    >>> split_name("x_train"), split_name("val_images"), split_name("testosterone")
    (('x', 'train'), ('images', 'validation'), ('testosterone', None))
    """
    words = "|".join(_PARTS)
    for pattern in (rf"(?P<stem>.+)[_-](?P<part>{words})", rf"(?P<part>{words})[_-](?P<stem>.+)"):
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


def _joined(path: Path, parts: Mapping[str, _Arrays], wanted: str) -> tuple[_Arrays, slice]:
    """Concatenates the arrays of all parts, and returns them with the rows of the part `wanted`, which come first."""
    train = parts["train"]
    for part, own in parts.items():
        if odd := sorted(own.keys() ^ train.keys()):
            raise DatasetCorrupt(
                f"{path}: {', '.join(odd)} is not in both the train and the {part} arrays; add or remove it, or name "
                "it in the option player if it holds the owners"
            )
        shapes = ", ".join(f"{name} {array.shape}" for name, array in own.items())
        if len({array.shape[:1] for array in own.values()}) > 1 or not all(a.ndim and len(a) for a in own.values()):
            raise DatasetCorrupt(f"{path}: the {part} arrays are {shapes}, expected equally many rows, at least one")
        for name, array in own.items():
            if array.shape[1:] != train[name].shape[1:] or _type_of(array) != _type_of(train[name]):
                raise DatasetCorrupt(
                    f"{path}: {name} has shape {array.shape} and dtype {array.dtype} in {part}, but {train[name].shape}"
                    f" and {train[name].dtype} in train; save the parts alike"
                )
    ordered = [parts[wanted], *(own for part, own in parts.items() if part != wanted)]
    rows = slice(max(map(len, parts[wanted].values()), default=0))
    return {name: np.concatenate([own[name] for own in ordered]) for name in train}, rows


def _type_of(array: NDArray[Any]) -> str:
    """Returns a key that is equal for arrays that are interpreted alike. Images of bytes are scaled, and others not."""
    return array.dtype.name if array.ndim > 2 and array.dtype.kind in "iu" else array.dtype.kind.replace("u", "i")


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
            with archive:
                arrays = dict(archive)
        if strange := [name for name, array in arrays.items() if not isinstance(array, np.ndarray)]:
            raise TypeError(f"{', '.join(strange)} is not an array")  # numpy returns other members as bytes
    except Exception as error:  # numpy and zipfile have dozens of errors for damaged files
        if "Object arrays" in str(error):
            raise DatasetCorrupt(
                f"{path} is not an archive of plain arrays from numpy.savez: it holds Python objects (pandas strings "
                f"need astype(str)), and {CONVERT_PICKLE}"
            ) from error
        raise DatasetCorrupt(
            f"{path} is not an archive of plain arrays from numpy.savez, or is damaged ({error_text(error)})"
        ) from error
    if not arrays:
        raise DatasetCorrupt(f"{path} holds no array, expected at least one")
    return arrays
