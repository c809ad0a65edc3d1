"""Bernoulli, categorical and Poisson families, and joint tables of several discrete variables."""

from collections.abc import Sequence
from functools import cached_property
from typing import final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Integers, Mask
from ...topology._support.values.blocks import consecutive_slices
from ..space import Batch, Space
from ..variables.variable import SpaceError, Variable
from .base import Array, Drawn, IndependentValues, Rows, SingleVariable, box_bound, outer, relative_entropy, row_counts
from .strata import category_variance, poisson_variance, threshold_variance


@final
class Bernoulli(IndependentValues):
    """The family of independent binary values: φ(x) = x, μ = P(x = 1), θ = log μ/(1−μ), A(θ) = Σ log(1 + e^θ).

    >>> family = Bernoulli((2,))
    >>> family.natural(np.array([0.5, 0.5]))
    array([0., 0.])
    """

    kind = "binary"
    drawn_at_once = stratifies = True

    def __init__(self, shape: tuple[int, ...] = (), *, variable: str | Variable = "x") -> None:
        super().__init__("bernoulli", variable, shape, 0.5)

    def natural(self, mu: Array) -> Array:
        with np.errstate(divide="ignore"):
            return np.log(mu) - np.log1p(-mu)

    def mean(self, theta: Array) -> Array:
        return np.exp(-np.logaddexp(0.0, -theta))

    def log_partition(self, theta: Array) -> Array:
        value: Array = np.logaddexp(0.0, theta).sum(axis=-1)
        return value

    def log_base(self, batch: Batch) -> Array:
        return np.zeros(len(batch))

    def kl(self, mu: Array, other: Array) -> Array:
        value: Array = (relative_entropy(mu, other) + relative_entropy(1 - mu, 1 - other)).sum(axis=-1)
        return value

    def variance(self, mu: Array) -> Array:
        return mu * (1 - mu)

    def interior(self, mu: Array) -> Mask:
        return np.asarray(((mu > 0) & (mu < 1)).all(axis=-1))

    def bound(self, point: Array) -> float:
        return box_bound(0.0, 1.0, point)

    def project(self, mu: Array) -> Array:
        return np.clip(mu, 0.0, 1.0)

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        return self._rows((rng.random((*mu.shape[:-1], n, self.size)) < mu[..., None, :]).view(np.uint8))

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        count, scale = row_counts(n)
        return rng.binomial(count, np.clip(mu, 0.0, 1.0)) * scale

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        count, scale = row_counts(n)
        return threshold_variance(mu, count, spread) * scale**2


@final
class Categorical(SingleVariable):
    """The categorical family: φ(x) is the one-hot vector of k categories, μ = P(x = ·), θ = log μ, A(θ) = log Σ e^θ.

    The representation is overcomplete, as μ contains all k probabilities and Σ μ = 1. θ is normalised so that A(θ) = 0,
    and V(μ) = diag μ − μμᵀ is singular along the vector of ones.

    >>> Categorical(4).reference
    array([0.25, 0.25, 0.25, 0.25])
    """

    kind = "categorical"
    drawn_at_once = stratifies = True

    def __init__(self, categories: int | None = None, *, variable: str | Variable = "x") -> None:
        super().__init__("categorical", variable, categories=categories)
        if self._variable.shape or categories not in (None, self._variable.categories):
            raise SpaceError(f"a categorical family needs one value of {categories} categories, got {self._variable}")
        self.size = self._variable.categories or 1
        self.reference = np.full(self.size, 1.0 / self.size)

    def statistics(self, batch: Batch) -> Array:
        return np.asarray(batch[self._variable.name][:, None] == np.arange(self.size), np.float64)

    def group_means(self, batch: Batch, groups: int) -> Array:
        values = batch[self._variable.name].reshape(groups, -1)
        cells = values + self.size * np.arange(groups)[:, None]
        counts = np.bincount(cells.reshape(-1), minlength=groups * self.size)
        return np.asarray(counts.reshape(groups, self.size) / values.shape[1], np.float64)

    def natural(self, mu: Array) -> Array:
        with np.errstate(divide="ignore"):
            return np.log(mu)

    def mean(self, theta: Array) -> Array:
        return np.exp(theta - self.log_partition(theta)[..., None])

    def log_partition(self, theta: Array) -> Array:
        value: Array = np.logaddexp.reduce(theta, axis=-1)
        return value

    def log_base(self, batch: Batch) -> Array:
        return np.zeros(len(batch))

    def kl(self, mu: Array, other: Array) -> Array:
        value: Array = relative_entropy(mu, other).sum(axis=-1)
        return value

    def variance(self, mu: Array) -> Array:
        return mu * (1 - mu)

    def covariance(self, mu: Array) -> Array:
        return mu[..., None] * np.eye(self.size) - outer(mu)

    def interior(self, mu: Array) -> Mask:
        return np.asarray((mu > 0).all(axis=-1) & (np.abs(mu.sum(axis=-1) - 1) < 1e-6))

    def bound(self, point: Array) -> float:
        return float(np.linalg.norm(np.eye(self.size) - point, axis=1).max())

    def project(self, mu: Array) -> Array:
        return onto_simplex(mu)

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        return {self._variable.name: draw_categories(mu, n, rng)}

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        _, scale = row_counts(n)
        total = np.maximum(mu.sum(axis=-1, keepdims=True), np.finfo(float).tiny)
        return rng.multinomial(n, np.clip(mu / total, 0.0, 1.0)) * scale

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        count, scale = row_counts(n)
        return category_variance(mu, count, spread) * scale**2


