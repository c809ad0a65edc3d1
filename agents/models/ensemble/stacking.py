"""Combines a model of the private rows with one of received rows that carry privacy noise.

The two are trained apart, so that neither learns to separate real from generated rows. Their weights are chosen by
cross-validation on the private rows, and that of the received rows falls to 0 if they are useless. Private rows are
first reweighted to the classes or target values of the whole network, which the received rows show. A class that the
player lacks is predicted from the received rows alone. A player with too few rows to validate on uses fixed weights.

Source: Wolpert, *Stacked generalization*, 1992.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import final

import numpy as np

from ....games.folds import deal
from ..numerics import normalised, total_variation, totals_by
from ..protocol import Array, Indices, Matrix
from .committee import Committee
from .discriminant import Received, Rows
from .members import Network
from .quadratic import Quadratic
from .scaling import principal_axes

_FOLDS, _FEWEST_ROWS = 3, 24
"""The number of folds, and the fewest private rows to validate on. Half as many must be outside the largest class."""

_TRUSTED_ROWS = 3.0
"""The number of private rows of a class at which the private model's opinion of this class counts half."""

_PRIOR_ROWS = 2.0
"""The strength, in rows, with which the weights are pulled towards their defaults."""

_OWN_WEIGHTS = np.array([0.1, 0.2, 0.35, 0.5, 0.65, 0.8, 1.0, 1.4, 2.0])
_RECEIVED_WEIGHTS = np.array([0.0, 0.1, 0.2, 0.35, 0.5, 0.7, 1.0, 1.4])
"""The candidate weights. The private model keeps some, or a few rows of a rare class could choose a constant answer."""

_BESIDE_COMMITTEE = np.array([0.8, 0.0, 0.3])
"""The default weights of a committee of protected stand-ins and of their discriminant."""

_CLASSES_FOR_SHAPES = 3

_ECHO = 0.7
"""About the odds that a received row stems from the player itself, or from a neighbour with the same classes."""

_FLOOR = 0.02
"""Is added to each likelihood ratio of a committee, so that it has no veto."""

_REPRESENTATIVE, _CLEAR = 0.2, 2.0
"""If the private class shares are within this total variation distance of the prior, the private rows can do alone.

Received rows must then help by this many standard errors.
"""

_ROWS_PER_VALUE, _MOST_VALUES = 6, 256
"""Arrays have many rows if they have this many for each value, of which at most `_MOST_VALUES` count."""

_TARGET_BINS = 5


@final
@dataclass(frozen=True, eq=False)
class Expert:
    """A `committee`, and the principal `axes` to which it reduces long rows, or None."""

    committee: Committee
    axes: Matrix | None

    @staticmethod
    def fit(rows: Rows, classes: int, axes: Matrix | None, rng: np.random.Generator) -> Expert:
        """Fits a committee. `classes` is 0 for a numeric target."""
        x = rows.x if axes is None else rows.x @ axes
        return Expert(Committee.fit(x, rows.y, rows.weights, classes, rng, rows.groups), axes)

    @staticmethod
    def reduced(rows: Rows, classes: int, real: int | None, rng: np.random.Generator) -> Expert:
        """Fits an expert. If `real`, the number of private rows, is given, the rows are reduced to principal axes."""
        return Expert.fit(rows, classes, None if real is None else principal_axes(rows.x, real, rng), rng)

    @property
    def prior(self) -> Array:
        """The class shares of the training rows, `[classes]`."""
        return self.committee.constant

    def __call__(self, x: Matrix) -> Array:
        """Returns the class probabilities, `[n, classes]`, or the numeric target, `[n, 1]`."""
        return self.committee(x if self.axes is None else x @ self.axes)

    def log_ratios(self, x: Matrix) -> Array:
        """Returns log p(row | class), `[n, classes]`, up to a constant for each row."""
        return np.asarray(np.log(self(x) / np.where(self.prior > 0, self.prior, 1.0) + _FLOOR))


