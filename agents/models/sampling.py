"""Minibatches of rows from weighted sources."""

from collections.abc import Iterator, Sequence
from typing import final

import numpy as np
from numpy.typing import NDArray

from .accounting import sampling_rate
from .protocol import Source


def allocate(weights: Sequence[float], n: int, rng: np.random.Generator) -> NDArray[np.int64]:
    """Splits n rows among sources: source k gets n·w_k on average, always rounded up or down to a whole number.

    This is systematic sampling: one uniform number shifts the cumulated shares before they are cut to whole numbers.

    Arguments:
        weights: w_k ≥ 0, summing to 1, `[K]`.
        n: rows to give away.
        rng: random stream; one number is drawn.

    Returns:
        `[K]`, rows of each source, summing to n.

    Raises:
        ValueError: weights that are negative or do not sum to 1.

    >>> allocate([0.5, 0.25, 0.25], 8, np.random.default_rng(0))
    array([4, 2, 2])
    """
    shares = np.asarray(weights, np.float64)
    if not ((shares >= 0).all() and abs(shares.sum() - 1.0) <= 1e-9):
        raise ValueError(f"weights are {list(weights)}, expected numbers of at least 0 that sum to 1")
    edges = np.concatenate([[0.0], np.minimum(np.cumsum(shares), 1.0) * n])
    edges[-1] = n
    counts: NDArray[np.int64] = np.diff(np.floor(np.round(edges, 9) + rng.random())).astype(np.int64)
    return counts


def minibatches(
    sources: Sequence[Source], size: int, steps: int, rng: np.random.Generator
) -> Iterator[list[NDArray[np.int64]]]:
    """Positions of the rows that each of `steps` minibatches takes from each source.

    A minibatch of n rows takes n·α_k of source k on average (`allocate`). Rows of a source come in the order of a
    random permutation, drawn anew when it has been used up, so that no row is used twice before all were used once.

    Arguments:
        sources: what is learned from; their weights sum to 1.
        size: rows of a minibatch.
        steps: how many minibatches.
        rng: random stream.

    Yields:
        For each minibatch, one array of positions per source, `[n_k]`, with Σ n_k = size.

    Raises:
        ValueError: weights that are negative or do not sum to 1.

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


def _permutations(rows: int, needed: int, rng: np.random.Generator) -> NDArray[np.int64]:
    """`[needed]`, permutations of the rows, one after the other."""
    passes = -(-needed // rows)
    return np.concatenate([np.empty(0, np.int64), *(rng.permutation(rows) for _ in range(passes))])[:needed]


@final
class PrivateMinibatches:
    """Minibatches that hold each private row with a known probability, whatever other rows there are.

    Size and rate follow from what is public: weights, and numbers of rows.

    Arguments:
        sources: what is learned from; their weights sum to 1.
        size: B, the expected number of rows of a minibatch. It is lowered where the private rows' share of a
            minibatch would be more rows than there are.

    Attributes:
        rate: q, the largest probability of any private row to be in a minibatch.

    >>> from nashgossip.games import Space, Variable
    >>> batch = Space((Variable("x", "real"),)).batch({"x": np.zeros(60)})
    >>> filled = PrivateMinibatches([Source(batch, 0.25, own=True), Source(batch, 0.75)], 100)
    >>> filled.size, round(filled.rate, 3)
    (100, 0.417)
    >>> PrivateMinibatches([Source(batch, 1.0, own=True)], 100).size
    60
    """

    def __init__(self, sources: Sequence[Source], size: int) -> None:
        own = [(source.weight, len(source.batch)) for source in sources if source.own and source.weight > 0]
        most = min((rows / weight for weight, rows in own), default=float(size))
        self.sources = sources
        self.size = max(1, min(size, int(most * (1 + 1e-9))))
        self.rate = max((sampling_rate(weight, self.size, rows) for weight, rows in own), default=0.0)

    def picks(self, steps: int, rng: np.random.Generator) -> list[list[NDArray[np.int64]]]:
        """For each minibatch, one array of positions per source, `[n_k]`.

        A private row of source k is in a minibatch with probability w_k B / n_k, independently of all others (Poisson
        sampling). Rows of other players come as `minibatches` gives them.
        """
        all_picks = []
        for picks in minibatches(self.sources, self.size, steps, rng):
            for k, source in enumerate(self.sources):
                if source.own:
                    rate = min(sampling_rate(source.weight, self.size, len(source.batch)), self.rate)
                    picks[k] = np.flatnonzero(rng.random(len(source.batch)) < rate)
            all_picks.append(picks)
        return all_picks
