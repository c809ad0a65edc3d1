"""The model `low-rank-mixture`."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray
from scipy.special import logsumexp, softmax

from ....games import Batch, Privacy, Space, SpaceError, Variable
from ....games.exchange.forwarding import Part, Sampler
from ....games.specs.classes import label_of
from ....topology._support.values.counts import require_count
from ..accounting import PrivacyPlan
from ..protocol import (
    Array,
    Indices,
    Mask,
    Source,
    State,
    TooFewRowsError,
    contributing,
    limited_threads,
    not_learned,
    require_choice,
    require_class,
)
from ..sampling import MessageNoise, classes_or, has_label_skew
from .categories import OneHot
from .class_rows import MAX_CLUSTERS
from .columns import Columns, Scale
from .description import DESCRIPTION
from .discriminant import Discriminant
from .mixture import ANY_CLASS, FEWEST_SHARING, MATCHED_VARIANCE, Mixture, no_variables
from .parts import mixture_parts, read_mixture
from .private.pool import Pool
from .private.rows import PrivateRows, Release
from .protected.fitting import protected_mixture

_IMPUTATIONS = 3
"""The number of times that missing variables are drawn from the model before it is refitted (stochastic EM)."""

_BACKGROUND = 1e-6
"""The weight in `log_density` of a broad Gaussian, which keeps the density of an unknown class finite."""

_TOO_FEW_TO_HIDE = (
    "the private rows are too few to hide among each other, expected five different ones; give the player more rows, "
    "or set model.options.faithful=true for public data"
)


class LowRankMixtureModel:
    """A mixture of low-rank Gaussians for each class, with the marginal distributions of the training rows.

    The private rows are read once, and replaced by a mixture of their noisy moments; see `protected_mixture`. The noise
    is just strong enough to keep membership inference weak, so it is large only for few rows of many values. This is no
    privacy guarantee. Classes with fewer than five rows are left out, and a player with fewer uses only received rows.
    The following describes the fit to rows of this mixture and received rows, or with `faithful` to the private rows.

    Each call of `learn` refits the model. The rows of a class are clustered by weighted k-means. Each cluster gets a
    Gaussian with the covariance WᵀW + Ψ, where W has low rank and Ψ is diagonal, and a quantile map for each value.
    Samples have the Gaussian's correlations and the cluster's marginals. If a variable has at most 256 distinct values,
    as pixels do, only these values are generated. Otherwise the quantiles are interpolated.

    With few rows, each class instead gets one Gaussian, whose covariance is shrunk towards that of all classes. Missing
    variables and labels are completed by EM in this pooled model, from which the clusters start if there are many rows.
    The pooled model loses skew and bounds. A message should have many more rows than its variables have values, because
    the receiver estimates a covariance from it.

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
    checked for copies, so with a shared covariance a class needs four of them. This is not a privacy guarantee.

    With a privacy budget, the private rows are instead read through noisy counts and moments of clusters. The model is
    then this release, or is fitted to rows drawn from it and to received rows. Noisy counts decide which classes the
    player has. The mean and the covariance of each class give principal axes, along which four steps of k-means find
    the clusters. A row belongs to one class and one cluster, so these do not divide the budget. Only the total number
    of rows is public, and the capacity follows the noisy class size and ε instead of `rows_per_cluster` and `rank`. The
    values of one variable get the same noise, so they should have similar scales. A variable with bounds and several
    axes is treated as an image, and is generated in 256 levels. Missing values count as the mean.

    The release is adaptive if the budget asks for it, or unless each variable has one range. Images then keep their
    lowest cosine frequencies, and other values get estimated centres and scales. For d coordinates and the noise
    multiplier σ, a class gets its own covariance from about 10σ√d rows on, and clusters from 90σ√d rows on. Smaller
    classes share a covariance, or have uncorrelated coordinates. The class means keep their noise, because receivers
    average those of several senders before they remove it. Generated images are therefore blurred, and grainy under a
    tight budget.

    Arguments:
        space: real-valued and binary variables of any shape, and scalar categorical variables. Unless the covariance is
            `shared`, the values of a discrete variable or an image share one scale.
        label: the class variable. By default it is the categorical variable, if there is exactly one. The others are
            modelled as one bit for each category, and rule out `resample`.
        rows_per_cluster: the effective number of rows per cluster in a class with private rows. Short vectors get
            smaller clusters in the noisy mixture, and any other class has at most 125 rows per cluster.
        max_clusters: the largest number of clusters of one class. A cluster takes about 100 bytes per value of a row.
        rank: the largest rank of W. A class that is known only from received rows may always have rank 32.
        covariance: `separate` fits the clusters, and `pooled` one Gaussian per class. `auto` pools if there are fewer
            than `rows_per_cluster` private rows per class, except for complete rows of one variable with several axes,
            such as labelled images. `shared` fits clusters with correlated residuals.
        resample: whether a player sends rows of its noisy mixture and received rows, by their weights. The mixture of
            all rows, which every public method uses, is then fitted only when it is needed. Rows that lack variables
            are never passed on. It has no effect on a `faithful` model without a budget. Do not use it if a neighbour
            sends real rows.
        faithful: whether to fit the private rows without protection, which suits only public data.
        privacy: a differential privacy budget. Its `clip` bounds the norm of each real variable without bounds.
            Without either, the variable's centres and scales are estimated within the budget.
        plan: the privacy plan, which gives the public number of private rows. If None, the private rows are counted.
        bounds: public bounds `[low, high]` by variable, or a list of them with one for each value of an array. A model
            with a budget clips its private values to them. The default is the bounds that the variables declare. They
            are on the scale of the variables, which is [−1, 1] for the real columns of a schema. Experiments convert
            them from the units of the file.

    Raises:
        PrivacyError: there is a budget, and `bounds` is invalid.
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

    _faithful = False  # A game reads from the class that it has this option.
    model_tags = DESCRIPTION.tags
    _model_description = DESCRIPTION

    def __init__(
        self,
        space: Space,
        *,
        label: str | None = None,
        rows_per_cluster: int = 300,
        max_clusters: int = MAX_CLUSTERS,
        rank: int = 20,
        covariance: Literal["auto", "pooled", "separate", "shared"] = "auto",
        resample: bool = False,
        faithful: bool = False,
        privacy: Privacy | None = None,
        plan: PrivacyPlan | None = None,
        bounds: Mapping[str, Sequence[float]] | None = None,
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
        is_protected = not faithful and (privacy is None or not privacy.finite)
        rare = [name for name in space.labels if name != label and space[name].common == ()]
        if rare and is_protected:
            raise SpaceError(
                f"no category of {rare[0]!r} occurs in five rows, so generating any would reveal a row; leave it out "
                "with data.drop, or set model.options.faithful=true for public data"
            )
        self.space = space
        self._rows_per_cluster = rows_per_cluster
        self._max_clusters = max_clusters
        self._rank = rank
        self._values = tuple(v for v in self._one_hot.space if v.name != label)
        self._label = None if label is None else space[label]
        self._covariance = covariance
        self._faithful = faithful
        self._resamples = resample and self._one_hot.space == space
        self._pool: Pool | None = None
        self._mixture: Mixture | None = None
        self._equal_priors = False
        self._discriminants: dict[bytes, Discriminant] = {}  # They are built on demand, for each mask of columns.
        self._protected: dict[bytes, Mixture | None] = {}  # by the digests of their private rows
        self._private = self.accountant = None
        self.rows_needed = 0
        if privacy is not None and privacy.finite:
            self._private = PrivateRows(self._values, self._label, privacy, plan, bounds)
            self.accountant, self.rows_needed = self._private.accountant, self._private.rows_needed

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
        own, received = [s for s in sources if s.own], [s for s in sources if not s.own]
        if not sources:
            return
        self._pool = None
        # Under a budget, not even the class shares of the private rows may be used.
        if self._label is not None and self.accountant is None:
            self._equal_priors = has_label_skew(sources, self._label.name)
        if not own or (self._faithful and self.accountant is None):
            self._fit(sources, rng)
            return
        releases = self._releases(own)
        if not releases and not received:
            raise TooFewRowsError(_TOO_FEW_TO_HIDE)
        if len(releases) == 1:
            ((released, weight, _),) = releases
            whole = released.columns.variables == self._values and len(set(released.labels == ANY_CLASS)) == 1
            if whole and not received:
                self._mixture = released
                return
            if whole and self._resamples and self._are_complete(released, received):
                self._pool = Pool.of(self.space, released, weight, received, rng, keep_means=self._private is not None)
                self._mixture = None
                return
        stand_ins = [source for release in releases for source in release.stand_ins(self._label, rng)]
        # The many stand-ins know no more than the private rows, whose number only a budget keeps secret.
        self._fit([*stand_ins, *received], rng, self._chosen_covariance(sources) if self._private is None else None)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows."""
        return self._draw(no_variables(n), rng)

    def _generate_message(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws the n rows of a message. With `resample`, these include received rows."""
        return self.generate(n, rng) if self._pool is None else self._pool.draw(n, rng)

    def _complete_message(self, labels: Batch, rng: np.random.Generator) -> Batch:
        """Draws the rows of a class-balanced message likewise."""
        return self.complete(labels, rng) if self._pool is None else self._pool.draw(labels, rng)

    def _part_format(self) -> object:
        """Returns the class whose parts this model reads, or None if it generates other rows than its parts."""
        is_plain = type(self).generate is LowRankMixtureModel.generate and self._one_hot.space == self.space
        return LowRankMixtureModel if is_plain else None

    def _parts(self, mass: float, max_bytes: int) -> list[Part]:
        """Returns the components for flooding."""
        return mixture_parts(self._fitted, mass, max_bytes)

    def _read_part(self, data: bytes) -> Sampler:
        """Returns the sampler of another player's components."""
        return read_mixture(self.space, data)

    def _message_noise(self, n: int) -> MessageNoise:
        """Returns the noise of a class-balanced message of n rows."""
        return MessageNoise(self._fitted.variance(n) if self._pool is None else self._pool.variance(n))

    def _expected_variance(self, concentration: float, *, balanced: bool) -> float:
        """Returns the factor of `_message_noise` for large messages."""
        if self._resamples and self._private is None and not self._faithful:
            return (1 - concentration) / 2
        return MATCHED_VARIANCE if balanced and self._covariance == "shared" else 1.0

    @property
    def _has_dependent_rows(self) -> bool:
        """Whether a message that is not balanced may have less noise than independent rows, by an unknown factor."""
        return self._covariance == "shared" or self._resamples

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Draws the variables that the rows lack. Given only the label, it draws rows of these classes.

        Raises:
            ValueError: a row has a class whose share in `class_shares` is 0.
        """
        labels = self._labels(batch)
        if unknown := [c for c in np.unique(labels) if c != ANY_CLASS and self._fitted_shares()[c] == 0]:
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
        return self._fitted_shares() if self._pool is None or self._label is None else self._pool.shares.copy()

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
        """Returns the parameters. Factors and quantiles take one byte per number.

        With a privacy budget, the state also has the release.
        """
        state: dict[str, Any] = {"mixture": None}
        if self._pool is not None:  # It determines the mixture.
            state["pool"] = self._pool.state()
        elif self._mixture is not None:
            state["mixture"] = self._mixture.state()
        if self._equal_priors:
            state["equal_priors"] = True
        if self._private is not None and self.accountant is not None:
            state["privacy"] = self._private.state()
        return state

    def load(self, state: State) -> None:
        """Restores the parameters from a result of `state()`."""
        self._mixture = None if state["mixture"] is None else Mixture.load(self._values, state["mixture"])
        self._pool = Pool.load(self.space, state["pool"]) if "pool" in state else None
        self._equal_priors = bool(state.get("equal_priors"))
        self._discriminants = {}
        if self._private is not None and self.accountant is not None:
            self._private.load(state["privacy"])

    def _releases(self, own: Sequence[Source]) -> list[Release]:
        """Returns the mixtures that stand for the private rows. Without a budget, each source gets its own."""
        if self._private is not None:
            return [self._private.release(own)]
        earlier, self._protected = self._protected, {}
        releases = []
        for batch, weight, _ in own:
            if (digest := batch.digest()) in earlier:
                mixture = earlier[digest]
            else:
                variables = [v for v in self._values if v.name in batch.space]
                most = 1 if self._covariance == "pooled" else self._max_clusters
                mixture = protected_mixture(variables, batch, self._labels(batch), self._rows_per_cluster, most)
            self._protected[digest] = mixture
            if mixture is not None:
                releases.append(Release(mixture, weight, len(batch)))
        return releases

    def _fit(self, sources: Sequence[Source], rng: np.random.Generator, covariance: str | None = None) -> None:
        covariance = covariance or self._chosen_covariance(sources)
        if covariance == "shared" and not self._are_images(sources):
            self._mixture = self._shared_or_pooled(sources, rng)
        else:
            self._mixture = self._mixture_with(covariance, sources, rng)

    def _shared_or_pooled(self, sources: Sequence[Source], rng: np.random.Generator) -> Mixture:
        """Fits clusters, or pools if a class varies in so few values that its clusters would copy its rows."""
        labels = self._all_labels(sources)
        classes, counts = np.unique(labels[labels != ANY_CLASS], return_counts=True)
        with suppress(TooFewRowsError):
            mixture = self._mixture_with("shared", sources, rng)
            if np.isin(classes[counts >= FEWEST_SHARING], mixture.labels).all():
                return mixture
        return self._mixture_with("pooled", sources, rng)

    def _are_complete(self, released: Mixture, received: Sequence[Source]) -> bool:
        """Returns whether the release has classes if the model has, and all received rows have every variable."""
        has_classes = self._label is None or ANY_CLASS not in released.labels
        return has_classes and all(name in source.batch.space for source in received for name in self.space.names)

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
        noisy = not self._faithful
        mixture = Mixture.fit_pooled(columns, sources, labels, rng, noisy=noisy)
        observed = [v for v in self._values if any(v.name in s.batch.space for s in sources)]
        for _ in range(0 if pooled else _IMPUTATIONS):
            filled, guessed = [], []
            for source, y in zip(sources, labels, strict=True):
                rows = np.flatnonzero(np.isin(y, [ANY_CLASS, *mixture.labels]))
                if len(rows):
                    batch = source.batch.select(rows)
                    values, drawn = mixture.draw(batch, y[rows], rng)
                    if noisy:  # If labels were drawn anew, one class could take over a whole source.
                        y[rows] = drawn
                    whole = _joined(observed, {**batch.arrays, **values})
                    filled.append(Source(whole, source.weight * len(rows) / len(y), source.own))
                    guessed.append(drawn)
            mixture = fit(columns, filled, guessed, rng)
        return mixture

    @property
    def _fitted(self) -> Mixture:
        if self._mixture is None and self._pool is not None:
            with limited_threads(1):  # The result must not depend on which caller needs it first.
                self._fit(self._pool.sources(), np.random.default_rng(0))
        if self._mixture is None:
            raise not_learned("LowRankMixtureModel")
        return self._mixture

    def _fitted_shares(self) -> Array:
        return np.asarray(self._fitted.shares @ self._membership())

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

    def _classifier_prior(self) -> Array:
        """Returns the prior of `class_probabilities` up to a factor, `[classes]`."""
        if not self._discriminates:
            return self._fitted_shares()
        if self._equal_priors:
            return (self._fitted_shares() > 0).astype(np.float64)
        return self.class_shares()

    def _discriminated(self, batch: Batch, seen: Mask) -> Array:
        """Returns the class probabilities of a mixture with a shared covariance."""
        if seen.tobytes() not in self._discriminants:
            self._discriminants[seen.tobytes()] = Discriminant(self._fitted, seen)
        discriminant = self._discriminants[seen.tobytes()]
        scores = discriminant.scores(batch) + np.log(self._classifier_prior()[discriminant.classes])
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
        return len(labels) / (self._classes if ANY_CLASS in labels else len(np.unique(labels)))

    def _all_labels(self, sources: Sequence[Source]) -> Indices:
        return np.concatenate([self._labels(source.batch) for source in sources])


def _joined(variables: Sequence[Variable], arrays: dict[str, NDArray[Any]]) -> Batch:
    return Space(tuple(variables)).batch({v.name: arrays[v.name] for v in variables})
