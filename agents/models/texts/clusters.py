"""Divides texts into clusters that differ as much as languages do."""

from collections import deque
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..numerics import normalised
from ..protocol import Array, Mask

_BUCKETS = 4093
"""The number of hashed trigrams of bytes, which is prime."""

_SMALLEST_GAIN = 0.04
"""The gain in nats per trigram for which a cluster is split. Languages gain more, and topics of one language less."""

_FEWEST_TEXTS = 30
"""The number of distinct texts that a cluster needs. A model of fewer texts would mostly copy them."""

_MOST_CLUSTERS = 32
_ITERATIONS = 8


def cluster_texts(texts: NDArray[np.int32], rng: np.random.Generator) -> NDArray[np.intp]:
    """Returns the cluster of each row of bytes, `[n]`.

    A cluster is split in two if two distributions of trigrams predict held-out texts clearly better than one.
    """
    rows = np.ascontiguousarray(texts, np.uint8).view(f"V{texts.shape[1]}").ravel()
    _, first, place = np.unique(rows, return_index=True, return_inverse=True)
    counts = _trigram_counts(texts[first])
    clusters = np.zeros(len(first), np.intp)
    unsplit = deque([0])
    while unsplit and clusters.max() + 1 < _MOST_CLUSTERS:
        cluster = unsplit.popleft()
        members = np.flatnonzero(clusters == cluster)
        second = _split(counts[members], rng)
        if second is not None:
            new = int(clusters.max()) + 1
            clusters[members[second]] = new
            unsplit += [cluster, new]
    return clusters[place]


def _split(counts: Any, rng: np.random.Generator) -> Mask | None:
    """Returns which texts form a second cluster, or None if one suffices. The method is hard EM on half of them."""
    n = counts.shape[0]
    if n < 2 * _FEWEST_TEXTS:
        return None
    training, held_out = (counts[half] for half in np.array_split(rng.permutation(n), 2))
    sides = _principal_scores(training, rng) > 0
    for _ in range(_ITERATIONS):
        logs = np.stack([_log_frequencies(training, ~sides), _log_frequencies(training, sides)], axis=1)
        sides = (training @ logs).argmax(axis=1) == 1
    whole = _log_frequencies(training, np.ones_like(sides))
    gain = (held_out @ logs).max(axis=1).sum() - (held_out @ whole).sum()
    second = np.asarray((counts @ logs).argmax(axis=1) == 1)
    is_large = _FEWEST_TEXTS <= second.sum() <= n - _FEWEST_TEXTS
    return second if is_large and gain > _SMALLEST_GAIN * held_out.sum() else None


def _principal_scores(counts: Any, rng: np.random.Generator) -> Array:
    """Returns each text's position on the first axis of a correspondence analysis, by power iteration."""
    lengths, totals = counts.sum(axis=1) + 1.0, counts.sum(axis=0) + 1.0
    scores = rng.normal(size=len(lengths))
    for _ in range(2 * _ITERATIONS):
        scores = counts @ (scores @ counts / totals) / lengths
        scores -= np.average(scores, weights=lengths)
    return scores


def _log_frequencies(counts: Any, chosen: Mask) -> Array:
    return np.log(normalised(chosen.astype(float) @ counts + 0.5))


def _trigram_counts(texts: NDArray[np.int32]) -> Any:
    """Returns a sparse matrix, `[n, buckets]`."""
    from scipy.sparse import csr_array

    rows, starts = np.nonzero(texts[:, 2:])
    codes = (257 * (257 * texts[rows, starts] + texts[rows, starts + 1]) + texts[rows, starts + 2]) % _BUCKETS
    return csr_array((np.ones(len(codes)), (rows, codes)), (len(texts), _BUCKETS))
