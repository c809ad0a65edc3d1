"""Visible escapes for characters that XML cannot hold and fonts cannot draw."""

import re

NOT_IN_XML = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""Characters that XML 1.0 forbids, even as character references."""

NOT_PRINTED = re.compile(rf"{NOT_IN_XML.pattern}|[\x7f-\x9f]")
"""The characters of `NOT_IN_XML` and all other control characters, except tab, line feed and carriage return."""


def escaped(text: str, characters: re.Pattern[str] = NOT_PRINTED) -> str:
    r"""Returns the text with each match of `characters` replaced by its Python escape.

    >>> print(escaped("north" + chr(1) + chr(0xFFFF)))
    north\x01\uffff
    """
    return characters.sub(lambda match: match[0].encode("unicode_escape").decode(), text)
