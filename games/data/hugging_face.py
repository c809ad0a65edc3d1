"""Inspects the objects and Parquet files of Hugging Face's `datasets`, without importing that package."""

from contextlib import suppress
from typing import Any

from ...topology._support.extras import is_instance
from ...topology._support.json_text import parse_json
from ...topology._support.values.mappings import only

UNLABELLED = -1
"""The value of a `ClassLabel` in a row without a class."""


def is_hugging_face(source: Any) -> bool:
    """Returns whether an object is a `datasets.Dataset`."""
    return is_instance(source, "datasets", "Dataset")


def is_tabular(dataset: Any) -> bool:
    """Returns whether each cell holds one value. A data set with a transform is known only by its items."""
    if dataset.format["type"] == "custom":
        return False
    return all(type(dataset.features[name]).__name__ in ("Value", "ClassLabel") for name in _shown_columns(dataset))


def class_names(dataset: Any) -> dict[str, list[str]]:
    """Returns the names of the classes of each `ClassLabel` column."""
    features = only(dataset.features, _shown_columns(dataset))
    return {name: list(one.names) for name, one in features.items() if is_instance(one, "datasets", "ClassLabel")}


def frame_of(dataset: Any) -> Any:
    """Returns the rows as a pandas frame, with classes by name. The class −1 is a missing label."""
    import pandas as pd

    frame = dataset.select_columns(_shown_columns(dataset)).to_pandas()
    for column, names in class_names(dataset).items():
        frame[column] = pd.Categorical.from_codes(frame[column].fillna(-1).astype(int), names)
    return frame


def unlabelled_columns(dataset: Any) -> list[str]:
    """Returns the `ClassLabel` columns in which some row has no class, before any transform is applied."""
    stored = dataset.with_format(None)
    return [name for name in class_names(stored) if UNLABELLED in stored.select_columns([name]).to_pandas().to_numpy()]


def stored_class_names(schema: Any) -> dict[str, list[str]]:
    """Returns the names of the classes of each `ClassLabel` column in the pyarrow schema of a Parquet file."""
    with suppress(AttributeError, LookupError, TypeError, ValueError):
        features = parse_json(schema.metadata[b"huggingface"].decode())["info"]["features"]
        return {
            column: list(map(str, one["names"]))
            for column, one in features.items()
            if isinstance(one, dict) and isinstance(one.get("names"), list)
        }
    return {}


def with_missing_labels(table: Any) -> Any:
    """Returns the pyarrow table of a Parquet file with empty cells in place of −1 in its `ClassLabel` columns."""
    import pyarrow as pa
    import pyarrow.compute as pc

    class_labels = stored_class_names(table.schema)
    for k, field in enumerate(table.schema):
        if field.name in class_labels and pa.types.is_signed_integer(field.type):
            cells = table.column(k)
            masked = pc.if_else(pc.equal(cells, UNLABELLED), pa.scalar(None, field.type), cells)
            table = table.set_column(k, field.with_nullable(True), masked)
    return table


def _shown_columns(dataset: Any) -> list[str]:
    """Returns the columns that `with_format` has not hidden."""
    if dataset.format["output_all_columns"]:
        return list(dataset.column_names)
    return list(dataset.format["columns"])
