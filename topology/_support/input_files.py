"""The inputs of an experiment: files, and Python objects that stand in place of files."""

import io
import os
import re
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path, PurePath
from typing import IO, Any, Self, TypeAlias, final

STORED_INPUTS = "inputs"
"""The folder of a run or a study that holds the objects with which it was played."""

_NAME = re.compile(rf"{STORED_INPUTS}/\w+-[0-9a-f]{{16}}\.(?:npz|csv|parquet|graphml)")


@final
class Given(str):
    """A Python object in place of an input file.

    As a string, it is the path under which a run stores the object, such as `inputs/table-0123456789abcdef.parquet`.
    The name ends with a hash of the content, so experiments with equal names have equal inputs.

    Arguments:
        name: the name of the file.
        value: what the reader of that file would return: an Arrow table, a dictionary of arrays, or a networkx graph.
            It must not be modified. If it is None, as in a stored run, the reader parses the `content`.
        write: the function that writes the file to a stream.
        beside: the content of further files that belong to it, by suffix.
    """

    name: str
    suffix: str
    value: Any
    write: Callable[[IO[bytes]], object]
    beside: Mapping[str, bytes]

    def __new__(
        cls, name: str, value: Any, write: Callable[[IO[bytes]], object], beside: Mapping[str, bytes] | None = None
    ) -> Self:
        """Creates the object; see the class."""
        given = super().__new__(cls, f"{STORED_INPUTS}/{name}")
        given.name = name
        given.suffix = PurePath(name).suffix
        given.value = value
        given.write = write
        given.beside = beside or {}
        return given

    @staticmethod
    def of_bytes(name: str, content: bytes, value: Any = None) -> "Given":
        """Returns the object whose file has this content."""
        return Given(name, value, partial(_write_bytes, content))

    def content(self) -> bytes:
        """Returns the content of the file."""
        stream = io.BytesIO()
        self.write(stream)
        return stream.getvalue()

    def __reduce__(self) -> tuple[Any, ...]:
        return Given, (self.name, self.value, self.write, self.beside)

    def __deepcopy__(self, memo: object) -> Self:
        return self


InputFile: TypeAlias = Path | Given
"""What readers take. They use only `name`, `suffix` and `str` of it, apart from reading it."""


def input_file(file: str | os.PathLike[str]) -> InputFile:
    """Returns a `Given` as it is, and anything else as a path."""
    return file if isinstance(file, Given) else Path(file)


def is_object_name(path: str) -> bool:
    """Returns whether a path has the form of a `Given`."""
    return _NAME.fullmatch(path) is not None


def _write_bytes(content: bytes, stream: IO[bytes]) -> None:
    stream.write(content)
