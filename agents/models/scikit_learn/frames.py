"""Restores the user's table from rows over variables, for estimators that do their own preprocessing."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from ....games import Batch, Space
from ....games.data.preprocessing.columns.source_types import categories_of, source_cells, with_number_type
from ....games.metadata.columns import Column, column_of, has_plain_numbers
from ....games.metadata.grid import PRESENT
from ..protocol import Array


@dataclass(frozen=True)
class Layout:
    """The columns of a frame. A column without a variable keeps the others in their places, and is constant.

    Between batches and frames, rows are a matrix of values, `[n, columns]`, with NaN for a missing value.
    """

    columns: tuple[Column, ...]

    @property
    def names(self) -> list[str]:
        """The names of the columns."""
        return [column.name for column in self.columns]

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
    def from_state(cls, state: Sequence[dict[str, Any]]) -> "Layout":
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


def layouts_of(space: Space, label: str, columns: Sequence[Column], *, by_position: bool) -> list[Layout]:
    """Returns the frames that an estimator may have been written for, the most likely first.

    None of them has the label. They differ in the columns that the model cannot use. The result is empty if the rows
    are no table, because a variable is an array.

    Arguments:
        space, label: the variables of the model, and its class variable.
        columns: the columns of the user's table. Without them, each variable is a column.
        by_position: whether the estimator selects columns by position.
    """
    variables = [v for v in space if v.name != label and v.gap_of is None]
    if any(v.shape for v in variables):
        return []
    described = {column.variable for column in columns}
    table = [c if c.variable in space else replace(c, variable=None) for c in columns if c.variable != label]
    table += [Column(v.name, v.name, v.kind) for v in variables if v.name not in described]
    usable = [column for column in table if column.variable is not None]
    # The user knows of dropped columns and of the player column, but does not expect an identifier to be left out.
    expected = [column for column in table if column.kind not in ("dropped", "player")]
    without_player = [column for column in table if column.kind != "player"]
    ordered = (expected, without_player, table, usable) if by_position else (usable, table)
    return [Layout(one) for one in dict.fromkeys(map(tuple, ordered))]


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
