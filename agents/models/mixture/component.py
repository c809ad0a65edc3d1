"""One component of a mixture: a low-rank Gaussian, and a quantile map for each column."""

from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.linalg import solve_triangular
from scipy.special import ndtr

from ..protocol import Array, Mask, Matrix
from .clustering import effective_rows, principal_factors
from .columns import CODES, Columns

_KNOTS = np.linspace(-3.0, 3.0, 48)
"""The standard normal values at which a quantile map is tabulated."""

_STEP = float(_KNOTS[1] - _KNOTS[0])
_EDGES = np.concatenate([[0.0], ndtr(_KNOTS[:-1] + _STEP / 2), [1.0]])
_MASSES = np.diff(_EDGES).astype(np.float32)
"""The probability that each knot is the nearest one to a standard normal value."""

_SLOPES = (-np.diff(np.exp(-0.5 * np.r_[np.inf, _KNOTS[:-1] + _STEP / 2, np.inf] ** 2)) / np.sqrt(2 * np.pi)).astype(
    np.float32
)
"""E[z; the knot is nearest to z] for each knot. Its product with a quantile table q is the covariance of q(z) and z."""

_CURVATURES = (_MASSES * (_KNOTS**2 - 1) / np.sqrt(2)).astype(np.float32)
"""The same for the second Hermite polynomial (z² − 1) / √2."""

_LARGEST_SHIFT = 0.25
"""The limit of the correction in `match_mean`. Newton's method would overshoot for a rare value."""

_JITTER = 0.5
"""The half-width of the noise that smooths the quantile maps of private rows, in standard deviations."""


