"""A model of real values that are Gaussian given a class, which learns from rows with missing values."""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Literal, final

import numpy as np
from numpy.typing import NDArray
from scipy.linalg import eigh
from scipy.special import logsumexp, softmax

from ...games import Batch, BoundaryError, Space, SpaceError, StepSize, stratify_by
from ...games.checks.model_space import require_known, require_real
from ...games.model_traits import ModelTags
from ...games.variables.row_matrix import split_matrix
from .exponential_family import ExponentialFamilyModel, PartialFamily
from .protocol import Array, Indices, class_and_values, require_choice

_HALF_LOG_TAU = 0.5 * np.log(2 * np.pi)

_SINGULAR = 1e-12
"""The lower limit on a correlation matrix's eigenvalues. Below it, conditionals cannot be computed in float64."""


class ConditionalGaussianModel(ExponentialFamilyModel):
    """A class-conditional Gaussian model p(c) p(x | c), where the vector x holds a row's real-valued variables.

    Given the class c, x is Gaussian with the mean m_c and either a shared covariance Σ or a per-class covariance Σ_c.
    The prior shrinks the parameters towards equally likely classes and a standard normal x, so the values should be
    roughly standardised. A fixed point of `learn` is a stationary point of Σ_k weight_k · E_k log p(observed values).
    If no row is labelled, all classes remain identical, because nothing breaks their symmetry.

    Arguments:
        space: unbounded real-valued variables of any shape, and optionally one scalar categorical variable, which is
            the class.
        covariance: `shared` for one covariance matrix for all classes, or `per-class` for a separate matrix for each
            class.
        components: the number of principal components of each covariance matrix, or None for full matrices. All other
            directions have equal variance (probabilistic PCA). This suits data with many values and few rows, such as
            images.
        smoothing: the pseudo-count λ of the prior on the private rows.
        step: the step size η_t. The first call of `learn` uses the step size 1, and does not count towards t.

    Raises:
        SpaceError: the space has variables of other kinds.
        ValueError: `covariance` is unknown, `smoothing` is negative, or `components` is not below the number of values.

    Without smoothing, `learn` raises `BoundaryError` if a class never occurs or a covariance is singular. A method that
    takes rows raises `SpaceError` if the rows have a variable that the model lacks.

    Source: Tipping & Bishop, *Probabilistic Principal Component Analysis*, 1999, for `components`.

    >>> from nashgossip.agents import Source
    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=2), Variable("x", "real", (2,))))
    >>> model = ConditionalGaussianModel(space, smoothing=1.0)
    >>> rows = space.batch({"c": [0, 0, 1, 1], "x": [[-3, 0], [-2, 1], [2, 0], [3, 1]]})
    >>> model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    >>> model.class_probabilities(Space((space["x"],)).batch({"x": [[1.0, 0.5]]})).round(2)
    array([[0.05, 0.95]])
    """

    model_tags = ModelTags(label=True, numeric=True)
    family: ConditionalGaussian

    def __init__(
        self,
        space: Space,
        *,
        covariance: Literal["shared", "per-class"] = "shared",
        components: int | None = None,
        smoothing: float = 0.0,
        step: StepSize | None = None,
    ) -> None:
        require_choice("covariance", covariance, ("shared", "per-class"))
        family = ConditionalGaussian(space, shared=covariance == "shared", components=components)
        super().__init__(family, smoothing=smoothing, step=step)
        if family.label is not None:
            self._offer_classes(family.label.name)

    @property
    def parameters(self) -> ClassGaussians:
        """The class probabilities, means and covariances. Before training they are those of the prior."""
        return self.family.member(self.mean_parameters)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Imputes the missing variables of each row with one sample from p(missing | observed)."""
        return self.family.rows(*self.parameters.draw(*self.family.values(batch), rng))

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the exact p(c | observed real-valued variables) for each row, `[n, classes]`.

        Raises:
            SpaceError: the model has no class.
        """
        if self.family.label is None:
            raise SpaceError("this model has no class variable, so it cannot classify")
        x, seen, _ = self.family.values(batch)
        return self.parameters.posterior(x, seen)


