"""Sanitising and validation of file names."""

import unicodedata

_ALLOWED, _BYTES = "-_.", 80
"""The punctuation that `readable` keeps, and the maximum length of its result in bytes."""

LONGEST_NAME, LONGEST_PATH = 255, 4000
"""The maximum lengths of a file name and of a path, in bytes."""


def readable(name: str) -> str:
    """Reduces a string to the characters that are safe in a file name: letters, digits, and inner `-`, `_` and `.`.

    The result has at most 80 bytes of UTF-8, and may be empty.

    >>> readable("a b/c"), readable("..")
    ('a_b_c', '')
    """
    plain = unicodedata.normalize("NFC", name)
    kept = "".join(c if c.isalnum() or c in _ALLOWED else "_" for c in plain).strip(_ALLOWED)
    return kept.encode()[:_BYTES].decode(errors="ignore").rstrip(_ALLOWED)


def require_file_name(name: str) -> str:
    """Returns `name` unchanged after checking that it is a plain file name. Such a name cannot refer to another folder.

    Raises:
        ValueError: the name is empty, hidden or too long, or contains a separator or a control character.
    """
    try:
        long = len(name.encode()) > LONGEST_NAME
    except UnicodeEncodeError:
        long = True
    if not name or long or name.startswith(".") or any(c in "/\\" or not c.isprintable() for c in name):
        raise ValueError(
            f"{name!r:.80} is not a valid file name, expected 1 to {LONGEST_NAME} bytes without separators, control "
            "characters "
            "or a leading dot; choose another name"
        )
    return name
