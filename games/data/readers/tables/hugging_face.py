"""Inspects a `Dataset` object of Hugging Face's `datasets`, without importing that package."""

from typing import Any

from .....topology._support.extras import is_instance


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
    features = {name: dataset.features[name] for name in _shown_columns(dataset)}
    return {name: list(one.names) for name, one in features.items() if is_instance(one, "datasets", "ClassLabel")}


def frame_of(dataset: Any) -> Any:
    """Returns the rows as a pandas frame, with classes by name. The class −1 is a missing label."""
    import pandas as pd

    frame = dataset.select_columns(_shown_columns(dataset)).to_pandas()
    for column, names in class_names(dataset).items():
        frame[column] = pd.Categorical.from_codes(frame[column].fillna(-1).astype(int), names)
    return frame


def _shown_columns(dataset: Any) -> list[str]:
    """Returns the columns that `with_format` has not hidden."""
    if dataset.format["output_all_columns"]:
        return list(dataset.column_names)
    return list(dataset.format["columns"])
