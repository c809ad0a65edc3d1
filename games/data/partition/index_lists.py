"""Reads a file that lists the row indices of each player."""

from pathlib import Path
from typing import Any

from ....topology._support.json_text import parse_json
from ..errors import DatasetCorrupt, refuse_pickle, unreadable
from ..readers.arrays.npz import read_archive


def read_index_lists(file: str | Path) -> Any:
    """Returns the content of a JSON file, or the arrays of a `.npz` file by name. The caller validates them.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file is damaged, or is a pickle.
    """
    path = Path(file).expanduser()
    if path.suffix.lower() == ".npz":
        arrays = read_archive(path)
        first = next(iter(arrays.values()))
        return first if len(arrays) == 1 and first.ndim == 2 else arrays  # one row of a matrix for each player
    refuse_pickle(path)
    try:
        return parse_json(path.read_text("utf-8-sig"))
    except OSError as error:
        raise unreadable(path, error) from error
    except ValueError as error:
        raise DatasetCorrupt(f"{path} is not valid JSON ({error!s:.100}), expected JSON or a .npz file") from error
