"""A discriminant of received class means that allows for their privacy noise.

A sender's noise is about white in the coordinates of its release, whereas classes differ mostly along the directions in
which rows vary. The exact private rows show these directions. The received means therefore reveal their own noise, and
messages need not state it (empirical Bayes). The discriminant uses the posterior means, which is a Wiener filter.
It is quadratic for images, and otherwise linear.
"""

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....games.folds import independent_rows
from ....games.space import Groups
from ..cosines import SMOOTH, Cosines, low_share
from ..numerics import normalised
from ..protocol import Array, Indices
from .members import Network
from .quadratic import Quadratic, Shapes

_MOST_DIMENSIONS = 384
"""Longer rows are reduced to this many frequencies, or to this many principal axes of the private rows."""

_FEWEST_FREQUENCIES = 24

_PROTECTED_FREQUENCIES = 128
"""Above these, the errors of protected stand-ins exceed the differences between classes."""

_EDGE, _EMPTY = 0.45, (0.15, 0.5)
"""A frequency counts as not sent if the ratio of received to private variance is below this part of its peak.

The threshold is kept within `_EMPTY`. Clipping to the range of the pixels gives all frequencies some variance.
"""

_OWN_COVARIANCE, _RIDGE = 0.4, 0.025
"""The weight of the private rows in the covariance within the classes, and its ridge relative to the variances."""

_PRIOR_RECEIVED, _PRIOR_DIAGONAL = 0.015, 0.02
"""The weights of the received covariance and of the diagonal in the prior, for directions that private rows lack."""

_OWN_SHAPE, _SHAPE_NOISE = 0.3, 0.04
"""The weight of a class's own covariance for images, and the relative noise of the means at which it is halved."""

_SIGNAL = 0.28
"""The prior covariance of the class means, relative to that of the private rows."""

_NOISES = np.logspace(-3.5, 0.7, 36)
"""The candidates for the variance of a mean's noise, relative to the mean square of all means."""


class Rows(NamedTuple):
    """Labelled rows: `x`, `[n, d]`, with the classes or values `y`, the `weights` and any `groups`, `[n]`."""

    x: NDArray[Any]
    y: NDArray[Any]
    weights: Array
    groups: Groups | None = None

    @property
    def independent(self) -> int:
        """The number of rows, counting those of a group as one."""
        return independent_rows(len(self.y), self.groups)

    def select(self, rows: NDArray[Any]) -> Rows:
        """Returns the rows of a mask or of indices. Their weights sum to 1."""
        groups = None if self.groups is None else self.groups[rows]
        return Rows(self.x[rows], self.y[rows], normalised(self.weights[rows]), groups)


class _Classes(NamedTuple):
    """The `labels` of some rows, their class `means`, and `residuals` R, so that RᵀR is the covariance within them.

    `members` is the position of each row's label, and `shares` the weight of each class in the covariance.
    """

    labels: Indices
    means: Array
    residuals: Array
    members: Indices
    shares: Array


