"""Decides once for a game which values of its columns are common, so that all players may send them."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.mappings import by_key
from ...metadata.common_values import common_categories, common_flags, common_numbers
from ...metadata.grid import Field
from ...variables.variable import Variable, is_numeric_scalar
from ..dataset import Dataset, keys_of_rows, values_by_name, with_values
from .columns.gap_variables import empty_cells, has_only_rare

_MOST_FLAGS = 200
"""A longer vector with only 0 and 1 may be a flattened image, in which a rare pixel belongs to one person's shape."""


def with_common_values(datasets: Sequence[Dataset], groups: Sequence[str | None], *, gaps: bool) -> list[Dataset]:
    """Returns the data sets with the `common` categories, the `numbers` and the `flags` of their variables.

    These count the people of all data sets together. A site would otherwise withhold an answer that is merely rare
    among its own rows, and many small sites would all withhold the same answers.

    Arguments:
        groups: the row key that names the people of each data set, or None if each row is a person.
        gaps: whether columns have the `Units` and the indicators with which a model reproduces a table.
    """
    cells = []
    for dataset, people in zip(datasets, _people(datasets, groups), strict=True):
        for variable, values, missing in values_by_name(dataset).values():
            is_amount = gaps and is_numeric_scalar(variable) and variable.units is not None
            if is_amount or variable.common is not None or _may_have_flags(variable):
                cells.append((variable, (values[~missing], people[~missing])))
    if not cells:
        return list(datasets)
    counted = {}
    for variable, parts in by_key(cells).items():
        values, people = map(np.concatenate, zip(*parts, strict=True))
        counted[variable] = _counted(variable, values, people)
    return [_with_counted(dataset, counted, gaps=gaps) for dataset in datasets]


def _people(datasets: Sequence[Dataset], groups: Sequence[str | None]) -> list[NDArray[np.int64]]:
    """Numbers the people of all data sets. A key is the same person everywhere, and an empty one a further person."""
    sizes = [len(dataset) for dataset in datasets]
    people = np.arange(sum(sizes))
    if any(groups):
        keys = np.concatenate([keys_of_rows(one, str(group)) for one, group in zip(datasets, groups, strict=True)])
        firsts: dict[Any, int] = {}
        for row in np.flatnonzero(keys != "").tolist():
            people[row] = firsts.setdefault(keys[row], row)
    return np.split(people, np.cumsum(sizes)[:-1])


def _may_have_flags(variable: Variable) -> bool:
    return variable.kind in ("real", "binary") and len(variable.shape) == 1 and variable.size <= _MOST_FLAGS


def _counted(variable: Variable, values: NDArray[Any], people: NDArray[np.int64]) -> Variable:
    if variable.shape:
        return replace(variable, flags=common_flags(values, people))
    if variable.kind == "categorical":
        return replace(variable, common=common_categories(values, people))
    field = Field(variable, None)
    return replace(variable, numbers=common_numbers(field.to_steps(values), people, stepped=field.stepped))


def _with_counted(dataset: Dataset, counted: Mapping[Variable, Variable], *, gaps: bool) -> Dataset:
    parts = values_by_name(dataset)
    for name, part in parts.items():
        if (found := counted.get(part.variable)) is not None:
            variable = replace(part.variable, common=found.common, numbers=found.numbers, flags=found.flags)
            parts[name] = part._replace(variable=variable)
    columns = list(dataset.columns)
    for k, column in enumerate(columns):
        own = parts.get(str(column.variable))
        if gaps and own and has_only_rare(own.variable) and not column.gap_variable and column.name != dataset.label:
            columns[k], indicator = empty_cells(column, own.missing, parts)
            parts[indicator.variable.name] = indicator
    return with_values(dataset, parts.values(), columns=tuple(columns))
