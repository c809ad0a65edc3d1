"""Keeps the names of a table's columns unique, and their number within a limit."""

from collections.abc import Mapping, Sequence
from typing import Any

from ...errors import DatasetOptionError

_MOST_COLUMNS = 5000


def distinct(names: Sequence[str]) -> list[str]:
    """Makes column names unique by appending a number to repeated ones.

    >>> distinct(["level", "level", "ill"])
    ['level', 'level.1', 'ill']
    """
    unique: dict[str, None] = {}
    given = set(names)
    for name in names:
        if name in unique:
            candidates = (f"{name}.{k}" for k in range(1, len(names) + 1))
            name = next(other for other in candidates if other not in given and other not in unique)
        unique[name] = None
    return list(unique)


def width_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options with which `read_cells` refuses a wide file, given a loader's `columns` and `drop`."""
    return {"wide": options.get("columns") is not None, "dropped": len(options.get("drop") or ())}


def require_few_columns(table: str, count: int, dropped: int = 0) -> None:
    """Raises `DatasetOptionError` if a table has more than 5,000 columns beside those that are dropped."""
    if count - dropped > _MOST_COLUMNS:
        raise DatasetOptionError(
            f"{table} has {count:,} columns, expected at most {_MOST_COLUMNS:,}; name those to keep in the option "
            "columns, or put them into one array of an .npz file"
        )