@dataclass(frozen=True, eq=False)
class Component:
    """A Gaussian N(mean, WᵀW + diag(residual)) over standardised columns, with the marginals of its training rows.

    A row is drawn as x_j = q_j(z_j), where q_j is the quantile map of column j, and z is a Gaussian vector with unit
    variances and low-rank correlations (a Gaussian copula).

    Arguments:
        label: the class.
        weight: the total weight of the training rows.
        rows: their effective number.
        mean, residual: `[d]`.
        directions, lengths: column j of W is `directions[:, j]`, `[rank, d]`, scaled to the length `lengths[j]`.
        gains: the multipliers that turn the factors of W into those of z, `[rank]`.
        coupling: the correlation of z_j with its low-rank part, `[d]`.
        codes: the quantile maps at the knots, `[d, knots]`. For a discrete variable a code is the index of a level.
        low, step: for a continuous variable a code stands for the standardised value low + step × code, `[d]`.
    """

    label: int
    weight: float
    rows: float
    mean: Matrix
    residual: Matrix
    directions: NDArray[np.int8]
    lengths: Matrix
    gains: Matrix
    coupling: Matrix
    codes: NDArray[np.uint8]
    low: Matrix
    step: Matrix

    @staticmethod
    def fit(
        label: int, x: Matrix, weights: Array, columns: Columns, rank: int, private: bool, rng: np.random.Generator
    ) -> Component:
        """Fits a component to at least two standardised rows `[n, d]`.

        With m effective rows the rank is at most (m − 1) / 2, so that the factors do not span the rows. If some rows
        are `private`, the quantile maps are smoothed.
        """
        shares = weights.copy()
        shares[shares.argmax()] = min(shares.max(), np.delete(shares, shares.argmax()).sum())  # no row has a majority
        shares /= shares.sum()
        rows, mean = effective_rows(shares), shares.astype(np.float32) @ x
        centred = x - mean
        centred *= np.sqrt(shares).astype(np.float32)[:, None]
        variance = np.einsum("nd,nd->d", centred, centred)
        factors = principal_factors(centred, min(rank, int((rows - 1) / 2 + 1e-6), x.shape[1]), rng)
        lengths = np.linalg.norm(factors, axis=0)
        directions = _directions(factors)
        resampled = np.searchsorted(shares.cumsum(), (np.arange(len(x)) + rng.random()) / len(x))
        values = np.ascontiguousarray(x.take(resampled, axis=0, mode="clip").T)
        if private:
            _jitter(values, variance, columns, rng)
        values.sort(axis=1)
        codes, low, step, quantiles = _tabulate(values, mean, variance, columns)
        gains, coupling = _copula(factors, directions, variance, quantiles)
        residual = (variance - lengths**2).clip(min=0)
        return Component(
            label, float(weights.sum()), rows, mean, residual, directions, lengths, gains, coupling, codes, low, step
        )

    @staticmethod
    def of_gaussian(
        label: int, weight: float, rows: float, mean: Array, factors: Array, residual: Array, columns: Columns
    ) -> Component:
        """Returns the component N(mean, WᵀW + diag(residual)), where W is `factors`, `[rank, d]`, strongest first.

        The values of a discrete variable are censored at its extreme levels, and keep their mean and variance.
        """
        centre, loadings, noise = (a.astype(np.float32) for a in (mean, factors, residual))
        lengths = np.linalg.norm(loadings, axis=0)
        variance = lengths**2 + noise
        directions = _directions(loadings)
        quantiles = centre[:, None] + np.sqrt(variance)[:, None] * _KNOTS.astype(np.float32)
        codes = np.tile(np.rint(np.linspace(0, CODES - 1, len(_KNOTS))).astype(np.uint8), (len(centre), 1))
        low, step = quantiles[:, 0].copy(), (quantiles[:, -1] - quantiles[:, 0]) / (CODES - 1)
        for _, scale, at in columns:
            if len(scale.levels):
                quantiles[at] = _censored_quantiles(centre[at], variance[at], *scale.standardised_levels[[0, -1]])
                codes[at] = scale.nearest_level(quantiles[at])
        gains, coupling = _copula(loadings, directions, variance, quantiles)
        return Component(label, weight, rows, centre, noise, directions, lengths, gains, coupling, codes, low, step)

    @staticmethod
    def of_censored(
        label: int, rows: float, mean: Array, factors: Array, residual: Array, bounds: Array, columns: Columns
    ) -> Component:
        """Returns a component of continuous values with about these moments, within standardised bounds `[2, d]`."""
        whole = np.zeros(columns.size, bool)
        for _, scale, at in columns:
            whole[at][scale.whole] = True
            if scale.tails is not None:
                whole[at][scale.tails.positions] = False
        component = Component.of_gaussian(label, rows, rows, mean, factors, residual, columns)
        component = component.censored(bounds[0], bounds[1], whole, columns)
        gains, coupling = _copula(component.loadings, component.directions, component.variance, component.quantiles)
        return replace(component, gains=gains, coupling=coupling)

    def within(self, lowest: Array, highest: Array, columns: Columns) -> Component:
        """Returns the component with the values of continuous variables clipped to standardised bounds `[d]`."""
        codes, low, step = _quantised(self.quantiles.clip(lowest[:, None], highest[:, None]))
        discrete = columns.mask([v.name for v, scale, _ in columns if len(scale.levels)])
        codes[discrete] = self.codes[discrete]
        return replace(self, codes=codes, low=low, step=step)

    def censored(self, lowest: Array, highest: Array, whole: Mask, columns: Columns) -> Component:
        """Returns a component of continuous values with about this one's moments, within standardised bounds `[d]`.

        The columns in the mask `whole` take only integers, and keep their mean all the same.
        """
        quantiles = _censored_quantiles(self.mean, self.variance, lowest[:, None], highest[:, None])
        if whole.any():
            centre, spread = (
                np.concatenate([np.broadcast_to(getattr(scale, name), v.size) for v, scale, _ in columns])[whole, None]
                for name in ("centre", "spread")
            )
            values = _whole_quantiles(centre + spread * quantiles[whole].astype(np.float64))
            quantiles[whole] = ((values - centre) / spread).clip(lowest[whole, None], highest[whole, None])
        codes, low, step = _quantised(quantiles)
        return replace(self, codes=codes, low=low, step=step)

    @property
    def variance(self) -> Matrix:
        """The variance of each column, `[d]`."""
        return self.lengths**2 + self.residual

    @property
    def quantiles(self) -> Matrix:
        """The standardised quantiles of continuous columns at the knots, `[d, knots]`."""
        return np.asarray(self.low[:, None] + self.step[:, None] * self.codes)

    @property
    def loadings(self) -> Matrix:
        """W, `[rank, d]`."""
        return _scaled(self.directions.astype(np.float32), self.lengths)

    def residuals(self, x: Matrix, shares: Array) -> Matrix:
        """Returns what the factors leave of the training rows `[n, d]`, times the square roots of their `shares`."""
        centred = x - self.mean
        centred *= np.sqrt(shares).astype(np.float32)[:, None]
        scores = np.linalg.qr(centred @ self.loadings.T).Q
        centred -= scores @ (scores.T @ centred)
        return centred

    def latent(self, factors: Matrix, noise: Matrix) -> Matrix:
        """Returns z, `[n, d]`, for standard normal `factors`, `[n, rank]`, and `noise`, `[n, d]`, which it reuses."""
        noise *= np.sqrt(1 - self.coupling**2)
        noise += factors @ _scaled(self.directions * self.gains[:, None], self.coupling)
        return noise

    def match_mean(self, z: Matrix) -> None:
        """Shifts latent rows in place, so that the mean of their continuous values is close to `mean`.

        The sampling error of a mean would otherwise add up over the players that relay a class. The rows are centred,
        and one step of Newton's method corrects for the curvature of the quantile maps.
        """
        z -= z.mean(axis=0)
        z *= (len(z) / (len(z) - 1)) ** 0.5
        reached = self.low + self.step * self._codes_at(z.copy()).mean(axis=0)
        slope = self.step * (self.codes @ _SLOPES)
        z += ((self.mean - reached) / slope.clip(min=1e-12)).clip(-_LARGEST_SHIFT, _LARGEST_SHIFT)

    def standardised(self, z: Matrix) -> Matrix:
        """Returns the standardised continuous values that the quantile maps give for z, which is overwritten."""
        return self.low + self.step * self._codes_at(z)

    def values(self, z: Matrix, columns: Columns) -> dict[str, NDArray[Any]]:
        """Returns the values by variable, `[n, size]`, that the quantile maps give for z, which is overwritten."""
        codes = self._codes_at(z)
        values = {}
        for variable, scale, at in columns:
            if len(scale.levels):
                values[variable.name] = scale.levels.take((codes[:, at] + 0.5).astype(np.uint8))
            else:
                value = scale.restored(self.low[at] + self.step[at] * codes[:, at])
                values[variable.name] = value.clip(*variable.bounds)
        return values

    def _codes_at(self, z: Matrix) -> Matrix:
        """Replaces latent values by the codes that are interpolated between the knots, and returns them."""
        z -= float(_KNOTS[0])
        z /= _STEP
        left = np.clip(z, 0, len(_KNOTS) - 1.001, out=z).astype(np.int32)
        z -= left.astype(np.float32)
        left = left + np.arange(len(self.mean), dtype=np.intp) * len(_KNOTS)  # `take` would convert it at each call.
        table = self.codes.ravel().astype(np.float32)
        z *= np.diff(table).take(left, mode="wrap")  # No index wraps, but this mode skips the slower bounds check.
        z += table.take(left, mode="wrap")
        return z

    def gaussian(self, columns: Columns, seen: Mask) -> FactorGaussian:
        """Returns the Gaussian of the columns in the mask `seen`, regularised for scoring new rows."""
        noise = self.residual + np.float32(1 / (self.rows + 1))
        for _, _, at in columns:
            noise[at] += self.residual[at].mean()
        return FactorGaussian(self.mean[seen], self.loadings[:, seen], noise[seen])


