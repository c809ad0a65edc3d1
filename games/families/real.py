"""Families of continuous values: Gaussians with known or unknown variance, and the exponential distribution."""

from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Integers, Mask
from ..messages.stratified import Stratified
from ..space import Batch
from ..variables.variable import SpaceError, Variable
from .base import Array, Drawn, IndependentValues, Rows, SingleVariable, box_bound, mean_of_groups, outer, row_counts
from .strata import exponential_share, normal_shares


def _counts(n: Rows) -> Array:
    return np.asarray(n, np.float64)[..., None]


@final
class Gaussian(IndependentValues):
    """Independent normal values of known variance σ²: φ(x) = x, μ = E x, θ = μ/σ², A(θ) = Σ σ²θ²/2.

    Arguments:
        shape: shape of a row.
        variance: σ², one number or one per value.
    """

    kind = "real"
    drawn_at_once = stratifies = True

    def __init__(
        self, shape: tuple[int, ...] = (), *, variance: float | Array = 1.0, variable: str | Variable = "x"
    ) -> None:
        super().__init__("gaussian", variable, shape, 0.0)
        try:
            self._sigma2: Array = np.broadcast_to(np.asarray(variance, float).reshape(-1), (self.size,))
        except TypeError, ValueError:
            raise ValueError(f"variance is {variance!r}, expected one number above 0 or {self.size} of them") from None
        self.parameters = tuple(self._sigma2.tolist())
        if not (self._sigma2 > 0).all() or not np.isfinite(self._sigma2).all():
            raise ValueError(f"variance is {variance}, expected finite numbers above 0")
        self._deviation = np.sqrt(self._sigma2)

    def natural(self, mu: Array) -> Array:
        return mu / self._sigma2

    def mean(self, theta: Array) -> Array:
        return theta * self._sigma2

    def log_partition(self, theta: Array) -> Array:
        value: Array = 0.5 * (theta**2 * self._sigma2).sum(axis=-1)
        return value

    def log_base(self, batch: Batch) -> Array:
        x = self.statistics(batch)
        value: Array = -0.5 * (x**2 / self._sigma2 + np.log(2 * np.pi * self._sigma2)).sum(axis=-1)
        return value

    def kl(self, mu: Array, other: Array) -> Array:
        value: Array = 0.5 * ((mu - other) ** 2 / self._sigma2).sum(axis=-1)
        return value

    def variance(self, mu: Array) -> Array:
        return np.broadcast_to(self._sigma2, mu.shape)

    def interior(self, mu: Array) -> Mask:
        return np.asarray(np.isfinite(mu).all(axis=-1))

    def bound(self, point: Array) -> float:
        return box_bound(*self._variable.bounds, point)

    def project(self, mu: Array) -> Array:
        return mu

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        noise = rng.standard_normal((*mu.shape[:-1], n, self.size))
        return self._rows(mu[..., None, :] + self._deviation * noise)

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        count = _counts(n)
        noise = np.sqrt(self._sigma2 / np.maximum(count, 1)) * rng.standard_normal(mu.shape)
        return np.where(count > 0, mu + noise, 0.0)

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        count, scale = row_counts(n)
        return self.variance(mu) * (normal_shares(count)[0] * scale)


@final
class Exponential(IndependentValues):
    """Independent exponential values, x ≥ 0: φ(x) = x, μ = E x, θ = −1/μ, A(θ) = −Σ log(−θ)."""

    kind = "real"
    low = 0.0
    stratifies = True

    def __init__(self, shape: tuple[int, ...] = (), *, variable: str | Variable = "x") -> None:
        super().__init__("exponential", variable, shape, 1.0)
        if self._variable.bounds[0] < 0:
            raise SpaceError(f"an exponential family needs a variable with low ≥ 0, got {self._variable}")

    def natural(self, mu: Array) -> Array:
        with np.errstate(divide="ignore"):
            return -1.0 / mu

    def mean(self, theta: Array) -> Array:
        return -1.0 / theta

    def log_partition(self, theta: Array) -> Array:
        value: Array = -np.log(-theta).sum(axis=-1)
        return value

    def log_base(self, batch: Batch) -> Array:
        return np.zeros(len(batch))

    def kl(self, mu: Array, other: Array) -> Array:
        inside = self.interior(other)
        ratio = mu / np.where(inside[..., None], other, self.reference)
        with np.errstate(divide="ignore"):
            value = (ratio - 1.0 - np.log(ratio)).sum(axis=-1)
        return np.where(inside, value, np.inf)

    def variance(self, mu: Array) -> Array:
        return mu**2

    def interior(self, mu: Array) -> Mask:
        return np.asarray(((mu > 0) & np.isfinite(mu)).all(axis=-1))

    def bound(self, point: Array) -> float:
        return box_bound(*self._variable.bounds, point)

    def project(self, mu: Array) -> Array:
        return np.maximum(mu, 0.0)

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        return self._rows(mu[..., None, :] * rng.standard_exponential((*mu.shape[:-1], n, self.size)))

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        count = _counts(n)
        return mu * rng.standard_gamma(np.broadcast_to(count, mu.shape)) / np.maximum(count, 1)

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        count, scale = row_counts(n)
        return mu**2 * (exponential_share(count) * scale)


