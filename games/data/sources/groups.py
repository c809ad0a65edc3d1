"""Reads the key of each row that says which patient, speaker or other group it belongs to; see `Dataset.row_keys`."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.input_files import input_file
from ....topology._support.notes import Note, Remedy
from ..dataset import Dataset, values_by_name, without_variable
from ..errors import DataSpecError
from ..preprocessing.columns.columns import Table, key_of, left_out, words_of
from ..preprocessing.columns.identifiers import names_individuals, why_texts_identify
from ..preprocessing.columns.typed_tables import has_lists
from ..readers.arrays.npz import array_named, read_archive
from ..readers.media.parquet_images import column_array, read_parquet_table
from ..spec import ALL_FEATURES, DataSpec, Source
from .options import PARQUET_IMAGES, loader_of

FEWEST_GROUPS = 6
"""The number of keys from which they are taken for individuals, and not for parts of the data set."""


def with_row_keys(load: Callable[[Source], Dataset], source: Source, spec: DataSpec) -> Dataset:
    """Loads a source other than a table. `Partitioning.group` and the identifiers of individuals become row keys."""
    group = None if spec.partitioning.group == ALL_FEATURES else spec.partitioning.group
    if source.kind == "text":
        return load(source)
    if group is not None and loader_of(source) != PARQUET_IMAGES:
        return _with_variable_as_key(load, source, group)

    dataset = load(source)
    columns = {name: cells for name, cells in _stored_columns(source).items() if len(cells) == len(dataset)}
    if not columns:
        return dataset
    import pandas as pd

    table = Table(dataset.name, pd.DataFrame(columns))
    roles = [source.options.get("label") or dataset.predicted, source.options.get("player")]
    return replace(dataset, row_keys=person_keys(table, group, roles))


def stored_array(source: Source, name: str) -> NDArray[Any] | None:
    """Returns an array of an archive, or a column of a file of images, or None if there is none of that name."""
    file = input_file(source.options["file"])
    if source.kind == "npz":
        return array_named(read_archive(file), name)
    table = read_parquet_table(file)
    return column_array(Path(file), table, name) if name in table.column_names else None


def person_keys(table: Table, group: str | None, taken: Iterable[str | None]) -> dict[str, NDArray[Any]]:
    """Returns the keys in the column `group`, or else in all columns but those `taken` that identify individuals."""
    if group is not None:
        return column_keys(table, [group])
    roles = {key_of(str(name)) for name in taken}
    return {
        name: keys_of(cells)
        for name, cells in table.frame.items()
        if key_of(name) not in roles and _is_identifier(name, cells)
    }


def column_keys(table: Table, names: Iterable[str]) -> dict[str, NDArray[Any]]:
    """Returns the keys in those of the named columns that a table has."""
    columns = {key_of(name): cells for name, cells in table.frame.items()}
    return {name: keys_of(columns[key_of(name)]) for name in names if key_of(name) in columns}


def keys_of(cells: Any) -> NDArray[Any]:
    """Returns the cells of a series as strings, which are empty for missing values."""
    words = words_of(cells)
    return np.array([*words.words, ""], object)[words.rows]


def is_omitted_person(name: str, cells: Any) -> bool:
    """Returns whether a series identifies individuals, and a table would leave it out."""
    return _is_identifier(name, cells) and bool(why_texts_identify(name, words_of(cells)))


def cells_of_variable(dataset: Dataset, name: str) -> Any:
    """Returns a scalar variable as a series of numbers or of the names of its categories."""
    import pandas as pd

    _, values, missing = values_by_name(dataset)[name]
    if (column := dataset.column(name)) and column.words:
        values = np.take(column.words, values)
    return pd.Series(np.ravel(values)).mask(missing)


def without_persons(dataset: Dataset, names: Iterable[str]) -> Dataset:
    """Turns those of the named arrays that a data set has into row keys, with a note on each."""
    for name in names:
        if name in dataset.batch.space:
            keep = Note("; to keep it, list all arrays in ", Remedy("data.columns", list(dataset.batch.space.names)))
            note = left_out(name, "identifier", "it holds identifiers", keep).note
            dataset = _as_row_key(dataset, name, note)
    return dataset


def omitted_identifiers(table: Table, dataset: Dataset, *, declared: bool) -> list[str]:
    """Returns the columns that `dataset` omits and that identify individuals.

    With `declared`, a column also counts if only a schema calls it an identifier.
    """
    names = []
    for column in dataset.columns:
        if column.kind not in ("identifier", "dropped") or column.name not in table.frame:
            continue
        cells = table.frame[column.name]
        is_declared = declared and column.public and column.kind == "identifier"
        # Schemas also use this kind to leave out an ordinary category.
        if (is_declared and cells.astype(str).nunique() >= FEWEST_GROUPS) or _is_identifier(column.name, cells):
            names.append(column.name)
    return names


def first_of_groups(keys: Any, owners: NDArray[Any] | None, labels: Any = "") -> NDArray[np.bool_]:
    """Returns a mask of the first row of each key, owner and label. A row with an empty key is a group of its own."""
    import pandas as pd

    rows = pd.DataFrame({"key": keys, "owner": "" if owners is None else owners, "label": labels})
    return np.asarray(~rows.duplicated() | (rows["key"] == ""))


def _is_identifier(name: str, cells: Any) -> bool:
    if has_lists(cells.head(100)):
        return False
    some = cells.drop_duplicates().head(200)  # They rule out most columns quickly.
    return names_individuals(name, words_of(some)) and names_individuals(name, words_of(cells))


def _stored_columns(source: Source) -> dict[str, Any]:
    """Returns the arrays of an archive, or the columns of a file of images, that have a scalar for each row."""
    if source.kind == "npz":
        return {name: one for name, one in read_archive(input_file(source.options["file"])).items() if one.ndim == 1}
    if loader_of(source) != PARQUET_IMAGES:
        return {}
    import pyarrow as pa

    table = read_parquet_table(input_file(source.options["file"]))
    images = (pa.types.is_nested, pa.types.is_binary, pa.types.is_large_binary)
    return {one.name: table[one.name].to_pandas() for one in table.schema if not any(has(one.type) for has in images)}


def _with_variable_as_key(load: Callable[[Source], Dataset], source: Source, group: str) -> Dataset:
    options = dict(source.options)
    if source.kind == "npz":
        options["drop"] = [name for name in options.get("drop", ()) if name != group]
        if options.get("columns") is not None and stored_array(source, group) is not None:
            options["columns"] = [*options["columns"], group]
    dataset = load(replace(source, options=options))

    space = dataset.batch.space
    if group not in space:
        return dataset
    if group == dataset.predicted or space[group].size > 1 or len(space.names) == 1:
        raise DataSpecError(
            f"data.group is {group!r}, which holds the labels or the features of {dataset.name}; name a column or an "
            "array with one patient, speaker or other group for each row"
        )
    return _as_row_key(replace(dataset, row_keys={}), group)


def _as_row_key(dataset: Dataset, name: str, *notes: str) -> Dataset:
    keys = {**dataset.row_keys, name: keys_of(cells_of_variable(dataset, name))}
    dataset = without_variable(dataset, name)
    return replace(dataset, notes=(*dataset.notes, *notes), row_keys=keys)
