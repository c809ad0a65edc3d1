"""Texts as rows of UTF-8 bytes."""

import unicodedata
from collections.abc import Sequence

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ..variables.variable import TEXT_BYTES, Variable


def text_variable(length: int, name: str = "text") -> Variable:
    """Returns the variable for a text of at most `length` UTF-8 bytes. A row contains the bytes, padded with zeros.

    Using bytes lets players with different tokenizers exchange texts.
    """
    return Variable(name, "categorical", (length,), categories=TEXT_BYTES)


def normalised(text: str) -> str:
    r"""Returns a user's text with composed letters (NFC), plain spaces for non-breaking ones, and one kind of line end.

    >>> normalised("ne\u0301\r\n")
    'né\n'
    """
    text = unicodedata.normalize("NFC", text).replace("\u00a0", " ")
    return text.replace("\r\n", "\n").replace("\r", "\n")


def encode_texts(texts: Sequence[str], length: int) -> NDArray[np.int32]:
    """Encodes texts as rows of bytes, `[n, length]`. A longer text is truncated after the last character that fits.

    >>> encode_texts(["né", "abcd"], 3).tolist()
    [[110, 195, 169], [97, 98, 99]]
    """
    rows = np.zeros((len(texts), length), np.int32)
    for row, text in zip(rows, texts, strict=True):
        raw = cut_bytes(text.replace("\0", "").encode("utf-8", "replace"), length)
        row[: len(raw)] = np.frombuffer(raw, np.uint8)
    return rows


def decode_texts(rows: ArrayLike) -> list[str]:
    """Decodes rows of bytes, `[n, length]`, to texts. Invalid UTF-8 becomes `�`.

    >>> decode_texts([[110, 195, 169, 0]])
    ['né']
    """
    return [row.tobytes().partition(b"\0")[0].decode("utf-8", "replace") for row in np.asarray(rows).astype(np.uint8)]


def readable_texts(rows: ArrayLike) -> list[str]:
    """Decodes rows of bytes like `decode_texts`, but leaves out the bytes that form no character."""
    return [text.replace("\ufffd", "") for text in decode_texts(rows)]


def cut_bytes(raw: bytes, length: int) -> bytes:
    """Truncates UTF-8 bytes to at most `length` without splitting a character."""
    return raw[:length].decode("utf-8", "ignore").encode() if len(raw) > length else raw
