"""The interface of exponential families: sufficient statistics, mean and natural parameters, and sampling."""

from abc import ABC, abstractmethod
from typing import Any, ClassVar

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array as Array
from ...topology._support.values.arrays import Integers, Mask
from ..messages.stratified import Stratified
from ..space import Batch, Space
from ..variables.variable import Kind, SpaceError, Variable

type Drawn = dict[str, NDArray[Any]]
"""The sampled values of each variable, `[..., n, *shape]`."""
type Rows = int | Integers
"""The number of rows in a message, either as one integer or as an array with one entry per distribution."""

_SIMULATED = 400
"""If no formula gives the variance of a stratified message, it is estimated from this many simulated messages."""


class BoundaryError(ValueError):
    """Mean parameters lie on the boundary of their domain, where the natural parameters are infinite.

    This happens if the data has a frequency of 0 or 1, or a variance of 0. The remedy is conjugate smoothing. The error
    differs from `BatchError`, because each individual row is valid.
    """


class ExponentialFamily(ABC):
    """An exponential family p_θ(x) = h(x) exp(⟨θ, φ(x)⟩ − A(θ)), with mean parameters μ = ∇A(θ) = E φ(x).

    A family over one variable is constructed as `Family(variable=v)`, with any further options by keyword, and declares
    the `kind` of that variable. This lets `family_for` create it by name.

    Methods accept mean parameters with any leading axes, `mu`: `[..., size]`, and operate along the last axis. The
    statistics φ are sufficient, so the fit to a batch depends only on its `mean_statistics`.

    Source: Wainwright & Jordan, *Graphical Models, Exponential Families, and Variational Inference*, 2008, ch. 3.
    """

    kind: ClassVar[Kind]
    """The kind of the family's variable, such as `binary` or `real`. Composite families do not define it."""
    low: ClassVar[float | None] = None
    """The lower bound of the support of a real variable, or None if there is none."""
    name: str
    """The name of the family in experiment files."""
    space: Space
    """The variables of a row."""
    size: int
    """The number of sufficient statistics, d."""
    drawn_at_once: bool = False
    """Whether `draw` calls only `rng.random(shape)` and `rng.standard_normal(shape)`.

    If so, many players can sample in one call, each from its own random stream; see `agents.streams.Streams`.
    """
    stratifies: bool = False
    """Whether `draw` accepts a `games.messages.stratified.Stratified` generator.

    This requires that in each array of random numbers, the axis after the leading axes of `mu` indexes the rows.
    """
    parameters: tuple[Any, ...] = ()
    """The fixed parameters, such as a known variance, that distinguish families with the same name and space."""
    reference: Array
    """The mean parameters of the reference distribution, `[size]`.

    This distribution is the prior for smoothing, and an initial state that does not depend on data.
    """

    @abstractmethod
    def statistics(self, batch: Batch) -> Array:
        """Returns the sufficient statistics φ of each row, `[n, size]`."""

    def mean_statistics(self, batch: Batch) -> Array:
        """Returns the mean of the sufficient statistics φ over a non-empty batch, `[size]`."""
        mean: Array = self.group_means(batch, 1)[0]
        return mean

    @abstractmethod
    def group_means(self, batch: Batch, groups: int) -> Array:
        """Splits a batch into `groups` consecutive parts of equal size, and returns the mean statistics of each part.

        The result has the shape `[groups, size]`.
        """

    @abstractmethod
    def natural(self, mu: Array) -> Array:
        """Converts mean parameters μ to natural parameters θ(μ) = ∇A*(μ), `[..., size]`.

        A* is the convex conjugate of the log-partition function. The natural parameters are infinite on the boundary of
        the mean-parameter set; see `require_interior`.
        """

    @abstractmethod
    def mean(self, theta: Array) -> Array:
        """Converts natural parameters θ to mean parameters μ(θ) = ∇A(θ), `[..., size]`. A is `log_partition`."""

    @abstractmethod
    def log_partition(self, theta: Array) -> Array:
        """Returns the log-partition function A(θ) = log ∫ h(x) exp⟨θ, φ(x)⟩, `[...]`."""

    @abstractmethod
    def log_base(self, batch: Batch) -> Array:
        """Returns the log base measure log h(x) of each row, `[n]`."""

    @abstractmethod
    def kl(self, mu: Array, other: Array) -> Array:
        """Returns the Kullback-Leibler divergence KL(p_μ ‖ p_other) in nats, `[...]`.

        `mu` and `other` are mean parameters. The divergence equals A*(μ) − A*(other) − ⟨θ(other), μ − other⟩, where A*
        is `conjugate` and θ is `natural`. It is infinite if `other` gives probability 0 to rows that are possible under
        p_μ.
        """

    @abstractmethod
    def variance(self, mu: Array) -> Array:
        """Returns the variance of each statistic under p_μ, which is the diagonal of `covariance`, `[..., size]`."""

    @abstractmethod
    def covariance(self, mu: Array) -> Array:
        """Returns the covariance of the statistics under p_μ, V(μ) = Cov φ(x), `[..., size, size]`."""

    @abstractmethod
    def interior(self, mu: Array) -> Mask:
        """Returns whether μ lies in the interior of the mean-parameter set, `[...]`."""

    @abstractmethod
    def bound(self, point: Array) -> float:
        """Returns an upper bound on ‖φ(x) − point‖ over all valid rows x, for a `point` of shape `[size]`.

        The bound is tight, except possibly for `GaussianFull`. It is infinite if φ is unbounded.
        """

    @abstractmethod
    def project(self, mu: Array) -> Array:
        """Maps an arbitrary `mu` to a nearby point of the closed mean-parameter set, `[..., size]`.

        A point of the set is unchanged up to rounding. The result may lie on the boundary; see `smooth`.
        """

    @abstractmethod
    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        """Samples n rows from each distribution in `mu`, `[..., size]`, as one array `[..., n, *shape]` per variable.

        Each distribution consumes random numbers in the same order as if it were sampled separately. The rows are
        independent unless `rng` stratifies them.
        """

    @abstractmethod
    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        """Samples the mean statistics of n new rows from their exact distribution, without generating the rows.

        Arguments:
            mu: the mean parameters, `[..., size]`.
            n: the number of rows, as one integer or an array `[...]`. Where n is 0, the result is 0.

        Returns:
            The sampled mean statistics, `[..., size]`.
        """

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        """Returns the variance of each mean statistic of n stratified rows of p_μ, `[..., size]`.

        The built-in families have formulas. For other families, the variance is estimated from 400 simulated messages,
        with a fixed seed.

        Arguments:
            mu: the mean parameters, `[..., size]`.
            n: the number of rows, as one integer or an array `[...]`. Where n is 0, the result is 0.
            spread: the variance of μ itself, `[..., size]`. Bernoulli and categorical families average the result over
                this variation of μ, because their result changes completely when μ changes by 1/n. Other families
                ignore this argument.
        """
        variance, rows = np.zeros(mu.shape), np.broadcast_to(n, mu.shape[:-1])
        for member in np.ndindex(rows.shape):
            if rows[member]:
                copies = np.broadcast_to(mu[member], (_SIMULATED, self.size))
                means = stratified_means(self, copies, int(rows[member]), np.random.default_rng(0))
                variance[member] = ((means - mu[member]) ** 2).mean(axis=0)
        return variance

    def same_as(self, other: ExponentialFamily) -> bool:
        """Returns whether `other` is the same family, with the same variables and fixed parameters."""
        mine, theirs = ((f.name, f.space, f.parameters) for f in (self, other))
        return mine == theirs

    def sample(self, mu: Array, n: int, rng: np.random.Generator) -> Batch:
        """Samples a batch of n rows from the distribution with the mean parameters `mu`, `[size]`.

        The rows are independent unless `rng` stratifies them.
        """
        return self.space.batch(self.draw(mu, n, rng))

    def log_density(self, batch: Batch, mu: Array) -> Array:
        """Returns the log-density log p_μ(x) of each row, `[n]`.

        Raises:
            BoundaryError: μ has no finite natural parameters.
        """
        theta = self.natural(self.require_interior(mu))
        return self.statistics(batch) @ theta - self.log_partition(theta) + self.log_base(batch)

    def conjugate(self, mu: Array) -> Array:
        """Returns the convex conjugate of the log-partition function A, A*(μ) = ⟨θ, μ⟩ − A(θ), `[...]`.

        Here θ holds the natural parameters that correspond to μ. A*(μ) is the negative entropy of the distribution,
        relative to the family's base measure h.
        """
        theta = self.natural(mu)
        value: Array = np.einsum("...d,...d->...", theta, mu) - self.log_partition(theta)
        return value

    def smooth(self, mu: Array, rows: int, pseudo_count: float) -> Array:
        """Shrinks the mean parameters μ towards the family's reference distribution (conjugate smoothing).

        The result is (rows·μ + λ·reference) / (rows + λ), `[..., size]`. Here `rows` is the number of rows from which μ
        was estimated, and λ is `pseudo_count`. For a player, this is equivalent to moving a fraction λ/(rows + λ) of
        the weight α_ii of its private rows to the reference distribution.
        """
        return (rows * mu + pseudo_count * self.reference) / (rows + pseudo_count)

    def require_interior(self, mu: Array) -> Array:
        """Returns `mu` after checking that it is in the interior of the mean-parameter set.

        Raises:
            BoundaryError: `mu` is on the boundary or outside the set.
        """
        if not np.all(self.interior(mu)):
            raise BoundaryError(
                f"mean parameters of the {self.name} family lie on the boundary of their set (a frequency of 0 or 1, "
                "or no variance), expected the interior; set smoothing to a pseudo-count above 0"
            )
        return mu