class _UnknownVariance(SingleVariable):
    """The base class of the Gaussians over `_k` values whose statistics include second moments."""

    kind = "real"
    drawn_at_once = stratifies = True
    _k: int

    def group_means(self, batch: Batch, groups: int) -> Array:
        return mean_of_groups(self.statistics(batch), groups)

    def log_base(self, batch: Batch) -> Array:
        return np.full(len(batch), -0.5 * self._k * np.log(2 * np.pi))


@final
class GaussianDiagonal(_UnknownVariance):
    """Independent normal values of unknown mean m and variance v: φ(x) = (x, x²), μ = (m, m² + v).

    The natural parameters are θ = (m/v, −1/2v), and the log-partition function is A(θ) = Σ m²/2v + ½ log v. The base
    measure is h = (2π)^(−k/2) for k values.
    """

    def __init__(self, shape: tuple[int, ...] = (), *, variable: str | Variable = "x") -> None:
        super().__init__("gaussian-diagonal", variable, shape)
        self._k = self._variable.size
        self.size = 2 * self._k
        self.reference = np.repeat([0.0, 1.0], self._k)

    def _moments(self, mu: Array) -> tuple[Array, Array]:
        m = mu[..., : self._k]
        return m, mu[..., self._k :] - m**2

    def statistics(self, batch: Batch) -> Array:
        x = batch.matrix(self.space.names)
        return np.concatenate([x, x**2], axis=-1)

    def natural(self, mu: Array) -> Array:
        m, v = self._moments(mu)
        with np.errstate(divide="ignore", invalid="ignore"):
            return np.concatenate([m / v, -0.5 / v], axis=-1)

    def mean(self, theta: Array) -> Array:
        v = -0.5 / theta[..., self._k :]
        m = theta[..., : self._k] * v
        return np.concatenate([m, m**2 + v], axis=-1)

    def log_partition(self, theta: Array) -> Array:
        v = -0.5 / theta[..., self._k :]
        value: Array = (0.5 * theta[..., : self._k] ** 2 * v + 0.5 * np.log(v)).sum(axis=-1)
        return value

    def kl(self, mu: Array, other: Array) -> Array:
        inside = self.interior(other)
        m, v = self._moments(mu)
        p, w = self._moments(np.where(inside[..., None], other, self.reference))
        v = np.maximum(v, 0.0)
        with np.errstate(divide="ignore"):
            value = 0.5 * ((v + (m - p) ** 2) / w - 1.0 - np.log(v / w)).sum(axis=-1)
        return np.where(inside, value, np.inf)

    def variance(self, mu: Array) -> Array:
        m, v = self._moments(mu)
        return np.concatenate([v, 2 * v**2 + 4 * m**2 * v], axis=-1)

    def covariance(self, mu: Array) -> Array:
        m, v = self._moments(mu)
        blocks = [*np.split(self.variance(mu), 2, axis=-1), 2 * m * v]
        first, second, cross = (diagonal[..., None] * np.eye(self._k) for diagonal in blocks)
        return np.block([[first, cross], [cross, second]])

    def interior(self, mu: Array) -> Mask:
        _, v = self._moments(mu)
        return np.asarray((v > 0).all(axis=-1) & np.isfinite(mu).all(axis=-1))

    def bound(self, point: Array) -> float:
        low, high = self._variable.bounds
        if np.isinf([low, high]).any():
            return np.inf
        pairs, counts = np.unique(point.reshape(2, -1), axis=1, return_counts=True)
        return float(np.sqrt(sum(n * _farthest(low, high, p, q) for (p, q), n in zip(pairs.T, counts, strict=True))))

    def project(self, mu: Array) -> Array:
        m = mu[..., : self._k]
        return np.concatenate([m, np.maximum(mu[..., self._k :], m**2)], axis=-1)

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        m, v = self._moments(mu[..., None, :])
        noise = rng.standard_normal((*mu.shape[:-1], n, self._k))
        return self._rows(m + np.sqrt(np.maximum(v, 0.0)) * noise)

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        m, v = self._moments(mu)
        v = np.maximum(v, 0.0)
        count = np.maximum(_counts(n), 1)
        first = m + np.sqrt(v / count) * rng.standard_normal(m.shape)
        scatter = v * 2.0 * rng.standard_gamma(np.broadcast_to((count - 1) / 2, m.shape)) / count
        return np.where(_counts(n) > 0, np.concatenate([first, first**2 + scatter], axis=-1), 0.0)

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        (count, scale), (m, v) = row_counts(n), self._moments(mu)
        (linear, square), v = normal_shares(count), np.maximum(v, 0.0)
        return np.concatenate([v * linear, 2 * v**2 * square + 4 * m**2 * v * linear], axis=-1) * scale


