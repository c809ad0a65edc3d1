"""Chooses the columns that hold the class and the site of each row, by their conventional names."""

import re
import shlex
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from ....games.data.errors import abridged
from ....games.data.preprocessing.columns.columns import key_of
from ....topology._support.notes import Note, Remedy
from ..experiment import ExperimentError
from .contents import Contents

_LABEL = re.compile(r"\s*(labels?|class(es)?|targets?|y)\s*", re.IGNORECASE)
_SITE = re.compile(
    r"\s*(site|client|player|owner|hospital|clinic|centre|center)s?([ _-]?(id|name)s?)?\s*", re.IGNORECASE
)

_MOST_VALUES = 100
"""The number of distinct values above which a column is not taken for classes or sites, unless the user names it."""


def is_named_like_label(name: str) -> bool:
    """Returns whether a column or an array has a conventional name of a label."""
    return _LABEL.fullmatch(name) is not None


def label_column(sites: Sequence[Contents], *, private: bool) -> str | None:
    """Returns the only column of any site that is named like a label, or None if there is none.

    Of several, the only one with few values is taken, unless the rows are `private`: one row must not decide then.

    Raises:
        ExperimentError: there are several.
    """
    spellings = {key_of(name): name for own in reversed(sites) for name in (*own.columns, *own.arrays)}
    named = list(filter(is_named_like_label, spellings.values()))
    if len(named) > 1 and not private:
        counts = {name: max(len(own.values_of(name)) for own in sites) for name in named}
        named = [name for name in named if 2 <= counts[name] <= _MOST_VALUES] or named
    if len(named) > 1:
        choices = abridged(list(map(shlex.quote, named)), 12)
        raise ExperimentError(Note("the label is not clear; add ", Remedy("data.label"), f" with one of: {choices}"))
    return next(iter(named), None)


def site_column(contents: Contents, keys: Mapping[str, Any], *, private: bool) -> str | None:
    """Returns the only feature that is named like a site and has few values, or None if there is none.

    Raises:
        ExperimentError: there are several, or a single `private` row could decide.
    """
    counts = {name: len(contents.values_of(name)) for name in features(contents.columns, keys) if _SITE.fullmatch(name)}
    named = [name for name, count in counts.items() if 2 <= count <= _MOST_VALUES]
    near = [name for name, count in counts.items() if private and count in (1, _MOST_VALUES + 1)]
    if len(named) <= 1 and not near:
        return next(iter(named), None)
    raise ExperimentError(
        Note(
            f"{', '.join(near or named)} could each name the sites (under a privacy budget, single rows must not "
            "decide that); add ",
            Remedy("data.player"),
            " with the column that does, or ",
            Remedy("data.player", None),
            " to simulate sites",
        )
    )


def features(names: Collection[str], keys: Mapping[str, Any]) -> list[str]:
    """Returns the columns that are neither the label nor the group of a section `data`, and that it keeps."""
    excluded = {key_of(name) for name in (keys.get("label"), keys.get("group"), *keys.get("drop", ())) if name}
    kept = set(map(key_of, keys.get("columns") or names)) - excluded
    return [name for name in names if key_of(name) in kept]
