"""Rows as flat tables without missing values, for generators that cannot impute."""

import math
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, Variable
from ....games.space import gathered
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


def hot_deck(parts: Sequence[Batch], space: Space, rng: np.random.Generator, *, label: str | None = None) -> Batch:
    """Concatenates rows. A missing value is that of a similar row that has one, or else 0; see `choose_donors`.

    That row has the same class if `label` names the class variable, unless no row of this class has the value.
    """
    if all(name in part.space for part in parts for name in space.names):
        return Batch.concatenate([part.restrict(space) for part in parts])
    from .donors import choose_donors  # imported late, so that players start without scikit-learn

    lengths = [len(part) for part in parts]
    values = {v.name: np.concatenate([_values_or_zeros(part, v) for part in parts]) for v in space}
    observed = {name: np.repeat([name in part.space for part in parts], lengths) for name in space.names}
    for name, donors in choose_donors(space, values, observed, label, rng).items():
        values[name] = values[name][donors]
    return Encoding().decode(space, values)


def picked_rows(
    parts: Sequence[Batch],
    picks: Sequence[NDArray[Any]],
    space: Space,
    rng: np.random.Generator,
    *,
    label: str | None = None,
) -> Batch:
    """Concatenates the rows at the given indices of each part. Missing values come from a sample of all parts."""
    if all(part.space == space for part in parts):
        return gathered(parts, picks)
    picked = [part.select(rows) for part, rows in zip(parts, picks, strict=True) if len(rows)]
    share = math.ceil(_DONORS / len(parts))
    donors = [_with_all_classes(part, share, label, rng) for part in parts]
    return hot_deck([*picked, *donors], space, rng, label=label).select(slice(sum(map(len, picks))))


def completed(model: GenerativeModel, batch: Batch, rng: np.random.Generator, *, label: str | None = None) -> Batch:
    """Returns complete rows, whose missing variables are those of a similar row that the model generates."""
    return hot_deck([batch, model.generate(_DONORS, rng)], model.space, rng, label=label).select(slice(len(batch)))


def _values_or_zeros(part: Batch, variable: Variable) -> NDArray[Any]:
    if variable.name in part.space:
        return part[variable.name]
    return np.zeros((len(part), *variable.shape), variable.dtype)


def _with_all_classes(part: Batch, n: int, label: str | None, rng: np.random.Generator) -> Batch:
    """Samples at most n rows, and one more of each class that they lack."""
    order = rng.permutation(len(part))
    if label is None or label not in part.space:
        return part.select(order[:n])
    _, first = np.unique(part[label][order], return_index=True)
    return part.select(np.concatenate([order[:n], order[first[first >= n]]]))
