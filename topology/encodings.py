"""Detects the character encoding of text files."""

import codecs
import re

_MARKS = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),  # begins like the mark of UTF-16
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)

_PART = 1 << 20

# Byte patterns that are unlikely in Windows-1252 text but common in other encodings: letters from outside Western
# Europe, quotes and dashes inside words, and three accented letters in a row.
_NOT_WESTERN = re.compile(
    rb"[\x81-\x84\x86-\x90\x98-\x9f]|[A-Za-z][\x91\x93-\x97\xa1-\xbf][a-z]|[\xc0-\xff]{3}|[\xa1-\xbf][\xa1-\xff]"
)


def encoding_of(data: bytes) -> str | None:
    """Returns the name of the encoding of a text, for `bytes.decode`, or None if the data is not text.

    UTF-8, UTF-16 and UTF-32 are recognised reliably. Other encodings are guessed from the characters and may be
    confused with a related encoding, so callers should report the guess to the user.

    >>> encoding_of("Zürich,Genève".encode("cp1252")), encoding_of(bytes(8))
    ('cp1252', None)
    """
    for mark, encoding in _MARKS:
        if data.startswith(mark):
            return encoding
    start = data[:_PART]
    even, odd = start[::2].count(0), start[1::2].count(0)
    if even + odd > len(start) / 50:  # fixed-width exports can leave a few NUL bytes
        return None if even and odd else "utf-16-be" if even else "utf-16-le"
    if _is_utf8(data):
        return "utf-8"
    if not _NOT_WESTERN.search(data):
        return "cp1252"
    from charset_normalizer import from_bytes

    best = from_bytes(data[:_PART], cp_exclusion=["cp1252", "latin_1", "utf_7"]).best()
    return None if best is None else str(best.encoding)


def _is_utf8(data: bytes) -> bool:
    decoder = codecs.getincrementaldecoder("utf-8")()
    try:
        for begin in range(0, len(data), _PART):
            decoder.decode(data[begin : begin + _PART])
        decoder.decode(b"", final=True)
    except UnicodeDecodeError:
        return False
    return True
