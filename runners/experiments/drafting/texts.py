"""Finds the texts in the data of a draft, and chooses how they become rows."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from posixpath import dirname
from statistics import fmean
from typing import Any

from ....games.data.dataset import dataset_of
from ....games.data.file_types import medium_of_paths
from ....games.data.free_texts import TEXT_RULE, holds_phrases, is_texts, strings_in, unused_texts
from ....games.data.preprocessing.columns.columns import Table, words_of
from ....games.data.preprocessing.columns.identifiers import names_individuals
from ....games.data.readers.texts import pieces_of, text_table
from ....games.metadata.texts import normalised
from ....topology._support.notes import Note, Remedy
from ....topology._support.values.mappings import only
from ..default_models import feature_cells
from ..experiment import ExperimentError

FEWEST_DOCUMENTS = 10
_LONGEST_DOCUMENT = 10_000
"""Fewer files in a folder, or files with more characters on average, are collections of lines."""

_USUAL_ROW = 1000
_LONGEST_ROW = 4000
_MOST_BYTES = 100_000_000
"""A row grows beyond the usual bytes only to keep the longest text whole, and only within these limits."""

_PRIVATE_ROW = 500
"""The bytes of a row under a privacy budget, where no text may decide them."""


def choose_texts(keys: dict[str, Any], given: Mapping[str, Any], *, private: bool) -> list[str]:
    """Adds the keys that read texts to the drafted section `data`, and returns notes. `given` has the user's keys.

    If a player has a privacy budget, as `private` states, the keys do not depend on the lengths of the texts. Long
    texts are then cut, because ε covers one row.

    Raises:
        ExperimentError: files hold no texts, or texts would be cut or become categories.
    """
    data = {**keys, **given, **given.get("options", {})}
    entries = list(keys.get("players", {}).values()) or [keys]
    choose = _choose_unit if keys["source"] == "text" else _choose_columns
    notes = choose(keys, data, entries, private=private)
    if notes and private and "length" not in data:
        keys.setdefault("options", {})["length"] = _PRIVATE_ROW
        notes.append(f"assumed: under a privacy budget, a row holds {_PRIVATE_ROW} bytes (data.options.length)")
    return notes


def _choose_unit(
    keys: dict[str, Any], data: dict[str, Any], entries: list[dict[str, Any]], *, private: bool
) -> list[str]:
    """Makes each text file a row, or else each line. Without a budget, those that are longer than a row are split."""
    frames = [text_table(entry["file"], None, data.get("encoding")).frame for entry in entries]
    texts = [normalised(text) for frame in frames for text in frame["text"]]
    folders = sum(frame["file"].map(dirname).nunique() for frame in frames)
    are_short = private or fmean(map(len, texts)) < _LONGEST_DOCUMENT
    are_documents = len(texts) >= FEWEST_DOCUMENTS * folders and are_short
    by = data.get("by", "text" if are_documents else "line")
    pieces = [piece for text in texts for piece in pieces_of(text, by, _USUAL_ROW)]
    unit = "file" if by == "text" else by
    if "by" not in data and not is_texts(pieces):
        problem = f"the {unit}s of {entries[0]['file']} are no texts: {TEXT_RULE}"
        raise ExperimentError(Note(problem, "; save a table as CSV, or play them with ", Remedy("data.options.by", by)))
    options = keys.setdefault("options", {})
    options["by"] = by
    if not private:
        options["length"], _ = _row_length(pieces)
    elif by != "length":
        options["long"] = "cut"
    return [f"assumed: each {unit} is one text"]


def _choose_columns(
    keys: dict[str, Any], data: dict[str, Any], entries: list[dict[str, Any]], *, private: bool
) -> list[str]:
    """Reads a column of texts as bytes in each table that has no other feature."""
    import pandas as pd

    are_separate = "source" in entries[0]
    notes = []
    texts: list[str] = []
    for group in [[entry] for entry in entries] if are_separate else [entries]:
        own = group[0] if are_separate else keys
        if own["source"] != "table" or "schema" in data:
            continue
        tables = [feature_cells(data | {"file": entry["file"]}) for entry in group]
        frame = pd.concat([table.frame for table in tables], ignore_index=True)
        column = _sole_text(replace(tables[0], frame=frame, lines=None), data)
        if column is None:
            continue
        note = f"assumed: {column!r} holds the texts"
        if others := ", ".join(frame.columns.drop(column)):
            note += f"; left out, as they only identify a text or never vary: {others}"
        notes.append(note)
        keys.setdefault("encoders", {})[column] = None
        own["columns"] = [column]
        tests = [entry["test"] for entry in (data, *group) if "file" in (entry.get("test") or ())]
        for table in (*tables, *(feature_cells(data | test) for test in tests)):
            texts += filter(None, map(normalised, strings_in(table.frame.get(column))))
    if texts and not private and "length" not in data:
        length, longest = _row_length(texts)
        if longest > length:
            raise ExperimentError(
                Note(
                    f"a text has {longest:,} bytes, but a row holds {length:,}; cut the long texts with ",
                    Remedy("data.options.length", length),
                    ", or keep them whole, which takes more time and memory, with ",
                    Remedy("data.options.length", longest),
                )
            )
        keys.setdefault("options", {})["length"] = length
    return notes


def _sole_text(table: Table, data: Mapping[str, Any]) -> str | None:
    """Returns the column of texts, if a table has one, and nothing else to learn from."""
    frame = table.frame
    encoders = data.get("encoders", {})
    inferred = [name for name in frame if name not in encoders and name not in (data.get("kinds") or ())]
    varied = [name for name in inferred if is_texts(frame[name])]
    texts = [name for name in frame if name in encoders] + [name for name in varied if holds_phrases(frame[name])]
    texts = texts or [name for name in varied if not names_individuals(name, words_of(frame[name]))]
    is_alone = len(frame.columns) == 1
    if (is_alone and not texts) or (data.get("columns") and not is_alone):
        # The loader reports the phrases that it leaves out, but makes categories of listed ones, and of very few.
        for name in inferred:
            if 2 * frame[name].astype(str).nunique() > frame[name].count() and (
                finding := unused_texts(name, frame[name])
            ):
                raise ExperimentError(Note(finding, about=name))
        return None
    if len(texts) != 1 or encoders.get(texts[0]) or table.arrays or any(medium_of_paths(frame[name]) for name in frame):
        return None
    return None if _has_features(replace(table, frame=frame.drop(columns=texts)), data) else str(texts[0])


def _has_features(table: Table, data: Mapping[str, Any]) -> bool:
    """Returns whether a table has more than identifiers, constants, and times that mostly differ."""
    frame = table.frame.assign(**{"\x01": "x"})  # The loader refuses a table without any variable.
    for column in dataset_of(replace(table, frame=frame), kinds=only(data.get("kinds") or {}, frame)).columns:
        different = frame[column.name].nunique(dropna=False)
        is_timestamp = column.date and 2 * different > len(frame)
        if column.variable and different > 1 and not is_timestamp:
            return True
    return False


def _row_length(texts: Sequence[str]) -> tuple[int, int]:
    """Returns the bytes of a row and of the longest text.

    An n-gram model varies lengths widely, and keeps their mean only in long rows.
    """
    sizes = [len(text.encode(errors="replace")) for text in texts]
    length = min(_USUAL_ROW, 50 * int(4 * fmean(sizes) / 50 + 1))
    longest = max(sizes)
    if longest <= min(_LONGEST_ROW, _MOST_BYTES / len(sizes)):
        length = max(length, longest)
    return length, longest
