"""The rows that a player passes on, instead of rows of a mixture that was fitted to them."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....games import Batch, Space
from .....games.variables.variable import holds_integers
from ...numerics import normalised
from ...protocol import Array, Source, State
from ...sampling import allocate, allocated_indices, class_weights, classes_of
from ..mixture import ANY_CLASS, MATCHED_VARIANCE, Mixture, no_variables

_FEWEST_ROWS, _FEWEST_PER_CLASS = 2000, 50
"""The smallest size of a pool, and of each of its classes."""


@final
@dataclass(frozen=True, eq=False)
class Pool:
    """A sample of α_ii q_i + Σ_j α_ij p_j, where q_i is the release, and received rows stand for the p_j.

    It has equally many `rows` of each class, and `shares` holds the probabilities of the classes. A refit at each hop
    would distort the releases.
    """

    rows: Batch
    label: str | None
    shares: Array
    released: float  # The variance of its class means, relative to that of as many independent rows.

    @staticmethod
    def of(
        space: Space,
        release: Mixture,
        weight: float,
        received: Sequence[Source],
        rng: np.random.Generator,
        *,
        keep_means: bool,
    ) -> Pool:
        """Mixes a release that has the given weight with sources. All of them must have every variable of `space`.

        With `keep_means`, the chosen rows of a class are shifted to the mean of those from which they were chosen. This
        suits a tight budget, which leaves little but the class means. It moves values off their levels.
        """
        label = space.labels[0] if space.labels else None
        classes = 1 if label is None else space[label].categories or 1
        labels = [classes_of(source.batch, label) for source in received]
        of_release = weight * np.bincount(release.labels.clip(min=0), release.shares, classes)
        masses = of_release + class_weights(received, label)
        total = max(_FEWEST_ROWS, sum(map(len, labels)) // 2)
        size = max(total // int(np.count_nonzero(masses)), _FEWEST_PER_CLASS)

        parts = []
        for c in np.flatnonzero(masses).tolist():
            new = int(allocate([of_release[c] / masses[c], 1 - of_release[c] / masses[c]], size, rng)[0])
            if new:
                wanted = np.full(new, ANY_CLASS if label is None else c)
                parts.append(release.draw(no_variables(new), wanted, rng)[0] | ({label: wanted} if label else {}))
            if new < size:
                having = [(s, y) for s, y in zip(received, labels, strict=True) if (y == c).any()]
                rows = [s.batch if (y == c).all() else s.batch.select(np.flatnonzero(y == c)) for s, y in having]
                weights = np.repeat([s.weight / len(y) for s, y in having], list(map(len, rows)))
                parts.append(_resampled(space, rows, weights, size - new, rng, keep_means))
        arrays = {name: np.concatenate([part[name] for part in parts]) for name in space.names}
        variance = float(weight / masses.sum())
        if not keep_means:  # The received rows were drawn without replacement.
            passed_on = 1 - variance
            variance = MATCHED_VARIANCE * variance + passed_on * max(1 - passed_on * total / sum(map(len, labels)), 0)
        return Pool(space.batch(arrays), label, normalised(masses), variance)

    def draw(self, wanted: int | Batch, rng: np.random.Generator) -> Batch:
        """Returns a number of rows, or one row for each given label. No row is repeated before all others are used."""
        if isinstance(wanted, Batch):
            labels = classes_of(wanted, self.label)
        else:
            labels = rng.permutation(allocated_indices(self.shares, wanted, rng))
        own = classes_of(self.rows, self.label)
        chosen = np.empty(len(labels), np.int64)
        for c in np.unique(labels):
            chosen[labels == c] = np.resize(rng.permutation(np.flatnonzero(own == c)), np.count_nonzero(labels == c))
        return self.rows.select(chosen)

    def variance(self, n: int) -> float:
        """Returns the approximate variance of a mean over n drawn rows, relative to that over independent ones."""
        drawn = n / len(self.rows)
        return self.released * drawn + max(1 - drawn, 0.0)

    def sources(self) -> list[Source]:
        """Returns the rows of each class, with its probability as their weight."""
        own = classes_of(self.rows, self.label)
        return [Source(self.rows.select(np.flatnonzero(own == c)), float(self.shares[c])) for c in np.unique(own)]

    def state(self) -> State:
        """Returns the rows and the shares as arrays."""
        rows = {name: np.array(x) for name, x in self.rows.arrays.items()}
        return {"rows": rows, "shares": self.shares.copy(), "released": self.released}

    @staticmethod
    def load(space: Space, state: State) -> Pool:
        """Restores a result of `state()`."""
        label = space.labels[0] if space.labels else None
        return Pool(space.batch(state["rows"]), label, np.array(state["shares"]), state.get("released", 0.0))


def _resampled(
    space: Space, batches: Sequence[Batch], weights: Array, n: int, rng: np.random.Generator, keep_mean: bool
) -> dict[str, NDArray[Any]]:
    """Draws n rows by their weights. With `keep_mean`, real values are shifted to their mean, within their range."""
    weights = normalised(weights)
    order = rng.permutation(len(weights))
    chosen = np.repeat(order, allocate(weights[order], n, rng))
    arrays = {}
    for variable in space:
        values = np.concatenate([batch[variable.name] for batch in batches])
        arrays[variable.name] = drawn = values[chosen]
        if keep_mean and variable.kind == "real" and not holds_integers(variable):
            drawn += np.tensordot(weights, values, 1) - drawn.mean(axis=0)
            np.clip(drawn, values.min(axis=0), values.max(axis=0), out=drawn)
    return arrays