@final
class Poisson(IndependentValues):
    """The family of independent Poisson counts: φ(x) = x, μ = E x, θ = log μ, A(θ) = Σ e^θ, h(x) = 1/Π x!."""

    kind = "count"
    stratifies = True

    def __init__(self, shape: tuple[int, ...] = (), *, variable: str | Variable = "x") -> None:
        super().__init__("poisson", variable, shape, 1.0)

    def natural(self, mu: Array) -> Array:
        with np.errstate(divide="ignore"):
            return np.log(mu)

    def mean(self, theta: Array) -> Array:
        return np.exp(theta)

    def log_partition(self, theta: Array) -> Array:
        value: Array = np.exp(theta).sum(axis=-1)
        return value

    def log_base(self, batch: Batch) -> Array:
        from scipy.special import gammaln  # imported late, because most actors compute no density

        value: Array = -gammaln(self.statistics(batch) + 1.0).sum(axis=-1)
        return value

    def kl(self, mu: Array, other: Array) -> Array:
        value: Array = (relative_entropy(mu, other) - mu + other).sum(axis=-1)
        return value

    def variance(self, mu: Array) -> Array:
        return mu

    def interior(self, mu: Array) -> Mask:
        return np.asarray(((mu > 0) & np.isfinite(mu)).all(axis=-1))

    def bound(self, point: Array) -> float:
        return float("inf")

    def project(self, mu: Array) -> Array:
        return np.maximum(mu, 0.0)

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        return self._rows(rng.poisson(np.broadcast_to(mu[..., None, :], (*mu.shape[:-1], n, self.size))))

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        count, scale = row_counts(n)
        return rng.poisson(count * mu) * scale

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        count, scale = row_counts(n)
        return poisson_variance(mu, count) * scale**2


def draw_categories(probabilities: Array, n: int, rng: np.random.Generator) -> Integers:
    """Samples n categories from each distribution in `probabilities`, `[..., k]`, by inverse transform sampling.

    The result has the shape `[..., n]`.
    """
    # With the categories on the first axis, NumPy compares and adds long rows.
    cumulative = np.moveaxis(np.cumsum(probabilities, axis=-1), -1, 0)[..., None]
    u = rng.random((*probabilities.shape[:-1], n, 1))[..., 0] * cumulative[-1]
    drawn: Integers = np.greater_equal(u, cumulative[:-1], order="C").sum(axis=0)
    return drawn


def onto_simplex(values: Array) -> Array:
    """Returns the Euclidean projection of `values`, `[..., k]`, onto the probability simplex.

    Source: Held, Wolfe & Crowder, *Validation of subgradient optimization*, 1974.

    >>> onto_simplex(np.array([1.5, 0.5, -0.2]))
    array([1., 0., 0.])
    """
    ordered = -np.sort(-values, axis=-1)
    excess = (np.cumsum(ordered, axis=-1) - 1.0) / np.arange(1, values.shape[-1] + 1)
    kept = (ordered > excess).sum(axis=-1, keepdims=True)
    return np.maximum(values - np.take_along_axis(excess, kept - 1, axis=-1), 0.0)


# --- joint tables -----------------------------------------------------------------------------------------------------


MOST_CELLS = 2**18
"""The maximum number of cells of a joint probability table."""

_TINY = float(np.finfo(np.float64).tiny)


class TableSizeError(ValueError):
    """A joint probability table has too many cells, or a game's tables together have too many for a prediction.

    It differs from `SpaceError`, because each individual variable is valid.
    """


