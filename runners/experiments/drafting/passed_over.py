"""Lists the data in a folder that an experiment does not read."""

import os
from collections.abc import Iterable
from pathlib import Path

from ....games.data.file_types import media_type, name_files
from ....games.data.readers.folder_parts import files_in
from ....topology._support.values.mappings import by_key
from .file_kinds import has_data_suffix, holds_results

_MOST_NAMED = 12
"""The number of files in one subfolder above which they are counted instead of listed."""


def passed_over(root: Path, read: Iterable[Path]) -> list[str]:
    """Names the data files and texts below `root` that are not among the files and folders `read`."""
    if not root.is_dir():
        return []
    used = set(map(_absolute, read))
    files = [file for file in files_in(root, holds_results) if has_data_suffix(file) or media_type(file) == "text"]
    unread = [file for file in files if used.isdisjoint([_absolute(file), *_absolute(file).parents])]
    names: list[str] = []
    for own in by_key((file.relative_to(root).parent.parts[:1], file) for file in unread).values():
        names += map(str, own) if len(own) <= _MOST_NAMED else [f"{name_files(own, root)} in {root}"]
    return names


def _absolute(path: Path) -> Path:
    return Path(os.path.abspath(path.expanduser()))
