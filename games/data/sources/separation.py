"""Decides from the layout of the files whether sources are converted together or separately."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from ....topology._support.input_files import input_file
from ....topology._support.values.mappings import without
from ..file_types import medium_of_paths
from ..preprocessing.columns.columns import Table, key_of
from ..readers.arrays.npz import array_named, read_archive
from ..readers.folder_parts import class_names
from ..readers.media.parquet_images import read_parquet_table
from ..readers.texts import text_columns
from ..spec import FOLDER, DataSpec, Source
from .options import MEDIA_OPTIONS, PARQUET_IMAGES, arguments_of, loader_of, naming_options
from .tables import OF_FILES, cells_of


def with_separation(spec: DataSpec, sources: Sequence[Source]) -> DataSpec:
    """Returns the specification with the final value of `Preprocessing.separate` for these sources."""
    how = spec.preprocessing
    if how.joins_plain_tables and _are_plain_tables(sources, spec):
        return replace(spec, preprocessing=replace(how, separate=False))
    separate = how.separate or any(_needs_separation(source, spec) for source in sources)
    return replace(spec, preprocessing=replace(how, separate=separate, joins_plain_tables=False))


def _are_plain_tables(sources: Sequence[Source], spec: DataSpec) -> bool:
    """Returns whether the sources are labelled tables with the same options and columns, and without paths."""
    layouts = []
    for source in sources:
        if source.kind != "table" or not source.options.get("label") or source.options.keys() & MEDIA_OPTIONS:
            return False
        table = _table(source, spec)
        label = key_of(str(source.options["label"]))
        has_label = any(key_of(name) == label and cells.notna().any() for name, cells in table.frame.items())
        if not has_label or any(medium_of_paths(cells) for _, cells in table.frame.items()):
            return False
        options = without(source.options, *OF_FILES)
        layouts.append((options, set(map(key_of, table.frame.columns))))
    return all(layout == layouts[0] for layout in layouts)


def _needs_separation(source: Source, spec: DataSpec) -> bool:
    loader = loader_of(source)
    if loader == "images":  # A folder without classes has no label.
        return spec.partitioning.group == FOLDER or not class_names(Path(str(source.options.get("file"))))
    if not spec.preprocessing.optional_label or not source.options.keys() & {"file", "hub"}:
        return False
    if loader == "table" and source.options.keys() & MEDIA_OPTIONS:
        return True
    with naming_options(source.key):
        return _lacks_label(source, spec)


def _lacks_label(source: Source, spec: DataSpec) -> bool:
    """Returns whether a file lacks the column or array of its label. An array without any value counts as absent."""
    loader = loader_of(source)
    label = source.options.get("label", "label" if loader == PARQUET_IMAGES else None)
    if label is None:
        return False
    if loader == "table":
        return key_of(str(label)) not in map(key_of, _table(source, spec).frame.columns)
    if loader == "text":
        return key_of(str(label)) not in map(key_of, text_columns(arguments_of(source, spec)))
    if loader == "npz":
        labels = array_named(read_archive(input_file(source.options["file"])), label)
        return labels is None or _is_empty(labels)
    if loader == PARQUET_IMAGES:
        table = read_parquet_table(input_file(source.options["file"]))
        return label not in table.column_names or all(table[label].is_null(nan_is_null=True).to_pylist())
    return False


def _is_empty(labels: np.ndarray) -> bool:
    if labels.dtype.kind == "f":
        return bool(np.isnan(labels).all())
    return labels.dtype.kind in "US" and not np.char.str_len(labels).any()


def _table(source: Source, spec: DataSpec) -> Table:
    with naming_options(source.key):
        return cells_of(arguments_of(source, spec))