def _farthest(low: float, high: float, p: float, q: float) -> float:
    """Returns the maximum of (x − p)² + (x² − q)² over x in [low, high], by checking the ends and stationary points."""
    inner = np.clip(np.roots([4.0, 0.0, 2.0 - 4.0 * q, -2.0 * p]).real, low, high)
    x = np.concatenate([[low, high], inner])
    return float(((x - p) ** 2 + (x**2 - q) ** 2).max())


@final
class GaussianFull(_UnknownVariance):
    """A normal vector of unknown mean m and covariance Σ: φ(x) = (x, x_a x_b for a ≤ b), μ = (m, Σ + mmᵀ).

    The natural parameters are θ = (Λm, −½Λ_aa, −Λ_ab for a < b), with the precision matrix Λ = Σ⁻¹. The log-partition
    function is A(θ) = ½ mᵀΛm + ½ log det Σ, and the base measure is h = (2π)^(−k/2). An array with several axes,
    such as an image, is treated as the vector of its k values.
    """

    def __init__(self, dimension: int | None = None, *, variable: str | Variable = "x") -> None:
        super().__init__("gaussian-full", variable, (dimension or 1,))
        name, shape, self._k = self._variable.name, self._variable.shape, self._variable.size
        if not shape or dimension not in (None, self._k):
            wanted = "a vector" if dimension is None else f"a vector of {dimension} values"
            raise SpaceError(f"family {self.name!r} needs {wanted}, variable {name!r} has shape {shape}")
        self._a, self._b = np.triu_indices(self._k)
        self._halves = np.where(self._a == self._b, -0.5, -1.0)  # the factor that turns Λ_ab into θ_ab
        self.size = self._k + len(self._a)
        self.reference = np.concatenate([np.zeros(self._k), (self._a == self._b).astype(float)])

    def _matrix(self, upper: Array) -> Array:
        full = np.zeros((*upper.shape[:-1], self._k, self._k))
        full[..., self._a, self._b] = upper
        full[..., self._b, self._a] = upper
        return full

    def _moments(self, mu: Array) -> tuple[Array, Array]:
        m = mu[..., : self._k]
        return m, self._matrix(mu[..., self._k :]) - outer(m)

    def _gather(self, m: Array, sigma: Array) -> Array:
        second = sigma + outer(m)
        return np.concatenate([m, second[..., self._a, self._b]], axis=-1)

    def statistics(self, batch: Batch) -> Array:
        x = batch[self._variable.name].reshape(len(batch), self._k)
        return np.concatenate([x, x[:, self._a] * x[:, self._b]], axis=-1)

    def summed_statistics(self, x: Array) -> Array:
        """Returns the sum of φ, `[size]`, over the rows `x`, `[n, k]`, without computing φ for each row."""
        return np.concatenate([x.sum(axis=0), (x.T @ x)[self._a, self._b]])

    def natural(self, mu: Array) -> Array:
        inside = self.interior(mu)[..., None]
        m, sigma = self._moments(np.where(inside, mu, self.reference))
        precision = np.linalg.inv(sigma)
        first = np.einsum("...ab,...b->...a", precision, m)
        theta = np.concatenate([first, self._halves * precision[..., self._a, self._b]], axis=-1)
        return np.where(inside, theta, np.inf)

    def _from_natural(self, theta: Array) -> tuple[Array, Array]:
        sigma: Array = np.asarray(np.linalg.inv(self._matrix(theta[..., self._k :] / self._halves)), np.float64)
        return np.einsum("...ab,...b->...a", sigma, theta[..., : self._k]), sigma

    def mean(self, theta: Array) -> Array:
        return self._gather(*self._from_natural(theta))

    def log_partition(self, theta: Array) -> Array:
        m, sigma = self._from_natural(theta)
        value: Array = 0.5 * ((theta[..., : self._k] * m).sum(axis=-1) + np.linalg.slogdet(sigma).logabsdet)
        return value

    def kl(self, mu: Array, other: Array) -> Array:
        inside = self.interior(other)
        m, sigma = self._moments(mu)
        p, tau = self._moments(np.where(inside[..., None], other, self.reference))
        precision = np.linalg.inv(tau)
        gap = m - p
        trace = np.einsum("...ab,...ba->...", precision, sigma)
        mahalanobis = np.einsum("...a,...ab,...b->...", gap, precision, gap)
        log_ratio = np.linalg.slogdet(sigma).logabsdet - np.linalg.slogdet(tau).logabsdet
        return np.where(inside, 0.5 * (trace + mahalanobis - self._k - log_ratio), np.inf)

    def variance(self, mu: Array) -> Array:
        diagonal, centred, of_means = self._variance_terms(*self._moments(mu))
        return np.concatenate([diagonal, sum(of_means, centred)], axis=-1)

    def _variance_terms(self, m: Array, sigma: Array) -> tuple[Array, Array, list[Array]]:
        """Returns Var x_a, the variance of x_a x_b if the means were 0, and the terms that the means add to it."""
        a, b = self._a, self._b
        diagonal = np.linalg.diagonal(sigma)
        cross = sigma[..., a, b]
        of_means = [
            m[..., a] ** 2 * diagonal[..., b],
            m[..., b] ** 2 * diagonal[..., a],
            2 * m[..., a] * m[..., b] * cross,
        ]
        return diagonal, diagonal[..., a] * diagonal[..., b] + cross**2, of_means

    def covariance(self, mu: Array) -> Array:
        m, s = self._moments(mu)
        a, b = self._a, self._b
        # third and fourth moments of a normal vector, by Isserlis' theorem
        cross = m[..., None, a] * s[..., :, b] + m[..., None, b] * s[..., :, a]
        ma, mb, na, nb = m[..., a, None], m[..., b, None], m[..., None, a], m[..., None, b]
        aa, ab = s[..., a[:, None], a], s[..., a[:, None], b]
        ba, bb = s[..., b[:, None], a], s[..., b[:, None], b]
        second = aa * bb + ab * ba + ma * na * bb + ma * nb * ba + mb * na * ab + mb * nb * aa
        return np.block([[s, cross], [cross.mT, second]])

    def interior(self, mu: Array) -> Mask:
        _, sigma = self._moments(mu)
        finite = np.asarray(np.isfinite(mu).all(axis=-1))
        smallest = np.linalg.eigvalsh(np.where(finite[..., None, None], sigma, 0.0))[..., 0]
        return np.asarray(finite & (smallest > 0))

    def bound(self, point: Array) -> float:
        low, high = self._variable.bounds
        if np.isinf([low, high]).any():
            return np.inf
        ends = [low * low, low * high, high * high]
        least = np.where(self._a == self._b, 0.0 if low <= 0 <= high else min(low * low, high * high), min(ends))
        return box_bound(
            np.concatenate([np.full(self._k, low), least]),
            np.concatenate([np.full(self._k, high), np.full(len(self._a), max(ends))]),
            point,
        )

    def project(self, mu: Array) -> Array:
        m, sigma = self._moments(mu)
        values, vectors = np.linalg.eigh(sigma)
        nearest = (vectors * np.maximum(values, 0.0)[..., None, :]) @ vectors.mT
        return np.where((values[..., 0] >= 0)[..., None], mu, self._gather(m, nearest))

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        m, sigma = self._moments(mu[..., None, :])
        noise = rng.standard_normal((*mu.shape[:-1], n, self._k))
        root = _root(sigma, symmetric=isinstance(rng, Stratified))
        return self._rows(m + np.einsum("...ab,...b->...a", root, noise))

    def draw_members(self, mu: Array, chosen: NDArray[Any], rng: np.random.Generator) -> Drawn:
        """Returns the same rows as `draw(mu[chosen], 1, rng)`, but factorises each covariance matrix only once.

        Arguments:
            mu: the mean parameters of several distributions, `[members, size]`.
            chosen: the index of the distribution of each row, `[..., n]`.
        """
        m, sigma = self._moments(mu)
        noise = rng.standard_normal((*chosen.shape, 1, self._k)).reshape(-1, self._k)
        roots = _root(sigma, symmetric=isinstance(rng, Stratified))
        ends = np.bincount(chosen.ravel()).cumsum()
        rows_by_member = np.split(np.argsort(chosen, axis=None), ends[:-1])
        x = np.empty(noise.shape)
        for member, rows in enumerate(rows_by_member):
            x[rows] = m[member] + np.einsum("ab,nb->na", roots[member], noise[rows])
        return self._rows(x.reshape(*chosen.shape, 1, self._k))

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        m, sigma = self._moments(mu)
        root = _root(sigma)
        counts = np.broadcast_to(np.asarray(n, np.int64), mu.shape[:-1])
        scale = np.maximum(counts, 1)[..., None]
        first = m + np.einsum("...ab,...b->...a", root, rng.standard_normal(m.shape)) / np.sqrt(scale)
        spread = root @ _wishart_root(counts - 1, self._k, rng)
        scatter = spread @ spread.mT / scale[..., None]
        return np.where(counts[..., None] > 0, self._gather(first, scatter), 0.0)

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        # With x = m + Rz, a product x_a x_b is a sum of uncorrelated terms in z_k, in z_k², and in z_k z_l for k ≠ l.
        # Stratification reduces the variance of the first two kinds only.
        (count, scale), (m, sigma), a, b = row_counts(n), self._moments(mu), self._a, self._b
        linear, square = normal_shares(count)
        diagonal, centred, of_means = self._variance_terms(m, sigma)
        squares = _root(sigma, symmetric=True) ** 2
        same = 2 * (squares @ squares.mT)[..., a, b]
        mixed = centred - same
        second = sum(of_means) * linear + same * square + mixed * (1 + (1 - linear) ** 2 / np.maximum(count - 1, 1))
        return np.asarray(np.maximum(np.concatenate([diagonal * linear, second], axis=-1), 0.0) * scale)


