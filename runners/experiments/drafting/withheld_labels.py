"""Recognises a held-out part whose labels are missing, or are replaced by a placeholder."""

from collections.abc import Collection, Sequence

from ....games.data.preprocessing.columns.columns import key_of

_NO_LABEL = frozenset(("", "?", "nan"))


def lack_of_labels(
    label: str, values: Collection[str], training: Sequence[Collection[str]], *, private: bool
) -> str | None:
    """Returns why the rows of a held-out part cannot be scored, or None if they can.

    Arguments:
        label: the name of the label.
        values: the distinct labels of the part.
        training: the distinct labels of each training part.
        private: whether the answer must not depend on `training`, where a single row can add a class.

    >>> lack_of_labels("y", {"-1"}, [{"0", "1"}], private=False)
    "has only the 'y' -1"
    >>> lack_of_labels("y", {"-1.0"}, [{"-1", "1"}], private=False)
    """
    labels = _labels(values)
    if not labels:
        return f"has no {label!r} in any row"
    if len(labels) > 1:
        return None
    classes = set[str]().union(*map(_labels, training))
    if "0" in classes:  # If the classes are numbered from 0, then -1 marks unlabelled training rows.
        classes.discard("-1")
    if labels <= classes and not private:
        return None
    return f"has only the {label!r} {labels.pop()}"


def has_one_class(values: Collection[str]) -> bool:
    """Returns whether the distinct labels of a part are spellings of one class."""
    return len(_labels(values)) == 1


def _labels(values: Collection[str]) -> set[str]:
    return set(map(_spelling, values)) - _NO_LABEL


def _spelling(value: str) -> str:
    """Returns the same text for the spellings that files of different types give one class, such as `1` and `1.0`."""
    key = key_of(value)
    key = {"false": "0", "true": "1"}.get(key, key)
    try:
        return repr(float(key)).removesuffix(".0")
    except ValueError:
        return key
