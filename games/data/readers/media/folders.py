"""Loads a folder of recordings or images, with one subfolder per class or without classes."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from .....topology._support.values.mappings import by_position
from ....variables.variable import Variable
from ...coding import INTENSITIES, Coding
from ...dataset import Dataset, label_column
from ...errors import DatasetCorrupt, DatasetNotFound, require_few_classes
from ...preprocessing.encoders.encoder import Encoder
from ...spec import FOLDER
from ...values import Values, batch_with_gaps
from ..folder_parts import visible_entries, warn_of_parts
from .images import check_image_options, is_picture, media_type, name_files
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
    """Loads the recordings or images in a folder. If it has subfolders, their names are the classes.

    Files beside the subfolders have no class. `Dataset.notes` lists the files that were skipped.

    Arguments:
        variable: the name of the variable.
        encoders: the encoders by variable. Without one, recordings become log-mel features and images stay pixels.
        size, binarize: see `load_images`.
        colour: whether images are read in colour. By default pixels are grey, and an encoder gets images as stored.

    Raises:
        DatasetNotFound: the folder does not exist.
        DatasetCorrupt: the folder or a subfolder has no file of this medium, or a file is empty or damaged.
    """
    check_image_options(size, binarize, colour)
    where, noun = Path(file), "recording" if medium == "audio" else "image"
    if not where.is_dir():
        raise DatasetNotFound(f"{where} is not a folder, expected a folder of {noun}s, or of one subfolder per class")
    warn_of_parts(where)
    found = files_in(where)
    files = [path for path in found if (is_picture(path) if medium == "image" else media_type(path) == "audio")]
    classes = sorted(path.name for path in visible_entries(where) if path.is_dir())
    folders = [path.relative_to(where).parts[0] for path in files]
    for empty in sorted(set(classes).difference(folders)) if files else [""]:
        raise DatasetCorrupt(f"{where / empty} holds no {noun}; add some, or remove the folder")
    named = set(classes)
    require_few_classes(where, "label", [folder for folder in folders if folder in named])
    raw = RawValues(medium, files, lambda k: str(files[k]), size, binarize, colour)
    values, note, identities = converted(variable, raw, (encoders or {}).get(variable))
    parts, notes, columns = [values], [note], list[Any]()
    if classes:
        numbers = by_position(classes)
        labels = np.array([numbers.get(folder, -1) for folder in folders], np.int32)
        label = Variable("label", "categorical", categories=max(len(classes), 2))
        parts.insert(0, Values(label, np.maximum(labels, 0), labels < 0))
        columns.append(label_column(classes, "classes"))
        notes.insert(0, columns[0].note)
    if others := sorted(set(found).difference(files)):
        notes.append(f"left out, as not {noun}s: {name_files(others, where)}")
    batch, gaps = batch_with_gaps(parts)
    label_name = "label" if classes else None
    coding = Coding(scales={variable: INTENSITIES} if medium == "image" and binarize is None else {})
    dataset = Dataset(where.name, batch, label_name, gaps, None, tuple(notes), tuple(columns), encoders=identities)
    return replace(dataset, coding=coding, row_keys=_inner_folders(where, files))


def _inner_folders(root: Path, files: Sequence[Path]) -> dict[str, NDArray[Any]]:
    """Returns the folder GROUP of each file `CLASS/GROUP/FILE` as a row key, if any file has one."""
    below_class = [file.relative_to(root).parts[1:-1] for file in files]
    while all(below_class) and len({folders[0] for folders in below_class}) == 1:  # A common name is no group.
        below_class = [folders[1:] for folders in below_class]
    if not any(below_class):
        return {}
    return {FOLDER: np.array([folders[0] if folders else "" for folders in below_class], object)}


def files_in(folder: Path, above: tuple[Path, ...] = ()) -> list[Path]:
    """Returns the files in a folder and its subfolders in alphabetical order, without hidden ones."""
    if (real := folder.resolve()) in above:  # a link to an enclosing folder
        return []
    entries = visible_entries(folder)
    return [file for path in entries for file in (files_in(path, (*above, real)) if path.is_dir() else [path])]