class Received(NamedTuple):
    """What the discriminant needs of the received rows, in coordinates in which their noise is about white.

    Arguments:
        origin, basis, unit: a row x has the coordinates `basis.transform(x − origin) / unit`. `basis` may be None.
        classes: the classes in these coordinates.
        shapes: their covariances, or None unless the rows are images. Other columns are too far from Gaussian.
        own_share: the weight of the private rows in the covariance within the classes.
    """

    origin: Array
    basis: Cosines | None
    unit: Array
    classes: _Classes
    shapes: Shapes | None
    own_share: float = _OWN_COVARIANCE

    @staticmethod
    def of_protected(stand_ins: Rows, own: Rows, shape: tuple[int, ...]) -> Received:
        """Summarises protected stand-ins. Their covariances are coarse, so the private one weighs more."""
        summary = Received.of(stand_ins, own, shape, _PROTECTED_FREQUENCIES)
        coordinates = min(len(summary.unit), _MOST_DIMENSIONS)
        return summary._replace(own_share=own.independent / (own.independent + coordinates))

    @staticmethod
    def of(received: Rows, own: Rows, shape: tuple[int, ...], frequencies: int = _MOST_DIMENSIONS) -> Received:
        """Summarises the received rows. Rows of the `shape` of images are compared in their lowest `frequencies`."""
        origin = own.x.mean(axis=0, dtype=np.float64)
        classes = _classes(received.x - origin, received)
        if len(shape) > 1 and low_share(own.x[:200].astype(np.float64), shape).mean() > SMOOTH:
            basis = _sent_frequencies(classes.residuals, own.x - origin, shape, frequencies)
            residuals = basis.transform(classes.residuals)
            shapes = Shapes.of([residuals[classes.members == c] / np.sqrt(s) for c, s in enumerate(classes.shares)])
            classes = classes._replace(means=basis.transform(classes.means), residuals=residuals)
            return Received(origin, basis, np.ones(basis.count), classes, shapes)
        unit = np.linalg.norm(classes.residuals, axis=0)
        unit = np.maximum(unit, 0.1 * own.x.std(axis=0))
        unit[unit == 0] = 1.0
        classes = classes._replace(means=classes.means / unit, residuals=classes.residuals / unit)
        return Received(origin, None, unit, classes, shapes=None)

    def discriminant(self, own: Rows, classes: int) -> Network | Quadratic:
        """Returns the map from rows to log p(row | class), `[classes]`, up to a constant for each row.

        The entries of the classes that were not received are 0.
        """
        z = own.x - self.origin
        z = (z if self.basis is None else self.basis.transform(z)) / self.unit
        found = _discriminant(self.classes, z, own, self.own_share)
        labels = self.classes.labels
        if self.shapes is not None:
            part = _OWN_SHAPE / (1 + (found.noise / _SHAPE_NOISE) ** 2)
            values, axes = np.linalg.eigh(found.covariance)
            variances = (1 - part) * values + part * self.shapes.levels[:, None]
            factors = np.sqrt(part) * self.shapes.factors @ axes
            projection = self._of_values(axes).astype(np.float32)
            return Quadratic(self.origin, projection, classes, labels, found.means @ axes, variances, factors)
        weights = self._of_values(found.weights)
        all_weights, all_offsets = np.zeros((len(weights), classes)), np.zeros(classes)
        all_weights[:, labels] = weights
        all_offsets[labels] = found.offsets - self.origin @ weights
        return Network([all_weights], [all_offsets])

    def _of_values(self, weights: Array) -> Array:
        """Converts weights of the coordinates, `[k, m]`, to weights of the values of a row, `[d, m]`."""
        weights = weights / self.unit[:, None]
        return weights if self.basis is None else self.basis.transposed(weights.T).T


class _Linear(NamedTuple):
    """A linear discriminant, and what it was computed from.

    Arguments:
        weights, offsets: `[k, classes]` and `[classes]`.
        means: the posterior means of the classes, `[classes, k]`.
        covariance: the common covariance along the principal axes, which are the coordinates unless k is large.
        noise: the typical variance of the noise of the received means, relative to the mean variance of rows.
    """

    weights: Array
    offsets: Array
    means: Array
    covariance: Array
    noise: float


def _classes(x: Array, rows: Rows) -> _Classes:
    """Each class counts equally in the covariance, because distant senders have little weight, but no more noise."""
    labels, members = np.unique(rows.y, return_inverse=True)
    weights = rows.weights / np.bincount(members, rows.weights)[members]
    means = ((members == np.arange(len(labels))[:, None]) * weights) @ x
    sizes = np.bincount(members)
    shares = normalised(sizes / (sizes + 10))  # A class of a few rows has little to add.
    residuals = (x - means[members]) * np.sqrt(weights * shares[members])[:, None]
    return _Classes(labels.astype(np.int64), means, residuals, members, shares)


