"""Splits texts into words, and joins words into texts."""

import re
from collections.abc import Iterable

_MARKS = r"\n!-&(-,./:-@\[-^`{-~\u2010-\u2018\u201a-\u2027"
_UNSPACED = r"\u2e80-\u2fff\u3001-\u9fff\uf900-\ufaff\uff00-\uffef\U0001f000-\U0003ffff"
"""Punctuation without the hyphen and the apostrophe; and the characters of Chinese and Japanese, with emoji."""

_SINGLE = re.compile(f"[{_MARKS}{_UNSPACED}]")
_WORD = re.compile(rf"{_SINGLE.pattern}|[^\s{_MARKS}{_UNSPACED}]+")


def words_of(text: str) -> list[str]:
    """Returns the words of a text. Each punctuation mark is a word, and so is each Chinese character.

    >>> words_of("It's late, 朋友.")
    ["It's", 'late', ',', '朋', '友', '.']
    """
    return _WORD.findall(text)


def spaced(word: str) -> str:
    """Returns a word with the space that precedes it in a text, if it needs one."""
    return word if _SINGLE.match(word) else f" {word}"


def joined(words: Iterable[str]) -> str:
    """Returns a text with these words.

    >>> joined(["It's", "late", ",", "friend", "."])
    "It's late, friend."
    """
    return "".join(map(spaced, words)).strip()


def byte_count(words: Iterable[str]) -> int:
    """Returns the bytes that these words take within a text."""
    return len("".join(map(spaced, words)).encode())
