"""Reads the key of each row that says which patient, speaker or other group it belongs to; see `Dataset.row_keys`."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import not_about
from ..dataset import Dataset, values_by_name, with_values
from ..errors import DataSpecError
from ..preprocessing.columns.columns import Table, key_of, word_of, words_of
from ..preprocessing.columns.identifiers import names_individuals
from ..spec import ALL_FEATURES, DataSpec, Source
from .arrays.npz import array_named, read_archive
from .media.parquet_images import read_parquet_table
from .options import PARQUET_IMAGES, arguments_of, loader_of
from .texts import text_columns

FEWEST_GROUPS = 6
"""The number of keys from which they are taken for individuals, and not for parts of the data set."""

_REPEATED_SHARE = 0.1
"""The share of the rows that must have the identifier of another row. Fewer are usually namesakes or typing errors."""


def with_group(load: Callable[[Source], Dataset], source: Source, spec: DataSpec) -> Dataset:
    """Loads a source other than a table. If it has the variable `Partitioning.group`, that becomes a row key."""
    group = spec.partitioning.group
    if group is None or group == ALL_FEATURES:
        return load(source)
    if source.kind == "text":
        has_group = key_of(group) in map(key_of, text_columns(arguments_of(source, spec)))
        return _texts_with_group(load, source, group) if has_group else load(source)
    if loader_of(source) == PARQUET_IMAGES:
        return _images_with_group(load(source), Path(source.options["file"]), group)

    options = dict(source.options)
    if source.kind == "npz" and group in options.get("drop", ()):
        options["drop"] = [name for name in options["drop"] if name != group]
    if source.kind == "npz" and options.get("columns") is not None:
        has_group = array_named(read_archive(Path(options["file"])), group) is not None
        options["columns"] = [*options["columns"], *[group] * has_group]
    return _variable_as_key(load(replace(source, options=options)), group)


def column_keys(table: Table, names: Iterable[str]) -> dict[str, NDArray[Any]]:
    """Returns the keys in those of the named columns that a table has."""
    columns = {key_of(name): cells for name, cells in table.frame.items()}
    keys = {}
    for name in names:
        if key_of(name) in columns:
            words = words_of(columns[key_of(name)])
            keys[name] = np.array([*words.words, ""], object)[words.rows]
    return keys


def repeated_identifiers(table: Table, dataset: Dataset, *, any_repeat: bool) -> list[str]:
    """Returns the columns that `dataset` omits and that identify individuals, of which many have several rows.

    Only the rows of one owner count, because sites often number their patients independently. With `any_repeat`, one
    such individual suffices, also in a column that only a schema declares to be an identifier.
    """
    omitted = {column.name: column for column in dataset.columns if column.kind in ("identifier", "dropped")}
    fewest = 1 if any_repeat else _REPEATED_SHARE * len(table.frame)
    names = []
    for name, cells in table.frame.items():
        if name not in omitted or any(isinstance(cell, list | dict | np.ndarray) for cell in cells.head(100)):
            continue
        pairs = cells.astype(str).to_frame("key").assign(owner="" if dataset.owners is None else dataset.owners)
        if pairs[cells.notna()].duplicated(keep=False).sum() < fewest:
            continue
        is_declared = any_repeat and omitted[name].public and omitted[name].kind == "identifier"
        # Schemas also use this kind to leave out an ordinary category.
        if (is_declared and cells.nunique() >= FEWEST_GROUPS) or names_individuals(name, words_of(cells)):
            names.append(name)
    return names


def _variable_as_key(dataset: Dataset, group: str) -> Dataset:
    parts = values_by_name(dataset) if group in dataset.batch.space else {}
    if not parts:
        return dataset
    variable, values, missing = parts.pop(group)
    if group == dataset.predicted or variable.size > 1 or not parts:
        raise DataSpecError(
            f"data.group is {group!r}, which holds the labels or the features of {dataset.name}; name a column or an "
            "array with one patient, speaker or other group for each row"
        )
    words = next((column.words for column in dataset.columns if column.variable == group), ())
    keys = np.array([words[value] if words else word_of(value) for value in values.ravel().tolist()], object)
    keys[missing] = ""
    kept = [part for part in parts.values() if part.variable.gap_of != group]
    notes = not_about(group, dataset.notes)
    columns = tuple(column for column in dataset.columns if column.variable != group)
    return with_values(dataset, kept, notes=notes, columns=columns, row_keys={group: keys})


def _images_with_group(dataset: Dataset, file: Path, group: str) -> Dataset:
    table = read_parquet_table(file)
    if group not in table.column_names:
        return dataset
    keys = ["" if cell is None else word_of(cell) for cell in table[group].to_pylist()]
    return replace(dataset, row_keys={group: np.array(keys, object)})


def _texts_with_group(load: Callable[[Source], Dataset], source: Source, group: str) -> Dataset:
    """Reads the groups as if they were owners, because the loader gives these to all pieces of a text."""
    grouped = load(replace(source, options={**source.options, "player": group}))
    assert grouped.owners is not None
    keys = {group: grouped.owners.astype(object)}
    if source.options.get("player") is None:
        return replace(grouped, owners=None, row_keys=keys)
    owned = load(source)
    if len(owned) != len(grouped):
        raise DataSpecError(f"some texts of {owned.name} lack their {group} or their owner; fill in these cells")
    return replace(owned, row_keys=keys)
