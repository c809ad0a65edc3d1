"""Lets an output replace only an earlier output of its kind.

The user's cache holds a checksum for the path of each output. A file that was edited, copied or moved has none.
"""

import hashlib
import os
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from ._support.cache import cache_folder


class OverwriteError(ValueError):
    """An output would replace another file. Unlike with `OSError`, the file could be written."""


@contextmanager
def writing_outputs(kind: str, files: Collection[Any]) -> Iterator[None]:
    """Lets the block write files, each of which must be new, or else the unchanged result of such a block.

    Arguments:
        kind: what the files hold, such as "graph".
        files: their local or remote paths.

    Raises:
        OverwriteError: one of the files is anything else. The block is then not entered.
    """
    # A path such as `new/../rows.csv` does not exist until its folder is created.
    places = {file: Path(os.path.realpath(file)) if isinstance(file, Path) else file for file in files}
    for file, place in places.items():
        if place.exists() and not place.is_dir() and not _is_recorded(kind, place):
            raise OverwriteError(
                f"{file} exists already, and is no unchanged {kind} that nashgossip wrote there; choose another path "
                "for the output, or remove the file"
            )
    try:
        yield
    finally:
        for place in places.values():
            with suppress(OSError):  # Without its record, the output only cannot be replaced.
                checksum = _checksum(place)
                cache_folder("outputs").mkdir(parents=True, exist_ok=True)
                _record_of(kind, place).write_text(checksum)


def _is_recorded(kind: str, place: Any) -> bool:
    try:
        return _record_of(kind, place).read_text() == _checksum(place)
    except OSError:
        return False


def _record_of(kind: str, place: Any) -> Path:
    return cache_folder("outputs") / hashlib.sha256(os.fsencode(f"{kind} {place}")).hexdigest()[:32]


def _checksum(place: Any) -> str:
    with place.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
