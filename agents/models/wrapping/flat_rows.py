"""Rows as flat tables without missing values, for generators that cannot impute."""

import math
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space
from ....games.space import gathered
from ....games.variables.row_matrix import split_matrix
from ..encoding import Arrays, Encoding
from ..protocol import GenerativeModel

_DONORS = 1000
"""The number of rows from which `completed` and `picked_rows` take missing values."""


def flat_frame(space: Space, arrays: Arrays) -> Any:
    """Returns a pandas frame with one column for each value of a row."""
    import pandas as pd  # imported late, as it takes half a second

    columns = [column for v in space for column in arrays[v.name].reshape(-1, v.size).T]
    return pd.DataFrame(dict(zip(column_names(space), columns, strict=True)))


def column_names(space: Space) -> list[str]:
    """Returns the names of the columns of a frame. The values of an array are numbered as in `Synthetic.table`."""
    return [f"{v.name} {k}" if v.shape else v.name for v in space for k in range(v.size)]


def hot_deck(parts: Sequence[Batch], space: Space, rng: np.random.Generator) -> Batch:
    """Concatenates rows. A missing value is that of a near row that has one, or else 0."""
    if all(name in part.space for part in parts for name in space.names):
        return Batch.concatenate([part.restrict(space) for part in parts])
    from sklearn.impute import KNNImputer

    frames = [flat_frame(part.space, part.arrays).reindex(columns=column_names(space)) for part in parts]
    table = np.concatenate([frame.to_numpy(np.float64) for frame in frames])
    tie_breaker = rng.random(len(table))  # Otherwise equal rows would all have the same donor.
    filled = KNNImputer(n_neighbors=1, keep_empty_features=True).fit_transform(np.c_[table, tie_breaker])
    return Encoding().decode(space, split_matrix(space, filled[:, :-1]))


def picked_rows(parts: Sequence[Batch], picks: Sequence[NDArray[Any]], space: Space, rng: np.random.Generator) -> Batch:
    """Concatenates the rows at the given indices of each part. Missing values come from a sample of all parts."""
    if all(part.space == space for part in parts):
        return gathered(parts, picks)
    picked = [part.select(rows) for part, rows in zip(parts, picks, strict=True) if len(rows)]
    share = math.ceil(_DONORS / len(parts))
    donors = [part.select(rng.choice(len(part), min(len(part), share), replace=False)) for part in parts]
    return hot_deck([*picked, *donors], space, rng).select(slice(sum(map(len, picks))))


def completed(model: GenerativeModel, batch: Batch, rng: np.random.Generator) -> Batch:
    """Returns complete rows, whose missing variables are those of a near row that the model generates."""
    return hot_deck([batch, model.generate(_DONORS, rng)], model.space, rng).select(slice(len(batch)))
