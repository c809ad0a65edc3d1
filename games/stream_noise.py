"""The noise that comes from resampling private rows, and its correlation between players."""

from collections.abc import Sequence

import numpy as np

from .families.base import Array, ExponentialFamily
from .player_spec import PlayerSpec
from .space import Batch

_MOST_POSITIONS = 16_384
"""The largest number of positions at which rows are compared. Beyond it, a correlation has an error of about 0.01."""

_BLOCK = 2**22
"""The number of statistics that are held in memory at once."""


def row_variances(specs: Sequence[PlayerSpec], family: ExponentialFamily, anchors: Array) -> Array:
    """Returns the variance of the statistics of one row of each player's stream, averaged over the statistics, `[N]`.

    It is that of the private rows, which the family need not fit. If they are not in this process, it is the family's.
    """
    variances = np.array(family.variance(anchors).mean(axis=-1))
    of_batch: dict[int, float] = {}  # Players with a shared stream have one batch.
    for k, spec in enumerate(specs):
        if spec.stream is not None and spec.parts:
            batch = spec.parts[0]
            if id(batch) not in of_batch:
                of_batch[id(batch)] = _variance(batch, family)
            variances[k] = of_batch[id(batch)]
    return variances


def stream_correlations(specs: Sequence[PlayerSpec], family: ExponentialFamily) -> Array:
    """Returns the correlation between the sampling errors of the players' streams in the same move, `[N, N]`.

    Shared streams use the same uniform numbers u, and a player with n rows takes row ⌊u n⌋. Their errors are therefore
    as correlated as the rows at the same relative position: fully for equal rows, and hardly for unrelated ones.
    Streams of r ≤ r' rows have r numbers in common, which gives a factor √(r / r'). A player whose rows are not in this
    process counts as uncorrelated.
    """
    correlations = np.eye(len(specs))
    drawn = {k: s.stream.rows for k, s in enumerate(specs) if s.stream is not None and s.stream.shared and s.parts}
    if len(drawn) < 2:
        return correlations
    batches = [specs[k].parts[0] for k in drawn]  # a family has complete rows, in one batch
    digests = {key: batch.digest() for key, batch in {id(batch): batch for batch in batches}.items()}
    distinct = {digests[id(batch)]: batch for batch in batches}
    rows = np.array(list(drawn.values()))
    shared = np.sqrt(np.minimum.outer(rows, rows) / np.maximum.outer(rows, rows))
    if len(distinct) > 1:
        groups = np.searchsorted(keys := sorted(distinct), [digests[id(batch)] for batch in batches])
        shared *= _row_correlations([distinct[key] for key in keys], family)[np.ix_(groups, groups)]
    correlations[np.ix_(list(drawn), list(drawn))] = shared
    return correlations


def _variance(batch: Batch, family: ExponentialFamily) -> float:
    mean = family.mean_statistics(batch)
    step = max(1, _BLOCK // mean.size)
    total = 0.0
    for start in range(0, len(batch), step):
        rows = batch.select(np.arange(start, min(start + step, len(batch))))
        total += float(np.square(family.statistics(rows) - mean).sum())
    return total / (len(batch) * mean.size)


def _row_correlations(batches: Sequence[Batch], family: ExponentialFamily) -> Array:
    """Returns the correlation of the rows at the same relative position in K batches, over all statistics, `[K, K]`."""
    edges = np.unique(np.concatenate([np.arange(n + 1) / n for n in set(map(len, batches))]))
    positions, weights = (edges[:-1] + edges[1:]) / 2, np.diff(edges)
    if len(positions) > _MOST_POSITIONS:
        positions, weights = np.random.default_rng(0).random(_MOST_POSITIONS), np.ones(_MOST_POSITIONS)
    means = np.stack([family.mean_statistics(batch) for batch in batches])
    products, step = np.zeros((len(batches), len(batches))), max(1, _BLOCK // means.size)
    for block in (slice(start, start + step) for start in range(0, len(positions), step)):
        values = np.stack([family.statistics(b.select((positions[block] * len(b)).astype(int))) for b in batches])
        centred = ((values - means[:, None]) * np.sqrt(weights[block, None])).reshape(len(batches), -1)
        products += centred @ centred.T
    scale = np.sqrt(np.outer(np.diag(products), np.diag(products)))
    return np.asarray(np.divide(products, scale, out=np.eye(len(batches)), where=scale > 0))
