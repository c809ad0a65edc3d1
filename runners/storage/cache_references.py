"""Finds the objects that runs and studies of the formats 1 to 10 have saved in the user's cache.

A loaded experiment holds their paths. What is stored or displayed holds references such as
`cache:graphs/graph-….graphml`, because the folder of the cache reveals the user's name, and differs between machines.
"""

import re
from typing import Any

from ...topology._support.cache import cache_folder
from ...topology._support.input_files import is_object_name
from ..plain_values import on_leaves

_PREFIX = "cache:"
_FILE = r"(?:datasets|graphs)/\w+-[0-9a-f]{16}\.(?:npz|csv|parquet|graphml)"
"""Matches the files of saved objects, relative to the cache."""

_ANY_FILE = re.compile(_FILE)
_REFERENCE = re.compile(f"{_PREFIX}({_FILE})")


def is_saved_object(file: str) -> bool:
    """Returns whether a path or a reference names the file of a Python object, in the cache or in a run."""
    return _ANY_FILE.search(file) is not None or is_object_name(file)


@on_leaves
def with_cache_references(value: Any) -> Any:
    """Replaces the paths of saved objects by references, anywhere in a text or in nested dictionaries and lists."""
    if not isinstance(value, str) or not _ANY_FILE.search(value):  # Finding the cache needs a slow import.
        return value
    return re.sub(f"{re.escape(str(cache_folder('')))}/(?={_FILE})", _PREFIX, value)


@on_leaves
def with_cache_paths(value: Any) -> Any:
    """Replaces each value that is a reference by its path in this user's cache, also in dictionaries and lists."""
    if isinstance(value, str) and (reference := _REFERENCE.fullmatch(value)):
        return str(cache_folder(reference[1]))
    return value