class SingleVariable(ExponentialFamily):
    """The base class of families over one variable.

    Arguments:
        name: the name of the family.
        variable: the variable, or its name.
        shape, details: the arguments of `Variable`, which are used if only a name is given.

    Raises:
        SpaceError: the kind of the variable differs from the family's `kind`.
    """

    def __init__(self, name: str, variable: str | Variable, shape: tuple[int, ...] = (), **details: Any) -> None:
        if isinstance(variable, str):
            variable = Variable(variable, self.kind, shape, low=self.low, **details)
        if variable.kind != self.kind:
            raise SpaceError(f"variable {variable.name!r} is {variable.kind}, expected {self.kind}")
        self.name, self._variable, self.space = name, variable, Space((variable,))

    def _rows(self, x: NDArray[Any]) -> Drawn:
        """Reshapes flat values `[..., n, variable.size]` to the variable's shape, and returns them under its name."""
        return {self._variable.name: x.reshape(*x.shape[:-1], *self._variable.shape)}


class IndependentValues(SingleVariable):
    """The base class of families whose sufficient statistics are the independent values: φ(x) = x, μ = E x.

    Arguments:
        name, variable, shape: as for `SingleVariable`.
        reference: the mean of each value under the reference distribution.
    """

    def __init__(self, name: str, variable: str | Variable, shape: tuple[int, ...], reference: float) -> None:
        super().__init__(name, variable, shape)
        self.size = self._variable.size
        self.reference = np.full(self.size, reference)

    def statistics(self, batch: Batch) -> Array:
        return batch.matrix(self.space.names)

    def group_means(self, batch: Batch, groups: int) -> Array:
        return mean_of_groups(batch[self._variable.name], groups)

    def covariance(self, mu: Array) -> Array:
        return self.variance(mu)[..., None] * np.eye(self.size)


