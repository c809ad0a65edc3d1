"""Divides a vector into its columns if a site has not measured some of them.

An array cannot lack a column, and any value that filled it would be sent as data. A site can lack a variable.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note
from ....topology._support.values.mappings import without
from ...variables.variable import FEWEST_ROWS
from ..dataset import Dataset, rows_by_owner, values_by_name, with_values
from ..errors import DataSpecError
from ..values import Values

_MOST_COLUMNS = 200


def with_measured_columns(datasets: Sequence[Dataset]) -> list[Dataset]:
    """Divides each array of which some site lacks a column that another has. A site is an owner, or else a file.

    Raises:
        DataSpecError: such an array is no vector, or is too long.
    """
    result = list(datasets)
    for name in dict.fromkeys(name for dataset in datasets for name in dataset.missing_cells):
        sites = [site for dataset in datasets for site in _sites(dataset, name)]
        if len({lacking.shape for _, lacking in sites}) != 1:
            continue
        by_site = np.array([lacking for _, lacking in sites])
        differs = by_site.any(axis=0) & ~by_site.all(axis=0)
        if not differs.any():
            continue
        if differs.ndim > 1 or differs.size > _MOST_COLUMNS:
            raise DataSpecError(
                f"some sites have no values in {differs.sum():,} of the {differs.size:,} positions of {name}, which "
                "others have; fill these positions yourself, leave them out, or save them as a separate array"
            )
        result = [_without_unmeasured(dataset, name, differs) for dataset in result]
    return result


def vector_names(variables: Collection[str]) -> set[str]:
    """Returns the names of the vectors that may have been divided into these variables.

    >>> vector_names(["x 1", "x 3", "age"])
    {'x'}
    """
    parts = (name.rpartition(" ") for name in variables)
    return {name for name, _, position in parts if name and position.isdecimal()}.difference(variables)


def divided_like(dataset: Dataset, known: Collection[str]) -> Dataset:
    """Divides the vectors of further rows whose columns are among the `known` variables."""
    names = vector_names(known)
    for variable in dataset.batch.space:
        if len(variable.shape) == 1 and variable.name in names:
            dataset = _divided(dataset, variable.name)
    return dataset


def _sites(dataset: Dataset, name: str) -> Iterator[tuple[NDArray[np.int64], NDArray[np.bool_]]]:
    """Yields the rows of each site that have an array, and the mask of the columns of which they have almost none."""
    if name not in dataset.batch.space or name in dataset.encoders:
        return
    variable, _, missing = values_by_name(dataset)[name]
    is_empty = dataset.missing_cells.get(name, np.zeros((len(dataset), *variable.shape), bool))
    for rows in [np.arange(len(dataset))] if dataset.owners is None else rows_by_owner(dataset).values():
        having = rows[~missing[rows]]
        if len(having):  # The median of very few values would be sent for all rows, and reveal one of them.
            yield having, (~is_empty[having]).sum(axis=0) < min(FEWEST_ROWS, len(having) / 2)


def _without_unmeasured(dataset: Dataset, name: str, differs: NDArray[np.bool_]) -> Dataset:
    if name not in dataset.batch.space:
        return dataset
    is_unmeasured = np.zeros((len(dataset), len(differs)), bool)
    for rows, lacking in _sites(dataset, name):
        is_unmeasured[rows] = lacking & differs
    columns = ", ".join(_column_name(name, k) for k in np.flatnonzero(differs)[:5].tolist())
    note = Note(f"divided into one variable for each column, because some sites lack {columns}", about=name)
    return _divided(replace(dataset, notes=(*dataset.notes, note)), name, is_unmeasured)


def _divided(dataset: Dataset, name: str, is_unmeasured: NDArray[np.bool_] | None = None) -> Dataset:
    """Replaces a vector by its columns. Its other empty cells remain to be imputed."""
    parts = values_by_name(dataset)
    variable, values, missing = parts[name]
    is_empty = dataset.missing_cells.get(name, np.zeros((len(dataset), variable.size), bool))
    if is_unmeasured is None:
        is_unmeasured = np.zeros_like(is_empty)
    columns = {}
    cells = without(dataset.missing_cells, name)
    for k in range(variable.size):
        column = replace(variable, name=_column_name(name, k), shape=())
        columns[column.name] = Values(column, values[:, k], missing | is_unmeasured[:, k])
        if (to_impute := is_empty[:, k] & ~is_unmeasured[:, k]).any():
            cells[column.name] = to_impute
    origins = without(dataset.origins, name) | dict.fromkeys(columns, dataset.origin(name))
    return with_values(dataset, (columns | without(parts, name)).values(), missing_cells=cells, origins=origins)


def _column_name(name: str, position: int) -> str:
    return f"{name} {position}"
