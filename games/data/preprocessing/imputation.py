"""Imputes the missing cells of arrays, without labels and without the rows of other players.

When a file is loaded, each missing cell gets the mean of its own row. After the split, the median of its column in the
player's training rows replaces this value, unless one row must not change another. A median is a value that the column
has, so integers and flags stay what they are. Under label skew, a player's medians lower its accuracy on the classes
of other players. New rows in `classify` get the medians of rows that the player generates.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, as_note
from ...space import Batch
from ..dataset import Dataset, values_by_name, values_of, with_values
from ..values import Values
from .columns.columns import missing_count, real_values

Masks: TypeAlias = Mapping[str, NDArray[np.bool_]]

ROW_MEAN = "the mean of the other cells of their row"
OWN_MEDIAN = "the median of their column in each player's training rows"


def with_row_means(dataset: Dataset) -> Dataset:
    """Returns a data set in which a row lacks an array only if it lacks all of its cells."""
    masks = cells_to_impute(dataset)
    if not masks:
        return dataset
    if dataset.gaps is None:  # A user's loader has filled the cells itself.
        return replace(dataset, missing_cells={})
    parts = values_by_name(dataset)
    notes = dataset.notes
    for name, mask in masks.items():
        parts[name] = _with_row_means(parts[name], mask)
        notes = tuple(_note(parts[name], mask) if as_note(old).about == name else old for old in notes)
    return with_values(dataset, parts.values(), notes=notes)


def cells_to_impute(dataset: Dataset) -> Masks:
    """Returns the masks of the missing cells, except for arrays that an encoder or a user's loader has replaced."""
    shapes = {v.name: (len(dataset), *v.shape) for v in dataset.batch.space if v.name not in dataset.encoders}
    return {name: mask for name, mask in dataset.missing_cells.items() if mask.shape == shapes.get(name)}


def imputation_notes(dataset: Dataset, method: str) -> list[str]:
    """Returns a sentence for each array with missing cells. Those that pass through an encoder keep their row means."""
    notes = []
    for name, mask in dataset.missing_cells.items():
        value = ROW_MEAN if name in dataset.encoders else method
        if mask.any():
            notes.append(f"{mask.sum():,} missing cells of {name} in {dataset.name} are imputed with {value}")
    return notes


@dataclass(frozen=True, eq=False)
class Medians:
    """The lower median of each column of some arrays, `[*shape]`. It is NaN for a column without any value."""

    by_array: Mapping[str, NDArray[np.float64]]

    @staticmethod
    def of(rows: Dataset) -> "Medians":
        """Returns the medians of the observed cells of all real arrays."""
        medians = {}
        for variable, values, missing in values_of(rows):
            name = variable.name
            if variable.kind == "real" and variable.shape and not missing.all():
                observed = np.where(rows.missing_cells.get(name, False), np.nan, values)
                medians[name] = _lower_medians(observed[~missing])
        return Medians(medians)

    def fill(self, batch: Batch, masks: Masks) -> Batch:
        """Replaces the masked cells with their medians, or with 0 in a column without any value."""
        arrays = dict(batch.arrays)
        for name, medians in self.by_array.items():
            if name in masks and masks[name].shape[1:] == medians.shape:  # Models report rows of another shape.
                arrays[name] = np.where(masks[name], np.nan_to_num(medians), arrays[name])
        return batch.space.batch(arrays)

    @property
    def empty_columns(self) -> int:
        """The number of columns without any value."""
        return sum(int(np.isnan(medians).sum()) for medians in self.by_array.values())


def _lower_medians(values: NDArray[Any]) -> NDArray[np.float64]:
    middle = (np.count_nonzero(~np.isnan(values), axis=0) - 1) // 2
    ordered = np.sort(values, axis=0)  # NaN comes last.
    return np.asarray(np.take_along_axis(ordered, middle[None], axis=0)[0])


def _with_row_means(part: Values, mask: NDArray[np.bool_]) -> Values:
    within_rows = tuple(range(1, mask.ndim))
    present = (~mask).sum(axis=within_rows, keepdims=True)
    means = (part.values / present).sum(axis=within_rows, keepdims=True, where=~mask)  # A sum alone could overflow.
    return Values(part.variable, np.where(mask, means, part.values), part.missing & ~mask.any(axis=within_rows))


def _note(part: Values, mask: NDArray[np.bool_]) -> str:
    """Describes an array by its observed cells. The loader's note covers only the complete rows."""
    observed = part.values[~part.missing][~mask[~part.missing]]
    return Note(real_values(observed), missing_count(part.missing), about=part.variable.name)
