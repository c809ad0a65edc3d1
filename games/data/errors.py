"""Errors of data sets, and the checks and phrases that all loaders share."""

import math
from collections.abc import Sequence
from pathlib import Path


class DatasetError(ValueError):
    """Parent of what can go wrong with a data set; never raised itself.

    Not `UnknownNameError`, which is about a name of a data set, an option or an array that is not known, and not
    `BatchError`, which is about rows that do not fit a space.
    """


class DatasetOptionError(DatasetError):
    """A value that an option of a loader cannot take.

    Not `DatasetCorrupt`: the request is wrong, whatever the files hold.
    """


class DatasetNotFound(DatasetError):
    """The files of a data set are in none of the places looked in, cannot be opened, or cannot be downloaded.

    Not `DatasetCorrupt`: no file was read.
    """


class DatasetCorrupt(DatasetError):
    """A file was read, and does not hold what it should.

    Not `DatasetNotFound`: the file is there.
    """


def require_option(name: str, value: object, valid: bool, expected: str) -> None:
    """Raises `DatasetOptionError` unless the value of an option is valid."""
    if not valid:
        raise DatasetOptionError(f"{name} is {value!r}, expected {expected}")


def is_whole(value: object, low: float = -math.inf, high: float = math.inf) -> bool:
    """Whether a value is a whole number from `low` to `high`; True and False are none."""
    return isinstance(value, int) and not isinstance(value, bool) and low <= value <= high


def unreadable(path: Path, error: Exception) -> DatasetNotFound:
    """The error for a file that cannot be opened."""
    return DatasetNotFound(f"{path} cannot be read: {getattr(error, 'strerror', None) or error}")


def abridged(items: Sequence[str], most: int) -> str:
    """The first items of a list: `a, b, …`."""
    return ", ".join(items[:most]) + ", …" * (len(items) > most)
