"""A first look at the columns and images of a source, from which the options of its loader are chosen."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from numpy.typing import NDArray

from ....games.data.file_types import media_type, medium_of_paths
from ....games.data.hugging_face import with_missing_labels
from ....games.data.preprocessing.columns.columns import key_of
from ....games.data.readers.arrays.npz import parts_in, read_archive
from ....games.data.readers.folder_parts import class_names, folder_files
from ....games.data.readers.media.parquet_images import encoded_images, image_columns, read_parquet_table
from ....games.data.sources.cells import read_cells
from ....games.data.spec import FOLDER
from ....topology._support.input_files import Given, InputFile
from ....topology._support.values.mappings import only, without
from .file_kinds import MEDIA, Kind


@dataclass(frozen=True)
class Contents:
    """What a data file, or a folder of class folders, contains.

    Arguments:
        columns: the cells of each column, or of each array with one value per row. A folder has the column `FOLDER`.
        arrays: the other arrays.
        paths: the files that each column of paths names.
        images: the paths or contents of image files, by variable.
        parts: the parts of an `.npz` file, such as `test`. The other fields describe its training part.
    """

    columns: Mapping[str, Any] = field(default_factory=dict)
    arrays: Mapping[str, NDArray[Any]] = field(default_factory=dict)
    paths: Mapping[str, Sequence[Path]] = field(default_factory=dict)
    images: Mapping[str, Sequence[Path | bytes]] = field(default_factory=dict)
    parts: Mapping[str, Contents] = field(default_factory=dict)

    @property
    def names(self) -> set[str]:
        """The `key_of` each column or array."""
        return set(map(key_of, (*self.columns, *self.arrays, *self.paths, *self.images)))

    @property
    def listed(self) -> list[Path]:
        """The files that any column names."""
        return [file for column in self.paths.values() for file in column]

    def values_of(self, column: str) -> set[str]:
        """Returns the distinct values of a column as texts, or none if there is no such column."""
        import pandas as pd

        cells: Any = next((cells for name, cells in self.columns.items() if key_of(name) == key_of(column)), [])
        return {str(cell).strip() for cell in pd.Series(cells, dtype=object).dropna()} - {"", "?"}


type Inspect = Callable[[Kind, InputFile], Contents]
"""A function like `contents_of`, which knows the user's options and reads each file only once."""


def contents_of(kind: Kind, path: InputFile, options: Mapping[str, Any], dropped: float) -> Contents:
    """Inspects a file or a folder without decoding images, given `data.options` and `Reading.dropped`."""
    if kind in MEDIA:
        images = {"x": folder_files(Path(path), "image").files} if kind is Kind.IMAGE else {}
        return Contents({FOLDER: class_names(Path(path))}, images=images)
    if kind is Kind.ARRAYS:
        arrays = read_archive(path)
        parts = {name: _of_arrays(part) for name, part in parts_in(arrays).items()}
        return replace(parts.get("train") or _of_arrays(arrays), parts=parts)
    if kind is Kind.PARQUET_IMAGES:
        stored = with_missing_labels(read_parquet_table(path))
        _, cells = encoded_images(Path(path), stored, options.get("column"))
        return Contents(stored.drop_columns(image_columns(stored)).to_pydict(), images={"x": cells})

    table = read_cells(path, **only(options, ("header", "encoding", "sheet", "decimal")), dropped=dropped)
    paths = {}
    for name, column in table.frame.items():
        if medium_of_paths(column):
            filled = filter(None, column.dropna().astype(str).str.strip())
            paths[name] = [Path(path).parent / cell.replace("\\", "/") for cell in filled]
    images = {name: files for name, files in paths.items() if media_type(files[0]) != "audio"}
    return Contents(without(dict(table.frame.items()), *paths), table.arrays, paths, images)


def kind_of_object(rows: Given) -> Kind:
    """Returns the kind of the rows that a program has given."""
    if rows.suffix == ".npz":
        return Kind.ARRAYS
    return Kind.PARQUET_IMAGES if image_columns(rows.value) else Kind.TABLE


def _of_arrays(arrays: Mapping[str, NDArray[Any]]) -> Contents:
    columns = {name: array.ravel() for name, array in arrays.items() if array.shape[1:] in ((), (1,))}
    return Contents(columns, without(arrays, *columns))
