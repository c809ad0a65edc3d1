"""Converts the data of a Python program to a table or to named arrays, for training, tests and predictions alike.

`named_parts` takes any supported object apart. The caller knows whether its rows are a table, and passes the parts to
`table_of_parts` or to `arrays_of_parts`.
"""

import logging
from collections.abc import Container, Iterable, Iterator, Mapping
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology._support.extras import is_instance
from ...topology._support.values.mappings import without
from . import hugging_face
from .coding import ColumnOrders
from .dataset import has_items
from .errors import DataSpecError, abridged
from .free_texts import TEXT_RULE, is_texts, strings_in
from .preprocessing.columns.columns import array_of_cells
from .readers.arrays.items import arrays_of_items
from .sources.groups import is_omitted_person, keys_of
from .values import as_array

type Parts = Mapping[str, Any]
"""Pandas frames, and values that numpy takes for arrays, by name."""

_SEVERAL = "`run_data` takes the data of several sites as {site: data}, and test rows in the setting data.test"


def is_data(value: Any) -> bool:
    """Returns whether a value holds rows, as opposed to a name, a path, a list of these, or options."""
    if isinstance(value, Mapping):
        are_options = "file" in value and getattr(value["file"], "ndim", 0) != 1
        return not are_options and any(map(has_rows, value.values()))
    if is_pair(value):
        return any(map(has_rows, value)) or all(isinstance(part, list) for part in value)
    return has_rows(without_tuple(value))


def is_pair(value: Any) -> bool:
    """Returns whether a value has the form `(x, label)`."""
    return isinstance(value, tuple | list) and len(value) == 2


def without_tuple(value: Any) -> Any:
    """Returns `x` for `(x,)`, and any other value as it is."""
    return value[0] if isinstance(value, tuple) and len(value) == 1 and has_rows(value[0]) else value


def with_lists(value: Any) -> Any:
    """Returns a tuple of strings, or a column of Hugging Face, Arrow or polars, as a list, and others as they are."""
    if is_instance(value, "pyarrow", "Array") or is_instance(value, "pyarrow", "ChunkedArray"):
        return value.to_pylist()
    is_column = is_instance(value, "datasets.arrow_dataset", "Column") or is_instance(value, "polars", "Series")
    is_strings = isinstance(value, tuple) and all(isinstance(cell, str) for cell in value)
    return list(value) if is_column or is_strings else value


def has_rows(value: Any) -> bool:
    """Returns whether a value is an array, a tensor, a frame or a `Dataset`."""
    return bool(getattr(value, "ndim", 0)) or has_columns(value) or has_items(value)


def has_columns(value: Any) -> bool:
    """Returns whether a value is a Hugging Face data set, or a frame of pandas or of a package that exports Arrow."""
    exports_columns = hasattr(value, "__arrow_c_stream__") and hasattr(type(value), "columns")
    return exports_columns or _is_frame(value) or hugging_face.is_hugging_face(value)


def is_table(value: Any) -> bool:
    """Returns whether a value `has_columns`, unless it is a Hugging Face data set with arrays or images in them."""
    return hugging_face.is_tabular(value) if hugging_face.is_hugging_face(value) else has_columns(value)


def frame_of(table: Any) -> Any:
    """Converts a value that `has_columns` to a pandas frame with the same types."""
    if _is_frame(table):
        return table
    if hugging_face.is_hugging_face(table):
        return hugging_face.frame_of(table)
    import pandas as pd
    import pyarrow as pa

    frame = pa.table(table).to_pandas(integer_object_nulls=True)
    # Integers and Booleans with missing values have become objects, and get the nullable types of pandas.
    return frame.assign(**{name: pd.array(cells.to_numpy()) for name, cells in frame.items() if cells.dtype == object})


