"""Recognises a folder that is divided into parts, such as `train` and `test`, instead of classes."""

import re
from pathlib import Path

from ..errors import abridged, warn_misread

TRAINING = frozenset(("train", "training", "trainset"))
HELD_OUT = frozenset(("test", "testing", "testset", "val", "valid", "validation", "dev", "eval", "evaluation"))


def training_folder(folder: Path) -> Path:
    """Returns the subfolder `train` of a folder with the layout `PART/CLASS/FILE`, and otherwise the folder itself.

    A warning names the subfolder. All subfolders must be named like parts, because `train` may also be a class.
    """
    training = _named(folder, TRAINING)
    held_out = _named(folder, HELD_OUT)
    only_parts = sorted(training + held_out) == _subfolders(folder)
    if not only_parts or len(training) != 1 or not _subfolders(training[0]):
        return folder
    warn_misread(f"{folder} is divided into parts, so only {training[0]} is read; {_remedy(training, held_out)}")
    return training[0]


def warn_of_parts(folder: Path) -> None:
    """Warns if a folder that is read whole has subfolders that are named like a training part and a test part."""
    training = _named(folder, TRAINING)
    held_out = _named(folder, HELD_OUT)
    if training and held_out and training != held_out:
        names = abridged([part.name for part in training + held_out], 6)
        warn_misread(
            f"the subfolders {names} of {folder} are all read, like folders of classes; if they are the parts of a "
            f"data set, {_remedy(training, held_out)}"
        )


def visible_entries(folder: Path) -> list[Path]:
    """Returns the sorted entries of a folder, without hidden ones and the metadata that macOS adds to ZIP archives."""
    return sorted(path for path in folder.iterdir() if not path.name.startswith(".") and path.name != "__MACOSX")


def _remedy(training: list[Path], held_out: list[Path]) -> str:
    remedy = f"set `file` to {training[0]}"
    if held_out:
        remedy += f"; test rows are read only from data.test={{file: {held_out[0]}}}"
    return remedy


def _named(folder: Path, words: frozenset[str]) -> list[Path]:
    """Returns the subfolders whose names have one of the words, as `Train`, `seg_train` and `train2017` have."""
    return [path for path in _subfolders(folder) if words.intersection(re.findall("[a-z]+", path.name.lower()))]


def _subfolders(folder: Path) -> list[Path]:
    if not folder.is_dir():
        return []
    return [path for path in visible_entries(folder) if path.is_dir()]
