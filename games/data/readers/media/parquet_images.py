"""Loads images from a Parquet file, as Hugging Face's `datasets` writes them."""

import io
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice
from numbers import Number
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from .....topology._support.input_files import Given, InputFile, input_file
from .....topology._support.notes import Note
from .....topology._support.phrases import error_text
from ...dataset import Dataset, label_column, owner_names, values_of, with_values
from ...errors import (
    DatasetCorrupt,
    DatasetOptionError,
    EmptyLabel,
    is_whole,
    require_few_classes,
    require_option,
    unreadable,
)
from ...origin import Origin
from ...preprocessing.classes import integer_codes, with_integer_names, without_label
from ..arrays.conversion import dataset_of_arrays
from ..parsed_files import parsed
from ..strings import array_of_cells
from ..tables.hugging_face import stored_class_names, with_missing_labels
from .images import check_image_options, decoded_dataset, image_formats, read_pictures

_INSPECTED = 9
"""The number of filled cells that decide whether a column of plain bytes holds images."""


def load_parquet_images(
    file: str | Path,
    label: str | None = "label",
    *,
    player: str | None = None,
    column: str | None = None,
    classes: int | None = None,
    size: int | None = None,
    binarize: float | None = None,
    colour: bool | None = None,
    signed_labels: bool = False,
    numeric_label: bool = False,
) -> Dataset:
    """Loads the images of a Parquet file as the variable `x`, and their classes as the variable `label`.

    Arguments:
        file: a file whose image column holds encoded images, as bytes or as `{bytes, path}`. Paths are not followed.
        label: the column of classes, as strings or as integers 0, 1, …. The names of a `ClassLabel` are kept.
            An empty cell is a missing label, and so is −1 in a `ClassLabel`. With None, the data set has no label.
        player: the column that names the owner of each row.
        column: the column of images; None if only one holds images.
        classes: the number of classes, for files in which the last class does not occur.
        size, binarize: see `load_images`.
        colour: whether images are read in colour, `[3, rows, columns]`; None for colour if any is stored in colour.
        signed_labels, numeric_label: see `load_npz`. A numeric target keeps the name of its column.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file or an image is damaged, an image or an owner is missing, or the images differ in size.
        DatasetOptionError, UnknownNameError: an option is invalid, or names no column.
    """
    check_image_options(size, binarize, colour)
    path = Path(file)
    table = read_parquet_table(input_file(file))
    column, images = encoded_images(path, table, column)
    of_classes = None if numeric_label else label
    labels, missing, words, integers = _labels(path, table, of_classes, signed=signed_labels and classes is None)
    needed = len(words) or int(labels.max()) + 1
    require_option("classes", classes, classes is None or is_whole(classes, needed), f"at least {needed}")
    owners = None
    if player is not None:
        owners = owner_names(path, player, array_of_cells(_cells(path, table, player), f"column {player!r} of {path}"))
    pixels, films = read_pictures(images, lambda k: f"the image in row {k} of {path}", size, binarize, colour=colour)
    dataset = decoded_dataset(path.stem, pixels, labels, max(classes or needed, 2))
    columns = (label_column(words, "classes"),) if words else ()
    notes = [one.note for one in columns]
    if films:
        notes.append(Note(f"only the first frame of {len(films):,} animated images", about="x"))
    if others := [name for name in table.column_names if name not in (column, label, player)]:
        notes.append(f"left out, as not the image, the label or the owner: {', '.join(others)}")
    origins = {"label": Origin(inferred=classes is None)}
    gaps = np.column_stack([missing, np.zeros_like(missing)]) if missing.any() else None
    dataset = replace(dataset, gaps=gaps, owners=owners, notes=tuple(notes), columns=columns, origins=origins)
    if label is None:
        return without_label(dataset)
    if numeric_label:
        return _with_target(without_label(dataset), path, table, label)
    return with_integer_names(dataset, integers) if integers else dataset


def encoded_images(path: Path, table: Any, column: str | None) -> tuple[str, list[bytes]]:
    """Returns the name and the cells of a column of images. `column` may be None if the table has only one."""
    found = image_columns(table.schema)
    if not found:
        raise DatasetCorrupt(f"{path} has no column of encoded images; for a table, set data.source=table")
    if column is None:
        found = likely_image_columns(table)
    if column is None and len(found) > 1:
        raise DatasetOptionError(f"{path} has the image columns {', '.join(found)}; name one in the option column")
    column = found[0] if column is None else require_name(f"image column of {path},", column, found)
    images = [cell["bytes"] if isinstance(cell, dict) else cell for cell in _cells(path, table, column)]
    if None in images:
        raise DatasetCorrupt(
            f"row {images.index(None)} of {path} has only the path of its image, expected its bytes; embed the images, "
            "or read their folder"
        )
    return column, images


def numeric_column(table: Any, name: str) -> NDArray[np.float64] | None:
    """Returns a column of a pyarrow table with NaN for empty cells, or None if it holds texts or named classes."""
    cells = table[name].to_pylist()
    if name in stored_class_names(table.schema) or not all(isinstance(cell, Number | None) for cell in cells):
        return None
    return np.array(cells, np.float64)


def likely_image_columns(table: Any) -> list[str]:
    """Returns the `image_columns` of a pyarrow table without those of other bytes, unless none would remain."""
    found = image_columns(table.schema)
    return [name for name in found if _holds_images(table.schema.field(name), table[name].chunks)] or found


