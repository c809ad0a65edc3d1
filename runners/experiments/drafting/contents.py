"""A first look at the columns and images of a data file, from which the options of its loader are chosen."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ....games.data.preprocessing.columns.columns import Table, key_of
from ....games.data.readers.arrays.npz import parts_in, read_archive
from ....games.data.readers.media.folders import files_in
from ....games.data.readers.media.images import medium_of_paths
from ....games.data.readers.media.parquet_images import image_columns, likely_image_columns, read_parquet_table
from ....games.data.readers.tables.cells import read_cells
from ....games.data.readers.tables.column_names import width_options
from ....games.data.readers.tables.hugging_face import with_missing_labels
from ....topology._support.input_files import Given
from ....topology._support.values.mappings import only
from .file_kinds import MEDIA, Kind, kind_of

_CELL_OPTIONS = ("header", "encoding", "sheet", "decimal")

_MOST_KEPT = 1000
"""The number of distinct values of a column that are kept, to compare the labels of different parts."""


@dataclass(frozen=True)
class Contents:
    """What a data file, or a folder of class folders, contains.

    Arguments:
        columns: the number of distinct values in each column, or in each array with one value per row.
        paths: the files that each column of paths names.
        images: the paths or contents of image files, by variable.
        byte_shapes: the shape of a row of each array of bytes.
        parts: the parts of an `.npz` file, such as `train` and `test`.
        values: the distinct values of each of the `columns`, as texts. Of very many, only some are kept.
        arrays: the name that each array has in its `.npz` file, such as `x_train` for `x`.
        table: the cells, if the file is a table without paths or arrays.
    """

    columns: Mapping[str, int] = field(default_factory=dict)
    paths: Mapping[str, Sequence[Path]] = field(default_factory=dict)
    images: Mapping[str, Sequence[Path | bytes]] = field(default_factory=dict)
    byte_shapes: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    parts: Mapping[str, "Contents"] = field(default_factory=dict)
    values: Mapping[str, frozenset[str]] = field(default_factory=dict)
    arrays: Mapping[str, str] = field(default_factory=dict)
    table: Table | None = None

    @property
    def names(self) -> set[str]:
        """The `key_of` each column or array."""
        return set(map(key_of, (*self.columns, *self.paths, *self.images, *self.arrays)))

    def values_of(self, column: str) -> frozenset[str]:
        """Returns the `values` of a column, or none if there is no such column."""
        names = {key_of(name): name for name in self.values}
        names |= {key_of(stored): name for name, stored in self.arrays.items()}
        return self.values.get(names.get(key_of(column), column), frozenset())


Inspect: TypeAlias = Callable[[Kind, Path], Contents]
"""A function like `contents_of`, which knows the user's options and reads each file only once."""


def contents_of(kind: Kind, path: Path, options: Mapping[str, Any] | None = None) -> Contents:
    """Inspects a file or a folder without decoding images. `options` is the user's `data.options`."""
    if kind is Kind.TEXT:
        return Contents()
    if kind in MEDIA:
        return Contents(images=_images_among({"x": files_in(path)}))
    if kind is Kind.ARRAYS:
        return _of_arrays(path)
    if kind is Kind.PARQUET_IMAGES:
        return _of_parquet(path, options or {})
    return _of_table(path, options or {})


def kind_of_object(rows: Given) -> Kind:
    """Returns the kind of the rows that a program has given."""
    if rows.suffix == ".npz":
        return Kind.ARRAYS
    has_bytes = any("binary" in str(field.type) for field in rows.value.schema)
    return Kind.PARQUET_IMAGES if has_bytes and image_columns(rows.value.schema) else Kind.TABLE


def _of_table(file: Path, options: Mapping[str, Any]) -> Contents:
    table = read_cells(file, **only(options, _CELL_OPTIONS), **width_options(options))
    columns = {}
    paths = {}
    values = {}
    for name, column in table.frame.items():
        cells = list(map(str.strip, map(str, column.dropna().tolist())))
        if medium_of_paths(column):
            paths[name] = [Path(file).parent / cell.replace("\\", "/") for cell in cells if cell]
        else:
            distinct = dict.fromkeys(cells)
            columns[name] = len(distinct.keys() - {""})
            values[name] = _distinct(distinct)
    of_arrays = _of_part(table.arrays, table.arrays)
    plain = None if paths or table.arrays else table
    return replace(of_arrays, columns=columns, paths=paths, images=_images_among(paths), values=values, table=plain)


def _of_arrays(file: Path) -> Contents:
    arrays = read_archive(file)
    parts = parts_in(arrays)
    training = _of_part(parts.get("train", arrays), arrays)
    return replace(training, parts={name: _of_part(part, arrays) for name, part in parts.items()})


def _of_part(part: Mapping[str, NDArray[Any]], archive: Mapping[str, NDArray[Any]]) -> Contents:
    distinct = {name: np.unique(array) for name, array in part.items() if array.shape[1:] in ((), (1,))}
    stored = {id(array): name for name, array in archive.items()}
    return Contents(
        columns={name: len(values) for name, values in distinct.items()},
        byte_shapes={name: array.shape[1:] for name, array in part.items() if array.dtype == np.uint8},
        values={name: _distinct(values[:_MOST_KEPT]) for name, values in distinct.items()},
        arrays={name: stored[id(array)] for name, array in part.items()},
    )


def _of_parquet(file: Path, options: Mapping[str, Any]) -> Contents:
    table = with_missing_labels(read_parquet_table(file))
    encoded = image_columns(table.schema)
    plain = [name for name in table.column_names if name not in encoded]
    columns = {name: len(set(map(str, table[name].drop_null().to_pylist()))) for name in plain}
    chosen = options["column"] if options.get("column") in encoded else likely_image_columns(table)[0]
    images = [cell["bytes"] if isinstance(cell, dict) else cell for cell in table[chosen].to_pylist()]
    values = {name: _distinct(table[name].drop_null().to_pylist()) for name in columns}
    return Contents(columns, images={"x": [image for image in images if image]}, values=values)


def _distinct(cells: Iterable[Any]) -> frozenset[str]:
    return frozenset(islice(dict.fromkeys(map(str, cells)), _MOST_KEPT))


def _images_among(paths: Mapping[str, Sequence[Path]]) -> dict[str, list[Path]]:
    images = {name: [file for file in files if kind_of(file) is Kind.IMAGE] for name, files in paths.items()}
    return {name: files for name, files in images.items() if files}
