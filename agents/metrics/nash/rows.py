"""Samples of a training mixture and of generated rows, as matrices over the same columns."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Variable
from ....games.metadata.grid import PRESENT
from ...models.protocol import Array, Source
from ...models.sampling import allocate, row_weights

ROWS = 600
"""The largest number of generated rows, of private rows and of received rows that are compared."""

FEWEST_ROWS = 20

_MOST_CATEGORIES = 50
"""The number of categories of a variable that get a column. The rarer ones share one more."""

_MOST_PIXELS, _MOST_VALUES = 300, 2048
"""The number of values of an image, and of a vector, that are compared."""

_SMALLEST_SCALE = 0.5
"""The smallest scale of an image's pixel relative to the typical one, so that nearly constant pixels count little."""

_DEVIATIONS_IN_RANGE = 4
"""The number of standard deviations that the range of values is taken to span."""

_OF_ARRAY = 0.9
"""The quantile of its values' errors that stands for an array with several axes."""

_FEWEST_OF_SLICE = 4

FARTHEST = 5.0
"""The bound on standardised values."""

type Matrix = NDArray[np.float32]


class Block(NamedTuple):
    """A variable, and the indices of its columns."""

    variable: Variable
    columns: NDArray[np.intp]


@dataclass(frozen=True, eq=False)
class ComparedRows:
    """Rows with standardised numbers and one-hot categories, in which a missing value is NaN.

    Arguments:
        blocks: the variables.
        mixture: distinct rows of the training mixture, `[n, d]`.
        weights: their weights, which sum to 1, `[n]`.
        is_private: a mask of the private rows, `[n]`.
        generated: the generated rows, `[m, d]`.
        views: for each set of variables that the private rows or a message have, a mask of the rows of all sources
            with at least these variables, `[n]`.
    """

    blocks: Sequence[Block]
    mixture: Matrix
    weights: Array
    is_private: NDArray[np.bool_]
    generated: Matrix
    views: Mapping[frozenset[str], NDArray[np.bool_]]


def is_compared(variable: Variable) -> bool:
    """Returns whether a variable has values that can be compared. Texts and other arrays of categories have none."""
    return variable.gap_of is None and not (variable.kind == "categorical" and variable.shape)


def compared_rows(sources: Sequence[Source], generated: Batch, rng: np.random.Generator) -> ComparedRows | None:
    """Returns the rows over the generated variables that any source has, or None if there is no such variable."""
    sample = sample_sources([s for s in sources if s.own], ROWS, rng)
    sample += sample_sources([s for s in sources if not s.own], ROWS, rng)
    if not sample:
        return None
    sizes = [len(source.batch) for source in sample]
    weights = row_weights(sample)
    weights /= weights.sum()
    batches = [*(source.batch for source in sample), generated]
    variables, encoded = [], []
    for variable in filter(is_compared, generated.space):
        values = np.concatenate([values_of(variable, rows) for rows in batches])
        if not np.isnan(values[: len(weights), 0]).all():
            variables.append(variable)
            is_categorical = variable.kind == "categorical"
            encoded.append(_one_hot(values, weights) if is_categorical else standardised(variable, values, weights))
    if not variables:
        return None
    ends = np.cumsum([columns.shape[1] for columns in encoded])
    blocks = list(map(Block, variables, np.split(np.arange(ends[-1]), ends[:-1]), strict=True))
    mixture, drawn = np.split(np.hstack(encoded), [len(weights)])
    is_private = np.repeat([source.own for source in sample], sizes)

    compared = frozenset(v.name for v in variables)
    own = {name for source in sample if source.own for name in source.batch.space.names}  # Gaps divide these rows.
    held = [compared.intersection(own if source.own else source.batch.space.names) for source in sample]
    views = {names: np.repeat([names <= others for others in held], sizes) for names in dict.fromkeys(held)}
    return ComparedRows(blocks, mixture, weights, is_private, drawn, views)


def effective_size(weights: Array) -> Array:
    """Returns the number of equally weighted rows that are as informative as rows with these weights, `[n, ...]`."""
    return np.asarray(weights.sum(axis=0) ** 2 / np.maximum((weights**2).sum(axis=0), 1e-300))


@lru_cache(maxsize=64)
def scattered(count: int, most: int) -> NDArray[np.intp]:
    """Returns at most `most` sorted positions below `count`. Even spacing would line up with the rows of an image."""
    return np.sort(np.random.default_rng(0).permutation(count)[:most])


