"""Decides from the layout of the files whether sources are converted together or separately."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from ....topology._support.values.mappings import without
from ..file_types import medium_of_paths
from ..preprocessing.columns.columns import Table, key_of
from ..readers.folder_parts import class_names
from ..readers.texts import text_table
from ..spec import FOLDER, DataSpec, Source
from .groups import stored_array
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
        label = source.options["label"]
        has_label = table.has(label) and table.frame[table.find(label)].notna().any()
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
        return not _table(source, spec).has(label)
    if loader == "text":
        options = arguments_of(source, spec)
        return not text_table(options.get("file"), options.get("hub"), options.get("encoding")).has(label)
    if loader not in ("npz", PARQUET_IMAGES):
        return False

    labels = stored_array(source, label)
    if labels is None:
        return True
    if labels.dtype.kind == "f":
        return bool(np.isnan(labels).all())
    return labels.dtype.kind in "US" and not np.char.str_len(labels).any()


def _table(source: Source, spec: DataSpec) -> Table:
    with naming_options(source.key):
        return cells_of(arguments_of(source, spec))