def _root(sigma: Array, *, symmetric: bool = False) -> Array:
    """Returns a square root R with Σ = RRᵀ, `[..., k, k]`, for covariance matrices that may be singular.

    The variance of a stratified message depends on the choice of root. Only the symmetric root is continuous in Σ.
    """
    values, vectors = np.linalg.eigh(sigma)
    root: Array = vectors * np.sqrt(np.maximum(values, 0.0))[..., None, :]
    return root @ vectors.mT if symmetric else root


def _wishart_root(freedom: Integers, k: int, rng: np.random.Generator) -> Array:
    """Samples a matrix L, `[..., k, k]`, such that LLᵀ is standard Wishart with `freedom` degrees of freedom.

    The function uses Bartlett's decomposition. With fewer than k degrees of freedom, only that many columns of the
    triangular factor are kept, which gives the singular Wishart distribution. With 0 degrees of freedom, L is 0.
    """
    column = np.arange(k)
    degrees = np.maximum(freedom[..., None] - column, 0)
    lower = np.tril(rng.standard_normal((*freedom.shape, k, k)), -1)
    lower[..., column, column] = np.sqrt(2.0 * rng.standard_gamma(degrees / 2))
    return np.where((column < np.maximum(freedom, 0)[..., None])[..., None, :], lower, 0.0)
