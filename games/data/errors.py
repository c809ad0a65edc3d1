"""Errors of data sets, and the checks and phrases that all loaders share."""

import math
import re
from collections.abc import Collection, Hashable, Sequence
from contextlib import suppress
from pathlib import Path

from ...topology._support.phrases import abridged as abridged
from ..errors import DatasetError as DatasetError


class DatasetOptionError(DatasetError):
    """An option of a loader has an invalid value.

    It differs from `DatasetCorrupt`: the request is wrong regardless of the content of the files.
    """


class DataSpecError(DatasetError):
    """The settings of the data conflict with each other, or with the files. Experiments raise it as `ExperimentError`.

    It differs from `DatasetOptionError`: each option may be valid on its own.
    """


class DatasetNotFound(DatasetError):
    """The files of a data set are in none of the searched folders, cannot be opened, or cannot be downloaded.

    It differs from `DatasetCorrupt`: no file was read.
    """


class DatasetCorrupt(DatasetError):
    """A file was read, but its content is invalid.

    It differs from `DatasetNotFound`: the file exists.
    """


class EmptyLabel(DatasetCorrupt):
    """A file has the column or the array of the label, but no row has a value there.

    It differs from `UnknownNameError`: the name is right.
    """

    @staticmethod
    def of(place: object, label: str) -> EmptyLabel:
        """Returns the error for the label of a file."""
        return EmptyLabel(
            f"the label {label!r} is empty in all rows of {place}; fill it in, or remove it from the file"
        )


def require_option(name: str, value: object, valid: bool, expected: str) -> None:
    """Raises `DatasetOptionError` unless the value of an option is valid."""
    if not valid:
        raise DatasetOptionError(f"{name} is {value!r}, expected {expected}")


def require_whole(name: str, value: object, low: int, high: int) -> None:
    """Raises `DatasetOptionError` unless an option is an integer from `low` to `high`, inclusive."""
    require_option(name, value, is_whole(value, low, high), f"a whole number from {low} to {high:,}")


def require_flag(name: str, value: object) -> None:
    """Raises `DatasetOptionError` unless an option is a Boolean."""
    require_option(name, value, isinstance(value, bool), "true or false")


def is_whole(value: object, low: float = -math.inf, high: float = math.inf) -> bool:
    """Returns whether a value is an integer from `low` to `high`, inclusive. Booleans are not accepted."""
    return isinstance(value, int) and not isinstance(value, bool) and low <= value <= high


def unreadable(path: object, error: Exception) -> DatasetNotFound:
    """Returns the error for a file that cannot be opened."""
    return DatasetNotFound(f"{path} cannot be read: {getattr(error, 'strerror', None) or error}")


PICKLE_SUFFIXES = (".pkl", ".pickle", ".pt", ".pth", ".joblib")

CONVERT_PICKLE = (
    "pickles are not read, because loading one can run code; if you trust the file, load it in Python, and save arrays "
    "with numpy.savez('data.npz', x=x, y=y), index lists with numpy.savez('split.npz', *lists), or a table with "
    "to_parquet"
)
"""The end of an error message that refuses a pickle."""


def refuse_pickle(path: Path) -> None:
    """Raises `DatasetCorrupt` if a file is a pickle, judging by its suffix and its first bytes."""
    start = b""
    with suppress(OSError, ValueError):  # the caller reports a file that cannot be read
        if path.is_file():
            with path.open("rb") as stream:
                start = stream.read(256)
    by_content = re.match(rb"\x80[\x02-\x05]|\x93NUMPY.*'descr': '\|O'|PK.{28}[^/]*/data\.pkl", start, re.DOTALL)
    if by_content or (start and path.name.lower().removesuffix(".gz").endswith(PICKLE_SUFFIXES)):
        raise DatasetCorrupt(f"{path} is a pickle, and {CONVERT_PICKLE}")


def numbered(words: Sequence[str], most: int = 6) -> str:
    """Returns a text that lists up to `most` category labels with their indices.

    >>> numbered(["cold", "flu"]), numbered(["0", "1"]), numbered(["-1", "10"])
    ('cold as 0, flu as 1', '0, 1', '-1 as 0, 10 as 1')
    """
    if all(word == str(k) for k, word in enumerate(words)):
        return abridged(words, most)
    return abridged([f"{word} as {k}" for k, word in enumerate(words)], most)


_MOST_CLASSES = 10_000

_NEARLY_ALL = 0.8
"""The ratio of classes to rows above which a label is taken for a measurement or an identifier."""

_ONE_ROW_EACH = 2_000
"""The number of classes that one file may have with a single row each, as a test file or a small site may."""


def require_few_classes(
    place: object,
    label: str,
    labels: Collection[Hashable],
    *,
    most: int = _MOST_CLASSES,
    one_row_each: int = _ONE_ROW_EACH,
) -> None:
    """Raises `DatasetCorrupt` if a label has too many classes, or nearly as many classes as rows.

    Arguments:
        place, label: the names of the data and of its label, for the message.
        labels: the class of each row that has one, `[n]`.
        most: the largest number of classes.
        one_row_each: the number of classes up to which the number of rows does not matter.
    """
    classes = len(set(labels))
    if classes > min(most, max(one_row_each, _NEARLY_ALL * len(labels))):
        raise DatasetCorrupt(
            f"the label {label!r} of {place} has {classes:,} classes in {len(labels):,} rows, expected at most "
            f"{most:,}, with several rows of each; choose another label, or group its values into fewer classes. If it "
            "is an amount, declare it real in the option kinds"
        )
