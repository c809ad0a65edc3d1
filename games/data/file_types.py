"""Recognises images, recordings and texts by the names of their files, also in the columns of a table."""

import mimetypes
import re
from collections.abc import Collection, Mapping, Sequence
from itertools import islice
from pathlib import Path
from typing import Any, Literal

from .errors import abridged
from .preprocessing.columns.columns import Table

Medium = Literal["audio", "image", "text", "array"]

_TYPES = {
    # The built-in table ignores the files of the system, so that all machines agree.
    **mimetypes.MimeTypes(()).types_map[True],
    **dict.fromkeys((".flac", ".m4a", ".ogg", ".opus", ".wma"), "audio"),
    **dict.fromkeys((".dcm", ".heic", ".heif", ".jfif", ".webp"), "image"),
    **dict.fromkeys(("", ".ass", ".md", ".rst", ".svg", ".text", ".xbm", ".xpm"), "text"),
    **dict.fromkeys((".m4v", ".mkv", ".wmv"), "video"),
}

_SUFFIX = re.compile(r"\.\d*[A-Za-z]")
"""Occurs in the name of every image or recording. Searching for it is much faster than parsing a number as a path."""


def media_type(file: Path) -> str:
    """Returns a file's media type by its suffix, such as `image`, `audio`, `video` or `text`; empty if unknown."""
    return _TYPES.get(file.suffix.lower(), "").partition("/")[0]


def medium_of_paths(column: Any) -> Literal["audio", "image"] | None:
    """Returns the medium of the files that most cells of a pandas column name, judging by the first 200 suffixes."""
    cells = (str(cell).strip() for cell in column.dropna())
    types = [media_type(Path(cell)) if _SUFFIX.search(cell) else "" for cell in islice(filter(None, cells), 200)]
    for medium in ("audio", "image"):
        if types.count(medium) > len(types) / 2:
            return medium
    return None


def media_columns(table: Table, names: Collection[str], encoders: Mapping[str, Any]) -> dict[str, Medium]:
    """Returns the medium of each column among `names` that holds paths, or that has an entry in `encoders`."""
    media: dict[str, Medium] = {}
    for name in names:
        column = table.frame[name]
        if medium := medium_of_paths(column):
            media[name] = medium
        elif name in encoders and any(str(cell).strip() for cell in column.dropna()):
            takes: Any = getattr(encoders[name], "takes", None)
            media[name] = takes if takes in ("audio", "image") else "text"
    return media


def name_files(files: Sequence[Path], folder: Path) -> str:
    """Describes files by their number and their first paths, relative to a folder.

    >>> name_files([Path("texts/a.txt")], Path("texts")), name_files([Path(name) for name in "abcd"], Path())
    ('a.txt', '4 files (a, b, c, …)')
    """
    names = [file.relative_to(folder).as_posix() for file in files]
    return names[0] if len(names) == 1 else f"{len(names):,} files ({abridged(names, 3)})"
