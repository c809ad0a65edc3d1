"""The rule that distinguishes texts from categories and identifiers, in lists, columns and files alike."""

import re
from collections.abc import Callable, Iterable
from typing import Any

import numpy as np

from ...topology._support.notes import Note, Remedy

TEXT_RULE = (
    "strings are texts if more than 10 differ, they seldom repeat, and most are not full names, addresses or codes"
)
"""The rule of `is_texts`, for the messages that refuse data because of it."""

_FEW = 10
_SAMPLE = 1000

_LINK = re.compile(r"(?:\w+://|www\.)\S+|\S+@\S+\.\w+")

_UNSPACED = re.compile(r"[\u0e00-\u109f\u1780-\u17ff\u3040-\u9fff]")
"""Matches the letters of scripts without spaces, such as Thai and Chinese. Two of them count as a word."""


def is_texts(value: Any) -> bool:
    """Returns whether a list, a series or an array holds texts by `TEXT_RULE`. Blank strings do not count.

    Strings seldom repeat if most of them differ. Phrases may have up to 20 rows each.

    >>> is_texts([f"the train is {k} minutes late" for k in range(20)]), is_texts([f"{k} High Road" for k in range(20)])
    (True, False)
    """
    strings = list(filter(str.strip, strings_in(value)))
    most_rows = 20 if holds_phrases(strings) else 2
    return len(set(strings)) > max(_FEW, len(strings) / most_rows) and not _most(_identifies, strings)


def holds_phrases(value: Any) -> bool:
    """Returns whether most strings have three words or more, and are no names, addresses or codes.

    Beside other features, texts that are no phrases only identify their rows.
    """
    return _most(_is_phrase, strings_in(value))


def unused_texts(column: str, strings: Iterable[str]) -> str:
    """Returns the finding on a column that a table cannot model although it holds phrases, or else an empty string."""
    if not holds_phrases(list(strings)):
        return ""
    return Note(
        f"it holds phrases, which play as texts only if they are the sole feature ({TEXT_RULE}); play them alone with ",
        Remedy("data.columns", [column]),
        " and ",
        Remedy("data.encoders", {column: None}),
        ", encode them with ",
        Remedy("data.encoders", {column: "sentence"}),
        ", or leave them out with ",
        Remedy("data.drop", [column]),
        kind="discarded",
    )


def strings_in(value: Any) -> list[str]:
    """Returns the strings in a list, a series or an array with one axis. Any other value has none."""
    holds_objects = getattr(value, "ndim", 0) == 1 and getattr(value.dtype, "kind", "") in ("O", "U", "T")
    if not isinstance(value, list) and not holds_objects:
        return []
    return [cell for cell in value if isinstance(cell, str)]


def dialogue_text(cell: Any) -> Any:
    r"""Returns a list of chat messages as one text with a line for each, and any other cell of a table as it is.

    >>> dialogue_text([{"role": "user", "content": "Hello"}, {"role": "assistant", "content": "Yes?"}])
    'user: Hello\nassistant: Yes?'
    """
    match cell.tolist() if isinstance(cell, np.ndarray) else cell:
        case [{"role": str(), "content": str()}, *_] as messages:
            return "\n".join(f"{message['role']}: {message.get('content') or ''}" for message in messages)
    return cell


def _most(holds: Callable[[str], bool], strings: Iterable[str]) -> bool:
    """Returns whether a condition holds for most of the different strings, of which it tries an even sample."""
    different = list(filter(str.strip, dict.fromkeys(strings)))
    sample = different[:: len(different) // _SAMPLE + 1]
    return 2 * sum(map(holds, sample)) > len(sample)


def _is_phrase(text: str) -> bool:
    words = len(text.split()) + len(_UNSPACED.findall(text)) // 2
    return words >= 3 and not _identifies(text)


def _identifies(text: str) -> bool:
    """Returns whether a string has the form of a link, an e-mail address, a code, a postal address or a full name."""
    digits = sum(map(str.isdigit, text))
    if digits > sum(map(str.isalpha, text)) or _LINK.fullmatch(text.strip()):
        return True
    words = text.split()
    capitalised = sum(word[0].isupper() or word[0].isdigit() for word in words)
    if digits:
        return 2 <= len(words) <= 12 and 2 * capitalised > len(words)
    return 2 <= len(words) <= 4 and capitalised == len(words)