def sample_sources(sources: Sequence[Source], most: int, rng: np.random.Generator) -> list[Source]:
    """Draws at most `most` distinct rows, in proportion to the weights of their sources."""
    total = math.fsum(source.weight for source in sources)
    if not total:
        return []
    sample = []
    for source, count in zip(sources, allocate([s.weight / total for s in sources], most, rng), strict=True):
        if count and len(source.batch):
            chosen = rng.permutation(len(source.batch))[:count]
            sample.append(Source(source.batch.select(chosen), total * count / most, source.own))
    return sample


def values_of(variable: Variable, rows: Batch) -> Array:
    """Returns the compared values of a variable, `[n, k]`, with NaN for missing ones."""
    kept = _compared_positions(variable)
    if variable.name not in rows.space:
        return np.full((len(rows), len(kept)), np.nan)
    values = rows[variable.name].reshape(len(rows), -1)[:, kept].astype(np.float64)
    if variable.kind == "count":  # Counts often have a long tail.
        values = np.log1p(values)
    indicator = rows.space._indicators.get(variable.name)
    return values if indicator is None else np.where(rows[indicator][:, None] == PRESENT, values, np.nan)


def standardised(variable: Variable, values: Array, weights: Array) -> Matrix:
    """Standardises the values of a numeric variable by the first rows, which have the `weights`. It overwrites them."""
    known = np.flatnonzero(~np.isnan(values[: len(weights), 0]))
    weights = weights[known] / weights[known].sum()
    sample = values[known]
    if len(variable.shape) < 2:  # Outliers must neither hide a shift nor decide an error.
        ordered, outliers = np.sort(sample, axis=0), len(sample) // 100
        sample = sample.clip(ordered[outliers], ordered[-1 - outliers])
    centre = weights @ sample
    sample -= centre
    scale = np.sqrt(np.einsum("n,nd,nd->d", weights, sample, sample))
    if len(variable.shape) > 1:
        scale = scale.clip(min=_SMALLEST_SCALE * _typical_scales(variable, scale, np.ptp(sample, axis=0)))
    values -= centre
    values /= np.where(scale > 1e-9 * np.abs(centre), scale, 1.0)
    return values.clip(-FARTHEST, FARTHEST, out=np.empty(values.shape, np.float32))


def worst_column(variable: Variable, errors: Array) -> int:
    """Returns the column whose error stands for a variable, given the errors of its compared values, `[k]`.

    In an array with several axes, single values matter little. It is represented by a high quantile of all errors, or
    by the median of a slice, such as a channel, if that is larger.
    """
    if len(variable.shape) < 2:
        return int(errors.argmax())
    candidates = [np.argsort(errors)[int(_OF_ARRAY * (len(errors) - 1))]]
    for columns in _slices(variable):
        candidates.append(columns[np.argsort(errors[columns])[(len(columns) - 1) // 2]])
    return int(max(candidates, key=errors.__getitem__))


def _typical_scales(variable: Variable, scales: Array, ranges: Array) -> Array:
    """Returns the root mean square of an array's scales for each value, or less if its slice has a smaller range.

    The lines of an image all span about the same range. The channels of a signal may have different units.
    """
    typical = np.full(len(scales), np.sqrt((scales**2).mean()))
    for columns in _slices(variable):
        if widest := ranges[columns].max():
            typical[columns] = typical[columns].clip(max=widest / _DEVIATIONS_IN_RANGE)
    return typical


def _compared_positions(variable: Variable) -> NDArray[np.intp]:
    return scattered(variable.size, _MOST_PIXELS if len(variable.shape) > 1 else _MOST_VALUES)


@lru_cache(maxsize=64)
def _slices(variable: Variable) -> list[NDArray[np.intp]]:
    """Returns the columns of each slice along each axis of an array, if enough of its values are compared."""
    coordinates = np.unravel_index(_compared_positions(variable), variable.shape)
    slices = [np.flatnonzero(axis == index) for axis in coordinates for index in np.unique(axis)]
    return [columns for columns in slices if len(columns) >= _FEWEST_OF_SLICE]


def _one_hot(values: Array, weights: Array) -> Matrix:
    """Encodes the categories that the first rows have, given the `weights` of these rows."""
    known = np.flatnonzero(~np.isnan(values[: len(weights), 0]))
    shares = np.bincount(values[known, 0].astype(np.int64), weights[known])
    present = np.argsort(-shares, kind="stable")[: np.count_nonzero(shares)]
    columns = values == present[:_MOST_CATEGORIES]
    if len(present) > _MOST_CATEGORIES:
        columns = np.column_stack([columns, ~columns.any(axis=1)])
    return np.where(np.isnan(values), np.nan, columns).astype(np.float32)
