"""Reads the part of a data set, such as `train` or `test`, from the name of a file or a folder."""

import re
from collections.abc import Sequence

from ....games.data.readers.folder_parts import HELD_OUT, TRAINING

_WORDS = "|".join(sorted(TRAINING | HELD_OUT, key=lambda word: (-len(word), word)))
_PART = re.compile(rf"(?<![^\W\d_])({_WORDS})(?![^\W\d_])", re.IGNORECASE)
_PART_IN_CAMEL_CASE = re.compile(
    rf"(?:(?<![^\W\d_])|(?<![A-Z])(?=[A-Z])|(?=[A-Z][a-z]))((?i:{_WORDS}))(?:(?![^\W\d_])|(?<=[a-z])(?=[A-Z]))"
)
_PART_IN_WORD = re.compile(_WORDS, re.IGNORECASE)


def part_named(name: str) -> str | None:
    """Returns the part of a data set that a name stands for.

    >>> [part_named(name) for name in ("seg_Train", "test2017", "val", "latest")]
    ['train', 'test', 'validation', None]
    """
    words = _PART.findall(name.lower())
    if not words:
        return None
    if words[-1] in TRAINING:
        return "train"
    return "test" if words[-1].startswith("test") else "validation"


def without_part(name: str) -> str:
    """Returns a name without the words for parts."""
    pieces = [piece.strip("-_. ") for piece in _PART.split(name)[::2]]
    return "-".join(filter(None, pieces))


def with_separate_parts(names: Sequence[str]) -> list[str]:
    """Separates the words for parts in camel case, if this reveals a training part and a held-out part of one data set.

    >>> with_separate_parts(["KDDTrain", "KDDTest"]), with_separate_parts(["bloodTest", "urine"])
    (['KDD_Train_', 'KDD_Test_'], ['bloodTest', 'urine'])
    """
    separated = [name if part_named(name) else _PART_IN_CAMEL_CASE.sub(r"_\1_", name) for name in names]
    held_out = {without_part(name) for name in separated if part_named(name) in ("test", "validation")}
    training = {without_part(name) for name in separated if part_named(name) in ("train", None)}
    has_training_word = "train" in map(part_named, separated)
    if held_out and (has_training_word or held_out & training):
        return separated
    return list(names)


def may_be_held_out(name: str, others: Sequence[str]) -> bool:
    """Returns whether a name differs from another only by a word for a held-out part, even within a longer word.

    >>> may_be_held_out("cardtest", ["cardtrain"]), may_be_held_out("latest", ["oldest"])
    (True, False)
    """
    if _words_in(name).isdisjoint(HELD_OUT):
        return False
    return any(_rest(other) == _rest(name) and not _words_in(name) <= _words_in(other) for other in others)


def _words_in(name: str) -> set[str]:
    return set(_PART_IN_WORD.findall(name.lower()))


def _rest(name: str) -> str:
    return re.sub(r"[\W_]", "", _PART_IN_WORD.sub("", name.lower()))
