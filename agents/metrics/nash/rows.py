"""Samples of a training mixture and of generated rows, as matrices over the same columns."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Variable
from ....games.metadata.grid import PRESENT
from ...models.protocol import Array, Source
from ...models.sampling import allocate

ROWS = 600
"""The largest number of generated rows, of private rows and of received rows that are compared."""

FEWEST_ROWS = 20

_MOST_CATEGORIES = 50
"""The number of categories of a variable that get a column. The rarer ones count as one."""

_MOST_PIXELS, _MOST_VALUES = 300, 2048
"""The number of values of an image, and of a vector, that are compared."""

_SMALLEST_SCALE = 0.5
"""The smallest scale of an image's pixel relative to the typical one, so that nearly constant pixels count little."""

_FARTHEST = 5.0
"""The bound on standardised values."""

Matrix: TypeAlias = NDArray[np.float32]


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
    """Returns whether a variable can be compared. Texts and other arrays of categories cannot."""
    return variable.gap_of is None and not (variable.kind == "categorical" and variable.shape)


def compared_rows(sources: Sequence[Source], generated: Batch, rng: np.random.Generator) -> ComparedRows | None:
    """Returns the rows over the generated variables that any source has, or None if there is no such variable."""
    sample = _sample([s for s in sources if s.own], rng) + _sample([s for s in sources if not s.own], rng)
    if not sample:
        return None
    sizes = [len(source.batch) for source in sample]
    weights = np.repeat([source.weight for source in sample], sizes) / np.repeat(sizes, sizes)
    weights /= weights.sum()
    batches = [*(source.batch for source in sample), generated]
    indicators = [{v.gap_of: v.name for v in rows.space} for rows in batches]
    variables, encoded = [], []
    for variable in filter(is_compared, generated.space):
        values = np.concatenate(list(map(partial(_values, variable), batches, indicators)))
        if not np.isnan(values[: len(weights), 0]).all():
            variables.append(variable)
            encoded.append(_encoded(variable, values, weights))
    if not variables:
        return None
    ends = np.cumsum([columns.shape[1] for columns in encoded])
    blocks = list(map(Block, variables, np.split(np.arange(ends[-1]), ends[:-1])))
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


def _sample(sources: Sequence[Source], rng: np.random.Generator) -> list[Source]:
    """Draws at most `ROWS` distinct rows, in proportion to the weights of their sources."""
    total = math.fsum(source.weight for source in sources)
    if not total:
        return []
    sample = []
    for source, count in zip(sources, allocate([s.weight / total for s in sources], ROWS, rng), strict=True):
        if count and len(source.batch):
            chosen = rng.permutation(len(source.batch))[:count]
            sample.append(Source(source.batch.select(chosen), total * count / ROWS, source.own))
    return sample


def _values(variable: Variable, rows: Batch, indicators: Mapping[str | None, str]) -> Array:
    """Returns the compared values of a variable, `[n, k]`, with NaN for missing ones, which `indicators` mark."""
    kept = scattered(variable.size, _MOST_PIXELS if len(variable.shape) > 1 else _MOST_VALUES)
    if variable.name not in rows.space:
        return np.full((len(rows), len(kept)), np.nan)
    values = rows[variable.name].reshape(len(rows), -1)[:, kept].astype(np.float64)
    if variable.kind == "count":  # Counts often have a long tail.
        values = np.log1p(values)
    indicator = indicators.get(variable.name)
    return values if indicator is None else np.where(rows[indicator][:, None] == PRESENT, values, np.nan)


def _encoded(variable: Variable, values: Array, weights: Array) -> Matrix:
    """Returns the columns of a variable, given its values in the rows that have the `weights`, and in further rows."""
    known = np.flatnonzero(~np.isnan(values[: len(weights), 0]))
    weights = weights[known] / weights[known].sum()
    if variable.kind == "categorical":
        shares = np.bincount(values[known, 0].astype(np.int64), weights)
        frequent = np.argsort(-shares, kind="stable")[: min(np.count_nonzero(shares), _MOST_CATEGORIES)]
        return np.where(np.isnan(values), np.nan, values == frequent).astype(np.float32)
    sample = values[known]
    if len(variable.shape) < 2:  # Outliers must neither hide a shift nor decide an error.
        ordered, outliers = np.sort(sample, axis=0), len(sample) // 100
        sample = sample.clip(ordered[outliers], ordered[-1 - outliers])
    centre = weights @ sample
    sample -= centre
    scale = np.sqrt(np.einsum("n,nd,nd->d", weights, sample, sample))
    if len(variable.shape) > 1:
        scale = scale.clip(min=_SMALLEST_SCALE * np.sqrt((scale**2).mean()))
    values -= centre
    values /= np.where(scale > 1e-9 * np.abs(centre), scale, 1.0)
    return values.clip(-_FARTHEST, _FARTHEST, out=np.empty(values.shape, np.float32))
