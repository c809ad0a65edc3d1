"""The dependence between the columns within the groups of rows, as one Gaussian copula."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import final

import numpy as np

from .....games.releases.queries import Queries
from .....topology._support.values.shares import row_shares
from ....models.numerics import normalised
from ....models.protocol import Array, Indices
from .conditionals import normal_scores
from .histograms import Histogram


@final
@dataclass(frozen=True, eq=False)
class Margin:
    """A column's `histogram`, the probabilities of its codes in each group, and the `order` of its codes in the copula.

    The missing values of a number are not in the order, and are independent of the other columns.
    """

    histogram: Histogram
    conditional: Array
    order: Indices

    @staticmethod
    def of(histogram: Histogram, conditional: Array, weights: Array) -> Margin:
        """Orders categories by the groups that they indicate, so that those with a similar meaning are neighbours."""
        if not histogram.field.categories:
            return Margin(histogram, conditional, np.arange(histogram.bins))
        shares = weights @ conditional + 1e-12
        # This is the first axis of a correspondence analysis.
        residuals = (conditional - shares) * np.sqrt(weights[:, None] / shares)
        axis = np.linalg.svd(residuals, full_matrices=False).Vh[0] / np.sqrt(shares)
        return Margin(histogram, conditional, np.argsort(axis, kind="stable"))

    def scores(self) -> Array:
        """Returns the normal score of each code in each group, `[groups, codes]`."""
        scores = np.zeros_like(self.conditional)
        scores[:, self.order] = normal_scores(self._ordered())
        return scores * self.histogram.known

    def draw(self, group: int, latent: Array, rng: np.random.Generator) -> Indices:
        """Returns codes with the ranks of the latent values, and with their expected frequencies in the group."""
        levels = (np.argsort(np.argsort(latent)) + rng.random()) / len(latent)
        codes = self.order[np.searchsorted(self._ordered()[group].cumsum()[:-1], levels)]
        gaps = self.conditional[group, len(self.order) :]
        gap = np.searchsorted(gaps.cumsum(), rng.random(len(latent)), "right")
        return np.where(gap < len(gaps), len(self.order) + gap, codes)

    def _ordered(self) -> Array:
        return row_shares(self.conditional[:, self.order] + 1e-12)


def noisy_correlations(
    margins: Sequence[Margin], codes: Indices, groups: Indices, counts: Array, queries: Queries
) -> Array:
    """Spends the remaining budget on the copula's correlation matrix, `[columns, columns]`.

    The arguments are as for `noisy_conditionals`. The scores of few codes vary less than their latent values, by a
    factor v, and their covariance is about v_i v_j times the latent correlation.
    """
    tables = [margin.scores() for margin in margins]
    weights = normalised(counts)
    variances = np.array([weights @ (m.conditional * t**2).sum(axis=1) for m, t in zip(margins, tables, strict=True)])
    if np.count_nonzero(variances > 1e-3) < 2:
        return np.eye(len(margins))
    known = (codes >= 0) & (groups >= 0)[:, None]
    scores = known * np.stack([table[groups, column] for table, column in zip(tables, codes.T, strict=True)], axis=1)
    bound, share = 1.1 * float(np.sqrt(variances.sum())), queries.left
    covariance = queries.scatter(scores, bound, share) / counts.sum()
    noise = bound**2 * queries.deviation(share) / counts.sum() / np.sqrt(2)

    # Clipping and the noise of the margins scale all entries alike, as the diagonal shows.
    gain = np.clip(covariance.trace() / variances.sum(), 0.6, 1.2)
    slopes = gain * np.outer(variances, variances) * (1 - np.eye(len(margins)))
    signal = max(np.sum(slopes**2 * (covariance**2 - noise**2)) / np.sum(slopes**4), 1e-3)
    correlations = covariance * signal * slopes / (signal * slopes**2 + noise**2 / 2)
    values, vectors = np.linalg.eigh(correlations.clip(-0.98, 0.98) + np.eye(len(margins)))
    correlations = (vectors * values.clip(min=max(0.02, min(noise, 0.3)))) @ vectors.T
    deviations = np.sqrt(correlations.diagonal())
    return np.asarray(correlations / np.outer(deviations, deviations))
