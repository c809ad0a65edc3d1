"""Decides which value labels of a Stata or SPSS column describe amounts, as `None` does for 0 cigarettes."""

import re
from collections.abc import Sequence
from typing import Any

from ....metadata.columns import Column
from ...errors import abridged
from ...preprocessing.columns.columns import word_of
from ...preprocessing.columns.number_cells import is_gap, number_in

_NO_ANSWER = re.compile(
    r"refus|declin|missing|unknown|inapplic|invalid|skip|unsure|\b(?:dk|na|n/a|nap|iap|niu)\b|\bno (?:answer|resp|data)"
    r"|(?:not|n['’]?t) (?:know|appl|ask|answer|avail|stated|ascert|report|record|measur|sure|in universe|to say)"
    r"|keine angabe|wei(?:ß|ss) nicht|verweigert|ne sait pas|no sabe",
    re.IGNORECASE,
)
_CUSTOMARY_CODE = re.compile(r"9+[5-9]|77+|88+")
_OPEN_END = re.compile(r"\b(?:or|and) (?:more|over|older|above|higher|less|under|below)|top.?cod", re.IGNORECASE)
_FEW = 10


def with_amounts(numbers: Any, labelled: Any, declared: Column | None) -> tuple[Any, str]:
    """Returns the cells of a column with numbers in place of the labels of amounts, and a note if there are any.

    Categories keep their labels, and so do the codes of missing values, such as 99 for `refused`.

    Arguments:
        numbers, labelled: the column as pandas series, without and with its labels.
        declared: the column in the schema, if any. No row then affects how another row is read.
    """
    first = numbers.notna() & ~numbers.duplicated()
    cells = dict(zip(numbers[first].tolist(), labelled[first].tolist(), strict=True))
    amounts = {x: cell for x, cell in cells.items() if isinstance(cell, str) and not _NO_ANSWER.search(cell)}
    if declared is None:
        plain = sorted(x for x, cell in cells.items() if not isinstance(cell, str) or _spells(cell, x))
        words = sum(not is_gap(label) and not _spells(label, x) for x, label in amounts.items())
        if len(plain) <= min(words, _FEW) or all(isinstance(cell, str) and not is_gap(cell) for cell in cells.values()):
            return labelled, ""
        amounts = {x: label for x, label in amounts.items() if not _is_code(x, label, plain)}
    else:
        amounts = {x: label for x, label in amounts.items() if _is_declared(x, label, declared)}
    if not amounts:
        return labelled, ""
    listed = abridged([f"{word_of(x)} for {label!r}" for x, label in sorted(amounts.items())], 4)
    note = f"column {numbers.name!r} holds numbers, so labelled values are read as numbers too: {listed}"
    return labelled.astype(object).mask(numbers.isin(list(amounts)), numbers.astype(object)).infer_objects(), note


def _spells(label: str, x: float) -> bool:
    return (number := number_in(label)) is not None and number.value == x


def _is_code(x: float, label: str, plain: Sequence[float]) -> bool:
    """Returns whether a labelled number stands apart from the unlabelled ones, which are in ascending order."""
    low, high = plain[0], plain[-1]
    if x == 0 or low <= x <= high or word_of(x) in re.findall(r"-?\d+", label) or _OPEN_END.search(label):
        return False
    distance = max(low - x, x - high)
    return x < 0 <= low or (distance > 1 and (distance > high - low or bool(_CUSTOMARY_CODE.fullmatch(word_of(x)))))


def _is_declared(x: float, label: str, column: Column) -> bool:
    """Returns whether the schema allows a number, but not its label."""
    if column.words:
        return label not in column.words and word_of(x) in column.words
    if column.least is None or column.most is None:
        return x in (0, 1) or column.kind in ("real", "count")
    return column.least <= x <= column.most
