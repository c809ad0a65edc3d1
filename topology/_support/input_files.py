"""The inputs of an experiment, which are files or Python objects, and the limits on their size and nesting."""

import gzip
import io
import os
import re
import zlib
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from itertools import islice
from operator import methodcaller
from pathlib import Path, PurePath
from typing import IO, Any, Self, final

STORED_INPUTS = "inputs"
"""The folder of a run or a study that holds the objects with which it was played."""

_NAME = re.compile(rf"{STORED_INPUTS}/\w+-[0-9a-f]{{16}}\.(?:npz|csv|parquet|graphml|pickle)")

MOST_BYTES = 1 << 30
"""The limit on the decompressed size of a file. Tables of data have their own; see `most_bytes_of_data`."""

DEEPEST = 100
"""The deepest nesting that is accepted. It leaves room on the stack for code that copies or prints the content."""

MOST_VALUES = 1_000_000
"""The limit on the number of values in settings."""

_CHUNK = 1 << 22

_LATIN_ENCODINGS = ("cp1252", "cp1250", "cp1254", "mac-roman")
_OTHER_ENCODINGS = ("cp1251", "cp1253", "cp1255", "cp1256", "cp874", "cp932", "euc-jp", "gb18030", "cp949", "big5")
_PRIORS = {"cp1252": 1.2, "cp1250": 0.35}  # Western names such as Genève also read as Slavic ones, such as Genčve.
_WORD_OF_OTHER_SCRIPT = re.compile(rb"(?<![^ ])[\x80-\xff]{2}(?![A-Za-z]{2}|[a-z])")
_WORD_BEYOND_ASCII = re.compile(rb"(?<![A-Za-z])(?=[@-\xff]{2})[A-Za-z]*+[\x80-\xff][@-\xff]*")


class InputError(ValueError):
    """An input cannot be read, is damaged, or exceeds a limit. Callers convert it to the error of their subject."""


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
    def of_bytes(name: str, content: bytes, value: Any = None) -> Given:
        """Returns the object whose file has this content."""
        return Given(name, value, methodcaller("write", content))

    def content(self) -> bytes:
        """Returns the content of the file."""
        stream = io.BytesIO()
        self.write(stream)
        return stream.getvalue()

    def __reduce__(self) -> tuple[Any, ...]:
        return Given, (self.name, self.value, self.write, self.beside)

    def __deepcopy__(self, memo: object) -> Self:
        return self


InputFile = Path | Given
"""What readers take. They use only `name`, `suffix` and `str` of it, apart from reading it."""


def input_file(file: str | os.PathLike[str]) -> InputFile:
    """Returns a `Given` as it is, and anything else as a path."""
    return file if isinstance(file, Given) else Path(file)


def is_object_name(path: str) -> bool:
    """Returns whether a path has the form of a `Given`."""
    return _NAME.fullmatch(path) is not None


def suffix_of(file: InputFile) -> str:
    """Returns the suffix that gives the format of a file, in lower case.

    >>> suffix_of(Path("visits.CSV.gz"))
    '.csv'
    """
    return PurePath(file.name.lower().removesuffix(".gz")).suffix


def most_bytes_of_data() -> int:
    """Returns the limit on the size of a table of data. Reading one takes about twelve times its size in memory."""
    return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 12


def read_input(file: InputFile, most_bytes: int = MOST_BYTES) -> bytes:
    """Returns the content of a file, which is decompressed if its name ends in `.gz`.

    Raises:
        InputError: the file is unreadable, damaged or too large. Reading stops at the limit.
    """
    if isinstance(file, Given):
        return file.content()
    chunks = []
    try:
        size = file.stat().st_size
        with gzip.open(file) if file.suffix.lower() == ".gz" else file.open("rb") as stream:
            while size <= most_bytes and (chunk := stream.read(_CHUNK)):
                chunks.append(chunk)
                size = max(size, sum(map(len, chunks)))
    except (gzip.BadGzipFile, EOFError, zlib.error) as reason:
        raise InputError(f"{file} is not a whole gzip file, expected one by its name: {reason}") from None
    except (OSError, ValueError) as reason:  # A name with NUL is a ValueError.
        why = getattr(reason, "strerror", None) or reason
        raise InputError(f"{file} cannot be read, expected a file: {why}") from reason
    if size > most_bytes:
        raise InputError(f"{file} holds more than {most_bytes >> 20:,} MiB, expected less; use a part of it")
    return b"".join(chunks)