def named_parts(data: Any, label: str, *, name: str = "x", tabular: bool = False) -> Parts:
    """Returns the frames and arrays in a frame, an array, a tensor, a `Dataset`, or a pair or a dictionary of these.

    Arguments:
        label: the name of the second part of a pair.
        name: the name of its first part, and of a single frame or array.
        tabular: whether a Hugging Face data set is one frame, instead of an array for each column.

    Raises:
        TypeError: the data has another type.
        DataSpecError: it consists of several data sets, or the rows of a list differ in shape.
        DatasetCorrupt: an item of a `Dataset` cannot be read.
    """
    data = with_lists(without_tuple(data))
    if has_columns(data) and (tabular or not hugging_face.is_hugging_face(data)):
        return {name: frame_of(data)}
    if is_instance(data, "datasets", "DatasetDict"):
        raise DataSpecError(f"the data has the splits {', '.join(map(str, data))}; give one, as in dataset['train']")
    if has_items(data):
        return arrays_of_items(data)
    if is_texts(data):
        data = {"text": data}
    elif is_pair(data):
        data = {name: data[0], label: data[1]}
    elif has_rows(data):
        data = {name: data}
    if strings_in(data):
        raise DataSpecError(
            f"the data is a list of strings that are no texts: {TEXT_RULE}; to play them as texts anyway, pass a frame "
            "with the column `text`, and the setting data.encoders={'text': None}"
        )
    if not isinstance(data, Mapping):
        raise TypeError(
            f"the data is a {type(data).__name__}, expected a path, a frame, an array, a Dataset, a list of "
            f"texts, a pair (x, label) or a dictionary of arrays; {_SEVERAL}"
        )
    parts = {str(key): frame_of(part) if is_table(part) else with_lists(part) for key, part in data.items()}
    for key, part in parts.items():
        if key != name and has_items(part) and not hasattr(part, "ndim"):
            raise DataSpecError(f"{key!r} of the data is a {type(part).__name__}, expected an array; {_SEVERAL}")
        if isinstance(part, list | tuple):
            _require_one_shape(key, part)
    return parts


def person_levels(data: Any) -> set[str]:
    """Returns the levels of the pandas indices in some data that would identify individuals if they were columns."""
    return {name for name, cells in _index_levels(data) if is_omitted_person(name, cells)}


def with_levels(parts: Parts, names: Container[str]) -> Parts:
    """Adds the named levels of the indices as further parts, unless a part or a column has that name."""
    taken = {*parts, *(str(column) for frame in frames_in(parts).values() for column in frame)}
    levels = {name: keys_of(cells) for name, cells in _index_levels(parts) if name in names and name not in taken}
    return {**parts, **levels}


def frames_in(parts: Parts) -> Parts:
    """Returns the parts that are frames."""
    return {name: part for name, part in parts.items() if _is_frame(part)}


def split_arrays(parts: Parts, label: str) -> tuple[Parts, Parts]:
    """Returns the parts that are columns of a table, and the arrays with several values in each row."""
    arrays = {name: part for name, part in parts.items() if not _is_frame(part) and np.ndim(part) > 1 and name != label}
    return without(parts, *arrays), arrays


def needs_table(parts: Parts, label: str) -> bool:
    """Returns whether an array cannot represent some frame, and all parts can be joined to keep its types."""
    frames = frames_in(parts)
    are_typed = any(not _fits_array(frame) for name, frame in frames.items() if name != label)
    has_texts = any(is_texts(part) for name, part in parts.items() if name != label)
    return (are_typed or has_texts) and all(name in frames or _is_column(part) for name, part in parts.items())


def table_of_parts(parts: Parts, label: str) -> Any:
    """Joins frames and single columns to a pandas frame. As in scikit-learn, their rows match by position.

    Raises:
        DataSpecError: the parts differ in length, frames share a column, or an array has several values in a row.
    """
    import pandas as pd

    _require_same_order(parts)
    table = pd.DataFrame()
    for name, part in parts.items():
        if len(table.columns) and len(part) != len(table):
            raise DataSpecError(f"{name!r} has {len(part):,} rows, expected {len(table):,} as in the rest of the data")
        if _is_frame(part) and name == label and len(parts) > 1 and _is_column(part):
            part = part.iloc[:, 0]
        if _is_frame(part):
            if shared := list(map(str, table.columns.intersection(part.columns))):
                raise DataSpecError(f"several frames have the columns {abridged(shared, 6)}, expected one; {_SEVERAL}")
            table = pd.concat([table, part.reset_index(drop=True)], axis=1)
            continue
        if isinstance(part, list) and strings_in(part):  # An array would pad all texts, and turn NaN into one.
            part = pd.Series(part)
        cells = part.array if isinstance(part, pd.Series) and (name != label or _holds_codes(part)) else as_array(part)
        if not _is_column(cells):
            raise DataSpecError(
                f"{name!r} has the shape {cells.shape}, but the rows are a table; pass a frame, which names its columns"
            )
        table[name] = cells[:, 0] if cells.ndim > 1 else cells
    return table


