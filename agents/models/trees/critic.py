"""Selects generated rows whose targets are as predictable as those of real rows.

A generator blurs a sharp relation, such as a threshold or an interaction, and receivers would learn the blur. The
critic is a predictor of the private rows. If its loss on generated rows clearly exceeds that on held-out private rows,
it keeps a generated row with odds proportional to exp(−λ · loss). It changes no row, so all rules still hold.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray
from scipy.special import expit, logit

from ....games import Batch, Space, Variable
from ....games.folds import deal
from ....games.space import groups_of
from ..ensemble.model import Ensemble, ensemble_for
from ..protocol import Array, Source, State
from .coding import Codes

CANDIDATES = 4
"""The number of rows that are generated for each row that is kept."""

FEWEST_ROWS = 80
"""With fewer private rows, the held-out loss is too uncertain."""

_FOLDS = 4

_EXCESS, _STANDARD_ERRORS = 1.3, 1.5
"""The loss on generated rows must exceed the held-out loss by this factor, and by this many standard errors."""

_AIM = 0.5
"""The loss of the kept rows relative to the held-out loss, part of which is the critic's own error and not noise."""

_QUANTILES = 8
"""The number of quantile groups of a numeric column that keep their shares, as categories do."""

_LARGEST_PENALTY, _SWEEPS = 10.0, 8
"""The limit of λ · loss, and the sweeps of iterative proportional fitting that can make up for it."""


@final
@dataclass(frozen=True, eq=False)
class Critic:
    """A `predictor` of the private rows, and the `tilt` λ with which it selects generated rows."""

    predictor: Ensemble
    tilt: float

    @staticmethod
    def fit(private: Batch, generated: Batch, target: str, rng: np.random.Generator) -> "Critic | None":
        """Returns the critic, or None if the generated rows do not need one."""
        held_out = deal(rng.permutation(len(private)), groups_of([private]), _FOLDS) == 0
        if held_out.all():  # The rows are those of one group.
            return None
        predictor = ensemble_for(private.space, target)(private.space, target)
        predictor.learn([Source(private.select(~held_out), 1.0, own=True)], rng)
        real = predictor.losses(private.select(held_out))
        error = np.sqrt(real.var() / len(real))
        if predictor.losses(generated).mean() <= max(_EXCESS * real.mean(), real.mean() + _STANDARD_ERRORS * error):
            return None
        predictor.learn([Source(private, 1.0, own=True)], rng)
        predictor._learn_own([], rng)  # Its state would otherwise fit and store an answer that is never used.
        return Critic(predictor, _tilt(predictor.losses(generated), _AIM * real.mean()))

    def select(self, candidates: Batch, n: int, rng: np.random.Generator) -> Codes:
        """Returns the positions of n rows, whose targets are distributed like those of the first n candidates.

        The other columns keep their distributions too, so that a group with a noisy target is not thinned out.
        """
        groups = {
            v.name: [_groups(v, column) for column in candidates[v.name].reshape(len(candidates), -1).T]
            for v in candidates.space
        }
        (strata,) = groups[self.predictor.inputs.label]
        penalties = np.minimum(self.tilt * self.predictor.losses(candidates), _LARGEST_PENALTY)
        log_odds = _raked(-penalties, [one for columns in groups.values() for one in columns], n / len(candidates))
        order = np.argsort(rng.logistic(size=len(candidates)) - log_odds)
        wanted = zip(*np.unique(strata[:n], return_counts=True), strict=True)
        return np.concatenate([order[strata[order] == stratum][:count] for stratum, count in wanted])

    def state(self) -> State:
        """Returns the fields as plain values."""
        return {"target": self.predictor.inputs.label, "predictor": self.predictor.state(), "tilt": self.tilt}

    @staticmethod
    def load(space: Space, state: State) -> "Critic":
        """Restores a result of `state()`."""
        predictor = ensemble_for(space, state["target"])(space, state["target"])
        predictor.load(state["predictor"])
        return Critic(predictor, state["tilt"])


def _groups(variable: Variable, values: NDArray[Any]) -> Codes:
    if variable.kind in ("categorical", "binary"):
        return values.astype(np.int64)
    return np.searchsorted(np.quantile(values, np.arange(1, _QUANTILES) / _QUANTILES), values)


def _raked(log_odds: Array, groupings: Sequence[Codes], share: float) -> Array:
    """Shifts the log-odds of keeping each row, until about this share of every group is kept."""
    for _ in range(_SWEEPS):
        for groups in groupings:
            kept = np.bincount(groups, expit(log_odds)) / np.bincount(groups).clip(1)
            log_odds = log_odds + (logit(share) - logit(kept.clip(1e-6, 1 - 1e-6)))[groups]
    return log_odds


def _tilt(losses: Array, aim: float) -> float:
    """Returns about the smallest λ for which the weights exp(−λ · loss) lower the mean loss to `aim`."""
    if losses.mean() <= aim:
        return 0.0
    tilts = np.geomspace(1e-3, 30, 60) / losses.mean()
    weights = np.exp(-tilts[:, None] * (losses - losses.min()))
    too_weak = weights @ losses > aim * weights.sum(axis=1)
    return float(tilts[min(int(too_weak.sum()), len(tilts) - 1)])