class FactorGaussian:
    """The distribution of x = mean + u W + e, with factors u ~ N(0, I) and noise e ~ N(0, diag(noise))."""

    def __init__(self, mean: Matrix, loadings: Matrix, noise: Matrix) -> None:
        self._mean, self._precision = mean, 1 / noise
        scaled = loadings.astype(np.float64) / noise
        lower = np.linalg.cholesky(np.eye(len(loadings)) + scaled @ loadings.T)
        self._root = solve_triangular(lower, np.eye(len(lower)), lower=True).astype(np.float32)
        self._projection = (self._root @ scaled).astype(np.float32).T
        self._constant = -0.5 * np.log(2 * np.pi * noise.astype(np.float64)).sum() - np.log(np.diag(lower)).sum()

    def log_density(self, x: Matrix) -> Array:
        """Returns the log-density of each row, `[n]`, by the Woodbury identity."""
        centred = x - self._mean
        explained = ((centred @ self._projection) ** 2).sum(axis=1)
        centred *= centred
        return np.asarray(self._constant - 0.5 * (centred @ self._precision - explained), np.float64)

    def draw_factors(self, x: Matrix, rng: np.random.Generator) -> Matrix:
        """Draws the factors of each row from p(u | x), `[n, rank]`."""
        whitened = (x - self._mean) @ self._projection
        return np.asarray((whitened + rng.standard_normal(whitened.shape, np.float32)) @ self._root)