@final
@dataclass(frozen=True, eq=False)
class ClassStack:
    """The product of the experts' likelihoods, each raised to its weight, and of the class prior.

    Arguments:
        own, received: the committees of the private rows and of the received rows. The second may be None, and the
            first may have learned from all stand-ins instead; see `with_own_covariance`.
        discriminant: that of the received rows, or None.
        weights: the exponents of `own`, `received` and `discriminant`, `[3]`.
        prior: the class prior, `[classes]`.
        own_trust, received_trust: how well each side knows each class, from 0 to 1, `[classes]`.
    """

    own: Expert
    received: Expert | None
    discriminant: Network | Quadratic | None
    weights: Array
    prior: Array
    own_trust: Array
    received_trust: Array

    @staticmethod
    def fit(
        own: Rows,
        received: Rows,
        prior: Array,
        shape: tuple[int, ...] | None,
        real: int | None,
        rng: np.random.Generator,
    ) -> ClassStack:
        """Fits the experts and their weights. `real` is as for `Expert.reduced`.

        `shape` is that of a row of arrays, and None for a table.
        """
        classes = len(prior)
        of_own = Expert.reduced(own, classes, real, rng)
        counts = np.bincount(own.y, minlength=classes)
        is_representative = total_variation(normalised(counts), prior) < _REPRESENTATIVE
        default = _default_weights(own, shape)
        can_validate = has_folds(own, _FEWEST_ROWS) and len(own.y) - counts.max() >= _FEWEST_ROWS / 2
        committee = None
        if can_validate or default[1]:
            committee = Expert.reduced(received, classes, real, rng)
        summary = None if shape is None else Received.of(received, own, shape)
        stack = ClassStack(
            of_own,
            committee,
            None if summary is None else summary.discriminant(own, classes),
            default,
            prior,
            own_trust=counts / (counts + _TRUSTED_ROWS),
            received_trust=(np.bincount(received.y, minlength=classes) > 0).astype(np.float64),
        )
        if not can_validate:
            return stack

        def held_out_evidence(rows: Rows, x: Matrix) -> Array:
            discriminant = None if summary is None else summary.discriminant(rows, classes)
            expert = Expert.fit(rows, classes, of_own.axes, rng)
            return replace(stack, own=expert, discriminant=discriminant).evidence(x)

        evidence = out_of_fold(own, held_out_evidence, rng)
        return replace(stack, weights=stack._validated(evidence, own, is_representative))

    @staticmethod
    def with_own_covariance(
        committee: Expert, prior: Array, stand_ins: Rows, own: Rows, shape: tuple[int, ...], rng: np.random.Generator
    ) -> ClassStack:
        """Joins a committee of protected stand-ins with the discriminant of their means and the private covariance.

        The committee has seen no private row, so these can choose the weights, and the form of the discriminant.
        """
        classes = len(prior)
        is_known = (prior > 0).astype(np.float64)
        stack = ClassStack(committee, None, None, _BESIDE_COMMITTEE, prior, is_known, is_known)
        summary = Received.of_protected(stand_ins, own, shape)
        forms = [summary._replace(shapes=None)]
        scored = prior[own.y] > 0
        if not scored.any() or not has_folds(own, _FEWEST_ROWS):
            return replace(stack, discriminant=forms[0].discriminant(own, classes))
        # Rows of few classes cannot show that a quadratic discriminant merely favours these.
        if summary.shapes is not None and len(np.unique(own.y[scored])) >= _CLASSES_FOR_SHAPES:
            forms.append(summary)

        def held_out(rows: Rows, x: Matrix) -> Array:
            return np.stack([form.discriminant(rows, classes)(x) for form in forms], axis=1)

        by_form = out_of_fold(own, held_out, rng)[scored]
        tested = own.select(scored)
        answers = np.where(is_known, by_form, -np.inf).argmax(axis=2)
        best = int((answers == tested.y[:, None]).sum(axis=0).argmax())
        stack = replace(stack, discriminant=forms[best].discriminant(own, classes))
        evidence = np.stack([committee.log_ratios(tested.x), np.zeros((len(tested.y), classes)), by_form[:, best]], 1)
        if len(np.unique(tested.y)) == 1:  # The best mixture would mainly be the one that favours this class most.
            alone = np.eye(3)[[2, 0]]
            hits = [np.sum(stack.pooled(evidence, weights).argmax(axis=1) == tested.y) for weights in alone]
            return replace(stack, weights=alone[np.argmax(hits)])
        weights = stack._validated(evidence, tested, is_representative=False, first=_RECEIVED_WEIGHTS)
        return replace(stack, weights=weights) if weights.any() else stack

    def _validated(self, evidence: Array, own: Rows, is_representative: bool, first: Array = _OWN_WEIGHTS) -> Array:
        """Returns the weights with the least log-loss on held-out private rows, near the present ones.

        `first` has the candidates for the weight of the first committee.
        """
        y = own.y
        repeats = len(y) / own.independent
        importance = self.prior[y] / (np.bincount(y)[y] + _TRUSTED_ROWS)
        importance *= importance.sum() / (importance @ importance)  # The sum is now the effective number of rows.

        def losses(weights: Array) -> Array:
            return np.asarray(-importance * np.log(self.pooled(evidence, weights)[np.arange(len(y)), y] + 1e-3))

        def cost(weights: Array) -> float:
            return float(losses(weights).sum() + _PRIOR_ROWS * repeats * np.sum((weights - self.weights) ** 2))

        grids = [np.zeros(1) if expert is None else _RECEIVED_WEIGHTS for expert in (self.received, self.discriminant)]
        best = _minimum(cost, self.weights, [first, *grids])
        if not is_representative:
            return best
        alone = _minimum(cost, np.zeros(3), [_OWN_WEIGHTS])
        gains = losses(alone) - losses(best)
        return best if gains.mean() > _CLEAR * gains.std() / np.sqrt(own.independent) else alone

    def __call__(self, x: Matrix) -> Array:
        """Returns the class probabilities, `[n, classes]`."""
        return self.pooled(self.evidence(x), self.weights)

    def evidence(self, x: Matrix) -> Array:
        """Returns the log-likelihoods of each expert, `[n, 3, classes]`."""
        evidence = np.zeros((len(x), 3, len(self.prior)))
        evidence[:, 0] = self.own.log_ratios(x)
        if self.received is not None:
            evidence[:, 1] = self.received.log_ratios(x)
        if self.discriminant is not None:
            evidence[:, 2] = self.discriminant(x)
        return evidence

    def pooled(self, evidence: Array, weights: Array) -> Array:
        """Returns the class probabilities for the experts' log-likelihoods and weights."""
        of_received = weights[1] * evidence[:, 1] + weights[2] * evidence[:, 2]
        p = _updated(np.tile(self.prior, (len(evidence), 1)), of_received, self.received_trust)
        return _updated(p, weights[0] * evidence[:, 0], self.own_trust)


