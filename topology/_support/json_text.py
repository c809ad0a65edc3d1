"""Reads JSON from users' files, with limits on its size and nesting."""

import json
from typing import Any

from .input_files import DEEPEST, require_shallow, shallow_parsing

_MOST_MIB = 256


def load_json(file: Any, expected: type[object] = object) -> Any:
    """Reads a JSON file, given as a local or remote path. `expected` is as for `parse_json`.

    Raises:
        OSError: the file cannot be read.
        ValueError: the file is larger than 256 MiB, or `parse_json` refuses it. The caller adds the name of the file.
    """
    data = bytearray()
    with file.open("rb") as stream:
        while block := stream.read(2**20):
            data += block
            if len(data) > _MOST_MIB * 2**20:
                raise ValueError(f"it is larger than {_MOST_MIB} MiB")
    return parse_json(data.decode("utf-8-sig"), expected)


def load_record(
    file: Any, remedy: str, error_class: type[Exception] = ValueError, expected: type[object] = dict
) -> Any:
    """Reads a JSON file that this package wrote, or returns None if it is missing.

    If the file is damaged, it raises `error_class` with the name of the file and the remedy.
    """
    try:
        return load_json(file, expected) if file.is_file() else None
    except ValueError as error:
        raise error_class(f"{file} is damaged ({error}); {remedy}") from None


def parse_json(text: str, expected: type[object] = object) -> Any:
    """Parses JSON text. `expected` may be `dict` or `list`, to require an object or a list.

    Raises:
        ValueError: the text is not JSON, is nested more than 100 levels deep, or holds a value of another type.
    """
    with shallow_parsing():
        content = json.loads(text)
    if text.count("[") + text.count("{") > DEEPEST:
        require_shallow(content, most_values=None)
    if not isinstance(content, expected):
        raise ValueError(f"it holds {content!r:.40}, expected {'a list' if expected is list else 'an object'}")
    return content
