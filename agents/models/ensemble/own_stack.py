"""The prediction for a player's own population: what the exchange taught, stacked with training alone.

The ensemble's overall answer has seen the private rows, so these cannot validate it. A quick model of the received
rows stands in for it. That is a little optimistic, because neighbours pass back some of what they have learned from
the player. The weights minimise the squared error on held-out private rows, which is the Brier score for classes.
They are pulled towards their defaults, because few rows choose weights poorly. The rows of a group count as one.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import final

import numpy as np

from ....topology._support.values.shares import row_shares
from ..numerics import normalised
from ..protocol import Array, Matrix
from ..sampling import allocated_indices
from .committee import Committee
from .discriminant import Rows
from .quick import QuickPair
from .scaling import Scaling, principal_axes, within
from .stacking import has_folds, out_of_fold

_TREES, _VALIDATION_TREES = 40, 8

_OWN_ROWS, _RECEIVED_ROWS = 10_000, 700
"""The most private rows and received rows that a quick model is fitted to."""

_FEWEST_ROWS = 9
"""The fewest private rows to validate on."""

_PRIOR_ROWS = 12.0
"""The strength, in rows, with which the weights are pulled towards their defaults."""

_COMMITTEE_SHARE, _COMMITTEE_ROWS = 0.6, 200
"""The weight that a committee of the private rows approaches in training alone, and the rows that give it half."""

_SMOOTHING = 2.0
"""The number of rows by which the own class shares, and the calibration of a target, lean towards the received rows."""

_STEEPEST = 10.0
"""The largest factor by which calibration stretches the predictions from received rows."""


@final
@dataclass(frozen=True, eq=False)
class OwnStack:
    """A weighted sum of models of the private rows, of the received rows, and of all rows.

    Arguments:
        axes: the principal axes to which long rows are reduced, or None.
        counts: the number of private rows of each class, `[classes]`; empty for a numeric target.
        local, local_weights: the quick models of the private rows, and their weights, `[2]`.
        overall_weight: the weight of the ensemble's overall answer, which is given the own class prior.
        committee, committee_weight: a committee of the private rows, if they are many, and its weight.
        received, slope, offset: the quick models of received numeric targets, and their weighted calibration.
    """

    axes: Matrix | None
    counts: Array
    local: QuickPair
    local_weights: Array
    overall_weight: float = 0.0
    committee: Committee | None = None
    committee_weight: float = 0.0
    received: QuickPair | None = None
    slope: float = 0.0
    offset: float = 0.0

    @staticmethod
    def fit(
        own: Rows,
        received: Rows | None,
        classes: int,
        reduced: bool,
        rng: np.random.Generator,
        played: OwnStack | None = None,
    ) -> OwnStack:
        """Fits the models and their weights. `classes` is 0 for a numeric target.

        Training alone takes its quick models from `played`, a stack of the same private rows, unless received rows have
        changed more than the units of its inputs, as they do by filling missing values.
        """
        n = len(own.y)
        counts = np.bincount(own.y, minlength=classes).astype(np.float64) if classes else np.zeros(0)
        axes = principal_axes(own.x, n, rng) if reduced else None
        own = _sample(own._replace(weights=np.full(n, 1 / n)), _OWN_ROWS, axes, rng)
        targets = np.eye(classes)[own.y] if classes else own.y[:, None]
        scaling = Scaling.fit(own.x)
        share = _COMMITTEE_SHARE * n / (n + _COMMITTEE_ROWS)
        if played is not None and played.local_weights.any() and scaling.matches(played.local.scaling):
            weights = normalised(played.local_weights)
            return OwnStack(axes, counts, replace(played.local, scaling=scaling), (1 - share) * weights, share)

        def held_out(rows: Rows, x: Matrix) -> Array:
            return QuickPair.fit(rows, classes, scaling, _VALIDATION_TREES, rng)(x)

        local = QuickPair.fit(own, classes, scaling, _TREES, rng)
        validated = out_of_fold(own, held_out, rng) if has_folds(own, _FEWEST_ROWS) else local(own.x)
        weights = _convex_weights(validated, targets, [0.5, 0.5], own)
        alone = OwnStack(axes, counts, local, (1 - share) * weights)
        if received is None:  # The overall answer is then the committee of the private rows.
            return replace(alone, overall_weight=share)
        if n >= _COMMITTEE_ROWS:
            committee = Committee.fit(own.x, own.y, own.weights, classes, rng, own.groups)
            alone = replace(alone, committee=committee, committee_weight=share)
        else:
            alone = replace(alone, local_weights=weights)
        effort = 1 if classes else 2  # The models of a numeric target also predict, and not only validate.
        received = _sample(received, effort * _RECEIVED_ROWS, axes, rng)
        theirs = QuickPair.fit(received, classes, Scaling.fit(received.x), effort * _VALIDATION_TREES, rng)
        return alone._with_exchange(theirs, own, validated @ weights, targets)

    def _with_exchange(self, theirs: QuickPair, own: Rows, alone: Array, targets: Array) -> OwnStack:
        """Adds the exchange. `alone` holds the predictions of training alone for the private rows."""
        predicted = theirs(own.x).mean(axis=-1)
        if len(self.counts):
            candidates = np.stack([alone, self._with_own_prior(predicted, theirs.constant)], axis=-1)
            kept, overall = _convex_weights(candidates, targets, [0.5, 0.5], own)
            stack = self
        else:
            slope, offset = _calibration(predicted[:, 0], targets[:, 0], own.independent)
            errors = (slope * predicted + offset - targets) * (1 + 2 / own.independent)  # It has fitted two numbers.
            candidates = np.stack([alone, targets + errors, predicted], axis=-1)
            # The overall answer can be arbitrarily far off, so it needs validation.
            default = [0.45, 0.35, 0.2] if has_folds(own, _FEWEST_ROWS) else [0.5, 0.5, 0.0]
            kept, calibrated, overall = _convex_weights(candidates, targets, default, own)
            stack = replace(self, received=theirs, slope=float(calibrated * slope), offset=float(calibrated * offset))
        return replace(
            stack,
            local_weights=kept * self.local_weights,
            committee_weight=float(kept * self.committee_weight),
            overall_weight=float(overall),
        )

    def __call__(self, x: Matrix, overall: Array, prior: Array | None) -> Array:
        """Returns class probabilities or the numeric target, given the `overall` answer and its class `prior`."""
        if self.axes is not None:
            x = x @ self.axes
        if prior is not None and len(self.counts):
            overall = self._with_own_prior(overall, prior)
        result: Array = self.local(x) @ self.local_weights + self.overall_weight * overall
        if self.committee is not None:
            result += self.committee_weight * within(self.local.limits, self.committee(x))
        if self.received is not None:
            result += self.slope * self.received(x).mean(axis=-1) + self.offset
        return result

    def _with_own_prior(self, p: Array, prior: Array) -> Array:
        """Replaces the `prior` of class probabilities. The small constant denies a probability of 0 its veto."""
        ratios = np.divide(p, prior, out=np.zeros_like(p), where=prior > 0) + 0.01
        return row_shares(ratios * (self.counts + _SMOOTHING * prior))


def _sample(rows: Rows, most: int, axes: Matrix | None, rng: np.random.Generator) -> Rows:
    """Draws rows by their weights, and reduces them to the axes. Few rows of equal weight are all kept."""
    count = min(most, len(rows.y))
    chosen = allocated_indices(rows.weights, count, rng)
    drawn = rows.select(chosen)
    return drawn._replace(x=drawn.x if axes is None else drawn.x @ axes, weights=np.full(count, 1 / count))


def _calibration(predicted: Array, targets: Array, independent: int) -> tuple[float, float]:
    """Returns the slope and the offset that map predictions from received rows to the private targets."""
    if not np.ptp(predicted):
        return 0.0, float(targets.mean())
    centred = predicted - predicted.mean()
    fitted = np.clip(centred @ targets / (centred @ centred), 0, _STEEPEST)
    usual = min(1.0, targets.std() / predicted.std())
    slope = float((independent * fitted + _SMOOTHING * usual) / (independent + _SMOOTHING))
    return slope, float(targets.mean() - slope * predicted.mean())


def _convex_weights(candidates: Array, targets: Array, default: Sequence[float], own: Rows) -> Array:
    """Returns weights ≥ 0 with the sum 1 for k `candidates`, `[n, outputs, k]`, that predict `targets` best."""
    from scipy.optimize import nnls

    errors = (candidates - targets[..., None]).reshape(-1, len(default))
    if not has_folds(own, _FEWEST_ROWS) or not errors.any():
        return np.array(default)
    errors /= np.linalg.norm(errors)
    pull = np.sqrt(_PRIOR_ROWS * (errors**2).sum(axis=0).min() / own.independent)
    # The cost is homogeneous in the weights, so the last row fixes only their scale.
    design = np.vstack([errors, pull * (np.eye(len(default)) - np.array(default)[:, None]), np.ones(len(default))])
    return normalised(nnls(design, np.r_[np.zeros(len(design) - 1), 1.0])[0])