@final
@dataclass(frozen=True, eq=False)
class ValueStack:
    """Predicts a numeric target by `offset` + `weights` · (the predictions of `own` and of `received`)."""

    own: Expert
    received: Expert
    weights: Array
    offset: float

    prior = None

    @staticmethod
    def fit(own: Rows, received: Rows, real: int | None, rng: np.random.Generator) -> ValueStack:
        """Fits the experts and their weights. `real` is as for `Expert.reduced`."""
        from scipy.optimize import nnls

        own = own._replace(weights=_target_weights(own, received))
        of_own = Expert.reduced(own, 0, real, rng)
        of_received = Expert.reduced(received, 0, real, rng)
        if not has_folds(own, _FEWEST_ROWS):
            return ValueStack(of_own, of_received, np.array([0.3, 0.7]), 0.0)
        held_out = out_of_fold(own, lambda rows, x: Expert.fit(rows, 0, of_own.axes, rng)(x), rng)
        predictions = np.c_[held_out, of_received(own.x)]
        means, target_mean = own.weights @ predictions, own.weights @ own.y
        root = np.sqrt(own.weights)
        prior_rows = _PRIOR_ROWS * (len(own.y) / own.independent)
        pull = np.sqrt(prior_rows * (own.weights @ own.weights) * (own.weights @ (own.y - target_mean) ** 2))
        design = np.vstack([(predictions - means) * root[:, None], pull * np.eye(2)])
        weights = nnls(design, np.r_[(own.y - target_mean) * root, pull * np.array([0.6, 0.4])])[0]
        return ValueStack(of_own, of_received, weights, float(target_mean - weights @ means))

    def __call__(self, x: Matrix) -> Array:
        """Returns the predicted target, `[n, 1]`."""
        return np.asarray(self.offset + self.weights[0] * self.own(x) + self.weights[1] * self.received(x))


