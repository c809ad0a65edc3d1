"""Restores the user's table from rows over variables, for estimators that do their own preprocessing."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from ....games import Batch, Space
from ....games.data.preprocessing.columns.stored_types import categories_of, source_cells, with_number_type
from ....games.metadata.columns import Column, column_of, has_plain_numbers
from ....games.metadata.grid import PRESENT
from ....topology._support.phrases import abridged
from ..protocol import Array
from .parameters import Expectations


@dataclass(frozen=True)
class Layout:
    """The columns of a frame. A column without a variable is constant.

    Between batches and frames, rows are a matrix of values, `[n, columns]`, with NaN for a missing value.
    """

    columns: tuple[Column, ...]

    def values(self, batches: Sequence[Batch]) -> Array:
        """Returns the matrix of the rows of all batches."""
        return np.concatenate([np.column_stack([_values(c, batch) for c in self.columns]) for batch in batches])

    def frame(self, values: Array) -> Any:
        """Returns a pandas frame with the names, categories, units and data types of the user's table."""
        import pandas as pd

        return pd.DataFrame({column.name: _series(column, values[:, k]) for k, column in enumerate(self.columns)})

    def filled(self, values: Array, training: Array) -> Array:
        """Replaces missing values by the mean, or the most frequent category, of the training rows."""
        return np.where(np.isnan(values), self._typical(training), values)

    def with_known_categories(self, values: Array, training: Array) -> Array:
        """Replaces each category that the training rows lack by their most frequent one."""
        unknown = np.zeros(values.shape, bool)
        for k, column in enumerate(self.columns):
            if column.kind == "categorical":
                unknown[:, k] = ~np.isin(values[:, k], training[:, k]) & ~np.isnan(values[:, k])
        return np.where(unknown, self._typical(training), values)

    def state(self) -> list[dict[str, Any]]:
        """Returns the columns as plain values."""
        return [{**column.as_json(), "source_dtype": column.source_dtype} for column in self.columns]

    @classmethod
    def from_state(cls, state: Sequence[dict[str, Any]]) -> Layout:
        """Restores a result of `state()`."""
        return cls(tuple(map(Column.from_json, state)))

    def _typical(self, training: Array) -> Array:
        typical = np.zeros(len(self.columns))
        for k, column in enumerate(self.columns):
            present = training[~np.isnan(training[:, k]), k]
            if len(present) and column.kind in ("binary", "categorical"):
                typical[k] = np.bincount(present.astype(np.int64)).argmax()
            elif len(present):
                typical[k] = present.mean()
        return typical


def layout_for(expected: Expectations, space: Space, label: str, columns: Sequence[Column]) -> Layout | None:
    """Returns the frame that an estimator gets, or None if the rows are no table, because a variable is an array.

    The frame lacks the label. Of the columns that the model cannot use, it has those that the estimator drops by name.

    Arguments:
        expected: what the estimator expects.
        space, label: the variables of the model, and its class variable.
        columns: the columns of the user's table. Without them, each variable is a column.

    Raises:
        ValueError: the estimator uses a column that the model lacks, or such a column makes its positions ambiguous.
    """
    variables = [v for v in space if v.name != label and v.gap_of is None]
    if any(v.shape for v in variables):
        return None
    described = {column.variable for column in columns}
    table = [c if c.variable in space else replace(c, variable=None) for c in columns if c.variable != label]
    table += [Column(v.name, v.name, v.kind) for v in variables if v.name not in described]
    lacking = [column.name for column in table if column.variable is None]
    if used := expected.used.intersection(lacking):
        raise ValueError(
            f"the estimator selects the column {min(used)}, which the personal model does not have; `nashgossip data` "
            "shows why a column is left out"
        )
    if expected.by_position and any(column.variable is None for column in table[: len(table) - len(lacking)]):
        raise ValueError(
            f"the estimator selects columns by position, but it is unclear whether these count {abridged(lacking, 6)}, "
            "which the personal model does not have; select the columns by name"
        )
    return Layout(tuple(column for column in table if column.variable is not None or column.name in expected.named))


def labels_of(space: Space, label: str, columns: Sequence[Column]) -> list[Any] | None:
    """Returns the user's label of each class, or None if the classes are only numbered."""
    column = column_of(space[label], columns)
    if column not in columns or len(column.words) != space[label].categories:
        return None
    return list(categories_of(column))


def _values(column: Column, batch: Batch) -> Array:
    if column.variable is None:
        return np.zeros(len(batch))
    if column.variable not in batch.space:
        return np.full(len(batch), np.nan)
    values = np.asarray(batch[column.variable], np.float64)
    if column.gap_variable in batch.space:  # A generated row has a value even in the cells that it marks as missing.
        return np.where(batch[str(column.gap_variable)] == PRESENT, values, np.nan)
    return values


def _series(column: Column, values: Array) -> Any:
    import pandas as pd

    missing = np.isnan(values)
    known = np.where(missing, 0.0, values)
    if column.words:  # Codes without a category become missing values. A single category has a variable with two.
        return categories_of(column).reindex(np.where(missing, -1, known).astype(np.int64)).reset_index(drop=True)
    if not has_plain_numbers(column):
        return source_cells(column.cells(known, missing), replace(column, gap_texts=()))
    numbers = pd.Series(np.where(missing, np.nan, column.numbers(known)))
    are_whole = column.decimals == 0 or column.kind != "real"
    return with_number_type(numbers.astype(np.int64) if are_whole and not missing.any() else numbers, column)
