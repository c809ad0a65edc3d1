"""Names of files that are valid on every file system."""

import unicodedata

_ALLOWED, _BYTES = "-_.", 80
"""Signs that names of files may hold, and their length."""

LONGEST_NAME, LONGEST_PATH = 255, 4000
"""Bytes of a name, and of a path, that file systems take."""


def readable(name: str) -> str:
    """A text reduced to what is safe in a file name: letters, digits, `-`, `_`, and dots inside.

    At most 80 bytes of UTF-8, and maybe nothing.

    >>> readable("a b/c"), readable("..")
    ('a_b_c', '')
    """
    plain = unicodedata.normalize("NFC", name)
    kept = "".join(c if c.isalnum() or c in _ALLOWED else "_" for c in plain).strip(_ALLOWED)
    return kept.encode()[:_BYTES].decode(errors="ignore").rstrip(_ALLOWED)


def require_file_name(name: str) -> str:
    """The name again, if it names an entry of a folder and nothing else.

    Raises:
        ValueError: it is empty, hidden, too long, or leads elsewhere.
    """
    try:
        long = len(name.encode()) > LONGEST_NAME
    except UnicodeEncodeError:
        long = True
    if not name or long or name.startswith(".") or any(c in "/\\" or not c.isprintable() for c in name):
        raise ValueError(
            f"{name!r:.80} is no file name, expected 1 to {LONGEST_NAME} bytes without separators, control characters "
            "or a dot at the front; choose another name"
        )
    return name
