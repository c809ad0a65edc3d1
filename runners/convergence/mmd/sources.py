"""Estimates whose data a player generates, from the mean features of its rows."""

import math
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import final

import numpy as np

from ....games import Game
from ....games.embedding.choice import has_readable_rows
from ....games.embedding.features import FEATURES, FeatureMap
from ....games.families.base import Array
from ....games.game import specs_of
from ..diagnosis.findings import Finding

MOST_SOURCES = 30
"""The largest number of players for which shares are estimated. The features resolve only so many."""

_DISTINCT = 3.0
"""Sites differ if the variance between their mean features is this many times what sampling alone would give."""

_LARGEST_ERROR = 0.1
"""The largest expected error of a player's shares, as a total variation distance, at which they are estimated."""

_COVARIANCE_ROWS = 2048
"""The number of private rows, of all players together, from which the covariance of the features is estimated."""


@final
@dataclass(frozen=True, eq=False)
class SourceEstimator:
    """Writes the mean features m of a player as a mixture Σ_j s_j a_j of the mean features of the S sites.

    The shares s minimise (m − Σ_j s_j a_j)ᵀ C⁻¹ (m − Σ_j s_j a_j) on the simplex, which is generalised least squares.
    C is the covariance of the errors of m. It has the sampling noise of a message, and the directions in which the
    first messages miss their own private rows. A bias of the models, such as blur, therefore counts little.

    Arguments:
        sources: the players that have private rows.
        whitening: the matrix C^(−1/2), `[FEATURES, FEATURES]`.
        sites: the whitened mean features of the sources, `[S, FEATURES]`.
    """

    sources: Sequence[Hashable]
    whitening: Array
    sites: Array

    def estimate(self, means: Array) -> Array:
        """Returns the misfit of each of N players, followed by its share of each source, `[1 + S, N]`.

        The misfit is the distance that the mixture leaves, relative to the distance of the sites from their centre.
        A player whose `means` are NaN, or 0 because it has not generated rows yet, gets NaN.
        """
        from scipy.optimize import nnls

        centre = self.sites.mean(axis=0)
        spread = math.sqrt(((self.sites - centre) ** 2).sum(axis=1).mean())
        count = len(self.sites)
        ridge = 1e-5 * np.eye(count)  # Without it, the solver may cycle if a player equals a site.
        estimates = np.full((1 + count, len(means)), np.nan)
        for i in np.flatnonzero(np.nan_to_num(means).any(axis=1)):
            offsets = (self.sites - means[i] @ self.whitening).T / spread
            # The minimiser of |offsets · u|² + (Σ u − 1)² is a multiple of the minimiser on the simplex.
            design = np.vstack([offsets, ridge, np.ones(count)])
            shares = nnls(design, np.append(np.zeros(len(design) - 1), 1.0))[0]
            shares /= shares.sum()
            estimates[:, i] = np.linalg.norm(offsets @ shares), *shares
        return estimates

    @property
    def expected_error(self) -> float:
        """The total variation distance by which noise alone moves the shares of a player, at most."""
        centred = self.sites - self.sites.mean(axis=0)
        information, directions = np.linalg.eigh(centred @ centred.T + 1.0)  # The sum of the shares is known.
        variances = directions**2 @ (1 / information.clip(min=1e-12)) - 1 / len(centred) ** 2
        return float(np.sqrt(variances.clip(min=0.0) / (2 * np.pi)).sum())


def source_estimator(
    game: Game, features: FeatureMap, anchors: Array, biases: Array, variances: Array
) -> SourceEstimator | Finding:
    """Returns the estimator for a game, or a finding that says why its shares cannot be estimated.

    Arguments:
        anchors: the mean features of each player's private rows, or of the first message that stands for them,
            `[N, FEATURES]`.
        biases: the differences between first messages and the private rows that the driver may read, `[n, FEATURES]`.
        variances: the sampling variance of each player's first message, `[N]`.
    """
    specs = specs_of(game)
    owners = [k for k, spec in enumerate(specs) if spec.rows]
    if len(owners) < 2:
        return Finding("one source")
    sites = anchors[owners]
    of_one_row = 1 - (sites**2).mean(axis=1)  # The features have the mean square 1.
    sampling = of_one_row / [specs[k].rows for k in owners]
    sampling += [0.0 if has_readable_rows(specs[k]) else variances[k] for k in owners]
    if sites.var(axis=0, ddof=1).mean() <= _DISTINCT * sampling.mean():
        return Finding("sources alike")
    if len(specs) > MOST_SOURCES:
        return Finding("too many sources", most=MOST_SOURCES)
    noise = max(float(variances[owners].mean()), 1e-10)
    covariance = noise * (_correlations(game, features) + np.eye(FEATURES)) + biases.T @ biases / max(len(biases), 1)
    values, vectors = np.linalg.eigh(covariance)
    whitening = vectors / np.sqrt(values)
    estimator = SourceEstimator([game.players[k] for k in owners], whitening, sites @ whitening)
    return estimator if estimator.expected_error <= _LARGEST_ERROR else Finding("sources unresolved")


def _correlations(game: Game, features: FeatureMap) -> Array:
    """Returns the covariance of the features within sites, scaled to a mean variance of 1, or else the identity."""
    parts = [part for spec in specs_of(game) if has_readable_rows(spec) for part in spec.parts]
    covariance = np.zeros((FEATURES, FEATURES))
    for part in parts:
        step = math.ceil(len(part) * len(parts) / _COVARIANCE_ROWS)
        values = features(part.select(slice(None, None, step))).astype(np.float64)
        values -= values.mean(axis=0)
        covariance += values.T @ values
    total = np.trace(covariance)
    return covariance * (FEATURES / total) if total > 0 else np.eye(FEATURES)
