"""The removal of passwords and keys from text."""

import re
from typing import Any

LOGIN = re.compile(
    r"""://(?:[^\s/@:"'<>]{0,200}:(?!\d{1,5}[/?#])(?:[^\s/"'<>]{0,1000}|[^\s@"'<>]{0,1000})@"""
    r"""|(?:(?<=http://)|(?<=https://))[^\s/@"'<>]{1,1000}@)""",
    re.IGNORECASE,
)
"""User and password in a URL. A password may hold `/`, as in the URL of a database; a port is none.

A user alone stays, since it can name a container (`abfs://container@account`); before a web server it can be a token.
"""

_KEY = re.compile(
    r"""((?:[?&]|&amp;|\\u0026)(?:[\w.-]*(?:token|secret|password|passwd|pwd|signature|credential)|"""
    r"""(?:[\w.-]*[_-])?(?:api)?(?:sig|key|auth))=)[^&#\s"'<>\\]+""",
    re.IGNORECASE,
)
"""What signs a URL, such as `?token=…` or `&sig=…`."""


def without_credentials(value: Any) -> Any:
    """The same text, or tree of dictionaries, lists and tuples, without the passwords and tokens of its URLs.

    Whatever is written or shown goes through here; what is opened does not.

    >>> without_credentials(["s3://me:secret@bucket/run", "https://host/data.npz?v=2&sig=abc"])
    ['s3://bucket/run', 'https://host/data.npz?v=2&sig=***']
    """
    if isinstance(value, str):
        return _KEY.sub(r"\1***", LOGIN.sub("://", value)) if "://" in value else value
    if isinstance(value, dict):
        return {key: without_credentials(inner) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return type(value)(map(without_credentials, value))
    return value