def encoding_of(data: bytes, name: str = "the file") -> str:
    """Returns the name of the encoding of a text. Unless it begins with `utf`, it is a guess, which callers report.

    Raises:
        InputError: the data is not text.

    >>> encoding_of("Zürich,Genève".encode()), encoding_of("Zürich,Genève".encode("cp1252"))
    ('utf-8-sig', 'cp1252')
    """
    start = data[:_CHUNK]
    has_wide_characters = start.count(0) > len(start) / 50  # Fixed-width exports can leave a few NUL bytes.
    if not has_wide_characters and _is_utf8(data):
        return "utf-8-sig"
    import chardet

    candidates: tuple[str, ...] | None = None
    if b"\0" not in start:
        # The digits and the English names of a table would outweigh the few words that reveal its encoding.
        start = b" ".join(word[0] for word in islice(_WORD_BEYOND_ASCII.finditer(data), 5000))
        candidates = _LATIN_ENCODINGS + _OTHER_ENCODINGS
        if not _WORD_OF_OTHER_SCRIPT.search(start):
            candidates = _LATIN_ENCODINGS
            start = start.decode("latin-1").lower().encode("latin-1")  # chardet knows few words in capitals.
    results = chardet.detect_all(
        start, ignore_threshold=True, include_encodings=candidates, compat_names=False, empty_input_encoding="cp1252"
    )
    found = max(results, key=lambda one: one["confidence"] * _PRIORS.get(str(one["encoding"]), 1.0))["encoding"]
    if found is None:
        raise InputError(f"{name} is not a text file; save it as UTF-8")
    return str(found)


def decoded(data: bytes, encoding: str | None = None, name: str = "the file") -> str:
    """Returns a text without its byte order mark. If `encoding` is None, it is detected.

    Raises:
        InputError: the data is not text in this encoding, or the encoding is unknown.
    """
    encoding = encoding or encoding_of(data, name)
    try:
        return data.decode(encoding).removeprefix("\ufeff")
    except UnicodeDecodeError as error:
        line = len(data[: error.start + 1].splitlines())
        raise InputError(f"line {line} of {name} is not {encoding}; set the option encoding") from None
    except LookupError:
        raise InputError(f"the encoding {encoding!r} of {name} is unknown, expected one such as cp1252") from None


def require_shallow(value: object, name: str = "it", most_values: int | None = MOST_VALUES) -> None:
    """Refuses mappings and lists that are nested too deeply, contain themselves, or hold too many values.

    A part that occurs several times, as after an alias in YAML, counts each time.

    Raises:
        InputError: the value exceeds `DEEPEST` or `most_values`.
    """
    level = [value]
    count = 0
    for _ in range(DEEPEST + 1):
        containers = [one for one in level if isinstance(one, Mapping | list | tuple | set)]
        if not containers:
            return
        count += sum(map(len, containers))
        if most_values is not None and count > most_values:
            raise InputError(f"{name} has more than {most_values:,} values; put long lists into files")
        level = [inner for one in containers for inner in (one.values() if isinstance(one, Mapping) else one)]
    raise _too_deep(name)


@contextmanager
def shallow_parsing(name: str = "it") -> Iterator[None]:
    """Raises the error of `require_shallow` if a recursive parser in the block exhausts the stack."""
    try:
        yield
    except RecursionError:
        raise _too_deep(name) from None


def _too_deep(name: str) -> InputError:
    return InputError(f"{name} is nested more than {DEEPEST} levels deep; make it flatter")


def _is_utf8(data: bytes) -> bool:
    try:
        data.decode()
    except UnicodeDecodeError:
        return False
    return True
