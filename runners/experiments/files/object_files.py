"""Replaces the graphs, tables and models in an experiment's dictionary by references to files in the user's cache.

Each reference ends with a hash of the content, so a changed object gives a different experiment. A Hugging Face
data set is a table if each cell holds one value, and otherwise a set of arrays.
"""

import csv
import hashlib
import io
import re
from collections.abc import Mapping
from dataclasses import is_dataclass
from inspect import isclass, isfunction
from pathlib import PurePath
from typing import Any

import networkx as nx

from ....games.data.python_data import frame_of, has_columns, has_rows, person_levels, table_of_parts, with_levels
from ....games.data.readers.tables.array_columns import with_array_columns
from ....topology import write_graph
from ....topology._support.cache import private_folder
from ....topology._support.extras import is_instance
from ....topology._support.plugins import reference_to
from ...storage.atomic import private_file
from ...storage.model_cache import cache_model
from ..experiment import ExperimentError

_GRAPH_SECTION = re.compile(r"(.*\.)?(topology|changes\.graphs)")
_FILE_KEY = re.compile(r"(.*\.)?files?")
_NETWORK_FILE_KEY = re.compile(r"(.*\.)?((topology|changes|network)\.(.*\.|events_)?files?|network\.sites)")
_MODEL_KEY = re.compile(r"(.*\.)?((?<!options\.)model|model\.players\.[^.]+|personal|options\.generator)(\.kind)?")
_NAME_KEY = re.compile(r"(.*\.)?((topology|changes\.graphs)\.generator|alpha\.scheme|model\.family|play\.runner)")
"""The keys that take only the name of a function or a class."""

_SHORT_TITLE = re.compile(r"[^:@<\n]{1,70}")
"""A `repr` that suits a table. One with `<` may hold a memory address, which differs between processes."""


def with_object_files(value: Any, key: str) -> Any:
    """Returns the value of a dotted key, with references in place of the objects in it.

    Raises:
        ValueError: an object cannot be saved, or its key takes no graph.
    """
    if isinstance(value, nx.Graph):
        return _graph_reference(value, key)
    if _MODEL_KEY.fullmatch(key) and (_is_network(value) or _is_estimator(value)):
        name = _model_name(value)
        return name if key.endswith(".kind") else {"kind": name}
    if key.endswith("options.model") and is_instance(value, "diffusers", "UNet2DModel"):
        return _model_name(value)
    if _NAME_KEY.fullmatch(key) and (isfunction(value) or isclass(value)):
        return reference_to(value)["kind"]
    if has_rows(value) and _NETWORK_FILE_KEY.fullmatch(key) and not lists_files(value):
        return _csv_file(value)
    if _FILE_KEY.fullmatch(key) and has_columns(value):
        parts = with_levels({"": frame_of(value)}, person_levels(value))
        return table_file(table_of_parts(parts, "label"))
    if isinstance(value, Mapping):
        return {name: with_object_files(inner, f"{key}.{name}") for name, inner in value.items()}
    if isinstance(value, list | tuple):
        return [with_object_files(inner, key) for inner in value]
    return value


def table_file(frame: Any, arrays: Mapping[str, Any] | None = None, title: str = "table") -> str:
    """Saves a pandas frame as Parquet, with any `arrays` of the same rows, and returns the path.

    The name of the file begins with the `title`.
    """
    frame = frame.rename(columns=str)
    for name, dtype in frame.dtypes.items():
        if dtype == "category" and dtype.categories.inferred_type == "interval":  # Parquet cannot hold bins of `cut`.
            frame[name] = frame[name].cat.rename_categories(str)
    try:
        content = _with_arrays(frame, arrays) if arrays else frame.to_parquet(index=False)
    except (ValueError, TypeError, NotImplementedError) as error:
        raise ExperimentError(
            f"the table cannot be saved ({error!s:.200}); give each column its own name and values of one type"
        ) from error
    return _cached_file(content, "datasets", title + "-{}.parquet")


def lists_files(value: Any) -> bool:
    """Returns whether a value is a sequence of paths or tables, as the values of a varied key are."""
    is_sequence = isinstance(value, list | tuple) or getattr(value, "ndim", 0) == 1
    return is_sequence and all(isinstance(one, str | PurePath | None) or has_columns(one) for one in value)


def _with_arrays(frame: Any, arrays: Mapping[str, Any]) -> bytes:
    import pyarrow as pa
    import pyarrow.parquet as pq

    content = io.BytesIO()
    pq.write_table(with_array_columns(pa.Table.from_pandas(frame, preserve_index=False), arrays), content)
    return content.getvalue()


def _csv_file(table: Any) -> str:
    """Saves a frame or an array of edges, events or times, or a matrix, and returns the path."""
    import pandas as pd

    cells = table.toarray() if hasattr(table, "toarray") else table
    frame = pd.DataFrame(frame_of(cells) if has_columns(cells) else cells)
    if frame.to_numpy().dtype == bool:  # A file has 0 and 1 for the links of a matrix.
        frame = frame.astype(int)
    if len(frame) == len(frame.columns):  # Either axis of a matrix may name the players.
        if isinstance(frame.columns, pd.RangeIndex):
            frame = frame.set_axis(frame.index, axis="columns")
        elif isinstance(frame.index, pd.RangeIndex) and set(frame.index) != set(frame.columns):
            are_numbers = all(str(name).isdecimal() for name in frame.columns)  # In a file, they would be a row.
            frame = frame.set_axis(frame.columns) if are_numbers else frame
    has_names = not isinstance(frame.columns, pd.RangeIndex)
    is_matrix = has_names and set(frame.index) == set(frame.columns)
    text = frame.to_csv(index=is_matrix, header=has_names, quoting=csv.QUOTE_NONNUMERIC)
    return _cached_file(text.encode(), "graphs", "table-{}.csv")


def _graph_reference(graph: Any, key: str) -> str | dict[str, str]:
    is_section = _GRAPH_SECTION.fullmatch(key)
    if not is_section and not _FILE_KEY.fullmatch(key):
        raise ExperimentError(f"{key} is a networkx graph; give it as topology, or as topology.file beside other keys")
    content = io.BytesIO()
    write_graph(graph, content)
    path = _cached_file(content.getvalue(), "graphs", "graph-{}.graphml")
    return {"file": path} if is_section else path


def _cached_file(content: bytes, folder: str, pattern: str) -> str:
    path = private_folder(folder) / pattern.format(hashlib.sha256(content).hexdigest()[:16])
    with private_file(path) as file:
        file.write(content)
    return str(path)


def _is_network(value: Any) -> bool:
    return is_instance(value, "torch.nn", "Module") and not is_dataclass(value)  # A dataclass is stored by its fields.


def _is_estimator(value: Any) -> bool:
    return hasattr(value, "fit") and hasattr(value, "get_params") and not isinstance(value, type)


def _model_name(model: Any) -> str:
    if _is_network(model):
        return cache_model(model, type(model).__name__)
    from sklearn.base import clone

    # Players fit clones, so an earlier fit has no effect. Its state may hold private rows.
    return cache_model(clone(model), _estimator_title(model))


def _estimator_title(estimator: Any) -> str:
    """Returns a text such as `StandardScaler()+SVC(C=2)`, which distinguishes estimators in the table of a study."""
    if is_instance(estimator, "sklearn.pipeline", "Pipeline"):
        return "+".join(_estimator_title(step) for _, step in estimator.steps)
    text = repr(estimator)
    return text if _SHORT_TITLE.fullmatch(text) else type(estimator).__name__
