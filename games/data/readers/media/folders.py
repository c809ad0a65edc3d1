"""Loads a folder of recordings or images, with one subfolder per class or without classes."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from .....topology._support.values.mappings import by_position
from ....variables.variable import Variable
from ...dataset import Dataset, label_column, with_variable
from ...errors import require_few_classes
from ...preprocessing.encoders.encoder import Encoder
from ...spec import FOLDER
from ...values import Values
from ..folder_parts import folder_files
from .values import RawValues
from .variables import converted


def load_folder(
    medium: Literal["audio", "image"],
    file: str | Path,
    *,
    variable: str = "x",
    encoders: Mapping[str, Encoder | None] | None = None,
    size: int | None = None,
    binarize: float | None = None,
    colour: bool | None = None,
) -> Dataset:
    """Loads the recordings or images that `folder_files` lists. Their classes become the variable `label`.

    Arguments:
        variable: the name of the variable.
        encoders: the encoders by variable. Without one, recordings become log-mel features and images stay pixels.
        size, binarize: see `read_pictures`.
        colour: whether images are read in colour. By default pixels are grey, and an encoder gets images as stored.

    Raises:
        DatasetNotFound: the folder does not exist.
        DatasetCorrupt: the folder or a subfolder has no file of this medium, or a file is empty or damaged.
    """
    folder, files, classes, notes = folder_files(Path(file), medium)
    known = list(filter(None, classes))
    require_few_classes(folder, "label", known)
    raw = RawValues(medium, files, lambda k: str(files[k]), size, binarize, colour)
    dataset = converted(variable, raw, (encoders or {}).get(variable))
    dataset = replace(dataset, name=folder.name, notes=(*dataset.notes, *notes), row_keys=_inner_folders(folder, files))
    if not known:
        return dataset
    column = label_column(sorted(set(known)), "classes")
    numbers = by_position(column.words)
    labels = np.array([numbers.get(name or "", -1) for name in classes], np.int32)
    label = Variable("label", "categorical", categories=max(len(numbers), 2))
    part = Values(label, np.maximum(labels, 0), labels < 0)
    return with_variable(dataset, part, column, label="label", notes=(column.note, *dataset.notes))


def _inner_folders(root: Path, files: Sequence[Path]) -> dict[str, NDArray[Any]]:
    """Returns the folder GROUP of each file `CLASS/GROUP/FILE` as a row key, if any file has one."""
    below_class = [file.relative_to(root).parts[1:-1] for file in files]
    while all(below_class) and len({folders[0] for folders in below_class}) == 1:  # A common name is no group.
        below_class = [folders[1:] for folders in below_class]
    if not any(below_class):
        return {}
    return {FOLDER: np.array([folders[0] if folders else "" for folders in below_class], object)}