@final
class ConditionalGaussian(PartialFamily):
    """The exponential family of class-conditional Gaussians, which `ConditionalGaussianModel` uses.

    The sufficient statistics are 1{c = k} and 1{c = k} x for each class k, and the second moments. The second moments
    are x xᵀ if the covariance is `shared`, and otherwise 1{c = k} x xᵀ. The arguments are as in
    `ConditionalGaussianModel`.

    Source: Lauritzen & Wermuth, *Graphical models for associations between variables, some of which are qualitative
    and some quantitative*, 1989.
    """

    stratifies = True

    def __init__(self, space: Space, *, shared: bool, components: int | None = None) -> None:
        self.space = space
        self.label, self._values = class_and_values(space, "a conditional Gaussian")
        require_real(self._values, "a conditional Gaussian")
        self._names = [v.name for v in self._values for _ in range(v.size)]  # the variable of each value
        self._classes = 1 if self.label is None else self.label.categories or 1
        self._dimension = len(self._names)
        self._groups, self._components = 1 if shared else self._classes, components
        if components is not None and not (type(components) is int and 0 < components < self._dimension):
            raise ValueError(
                f"components is {components!r}, expected a whole number above 0 and below {self._dimension}, the "
                "number of real values"
            )
        shares, first = np.full(self._classes, 1 / self._classes), np.zeros(self._classes * self._dimension)
        second = np.tile(np.eye(self._dimension).ravel() / self._groups, self._groups)
        self.reference = np.concatenate([shares, first, second])
        self.size = len(self.reference)
        self._settings: Hashable = space, self._groups, components

    def __eq__(self, other: object) -> bool:
        """Compares by settings, so that receivers with equal families share the cached statistics of a message."""
        return isinstance(other, ConditionalGaussian) and self._settings == other._settings

    def __hash__(self) -> int:
        return hash(self._settings)

    def moments(self, mu: Array) -> tuple[Array, Array, Array]:
        """Splits the mean parameters μ into class probabilities, first moments and second moments.

        Returns:
            A tuple of three arrays. The first holds the class probabilities E 1{c = k}, `[C]`. The second holds the
            first moments E 1{c = k} x, `[C, d]`. The third holds the second moments, which are E x xᵀ, `[1, d, d]`, for
            a shared covariance, and otherwise E 1{c = k} x xᵀ, `[C, d, d]`.
        """
        C, d = self._classes, self._dimension
        shares, first, second = np.split(mu, [C, C + C * d])
        return shares, first.reshape(C, d), second.reshape(self._groups, d, d)

    def member(self, mu: Array) -> ClassGaussians:
        """Returns the distribution with mean parameters μ.

        Its covariance is Σ = E xxᵀ − Σ_c p(c) m_c m_cᵀ, or Σ_c = E[xxᵀ | c] − m_c m_cᵀ.

        Raises:
            BoundaryError: a class never occurs, or a covariance is not positive definite.
        """
        shares, first, second = self.moments(mu)
        if not (shares > 0).all():
            raise BoundaryError(
                f"class {(shares > 0).argmin()} never occurs in the training rows, so its Gaussian is unknown; "
                "give `smoothing` a pseudo-count above 0"
            )
        means = first / shares[:, None]
        if self._groups == 1:
            covariances = second - np.einsum("c,ca,cb->ab", shares, means, means)
        else:
            covariances = second / shares[:, None, None] - means[:, :, None] * means[:, None, :]
        covariances = (covariances + covariances.mT) / 2
        if self._components is not None:
            covariances = np.stack([_principal(one, self._components) for one in covariances])
        if not _definite(covariances):
            raise BoundaryError(
                f"a covariance of {self._dimension} values is singular: too few rows, or values that depend on each "
                "other; give `smoothing` a pseudo-count above 0, or take one covariance for all classes, or fewer "
                "`components`"
            )
        return ClassGaussians(shares, means, covariances)

    def require_member(self, mu: Array) -> None:
        self.member(mu)

    def mean_statistics(self, batch: Batch) -> Array:
        return self.expected_statistics(batch, self.reference)

    def expected_statistics(self, batch: Batch, mu: Array) -> Array:
        x, seen, labels = self.values(batch)
        rest = np.setdiff1d(np.arange(self._dimension), seen)
        member = self.member(mu) if labels is None or len(rest) else None  # complete rows need no expectation
        posterior = np.eye(self._classes)[labels] if member is None or labels is not None else member.posterior(x, seen)
        first = np.zeros((self._classes, self._dimension))
        second = np.zeros((self._classes, self._dimension, self._dimension))
        whole = np.empty((len(x), self._dimension))
        whole[:, seen] = x
        for c in range(self._classes):
            weight = posterior[:, c] / len(x)
            if member is not None and len(rest):
                whole[:, rest], covariance = member.conditional(c, x, seen, rest)
                second[c][np.ix_(rest, rest)] = weight.sum() * covariance
            in_class = slice(None) if labels is None else np.flatnonzero(weight)
            first[c] = weight[in_class] @ whole[in_class]
            second[c] += (whole[in_class] * weight[in_class, None]).T @ whole[in_class]
        if self._groups == 1:
            second = second.sum(axis=0)
        return np.concatenate([posterior.mean(axis=0), first.ravel(), second.ravel()])

    def sample(self, mu: Array, n: int, rng: np.random.Generator) -> Batch:
        return self.rows(*self.member(mu).draw(np.empty((n, 0)), np.empty(0, np.int64), None, rng))

    def log_density(self, batch: Batch, mu: Array) -> Array:
        x, seen, labels = self.values(batch)
        joint = self.member(mu).log_joint(x, seen)
        return np.asarray(logsumexp(joint, axis=1) if labels is None else joint[np.arange(len(x)), labels])

    def values(self, batch: Batch) -> tuple[Array, Indices, NDArray[np.int32] | None]:
        """Extracts the observed real-valued variables and the class labels from a batch.

        Returns the observed values, `[n, k]`, their positions in the vector of all real-valued variables, `[k]`, and
        the class of each row, `[n]`. The classes are None if the batch has no class variable.
        """
        require_known(self.space, batch)
        x = batch.matrix([name for name in self._values.names if name in batch.space])
        seen = np.flatnonzero([name in batch.space for name in self._names])
        return x, seen, None if self.label is None else batch.arrays.get(self.label.name)

    def rows(self, classes: Indices, x: Array) -> Batch:
        real = split_matrix(self._values, x)
        given = {} if self.label is None else {self.label.name: classes}
        return self.space.batch({**given, **real})


