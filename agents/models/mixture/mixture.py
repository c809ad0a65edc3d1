"""A fitted mixture: its fit to complete rows, its density and its samples."""

import copy
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.special import softmax

from ....games import Batch, Space, Variable
from ....games.variables.variable import with_integers
from ....topology._support.values.blocks import blocks_of
from ..numerics import normalised
from ..protocol import Array, Indices, Mask, Matrix, Source, State, TooFewRowsError
from ..states import restored
from .class_rows import ClassRows
from .columns import Columns, Scale
from .component import Component
from .copies import Fingerprints, fingerprints, identifying
from .pooling import pooled_components
from .residual import ResidualScatter, SharedResidual

ANY_CLASS = -1
"""The label of rows whose class is not given, and of components that were fitted to such rows."""

FEWEST_SHARING = 4
"""The fewest rows of a class of short vectors with a shared covariance. Nothing checks such samples for copies."""

_FEWEST_VARYING = 8
"""The number of values of an image that must vary within a component. With fewer, its samples would be copies."""

_TOO_FEW_ROWS = (
    "no class has two rows that differ (for images, in at least 8 values), expected at least one such class: the model "
    "would publish its training rows; give the player more rows"
)

_FEWEST_MATCHED = 8
"""The fewest rows of a component that are drawn so that their mean is the component's."""

MATCHED_VARIANCE = 0.15
"""The part of the variance of mean random features that is left if the mean of the rows is exact, as measured."""

_REDRAWS = 100
_BLOCK = 256
"""The number of rows that are scored or drawn together, so that they stay in the processor's cache."""


