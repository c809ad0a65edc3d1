"""Joins the test rows that `data.test_share` takes from the players' separate files."""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from ...space import Space
from ...variables.variable import Variable
from ..dataset import Dataset, keys_of_rows, values_by_name, with_values
from ..preprocessing.conversion import unbounded
from ..values import Values


def common_tests(private: Sequence[Dataset], tests: Sequence[Dataset]) -> list[Dataset | None]:
    """Returns for each private data set the rows of all `tests` that have its variables, or None if there are none."""
    by_space: dict[Space, Dataset | None] = {}
    for like in private:
        space = like.batch.space
        if space not in by_space:
            suitable = [rows for rows in tests if all(_has(rows, v) for v in space if v.gap_of is None)]
            by_space[space] = _joined(suitable, like) if suitable else None
    return [by_space[like.batch.space] for like in private]


def _has(dataset: Dataset, variable: Variable) -> bool:
    if variable.name not in dataset.batch.space:
        return False
    own = dataset.batch.space[variable.name]
    return (own.kind, own.shape, own.categories) == (variable.kind, variable.shape, variable.categories)


def _joined(tests: Sequence[Dataset], like: Dataset) -> Dataset:
    """Concatenates test sets over the variables of `like`."""
    space = unbounded(like.batch.space)
    parts = []
    for pieces in zip(*(_values_over(space, rows) for rows in tests), strict=True):
        values = np.concatenate([piece.values for piece in pieces])
        missing = np.concatenate([piece.missing for piece in pieces])
        parts.append(Values(pieces[0].variable, values, missing))
    incomplete = [name for name in space.names if any(name in rows.missing_cells for rows in tests)]
    cells = {name: np.concatenate([_missing_cells(rows, name) for rows in tests]) for name in incomplete}
    names = dict.fromkeys(name for rows in tests for name in rows.row_keys)
    keys = {name: np.concatenate([keys_of_rows(rows, name) for rows in tests]) for name in names}
    title = ", ".join(dict.fromkeys(rows.name for rows in tests))
    return with_values(like, parts, name=title, owners=None, missing_cells=cells, row_keys=keys)


def _values_over(space: Space, dataset: Dataset) -> list[Values]:
    """Returns the data of each variable. A missing-value indicator that the data set lacks is missing in all rows."""
    own = values_by_name(dataset)
    parts = []
    for variable in space:
        if _has(dataset, variable):
            parts.append(own[variable.name]._replace(variable=variable))
        else:
            parts.append(Values(variable, np.zeros(len(dataset), variable.dtype), np.ones(len(dataset), bool)))
    return parts


def _missing_cells(dataset: Dataset, name: str) -> NDArray[np.bool_]:
    return dataset.missing_cells.get(name, np.zeros(dataset.batch[name].shape, bool))
