"""Lists the images, recordings or texts of a folder, with the classes that its subfolders name."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from ..errors import DatasetCorrupt, DatasetNotFound, abridged, refuse_pickle
from ..file_types import media_type, name_files
from .part_names import split_parts

_UNLABELLED = re.compile(r"unsup(ervised)?|unlabell?ed", re.IGNORECASE)

_DOCUMENTATION = re.compile(
    r"^(readme\D*|licen[cs]e|cache-[0-9a-f]{16}.*)$|code.?book|data.?dictionary|submission$|^~\$", re.IGNORECASE
)
"""Matches the names of files that accompany data, also the caches of `datasets` and the locks of open workbooks."""

MOST_STRAYS = 10
"""The number of files up to which those beside the class folders are taken to describe the data."""


class FolderFiles(NamedTuple):
    """The data in a folder.

    Arguments:
        folder: the folder that is read, which is the training part if the given folder is divided into parts.
        files: the data files at any depth, in alphabetical order.
        classes: the class of each file, or None if it has none.
        notes: sentences that name what is not read.
    """

    folder: Path
    files: list[Path]
    classes: list[str | None]
    notes: tuple[str, ...]


def folder_files(folder: Path, medium: str) -> FolderFiles:
    """Lists the files of the medium `image`, `audio` or `text`. Any other file than an image may be a text.

    Each subfolder is a class, unless it has a name such as `unlabelled`.

    Raises:
        DatasetNotFound: there is no such folder.
        DatasetCorrupt: a class has no file, or data would be left out.
    """
    if not folder.is_dir():
        refuse_pickle(folder)
        raise DatasetNotFound(f"{folder} is not a folder, expected {medium} files, or a subfolder of them per class")
    read = _training_part(folder)
    found = files_in(read)
    for file in found:
        if media_type(file) in {"audio", "video"} - {medium}:
            raise DatasetCorrupt(f"{file} is {media_type(file)}, expected only {medium} files here; move it elsewhere")
    if medium == "text":
        files = [file for file in found if media_type(file) != "image" and not is_documentation(file)]
    else:
        files = [file for file in found if media_type(file) == medium]

    inner = subfolders(read)
    strays = [file for file in files if inner and file.parent == read]
    if len(strays) > MOST_STRAYS:
        raise DatasetCorrupt(
            f"{read} holds {name_files(strays, read)} beside its class folders; move them into these, or into a "
            "folder `unlabelled`"
        )
    files = [file for file in files if file not in strays]
    outermost = [file.relative_to(read).parts[0] for file in files]
    empty = sorted(set(inner).difference(outermost))
    if empty or not files:
        raise DatasetCorrupt(f"{read.joinpath(*empty[:1])} holds no {medium} file; add some, or remove the folder")

    notes = []
    if read != folder:
        notes.append(f"only {read} is read, because {folder} is divided into parts; data.test can name another part")
    if others := sorted(set(found).difference(files)):
        notes.append(f"left out, as not data: {name_files(others, read)}")
    classes = set(class_names(read))
    return FolderFiles(read, files, [name if name in classes else None for name in outermost], tuple(notes))


def class_names(folder: Path) -> list[str]:
    """Returns the names of the class folders in a folder. A file has none."""
    return [name for name in subfolders(folder) if not _UNLABELLED.fullmatch(name)]


def subfolders(folder: Path) -> list[str]:
    """Returns the sorted names of the visible folders in a folder. A file has none."""
    return [entry.name for entry in visible_entries(folder) if entry.is_dir()] if folder.is_dir() else []


def files_in(folder: Path, skips: Callable[[Path], bool] | None = None, above: tuple[Path, ...] = ()) -> list[Path]:
    """Returns the visible files in a folder and its subfolders in alphabetical order.

    Arguments:
        skips: a function that returns whether a folder is left out.
        above: the real paths of the enclosing folders, to which a link may lead back.
    """
    real = folder.resolve()
    if real in above or (skips and skips(folder)):
        return []
    files = []
    for entry in visible_entries(folder):
        files += files_in(entry, skips, (*above, real)) if entry.is_dir() else [entry]
    return files


def visible_entries(folder: Path) -> list[Path]:
    """Returns the sorted entries of a folder, without hidden ones and the metadata that macOS adds to ZIP archives."""
    return sorted(path for path in folder.iterdir() if not path.name.startswith(".") and path.name != "__MACOSX")


def is_documentation(file: Path) -> bool:
    """Returns whether a file is named like a README, a licence, a code book or a submission."""
    return _DOCUMENTATION.search(file.name.partition(".")[0]) is not None


def _training_part(folder: Path) -> Path:
    """Returns the subfolder `train` of a folder that is divided into parts, and otherwise the folder itself."""
    names = subfolders(folder)
    parts = [part for _, part in split_parts(names)]
    if "train" not in parts:
        return folder
    training = folder / names[parts.index("train")]
    if None in parts or parts.count("train") > 1:
        raise DatasetCorrupt(
            f"the subfolders {abridged(names, 6)} of {folder} would be classes, but some are named like the parts of "
            f"a data set; set `file` to {training} and data.test.file to the test part, or rename the folders"
        )
    return training
