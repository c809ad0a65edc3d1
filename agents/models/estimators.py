"""Models that wrap stored rows, scikit-learn density estimators, synthesizers, or a pair of other models."""

import copy
import inspect
import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Self, final

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, ExponentialFamily, Space, SpaceError, Variable
from ...games.checks.model_space import require_real
from ...games.model_traits import ModelTags
from ...games.variables.row_matrix import from_matrix, split_matrix, to_matrix
from ...games.variables.variable import holds_integers, with_integers
from ...topology import named
from ...topology._support.extras import is_instance
from ...topology._support.ignored import warn_caller
from ...topology._support.phrases import error_text, first_names
from ...topology._support.plugins import Reference, split_reference
from ...topology._support.signatures import parameters_of
from .encoding import Arrays, Encoding
from .numerics import normalised
from .protocol import (
    Array,
    GenerativeModel,
    HasClasses,
    Source,
    State,
    not_learned,
    require_at_least,
    require_whole,
    seeded_learning,
)
from .sampling import allocate
from .seeding import draw_seed, seeded_call, seeded_globals, seeded_result
from .wrapping.flat_rows import column_names, completed, flat_frame, hot_deck

_TRIAL_ROWS = 200
"""The number of generated rows that show whether a synthesizer can model standardised values."""

# --- estimators that are fitted anew in each move ---------------------------------------------------------------------