@dataclass(frozen=True, eq=False)
class Mixture:
    """The components of all classes.

    Arguments:
        known: the sorted fingerprints of the training rows, for each variable that is large enough to identify a row.
        shared: the covariance whose correlations the residuals of all components have, or None if they are independent.
    """

    columns: Columns
    components: tuple[Component, ...]
    known: dict[str, Fingerprints]
    shared: SharedResidual | None = None

    @staticmethod
    def fit(
        columns: Columns,
        sources: Sequence[Source],
        labels: Sequence[Indices],
        rng: np.random.Generator,
        *,
        rows_per_cluster: int,
        rank: int,
        max_clusters: int,
        share_residual: bool,
    ) -> Mixture:
        """Fits a mixture to sources that have the given labels. A variable that they all lack is constant.

        With `share_residual`, it also fits `shared`, in which all classes have the same weight.

        Raises:
            ValueError: no class has two rows that differ enough.
        """
        prints = _fingerprints_of(columns, sources)
        are_short_vectors = not prints and all(len(v.shape) < 2 for v in columns.variables)
        components: list[Component] = []
        scatter = ResidualScatter(sum(map(len, labels)), columns.size) if share_residual else None
        for label in np.unique(np.concatenate(labels)).tolist():
            rows = ClassRows.of(columns, sources, [np.flatnonzero(y == label) for y in labels], prints)
            if share_residual and are_short_vectors and len(rows.x) < FEWEST_SHARING:
                continue
            for inside in rows.clusters(rows_per_cluster, max_clusters, rng):
                x = rows.x[inside]
                weights = rows.weights[inside]
                component = Component.fit(
                    label, x, weights, columns, rows.rank(rank), bool(rows.own[inside].any()), rng
                )
                if not _hides_rows(component, x, columns.mask(prints)):
                    continue
                components.append(component)
                if scatter is not None:
                    scatter.add(component.residuals(x, weights / rows.total), rng)
            del rows  # The next class needs the memory.
        if not components:
            raise TooFewRowsError(_TOO_FEW_ROWS)
        known = {name: np.unique(np.concatenate(parts)) for name, parts in prints.items()}
        classes = len({component.label for component in components})
        real_rows = sum(len(source.batch) for source in sources if source.own) or sum(map(len, labels))
        shared = None if scatter is None else scatter.covariance(classes, real_rows, rng)
        return Mixture(columns, tuple(components), known, shared)

    @staticmethod
    def fit_pooled(
        columns: Columns, sources: Sequence[Source], labels: Sequence[Indices], rng: np.random.Generator, *, noisy: bool
    ) -> Mixture:
        """Fits one component to each class, from sources that may lack variables and labels; see `pooled_components`.

        Raises:
            ValueError: all rows are equal.
        """
        rows = {v.name: [s.batch[v.name] for s in sources if v.name in s.batch.space] for v in columns.variables}
        varying = [v for v in columns.variables if any((x != rows[v.name][0][0]).any() for x in rows[v.name])]
        if not varying:
            raise TooFewRowsError(_TOO_FEW_ROWS)
        known = {v.name: np.unique(np.concatenate([*map(fingerprints, rows[v.name])])) for v in identifying(varying)}
        return Mixture(columns, tuple(pooled_components(columns, sources, labels, rng, noisy=noisy)), known)

    @property
    def labels(self) -> Indices:
        """The class of each component, `[K]`."""
        return np.array([c.label for c in self.components])

    @property
    def shares(self) -> Array:
        """The probability of each component, `[K]`."""
        return normalised(np.array([c.weight for c in self.components]))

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
                for block in blocks_of(rows, _BLOCK):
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
            chosen[pending] = self._choose(cumulative[pending], labels[pending], rng)
            copied = np.zeros(len(given), bool)
            for k in np.unique(chosen[pending]) if wanted else ():
                component = self.components[k]
                for rows in blocks_of(pending[chosen[pending] == k], _BLOCK):
                    if x is None:
                        z = self._new_latent(component, len(rows), rng)
                    else:
                        factors = component.gaussian(self.columns, seen).draw_factors(x[rows], rng)
                        z = component.latent(factors, self._noise(len(rows), rng))
                    drawn = component.values(z, self.columns)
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

    def variance(self, n: int) -> float:
        """Returns the approximate variance of mean features over n balanced rows, relative to independent rows."""
        if self.shared is None:
            return 1.0
        _, classes = np.unique(self.labels, return_inverse=True)
        of_class = np.bincount(classes, self.shares)
        rows = n / len(of_class) * self.shares / of_class[classes]
        return float(np.average(np.where(rows < _FEWEST_MATCHED, 1.0, MATCHED_VARIANCE), weights=self.shares))

    def standardised_draws(self, k: int, n: int, rng: np.random.Generator) -> Matrix:
        """Draws n standardised rows of component k, without rounding them or checking for copies."""
        component = self.components[k]
        return component.standardised(self._new_latent(component, n, rng))

    def state(self) -> State:
        """Returns a copy of the parameters as plain values."""
        return {
            "scales": [asdict(scale) for scale in self.columns.scales],
            "components": [asdict(component) for component in self.components],
            "known": {name: prints.copy() for name, prints in self.known.items()},
            **({} if self.shared is None else {"shared": asdict(self.shared)}),
        }

    @staticmethod
    def load(variables: tuple[Variable, ...], state: State) -> Mixture:
        """Returns the mixture over these variables that a result of `state()` describes."""
        saved = copy.deepcopy(state)
        columns = Columns(variables, tuple(restored(Scale, scale) for scale in saved["scales"]))
        shared = SharedResidual(**saved["shared"]) if "shared" in saved else None
        return Mixture(columns, tuple(Component(**c) for c in saved["components"]), dict(saved["known"]), shared)

    def _choose(self, cumulative: Array, labels: Indices, rng: np.random.Generator) -> Indices:
        """Draws the component of each row from its cumulative probabilities, `[n, K]`.

        With a shared residual, the rows of a given class are spread evenly over its components.
        """
        uniform = rng.random(len(labels))
        if self.shared is not None:
            for label in np.unique(labels[labels != ANY_CLASS]):
                rows = np.flatnonzero(labels == label)
                uniform[rows] = (rng.permutation(len(rows)) + uniform[rows]) / len(rows)
        return np.asarray((cumulative <= uniform[:, None] * cumulative[:, -1:]).sum(axis=1))

    def _new_latent(self, component: Component, n: int, rng: np.random.Generator) -> Matrix:
        """Draws the latent values of n new rows of a component."""
        factors = rng.standard_normal((n, len(component.gains)), np.float32)
        z = component.latent(factors, self._noise(n, rng))
        if self.shared is not None and n >= _FEWEST_MATCHED:
            component.match_mean(z)
        return z

    def _noise(self, n: int, rng: np.random.Generator) -> Matrix:
        if self.shared is None:
            return rng.standard_normal((n, self.columns.size), np.float32)
        return self.shared.draw(n, rng)


def no_variables(n: int) -> Batch:
    """Returns n rows that have none of a model's variables."""
    return Space((Variable("", "binary"),)).batch({"": np.zeros(n, np.uint8)})


def _fingerprints_of(columns: Columns, sources: Sequence[Source]) -> dict[str, list[Fingerprints]]:
    """Returns the fingerprints of each source's rows, for each variable that is large enough to identify a row."""
    # Neighbours send a constant for a variable that they have never seen. It identifies nobody.
    variables = [v for v, scale, _ in columns if len(scale.levels) != 1]
    if not variables:
        variables = [v for v in columns.variables if v.name in sources[0].batch.space]
    return {v.name: [fingerprints(s.batch[v.name]) for s in sources] for v in identifying(variables)}


def _hides_rows(component: Component, x: Matrix, identifies: Mask) -> bool:
    """Returns whether the samples of a component are more than copies of its rows. The mask has the large variables."""
    if identifies.any():
        varies = component.codes[:, 0] != component.codes[:, -1]
        return bool(varies[identifies].sum() >= _FEWEST_VARYING)
    return len(x) > 2 or bool((x != x[0]).any())
