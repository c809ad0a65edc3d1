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

# The ligature œ where French has it. In Windows-1250 the same byte is ś, which Polish has in other places.
_LIGATURE = re.compile(
    rb"[\x8c\x9c](?=u[a-z]|il|d[\xc8\xc9\xe8\xe9]|soph|str[ao]|nol)|\b(?:[cf]|ph)[\x8c\x9c](?=[blnt][aeiou])"
    rb"|(?<![a-z\x80-\xff])[\x8c\x9c](?=d[ei]|cum|no)|(?<=[a-z])[\x8c\x9c](?=u)",
    re.IGNORECASE,
)
_RARE_WESTERN = b"\x8a\x8c\x8e\x99\x9a\x9c\x9e\x9f"  # Š Œ Ž ™ š œ ž Ÿ

# Punctuation that `_NOT_WESTERN` would match: „so“, «été», ¿Él?, 5 ‰, d´or and l·l.
_PUNCTUATION = re.compile(
    rb"(?<![A-Za-z\x80-\xff])(?:\x84(?=[^\x84\n]{0,200}[ -~]\x93)|[\xa1\xab\xbf](?=[\xc0-\xff][a-z]))"
    rb"|\d[ \xa0]?\x89(?![@-\xff])|(?<=[A-Za-z])\xb4(?=[a-z])|l\xb7l"
)

# The letters beyond ASCII of Polish, Czech, Slovak and Croatian.
_CENTRAL_ALPHABETS = ("ąćęłńóśźż", "áčďéěíňóřšťúůýž", "áäčďéíĺľňóôŕšťúýž", "čćđšž")


def encoding_of(data: bytes) -> str | None:
    """Returns the name of the encoding of a text, for `bytes.decode`, or None if the data is not text.

    UTF-8, UTF-16 and UTF-32 are recognised reliably. Other encodings are guessed from the characters and may be
    confused with a related encoding, so callers should report the guess to the user. Western and Central European
    encodings are recognised by their alphabets before others are tried.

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
    if not _NOT_WESTERN.search(data) or _is_western(data):
        return "cp1252"
    if _is_central(start):
        return "cp1250"
    from charset_normalizer import from_bytes

    best = from_bytes(data[:_PART], cp_exclusion=["cp1252", "latin_1", "utf_7"]).best()
    return None if best is None else str(best.encoding)


def _is_western(data: bytes) -> bool:
    """Returns whether French spelling or Western punctuation explains all the bytes that are rare in Windows-1252."""
    rare = _RARE_WESTERN if _LIGATURE.search(data) else b""
    return not _NOT_WESTERN.search(_PUNCTUATION.sub(b" ", data).translate(bytes.maketrans(rare, b"e" * len(rare))))


def _is_central(data: bytes) -> bool:
    """Returns whether Windows-1250 gives several accented letters, all from one Central European alphabet."""
    high = bytes(byte for byte in set(data) if byte > 0x7F)
    letters = set(high.decode("cp1250", "replace").lower()) - set("„“”–€°µ\xa0")
    latin = re.search(rb"[A-Za-z][\xb0-\xff][A-Za-z]", data) is not None  # Mac Roman has its letters below 0xA0
    return latin and len(letters) >= 3 and any(letters <= set(alphabet) for alphabet in _CENTRAL_ALPHABETS)


def _is_utf8(data: bytes) -> bool:
    decoder = codecs.getincrementaldecoder("utf-8")()
    try:
        for begin in range(0, len(data), _PART):
            decoder.decode(data[begin : begin + _PART])
        decoder.decode(b"", final=True)
    except UnicodeDecodeError:
        return False
    return True
