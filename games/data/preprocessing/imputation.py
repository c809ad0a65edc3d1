"""Imputes the missing cells of arrays, without labels and without the rows of other players.

When a file is loaded, each missing cell gets the mean of its own row. After the split, the median of its column in the
player's training rows replaces this value, unless one row must not change another. A median is a value that the column
has, so integers and flags stay what they are. Under label skew, a player's medians lower its accuracy on the classes
of other players. New rows in `classify` get the medians of rows that the player generates.
"""

import logging
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note
from ..dataset import Dataset, values_by_name, with_values, with_variable
from ..errors import DataSpecError
from ..values import Values
from .columns.columns import missing_count, real_values


def with_row_means(dataset: Dataset) -> Dataset:
    """Returns a data set in which a row lacks an array only if it lacks all of its cells."""
    if dataset.gaps is None:  # A user's loader has filled the cells itself.
        return replace(dataset, missing_cells={})
    for name, mask in _cells_to_impute(dataset).items():
        variable, values, missing = values_by_name(dataset)[name]
        within_rows = tuple(range(1, mask.ndim))
        present = (~mask).sum(axis=within_rows, keepdims=True)
        means = (values / present).sum(axis=within_rows, keepdims=True, where=~mask)  # A sum alone could overflow.
        missing = missing & ~mask.any(axis=within_rows)
        note = Note(real_values(values[~missing][~mask[~missing]]), missing_count(missing), about=name)
        dataset = with_variable(dataset, Values(variable, np.where(mask, means, values), missing), None, note)
    return dataset


def with_medians(rows: Dataset, known: Dataset, holder: str) -> Dataset:
    """Fills missing cells with the lower median of their column in the `known` rows of a holder, or else with 0."""
    parts = values_by_name(rows)
    references = values_by_name(known)
    for name, mask in _cells_to_impute(rows).items():
        if name not in references or references[name].missing.all():
            continue
        _, values, missing = references[name]
        observed = np.sort(np.where(known.missing_cells.get(name, False), np.nan, values)[~missing], axis=0)
        middle = (np.count_nonzero(~np.isnan(observed), axis=0) - 1) // 2  # NaN is sorted last.
        medians = np.take_along_axis(observed, middle[None], axis=0)
        if empty := np.isnan(medians).sum():
            logging.getLogger(__name__).warning("%s has no value in %d of its columns, and uses 0 there", holder, empty)
        parts[name] = parts[name]._replace(values=np.where(mask, np.nan_to_num(medians), parts[name].values))
    return replace(rows, batch=with_values(rows, parts.values()).batch)


def require_medians(dataset: Dataset, rows: NDArray[np.int64], holder: str) -> None:
    """Raises `DataSpecError` if the rows of a holder have no value in a column of an array, whereas other rows have."""
    parts = values_by_name(dataset)
    for name, mask in _cells_to_impute(dataset).items():
        has_array = ~parts[name].missing
        own = rows[has_array[rows]]
        if len(own) and (empty := np.sum(mask[own].all(axis=0) & ~mask[has_array].all(axis=0))):
            raise DataSpecError(
                f"{holder} has no value in {empty} of the columns of {name}, which it would have to invent; name the "
                "sites with data.player, pass the columns as a table, or use fewer players"
            )


def imputation_notes(dataset: Dataset, method: str) -> list[str]:
    """Returns a sentence for each array with missing cells, given the value of `Preprocessing.imputation`."""
    notes = []
    for name, mask in dataset.missing_cells.items():
        value = "the median of their column in each player's training rows"
        if method != "median" or name in dataset.encoders:
            value = "the mean of the other cells of their row"
        if mask.any():
            notes.append(f"{mask.sum():,} missing cells of {name} in {dataset.name} are imputed with {value}")
    return notes


def _cells_to_impute(dataset: Dataset) -> dict[str, NDArray[np.bool_]]:
    """Returns the masks of the missing cells, except for arrays that an encoder or a user's loader has replaced."""
    shapes = {v.name: (len(dataset), *v.shape) for v in dataset.batch.space if v.name not in dataset.encoders}
    return {name: mask for name, mask in dataset.missing_cells.items() if mask.shape == shapes.get(name)}
