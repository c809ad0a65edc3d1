"""The dependence among the numeric columns of a table, as a copula of local Gaussians.

In cluster k, a row has the latent vector z ~ N(μ_k + Σ_i e_i(c_i), Σ_k), where e_i is the effect of its category c_i
in column i. A numeric column's value is the quantile of its marginal distribution at the rank of its z. It therefore
keeps the range, the decimals and the frequent values of its column.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import final

import numpy as np
from scipy.special import ndtr, ndtri

from .....topology._support.values.blocks import blocks_of
from .....topology._support.values.mappings import by_key
from ...protocol import Array, Mask, Matrix
from ..coding import Codes
from ..marginal import Marginal

LEVELS = np.linspace(-4.0, 4.0, 81)
"""The normal scores at which the quantiles of each latent variable are stored."""

_LOWEST = float(ndtr(LEVELS[0]))

_NARROWEST = 1e-7
"""The half-width of the interval of ranks that stands for a continuous value."""

_CHUNK_VALUES = 2_000_000


@final
@dataclass(frozen=True, eq=False)
class Copula:
    """The Gaussians of K clusters over d numeric columns.

    Arguments:
        columns: the numeric columns, in the order in which they are drawn.
        means, roots: μ_k, `[K, d]`, and the Cholesky factors of Σ_k, `[K, d, d]`.
        inputs, effects: the columns that shift the means, and the effects of each, `[codes, d]`.
        quantiles: the quantiles of each latent variable at `LEVELS`, `[d, levels]`.
    """

    columns: Sequence[int]
    means: Array
    roots: Matrix
    inputs: Sequence[int]
    effects: Sequence[Array]
    quantiles: Array

    def shifts(self, codes: Codes, known: Mask | None = None) -> Array:
        """Returns the summed effects of the categories of each row, `[n, d]`. Unknown categories have no effect."""
        total = np.zeros((len(codes), len(self.columns)))
        for i, effects in zip(self.inputs, self.effects, strict=True):
            total += effects[codes[:, i]] if known is None else effects[codes[:, i]] * known[:, i, None]
        return total

    def latent(self, position: int, ranks: Array) -> Array:
        """Returns the values of a latent variable at ranks between 0 and 1."""
        return np.asarray(np.interp(ndtri(ranks), LEVELS, self.quantiles[position]))

    def log_likelihoods(self, z: Array) -> Array:
        """Returns log N(z; μ_k, Σ_k) up to a constant, `[n, K]`. Entries of z that are NaN are integrated out."""
        result = np.zeros((len(z), len(self.means)))
        missing = np.isnan(z)
        by_pattern = by_key((missing[row].tobytes(), row) for row in np.flatnonzero(~missing.all(axis=1)).tolist())
        size = max(1, _CHUNK_VALUES // max(1, self.means.size))
        for rows in by_pattern.values():
            for chunk in blocks_of(rows, size):
                result[chunk] = self._log_likelihoods(np.nan_to_num(z[chunk]), missing[chunk[0]])
        return result

    def _log_likelihoods(self, z: Array, missing: Mask) -> Array:
        affine = self._whitening
        whitening = affine[:, :, :-1]
        log_scales = np.log(np.einsum("kdd->kd", whitening)).sum(axis=1)
        z = np.c_[z, np.ones(len(z))]
        if min(len(affine), len(z)) > z.shape[1] and not missing.any():
            # A row then has fewer products of two entries than residuals in all clusters.
            squares = np.tensordot(z[:, :, None] * z[:, None], affine.mT @ affine, ([1, 2], [1, 2]))
            return np.asarray(log_scales - squares / 2)
        white = (affine.reshape(-1, z.shape[1]) @ z.T).reshape(*self.means.shape, len(z))
        if missing.any():  # Integrating a variable out removes its direction from the whitened residual.
            directions, triangles = np.linalg.qr(whitening[:, :, missing])
            white -= directions @ (directions.transpose(0, 2, 1) @ white)
            log_scales -= np.log(np.abs(np.einsum("kmm->km", triangles))).sum(axis=1)
        return np.asarray(log_scales - np.einsum("kdn,kdn->nk", white, white) / 2)

    @cached_property
    def _whitening(self) -> Array:
        """The affine map from z to its standard normal residual in each cluster, `[K, d, d + 1]`."""
        inverses = np.linalg.inv(self.roots.astype(np.float64))
        return np.concatenate([inverses, -inverses @ self.means[:, :, None]], axis=2, dtype=np.float64)


@final
class LatentRows:
    """The latent vectors of some rows, which are drawn one column after another.

    A given value confines its latent variable to an interval, whose probability is the likelihood of that value. This
    is the GHK simulator of multivariate probit models.

    Arguments:
        copula: the Gaussians.
        clusters: the cluster of each row, `[n]`.
    """

    def __init__(self, copula: Copula, clusters: Codes) -> None:
        self._copula = copula
        self._clusters = clusters
        self._innovations = np.zeros((len(clusters), len(copula.columns)), np.float32)
        self._means = np.zeros(0)
        self._position = 0

    def advance(self, marginal: Marginal, x: Array, given: Mask, codes: Codes, uniform: Array) -> tuple[Array, Array]:
        """Draws the latent variable of the next column.

        Arguments:
            marginal: the distribution of that column.
            x, given: its values, and a mask of those that are given, each `[n]`.
            codes: the codes of the rows, in which the inputs of the copula are already drawn.
            uniform: a uniform random number for each row.

        Returns:
            The rank of each row's value, and the ratio of a given value's likelihood to its marginal one, each `[n]`.
        """
        copula, position = self._copula, self._position
        if position == 0:
            self._means = copula.means[self._clusters] + copula.shifts(codes)
        self._position += 1
        loadings = copula.roots[:, position, : position + 1].take(self._clusters, 0)
        mean = self._means[:, position] + np.einsum("nd,nd->n", loadings[:, :-1], self._innovations[:, :position])
        deviation = loadings[:, -1]

        ratios = np.ones(len(x))
        if given.any():
            low, high = _widened(*marginal.ranks(x))
            thresholds = np.interp(ndtri([low, high]), LEVELS, copula.quantiles[position], -np.inf, np.inf)
            below, upto = ndtr((thresholds - mean) / deviation)
            ratios = (upto - below) / (high - low)
            uniform = np.where(given, below + uniform * (upto - below), uniform)
        innovations = ndtri(np.clip(uniform, _LOWEST, 1 - _LOWEST))
        self._innovations[:, position] = innovations
        return ndtr(np.interp(mean + deviation * innovations, copula.quantiles[position], LEVELS)), ratios


def _widened(low: Array, high: Array) -> tuple[Array, Array]:
    """Returns intervals of ranks with a positive width. One that reaches beyond `LEVELS` covers that whole tail."""
    low = np.minimum(low, 1 - _LOWEST) - _NARROWEST
    high = np.maximum(high, _LOWEST) + _NARROWEST
    return np.where(low < _LOWEST, 0.0, low), np.where(high > 1 - _LOWEST, 1.0, high)
