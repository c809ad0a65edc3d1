"""A fitted mixture: its fit to complete rows, its density and its samples."""

import copy
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.special import softmax

from ....games import Batch, Space, Variable
from ....games.space import with_integers
from ..protocol import Array, Source, State, TooFewRowsError
from .clustering import effective_rows, partition
from .columns import Columns, Indices, Scale
from .component import Component
from .copies import Fingerprints, fingerprints, identifying
from .pooling import pooled_components

ANY_CLASS = -1
"""The label of rows whose class is not given, and of components that were fitted to such rows."""

_RECEIVED_ROWS_PER_CLUSTER, _RECEIVED_RANK = 125, 32
"""The least capacity of a class without private rows. A finer fit than the sender's loses less of what it relays."""

_MOST_CLUSTERS = 64
"""The largest number of clusters of one class."""

_FEWEST_VARYING = 8
"""The number of values of an image that must vary within a component. With fewer, its samples would be copies."""

_TOO_FEW_ROWS = (
    "no class has two rows that differ (for images, in at least 8 values), expected at least one such class: the model "
    "would publish its training rows; give the player more rows"
)

_REDRAWS = 100
_BLOCK = 256
"""The number of rows that are scored or drawn together, so that they stay in the processor's cache."""


@dataclass(frozen=True, eq=False)
class Mixture:
    """The components of all classes.

    Arguments:
        known: the sorted fingerprints of the training rows, for each variable that is large enough to identify a row.
    """

    columns: Columns
    components: tuple[Component, ...]
    known: dict[str, Fingerprints]

    @staticmethod
    def fit(
        columns: Columns,
        sources: Sequence[Source],
        labels: Sequence[Indices],
        rng: np.random.Generator,
        *,
        rows_per_cluster: int,
        rank: int,
    ) -> "Mixture":
        """Fits a mixture to sources that have the given labels. A variable that they all lack is constant.

        Raises:
            ValueError: no class has two rows that differ enough.
        """
        # Neighbours send a constant for a variable that they have never seen. It identifies nobody.
        large = identifying(v for v, scale, _ in columns if len(scale.levels) != 1)
        if all(len(scale.levels) == 1 for scale in columns.scales):
            large = identifying(v for v in columns.variables if v.name in sources[0].batch.space)
        prints = {v.name: [fingerprints(s.batch[v.name]) for s in sources] for v in large}
        components: list[Component] = []
        for label in np.unique(np.concatenate(labels)).tolist():
            chosen = [np.flatnonzero(y == label) for y in labels]
            x = columns.stacked([s.batch for s in sources], chosen)
            counts = [len(rows) for rows in chosen]
            weights = np.repeat([s.weight / len(s.batch) for s in sources], counts)
            own, total = np.repeat([s.own for s in sources], counts), weights.sum()
            if large:  # Repeats of a row would pass for a cluster of many rows.
                keys = sum(np.concatenate([p[r] for p, r in zip(ps, chosen, strict=True)]) for ps in prints.values())
                first = np.sort(np.unique(keys, return_index=True)[1])
                if len(first) < len(x):
                    x, own, weights = x[first], own[first], weights[first] * (total / weights[first].sum())
            if len(x) < 2:
                continue
            rows, factors = effective_rows(weights), rank if own.any() else max(rank, _RECEIVED_RANK)
            k = rows / min(rows_per_cluster, _RECEIVED_ROWS_PER_CLUSTER)
            if own.any():
                k = min(k, min(rows, total / weights[own].max()) / rows_per_cluster)
            k = int(np.clip(round(k), 1, _MOST_CLUSTERS))
            for inside in partition(x, weights, k, max(rows / k / 4, 5), rng):
                component = Component.fit(
                    label, x[inside], weights[inside], columns, factors, bool(own[inside].any()), rng
                )
                varies = (component.codes[:, 0] != component.codes[:, -1])[columns.mask(prints)]
                if varies.sum() >= _FEWEST_VARYING if large else (x[inside] != x[inside[0]]).any() or len(inside) > 2:
                    components.append(component)
        if not components:
            raise TooFewRowsError(_TOO_FEW_ROWS)
        known = {name: np.unique(np.concatenate(parts)) for name, parts in prints.items()}
        return Mixture(columns, tuple(components), known)

    @staticmethod
    def fit_pooled(
        columns: Columns, sources: Sequence[Source], labels: Sequence[Indices], rng: np.random.Generator
    ) -> "Mixture":
        """Fits one component to each class, from sources that may lack variables and labels; see `pooled_components`.

        Raises:
            ValueError: all rows are equal.
        """
        rows = {v.name: [s.batch[v.name] for s in sources if v.name in s.batch.space] for v in columns.variables}
        varying = [v for v in columns.variables if any((x != rows[v.name][0][0]).any() for x in rows[v.name])]
        if not varying:
            raise TooFewRowsError(_TOO_FEW_ROWS)
        known = {v.name: np.unique(np.concatenate([*map(fingerprints, rows[v.name])])) for v in identifying(varying)}
        return Mixture(columns, tuple(pooled_components(columns, sources, labels, rng)), known)

    @property
    def labels(self) -> Indices:
        """The class of each component, `[K]`."""
        return np.array([c.label for c in self.components])

    @property
    def shares(self) -> Array:
        """The probability of each component, `[K]`."""
        weights = np.array([c.weight for c in self.components])
        return np.asarray(weights / weights.sum())

    def log_joint(self, batch: Batch, labels: Indices) -> Array:
        """Returns log p(component, standardised values of the batch), `[n, K]`.

        The entry is −∞ if the row and the component have different classes.
        """
        seen, joint = self.columns.mask(batch.space), np.full((len(batch), len(self.components)), -np.inf)
        x = np.ascontiguousarray(self.columns.standardised(batch)[:, seen]) if seen.any() else None
        for k, (component, share) in enumerate(zip(self.components, self.shares, strict=True)):
            rows = np.flatnonzero((labels == component.label) | (labels == ANY_CLASS) | (component.label == ANY_CLASS))
            joint[rows, k] = np.log(share)
            if x is not None and len(rows):
                gaussian = component.gaussian(self.columns, seen)
                for block in _blocks(rows):
                    joint[block, k] += gaussian.log_density(x[block])
        return joint

    def draw(self, given: Batch, labels: Indices, rng: np.random.Generator) -> tuple[dict[str, NDArray[Any]], Indices]:
        """Draws the variables that `given` lacks, and returns them with the class of each row.

        A row with a copy of a training image is drawn again. Each label must be `ANY_CLASS` or have a component.

        Raises:
            ValueError: a row was a copy each time.
        """
        seen = self.columns.mask(given.space)
        x = self.columns.standardised(given)[:, seen] if seen.any() else None
        cumulative = softmax(self.log_joint(given, labels), axis=1).cumsum(axis=1)
        wanted = [v for v in self.columns.variables if v.name not in given.space]
        values = {v.name: np.empty((len(given), *v.shape), v.dtype) for v in wanted}
        chosen, pending = np.empty(len(given), np.int64), np.arange(len(given))
        for _ in range(_REDRAWS):
            chosen[pending] = (cumulative[pending] <= rng.random((len(pending), 1)) * cumulative[pending, -1:]).sum(1)
            copied = np.zeros(len(given), bool)
            for k in np.unique(chosen[pending]) if wanted else ():
                component = self.components[k]
                for rows in _blocks(pending[chosen[pending] == k]):
                    if x is None:
                        factors = rng.standard_normal((len(rows), component.rank), np.float32)
                    else:
                        factors = component.gaussian(self.columns, seen).draw_factors(x[rows], rng)
                    drawn = component.draw(factors, self.columns, rng)
                    for v in wanted:
                        drawn[v.name] = with_integers(v, drawn[v.name])
                        values[v.name][rows] = drawn[v.name].reshape(len(rows), *v.shape)
                        if (known := self.known.get(v.name)) is not None:
                            prints = fingerprints(drawn[v.name])
                            copied[rows] |= known.take(np.searchsorted(known, prints), mode="clip") == prints
            pending = np.flatnonzero(copied)
            if not len(pending):
                return values, np.where(labels == ANY_CLASS, self.labels[chosen], labels)
        raise ValueError(
            f"the model drew copies of its training rows {_REDRAWS} times in succession, expected new rows; give the "
            "player more rows that differ from each other"
        )

    def state(self) -> State:
        """Returns a copy of the parameters as plain values."""
        return {
            "scales": [asdict(scale) for scale in self.columns.scales],
            "components": [asdict(component) for component in self.components],
            "known": {name: prints.copy() for name, prints in self.known.items()},
        }

    @staticmethod
    def load(variables: tuple[Variable, ...], state: State) -> "Mixture":
        """Returns the mixture over these variables that a result of `state()` describes."""
        saved = copy.deepcopy(state)
        columns = Columns(variables, tuple(Scale(**scale) for scale in saved["scales"]))
        return Mixture(columns, tuple(Component(**c) for c in saved["components"]), dict(saved["known"]))


def no_variables(n: int) -> Batch:
    """Returns n rows that have none of a model's variables."""
    return Space((Variable("", "binary"),)).batch({"": np.zeros(n, np.uint8)})


def _blocks(rows: Indices) -> list[Indices]:
    return [rows[start : start + _BLOCK] for start in range(0, len(rows), _BLOCK)]