def stratified_means(family: ExponentialFamily, mu: Array, n: int, rng: np.random.Generator) -> Array:
    """Drawn a stratified sample of n rows from each distribution in `mu`, and returns each sample's mean statistics.

    `mu` holds the mean parameters of m distributions. Both `mu` and the result have the shape `[m, size]`.
    """
    means, at_once = np.empty(mu.shape), max(1, 2**18 // (n * family.size))
    for begin in range(0, len(mu), at_once):
        members = mu[begin : begin + at_once]
        drawn = family.draw(members, n, Stratified(rng, axis=1))
        rows = family.space.batch({name: x.reshape(-1, *x.shape[2:]) for name, x in drawn.items()})
        means[begin : begin + at_once] = family.group_means(rows, len(members))
    return means


def row_counts(n: Rows) -> tuple[Integers, Array]:
    """Returns the row counts n and the factors 1/n that turn sums over rows into means. The factor is 0 where n is 0.

    Both arrays get a last axis of length 1, so that they broadcast against arrays of statistics.
    """
    count = np.asarray(n, np.int64)[..., None]
    return count, (count > 0) / np.maximum(count, 1)


def box_bound(low: Array | float, high: Array | float, point: Array) -> float:
    """Returns the largest distance from `point`, `[d]`, to the points of the box [low, high]; infinite if unbounded.

    >>> box_bound(0.0, 1.0, np.array([0.5, 0.5, 0.5, 0.5]))
    1.0
    """
    return float(np.sqrt((np.maximum(np.abs(low - point), np.abs(high - point)) ** 2).sum()))


def mean_of_groups(rows: NDArray[Any], groups: int) -> Array:
    """Splits `rows`, `[groups * n, size]`, into equal consecutive parts, and returns their means, `[groups, size]`."""
    parts = rows.reshape(groups, len(rows) // groups, -1)
    mean: Array = np.add.reduce(parts, axis=1, dtype=np.float64) / parts.shape[1]
    return mean


def outer(x: Array) -> Array:
    """Returns x xᵀ for each vector in `x`, `[..., d, d]`."""
    return x[..., :, None] * x[..., None, :]


def relative_entropy(x: Array, y: Array) -> Array:
    """Returns x·log(x/y) elementwise. It is 0 where x is 0, and infinite where only y is 0.

    >>> relative_entropy(np.array([0.0, 0.5, 0.5]), np.array([0.0, 0.5, 0.0]))
    array([ 0.,  0., inf])
    """
    x, y = np.asarray(x, np.float64), np.asarray(y, np.float64)
    is_positive = x.min(initial=1.0) > 0 and y.min(initial=1.0) > 0
    if not is_positive:
        x, y = np.maximum(x, 0.0), np.maximum(y, 0.0)  # rounding may lead below 0
    with np.errstate(divide="ignore", over="ignore", invalid="ignore"):
        terms: Array = np.asarray(x / y)
        np.log(terms, out=terms)
        terms *= x
    return terms if is_positive else np.where((x == 0) & (y == y), 0.0, terms)  # a NaN in y stays NaN
