"""The classifier of a mixture with a shared covariance.

Bayes' rule on the components classifies poorly in many dimensions, because each has its own noisy factors. Instead, the
score of a class is the mean of two regularised discriminants. A linear one follows from the mixture's moments, and a
kernel discriminant, which can follow curved boundaries, is fitted to the mixture's samples. For images and long
vectors, this score is averaged with that of a quadratic discriminant along a few axes.

Sources: Friedman, *Regularized Discriminant Analysis*, 1989; Mika et al., *Fisher Discriminant Analysis with Kernels*,
1999.
"""

from typing import NamedTuple

import numpy as np
from scipy.linalg import cho_factor, cho_solve

from ....games import Batch
from ..conditional_gaussian import ClassGaussians
from ..protocol import Array, Indices, Mask, Matrix
from .clustering import principal_factors
from .columns import Columns
from .mixture import Mixture

_SHRINKAGE = 0.2
"""The ridge of the linear discriminant for as many real rows as columns. It is proportional to the columns per row.

It is relative to the mean of a column's variance and that of all columns.
"""

_SHRINKAGE_RANGE = (0.02, 0.8)

_KERNEL_SHRINKAGE = 0.03
"""The ridge of the kernel features, relative to their mean variance."""

_AXIS_RIDGE = 0.01
"""The ridge of the coordinates along the separating axes, which the kernel discriminant gets too."""

_FLOOR = 1e-4
"""A variance that keeps a covariance invertible even if nothing varies within the classes."""

_PRINCIPAL_AXES = 32
_CENTRES, _SAMPLES_PER_CENTRE = 500, 6
"""The most samples around which Gaussian kernels are centred, and the fewest samples for each of them."""

_FEWEST_QUADRATIC = 256
"""The number of graded columns from which on their projections are Gaussian enough for the quadratic discriminant."""

_COARSE = 2.0
"""The standard deviation up to which a column of integers does not count as graded."""

_POOLING = 0.2
"""The weight of the mean covariance of all classes in the covariance of each, in the quadratic discriminant."""

_QUADRATIC_RIDGE = 0.02
"""The ridge of these covariances, relative to the mean variance along each axis."""

_SAMPLES, _SAMPLES_PER_ROW = (1000, 4000), 8
"""The limits of the number of samples, and their number for each effective row to which the mixture was fitted."""

_FEWEST_SAMPLES_PER_CLASS = 40


