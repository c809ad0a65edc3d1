"""Decides once for all sources whether the label holds classes or a numeric target."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ..preprocessing.columns.columns import NumberReader, conventions_of, key_of
from ..spec import DataSpec, Source
from .amounts import are_amounts
from .options import arguments_of, declared_task, naming_options
from .tables.table import cells_of


def with_task(spec: DataSpec, sources: Sequence[Source]) -> DataSpec:
    """Returns the specification with the final value of `Preprocessing.task`, given the sources that are read."""
    how = spec.preprocessing
    if how.task is not None:
        return spec
    declared = {declared_task(source, spec) for source in spec.sources} - {None}
    if declared:
        return replace(spec, preprocessing=replace(how, task=declared.pop()))
    found = [_label_numbers(source, spec) for source in sources]
    numeric = all(one is not None for one in found) and are_amounts(np.concatenate(found))
    return replace(spec, preprocessing=replace(how, task="regression" if numeric else "classification"))


def _label_numbers(source: Source, spec: DataSpec) -> NDArray[np.float64] | None:
    if source.kind != "table":
        return None
    with naming_options(source.key):
        arguments = arguments_of(source, spec)
        table = cells_of(arguments)
    label = source.options.get("label")
    if key_of(str(label)) not in map(key_of, table.frame.columns):
        return np.empty(0)
    reader = NumberReader(table.frame[table.find(label)], table.place, arguments.get("decimal"), arguments["rules"])
    numbers = reader.numbers(conventions_of([reader], None), asked=False)
    return None if numbers is None or numbers.date else numbers.present