def has_images(path: Path) -> bool:
    """Returns whether a file is a readable Parquet file with a column of `{bytes, path}` or of encoded images."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    # The loader of tables reports these errors. The buffer avoids reading a whole column for its first cells.
    with suppress(OSError, pa.ArrowException), pq.ParquetFile(path, buffer_size=1 << 16, pre_buffer=False) as file:
        for field in file.schema_arrow:
            if _holds_bytes(field.type):
                chunks = (batch.column(0) for batch in file.iter_batches(_INSPECTED, columns=[field.name]))
                if _holds_images(field, chunks):
                    return True
    return False


def read_parquet_table(path: InputFile) -> Any:
    """Returns the pyarrow table of a Parquet file that has at least one row."""
    if isinstance(path, Given):
        import pyarrow.parquet as pq

        return pq.read_table(io.BytesIO(path.content())) if path.value is None else path.value
    return parsed(("Parquet", path.absolute()), partial(_parsed_table, path))


def _parsed_table(path: Path) -> Any:
    import pyarrow.parquet as pq

    try:
        stream = path.open("rb")
    except OSError as error:
        raise unreadable(path, error) from error
    try:
        with stream:
            table = pq.ParquetFile(stream).read()
    except Exception as error:  # pyarrow has many errors for damaged files
        raise DatasetCorrupt(f"{path} is not valid Parquet ({error_text(error):.200})") from error
    if not len(table):
        raise DatasetCorrupt(f"{path} holds no row, expected at least one")
    return table


def image_columns(schema: Any) -> list[str]:
    """Returns the names of the columns that hold bytes, directly or in a field `bytes`."""
    return [field.name for field in schema if _holds_bytes(field.type)]


def _holds_bytes(kind: Any) -> bool:
    import pyarrow as pa

    if pa.types.is_struct(kind):
        return any(field.name == "bytes" for field in kind)
    return bool(pa.types.is_binary(kind) or pa.types.is_large_binary(kind))


def _holds_images(field: Any, chunks: Iterable[Any]) -> bool:
    """Returns whether a column of bytes has the form `{bytes, path}`, or most of its first cells are images."""
    import pyarrow as pa

    if pa.types.is_struct(field.type):
        return True
    filled = (cell.as_py() for chunk in chunks for cell in chunk if cell.is_valid)
    cells = list(islice(filled, _INSPECTED))
    return sum(map(_is_image, cells)) > len(cells) / 2


def _is_image(content: bytes) -> bool:
    from PIL import Image

    try:
        with Image.open(io.BytesIO(content), formats=image_formats()):
            return True
    except Image.DecompressionBombError:
        return True  # `read_pictures` reports the error
    except Exception:  # Pillow raises many types of errors for other content
        return False


def _cells(path: Path, table: Any, name: str) -> list[Any]:
    """Returns the cells of a column, none of which may be empty."""
    cells: list[Any] = table[require_name(f"column of {path},", name, table.column_names)].to_pylist()
    if None in cells:
        raise DatasetCorrupt(f"row {cells.index(None)} of {path} has no {name}; fill the cell, or remove the row")
    return cells


def _with_target(images: Dataset, path: Path, table: Any, column: str) -> Dataset:
    numbers = numeric_column(table, require_name(f"column of {path},", column, table.column_names))
    if numbers is None:
        raise DatasetCorrupt(f"column {column!r} of {path} holds classes, expected numbers for a numeric target")
    name = "label" if column in images.batch.space else column
    target = dataset_of_arrays(path, {name: numbers}, name, numeric_label=True)
    notes = (*target.notes, *images.notes)
    return with_values(images, values_of(target) + values_of(images), notes=notes, origins=target.origins, target=name)


class _Labels(NamedTuple):
    """The class of each row, `[n]`, a mask of the rows without one, and the words or integers that name the classes."""

    codes: NDArray[Any]
    missing: NDArray[np.bool_]
    words: Sequence[str] = ()
    integers: Sequence[int] = ()


def _labels(path: Path, table: Any, name: str | None, *, signed: bool) -> _Labels:
    """Reads the column of classes. `signed` is whether integers without names may be negative."""
    codes = np.zeros(len(table), np.int32)
    if name is None:
        return _Labels(codes, np.ones(len(table), bool))
    column = with_missing_labels(table)[require_name(f"column of {path},", name, table.column_names)]
    missing = np.array(column.is_null(nan_is_null=True).to_pylist())
    if missing.all():
        raise EmptyLabel.of(path, name)
    cells = {row: cell for row, cell in enumerate(column.to_pylist()) if not missing[row]}
    require_few_classes(path, name, list(map(str, cells.values())))
    if all(isinstance(cell, str) for cell in cells.values()):
        distinct, codes[~missing] = np.unique(np.array(list(cells.values()), object), return_inverse=True)
        return _Labels(codes, missing, distinct.tolist())
    words = stored_class_names(table.schema).get(name, [])
    highest = len(words) - 1 if words else np.iinfo(np.int32).max - 1
    lowest = -highest if signed and not words else 0
    for row, cell in cells.items():
        if not isinstance(cell, int | float) or not lowest <= cell <= highest or cell % 1:
            expected = f"0 to {highest}" if words else "strings or integers 0, 1, …"
            raise DatasetCorrupt(f"row {row} of {path} has {name} {cell!r:.40}, expected {expected}")
        codes[row] = cell
    if codes.min() >= 0:
        return _Labels(codes, missing, words)
    positions, integers = integer_codes(codes, missing)
    return _Labels(positions, missing, integers=integers)
