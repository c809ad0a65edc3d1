"""Collapse tests for games with stratified messages and no real data.

In such games the total variance hardly changes.
"""

import numpy as np

from ....games import Game
from ....games.families.base import Array, ExponentialFamily
from ....games.families.discrete import Bernoulli, Categorical
from ....games.families.real import GaussianDiagonal, GaussianFull
from ....games.game import specs_of
from ....games.theory.model_collapse.volume import log_volume
from .evidence import Evidence
from .findings import Finding

_TOLERANCE = 1e-9
"""The difference between probabilities that is attributed to floating-point error."""


def hidden_collapse(run: Evidence, family: ExponentialFamily, ends: Array, tolerance: float) -> Finding | None:
    """Detects a collapse that stratified messages hide, and returns a finding on it, or else None.

    `ends` has the first and the last mean parameters of the players that no real data reaches, `[2, players, d]`.

    Stratified sampling of messages preserves the variance of frequent values, but it preserves neither rare values nor
    correlations. The run counts as collapsing if more than the fraction `tolerance` of the statistics no longer vary in
    any of the tested players. Gaussian models count as collapsing if they have lost more than this fraction of their
    volume (see `games.theory.model_collapse.volume.log_volume`).
    """
    if not _stratifies(run):
        return None
    if isinstance(family, GaussianDiagonal | GaussianFull):
        first, last = np.exp(log_volume(family, ends).mean(axis=1))
        if last < (1 - tolerance) * first:
            return Finding("volume fell", players=run.lost, first=first, last=last)
        return None
    before, after = family.variance(ends).max(axis=1)
    varied, gone = int((before > 0).sum()), int(((before > 0) & (after <= _TOLERANCE * before)).sum())
    if gone <= tolerance * varied:
        return None
    kind = "categories lost" if isinstance(family, Categorical) else "statistics constant"
    return Finding(kind, players=run.lost, count=gone, total=varied)


def frozen(run: Evidence) -> Finding | None:
    """Detects that all models have stopped changing because their messages have no sampling noise.

    Returns a finding on this, or else None. It happens if a message is a stratified sample of n rows, and
    all probabilities of the models are multiples of 1/n. A message then reproduces these probabilities exactly.
    """
    if run.means is None or len(run.means) < 3 or not _stratifies(run):
        return None
    specs, end = specs_of(run.game), run.means[-1]
    if not all(spec.stratified and isinstance(spec.family, Bernoulli | Categorical) for spec in specs):
        return None
    counts = end * [[spec.samples] for spec in specs]
    since = len(run.means) - 1
    while since > 0 and np.abs(run.means[since - 1] - end).max() <= _TOLERANCE:
        since -= 1
    if since > len(run.means) - 3 or not np.allclose(counts, counts.round(), rtol=0.0, atol=1e-6):
        return None
    return Finding("frozen", players=run.lost, since=run.times[since])


def _stratifies(run: Evidence) -> bool:
    return isinstance(run.game, Game) and any(spec.stratified for spec in run.game.specs.values())
