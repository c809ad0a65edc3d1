"""The latent cluster of a row, on which all its columns depend."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import final

import numpy as np

from .....games.metadata.grid import UNKNOWN, Cells
from .....topology._support.values.shares import row_shares
from ...protocol import Array, Mask
from ..coding import Codes, Coding
from ..link import Link
from .copula import Copula, LatentRows

_DEFENSIVE = 0.02
"""The share of the prior in the proposal of clusters. It bounds the importance weights if the posterior is inexact."""

_OUTLIERS = 0.02
"""The probability with which a given number is explained by its column alone, and not by the row's cluster."""

_TINY = 1e-300

_LOWEST_LOG = -300.0
"""Lower log-odds of a cluster would lead to subnormal numbers, with which arithmetic is slow."""


@final
@dataclass(frozen=True, eq=False)
class Clusters:
    """The probability of each cluster, `shares` `[K]`, and the `copula` that draws its numeric columns."""

    shares: Array
    copula: Copula

    def posterior(
        self, codings: Sequence[Coding], links: Sequence[Link], cells: Cells, codes: Codes, known: Mask
    ) -> Array:
        """Returns the probability of each cluster given the `known` cells, `[n, K]`.

        It is approximate, because a number stands for the middle of its interval of ranks, and because a tree whose
        inputs are unknown stands for the mean of its leaves.
        """
        copula = self.copula
        z = np.empty((len(codes), len(copula.columns)))
        for position, j in enumerate(copula.columns):
            marginal = codings[j].marginal
            assert marginal is not None
            low, high = marginal.ranks(cells.values[:, j])
            is_amount = codings[j].is_amount(cells.values[:, j], cells.states[:, j])
            middle = np.clip((low + high) / 2, marginal.novelty / 4, 1 - marginal.novelty / 4)
            z[:, position] = np.where(is_amount, copula.latent(position, middle), np.nan)
        logs = np.log(self.shares) + copula.log_likelihoods(z - copula.shifts(codes, known))
        for link in links:
            if link.cluster_factors is not None and known[:, link.column].any():
                logs += _log_ratios(link, link.cluster_factors, codes, known) * known[:, link.column, None]
        logs -= logs.max(axis=1, keepdims=True)
        return row_shares(np.exp(logs.clip(min=_LOWEST_LOG)))


@final
class ClusteredRows:
    """Draws a cluster for each of n rows, and then their numeric columns.

    Arguments:
        clusters: the model.
        posterior: the proposal for each distinct row, `[n / copies, K]`, or None to draw from the prior.
        n: the number of rows. The copies of a row are adjacent.
        rng: the random generator.
        density: whether evenly spaced numbers replace the random ones, so that a row always gets the same density.

    Attributes:
        indices, log_weights: the cluster of each row, and the logarithm of its importance weight, each `[n]`.
        columns: the columns for which `place` must be called, in this order.
    """

    def __init__(
        self, clusters: Clusters, posterior: Array | None, n: int, rng: np.random.Generator, *, density: bool
    ) -> None:
        proposal = clusters.shares[None]
        if posterior is not None:
            proposal = posterior if density else (1 - _DEFENSIVE) * posterior + _DEFENSIVE * proposal
        rows, copy = np.divmod(np.arange(n), max(1, n // len(proposal)))
        self._rng = rng
        self._grid = (copy + 0.5) / (copy.max(initial=0) + 1) if density else None
        uniform = rng.random(n) if self._grid is None else self._grid
        # The proposals sum to 1, so one search serves all rows.
        found = np.searchsorted(proposal.cumsum(), rows + uniform, "right") - rows * proposal.shape[1]
        self.indices = found.clip(0, proposal.shape[1] - 1)
        proposed = proposal[rows, self.indices]
        if density:  # This ratio estimator stays bounded if one of the few copies gets an improbable cluster.
            proposed = (np.bincount(rows, proposed) / np.bincount(rows))[rows]
        self.log_weights = np.log(clusters.shares[self.indices] / proposed)
        self.columns = clusters.copula.columns
        self._latent = LatentRows(clusters.copula, self.indices)

    def place(self, coding: Coding, p: Array, x: Array, states: Codes, codes: Codes) -> tuple[Array, Array]:
        """Moves the probability of all bins of the next numeric column to the bin that the copula chooses.

        The probabilities of missing values and sentinels remain. The bin of a given value gets its likelihood.

        Arguments:
            coding, x, states: the coding, the values and the states of the column.
            p: the probabilities that its link gives, `[n, codes]`, with 0 for the bins that rules exclude.
            codes: the codes of all columns.

        Returns:
            The new probabilities, and the position of each drawn value in its bin, `[n]`.
        """
        marginal = coding.marginal
        assert marginal is not None
        given = coding.is_amount(x, states)
        uniform = self._rng.random(len(x))
        if self._grid is not None:
            uniform = np.select([given, states == UNKNOWN], [0.5, uniform], self._grid)
        ranks, ratios = self._latent.advance(marginal, x, given, codes, uniform)

        bounds = marginal.cdf[marginal.bins]
        bins = np.where(given, marginal.bin_of(x), np.searchsorted(bounds[1:-1], ranks, "right"))
        widths = np.diff(bounds)[bins]
        in_bin = np.clip((ranks - bounds[bins]) / widths, 0, 1)
        rows = np.arange(len(x))
        amounts = p[:, : coding.values]
        excluded = amounts[rows, bins] == 0
        moved = np.flatnonzero(excluded & ~given)
        distances = np.abs((bounds[1:] + bounds[:-1]) / 2 - ranks[moved, None])
        bins[moved] = np.where(amounts[moved] > 0, distances, np.inf).argmin(axis=1)

        likelihoods = widths * ((1 - _OUTLIERS) * ratios + _OUTLIERS) * ~excluded
        placed = p.copy()
        placed[:, : coding.values] = 0.0
        placed[rows, bins] = amounts @ np.ones(coding.values) * np.where(given, likelihoods + _TINY, 1.0)
        return placed, in_bin


def _log_ratios(link: Link, factors: Array, codes: Codes, known: Mask) -> Array:
    """Returns the log-likelihood of each row's code in each cluster, up to a term of the row, `[n, K]`."""
    inputs = [*np.unique(link.tree.columns), *(column for column, _ in link.masks)]
    p = np.where(
        known[:, inputs].all(axis=1, keepdims=True), link.probabilities(codes)[0], link.tree.table.mean(axis=0)
    )
    return np.asarray(np.log(factors.T + _TINY)[codes[:, link.column]] - np.log(p @ factors.T + 1e-9))
