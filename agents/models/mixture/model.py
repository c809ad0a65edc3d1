"""The model `low-rank-mixture`."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray
from scipy.special import logsumexp, softmax

from ....games import Batch, Space, SpaceError, Variable
from ....games.folds import independent_rows
from ....games.space import groups_of
from ....games.specs.classes import label_of
from ....topology._support.values.counts import require_count
from ..protocol import (
    Array,
    Indices,
    Mask,
    Source,
    State,
    TooFewRowsError,
    contributing,
    not_learned,
    require_choice,
    require_class,
)
from ..sampling import classes_or, has_label_skew
from .categories import OneHot
from .class_rows import MAX_CLUSTERS
from .columns import Columns, Scale
from .description import TAGS
from .discriminant import Discriminant
from .mixture import ANY_CLASS, FEWEST_SHARING, MATCHED_VARIANCE, Mixture, no_variables

_IMPUTATIONS = 3
"""The number of times that missing variables are drawn from the model before it is refitted (stochastic EM)."""

_BACKGROUND = 1e-6
"""The weight in `log_density` of a broad Gaussian, which keeps the density of an unknown class finite."""


class LowRankMixtureModel:
    """A mixture of low-rank Gaussians for each class, with the marginal distributions of the training rows.

    Each call of `learn` refits the model. The rows of a class are clustered by weighted k-means. Each cluster gets a
    Gaussian with the covariance WᵀW + Ψ, where W has low rank and Ψ is diagonal, and a quantile map for each value.
    Samples have the Gaussian's correlations and the cluster's marginals. If a variable has at most 256 distinct values,
    as pixels do, only these values are generated. Otherwise the quantiles are interpolated.

    With few rows, each class instead gets one Gaussian, whose covariance is shrunk towards that of all classes. Missing
    variables and labels are completed by EM in this pooled model, from which the clusters start if there are many rows.
    The pooled model loses skew and bounds. It needs many more rows than its variables have values.

    `log_density`, `class_probabilities` and the conditioning in `complete` use the Gaussians without the quantile maps,
    and treat binary values as real numbers.

    With `covariance="shared"`, the residuals of all clusters have common correlations, and each value has its own
    scale. Heavy tails are compressed for the fit, and integers and non-negative values are generated as such. The rows
    that one call draws from a cluster have about its mean, so the sampling error does not grow with each hop.
    `class_probabilities` then uses a regularised discriminant. Under label skew, a player's class shares mostly reflect
    its place in the graph, so all known classes get the same prior. That costs accuracy if their sizes are very
    unequal. `log_density` still treats the residuals as independent. Vectors are pooled instead if they have fewer than
    four rows per class, or if a class varies in fewer than 8 of at least 64 values.

    A variable with at least 64 values is never generated as an exact copy of a training row. With separate
    covariances, repeated rows count once, and a class with only one such row is left out. Shorter vectors are not
    checked for copies, so with a shared covariance a class needs four of them.

    Arguments:
        space: real-valued and binary variables of any shape, and scalar categorical variables. Unless the covariance is
            `shared`, the values of a discrete variable or an image share one scale.
        label: the class variable. By default it is the categorical variable, if there is exactly one. The others are
            modelled as one bit for each category.
        rows_per_cluster: the effective number of rows per cluster in a class with own rows. Any other class has at most
            125 rows per cluster.
        max_clusters: the largest number of clusters of one class. A cluster takes about 100 bytes per value of a row.
        rank: the largest rank of W. A class that is known only from received rows may always have rank 32.
        covariance: `separate` fits the clusters, and `pooled` one Gaussian per class. `auto` pools if there are fewer
            than `rows_per_cluster` own rows per class, except for complete rows of one variable with several axes, such
            as labelled images. The rows of a group count as one. `shared` fits clusters with correlated residuals.
        common_spread: whether rows without a label shape only the covariance that all classes share. This suits sources
            whose spreads differ for other reasons than their classes, such as added noise.

    Raises:
        SpaceError: the space has other variables.
        ValueError: `rank` or `max_clusters` is not a positive integer, `rows_per_cluster` is not an integer of at least
            10, or `covariance` is unknown.

    Sources: Ghahramani & Hinton, *The EM Algorithm for Mixtures of Factor Analyzers*, 1996; Liu, Lafferty & Wasserman,
    *The Nonparanormal*, 2009.

    >>> space = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4,))))
    >>> model, rng = LowRankMixtureModel(space), np.random.default_rng(0)
    >>> rows = space.batch({"c": [0, 2, 2, 2] * 10, "x": rng.normal(size=(40, 4))})
    >>> model.learn([Source(rows, 1.0, own=True)], rng)
    >>> model.class_shares().round(2).tolist()
    [0.25, 0.0, 0.75]
    >>> model.complete(Space((space["c"],)).batch({"c": [0, 2]}), rng)["x"].shape
    (2, 4)
    """

    model_tags = TAGS

    def __init__(
        self,
        space: Space,
        *,
        label: str | None = None,
        rows_per_cluster: int = 300,
        max_clusters: int = MAX_CLUSTERS,
        rank: int = 20,
        covariance: Literal["auto", "pooled", "separate", "shared"] = "auto",
        common_spread: bool = False,
    ) -> None:
        require_choice("covariance", covariance, ("auto", "pooled", "separate", "shared"))
        require_count("rows_per_cluster is", rows_per_cluster, least=10)
        require_count("max_clusters is", max_clusters)
        require_count("rank is", rank)

        label = label or label_of(space)
        require_class(space, label)
        self._one_hot = OneHot(space, [name for name in space.labels if name != label])
        if not self.supports(self._one_hot.space):
            raise SpaceError(
                f"a low-rank mixture is over {', '.join(f'{v.name} ({v.kind})' for v in space)}, expected real, binary "
                "or scalar categorical variables, and one beside the class; select them with the option `variables`"
            )
        self.space = space
        self.label = label
        self._rows_per_cluster = rows_per_cluster
        self._max_clusters = max_clusters
        self._rank = rank
        self._values = tuple(v for v in self._one_hot.space if v.name != label)
        self._label = None if label is None else space[label]
        self._covariance = covariance
        self._common_spread = common_spread
        self._mixture: Mixture | None = None
        self._equal_priors = False
        self._discriminants: dict[bytes, Discriminant] = {}  # They are built on demand, for each mask of columns.

    @staticmethod
    def supports(space: Space) -> bool:
        """Returns whether the model takes these variables as they are, without encoding any as bits."""
        others = [v for v in space if v.kind not in ("real", "binary")]
        return len(others) < len(space.names) and [v.name for v in others] == list(space.labels[:1])

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits the model to the weighted rows. Variables that a source lacks are completed by EM.

        If no source has the label, all classes are equally likely and have the same distribution. Any other variable
        that no source has is generated as a constant.

        Raises:
            ValueError: no class has two different rows.
        """
        self._discriminants = {}
        sources = [s for s in contributing(sources) if self.space.intersection(s.batch.space)]
        sources = [source._replace(batch=self._one_hot.encode(source.batch)) for source in sources]
        if not sources:
            return
        covariance = self._chosen_covariance(sources)
        if covariance == "shared" and not self._are_images(sources):
            self._mixture = self._shared_or_pooled(sources, rng)
        else:
            self._mixture = self._mixture_with(covariance, sources, rng)
        if self._label is not None:
            self._equal_priors = has_label_skew(sources, self._label.name)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows."""
        return self._draw(no_variables(n), rng)

    def variance_of_mean(self, n: int, *, by_class: bool) -> float | None:
        """Returns the variance of a mean over n rows relative to independent ones, or None if it is unknown.

        `by_class` means that equally many rows of each class are drawn. An untrained model assumes that n is large.
        """
        if self._covariance != "shared":
            return 1.0
        if not by_class:
            return None
        return MATCHED_VARIANCE if self._mixture is None else self._mixture.variance(n)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Draws the variables that the rows lack. Given only the label, it draws rows of these classes.

        Raises:
            ValueError: a row has a class whose share in `class_shares` is 0.
        """
        labels = self._labels(batch)
        if unknown := [c for c in np.unique(labels) if c != ANY_CLASS and self.class_shares()[c] == 0]:
            raise ValueError(
                f"cannot complete rows of class {unknown[0]}, expected a class of which the model has learned at least "
                "two different rows; see class_shares()"
            )
        return self._draw(batch, rng)

    def class_shares(self) -> Array:
        """Returns p(c), `[classes]`. It is 0 for a class that the model cannot generate.

        Raises:
            SpaceError: the model has no class.
        """
        return np.asarray(self._fitted.shares @ self._membership())

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns p(c | the other variables that the rows have), `[n, classes]`.

        Raises:
            SpaceError: the model has no class.
        """
        membership = self._membership()
        mixture = self._fitted
        batch = self._one_hot.encode(batch)
        seen = mixture.columns.mask(batch.space)
        if self._discriminates and seen.any():
            return self._discriminated(batch, seen)
        return np.asarray(softmax(mixture.log_joint(batch, np.full(len(batch), ANY_CLASS)), axis=1) @ membership)

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-density of the variables that the rows have under the mixture of Gaussians, `[n]`."""
        mixture, labels = self._fitted, self._labels(batch)
        batch = self._one_hot.encode(batch)
        seen = mixture.columns.mask(batch.space)
        guess = np.where(labels == ANY_CLASS, 0.0, -np.log(self._classes))
        density = logsumexp(mixture.log_joint(batch, labels), axis=1) + guess * (mixture.labels[0] == ANY_CLASS)
        x = mixture.columns.standardised(batch)
        x -= mixture.shares.astype(np.float32) @ np.stack([c.mean for c in mixture.components])
        background = guess - 0.5 * (np.einsum("nd,nd,d->n", x, x, seen) + seen.sum() * np.log(2 * np.pi))
        standardised = np.logaddexp(np.log1p(-_BACKGROUND) + density, np.log(_BACKGROUND) + background)
        return np.asarray(standardised + mixture.columns.log_jacobian(batch))

    def state(self) -> State:
        """Returns the parameters. Factors and quantiles take one byte per number."""
        state: dict[str, Any] = {"mixture": None if self._mixture is None else self._mixture.state()}
        if self._equal_priors:
            state["equal_priors"] = True
        return state

    def load(self, state: State) -> None:
        """Restores the parameters from a result of `state()`."""
        self._mixture = None if state["mixture"] is None else Mixture.load(self._values, state["mixture"])
        self._equal_priors = bool(state.get("equal_priors"))
        self._discriminants = {}

    def _shared_or_pooled(self, sources: Sequence[Source], rng: np.random.Generator) -> Mixture:
        """Fits clusters, or pools if a class varies in so few values that its clusters would copy its rows."""
        labels = self._all_labels(sources)
        classes, counts = np.unique(labels[labels != ANY_CLASS], return_counts=True)
        with suppress(TooFewRowsError):
            mixture = self._mixture_with("shared", sources, rng)
            if np.isin(classes[counts >= FEWEST_SHARING], mixture.labels).all():
                return mixture
        return self._mixture_with("pooled", sources, rng)

    def _are_alike(self, sources: Sequence[Source]) -> bool:
        return len({frozenset(self.space.names) & frozenset(s.batch.space.names) for s in sources}) == 1

    def _are_images(self, sources: Sequence[Source]) -> bool:
        return self._are_alike(sources) and len(self._values) == 1 and len(self._values[0].shape) > 1

    def _mixture_with(self, covariance: str, sources: Sequence[Source], rng: np.random.Generator) -> Mixture:
        labels = [self._labels(s.batch).copy() for s in sources]
        pooled = covariance == "pooled"
        shared = covariance == "shared"
        scale_of = Scale.by_column if shared else partial(Scale.of, by_value=not self._are_images(sources))
        columns = Columns(self._values, tuple(scale_of(v, [s.batch for s in sources]) for v in self._values))
        fit = partial(
            Mixture.fit,
            share_residual=shared,
            rows_per_cluster=self._rows_per_cluster,
            max_clusters=self._max_clusters,
            rank=self._rank,
        )
        if self._are_alike(sources) and not pooled:
            return fit(columns, sources, labels, rng)
        mixture = Mixture.fit_pooled(columns, sources, labels, rng, noisy=self._common_spread)
        observed = [v for v in self._values if any(v.name in s.batch.space for s in sources)]
        for _ in range(0 if pooled else _IMPUTATIONS):
            filled, guessed = [], []
            for source, y in zip(sources, labels, strict=True):
                rows = np.flatnonzero(np.isin(y, [ANY_CLASS, *mixture.labels]))
                if len(rows):
                    batch = source.batch.select(rows)
                    values, drawn = mixture.draw(batch, y[rows], rng)
                    if self._common_spread:  # If labels were drawn anew, one class could take over a whole source.
                        y[rows] = drawn
                    whole = _joined(observed, {**batch.arrays, **values})
                    filled.append(Source(whole, source.weight * len(rows) / len(y), source.own))
                    guessed.append(drawn)
            mixture = fit(columns, filled, guessed, rng)
        return mixture

    @property
    def _fitted(self) -> Mixture:
        if self._mixture is None:
            raise not_learned("LowRankMixtureModel")
        return self._mixture

    @property
    def _classes(self) -> int:
        return 1 if self._label is None else self._label.categories or 1

    def _labels(self, batch: Batch) -> Indices:
        return classes_or(batch, self._label, ANY_CLASS)

    def _membership(self) -> Array:
        """Returns p(c | component), `[K, classes]`."""
        if self._label is None:
            raise SpaceError("this model has no class variable, so it cannot classify")
        labels = self._fitted.labels[:, None]
        return np.where(labels == ANY_CLASS, 1 / self._classes, labels == np.arange(self._classes))

    @property
    def _discriminates(self) -> bool:
        return self._fitted.shared is not None and len(set(self._fitted.labels)) > 1

    def prior_of_class_probabilities(self) -> Array:
        """Returns the prior of `class_probabilities` up to a factor, `[classes]`."""
        if self._discriminates and self._equal_priors:
            return (self.class_shares() > 0).astype(np.float64)
        return self.class_shares()

    def _discriminated(self, batch: Batch, seen: Mask) -> Array:
        """Returns the class probabilities of a mixture with a shared covariance."""
        if seen.tobytes() not in self._discriminants:
            self._discriminants[seen.tobytes()] = Discriminant(self._fitted, seen)
        discriminant = self._discriminants[seen.tobytes()]
        scores = discriminant.scores(batch) + np.log(self.prior_of_class_probabilities()[discriminant.classes])
        probabilities = np.zeros((len(batch), self._classes))
        probabilities[:, discriminant.classes] = softmax(scores, axis=1)
        return probabilities

    def _draw(self, given: Batch, rng: np.random.Generator) -> Batch:
        mixture = self._fitted
        if not len(given):
            return self.space.empty()
        values, labels = self._one_hot.draw(mixture, given, self._labels(given), rng)
        if self._label is not None:
            values[self._label.name] = np.where(
                labels == ANY_CLASS, rng.integers(self._classes, size=len(given)), labels
            )
        for array in values.values():
            array.flags.writeable = False  # spares the batch a copy
        return _joined(self.space.variables, {**given.arrays, **values})

    def _chosen_covariance(self, sources: Sequence[Source]) -> str:
        """Returns `pooled`, `separate` or `shared` for one fit. Images are pooled only on request."""
        images = self._are_images(sources)
        if self._covariance == "auto":
            private = [source for source in sources if source.own]
            few = self._rows_per_class(private or sources) < self._rows_per_cluster
            return "pooled" if few and not images else "separate"
        if self._covariance == "shared" and not images and self._rows_per_class(sources) < FEWEST_SHARING:
            return "pooled"
        return self._covariance

    def _rows_per_class(self, sources: Sequence[Source]) -> float:
        labels = self._all_labels(sources)
        rows = sum(independent_rows(len(source.batch), groups_of([source.batch])) for source in sources)
        return rows / (self._classes if ANY_CLASS in labels else len(np.unique(labels)))

    def _all_labels(self, sources: Sequence[Source]) -> Indices:
        return np.concatenate([self._labels(source.batch) for source in sources])


def _joined(variables: Sequence[Variable], arrays: dict[str, NDArray[Any]]) -> Batch:
    return Space(tuple(variables)).batch({v.name: arrays[v.name] for v in variables})
