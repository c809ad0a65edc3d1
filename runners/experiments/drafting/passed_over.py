"""Lists the data in a folder that an experiment does not read."""

import os
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from ....games.data.readers.media.images import name_files
from .file_kinds import possible_data_files

_MOST_NAMED = 12
"""The number of files of one folder above which they are counted instead of listed."""


def passed_over(root: Path, read: Iterable[Path]) -> list[str]:
    """Names the data files below `root` that are not among the files and folders `read`.

    A subfolder of which nothing is read stands for its files.
    """
    if not root.is_dir():
        return []
    used = set(map(_absolute, read))
    partly_used = {_absolute(root), *(folder for path in used for folder in path.parents)}
    by_folder: dict[Path, dict[Path, None]] = defaultdict(dict)
    for file in possible_data_files(root):
        absolute = _absolute(file)
        if absolute in used or not used.isdisjoint(absolute.parents):
            continue
        outermost = file
        while _absolute(outermost.parent) not in partly_used:
            outermost = outermost.parent
        by_folder[outermost.parent][outermost] = None
    names: list[str] = []
    for folder, paths in by_folder.items():
        if len(paths) > _MOST_NAMED:
            names.append(f"{name_files(list(paths), folder)} in {folder}")
        else:
            names += map(str, paths)
    return names


def _absolute(path: Path) -> Path:
    return Path(os.path.abspath(path.expanduser()))
