"""Finds the texts in a table that has nothing else to learn from, and chooses how texts become rows."""

import warnings
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from ....games.data.dataset import dataset_of
from ....games.data.free_texts import is_texts, require_enough_texts
from ....games.data.preprocessing.columns.columns import Table, key_of, words_of
from ....games.data.preprocessing.columns.identifiers import names_individuals
from ....games.data.readers.media.images import medium_of_paths
from ....games.data.readers.tables.cells import read_cells
from ....games.data.readers.tables.column_names import width_options
from ....topology._support.values.mappings import only
from ..experiment import ExperimentError

FEWEST_DOCUMENTS = 10
_LONGEST_DOCUMENT = 10_000
"""Fewer files in a folder, or files with more bytes on average, are collections of texts."""

_LONGEST_ROW = 1000
_SHORTEST_SENTENCE = 20
"""The most bytes in a row, and the mean number of bytes from which repeated texts are no categories."""


def choose_texts(keys: dict[str, Any], given: Mapping[str, Any], *, private: bool) -> list[str]:
    """Adds the keys that read texts to a drafted section `data`, and returns notes on what was assumed.

    Arguments:
        keys: the section, with its `source`, its files, its `label` and its `player`.
        given: the keys of the section that the user has set.
        private: whether a player has a privacy budget.
    """
    entries = list(keys.get("players", {}).values()) or [keys]
    notes = []
    if keys["source"] == "text":
        options = file_options([Path(entry["file"]) for entry in entries])
        keys["options"] = options | keys.get("options", {})
        notes.append(f"assumed: each {'line' if options['by'] == 'line' else 'file'} is one text")
    elif not given.keys() & {"encoders", "schema"} and "kinds" not in given.get("options", {}):
        notes += _choose_columns(keys, given, entries)
    if notes and private:
        raise ExperimentError("the data are texts, which no default generator can learn with epsilon; leave it out")
    return notes


def _choose_columns(keys: dict[str, Any], given: Mapping[str, Any], entries: list[dict[str, Any]]) -> list[str]:
    """Reads a column of texts as bytes in each table that has no other feature."""
    import pandas as pd

    options = given.get("options", {}) | only(given, ("columns", "drop"))
    reading = only(options, ("header", "encoding", "sheet", "decimal")) | width_options(options)
    roles = (keys.get("label"), given.get("player", keys.get("player")), given.get("group"), *given.get("drop", ()))
    excluded = {key_of(name) for name in roles if name}
    are_separate = "source" in entries[0]
    notes = []
    texts: list[str] = []
    for group in [[entry] for entry in entries] if are_separate else [entries]:
        if group[0].get("source", keys["source"]) != "table":
            continue
        tables = [read_cells(entry["file"], **reading) for entry in group]
        frame = pd.concat([table.frame for table in tables])
        if tables[0].arrays or any(medium_of_paths(cells) for _, cells in frame.items()):
            continue
        kept = set(map(key_of, given.get("columns") or frame)) - excluded
        features = [name for name in frame if key_of(name) in kept]
        if (column := text_column(replace(tables[0], frame=frame[features]), tables)) is None:
            continue
        notes.append(f"assumed: {column!r} holds the texts, as no other column can be modelled; very long ones are cut")
        keys.setdefault("encoders", {})[column] = None
        texts += map(str, frame[column].dropna())
        (group[0] if are_separate else keys)["columns"] = [column]
    if texts:
        keys["options"] = {"length": row_length(texts)}
    return notes


def text_column(table: Table, sites: Sequence[Table]) -> str | None:
    """Returns the column with the longest free texts, if no other column of these features would be modelled.

    `table` joins the features of the `sites`. A column holds texts if it does so as a whole, or at one of the sites.

    Raises:
        DataSpecError: the only feature holds too few texts.
    """
    require_enough_texts(table.frame.squeeze(axis="columns"))  # Several columns remain a frame, which passes.
    lengths: dict[str, float] = {}
    for name, cells in table.frame.items():
        has_texts = any(is_texts(one.frame.get(name)) for one in (table, *sites))
        if has_texts and not names_individuals(name, words := words_of(cells)):
            lengths[name] = _mean_bytes(words.words)
    if not lengths:
        return None
    longest = max(lengths, key=lengths.__getitem__)
    with warnings.catch_warnings(action="ignore"):  # The loader issues them.
        # Without the label, the loader would refuse a table that has no variable.
        columns = dataset_of(replace(table, frame=table.frame.assign(**{"\x01": "x"}))).columns
    for column in columns[:-1]:
        is_repeated_text = column.name == longest and column.words and lengths[longest] >= _SHORTEST_SENTENCE
        if column.variable is not None and not is_repeated_text:
            return None
    return longest


def file_options(places: Sequence[Path]) -> dict[str, Any]:
    """Returns the options that read these text files or folders. A document stays in one row, and so in one split."""
    files = [file for place in places for file in (place.rglob("*.[tT][xX][tT]") if place.is_dir() else [place])]
    texts = [file.read_text("utf-8", errors="replace") for file in files]
    are_many = len(files) >= FEWEST_DOCUMENTS * len({file.parent for file in files})
    if are_many and _mean_bytes(texts) < _LONGEST_DOCUMENT:
        return {"by": "text", "long": "cut", "length": row_length(texts)}
    return {"by": "line", "length": row_length(line for text in texts for line in text.splitlines() if line)}


def row_length(texts: Iterable[str]) -> int:
    """Returns the bytes of a row. An n-gram model varies lengths widely, and keeps their mean only in long rows."""
    return min(_LONGEST_ROW, 50 * int(4 * _mean_bytes(texts) / 50 + 1))


def _mean_bytes(texts: Iterable[str]) -> float:
    return float(np.mean([len(text.encode(errors="replace")) for text in texts]))
