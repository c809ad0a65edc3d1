"""Finds the texts in the data of a draft, and chooses how they become rows."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from posixpath import dirname
from statistics import fmean
from typing import Any

from ....games.data.dataset import dataset_of
from ....games.data.free_texts import TEXT_RULE, holds_phrases, is_texts
from ....games.data.preprocessing.columns.columns import Table, key_of, words_of
from ....games.data.preprocessing.columns.identifiers import names_individuals
from ....games.data.readers.file_types import medium_of_paths
from ....games.data.readers.tables.table import cells_of
from ....games.data.readers.texts import pieces_of, text_table
from ....games.metadata.texts import normalised
from ....topology._support.notes import Note, Remedy
from ....topology._support.phrases import abridged
from ..experiment import ExperimentError

FEWEST_DOCUMENTS = 10
_LONGEST_DOCUMENT = 10_000
"""Fewer files in a folder, or files with more characters on average, are collections of lines."""

_USUAL_ROW = 1000
_LONGEST_ROW = 4000
_MOST_BYTES = 100_000_000
"""A row grows beyond the usual bytes only to keep the longest text whole, and only within these limits."""


def choose_texts(keys: dict[str, Any], given: Mapping[str, Any], *, private: bool) -> list[str]:
    """Adds the keys that read texts to a drafted section `data`, and returns notes on what was assumed.

    Arguments:
        keys: the section, with its `source`, its files, its `label` and its `player`.
        given: the keys of the section that the user has set.
        private: whether a player has a privacy budget.

    Raises:
        ExperimentError: the texts are too few or too long, or there is a privacy budget.
    """
    entries = list(keys.get("players", {}).values()) or [keys]
    if keys["source"] == "text":
        notes = [_choose_unit(keys, given.get("options", {}), entries)]
    else:
        notes = _choose_columns(keys, given, entries)
    if notes and private:
        raise ExperimentError("the data are texts, which no default generator can learn with epsilon; leave it out")
    return notes


def _choose_unit(keys: dict[str, Any], options: Mapping[str, Any], entries: Sequence[Mapping[str, Any]]) -> str:
    """Makes each text file a row, so that it stays in one split, or else each line."""
    frames = [text_table(entry["file"], None, options.get("encoding")).frame for entry in entries]
    texts = [normalised(text) for frame in frames for text in frame["text"]]
    folders = sum(frame["file"].map(dirname).nunique() for frame in frames)
    are_documents = len(texts) >= FEWEST_DOCUMENTS * folders and fmean(map(len, texts)) < _LONGEST_DOCUMENT
    by = options.get("by", "text" if are_documents else "line")
    sizes = [_size(piece) for text in texts for piece in pieces_of(text, by, _USUAL_ROW)]
    keys.setdefault("options", {}).update(by=by, length=_row_length(sizes))
    return f"assumed: each {by.replace('text', 'file')} is one text"


def _choose_columns(keys: dict[str, Any], given: Mapping[str, Any], entries: list[dict[str, Any]]) -> list[str]:
    """Reads a column of texts as bytes in each table that has no other feature."""
    data = {**keys, **given, **given.get("options", {})}
    if "schema" in data:
        return []
    are_separate = "source" in entries[0]
    notes: list[str] = []
    sizes: list[int] = []
    for group in [[entry] for entry in entries] if are_separate else [entries]:
        if group[0].get("source", keys["source"]) != "table":
            continue
        table = _features([entry["file"] for entry in group], data)
        column = _sole_text(table, data)
        if column is None:
            _refuse_phrases_as_categories(table, data)
            continue
        others = [name for name in table.frame if name != column]
        left_out = f"; left out, as they only identify a text or never vary: {abridged(others, 12)}" if others else ""
        notes.append(f"assumed: {column!r} holds the texts{left_out}")
        keys.setdefault("encoders", {})[column] = None
        (group[0] if are_separate else keys)["columns"] = [column]
        tests = [_features([file], data).frame.get(column, ()) for file in _test_files([data, *group])]
        sizes += [_size(cell) for cells in (table.frame[column], *tests) for cell in cells if isinstance(cell, str)]
    if any(sizes) and "length" not in data:
        keys.setdefault("options", {})["length"] = _whole_row_length(list(filter(None, sizes)))
    return notes


def _test_files(sections: Sequence[Mapping[str, Any]]) -> set[str]:
    tests = [section.get("test") or {} for section in sections]
    return {test["file"] for test in tests if "file" in test}


def _features(files: Sequence[str], data: Mapping[str, Any]) -> Table:
    """Joins the cells of some tables, without the label, the sites, the groups and the columns that are left out."""
    import pandas as pd

    tables = [cells_of({**data, "file": file}) for file in files]
    frame = pd.concat([table.frame for table in tables], ignore_index=True)
    excluded = [data.get("label"), data.get("player"), data.get("group"), *data.get("drop", ())]
    kept = set(map(key_of, data.get("columns") or frame)) - {key_of(name) for name in excluded if name}
    return replace(tables[0], frame=frame[[name for name in frame if key_of(name) in kept]], lines=None)


def _sole_text(table: Table, data: Mapping[str, Any]) -> str | None:
    """Returns the column of texts, if a table has one, and nothing else to learn from.

    Texts beside other features are left to the loader, which uses them as categories or reports `unused_texts`.
    """
    frame = table.frame
    encoders = data.get("encoders", {})
    varied = [name for name in frame if is_texts(frame[name])]
    texts = [name for name in frame if name in encoders or (name in varied and holds_phrases(frame[name]))]
    texts = texts or [name for name in varied if not names_individuals(name, words_of(frame[name]))]
    if len(texts) != 1 or table.arrays or any(medium_of_paths(cells) for _, cells in frame.items()):
        return None
    (column,) = texts
    others = frame.drop(columns=column)
    is_declared_otherwise = encoders.get(column) or any(name in frame for name in data.get("kinds") or ())
    has_listed_others = data.get("columns") and not others.empty
    if is_declared_otherwise or has_listed_others or _has_features(replace(table, frame=others)):
        return None
    return str(column)


def _refuse_phrases_as_categories(table: Table, data: Mapping[str, Any]) -> None:
    """Refuses phrases that mostly differ, where the loader would keep them as categories and not report them."""
    if len(table.frame.columns) + len(table.arrays) > 1 and not data.get("columns"):
        return
    declared = {*data.get("encoders", ()), *(data.get("kinds") or ())}
    for name, cells in table.frame.items():
        if name not in declared and holds_phrases(cells) and 2 * cells.nunique() > cells.count():
            raise ExperimentError(
                Note(
                    f"the {cells.nunique():,} phrases of {name!r} would become categories, because texts play only as "
                    f"the sole feature, and {TEXT_RULE}; play them alone as texts with ",
                    Remedy("data.columns", [name]),
                    " and ",
                    Remedy("data.encoders", {name: None}),
                    ", or confirm the categories with ",
                    Remedy("data.options.kinds", {name: "categorical"}),
                )
            )


def _has_features(table: Table) -> bool:
    """Returns whether a table has more than identifiers, constants, and times that mostly differ."""
    frame = table.frame
    # Without the constant, the loader would refuse a table that has no variable.
    columns = dataset_of(replace(table, frame=frame.assign(**{"\x01": "x"}))).columns[:-1]
    for column in columns:
        if column.variable is None:
            continue
        different = frame[column.name].nunique(dropna=False)
        is_timestamp = column.date and 2 * different > len(frame)
        if different > 1 and not is_timestamp:
            return True
    return False


def _whole_row_length(sizes: Sequence[int]) -> int:
    """Returns the `_row_length` for the cells of a table, which cannot be split into several rows."""
    length = _row_length(sizes)
    if longer := sum(size > length for size in sizes):
        raise ExperimentError(
            Note(
                f"{longer:,} of {len(sizes):,} texts have more than the {length:,} bytes of a row; cut them with ",
                Remedy("data.options.length", length),
                ", or keep them whole, which takes more time and memory, with ",
                Remedy("data.options.length", max(sizes)),
            )
        )
    return length


def _row_length(sizes: Sequence[int]) -> int:
    """Returns the bytes of a row. An n-gram model varies lengths widely, and keeps their mean only in long rows."""
    usual = min(_USUAL_ROW, 50 * int(4 * fmean(sizes) / 50 + 1))
    longest = max(sizes)
    if longest > _LONGEST_ROW or longest * len(sizes) > _MOST_BYTES:
        return usual
    return max(usual, longest)


def _size(text: str) -> int:
    return len(normalised(text).encode(errors="replace"))
