"""Loads a folder of recordings or images, with one subfolder per class or without classes."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from ...dataset import Dataset, with_named_labels
from ...preprocessing.encoders.encoder import Encoder
from ...spec import FOLDER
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
    raw = RawValues(medium, files, lambda k: str(files[k]), size, binarize, colour)
    dataset = converted(variable, raw, (encoders or {}).get(variable))
    dataset = replace(dataset, name=folder.name, notes=(*dataset.notes, *notes), row_keys=_inner_folders(folder, files))
    return with_named_labels(dataset, classes, "classes") if any(classes) else dataset


def _inner_folders(root: Path, files: Sequence[Path]) -> dict[str, NDArray[Any]]:
    """Returns the folder GROUP of each file `CLASS/GROUP/FILE` as a row key, if any file has one."""
    below_class = [file.relative_to(root).parts[1:-1] for file in files]
    while all(below_class) and len({folders[0] for folders in below_class}) == 1:  # A common name is no group.
        below_class = [folders[1:] for folders in below_class]
    if not any(below_class):
        return {}
    return {FOLDER: np.array([folders[0] if folders else "" for folders in below_class], object)}