class Discriminant:
    """Scores the classes of a mixture that has at least two, from the columns in the mask `seen`.

    It is a function of the mixture's parameters, because its samples come from a fixed seed.

    Attributes:
        classes: the classes that the mixture has, in the order of the scores.
    """

    def __init__(self, mixture: Mixture, seen: Mask) -> None:
        rng = np.random.default_rng(0)
        self._columns = mixture.columns
        self._seen = seen
        self.classes, class_of = np.unique(mixture.labels, return_inverse=True)
        within_class = mixture.shares / np.bincount(class_of, mixture.shares)[class_of]

        moments = _moments(mixture, class_of, within_class, seen)
        self._centre = moments.centre
        self._linear = _LinearRule.of(moments.means, _solve(moments))
        separating = _separating_axes(moments.means, self._linear.weights)
        self._separating = separating.shape[1]
        self._axes = np.hstack([separating, _principal_axes(moments, rng)], dtype=np.float32)

        per_class = _samples_per_class(mixture, len(self.classes), self._axes.shape[1])
        counts = np.ceil(per_class * within_class).astype(np.int64)
        drawn = (mixture.standardised_draws(k, count, rng) for k, count in enumerate(counts))
        samples = np.concatenate([self._centred(x) @ self._axes for x in drawn])
        self._widths = _kernel_widths(samples, self._separating)
        self._centres = rng.permutation(samples)[: min(len(samples) // _SAMPLES_PER_CENTRE, _CENTRES)] / self._widths
        labels = np.repeat(class_of, counts)
        self._kernel = _kernel_rule(self._features(samples), labels, len(self._centres))
        self._quadratic = None
        has_enough_samples = per_class >= 2 * samples.shape[1]
        if has_enough_samples and _graded(mixture.columns)[seen].sum() >= _FEWEST_QUADRATIC:
            self._quadratic = _quadratic_rule(samples, labels)

    def scores(self, batch: Batch) -> Array:
        """Returns log p(row | class), `[n, classes]`, up to a constant for each row."""
        x = self._centred(self._columns.standardised(batch))
        projected = x @ self._axes
        scores = (self._linear.scores(x) + self._kernel.scores(self._features(projected))) / 2
        if self._quadratic is None:
            return scores
        return (scores + self._quadratic.log_joint(projected.astype(float), np.arange(projected.shape[1]))) / 2

    def _centred(self, standardised: Matrix) -> Matrix:
        seen = standardised if self._seen.all() else standardised.compress(self._seen, axis=1)
        return np.asarray(seen - self._centre)

    def _features(self, projected: Matrix) -> Matrix:
        """Returns the value of each kernel, followed by the coordinates along the separating axes."""
        z = projected / self._widths
        exponents = 2 * z @ self._centres.T
        exponents -= (z**2).sum(axis=1)[:, None]
        exponents -= (self._centres**2).sum(axis=1)
        np.exp(np.clip(exponents, -30, 0, out=exponents), out=exponents)
        return np.hstack([exponents, projected[:, : self._separating]])


class _Moments(NamedTuple):
    """The class `means`, `[classes, d]`, around their `centre`, and the covariance FᵀF + diag(`ridge`) within them."""

    centre: Matrix
    means: Matrix
    factors: Matrix
    ridge: Matrix


class _LinearRule(NamedTuple):
    """The discriminant of Gaussians with the means μ and one covariance Σ. Its `weights` are Σ⁻¹μ, `[d, classes]`."""

    weights: Array
    offsets: Array

    @staticmethod
    def of(means: Matrix, weights: Array) -> _LinearRule:
        return _LinearRule(weights, -np.einsum("cd,dc->c", means, weights) / 2)

    def scores(self, x: Matrix) -> Array:
        return np.asarray(x @ self.weights.astype(np.float32) + self.offsets)


def _quadratic_rule(samples: Matrix, labels: Indices) -> ClassGaussians:
    """Returns a Gaussian for each class, whose covariance is shrunk towards that of all classes."""
    groups = [samples[labels == c].astype(np.float64) for c in range(labels.max() + 1)]
    covariances = np.stack([np.cov(group.T) for group in groups])
    common = covariances.mean(axis=0)
    prior = _POOLING * common + np.diag(_QUADRATIC_RIDGE * common.diagonal() + _FLOOR)
    means = np.stack([group.mean(axis=0) for group in groups])
    return ClassGaussians(np.ones(len(groups)), means, (1 - _POOLING) * covariances + prior)


def _samples_per_class(mixture: Mixture, classes: int, axes: int) -> int:
    """A mixture of few rows has little detail, but the quadratic discriminant still needs two samples per axis."""
    fewest, most = _SAMPLES
    wanted = max(_SAMPLES_PER_ROW * sum(component.rows for component in mixture.components), fewest, 2 * axes * classes)
    return max(int(min(wanted, most)) // classes, _FEWEST_SAMPLES_PER_CLASS)


def _graded(columns: Columns) -> Mask:
    """Returns the mask of all columns but the flags and small counts of vectors, `[d]`."""
    graded = np.ones(columns.size, bool)
    for variable, scale, at in columns:
        if len(variable.shape) < 2:
            spreads = np.broadcast_to(scale.spread, variable.size)
            graded[at][scale.whole] = spreads[scale.whole] > _COARSE
    return graded


def _moments(mixture: Mixture, class_of: Indices, within_class: Array, seen: Mask) -> _Moments:
    """Returns the moments of the mixture, with all classes weighted equally."""
    assert mixture.shared is not None
    classes = class_of.max() + 1
    centres = np.stack([component.mean for component in mixture.components])
    means = ((np.arange(classes)[:, None] == class_of) * within_class).astype(np.float32) @ centres
    parts = [mixture.shared.factors.astype(np.float32)]
    for component, c, share in zip(mixture.components, class_of, within_class / classes, strict=True):
        parts.append(np.vstack([component.loadings, component.mean - means[c]]) * float(share) ** 0.5)
    factors = np.concatenate(parts).compress(seen, axis=1)
    independent = mixture.shared.independent[seen]
    variances = np.einsum("rd,rd->d", factors, factors) + independent
    shrinkage = float(np.clip(_SHRINKAGE * seen.sum() / mixture.shared.rows, *_SHRINKAGE_RANGE))
    ridge = independent + shrinkage * (variances + variances.mean()) / 2 + _FLOOR
    centre = means[:, seen].mean(axis=0)
    return _Moments(centre, means[:, seen] - centre, factors, ridge)


def _solve(moments: _Moments) -> Array:
    """Returns Σ⁻¹μ, `[d, classes]`. With fewer factors than columns, it uses the Woodbury identity."""
    deviations = np.sqrt(moments.ridge)
    factors = moments.factors / deviations  # The ridge bounds the condition number, so single precision suffices.
    means = (moments.means / deviations).T
    if len(factors) < len(deviations):
        solved = means - factors.T @ _solve_with_ridge(factors @ factors.T, 1.0, factors @ means)
    else:
        solved = _solve_with_ridge(factors.T @ factors, 1.0, means)
    return np.asarray(solved / deviations[:, None])


def _solve_with_ridge(gram: Array | Matrix, ridge: float | Array, right: Array | Matrix) -> Array:
    gram = gram.astype(np.float64)
    gram[np.diag_indices(len(gram))] += ridge
    return np.asarray(cho_solve(cho_factor(gram.T, overwrite_a=True, check_finite=False), right))


def _separating_axes(means: Matrix, weights: Array) -> Array:
    """Returns Fisher's directions, `[d, at most classes − 1]`, along each of which a class has the variance 1."""
    separations, vectors = np.linalg.eigh(means @ weights)
    kept = separations > 1e-6 * max(separations.max(), 1.0)
    return np.asarray(weights @ vectors[:, kept] / np.sqrt(separations[kept]))


def _principal_axes(moments: _Moments, rng: np.random.Generator) -> Matrix:
    """Returns the leading principal directions of all rows, `[d, k]`, whitened halfway."""
    total = np.vstack([moments.factors, moments.means / len(moments.means) ** 0.5])
    factors = principal_factors(total, min(_PRINCIPAL_AXES, *total.shape), rng)
    deviations = np.linalg.norm(factors, axis=1).clip(min=_FLOOR**0.5)
    return np.asarray(factors.T / deviations**1.5)


def _kernel_widths(samples: Matrix, separating: int) -> Matrix:
    """Returns a width for each axis, so that the separating and the principal axes each have half of the variance."""
    groups = np.split(samples.var(axis=0), [separating])
    return np.concatenate([np.full_like(group, np.sqrt(2 * group.sum() + _FLOOR)) for group in groups])


def _kernel_rule(features: Matrix, classes: Indices, centres: int) -> _LinearRule:
    means = np.stack([features[classes == c].mean(axis=0) for c in range(classes.max() + 1)])
    centred = features - means[classes]
    covariance = centred.T @ centred / len(centred)
    ridge = np.full(len(covariance), _AXIS_RIDGE)
    ridge[:centres] = _KERNEL_SHRINKAGE * (covariance.diagonal()[:centres].mean() + _FLOOR)
    return _LinearRule.of(means, _solve_with_ridge(covariance, ridge, means.T))