def _sent_frequencies(residuals: Array, own: Array, shape: tuple[int, ...], limit: int) -> Cosines:
    """Returns the basis of the frequencies that the senders have released. They generate almost none above these."""
    whole = Cosines(shape, min(limit, own.shape[1]))
    step = max(len(residuals) // 1000, 1)
    sent = step * (whole.transform(residuals[::step]) ** 2).sum(axis=0)
    real = whole.transform(own[:1000]).var(axis=0)
    ratios = sent / np.maximum(real, 1e-300)
    fewest = min(_FEWEST_FREQUENCIES, whole.count)
    bands = np.exp(np.convolve(np.log(ratios.clip(1e-3, 1e3)), np.full(fewest, 1 / fewest), "valid"))
    least, most = _EMPTY
    empty = np.clip(_EDGE * bands.max(), least, most)
    evidence = np.log((ratios / empty).clip(0.5, 2.0))
    return Cosines(shape, fewest + int(np.r_[0.0, evidence[fewest:].cumsum()].argmax()))


def _discriminant(received: _Classes, z: Array, own: Rows, own_share: float) -> _Linear:
    """Returns the discriminant of the received classes, given the private rows z, `[n, k]`."""
    centre = z.mean(axis=0)
    z = z - centre
    common = received.means.mean(axis=0) - centre
    means = received.means - centre - common
    members = own.y == np.unique(own.y)[:, None]
    within = z - members.T @ (members @ z / members.sum(axis=1)[:, None])

    # Outside of these axes, all covariances are taken to be multiples of the identity.
    axes = _principal_axes(z)
    outside = z.shape[1] - len(axes)
    own_total, own_within = (_Covariance.of(rows / np.sqrt(len(z)), axes) for rows in (z, within))
    sent = _Covariance.of(received.residuals, axes)
    prior = own_total.inside + _PRIOR_RECEIVED * sent.inside + _PRIOR_DIAGONAL * own_total.diagonal
    variances, rotation = np.linalg.eigh(prior)
    prior_outside = own_total.outside + _PRIOR_RECEIVED * sent.outside + _PRIOR_DIAGONAL * own_total.mean
    floor = 1e-6 * max(variances.max(), 1e-6)
    variances = variances.clip(min=floor)
    prior_outside = max(prior_outside, floor)

    inside = means @ axes.T @ rotation
    rest = means - means @ axes.T @ axes
    energies = np.c_[inside**2, (rest**2).sum(axis=1)]
    noise = _noise_variances(energies, np.r_[variances, prior_outside], np.r_[np.ones(len(axes)), outside])

    # The exact means of only some classes would favour these, so private rows count only if they have all classes.
    mine = (own.y == received.labels[:, None]) & np.isin(received.labels, own.y).all()
    shift = common @ axes.T @ rotation * variances / (variances + noise.mean() / 4) * (not mine.any())
    exact = mine @ z @ axes.T @ rotation
    worth = variances / noise[:, None]  # the number of private rows that a received mean is worth
    inside = (worth * inside + exact) / (worth + mine.sum(axis=1, keepdims=True) + 1 / _SIGNAL) @ rotation.T
    rest *= (_SIGNAL * prior_outside / (_SIGNAL * prior_outside + noise))[:, None]

    def mixed(own_part: Array | float, sent_part: Array | float) -> Array:
        return np.asarray(own_share * own_part + (1 - own_share) * sent_part)

    ridge = _RIDGE * mixed(own_total.diagonal, sent.diagonal) + floor * np.eye(len(axes))
    covariance = mixed(own_within.inside, sent.inside) + ridge
    weights = axes.T @ np.linalg.solve(covariance, inside.T)
    weights += rest.T / (mixed(own_within.outside, sent.outside) + _RIDGE * mixed(own_total.mean, sent.mean) + floor)
    posterior = inside @ axes + rest
    centre = centre + shift @ rotation.T @ axes
    offsets = -centre @ weights - np.einsum("ck,kc->c", posterior, weights) / 2
    return _Linear(weights, offsets, centre + posterior, covariance, float(np.median(noise) / max(sent.mean, floor)))


class _Covariance(NamedTuple):
    """A covariance and its `diagonal` along some axes, its variance `outside` of them, and its `mean` variance."""

    inside: Array
    diagonal: Array
    outside: float
    mean: float

    @staticmethod
    def of(root: Array, axes: Array) -> _Covariance:
        variances = np.einsum("nk,nk->k", root, root)
        projected = root if len(axes) == root.shape[1] else root @ axes.T
        inside = projected.T @ projected
        outside = max(variances.sum() - inside.trace(), 0.0) / max(root.shape[1] - len(axes), 1)
        return _Covariance(inside, (axes * variances) @ axes.T, float(outside), float(variances.mean()))


def _principal_axes(z: Array) -> Array:
    if z.shape[1] <= _MOST_DIMENSIONS:
        return np.eye(z.shape[1])
    step = -(-len(z) // (3 * _MOST_DIMENSIONS))
    return np.asarray(np.linalg.svd(z[::step], full_matrices=False).Vh[:_MOST_DIMENSIONS])


def _noise_variances(energies: Array, variances: Array, dimensions: Array) -> Array:
    """Returns the most likely v, `[classes]`, if a mean has the variance `_SIGNAL` × λ + v along an axis with λ.

    `energies`, `[classes, m]`, are the squared lengths of the means in m subspaces, which have the given `variances` λ
    and `dimensions`.
    """
    noises = max(float(energies.sum(axis=1).mean() / dimensions.sum()), 1e-12) * _NOISES
    totals = _SIGNAL * variances + noises[:, None]
    likelihoods = -(1 / totals) @ energies.T - (np.log(totals) @ dimensions)[:, None]
    # Few dimensions do not tell noise from signal, and means of few dimensions usually have little noise.
    likelihoods -= 2 * np.sqrt(_NOISES)[:, None]
    return np.asarray(noises[likelihoods.argmax(axis=0)])