@final
class Cells:
    """The cells of the joint table of a finite space, numbered as by `numpy.ravel_multi_index`.

    Each element of a variable is one axis, so a binary variable of shape (2, 2) has four axes of size 2. The last axis
    of the last variable varies fastest.

    Arguments:
        space: binary and categorical variables of any shape.

    Raises:
        SpaceError: a variable is neither binary nor categorical.
        TableSizeError: the table has more than `MOST_CELLS` cells.

    >>> from nashgossip.games import Variable
    >>> cells = Cells(Space((Variable("c", "categorical", categories=3), Variable("x", "binary", (2,)))))
    >>> cells.count, cells.codes(cells.space.batch({"c": [0, 2], "x": [[0, 1], [1, 1]]}))
    (12, array([ 1, 11]))
    """

    def __init__(self, space: Space) -> None:
        endless = [v for v in space if v.kind in ("count", "real")]
        if endless:
            raise SpaceError(
                f"variable {endless[0].name!r} is {endless[0].kind}, but a joint table has binary and categorical "
                "variables; cut its values into categories, or leave it out of the model's `variables`"
            )
        self.space = space
        if space.cells > MOST_CELLS:
            raise TableSizeError(
                f"the joint table of {', '.join(space.names)} has {space.cells:.4g} cells, expected at most "
                f"{MOST_CELLS}; give the player fewer variables, or smaller ones"
            )
        self._sizes = tuple(v.categories or 2 for v in space for _ in range(v.size))
        self.count = int(space.cells)

    def codes(self, batch: Batch) -> NDArray[np.intp]:
        """Returns the index of the joint table's cell into which each row falls, `[n]`."""
        return _cell_codes(batch.matrix(self.space.names).T.astype(np.intp), self._sizes)

    def rows(self, codes: NDArray[np.intp]) -> Batch:
        """Converts cell indices of the joint table to a batch with one row per index. This inverts `codes`."""
        numbers = np.stack(np.unravel_index(codes, self._sizes), axis=1)
        return self.space.batch(
            {v.name: numbers[:, self._axes[v.name]].reshape(len(codes), *v.shape) for v in self.space}
        )

    def histogram(self, batch: Batch) -> Array:
        """Returns the relative frequency of each cell among the rows, `[count]`."""
        return np.bincount(self.codes(batch), minlength=self.count) / len(batch)

    def part(self, space: Space) -> NDArray[np.intp]:
        """Returns, for each cell of the joint table, the index of the matching cell in a marginal table, `[count]`.

        The marginal table is over `space`, a subset of the variables.
        """
        numbers = np.concatenate([self._numbers[self._axes[name]] for name in space.names])
        return _cell_codes(numbers, [size for name in space.names for size in self._sizes[self._axes[name]]])

    @cached_property
    def _axes(self) -> dict[str, slice]:
        return dict(zip(self.space.names, consecutive_slices(v.size for v in self.space), strict=True))

    @cached_property
    def _numbers(self) -> NDArray[np.intp]:
        return np.stack(np.unravel_index(np.arange(self.count), self._sizes))


def _cell_codes(numbers: NDArray[np.intp], sizes: Sequence[int]) -> NDArray[np.intp]:
    """Converts indices along each axis, `[axes, n]`, to flat cell indices, `[n]`."""
    return np.asarray(np.ravel_multi_index(tuple(numbers), tuple(sizes)), np.intp)


def completed(table: Array, part: Array, index: NDArray[np.intp]) -> Array:
    """Extends a marginal table q to a joint table, using the conditional distribution of another joint table p.

    The result is q(x_S) p(x_rest | x_S), `[cells]`.

    Where p(x_S) = 0 < q(x_S), the conditional is undefined and is taken to be uniform.

    Arguments:
        table: the joint table p, `[cells]`.
        part: the marginal table q over the variables S.
        index: for each cell of the joint table, the index of the matching cell of the marginal table, `[cells]`, as
            `Cells.part` returns it.

    >>> completed(np.array([0.1, 0.3, 0.0, 0.0]), np.array([0.4, 0.6]), np.array([0, 0, 1, 1]))
    array([0.1, 0.3, 0.3, 0.3])
    """
    mass = np.bincount(index, weights=table, minlength=len(part))
    positive = mass >= _TINY
    filled = table * np.divide(part, mass, out=np.zeros_like(mass), where=positive)[index]
    if not positive.all():
        filled += np.where(positive, 0.0, part)[index] * (len(part) / len(table))
    return np.asarray(filled, np.float64)