def arrays_of_parts(parts: Parts, orders: ColumnOrders = ()) -> dict[str, NDArray[Any]]:
    """Converts each part to an array. A frame gets the order of columns that the training rows have in `orders`.

    Raises:
        DataSpecError: a part holds something other than numbers or strings.
    """
    _require_same_order(parts)
    arrays = {}
    for name, part in parts.items():
        array = as_array(_in_order(part, orders) if orders and _is_frame(part) else part)
        if array.dtype == object:  # pandas holds strings in this way
            if others := {type(cell).__name__ for cell in array.flat if not isinstance(cell, str)}:
                _require_one_shape(name, array.flat)
                raise DataSpecError(
                    f"the array {name!r} of the data holds objects ({abridged(sorted(others), 3)}), expected a dense "
                    "array of only numbers or only strings"
                )
            array = array_of_cells(list(array.flat), f"the array {name!r} of the data").reshape(array.shape)
        arrays[name] = array
    return arrays


def column_orders(parts: Parts) -> ColumnOrders:
    """Returns the names of the columns of each frame."""
    return [list(map(str, frame)) for frame in frames_in(parts).values()]


def _index_levels(data: Any) -> Iterator[tuple[str, Any]]:
    """Yields the name and the series of each level of the indices in a frame, a series, a pair or a dictionary."""
    if isinstance(data, Mapping) or is_pair(data):
        for part in data.values() if isinstance(data, Mapping) else data:
            yield from _index_levels(part)
    elif _is_frame(data) or is_instance(data, "pandas", "Series"):
        for k, name in enumerate(data.index.names):
            yield str(name or f"level_{k}"), data.index.get_level_values(k).to_series(index=range(len(data)))


def _require_same_order(parts: Parts) -> None:
    """Refuses frames and series that have the same index in different orders, because their rows match in two ways."""
    indices = [
        (name, part.index) for name, part in parts.items() if is_instance(getattr(part, "index", 0), "pandas", "Index")
    ]
    for (name, index), (other, theirs) in pairwise(indices):
        if not index.equals(theirs) and set(index) == set(theirs) and len(index) == len(theirs):
            raise DataSpecError(
                f"{name!r} and {other!r} have the same index in different orders; match their rows by the index with "
                "sort_index(), or by position with reset_index(drop=True)"
            )


def _require_one_shape(name: str, rows: Iterable[Any]) -> None:
    """Refuses sequences of unequal length, and other arrays whose shape differs between rows."""
    shapes = {tuple(np.shape(row)) for row in rows}
    if len(shapes) > 1:
        raise DataSpecError(
            f"the rows of {name!r} have shapes from {min(shapes)} to {max(shapes)}, expected one shape; pad, cut or "
            "resample them to the same length"
        )


def _in_order(frame: Any, orders: ColumnOrders) -> Any:
    names = list(map(str, frame))
    if names in orders:
        return frame
    for order in orders:
        if sorted(order) == sorted(names):
            return frame.set_axis(names, axis=1)[order]
    logging.getLogger(__name__).warning(
        "the columns %s are matched by position, because the training rows have other names", abridged(names, 6)
    )
    return frame


def _fits_array(frame: Any) -> bool:
    """Returns whether a frame holds only plain numbers, or only strings."""
    cells = frame.to_numpy()
    if cells.dtype.kind in "biuf":
        return "category" not in list(frame.dtypes)
    return all(isinstance(cell, str) for cell in cells.flat)


def _holds_codes(series: Any) -> bool:
    """Returns whether a series has numeric categories. Any other label is saved as an array, as studies expect."""
    return bool(series.dtype == "category" and series.cat.categories.dtype.kind in "iuf")


def _is_column(part: Any) -> bool:
    return is_texts(part) or np.shape(part)[1:] in ((), (1,))


def _is_frame(value: Any) -> bool:
    return is_instance(value, "pandas", "DataFrame")
