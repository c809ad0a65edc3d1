"""The training rows of one class, and the capacity that they get."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from ..protocol import Array, Indices, Mask, Matrix, Source
from .clustering import effective_rows, partition
from .columns import Columns
from .copies import Fingerprints

_RECEIVED_ROWS_PER_CLUSTER, _RECEIVED_RANK = 125, 32
"""The least capacity of a class without private rows. A finer fit than the sender's loses less of what it relays."""

MAX_CLUSTERS = 64
"""The default limit on the number of clusters of one class."""

FEWEST_CLUSTERED = 600.0
"""The rows, for each unit of a noise multiplier, below which noisy moments show no clusters within a class."""


@dataclass(frozen=True, eq=False)
class ClassRows:
    """The standardised rows `x`, `[n, d]`, their `weights` with the sum `total`, and the mask of the private ones."""

    x: Matrix
    weights: Array
    total: float
    own: Mask

    @staticmethod
    def of(
        columns: Columns,
        sources: Sequence[Source],
        chosen: Sequence[Indices],
        prints: Mapping[str, Sequence[Fingerprints]],
    ) -> ClassRows:
        """Joins the `chosen` rows of each source. Rows with equal fingerprints count once, not as a cluster of many."""
        x = columns.stacked([source.batch for source in sources], chosen)
        counts = [len(rows) for rows in chosen]
        weights = np.repeat([s.weight / len(s.batch) for s in sources], counts)
        own = np.repeat([s.own for s in sources], counts)
        total = weights.sum()
        if prints:
            keys = sum(np.concatenate([p[r] for p, r in zip(ps, chosen, strict=True)]) for ps in prints.values())
            first = np.sort(np.unique(keys, return_index=True)[1])
            if len(first) < len(x):
                return ClassRows(x[first], weights[first] * (total / weights[first].sum()), total, own[first])
        return ClassRows(x, weights, total, own)

    def rank(self, requested: int) -> int:
        """Returns the number of factors of a cluster."""
        return requested if self.own.any() else max(requested, _RECEIVED_RANK)

    def clusters(self, rows_per_cluster: int, max_clusters: int, rng: np.random.Generator) -> list[Indices]:
        """Returns the positions of the rows of each cluster. A single row gets no cluster."""
        if len(self.x) < 2:
            return []
        rows = effective_rows(self.weights)
        count = rows / min(rows_per_cluster, _RECEIVED_ROWS_PER_CLUSTER)
        if self.own.any():
            count = min(count, min(rows, self.total / self.weights[self.own].max()) / rows_per_cluster)
        k = int(np.clip(round(count), 1, max_clusters))
        return partition(self.x, self.weights, k, max(rows / k / 4, 5), rng)