@final
@dataclass(frozen=True, eq=False)
class ClassGaussians:
    """The parameters of a conditional Gaussian: p(c) N(x; m_c, Σ) with a shared covariance, or p(c) N(x; m_c, Σ_c).

    Arguments:
        shares: the class probabilities p(c), `[C]`, which are all above 0.
        means: the class means m_c, `[C, d]`.
        covariances: the positive definite covariance matrices. The shape is `[1, d, d]` for a shared covariance, and
            otherwise `[C, d, d]`.
    """

    shares: Array
    means: Array
    covariances: Array

    def log_joint(self, x: Array, seen: Indices) -> Array:
        """Returns the joint log-density log p(c) + log N(x; m_c, Σ_c) for each row and each class c, `[n, C]`.

        `x` has the observed values, `[n, |seen|]`, and `seen` has their positions in the vector of all real-valued
        variables.
        """
        logs = np.empty((len(x), len(self.shares)))
        groups = np.split(np.arange(len(self.shares)), len(self.covariances))
        for classes, covariance in zip(groups, self.covariances, strict=True):  # Rows are whitened once per covariance.
            root, means = np.linalg.cholesky(covariance[np.ix_(seen, seen)]), self.means[np.ix_(classes, seen)]
            centres, rows = np.split(np.linalg.solve(root, (np.concatenate([means, x]) - means[0]).T).T, [len(means)])
            log_volume = np.log(np.diagonal(root)).sum() + len(seen) * _HALF_LOG_TAU
            for c, centre in zip(classes, centres, strict=True):
                scaled = rows - centre
                logs[:, c] = np.log(self.shares[c]) - 0.5 * np.einsum("nd,nd->n", scaled, scaled) - log_volume
        return logs

    def conditional(self, c: int, x: Array, seen: Indices, rest: Indices) -> tuple[Array, Array]:
        """Returns the means, `[n, |rest|]`, and the covariance, `[|rest|, |rest|]`, of p(x_rest | c, x_seen).

        Let s index the observed values (`seen`) and r the other values (`rest`). With Σ_ss = L Lᵀ and W = L⁻¹ Σ_sr, the
        means are m_r + Wᵀ L⁻¹ (x_s − m_s), and the covariance is Σ_rr − Wᵀ W.
        """
        sigma = self.covariances[c % len(self.covariances)]
        root = np.linalg.cholesky(sigma[np.ix_(seen, seen)])
        both = np.hstack([sigma[np.ix_(seen, rest)], (x - self.means[c, seen]).T])
        gain, scaled = np.hsplit(np.linalg.solve(root, both), [len(rest)])
        return self.means[c, rest] + scaled.T @ gain, sigma[np.ix_(rest, rest)] - gain.T @ gain

    def posterior(self, x: Array, seen: Indices) -> Array:
        """Returns the probability of each class given the observed values of each row, `[n, classes]`.

        `x` holds the observed values, and `seen` holds their positions in the vector of all real-valued variables.
        """
        return np.asarray(softmax(self.log_joint(x, seen), axis=1))

    def draw(
        self, x: Array, seen: Indices, labels: NDArray[np.int32] | None, rng: np.random.Generator
    ) -> tuple[Indices, Array]:
        """Samples the missing classes and the missing real-valued variables of rows, given their observed values.

        Returns the class of each row, `[n]`, and the completed real-valued variables, `[n, d]`.
        """
        n, dimension = len(x), self.means.shape[1]
        chosen: Indices
        if labels is None:
            ends = self.posterior(x, seen).cumsum(axis=1)[:, :-1]
            chosen = (rng.random((n, 1)) > ends).sum(axis=1)
        else:
            chosen = labels.astype(np.int64)
        rest = np.setdiff1d(np.arange(dimension), seen)
        noise = stratify_by(rng, chosen).standard_normal((n, len(rest)))
        whole = np.empty((n, dimension))
        whole[:, seen] = x
        for c in np.unique(chosen).tolist() if len(rest) else ():
            rows = np.flatnonzero(chosen == c)
            centre, spread = self.conditional(c, x[rows], seen, rest)
            whole[np.ix_(rows, rest)] = centre + noise[rows] @ np.linalg.cholesky(spread).T
        return chosen, whole


def _principal(covariance: Array, count: int) -> Array:
    """Returns the maximum-likelihood probabilistic PCA covariance with `count` principal components, `[d, d]`."""
    d = len(covariance)
    variances, directions = eigh(covariance, subset_by_index=[d - count, d - 1])
    rest = (np.trace(covariance) - variances.sum()) / (d - count)
    return np.asarray((directions * (variances - rest)) @ directions.T + rest * np.eye(d))


def _definite(covariances: Array) -> bool:
    """Returns whether all covariances `[K, d, d]` are positive definite, with a test that is independent of scale."""
    variances = np.diagonal(covariances, axis1=1, axis2=2)
    if not (np.isfinite(covariances).all() and (variances > 0).all()):
        return False
    scale = np.sqrt(variances)
    correlations = covariances / (scale[:, :, None] * scale[:, None, :])
    try:
        np.linalg.cholesky(correlations - _SINGULAR * np.eye(covariances.shape[1]))
    except np.linalg.LinAlgError:
        return False
    return True
