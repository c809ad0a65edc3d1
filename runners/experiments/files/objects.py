"""Gives the graphs, tables, arrays and models in an experiment's dictionary the form in which an experiment holds them.

Graphs, tables and arrays become `Given` inputs. A model is saved in the user's cache, and replaced by its name. Each
name ends with a hash of the content, so a changed object gives a different experiment.
"""

import csv
import hashlib
import io
import json
import re
from collections.abc import Mapping
from dataclasses import is_dataclass
from functools import partial
from inspect import isclass, isfunction
from pathlib import PurePath
from typing import Any

import networkx as nx
import numpy as np

from ....games.data.coding import ColumnOrders
from ....games.data.preprocessing.columns.typed_tables import with_array_columns
from ....games.data.python_data import frame_of, has_columns, has_rows, person_levels, table_of_parts, with_levels
from ....games.data.readers.arrays.npz import COLUMN_ORDERS
from ....topology import write_graph
from ....topology._support.extras import is_instance
from ....topology._support.input_files import Given
from ....topology._support.plugins import reference_to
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


def with_objects(value: Any, key: str) -> Any:
    """Returns the value of a dotted key, with a `Given` or a name in place of each object in it.

    Raises:
        ValueError: an object cannot be saved, or its key takes no graph.
    """
    if isinstance(value, nx.Graph):
        return _given_graph(value, key)
    if _MODEL_KEY.fullmatch(key) and (_is_network(value) or _is_estimator(value)):
        name = _model_name(value)
        return name if key.endswith(".kind") else {"kind": name}
    if key.endswith("options.model") and is_instance(value, "diffusers", "UNet2DModel"):
        return _model_name(value)
    if _NAME_KEY.fullmatch(key) and (isfunction(value) or isclass(value)):
        return reference_to(value)["kind"]
    if has_rows(value) and _NETWORK_FILE_KEY.fullmatch(key) and not lists_files(value):
        return _given_csv(value)
    if _FILE_KEY.fullmatch(key) and has_columns(value):
        parts = with_levels({"": frame_of(value)}, person_levels(value))
        return given_table(table_of_parts(parts, "label"))
    if isinstance(value, Mapping):
        return {name: with_objects(inner, f"{key}.{name}") for name, inner in value.items()}
    if isinstance(value, list | tuple):
        return [with_objects(inner, key) for inner in value]
    return value


def given_table(frame: Any, arrays: Mapping[str, Any] | None = None, title: str = "table") -> Given:
    """Returns a copy of a pandas frame, with any `arrays` of the same rows, whose name begins with the `title`."""
    import pyarrow as pa
    import pyarrow.parquet as pq

    frame = frame.rename(columns=str).copy()
    for name, dtype in frame.dtypes.items():
        if dtype == "category" and dtype.categories.inferred_type == "interval":  # Parquet cannot hold bins of `cut`.
            frame[name] = frame[name].cat.rename_categories(str)
    content = io.BytesIO()
    try:
        table = _as_in_parquet(pa.Table.from_pandas(frame, preserve_index=False))
        if arrays:
            table = with_array_columns(table, {name: array.copy() for name, array in arrays.items()})
        pq.write_table(table, content)
    except (ValueError, TypeError, NotImplementedError) as error:
        raise ExperimentError(
            f"the table cannot be used ({error!s:.200}); give each column its own name and values of one type"
        ) from error
    return _given(title + "-{}.parquet", content.getvalue(), table)


def given_arrays(arrays: Mapping[str, Any], orders: ColumnOrders, title: str) -> Given:
    """Returns a copy of some arrays, whose name begins with the `title`. `orders` has the columns of former frames."""
    copies: dict[str, Any] = {name: np.array(array, order="C") for name, array in arrays.items()}
    columns = json.dumps(orders).encode()
    checksum = hashlib.sha256(columns)
    for name, array in copies.items():
        checksum.update(repr((name, array.dtype.str, array.shape)).encode())
        checksum.update(array.reshape(-1).view(np.uint8).data)
    name = f"{title}-{checksum.hexdigest()[:16]}.npz"
    return Given(name, copies, partial(np.savez, **copies), {COLUMN_ORDERS: columns})


def lists_files(value: Any) -> bool:
    """Returns whether a value is a sequence of paths or tables, as the values of a varied key are."""
    is_sequence = isinstance(value, list | tuple) or getattr(value, "ndim", 0) == 1
    return is_sequence and all(isinstance(one, str | PurePath | None) or has_columns(one) for one in value)


def _as_in_parquet(table: Any) -> Any:
    """Gives the columns of an Arrow table the types with which they are read from a Parquet file."""
    import pyarrow as pa

    for k, field in enumerate(table.schema):
        stored = field.type
        if pa.types.is_dictionary(stored) and stored.value_type not in (pa.string(), pa.large_string()):
            stored = stored.value_type
        if pa.types.is_timestamp(stored) and stored.unit == "s":
            stored = pa.timestamp("ms", stored.tz)
        if stored != field.type:
            table = table.set_column(k, field.with_type(stored), table.column(k).cast(stored))
    return table


def _given_csv(table: Any) -> Given:
    """Returns a frame or an array of edges, events or times, or a matrix, as an input that is read like a CSV file."""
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
    return _given("table-{}.csv", text.encode())


def _given_graph(graph: Any, key: str) -> Given | dict[str, Given]:
    is_section = _GRAPH_SECTION.fullmatch(key)
    if not is_section and not _FILE_KEY.fullmatch(key):
        raise ExperimentError(f"{key} is a networkx graph; give it as topology, or as topology.file beside other keys")
    content = io.BytesIO()
    write_graph(graph, content)
    given = _given("graph-{}.graphml", content.getvalue(), graph.copy())
    return {"file": given} if is_section else given


def _given(pattern: str, content: bytes, value: Any = None) -> Given:
    return Given.of_bytes(pattern.format(hashlib.sha256(content).hexdigest()[:16]), content, value)


def _is_network(value: Any) -> bool:
    return is_instance(value, "torch.nn", "Module") and not is_dataclass(value)  # A dataclass is stored by its fields.


def _is_estimator(value: Any) -> bool:
    return hasattr(value, "fit") and hasattr(value, "get_params") and not isinstance(value, type)


def _model_name(model: Any) -> str:
    if _is_network(model):
        from ....agents.models.neural.modules.contract import uncompiled

        if hasattr(model, "sample"):
            model = uncompiled(model)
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
