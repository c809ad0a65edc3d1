"""Finds out how a data file or folder is organised.

A folder holds one kind of data. Each table, file of arrays or long text is a site. Images, recordings and documents lie
in `CLASS/FILE` or `SITE/CLASS/FILE`, or in one folder without classes. A word such as `train` or `test` in a path names
a part. Any other layout needs an option, or is refused.
"""

import re
import shlex
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from ....games.data.errors import abridged, refuse_pickle
from ....games.data.file_types import name_files
from ....games.data.readers.folder_parts import MOST_STRAYS, class_names, visible_entries
from ....games.data.readers.part_names import HELD_OUT, part_named, split_parts
from ....games.data.spec import FOLDER
from ....topology._support.notes import Note, Remedy
from ..experiment import ExperimentError
from .contents import Inspect
from .file_kinds import MEDIA, Kind, data_files, holds_results, kind_of
from .sites import Site, sites_of
from .texts import FEWEST_DOCUMENTS

FOLDERS_ARE_CLASSES = Remedy("data.label", FOLDER)
FOLDERS_ARE_SITES = Remedy("data.player", FOLDER)

_ASK_FOR_ROLES = Note(
    "; add ", FOLDERS_ARE_CLASSES, " if the outer folders are classes, or ", FOLDERS_ARE_SITES, " if they are sites"
)

_EXPECTED = "a table, an .npz file, a text, or a folder with such files, images or recordings"

_NEARLY_ALL = 0.9


@dataclass(frozen=True)
class Layout:
    """The organisation of a user's data.

    Arguments:
        kind: the content of the files.
        sites: the owners of separate files. There is only one if the names of the files show no owners.
        separate: whether each site's file is a source of its own, which may be a table or arrays with any variables.
    """

    kind: Kind
    sites: tuple[Site, ...]
    separate: bool = False


def find_layout(
    path: Path,
    label: str | None = None,
    player: str | None = None,
    group: str | None = None,
    *,
    inspect: Inspect,
    named_sites: Collection[str] = (),
) -> Layout:
    """Returns the layout of a file or a folder.

    Arguments:
        label, player, group: the user's options. `FOLDER` says that the outer folders are the classes or the sites, or
            that the inner ones are groups.
        named_sites: see `sites_of`.
        inspect: the function that reads the columns of a file.

    Raises:
        ExperimentError: there is no data, or the layout is ambiguous. The message gives the next step.
    """
    if not path.is_dir():
        return _single_file(path)
    found = _require_files(path)
    if label != FOLDER and len(found) > 1 and _list_files(found.get(Kind.TABLE, ()), inspect):
        found = {Kind.TABLE: found[Kind.TABLE]}
    kind = max(found, key=lambda kind: len(found[kind]))
    files = found[kind]
    are_long_texts = kind is Kind.TEXT and len(files) < FEWEST_DOCUMENTS and {file.parent for file in files} == {path}
    if kind not in MEDIA or are_long_texts:
        _require_one_kind(path, found)
        return Layout(kind, sites_of(files, path, named_sites))

    sources = _folders_of_sites(path, files, label, player, group)
    outside = [file for file in files if sources.isdisjoint(file.parents)]
    if len(outside) > min(MOST_STRAYS, len(files) / 10):
        raise ExperimentError(
            f"{path} holds {name_files(outside, path)} beside the folders with its other {kind}; move them into these, "
            "or out of the data"
        )
    # Only beside class folders can a few tables be taken to describe the data. Otherwise they may hold the labels.
    are_most = len(files) >= _NEARLY_ALL * sum(map(len, found.values())) and kind is not Kind.TEXT
    if not (any(map(class_names, sources)) and (are_most or label == FOLDER)):
        _require_one_kind(path, found)
    sites = sites_of(sorted(sources), path, named_sites)
    if player != FOLDER:
        _require_shared_classes(path, sites)
    if kind is Kind.IMAGE and FOLDER not in (player, group):
        confirmed = sources if label == FOLDER else set()
        _require_no_masks([file for file in files if file.parent.parent not in confirmed])
    return Layout(kind, sites)


def _single_file(file: Path) -> Layout:
    if not file.exists():
        raise ExperimentError(f"there is no file {file}; check the path")
    refuse_pickle(file)
    kind = kind_of(file)
    if kind is None:
        raise ExperimentError(f"{file} has a format that is not read; unpack it, or convert it to {_EXPECTED}")
    if kind in (Kind.IMAGE, Kind.AUDIO):
        raise ExperimentError(f"{file} is only one row; pass a folder of {kind}")
    return Layout(kind, (Site(file.name, file),))