def _directions(factors: Matrix) -> NDArray[np.int8]:
    return np.asarray(np.rint(127 * factors / np.abs(factors).max(axis=0, initial=1e-20)), np.int8)


def _scaled(directions: Matrix, lengths: Matrix) -> Matrix:
    return np.asarray(directions * (lengths / np.linalg.norm(directions, axis=0).clip(min=1e-12)))


def _copula(
    factors: Matrix, directions: NDArray[np.int8], variance: Matrix, quantiles: Matrix
) -> tuple[Matrix, Matrix]:
    """Returns the `gains` and the `coupling` with which samples have about the covariance of the training rows.

    In Hermite polynomials, a quantile map is q_j(z) = m_j + a_j z + b_j (z² − 1) / √2 + …. If z_i and z_j have the
    correlation ρ, the covariance of the values is a_i a_j ρ + b_i b_j ρ² + … (Mehler's formula). With the correlations
    of the rows as ρ, each refit would therefore weaken them. Instead, the variance that the nonlinear terms contribute
    along each factor is removed from it, and the rest is divided by a_j.
    """
    deviations = quantiles - (quantiles @ _MASSES)[:, None]
    deviations *= np.sqrt(variance / (deviations**2 @ _MASSES).clip(min=1e-20))[:, None]
    linear, curvature = np.minimum((deviations @ _SLOPES) ** 2, variance), deviations @ _CURVATURES
    squares = factors**2
    strengths = squares.sum(axis=1).clip(min=1e-12)
    nonlinear = independent = squares @ (variance - linear)
    for _ in range(3):  # The correlated part depends on the result. Only the leading factors matter for it.
        kept = (1 - nonlinear / strengths**2).clip(0, 1)
        explained = kept @ squares
        leading = np.sqrt(kept[:8, None]) * factors[:8] / np.sqrt(np.maximum(linear, explained).clip(min=1e-20))
        pairs = (leading[:, None] * (leading * curvature)).reshape(-1, len(variance))
        nonlinear = independent + ((factors @ pairs.T) ** 2).sum(axis=1) - squares @ (pairs**2).sum(axis=0)
    coupling = np.sqrt((explained / linear.clip(min=1e-20)).clip(max=1))
    return np.sqrt(kept), coupling * directions[kept > 0].any(axis=0)


def _tabulate(
    ordered: Matrix, mean: Matrix, variance: Matrix, columns: Columns
) -> tuple[NDArray[np.uint8], Matrix, Matrix, Matrix]:
    """Returns the `codes`, `low` and `step` of a component, and the standardised quantiles `[d, knots]`.

    `ordered` holds the sorted values of each column, `[d, n]`.
    """
    d, n = ordered.shape
    codes, quantiles = np.empty((d, len(_KNOTS)), np.uint8), np.empty((d, len(_KNOTS)), np.float32)
    low, step = np.zeros(d, np.float32), np.zeros(d, np.float32)
    for _, scale, at in columns:
        if len(scale.levels):
            quantiles[at] = _interpolate(ordered[at], n * ndtr(_KNOTS) - 0.5)
            codes[at] = scale.nearest_level(quantiles[at])
        else:
            quantiles[at] = _continuous_quantiles(ordered[at], mean[at], variance[at])
            codes[at], low[at], step[at] = _quantised(quantiles[at])
    return codes, low, step, quantiles


