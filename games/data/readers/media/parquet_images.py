"""Loads images from a Parquet or Arrow file, as Hugging Face's `datasets` writes them."""

import io
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from .....topology._support.input_files import Given, InputFile, input_file
from .....topology._support.phrases import error_text
from ...dataset import Dataset, label_column, owner_names
from ...errors import DatasetCorrupt, DatasetOptionError, unreadable
from ...hugging_face import stored_class_names, with_missing_labels
from ...origin import Origin
from ...preprocessing.columns.columns import array_of_cells
from ...preprocessing.columns.typed_tables import arrow_table
from ...sources.parsed import parsed
from ..arrays.conversion import dataset_of_arrays
from .images import headers_of
from .values import RawValues
from .variables import converted, joined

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
        size, binarize, colour: see `read_pictures`.
        classes, signed_labels, numeric_label: see `load_npz`. A numeric target keeps the name of its column.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file or an image is damaged, an image or an owner is missing, or the images differ in size.
        DatasetOptionError, UnknownNameError: an option is invalid, or names no column.
    """
    path = Path(file)
    table = read_parquet_table(input_file(file))
    column, images = encoded_images(path, table, column)
    labels = None if label is None else _labels(path, table, label, classes, signed_labels, numeric_label)
    if colour is None:
        colour = any(header.in_colour for header in headers_of(images))
    raw = RawValues("image", images, lambda k: f"the image in row {k} of {path}", size, binarize, colour)
    dataset = replace(converted("x", raw, None), name=path.stem)
    if labels is not None:
        dataset = joined(labels, dataset)
    if player is not None:
        dataset = replace(dataset, owners=owner_names(path, player, column_array(path, table, player)))
    if others := [name for name in table.column_names if name not in (column, label, player)]:
        note = f"left out, as not the image, the label or the owner: {', '.join(others)}"
        dataset = replace(dataset, notes=(*dataset.notes, note))
    return dataset


def encoded_images(path: Path, table: Any, column: str | None) -> tuple[str, list[bytes]]:
    """Returns the name and the cells of a column of images. `column` may be None if the table has only one."""
    found = image_columns(table)
    if not found:
        raise DatasetCorrupt(f"{path} has no column of encoded images; for a table, set data.source=table")
    if column is None and len(found) > 1:
        raise DatasetOptionError(f"{path} has the image columns {', '.join(found)}; name one in the option column")
    column = require_name(f"image column of {path},", column or found[0], found)
    images = [cell["bytes"] if isinstance(cell, dict) else cell for cell in table[column].to_pylist()]
    if None in images:
        raise DatasetCorrupt(
            f"row {images.index(None)} of {path} has no {column}, or only its path; embed the image, or remove the row"
        )
    return column, images


def image_columns(table: Any) -> list[str]:
    """Returns the columns of a pyarrow table that have the form `{bytes, path}`, or whose first cells are images."""
    found = []
    for name in _byte_columns(table.schema):
        cells = table[name].drop_null()[:_INSPECTED].to_pylist()
        if table[name].type.num_fields or 2 * len(headers_of(cells)) > len(cells):
            found.append(name)
    return found


def _byte_columns(schema: Any) -> list[str]:
    """Returns the columns of a pyarrow schema that hold bytes, directly or in a field `bytes`."""
    return [field.name for field in schema if str(field.type).endswith("binary") or "bytes: " in str(field.type)]


def has_images(path: Path) -> bool:
    """Returns whether a file is a readable Parquet or Arrow file with a column of images."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    with suppress(OSError, pa.ArrowException):  # The loader of tables reports these errors.
        schema = pa.ipc.open_stream(str(path)).schema if path.suffix == ".arrow" else pq.read_schema(path)
        return bool(_byte_columns(schema) and image_columns(read_parquet_table(path)))
    return False


def read_parquet_table(path: InputFile) -> Any:
    """Returns the pyarrow table of a Parquet or Arrow file that has at least one row."""
    if isinstance(path, Given):
        return arrow_table(io.BytesIO(path.content()), path.suffix) if path.value is None else path.value
    return parsed(("Parquet", path.absolute()), partial(_parsed_table, path))


def _parsed_table(path: Path) -> Any:
    try:
        with path.open("rb") as stream:
            table = arrow_table(stream, path.suffix)
    except (FileNotFoundError, IsADirectoryError, PermissionError) as error:
        raise unreadable(path, error) from error
    except Exception as error:  # pyarrow has many errors for damaged files.
        raise DatasetCorrupt(f"{path} is not a valid table ({error_text(error):.200})") from error
    if not len(table):
        raise DatasetCorrupt(f"{path} holds no row, expected at least one")
    return table


def _labels(path: Path, table: Any, label: str, classes: int | None, signed: bool, numeric: bool) -> Dataset:
    """Reads the column of the label like an array."""
    labels = column_array(path, with_missing_labels(table), label)
    words = stored_class_names(table.schema).get(label) if labels.dtype.kind != "U" else None
    if numeric and words:
        raise DatasetCorrupt(f"column {label!r} of {path} holds classes, expected numbers for a numeric target")
    name = label if numeric and label != "x" else "label"
    dataset = dataset_of_arrays(
        path,
        {name: labels},
        name,
        classes=len(words) if words else classes,
        signed_labels=signed,
        numeric_label=numeric,
    )
    if words:
        column = label_column(words, "classes")
        dataset = replace(dataset, columns=(column,), notes=(column.note,))
    return dataset if numeric else replace(dataset, origins={name: Origin(inferred=classes is None)})


def column_array(path: Path, table: Any, name: str) -> NDArray[Any]:
    """Returns a column as strings or numbers. Empty cells become empty strings or NaN."""
    cells = table[require_name(f"column of {path},", name, table.column_names)].to_pylist()
    if any(isinstance(cell, str) for cell in cells):
        return array_of_cells([cell or "" for cell in cells], f"column {name!r} of {path}")
    numbers = np.array(cells)
    return numbers.astype(np.float64) if numbers.dtype == object else numbers
