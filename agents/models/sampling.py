"""Weighted sources of rows, and minibatches from them."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import pairwise
from typing import final

import numpy as np

from ...games import Batch, Space, Variable
from ...games.space import over_space
from ...games.specs.classes import class_histogram
from .accounting import sampling_rate
from .protocol import Array, Indices, Source

_SKEW = 0.2
"""Label skew begins at this total variation distance between the class shares of private and received rows."""


def allocate(weights: Sequence[float] | Array, n: int, rng: np.random.Generator) -> Indices:
    """Divides n rows among the sources in proportion to their weights, with unbiased random rounding.

    Source k gets n·w_k rows, rounded up or down so that the expected number is exactly n·w_k. This is systematic
    sampling, in which one uniform number shifts the cumulative weights before they are rounded down.

    Arguments:
        weights: w_k ≥ 0, summing to 1, `[K]`.
        n: the total number of rows.
        rng: the random generator, from which one number is drawn.

    Returns:
        The number of rows of each source, `[K]`. These numbers sum to n.

    Raises:
        ValueError: the weights are negative or do not sum to 1.

    >>> allocate([0.5, 0.25, 0.25], 8, np.random.default_rng(0))
    array([4, 2, 2])
    """
    shares = np.asarray(weights, np.float64)
    if not ((shares >= 0).all() and abs(shares.sum() - 1.0) <= 1e-9):
        raise ValueError(f"weights are {shares.tolist()}, expected numbers of at least 0 that sum to 1")
    edges = np.concatenate([[0.0], np.minimum(np.cumsum(shares), 1.0) * n])
    edges[-1] = n
    counts: Indices = np.diff(np.floor(np.round(edges, 9) + rng.random())).astype(np.int64)
    return counts


def allocated_indices(weights: Array, n: int, rng: np.random.Generator) -> Indices:
    """Returns n sorted indices of rows or classes, in which k occurs as often as `allocate` decides for its weight."""
    return np.repeat(np.arange(len(weights)), allocate(weights, n, rng))


def stratified_picks(mixtures: Sequence[Sequence[Source]], uniform: Array) -> list[Indices]:
    """Samples n rows of each mixture by their weights, and returns their indices in each source of each mixture.

    The rows are laid along a line, on which each takes the length of its weight. One row is drawn from each of n equal
    parts of that line, so large sources take no longer. The picks of a mixture do not depend on the other mixtures.

    Arguments:
        mixtures: the sources of each player. Each has rows and a weight.
        uniform: random numbers in [0, 1), `[players, n]`.

    >>> from nashgossip.games import Space, Variable
    >>> batch = Space((Variable("x", "real"),)).batch({"x": [0.0, 1.0]})
    >>> stratified_picks([[Source(batch, 0.25), Source(batch, 0.5)]], np.full((1, 6), 0.5))
    [array([0, 1]), array([0, 0, 1, 1])]
    """
    n = uniform.shape[1]
    sources = [source for mixture in mixtures for source in mixture]
    lengths = np.array([len(source.batch) for source in sources])
    sizes = np.array(list(map(len, mixtures)))
    is_source = np.arange(sizes.max()) < sizes[:, None]
    weights = np.zeros((len(mixtures), 1 + sizes.max()))
    weights[:, 1:][is_source] = [source.weight for source in sources]
    sums = weights.cumsum(axis=1)
    bounds = sums / sums[:, -1:] * n

    points = np.arange(n) + uniform
    parts = np.minimum(bounds.astype(np.int64), n - 1)
    points_before = parts + (np.take_along_axis(uniform, parts, axis=1) < bounds - parts)
    counts = np.diff(points_before)[is_source]
    starts = bounds[:, :-1][is_source].repeat(counts)
    widths = np.diff(bounds)[is_source].repeat(counts)
    limits = lengths.repeat(counts)
    rows = np.minimum(((points.ravel() - starts) / widths * limits).astype(np.int64), limits - 1)
    return [rows[start:end] for start, end in pairwise([0, *counts.cumsum().tolist()])]


def minibatches(sources: Sequence[Source], size: int, steps: int, rng: np.random.Generator) -> Iterator[list[Indices]]:
    """Yields `steps` minibatches. Each minibatch holds the indices of the rows that it takes from each source.

    A minibatch of n rows takes n·α_k rows from source k in expectation (see `allocate`). Each source is traversed in a
    random order and reshuffled after each epoch, so no row is used twice before all have been used once.

    Arguments:
        sources: the training sources, whose weights sum to 1.
        size: the batch size.
        steps: the number of minibatches.
        rng: the random generator.

    Yields:
        For each minibatch, a list with one array of row indices per source. The lengths of the arrays sum to `size`.

    Raises:
        ValueError: the weights are negative or do not sum to 1.

    >>> from nashgossip.games import Space, Variable
    >>> batch = Space((Variable("x", "real"),)).batch({"x": [0.0, 1.0, 2.0]})
    >>> rows = list(minibatches([Source(batch, 1.0)], 3, 2, np.random.default_rng(0)))
    >>> [sorted(own.tolist()) for own, in rows]
    [[0, 1, 2], [0, 1, 2]]
    """
    weights = [source.weight for source in sources]
    counts = np.stack([allocate(weights, size, rng) for _ in range(steps)])
    orders = [_permutations(len(s.batch), int(n), rng) for s, n in zip(sources, counts.sum(axis=0), strict=True)]
    ends = np.cumsum(counts, axis=0)
    for used, stop in zip(ends - counts, ends, strict=True):
        yield [order[a:b] for order, a, b in zip(orders, used, stop, strict=True)]


def _permutations(rows: int, needed: int, rng: np.random.Generator) -> Indices:
    """Returns the first `needed` row indices of a concatenation of random permutations."""
    passes = -(-needed // rows)
    return np.concatenate([np.empty(0, np.int64), *(rng.permutation(rows) for _ in range(passes))])[:needed]


@final
class PrivateMinibatches:
    """Poisson-sampled minibatches for DP-SGD. Each private row is included independently with a known probability.

    The batch size and the sampling rate depend only on public values, namely the weights and the numbers of rows.

    Arguments:
        sources: the training sources, whose weights sum to 1.
        size: B, the expected batch size. It is reduced if a minibatch would need more private rows than there are.
        max_rate: the highest sampling rate that is allowed. B is reduced to respect it, so that the sources keep their
            weights.

    Attributes:
        rate: q, the largest probability that any private row is in a minibatch.

    >>> from nashgossip.games import Space, Variable
    >>> batch = Space((Variable("x", "real"),)).batch({"x": np.zeros(60)})
    >>> filled = PrivateMinibatches([Source(batch, 0.25, own=True), Source(batch, 0.75)], 100)
    >>> filled.size, round(filled.rate, 3)
    (100, 0.417)
    >>> PrivateMinibatches([Source(batch, 1.0, own=True)], 100).size
    60
    """

    def __init__(self, sources: Sequence[Source], size: int, max_rate: float = 1.0) -> None:
        own = [(source.weight, len(source.batch)) for source in sources if source.own and source.weight > 0]
        most = min((max_rate * rows / weight for weight, rows in own), default=float(size))
        self.sources = sources
        self.size = max(1, min(size, int(most * (1 + 1e-9))))
        rate = max((sampling_rate(weight, self.size, rows) for weight, rows in own), default=0.0)
        self.rate = min(rate, max_rate)  # Rounding, or a batch of one row, can leave the rate above the limit.

    def picks(self, steps: int, rng: np.random.Generator) -> list[list[Indices]]:
        """Returns, for each minibatch, one array of row indices per source, `[n_k]`.

        A private row of source k is in a minibatch with probability w_k B / m_k, independently of all other rows
        (Poisson sampling). Here B is the batch size, w_k is the weight of the source, and m_k is its number of rows.
        Received rows are sampled as in `minibatches`.
        """
        all_picks = []
        for picks in minibatches(self.sources, self.size, steps, rng):
            for k, source in enumerate(self.sources):
                if source.own:
                    rate = min(sampling_rate(source.weight, self.size, len(source.batch)), self.rate)
                    picks[k] = np.flatnonzero(rng.random(len(source.batch)) < rate)
            all_picks.append(picks)
        return all_picks


def row_weights(sources: Sequence[Source]) -> Array:
    """Returns the weight of each row of the concatenated sources, `[n]`. The rows of a source share its weight."""
    return np.repeat([s.weight / len(s.batch) for s in sources], [len(s.batch) for s in sources])


def class_weights(sources: Sequence[Source], label: str | None) -> Array:
    """Returns the total weight of each class, `[classes]`, or a scalar 0 if no source has the label.

    These are the class shares of the training mixture if all sources have the label. With the label None, all rows form
    one class.

    >>> from nashgossip.games import Space, Variable
    >>> space = Space((Variable("c", "categorical", categories=3),))
    >>> class_weights([Source(space.batch({"c": [0, 1]}), 0.5), Source(space.batch({"c": [1]}), 0.5)], "c").tolist()
    [0.25, 0.75, 0.0]
    """
    if label is None:
        return np.array([sum(source.weight for source in sources)])
    return np.asarray(sum(s.weight * class_histogram(s.batch, label) for s in sources if label in s.batch.space))


def mixture_shares(sources: Sequence[Source], label: str) -> Array:
    """Returns the class shares of sources that all have the label. Private rows are counted only once."""
    count = partial(class_histogram, label=label)
    total = sum(s.weight * (s.batch.known(label, count) if s.own else count(s.batch)) for s in sources)
    return np.asarray(total / sum(source.weight for source in sources))


def has_label_skew(sources: Sequence[Source], label: str) -> bool:
    """Returns whether the private rows have clearly different class shares than the received rows."""
    own, received = (class_weights([s for s in sources if s.own == own], label) for own in (True, False))
    if not own.any() or not received.any():
        return False
    return bool(np.abs(own / own.sum() - received / received.sum()).sum() / 2 > _SKEW)


def rows_over(space: Space, batch: Batch) -> Batch | None:
    """Returns the rows with only the variables of `space`, or None if they have none of these."""
    shared = tuple(v for v in space if v.name in batch.space)
    if not shared:
        return None
    if all(v == batch.space[v.name] for v in shared):
        return batch.restrict(Space(shared))
    return over_space(Space(shared), batch)  # the generator may have other bounds


def classes_or(batch: Batch, label: Variable | None, unknown: int) -> Indices:
    """Returns the class of each row, `[n]`, or `unknown` for all rows of a batch without the label."""
    if label is None or label.name not in batch.space:
        return np.full(len(batch), unknown)
    return batch[label.name].astype(np.int64)


def classes_of(batch: Batch, label: str | None) -> Indices:
    """Returns the class of each row, `[n]`. Without a label, all rows have the class 0."""
    return np.zeros(len(batch), np.int64) if label is None else batch[label].astype(np.int64)
