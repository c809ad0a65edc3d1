"""Exponential family models, which compute the exact best response to their sources.

The sources may have missing variables.
"""

from abc import ABC, abstractmethod
from collections.abc import Hashable, Mapping, Sequence
from functools import cached_property
from typing import Any, cast

import numpy as np

from ...games import Batch, ExponentialFamily, Privacy, Space, StepSize
from ...games.families.composite import ClassConditional
from ...games.messages.stratified import Stratified
from ...games.privacy import PrivacyError
from ..streams import Streams
from .accounting import ReleaseAccountant
from .protocol import Array, Source, State
from .weighted_sums import weighted_sums

_NONE = frozenset[str]()


class ExponentialFamilyModel:
    """An exponential family model p_μ, which is trained by exact updates of its mean parameters μ.

    `learn` computes μ ← (1 − η_t) μ + η_t Σ_k weight_k E_μ[φ̄_k | observed values], where φ̄_k is the mean of the
    sufficient statistics over the rows of source k. For complete rows, a step with η = 1 is the exact best response to
    the sources. Rows with missing variables require a `PartialFamily`. The expectation is then taken under the current
    model, and a step with η = 1 is one step of EM. If the model has no initial parameters, the first call of `learn`
    uses η = 1 and is not counted as a step of the schedule.

    `JointTable`, `NaiveBayesModel` and `ConditionalGaussianModel` are special cases of this model, each with its own
    family. With a `ClassConditional` family, the model also has `class_probabilities`, which classifies rows by Bayes'
    rule, and it can send class-balanced messages.

    Arguments:
        smoothing: the pseudo-count λ of the conjugate prior on the private rows.
        step: the step size schedule η_t.
        mean: the initial mean parameters μ, `[size]`. If None, the first call of `learn` sets them.
        own: smoothed statistics, `[size]`, that are used in place of the statistics of the private rows. An example is
            a differentially private release. If they are given, the private rows are never read. If None, the
            statistics are computed from the rows.
        privacy: the privacy budget with which `own` was released; None for no privacy.

    Raises:
        PrivacyError: `privacy` is given without `own`.
        ValueError: `smoothing` is negative.

    Sources: Dempster, Laird & Rubin, *Maximum Likelihood from Incomplete Data via the EM Algorithm*, 1977; Cappé &
    Moulines, *On-line expectation-maximization algorithm for latent data models*, 2009, for steps below 1.

    >>> from nashgossip.games import Bernoulli
    >>> model = ExponentialFamilyModel(Bernoulli((3,)))
    >>> batch = model.space.batch({"x": np.array([[0, 1, 1], [1, 1, 0]])})
    >>> model.learn([Source(batch, 1.0)], np.random.default_rng(0))
    >>> model.mean_parameters
    array([0.5, 1. , 0.5])
    """

    smoothing: float
    step: StepSize
    alone = frozenset({"learn"})

    def __init__(
        self,
        family: ExponentialFamily | PartialFamily,
        *,
        smoothing: float = 0.0,
        step: StepSize | None = None,
        mean: Array | None = None,
        own: Array | None = None,
        privacy: Privacy | None = None,
    ) -> None:
        if privacy is not None and own is None:
            raise PrivacyError("got a privacy budget without released statistics, expected `own` too")
        if not 0 <= smoothing < np.inf:
            raise ValueError(f"smoothing is {smoothing}, expected a pseudo-count of at least 0")
        self.family = family
        self._partial = family if isinstance(family, PartialFamily) else None
        self.smoothing = smoothing
        self.step = step or StepSize()
        self._mean = None if mean is None else self._checked(np.array(mean, np.float64))
        self._own, self._own_is_noisy = own, privacy is not None
        fits = all(v.kind != "real" or v.bounds == (-np.inf, np.inf) for v in family.space)
        agree = self._inherits_generate or type(self).at_once is not ExponentialFamilyModel.at_once
        self._batchable = fits and agree and getattr(family, "drawn_at_once", False)
        if type(self) is ExponentialFamilyModel and self._partial is None and privacy is None:
            self.alone = _NONE
        self.accountant = None if privacy is None else ReleaseAccountant(privacy)
        self._steps = 0
        if isinstance(family, ClassConditional) and not hasattr(self, "class_probabilities"):
            self.class_probabilities = self._bayes_rule  # set per instance, so that other families are not `HasClasses`
        if isinstance(family, ClassConditional) and self._inherits_generate:
            self._offer_classes(family.label)
            if not hasattr(self, "generate_classes"):
                self.generate_classes = self._generate_classes

    @property
    def space(self) -> Space:
        """The variables of the family."""
        return self.family.space

    @property
    def mean_parameters(self) -> Array:
        """The mean parameters μ, `[size]`.

        Before training, they are the parameters of the family's reference distribution.
        """
        return self.family.reference if self._mean is None else self._mean

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Takes one step towards the best response to the sources. `rng` is used only to draw rows from a release.

        Raises:
            BoundaryError: the new μ is invalid for a `PartialFamily`. The model is then left unchanged.
        """
        self._step_towards(self._response(sources))
        if self.accountant is not None and any(source.own for source in sources):
            self.accountant.used = True

    def _response(self, sources: Sequence[Source]) -> Array:
        response = np.zeros(self.family.size)
        for source, statistics in zip(sources, self._statistics(sources), strict=True):
            response += source.weight * statistics
        return response

    def _step_towards(self, response: Array) -> None:
        if self._mean is None:
            self._mean = self._checked(response)
        else:
            eta = self.step.at(self._steps)
            self._mean = self._checked(response if eta == 1.0 else (1.0 - eta) * self._mean + eta * response)
            self._steps += 1

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows from p_μ."""
        return self.family.sample(self.mean_parameters, n, rng)

    @cached_property
    def stratifies(self) -> bool:
        """Whether `generate` accepts stratified random numbers, which depends on the family.

        A subclass that overrides `generate` must set this attribute itself. Stratification requires every array of
        random numbers to have the rows along its first axis, and the subclass may not meet this requirement.
        """
        return self._inherits_generate and bool(getattr(self.family, "stratifies", False))

    @property
    def _inherits_generate(self) -> bool:
        return type(self).generate is ExponentialFamilyModel.generate

    @property
    def kind(self) -> Hashable:
        """The key by which model calls are batched. This key is the model's family.

        Models of the same family generate their rows in one batch. They also train in one batch, unless they
        belong to a subclass or have a privacy budget.

        A key of None disables batching. The key is None if samples might violate the bounds of a variable, if the
        family cannot sample for several players at once, or if a subclass overrides `generate` but not `at_once`.
        """
        return self.family if self._batchable else None

    def at_once(
        self, method: str, models: Sequence[ExponentialFamilyModel], requests: Sequence[tuple[Any, Any]]
    ) -> Sequence[tuple[Batch | None] | None]:
        """Trains several models of one family or generates their rows, with bit-identical results to separate calls.

        The rows of all players are sampled as one batch and then split. The mean statistics of each player's rows are
        cached, so that the receivers need not compute them. See `Batchable`.
        """
        if method == "learn":
            return self._learn_at_once(models, [sources for sources, _ in requests])
        family: Any = self.family
        n = requests[0][0]
        means = np.array([model.mean_parameters for model in models])
        if n == 0 or any(other != n for other, _ in requests) or not np.isfinite(means).all():
            return [None] * len(models)
        streams = [rng for _, rng in requests]
        stratified = {isinstance(rng, Stratified) for rng in streams}
        if len(stratified) > 1:
            return [None] * len(models)
        drawn = family.draw(means, n, Stratified(streams) if True in stratified else Streams(streams))
        rows = family.space.batch({name: x.reshape(-1, *x.shape[2:]) for name, x in drawn.items()})
        batches = rows.cut(len(models))
        for batch, mean in zip(batches, family.group_means(rows, len(models)), strict=True):
            batch.remember(family, mean)
        return [(batch,) for batch in batches]

    def _learn_at_once(
        self, models: Sequence[ExponentialFamilyModel], mixtures: Sequence[Sequence[Source]]
    ) -> Sequence[tuple[None] | None]:
        try:
            statistics = [model._statistics(sources) for model, sources in zip(models, mixtures, strict=True)]
            weights = [[source.weight for source in sources] for sources in mixtures]
            responses = weighted_sums(statistics, weights, self.family.size)
        except Exception:  # No model has changed. Separate calls raise the error again, with the name of its player.
            return [None] * len(models)
        for model, response in zip(models, responses, strict=True):
            model._step_towards(response)
        return [(None,)] * len(models)

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-density of the observed values of each row, in nats, `[n]`."""
        return self.family.log_density(batch, self.mean_parameters)

    def get_parameters(self) -> dict[str, Array]:
        """Returns the mean parameters μ. Averaging them over models of the same family gives valid parameters."""
        return {"mean": self.mean_parameters}

    def set_parameters(self, parameters: Mapping[str, Array]) -> None:
        """Sets the mean parameters μ."""
        self._mean = self._checked(np.array(parameters["mean"], np.float64))

    def state(self) -> State:
        """Returns the mean parameters μ and the number of steps taken.

        With a privacy budget, the state also records whether the noisy statistics of the private rows have been used.
        """
        spent = {} if self.accountant is None else self.accountant.state()
        mean = None if self._mean is None else self._mean.copy()
        return {"mean": mean, "steps": self._steps, **spent}

    def load(self, state: State) -> None:
        """Restores the model from a result of `state()`.

        Raises:
            ValueError: the state is from a model of another family.
        """
        mean = state["mean"]
        self._mean = None if mean is None else self._checked(np.array(mean, np.float64))
        self._steps = int(state["steps"])
        if self.accountant is not None:
            self.accountant.load(state)

    def _offer_classes(self, label: str) -> None:
        """Adds `label` and `class_shares`, unless a subclass has them. μ must begin with the class probabilities."""
        self._class_count = self.space[label].categories
        for name, value in (("label", label), ("class_shares", self._class_shares)):
            if not hasattr(type(self), name):
                vars(self).setdefault(name, value)

    def _class_shares(self) -> Array:
        """Returns the class probabilities p(c), `[classes]`."""
        return self.mean_parameters[: self._class_count].copy()

    def _generate_classes(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Samples one row from p(x | c) for each class c in `batch`, under a class-conditional family."""
        family = cast("ClassConditional", self.family)
        return self.space.batch(family.draw_classes(self.mean_parameters, batch[family.label], rng))

    def _bayes_rule(self, batch: Batch) -> Array:
        """Returns p(c | x) for each row under a class-conditional family, `[n, classes]`."""
        return cast("ClassConditional", self.family).class_probabilities(batch, self.mean_parameters)

    def _statistics(self, sources: Sequence[Source]) -> list[Array]:
        """Returns the mean sufficient statistics of the rows of each source.

        The statistics of private rows are smoothed with the prior. If the rows lack variables, the expected statistics
        under the current model are used.
        """
        family = self.family
        of_rows = family.mean_statistics
        statistics = []
        for batch, _, is_own in sources:
            if is_own:
                mean = self._private_statistics(batch, sources)
            elif self._partial is not None and self._lacks_variables(batch):
                mean = self._partial.expected_statistics(batch, self.mean_parameters)
            else:
                mean = batch.known(family, of_rows)
            statistics.append(mean)
        return statistics

    def _private_statistics(self, batch: Batch, sources: Sequence[Source]) -> Array:
        """Returns the smoothed mean statistics of a batch of private rows, which is among the `sources`."""
        own_rows = 0
        for source in sources:
            if source.own:
                own_rows += len(source.batch)
        if own_rows and self._own is not None:
            is_lifted = self._own_is_noisy and self.accountant is None
            if not is_lifted:
                return self._own
        if self._partial is not None and self._lacks_variables(batch):
            return self._smoothed(self._partial.expected_statistics(batch, self.mean_parameters), own_rows)
        key = self.family, self.smoothing, own_rows
        return batch.known(key, lambda rows: self._smoothed(self.family.mean_statistics(rows), own_rows))

    def _lacks_variables(self, batch: Batch) -> bool:
        return not set(self.space.names) <= set(batch.space.names)

    def _smoothed(self, mean: Array, own_rows: int) -> Array:
        if not own_rows:
            return mean
        return (own_rows * mean + self.smoothing * self.family.reference) / (own_rows + self.smoothing)

    def _checked(self, mean: Array) -> Array:
        if mean.shape != (self.family.size,):
            raise ValueError(f"mean parameters have shape {mean.shape}, expected ({self.family.size},)")
        if self._partial is not None:
            self._partial.require_member(mean)
        return mean


