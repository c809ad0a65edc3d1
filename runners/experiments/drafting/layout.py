"""Finds out how a data file or folder is organised."""

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from ....games.data.errors import abridged, refuse_pickle
from ....games.data.readers.folder_parts import visible_entries
from ....games.data.readers.media.images import name_files
from ..experiment import ExperimentError
from .contents import contents_of
from .file_kinds import MEDIA, Kind, data_files, holds_results, kind_of
from .sites import Site, part_named, sites_of

FOLDER = "folder"
"""The value of `--label` or `--player` which says that the outer folders are the classes or the sites."""

_EXPECTED = (
    "a table, an .npz or Parquet file, or a folder with such files or with class folders of images or recordings"
)

_STRAY_SHARE = 0.1
"""The share of the files up to which tables and arrays beside class folders are left out."""


@dataclass(frozen=True)
class Layout:
    """The organisation of a user's data.

    Arguments:
        kind: the content of the files.
        sites: the owners of separate files. There is only one if the names of the files show no owners.
        unused: the data files and folders that belong to no site.
    """

    kind: Kind
    sites: tuple[Site, ...]
    unused: tuple[Path, ...] = ()


def find_layout(path: Path, label: str | None = None, player: str | None = None) -> Layout:
    """Returns the layout of a file or a folder. `label` and `player` are the user's options.

    Raises:
        ExperimentError: there is no data, or the layout is ambiguous. The message gives the next step.
    """
    if not path.is_dir():
        return _single_file(path)
    files = _require_files(path)
    kind = _main_kind(path, files, label)
    others = [file for other in files if other not in (kind, *MEDIA) for file in files[other]]
    if kind not in MEDIA:
        sources = files[kind]
    elif label == FOLDER and player != FOLDER:
        sources = _outer_folders(path, files[kind])
    else:
        sources = _parents_of_classes(path, files[kind])
    sites = sites_of(sources, path)
    if kind in MEDIA and player != FOLDER:
        _require_shared_classes(path, sites)
    used = {part for site in sites for part in (site.train, site.test)}
    return Layout(kind, sites, tuple(one for one in (*sources, *others) if one not in used))


def class_names(folder: Path) -> list[str]:
    """Returns the names of the class folders in a folder."""
    return [entry.name for entry in visible_entries(folder) if entry.is_dir()]


def _single_file(file: Path) -> Layout:
    if not file.exists():
        raise ExperimentError(f"there is no file {file}; check the path")
    refuse_pickle(file)
    kind = kind_of(file)
    if kind is None:
        raise ExperimentError(f"{file} has a format that is not read; unpack it, or convert it to {_EXPECTED}")
    if kind in MEDIA:
        raise ExperimentError(f"{file} is only one row; pass the folder that has a subfolder of {kind} for each class")
    return Layout(kind, (Site(file.name, file),))


def _require_files(folder: Path) -> dict[Kind, list[Path]]:
    if holds_results(folder):
        raise ExperimentError(
            f"{folder} holds results, expected data; play a run again by passing its experiment.yaml, or see the "
            f"results with: nashgossip report {shlex.quote(str(folder))}"
        )
    if files := data_files(folder):
        return files
    names = [entry.name for entry in visible_entries(folder)]
    if not names:
        raise ExperimentError(f"{folder} is empty; pass {_EXPECTED}")
    raise ExperimentError(
        f"found no data in {folder}, which holds {abridged(names, 4)}; pass {_EXPECTED}, or for texts write an "
        "experiment file (docs/data-formats.md)"
    )


def _main_kind(folder: Path, files: Mapping[Kind, Sequence[Path]], label: str | None) -> Kind:
    """Returns the kind of the files to read. Tables that list the other files take precedence over class folders."""
    commonest = max(files, key=lambda kind: len(files[kind]))
    if len(files) == 1:
        return commonest
    media = files.keys() & MEDIA
    if media and Kind.TABLE in files and label != FOLDER and all(map(_lists_files, files[Kind.TABLE])):
        return Kind.TABLE
    total = sum(map(len, files.values()))
    if media == {commonest} and total - len(files[commonest]) <= _STRAY_SHARE * total:
        return commonest
    found = " and ".join(f"{kind} in {name_files(own, folder)}" for kind, own in files.items())
    raise ExperimentError(
        f"{folder} holds {found}, expected one kind of data; pass one file or subfolder, or give each player its own "
        "`source` in an experiment file (docs/data-formats.md)"
    )


def _lists_files(table: Path) -> bool:
    paths = contents_of(Kind.TABLE, table, {"columns": ()}).paths  # The width is checked later.
    return any(file.is_file() for column in paths.values() for file in column)


def _parents_of_classes(root: Path, files: Sequence[Path]) -> list[Path]:
    """Returns the folders that hold class folders, which are the innermost folders with images or recordings."""
    folders = {file.parent for file in files}
    classes = folders - {outer for folder in folders for outer in folder.parents}
    classes -= _flat_test_parts(classes)
    if len(classes) < 2 or all(part_named(folder.name) for folder in classes):
        raise ExperimentError(
            f"the files in {root} have no labels; move them into one subfolder per class, or pass a table with a "
            "column of labels and a column of paths relative to the table"
        )
    parents = sorted({folder.parent for folder in classes})
    for parent in parents:
        if not set(parent.parents).isdisjoint(parents):
            raise ExperimentError(
                f"{parent} has subfolders, but other folders beside it hold their files directly; add --label {FOLDER} "
                "if the outer folders are classes, or give every site one subfolder per class"
            )
    return parents


def _flat_test_parts(innermost: set[Path]) -> set[Path]:
    """Returns the test folders without classes that stand beside a folder with classes, as in a competition."""
    grandparents = {folder.parent.parent for folder in innermost if part_named(folder.parent.name) == "train"}
    return {folder for folder in innermost if part_named(folder.name) and folder.parent in grandparents}


def _outer_folders(root: Path, files: Sequence[Path]) -> list[Path]:
    """Returns the folders that hold the outermost class folders: `root`, its only subfolder, or its parts."""
    names = sorted({file.relative_to(root).parts[0] for file in files if root in file.parent.parents})
    if len(names) == 1:
        return _outer_folders(root / names[0], files)
    if not names:
        return _parents_of_classes(root, files)
    if all(map(part_named, names)):
        return [root / name for name in names]
    return [root]


def _require_shared_classes(root: Path, sites: Sequence[Site]) -> None:
    """Asks whether a layout is `SITE/CLASS` or, for example, `CLASS/PATIENT`, if no inner name is repeated."""
    inner = [name for site in sites for name in class_names(site.train)]
    if len(sites) > 1 and len(set(inner)) == len(inner):
        raise ExperimentError(
            f"the folders {abridged([site.name for site in sites], 4)} in {root} share no subfolder name, so they may "
            f"be sites or classes; add --player {FOLDER} if they are sites, or --label {FOLDER} if they are classes"
        )