def _quantised(quantiles: Matrix | Array) -> tuple[NDArray[np.uint8], Matrix, Matrix]:
    """Returns `codes`, `low` and `step`, such that low + step × code approximates each quantile, `[d, knots]`."""
    low = quantiles[:, 0]
    step = (quantiles[:, -1] - low) / (CODES - 1)
    codes = np.rint((quantiles - low[:, None]) / step[:, None].clip(min=1e-20)).clip(0, CODES - 1)
    return codes.astype(np.uint8), low.astype(np.float32), step.astype(np.float32)


def _continuous_quantiles(ordered: Matrix, mean: Matrix, variance: Matrix) -> Matrix:
    """Returns the quantiles of continuous columns at the knots, `[d, knots]`, none of which is a single row's value.

    Interpolation shrinks the variance, so each column is stretched back to its mean and variance. A column whose
    smallest or largest value is repeated is not stretched, because that value is probably a bound.
    """
    quantiles = _interpolate(ordered, ndtr(_KNOTS) * (ordered.shape[1] - 1))
    deviations = quantiles - (quantiles @ _MASSES)[:, None]
    stretch = np.sqrt(variance / (deviations**2 @ _MASSES).clip(min=1e-20))
    bounded = (ordered[:, 0] == ordered[:, 1]) | (ordered[:, -1] == ordered[:, -2])
    return np.where(bounded[:, None], quantiles, mean[:, None] + stretch[:, None] * deviations)


def _censored_quantiles(mean: Matrix, variance: Matrix, low: float | Array, high: float | Array) -> Matrix:
    """Returns the quantiles `[d, knots]` of Gaussians that have about these moments once clipped to [low, high]."""
    knots, target = _KNOTS.astype(np.float32), np.sqrt(variance)
    centre, spread = mean.copy(), target.copy()
    for _ in range(12):
        quantiles = (centre[:, None] + spread[:, None] * knots).clip(low, high)
        reached = quantiles @ _MASSES
        deviation = np.sqrt((quantiles - reached[:, None]) ** 2 @ _MASSES)
        inside = ((quantiles > low) & (quantiles < high)) @ _MASSES
        centre += (mean - reached) / inside.clip(min=0.2)
        spread *= (target / deviation.clip(min=1e-12)).clip(0.8, 1.25)
    return np.asarray(quantiles, np.float32)


def _whole_quantiles(quantiles: Array) -> Array:
    """Rounds each row of quantiles `[d, knots]` at the threshold that keeps its mean, which bisection finds."""
    offset = np.full((len(quantiles), 1), 0.5)
    for halving in range(2, 14):
        excess = (np.floor(quantiles + offset) - quantiles) @ _MASSES
        offset -= np.sign(excess)[:, None] * 0.5**halving
    return np.asarray(np.floor(quantiles + offset))


def _interpolate(ordered: Matrix, positions: Array) -> Matrix:
    """Returns the values at fractional positions in each row of `ordered`."""
    left = positions.astype(np.intp).clip(0, ordered.shape[1] - 2)
    fraction = (positions - left).clip(0, 1).astype(np.float32)
    return np.asarray(ordered[:, left] + fraction * (ordered[:, left + 1] - ordered[:, left]))


def _jitter(values: Matrix, variance: Matrix, columns: Columns, rng: np.random.Generator) -> None:
    """Adds uniform noise to the values `[d, n]` in place. It vanishes at the ends of their range, such as black.

    Without it, the fine structure of the generated values' histograms reveals which rows were in the training set.
    """
    for _, scale, at in columns:
        part = values[at]
        if len(scale.levels):
            low, high = scale.standardised_levels[[0, -1]]
            widest: float | NDArray[Any] = _JITTER
        else:
            low, high = part.min(axis=1, keepdims=True), part.max(axis=1, keepdims=True)
            widest = _JITTER * np.sqrt(variance[at, None])
        room = part - low
        np.minimum(room, high - part, out=room)
        np.minimum(room, widest, out=room)
        np.maximum(room, 0, out=room)
        words = rng.integers(2**64, size=part.size // 4 + 1, dtype=np.uint64)  # Each gives four uniform numbers.
        room *= words.view(np.int16)[: part.size].reshape(part.shape)
        room *= np.float32(2**-15)
        part += room