class PartialFamily(ABC):
    """The interface that `ExponentialFamilyModel` requires of a family whose rows may have missing variables.

    `space`, `size` and `reference` are as in `games.ExponentialFamily`. The argument `mu` has the shape `[size]`.
    """

    space: Space
    size: int
    reference: Array
    stratifies: bool = False
    """Whether `sample` accepts stratified random numbers.

    This requires that `sample` draws every array of random numbers with the rows along the first axis.
    """

    @abstractmethod
    def mean_statistics(self, batch: Batch) -> Array:
        """Returns the mean of the sufficient statistics φ over n ≥ 1 complete rows, `[size]`."""

    @abstractmethod
    def expected_statistics(self, batch: Batch, mu: Array) -> Array:
        """Returns the mean of E_μ[φ | observed values] over n ≥ 1 rows, `[size]`. This is the E-step of EM."""

    @abstractmethod
    def require_member(self, mu: Array) -> None:
        """Checks that `mu` is a valid vector of mean parameters for this family.

        It raises `BoundaryError` if `mu` is invalid in a way that smoothing would fix, and `ValueError` if `mu` is
        invalid in any other way.
        """

    @abstractmethod
    def sample(self, mu: Array, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows from p_μ. They are independent unless `rng` stratifies them."""

    @abstractmethod
    def log_density(self, batch: Batch, mu: Array) -> Array:
        """Returns the marginal log-density of the observed values of each row, in nats, `[n]`."""