def _require_files(folder: Path) -> dict[Kind, list[Path]]:
    if holds_results(folder):
        raise ExperimentError(
            f"{folder} holds results, expected data; play a run again by passing its experiment.yaml, or see the "
            f"results with: nashgossip report {shlex.quote(str(folder))}"
        )
    if files := data_files(folder):
        return files
    names = abridged([entry.name for entry in visible_entries(folder)], 4)
    raise ExperimentError(f"found no data in {folder}, which holds {names or 'nothing'}; pass {_EXPECTED}")


def _list_files(tables: Sequence[Path], inspect: Inspect) -> bool:
    """Returns whether there are tables, and each has a column with the paths of images or recordings."""
    return bool(tables) and all(any(map(Path.is_file, inspect(Kind.TABLE, table).listed)) for table in tables)


def _require_one_kind(folder: Path, files: Mapping[Kind, Sequence[Path]]) -> None:
    if len(files) > 1:
        found = " and ".join(f"{kind} in {name_files(own, folder)}" for kind, own in files.items())
        raise ExperimentError(
            f"{folder} holds {found}, expected one kind of data; pass one file or subfolder, list the other files in "
            "a table with their relative paths, or give each player its own `source` in an experiment file"
        )


def _folders_of_sites(
    root: Path, files: Sequence[Path], label: str | None, player: str | None, group: str | None
) -> set[Path]:
    """Returns the folders of all sites and parts. Each holds class folders, or files without a class."""
    if label == FOLDER and player != FOLDER:
        return _outer_folders(root, files)
    folders = {file.parent for file in files}
    innermost = folders - {outer for folder in folders for outer in folder.parents}
    depth = max(len(folder.parts) for folder in innermost)
    flat_tests = {folder for folder in innermost if len(folder.parts) < depth and part_named(folder.name) in HELD_OUT}
    classes = innermost - flat_tests
    if group == FOLDER and root not in classes:
        classes = {folder.parent for folder in classes}
    parents = {folder.parent for folder in classes}
    are_sites = player == FOLDER and label is None and len(parents) == 1
    if are_sites or len(classes) == 1 or _are_parts({folder.name for folder in classes}):
        return innermost
    for parent in parents:
        if not parents.isdisjoint(parent.parents):
            raise ExperimentError(
                Note(
                    f"{parent} has subfolders, but other folders beside it hold their files directly; add ",
                    FOLDERS_ARE_CLASSES,
                    " if the outer folders are classes, or give every site one subfolder per class",
                )
            )
    return parents | flat_tests


def _outer_folders(root: Path, files: Sequence[Path]) -> set[Path]:
    """Returns the folders that hold the outermost class folders: `root`, its only subfolder, or its parts."""
    names = {file.relative_to(root).parts[0] for file in files if root in file.parent.parents}
    if len(names) == 1:
        return _outer_folders(root / names.pop(), files)
    if names and _are_parts(names):
        return {root / name for name in names}
    return {root}


def _are_parts(names: Collection[str]) -> bool:
    return all(part for _, part in split_parts(list(names)))


def _require_shared_classes(root: Path, sites: Sequence[Site]) -> None:
    """Refuses several sites unless they clearly are `SITE/CLASS`, and not `CLASS/PATIENT` or `CLASS/PART`."""
    by_site = [class_names(Path(site.train)) for site in sites]
    inner = [name for names in by_site for name in names]
    if len(sites) > 1 and (len(set(inner)) == len(inner) or max(map(len, by_site)) == 1):
        outer = abridged([site.name for site in sites], 4)
        raise ExperimentError(Note(f"the folders {outer} in {root} may be sites or classes", _ASK_FOR_ROLES))


def _require_no_masks(files: Sequence[Path]) -> None:
    """Refuses sibling folders that hold versions of the same items, such as images and their masks.

    Such folders have the same file names up to an ending, as in `17_mask`. Names that only count the files of each
    folder show nothing, so a folder that is called `images` suffices then.
    """
    folders = {file.parent for file in files}
    siblings = Counter(folder.parent for folder in folders)
    holders = Counter((file.parent.parent, re.sub(r"(?<=\d)\D+$", "", file.stem)) for file in files)
    shared = sum(1 < siblings[parent] == count for (parent, _), count in holders.items())
    names = {name for _, name in holders}
    patterns = {re.sub(r"\d+$", "", name) for name in names}
    numbers = [int(number) for name in names for number in re.findall(r"\d+$", name)]
    only_count = len(patterns) == 1 and _NEARLY_ALL * max(numbers, default=0) <= len(names)
    has_images_folder = any(re.fullmatch(r"(image|img)s?", folder.name.lower()) for folder in folders)
    if shared >= max(5, _NEARLY_ALL * len(holders)) and (has_images_folder or not only_count):
        problem = (
            f"the folders {abridged(sorted({folder.name for folder in folders}), 4)} hold the same file names; keep "
            "only one of them if they are versions of the same items, such as images and their masks, or else"
        )
        raise ExperimentError(Note(problem, " confirm the layout", _ASK_FOR_ROLES))
