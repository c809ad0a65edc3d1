"""Decides once for all sources whether the label holds classes or a numeric target."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.input_files import input_file
from ..errors import DatasetCorrupt, DataSpecError
from ..hugging_face import stored_class_names
from ..preprocessing.columns.number_reader import Conventions, NumberReader
from ..preprocessing.columns.selection import NUMERIC_KINDS
from ..preprocessing.schemas.schema import Schema
from ..readers.media.parquet_images import read_parquet_table
from ..spec import OWN_FILES, DataSpec, Source, Task
from .amounts import FEW_VALUES, MANY_VALUES, are_amounts, has_fractions
from .groups import stored_array
from .options import PARQUET_IMAGES, arguments_of, is_label, loader_of, naming_options
from .tables import cells_of


def with_task(spec: DataSpec, sources: Sequence[Source]) -> DataSpec:
    """Returns the specification with the final value of `Preprocessing.task`, given the sources that are read.

    Raises:
        DataSpecError: the options declare both tasks.
    """
    how = spec.preprocessing
    if how.task is not None:
        return spec
    task = declared_task(spec)
    is_assumed = False
    if task is None:
        numbers = _all_numbers(sources, spec)
        are_tables = any(source.kind == "table" for source in sources)
        task = "regression" if _is_regression(numbers, spec, are_tables=are_tables) else "classification"
        is_assumed = task == "regression" or len(np.unique(numbers)) > (2 if are_tables else FEW_VALUES)
    return replace(spec, preprocessing=replace(how, task=task, task_is_assumed=is_assumed))


def declared_task(spec: DataSpec) -> Task | None:
    """Returns the task that listed classes, the option `kinds` or a schema declares for any source, or None."""
    tasks: set[Task] = set() if spec.classes is None else {"classification"}
    for source in spec.sources:
        if source.kind in OWN_FILES:
            with naming_options(source.key):
                kinds = _declared_kinds(source, spec)
            tasks.update("regression" if kind in NUMERIC_KINDS else "classification" for kind in kinds)
    if len(tasks) > 1:
        raise DataSpecError(
            f"the label {spec.label!r} is declared both as numeric and as classes; make the option kinds, the schema "
            "and data.classes agree for all players"
        )
    return next(iter(tasks), None)


def _declared_kinds(source: Source, spec: DataSpec) -> list[str]:
    kinds = list((source.options.get("kinds") or {}).items())
    if (schema := source.options.get("schema")) is not None:
        kinds += [(name, one.column.kind) for name, one in Schema.of(schema).columns.items()]
    if source.options.get("classes") is not None:
        kinds.append((spec.label, "categorical"))
    return [kind for name, kind in kinds if is_label(name, source, spec)]


def _is_regression(numbers: NDArray[np.float64], spec: DataSpec, *, are_tables: bool) -> bool:
    accepted = spec.preprocessing.inferred_targets
    if accepted == "none":
        return False
    if has_fractions(numbers):
        return are_amounts(numbers) or not are_tables  # Only a table can name its classes by fractions.
    values = np.unique(numbers)
    if not are_tables and len(values) and values[0] <= 1 and (np.diff(values) == 1).all():
        return False  # Arrays number their classes in this way, even if these are long-tailed.
    return are_amounts(numbers) and (accepted == "likely" or len(values) >= MANY_VALUES)


def _all_numbers(sources: Sequence[Source], spec: DataSpec) -> NDArray[np.float64]:
    """Returns the finite labels of all sources, or none if any source has labels that are not numbers."""
    found = [np.empty(0)]
    for source in sources:
        with naming_options(source.key):
            numbers = _numbers(source, spec)
        if numbers is None:
            return np.empty(0)
        found.append(numbers[np.isfinite(numbers)])
    return np.concatenate(found)


def _numbers(source: Source, spec: DataSpec) -> NDArray[np.float64] | None:
    """Returns the labels of a source, or None if they are not numbers. The result is empty if it has no labels."""
    loader = loader_of(source)
    label = str(source.options.get("label") or spec.label)
    if source.label == "hidden" or not is_label(label, source, spec):
        return np.empty(0)
    if loader not in ("table", "npz", PARQUET_IMAGES):
        return None
    arguments = arguments_of(source, spec)
    if loader == "table":
        return _of_table(arguments, label)
    file = input_file(arguments["file"])
    if loader == PARQUET_IMAGES and label in stored_class_names(read_parquet_table(file).schema):
        return None
    array = stored_array(source, label)
    if array is None:
        return np.empty(0)
    return array.astype(np.float64).ravel() if array.dtype.kind in "iuf" and array.shape[1:] in ((), (1,)) else None


def _of_table(arguments: Mapping[str, Any], label: str) -> NDArray[np.float64] | None:
    table = cells_of(arguments)
    if not table.has(label):
        return np.empty(0)
    cells = table.frame[table.find(label)]
    if cells.isna().all():
        return np.empty(0)
    if cells.name in table.codes or cells.dtype == "category":
        return None
    reader = NumberReader(cells, table.place, arguments.get("decimal"), detailed_kinds=arguments["detailed_kinds"])
    try:
        numbers = reader.numbers(Conventions(decimal="."))  # The conversion checks ambiguous separators.
    except DatasetCorrupt:  # Ambiguous dates and mixed units can still name classes.
        return None
    if numbers is None or numbers.date or reader.has_long_codes():
        return None
    return numbers.values
