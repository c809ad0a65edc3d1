"""Reads the part of a data set, such as `train` or `test`, from the names of files and folders."""

import re
from collections import Counter
from collections.abc import Sequence

HELD_OUT = ("test", "validation")
"""The parts that can give the test rows, in order of preference."""

_PART = r"(train|test|val|dev|eval)(?:ing|idation|id|uation)?(?:set|data)?"
_WORD = re.compile(rf"(?<![^\W\d_]){_PART}(?![^\W\d_])", re.IGNORECASE)
_IN_WORD = re.compile(_PART, re.IGNORECASE)


def part_named(name: str) -> str | None:
    """Returns the part that a word of a name stands for.

    >>> [part_named(name) for name in ("seg_Train", "test2017", "val", "latest")]
    ['train', 'test', 'validation', None]
    """
    return _split(name, _WORD)[1]


def split_parts(names: Sequence[str]) -> list[tuple[str, str | None]]:
    """Returns each name without the word for its part, and that part.

    A part within a longer word counts if another name has the same remainder. No name has a part unless some are held
    out and others are not, so `train` beside `bus` is a class.

    >>> split_parts(["cardTrain", "cardtest", "latest"])
    [('card', 'train'), ('card', 'test'), ('latest', None)]
    >>> split_parts(["blood_test_a", "blood_test_b"])
    [('blood_test_a', None), ('blood_test_b', None)]
    """
    loose = [_split(name, _WORD if part_named(name) else _IN_WORD) for name in names]
    remainders = Counter(rest for rest, _ in set(loose))
    found = [own if remainders[own[0]] > 1 else _split(name, _WORD) for name, own in zip(names, loose, strict=True)]
    parts = {part for _, part in found}
    if len(parts) > 1 and parts.intersection(HELD_OUT):
        return found
    return [(name, None) for name in names]


def _split(name: str, pattern: re.Pattern[str]) -> tuple[str, str | None]:
    pieces = pattern.split(name)
    if len(pieces) == 1:
        return name, None
    word = pieces[-2].lower()
    remainder = "-".join(filter(None, (piece.strip("-_. ") for piece in pieces[::2])))
    return remainder, word if word in ("train", "test") else "validation"
