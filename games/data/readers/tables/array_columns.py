"""Stores arrays, such as images, beside the columns of a table in one Parquet file."""

import json
from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

_SHAPE = b"nashgossip.shape"
"""The key in the metadata of a column that holds the flat rows of an array. Its value is the shape of a row."""


def with_array_columns(table: Any, arrays: Mapping[str, NDArray[Any]]) -> Any:
    """Returns an Arrow table with a further column for each array, `[n, *shape]`."""
    import pyarrow as pa

    for name, array in arrays.items():
        column = pa.FixedSizeListArray.from_arrays(array.reshape(-1), array[0].size)
        table = table.append_column(pa.field(name, column.type, metadata={_SHAPE: json.dumps(array.shape[1:])}), column)
    return table


def split_array_columns(table: Any) -> tuple[Any, dict[str, NDArray[Any]]]:
    """Reverses `with_array_columns`."""
    arrays = {}
    for field in table.schema:
        if shape := (field.metadata or {}).get(_SHAPE):
            values = table[field.name].combine_chunks().flatten()
            arrays[field.name] = np.asarray(values).reshape(len(table), *json.loads(shape))
    return table.drop_columns(list(arrays)), arrays
