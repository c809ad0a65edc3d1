"""Removal of passwords, tokens and local folder names from stored text."""

import os
import re
from collections.abc import Sequence
from typing import Any

from ..plain_values import on_leaves
from .cache_references import with_cache_references

LOGIN = re.compile(
    r"""://(?:[^\s/@:"'<>]{0,200}:(?!\d{1,5}[/?#])(?:[^\s/"'<>]{0,1000}|[^\s@"'<>]{0,1000})@"""
    r"""|(?:(?<=http://)|(?<=https://))[^\s/@"'<>]{1,1000}@)""",
    re.IGNORECASE,
)
"""Matches the user name and password of a URL.

A password may contain `/`, as in database URLs. A port number is not mistaken for a password. A user name without a
password is not matched, because it can name a storage container (`abfs://container@account`). In HTTP(S) URLs it is
matched, because the user name can be a token there.
"""

_KEY = re.compile(
    r"""((?:[?&]|&amp;|\\u0026)(?:[\w.-]*(?:token|secret|password|passwd|pwd|signature|credential)|"""
    r"""(?:[\w.-]*[_-])?(?:api)?(?:sig|key|auth))=)[^&#\s"'<>\\]+""",
    re.IGNORECASE,
)
"""Matches the query parameters that authenticate a URL, such as `?token=…` or `&sig=…`."""


@on_leaves
def without_credentials(value: Any) -> Any:
    """Removes passwords and tokens from the URLs in a string, or in nested dictionaries, lists and tuples.

    It also removes the folder of the user's cache from the paths of saved objects; see `with_cache_references`.
    Apply it to everything that is stored or displayed, but not to a URL that is to be opened.

    >>> without_credentials(["s3://me:secret@bucket/run", "https://host/data.npz?v=2&sig=abc"])
    ['s3://bucket/run', 'https://host/data.npz?v=2&sig=***']
    """
    if isinstance(value, str):
        value = with_cache_references(value)
        return _KEY.sub(r"\1***", LOGIN.sub("://", value)) if "://" in value else value
    if isinstance(value, tuple):
        return type(value)(map(without_credentials, value))
    return value


_FOLDERS = re.compile(r"""(?:^|(?<=[=\s\[,"']))/(?:[^/=,"'\[\]{}]+/)+(?=[^/])""")
"""Matches the folder part of an absolute path in a command-line argument, such as `/home/ann/` in `a=/home/ann/x`."""


def without_folders(command: Sequence[str]) -> list[str]:
    """Returns a command line in which the program's name replaces its path, and absolute paths are shortened.

    >>> without_folders(["/home/ann/.venv/bin/nashgossip", "run", "a/b.yaml", "--set", "data.file=/home/ann/rows.csv"])
    ['nashgossip', 'run', 'a/b.yaml', '--set', 'data.file=…/rows.csv']
    """
    programs = [os.path.basename(path.removesuffix(f"{os.sep}__main__.py")) for path in command[:1]]
    return [*programs, *map(short_paths, command[1:])]


def short_paths(text: str) -> str:
    """Returns a text in which an ellipsis replaces the folders of absolute paths."""
    return _FOLDERS.sub("…/", text)