def network_prior(own: Array, received: Array) -> Array:
    """Estimates the class shares of all players from the private and the received shares, `[classes]`.

    The received shares are an average over a few players, each of which may differ from the whole as much as this one
    does. They are shrunk towards equal shares accordingly (James-Stein), or by as much as they merely echo the private
    ones. A class that was not received, as rare ones are under a tight budget, keeps its private share. If the result
    is near the private shares, which have no noise, the two are averaged.

    >>> network_prior(np.array([0.3, 0.7]), np.array([0.8, 0.2])).round(2).tolist()
    [0.8, 0.2]
    """
    known = (own > 0) | (received > 0)
    shares = normalised(np.where(received > 0, received, own))
    equal = normalised(known)
    error = np.sum((own - shares) ** 2) / 3 * max(1 - 2 / max(int(known.sum()) - 1, 1), 0.0)
    echo = _ECHO * (own - shares) @ (shares - equal)
    kept = max(1 - max(float(error), float(echo)) / max(float(np.sum((shares - equal) ** 2)), 1e-12), 0.0)
    prior = equal + kept * (shares - equal)
    return np.asarray((prior + own) / 2 if total_variation(prior, own) < _REPRESENTATIVE else prior)


def _default_weights(own: Rows, shape: tuple[int, ...] | None) -> Array:
    """Returns the weights before validation. The release of few long rows is too noisy for a committee."""
    if shape is None:
        return np.array([0.6, 0.6, 0.0])
    has_many_rows = len(own.y) >= _ROWS_PER_VALUE * min(own.x.shape[1], _MOST_VALUES)
    return np.array([0.7, 0.7, 0.2] if has_many_rows else [0.7, 0.2 * (len(np.unique(own.y)) > 1), 0.7])


def _minimum(cost: Callable[[Array], float], start: Array, grids: Sequence[Array]) -> Array:
    """Searches each of the leading weights on its grid in turn, three times."""
    best = start.copy()
    for k, grid in 3 * list(enumerate(grids)):
        candidates = np.tile(best, (len(grid), 1))
        candidates[:, k] = grid
        best = min(candidates, key=cost)
    return best


def _updated(p: Array, log_likelihoods: Array, trust: Array) -> Array:
    """Applies Bayes' rule to probabilities `[n, classes]`. A class without trust keeps its probability."""
    known = np.where(trust > 0, log_likelihoods, -np.inf)
    ratios = np.exp(known - known.max(axis=1, keepdims=True))
    masses = p * trust + 1e-300
    ratios /= (masses * ratios).sum(axis=1, keepdims=True) / masses.sum(axis=1, keepdims=True)
    return np.asarray(p * (1 - trust + trust * ratios))


def has_folds(rows: Rows, fewest: int) -> bool:
    """Returns whether there are at least `fewest` rows, and a group for each fold."""
    return len(rows.y) >= fewest and rows.independent >= _FOLDS


def out_of_fold(rows: Rows, predict: Callable[[Rows, Matrix], Array], rng: np.random.Generator) -> Array:
    """Returns the prediction for each row by a model of the other folds. Each class is spread evenly over the folds."""
    folds = deal(np.lexsort((rng.random(len(rows.y)), rows.y)).argsort(), rows.groups, _FOLDS)
    parts = [predict(rows.select(folds != fold), rows.x[folds == fold]) for fold in range(_FOLDS)]
    return np.asarray(np.concatenate(parts)[folds.argsort(kind="stable").argsort()])


def _target_weights(own: Rows, received: Rows) -> Array:
    """Returns weights that give the private targets about the distribution of the received ones."""
    order = np.argsort(received.y)
    levels = np.arange(1, _TARGET_BINS) / _TARGET_BINS
    edges = np.unique(received.y[order][np.searchsorted(received.weights[order].cumsum(), levels)])
    bins: Indices = np.searchsorted(edges, own.y)
    wanted = totals_by(np.searchsorted(edges, received.y), received.weights, len(edges) + 1)
    shares = totals_by(bins, own.weights, len(edges) + 1)
    if total_variation(wanted, shares) < _REPRESENTATIVE / 2:
        return own.weights
    smoothing = max(0.03, _TRUSTED_ROWS / len(bins))
    return normalised(own.weights * ((wanted + smoothing) / (shares + smoothing))[bins])