class _Refitted(ABC):
    """A base class that fits a new estimator in each call of `learn`, on rows resampled from the sources."""

    space: Space
    model_tags = ModelTags(anew=True)
    subsampling_variance = 0.0

    def __init__(self, space: Space, rows: int) -> None:
        require_at_least(1, rows=rows)
        self.space, self._rows = space, rows
        self._fitted: Any = None
        self._training: Any = None
        self._seed = 0

    @abstractmethod
    def _draw(self, sources: Sequence[Source], rng: np.random.Generator) -> Any:
        """Samples the rows of one fit in proportion to the weights of the sources, in the form that `state` stores."""

    @abstractmethod
    def _fit_new(self, training: Any, seed: int) -> Any:
        """Returns a new estimator that is fitted to the result of `_draw`."""

    @abstractmethod
    def _sample(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n ≥ 1 rows from the fitted estimator."""

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits a new estimator to at most `rows` rows, sampled from the sources in proportion to their weights.

        Raises:
            SpaceError: a source lacks variables that the model cannot impute.
        """
        self._fit(self._draw(sources, rng), draw_seed(rng))

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows from the most recently fitted estimator.

        Raises:
            ValueError: the model has not been trained yet.
        """
        self._require_fitted()
        return self._sample(n, rng) if n else self.space.empty()

    def state(self) -> State:
        """Returns the training rows and the seed of the last fit."""
        return {"training": copy.deepcopy(self._training), "seed": self._seed, "fit_noise": self.subsampling_variance}

    def load(self, state: State) -> None:
        """Restores the model by refitting the estimator with the training rows and the seed that `state()` saved."""
        self.subsampling_variance = float(state.get("fit_noise", 0.0))
        if state["training"] is None:
            self._fitted = self._training = None
        else:
            self._fit(copy.deepcopy(state["training"]), int(state["seed"]))

    @property
    def model_for_user(self) -> Any:
        """The fitted object, or None before the first fit."""
        return self._fitted

    def _require_fitted(self) -> None:
        if self._fitted is None:
            raise not_learned("model")

    def _fit(self, training: Any, seed: int) -> None:
        self._fitted = self._fit_new(training, seed)
        self._training, self._seed = training, seed


class EstimatorModel(_Refitted):
    """Refits a clone of a scikit-learn estimator on rows resampled from the sources, in proportion to their weights.

    Arguments:
        estimator: an unfitted estimator with `fit(X)`, `sample(n)` and, for `log_density`, `score_samples(X)`, such as
            `sklearn.mixture.GaussianMixture` or `sklearn.neighbors.KernelDensity`. The given estimator is not changed.
        space: the variables, which must be real-valued. Their values are flattened and concatenated into one vector per
            row.
        rows: the number of rows that are resampled for each fit. More rows reduce the noise that refitting adds.

    Raises:
        SpaceError: a variable is not real-valued, or has bounds.

    `state()` holds the rows and the seed of the last fit. `load` refits the model with these rows and this seed.
    Refitting is exact and needs no pickle.
    """

    model_tags = ModelTags(anew=True)

    def __init__(self, estimator: Any, space: Space, *, rows: int = 1000) -> None:
        require_real(space, "a scikit-learn density")
        super().__init__(space, rows)
        self._estimator = estimator

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-density of each row in nats, `[n]`. Raises `ValueError` before the first `learn`."""
        self._require_fitted()
        density: Array = self._fitted.score_samples(to_matrix(self.space, batch))
        return density

    def _draw(self, sources: Sequence[Source], rng: np.random.Generator) -> Any:
        self.subsampling_variance = 1 / self._rows
        return to_matrix(self.space, _resampled(sources, self.space, self._rows, rng))

    def _fit_new(self, training: Any, seed: int) -> Any:
        from sklearn.base import clone  # imported late, so that players start without scikit-learn

        fitted = clone(self._estimator)
        if "random_state" in fitted.get_params():
            fitted.set_params(random_state=seed)
        return fitted.fit(training)

    def _sample(self, n: int, rng: np.random.Generator) -> Batch:
        seed = draw_seed(rng)
        if "random_state" in self._fitted.get_params():
            self._fitted.set_params(random_state=seed)
            drawn = self._fitted.sample(n)
        else:
            drawn = self._fitted.sample(n, random_state=seed)
        rows = drawn[0] if isinstance(drawn, tuple) else drawn
        return from_matrix(self.space, rows[rng.permutation(n)])  # a mixture returns rows sorted by component


class SynthesizerModel(_Refitted):
    """Fits a fresh synthesizer to rows drawn from the sources, in proportion to their weights.

    No private row occurs twice in a fit. Some safeguards of a synthesizer count rows, such as the minimum leaf size of
    a tree. Repeated rows would defeat these safeguards, and the synthesizer would then reproduce the private rows.
    A missing value is imputed from a similar row of the fit that has one, so the synthesizer sees no NaN.

    Arguments:
        space: the variables, which are the columns of the table. An array `x` has the columns `x 0`, `x 1`, ….
        make: a factory that is called with the training rows as a pandas frame, in which categories are integers. The
            factory returns an object with `fit(frame)` and `sample(n)`. The method `sample` must return a frame with
            the same columns, or an array with the same number of columns. A class is also accepted if its constructor
            needs no rows, as in `Bumps(width=0.3)`.
        rows: the largest number of rows in a fit. If m private rows have the weight α, a fit has at most m / α rows.
        standardise: whether counts and real values are standardised for each fit, and samples are scaled back. It is
            True by default in an experiment. The real columns of a table keep the scale that all players share.
        class_label: the name of the class variable, within whose classes values are imputed. An experiment sets it.

    A model of counts, such as a Poisson distribution, cannot learn standardised values. It either raises an error, or
    generates only whole or only non-negative numbers. Each fit is therefore followed by a trial sample. If
    either fails in this way, the model warns, and stops standardising.

    Synthesizer libraries use the global random generators of Python, NumPy and torch. These generators are seeded from
    the player's own stream during each call, and restored afterwards. `state()` holds the rows and the seed of the last
    fit. `load` refits the model with these rows and this seed. Refitting is exact on a CPU and needs no pickle.

    SDV 2 takes and returns dictionaries of tables, so it needs an adapter. Pass this class as `make`::

        import numpy as np
        from sdv.metadata import Metadata
        from sdv.single_table import GaussianCopulaSynthesizer

        class Copula:
            def fit(self, frame):
                metadata = Metadata.detect_from_dataframes({"rows": frame}, infer_keys=None)
                self.synthesizer = GaussianCopulaSynthesizer(metadata)
                self.synthesizer.fit({"rows": frame})

            def sample(self, n):
                # SDV would otherwise start from the same seed after each fit.
                self.synthesizer._set_random_state(np.random.randint(2**31))
                return self.synthesizer.sample(n)["rows"]

    >>> import pandas as pd
    >>> from nashgossip.games import Variable
    >>> class Normal:
    ...     def fit(self, frame): self.mean, self.std = frame.mean(), frame.std()
    ...     def sample(self, n): return pd.DataFrame(np.random.normal(self.mean, self.std, (n, 1)), columns=["x"])
    >>> space = Space((Variable("x", "real"),))
    >>> model = SynthesizerModel(space, make=lambda frame: Normal())
    >>> model.learn([Source(space.batch({"x": [4.9, 5.0, 5.1]}), 1.0)], np.random.default_rng(0))
    >>> round(float(model.generate(1000, np.random.default_rng(1))["x"].mean()))
    5
    """

    model_tags = ModelTags(label=True, anew=True)

    def __init__(
        self,
        space: Space,
        *,
        make: Callable[..., Any],
        rows: int = 1000,
        standardise: bool = False,
        class_label: str | None = None,
    ) -> None:
        super().__init__(space, rows)
        self._make = make
        self._class_label = class_label
        self._standardise = standardise

    @classmethod
    def from_options(cls, space: Space, *, make: Reference, standardise: bool = True, **options: Any) -> Self:
        """Builds the model from the options of an experiment, in which `make` is a name or `{kind, options}`."""
        name, arguments = split_reference("synthesizer", make)
        factory: Callable[..., Any] = named("synthesizer", name, {})
        if arguments:
            factory = partial(factory, **arguments)
        return cls(space, make=factory, standardise=standardise, **options)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Returns complete rows, whose missing variables are those of a near one among 1,000 generated rows."""
        return completed(self, batch, rng, label=self._class_label)

    def state(self) -> State:
        """Returns the training rows and the seed of the last fit, and whether the rows are standardised."""
        return {**super().state(), "standardise": self._standardise}

    def load(self, state: State) -> None:
        """Restores the model by refitting the synthesizer as `state()` describes."""
        self._standardise = bool(state.get("standardise"))
        super().load(state)

    def _draw(self, sources: Sequence[Source], rng: np.random.Generator) -> Any:
        parts, self.subsampling_variance = _subsampled(sources, self._rows, rng)
        rows = hot_deck(parts, self.space, rng, label=self._class_label)
        return copied_arrays(rows.select(rng.permutation(len(rows))))

    def _fit_new(self, training: Any, seed: int) -> Any:
        fit = partial(_Synthesizer, self._make, self.space.batch(training), seed)
        scaled = [v for v in self.space if self._standardise and _needs_scaling(v)]
        if not scaled:
            return fit([])
        try:
            return fit(scaled)
        except Exception as error:
            fitted = fit([])  # An error that has another cause is raised here.
            self._standardise = False
            warn_caller(
                f"the synthesizer cannot model standardised values ({error_text(error)}), so it gets "
                f"{', '.join(v.name for v in scaled)} unscaled",
                UserWarning,
            )
            return fitted

    def _sample(self, n: int, rng: np.random.Generator) -> Batch:
        fitted: _Synthesizer = self._fitted
        drawn = dict(fitted.sample(n, rng))
        if any(v.shape for v in self.space):  # The labels of arrays keep their numbers, such as 3, 7 and 11.
            for name in self.space.labels:
                known = np.unique(self._training[name])
                drawn[name] = known[np.abs(drawn[name][:, None] - known).argmin(axis=1)]
        rows = fitted.encoding.decode(self.space, drawn)
        return self.space.batch({v.name: with_integers(v, rows[v.name]) for v in self.space})


@final
class _Synthesizer:
    """A user's synthesizer that is fitted to rows, and the `encoding` of these rows, which standardises `scaled`.

    Raises:
        ValueError: the synthesizer generates counts in place of standardised values.
    """

    def __init__(self, make: Callable[..., Any], rows: Batch, seed: int, scaled: Sequence[Variable]) -> None:
        self._space = rows.space
        self.encoding = Encoding(scaled, dtype=np.float64)
        self.encoding.fit([Source(rows, 1.0)])
        encoded = self.encoding.encode(rows.arrays)

        def fit() -> Any:
            frame = flat_frame(rows.space, encoded)
            fitted = make(frame) if _takes_rows(make) else make()
            fitted.fit(frame)
            return fitted

        self._fitted = self.model_for_user = seeded_result(seed, fit)
        if not scaled:
            return
        drawn = self.sample(_TRIAL_ROWS, np.random.default_rng(seed))
        for v in scaled:
            if _could_be_counts(drawn[v.name]) and not _could_be_counts(encoded[v.name]):
                raise ValueError(f"its values of {v.name} are all whole numbers, or none is negative")

    def sample(self, n: int, rng: np.random.Generator) -> Arrays:
        """Returns n rows as the synthesizer generates them, before they are decoded."""
        seed = draw_seed(rng)
        with seeded_globals(seed):
            if hasattr(self._fitted, "_set_random_state"):  # SDV 1 has a seed of its own, the same after each fit
                self._fitted._set_random_state(seed)
            frame = self._fitted.sample(n)
        if isinstance(frame, tuple) and is_instance(self._fitted, "sklearn.base", "DensityMixin"):
            frame = rng.permutation(frame[0])  # A mixture returns rows sorted by component, and their components.
        if is_instance(frame, "torch", "Tensor"):
            frame = frame.detach().cpu()
        names = column_names(self._space)
        if hasattr(frame, "columns"):
            if missing := [name for name in names if name not in frame]:
                raise ValueError(f"sample({n}) lacks the columns {first_names(missing, 6)}, which `fit` received")
            frame = frame[names]
        if np.shape(frame) != (n, len(names)):
            raise ValueError(
                f"sample({n}) has the shape {np.shape(frame)}, expected {n} rows with the {len(names)} columns that "
                f"`fit` received: {first_names(names, 6)}"
            )
        return split_matrix(self._space, np.asarray(frame, np.float64))


def _needs_scaling(variable: Variable) -> bool:
    """Returns whether a variable is a number, unless it is a real column of a table, which its reader has scaled."""
    is_scaled = variable.units is not None and not variable.shape and not holds_integers(variable)
    return variable.kind == "count" or (variable.kind == "real" and not is_scaled)


def _could_be_counts(values: NDArray[Any]) -> bool:
    """Returns whether values are all whole numbers, or none is negative. NaN, as from a logarithm, counts as well."""
    return not values.min() < 0 or np.array_equal(values, values.round())


def _takes_rows(make: Callable[..., Any]) -> bool:
    """Returns whether the synthesizer factory `make` should receive the training rows as its argument.

    The result is False only if `make` is a class that takes no positional argument, or a class whose first positional
    argument has a default other than None.
    """
    maker = make.func if isinstance(make, partial) else make
    if not inspect.isclass(maker):
        return True
    if (torch := sys.modules.get("torch")) and maker.__init__ is torch.nn.Module.__init__:  # It refuses its `*args`.
        return False
    wanted = [p for p in parameters_of(make).values() if p.kind not in (p.KEYWORD_ONLY, p.VAR_KEYWORD)]
    return bool(wanted) and (wanted[0].default is None or wanted[0].default is inspect.Parameter.empty)


# --- models that keep rows --------------------------------------------------------------------------------------------


class EmpiricalModel:
    """Stores rows resampled from its sources, and samples from them with replacement (a bootstrap).

    It generates exactly the rows that it was trained on, so choosing it declares them public unless the player names
    another release. Use it as a reference for the quality of synthetic data.

    Arguments:
        space: the variables of the rows. Each variable may be of any kind.
        rows: the number of rows to store. A single source with at most this many rows is stored unchanged.

    Raises:
        ValueError: `rows` is below 1.
    """

    model_tags = ModelTags(label=True, anew=True, release="public")
    space: Space

    def __init__(self, space: Space, *, rows: int = 10_000) -> None:
        require_at_least(1, rows=rows)
        self.space, self._rows = space, rows
        self._kept: Batch | None = None

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Replaces the stored rows with a sample from the sources, in proportion to their weights.

        Raises:
            SpaceError: a source lacks variables.
        """
        if len(sources) == 1 and len(sources[0].batch) <= self._rows:
            self._kept = _whole_rows(sources[0].batch, self.space)
        else:
            self._kept = _resampled(sources, self.space, self._rows, rng)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n of the stored rows, with replacement.

        Raises:
            ValueError: the model has not been trained yet.
        """
        if self._kept is None:
            raise ValueError("this empirical model has not learned yet, so it has no rows; give its player data")
        return self._kept.select(rng.integers(len(self._kept), size=n))

    def state(self) -> State:
        """Returns a copy of the stored rows."""
        return {"kept": None if self._kept is None else copied_arrays(self._kept)}

    def load(self, state: State) -> None:
        """Restores the stored rows from a result of `state()`."""
        self._kept = None if state["kept"] is None else self.space.batch(state["kept"])


@final
class Commons:
    """A shared data pool, which resamples the rows that it has received, in proportion to their sources' weights.

    A player with `PlayerSpec.commons` uses this pool in place of a model. That player's own rows are public.

    Arguments:
        space: the variables of the rows. Each variable may be of any kind.
        family: the exponential family of the players, or None. If a family is given, the pool reports the mean of that
            family's sufficient statistics over its rows.
    """

    space: Space

    def __init__(self, space: Space, family: ExponentialFamily | None = None) -> None:
        self.space, self._family = space, family
        self._pool: list[tuple[Batch, float]] = []

    @property
    def mean_parameters(self) -> Array | None:
        """The weighted mean of the exponential family's sufficient statistics over the pooled rows, `[size]`.

        The value is None if the pool is empty or was created without a family.
        """
        family = self._family
        if family is None or not self._pool:
            return None
        return np.asarray(sum(weight * batch.known(family, family.mean_statistics) for batch, weight in self._pool))

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Replaces the rows of the pool with those of the sources.

        Raises:
            SpaceError: a source lacks variables.
        """
        self._pool = [(_whole_rows(s.batch, self.space), s.weight) for s in sources if s.weight > 0]

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows from the pool, with replacement.

        Raises:
            ValueError: the pool is empty.
        """
        if not self._pool:
            raise ValueError("this commons has no rows yet; give it public rows, or wait until a player sends some")
        counts = rng.multinomial(n, normalised(np.array([weight for _, weight in self._pool])))
        drawn = [rows.select(rng.integers(len(rows), size=k)) for (rows, _), k in zip(self._pool, counts, strict=True)]
        return Batch.concatenate(drawn).select(rng.permutation(n))

    def state(self) -> State:
        """Returns the rows of the pool and their weights."""
        return {"pool": [{"weight": weight, "arrays": copied_arrays(rows)} for rows, weight in self._pool]}

    def load(self, state: State) -> None:
        """Restores the rows of the pool and their weights from a result of `state()`."""
        self._pool = [(self.space.batch(one["arrays"]), float(one["weight"])) for one in state["pool"]]


def copied_arrays(batch: Batch) -> dict[str, NDArray[Any]]:
    """Returns a copy of each array of a batch, by variable name."""
    return {name: values.copy() for name, values in batch.arrays.items()}


def _resampled(sources: Sequence[Source], space: Space, n: int, rng: np.random.Generator) -> Batch:
    """Samples n rows over `space` from the sources, with replacement and in proportion to their weights."""
    counts = allocate([source.weight for source in sources], n, rng)
    whole = [_whole_rows(source.batch, space) for source in sources]
    drawn = [rows.select(rng.integers(len(rows), size=k)) for rows, k in zip(whole, counts, strict=True) if k]
    return Batch.concatenate(drawn)


def _subsampled(sources: Sequence[Source], most: int, rng: np.random.Generator) -> tuple[list[Batch], float]:
    """Samples at most `most` rows in proportion to the source weights, without repeating a private row.

    A source with m rows and the weight w has enough rows for a sample of total size m / w. The sample is no larger than
    the m / w of any private source. It is also no larger than the largest m / w among all sources. If a source of
    received rows has too few rows for its weight, all its rows are repeated equally often.

    Returns the rows of each source, and the `subsampling_variance` of a stratified sample without replacement.
    """
    limits = [(len(source.batch) / source.weight, source.own) for source in sources if source.weight > 0]
    size = min(most, max(limit for limit, _ in limits), *(limit for limit, own in limits if own))
    counts = allocate([source.weight for source in sources], int(size + 1e-10), rng)
    drawn = [(source.batch, int(k)) for source, k in zip(sources, counts, strict=True) if k]
    noise = sum(k * max(1 - k / len(rows), 0.0) for rows, k in drawn) / int(counts.sum()) ** 2
    return [rows.select(np.resize(rng.permutation(len(rows)), k)) for rows, k in drawn], noise


def _whole_rows(batch: Batch, space: Space) -> Batch:
    require_whole(space, batch.space)
    return batch.restrict(space)


# --- two models as one ------------------------------------------------------------------------------------------------


@final
class GeneratorWithClassifier:
    """A model that combines a `generator`, which produces the messages, with a separate `classifier`.

    Both models are trained on the same sources. This allows each task to use the model that is best suited to it.

    Arguments:
        generator: any model.
        classifier: a model with `class_probabilities`. It never generates rows, and may have latent variables that the
            generator lacks.

    Raises:
        SpaceError: the classifier has no `class_probabilities`, or one model lacks a variable that the other needs.

    >>> from nashgossip.agents import ConditionalGaussianModel, Source
    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=2), Variable("x", "real")))
    >>> gaussians = [ConditionalGaussianModel(space, smoothing=s) for s in (0.0, 1.0)]
    >>> model = GeneratorWithClassifier(*gaussians)
    >>> rows = space.batch({"c": [0, 0, 1, 1], "x": [-3, -2, 2, 3]})
    >>> model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    >>> model.class_probabilities(rows).argmax(axis=1)
    array([0, 0, 1, 1])
    """

    def __init__(self, generator: GenerativeModel, classifier: Any) -> None:
        self._generator, self._classifier, classifier_space = generator, classifier, classifier.space
        if not isinstance(classifier, HasClasses):
            raise SpaceError(f"{type(classifier).__name__} does not classify, expected a model that does")
        if lacking := [name for name in generator.space.names if name not in classifier_space]:
            raise SpaceError(
                f"the generator is over {', '.join(lacking)}, but the classifier is not; give both the same variables"
            )
        if unheard := [name for name in classifier_space.labels if name not in generator.space]:
            raise SpaceError(
                f"the classifier predicts {', '.join(unheard)}, but the generator has no such variable, so players "
                "would not receive it from each other; use a generator that has it"
            )

    @property
    def space(self) -> Space:
        """The variables of the generator."""
        return self._generator.space

    @property
    def stratifies(self) -> bool:
        """Whether the wrapped model `generator` supports stratified sampling."""
        return bool(getattr(self._generator, "stratifies", False))

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Trains the generator and the classifier on the sources."""
        for model in (self._generator, self._classifier):
            with seeded_learning(model, rng):
                model.learn(sources, rng)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows from the generator."""
        with seeded_call(self._generator, rng):
            return self._generator.generate(n, rng)

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the classifier's class probabilities for each row, `[n, classes]`."""
        shares: Array = self._classifier.class_probabilities(batch)
        return shares

    def state(self) -> State:
        """Returns the states of both models."""
        return {"generator": self._generator.state(), "classifier": self._classifier.state()}

    def load(self, state: State) -> None:
        """Restores the generator and the classifier from a result of `state()`."""
        self._generator.load(state["generator"])
        self._classifier.load(state["classifier"])
