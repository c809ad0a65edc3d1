"""Composite families: products of independent blocks, and class-conditional families over (label, x)."""

from collections.abc import Sequence
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Mask
from ...topology._support.values.blocks import consecutive_slices
from ...topology._support.values.shares import row_shares
from ..messages.stratified import stratify_by
from ..space import Batch, Space
from ..variables.variable import Variable
from .base import Array, Drawn, ExponentialFamily, Rows, outer, relative_entropy, row_counts
from .discrete import Categorical, draw_categories
from .real import GaussianFull
from .strata import category_counts

_INWARDS = (1e-9, 1e-6, 1e-3, 1.0)
"""The steps that are tried in turn to move class means off the boundary.

Each step is a fraction of the way to the reference distribution.
"""

_MANY_STATISTICS = 500
"""Above this size, a full Gaussian sums the statistics of each class by a matrix product, which is much faster.

The product is rounded differently, so smaller families avoid it to keep recorded results reproducible.
"""


@final
class Product(ExponentialFamily):
    """A product of independent exponential families, which are called blocks.

    The statistics φ, the mean parameters μ and the natural parameters θ of the blocks are concatenated. Their
    log-partition functions A are summed.

    >>> from nashgossip.games import Bernoulli
    >>> from nashgossip.games.families import Poisson
    >>> Product([Bernoulli((2,), variable="x"), Poisson(variable="n")]).size
    3
    """

    def __init__(self, blocks: Sequence[ExponentialFamily]) -> None:
        self.name = "product"
        self.blocks = tuple(blocks)
        self.drawn_at_once = all(block.drawn_at_once for block in self.blocks)
        self.stratifies = all(block.stratifies for block in self.blocks)
        self.parameters = tuple((block.name, block.parameters) for block in self.blocks)
        self.space = Space(tuple(v for block in self.blocks for v in block.space))
        self.size = sum(block.size for block in self.blocks)
        self.reference = np.concatenate([block.reference for block in self.blocks])
        self._slices = consecutive_slices(block.size for block in self.blocks)

    def statistics(self, batch: Batch) -> Array:
        return np.concatenate([block.statistics(batch) for block in self.blocks], axis=-1)

    def group_means(self, batch: Batch, groups: int) -> Array:
        return np.concatenate([block.group_means(batch, groups) for block in self.blocks], axis=-1)

    def natural(self, mu: Array) -> Array:
        return np.concatenate([block.natural(part) for block, part in block_parts(self, mu)], axis=-1)

    def mean(self, theta: Array) -> Array:
        return np.concatenate([block.mean(part) for block, part in block_parts(self, theta)], axis=-1)

    def log_partition(self, theta: Array) -> Array:
        return np.asarray(np.sum([block.log_partition(part) for block, part in block_parts(self, theta)], axis=0))

    def log_base(self, batch: Batch) -> Array:
        return np.asarray(np.sum([block.log_base(batch) for block in self.blocks], axis=0))

    def kl(self, mu: Array, other: Array) -> Array:
        pairs = zip(block_parts(self, mu), block_parts(self, other), strict=True)
        return np.asarray(np.sum([block.kl(part, theirs) for (block, part), (_, theirs) in pairs], axis=0))

    def variance(self, mu: Array) -> Array:
        return np.concatenate([block.variance(part) for block, part in block_parts(self, mu)], axis=-1)

    def covariance(self, mu: Array) -> Array:
        full = np.zeros((*mu.shape, self.size))
        for (block, part), place in zip(block_parts(self, mu), self._slices, strict=True):
            full[..., place, place] = block.covariance(part)
        return full

    def interior(self, mu: Array) -> Mask:
        return np.asarray(np.all([block.interior(part) for block, part in block_parts(self, mu)], axis=0))

    def bound(self, point: Array) -> float:
        return float(np.linalg.norm([block.bound(part) for block, part in block_parts(self, point)]))

    def project(self, mu: Array) -> Array:
        return np.concatenate([block.project(part) for block, part in block_parts(self, mu)], axis=-1)

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        rows: Drawn = {}
        for block, part in block_parts(self, mu):
            rows |= block.draw(part, n, rng)
        return rows

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        return np.concatenate([block.sample_mean(part, n, rng) for block, part in block_parts(self, mu)], axis=-1)

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        parts = zip(block_parts(self, mu), block_parts(self, np.broadcast_to(spread, mu.shape)), strict=True)
        return np.concatenate([block.stratified_variance(part, n, own) for (block, part), (_, own) in parts], axis=-1)


def block_parts(product: Product, mu: Array) -> list[tuple[ExponentialFamily, Array]]:
    """Returns each block of a product with its part of the parameters `mu`, `[..., size]`."""
    return [(block, mu[..., part]) for block, part in zip(product.blocks, product._slices, strict=True)]


@final
class ClassConditional(ExponentialFamily):
    """The exponential family p(c) p(x | c) with k classes, in which every p(x | c) belongs to the same family f.

    The statistics are φ(c, x) = (1[c = j], 1[c = j] φ_f(x)) for j = 1…k. The mean parameters are μ = (π, π_j m_j),
    where π holds the class probabilities and m_j the mean parameters of class j. The natural parameters are θ = (log
    π_j − A_f(θ_j), θ_j), and the log-partition function is A(θ) = log Σ_j exp(θ_0j + A_f(θ_j)).

    >>> from nashgossip.games import Bernoulli
    >>> family = ClassConditional(10, Bernoulli((8, 8)))
    >>> family.size
    650
    """

    def __init__(self, classes: int, family: ExponentialFamily, *, label: str | Variable = "label") -> None:
        self.name = f"class-conditional-{family.name}"
        self.family = family
        self.parameters = (family.name, family.parameters)
        self.drawn_at_once, self.stratifies = family.drawn_at_once, family.stratifies
        self._label = Categorical(classes, variable=label)
        self.label = self._label.space.names[0]
        self.space = Space((*self._label.space, *family.space))
        self._k = classes
        self.size = classes * (1 + family.size)
        self.reference = self._join(self._label.reference, np.tile(family.reference, (classes, 1)))

    @property
    def classes(self) -> int:
        """Number of classes, k."""
        return self._k

    def class_shares(self, mu: Array) -> Array:
        """Returns the class probabilities π, `[..., k]`."""
        return mu[..., : self._k]

    def _join(self, shares: Array, means: Array) -> Array:
        return by_class(shares, shares[..., None] * means)

    def _joint(self, mu: Array) -> tuple[Array, Array]:
        return mu[..., : self._k], mu[..., self._k :].reshape(*mu.shape[:-1], self._k, self.family.size)

    def members(self, mu: Array) -> tuple[Array, Array]:
        """Returns the class probabilities π, `[..., k]`, and each class's mean parameters, `[..., k, size of x]`.

        A class with probability 0 gets the mean parameters of the reference distribution.
        """
        shares, joint = self._joint(mu)
        some = shares[..., None] > 0
        if some.all():
            return shares, joint / shares[..., None]
        return shares, np.where(some, joint / np.where(some, shares[..., None], 1.0), self.family.reference)

    def class_probabilities(self, batch: Batch, mu: Array) -> Array:
        """Returns the posterior p_μ(c | x) of each row by Bayes' rule, `[n, k]`. A label in the rows is ignored.

        If a class has degenerate mean parameters, such as a binary value that is always 0, the mean parameters of all
        classes are moved slightly towards the reference distribution. A row is thus classified even if it is impossible
        under every class. A class with prior probability 0 has posterior probability 0.
        """
        shares, means = self.members(mu)
        for share in _INWARDS:  # large values lose a small step to rounding
            if self.family.interior(means).all():
                break
            means = means + share * (self.family.reference - means)
        theta = self.family.natural(means)
        with np.errstate(divide="ignore"):
            logits = self.family.statistics(batch) @ theta.T + np.log(shares) - self.family.log_partition(theta)
        odds = np.exp(logits - logits.max(axis=1, keepdims=True))
        return row_shares(odds)

    def statistics(self, batch: Batch) -> Array:
        return self._join(self._label.statistics(batch), self.family.statistics(batch)[:, None])

    def group_means(self, batch: Batch, groups: int) -> Array:
        rows = len(batch) // groups
        members = self._label.statistics(batch).reshape(groups, rows, -1)
        sums = self._class_sums(batch, members.mT)
        return by_class(members.sum(axis=1), sums) / rows

    def _class_sums(self, batch: Batch, indicators: Array) -> Array:
        """Sums φ_f by group and class, `[groups, k, size of x]`. `indicators` has the shape `[groups, k, rows]`."""
        groups, _, rows = indicators.shape
        family = self.family
        if isinstance(family, GaussianFull) and family.size > _MANY_STATISTICS:
            x = batch.matrix(family.space.names).reshape(groups, rows, -1)
            sums = np.empty((groups, self._k, family.size))
            for group, c in np.ndindex(groups, self._k):
                sums[group, c] = family.summed_statistics(x[group, indicators[group, c] > 0])
            return sums
        return indicators @ family.statistics(batch).reshape(groups, rows, -1)

    def natural(self, mu: Array) -> Array:
        shares, means = self.members(mu)
        theta = self.family.natural(means)
        with np.errstate(divide="ignore"):
            first = np.log(shares) - self.family.log_partition(theta)
        return by_class(first, theta)

    def mean(self, theta: Array) -> Array:
        first, natural = self._joint(theta)
        shares = self._label.mean(first + self.family.log_partition(natural))
        return self._join(shares, self.family.mean(natural))

    def log_partition(self, theta: Array) -> Array:
        first, natural = self._joint(theta)
        return np.asarray(self._label.log_partition(first + self.family.log_partition(natural)))

    def log_base(self, batch: Batch) -> Array:
        return self.family.log_base(batch)

    def kl(self, mu: Array, other: Array) -> Array:
        shares, means = self.members(mu)
        others, theirs = self.members(other)
        within = np.where(shares > 0, self.family.kl(means, theirs), 0.0)
        with np.errstate(invalid="ignore"):
            value: Array = (relative_entropy(shares, others) + shares * within).sum(axis=-1)
        return value

    def variance(self, mu: Array) -> Array:
        shares, means = self.members(mu)
        second = shares[..., None] * (self.family.variance(means) + means**2) - (shares[..., None] * means) ** 2
        return by_class(shares * (1 - shares), second)

    def covariance(self, mu: Array) -> Array:
        shares, means = self.members(mu)
        d = self.family.size
        second = np.zeros((*mu.shape, self.size))
        within = self.family.covariance(means) + outer(means)
        for c in range(self._k):
            block = slice(self._k + c * d, self._k + (c + 1) * d)
            second[..., c, c] = shares[..., c]
            second[..., c, block] = shares[..., c, None] * means[..., c, :]
            second[..., block, c] = second[..., c, block]
            second[..., block, block] = shares[..., c, None, None] * within[..., c, :, :]
        return second - outer(mu)

    def interior(self, mu: Array) -> Mask:
        shares, means = self.members(mu)
        return self._label.interior(shares) & self.family.interior(means).all(axis=-1)

    def bound(self, point: Array) -> float:
        """Returns an upper bound on ‖φ(c, x) − point‖ over all valid rows.

        The bound is the maximum over classes c of √(‖e_c − π‖² + B_f(J_c)² + Σ_{j≠c} ‖J_j‖²). Here `point` = (π, J),
        and B_f is the method `bound` of the family within the classes.
        """
        shares, joint = self._joint(point)
        label = ((np.eye(self._k) - shares) ** 2).sum(axis=1)
        norms = (joint**2).sum(axis=1)
        own = np.array([self.family.bound(j) ** 2 for j in joint])
        return float(np.sqrt((label + own + norms.sum() - norms).max()))

    def project(self, mu: Array) -> Array:
        """Projects the class probabilities onto the simplex, and then projects the mean parameters of each class."""
        shares = self._label.project(mu[..., : self._k])
        _, means = self.members(np.concatenate([shares, mu[..., self._k :]], axis=-1))
        return self._join(shares, self.family.project(means))

    def draw(self, mu: Array, n: int, rng: np.random.Generator) -> Drawn:
        return self.draw_classes(mu, draw_categories(self.class_shares(mu), n, rng), rng)

    def draw_classes(self, mu: Array, labels: NDArray[Any], rng: np.random.Generator) -> Drawn:
        """Drawn one row from p_μ(x | c) for each class c in `labels`, `[..., n]`."""
        shares, means = self.members(mu)
        first = self._k * np.arange(shares[..., 0].size).reshape(shares.shape[:-1])
        members = means.reshape(-1, self.family.size)
        chosen = first[..., None] + labels
        if isinstance(self.family, GaussianFull):
            rows = self.family.draw_members(members, chosen, stratify_by(rng, labels))
        else:
            rows = self.family.draw(members.take(chosen, axis=0), 1, stratify_by(rng, labels))
        return {self.label: labels, **{name: x.squeeze(labels.ndim) for name, x in rows.items()}}

    def sample_mean(self, mu: Array, n: Rows, rng: np.random.Generator) -> Array:
        shares, means = self.members(mu)
        drawn = self._label.sample_mean(shares, n, rng)
        counts = np.rint(drawn * np.expand_dims(n, -1)).astype(np.int64)
        return self._join(drawn, self.family.sample_mean(means, counts, rng))

    def stratified_variance(self, mu: Array, n: Rows, spread: Array | float = 0.0) -> Array:
        # The law of total variance, given the number of rows of each class, which has three possible values.
        (count, scale), (shares, means) = row_counts(n), self.members(mu)
        of_shares, of_joint = self._joint(np.broadcast_to(spread, mu.shape))
        labels = self._label.stratified_variance(shares, n, of_shares)
        of_means = (
            np.maximum(of_joint - means**2 * of_shares[..., None], 0.0) / np.maximum(shares, 1e-9)[..., None] ** 2
        )
        whole, one, other = category_counts(shares, count)
        joint = means**2 * labels[..., None]
        for more, chance in enumerate(((1 - one) * (1 - other), one + other - 2 * one * other, one * other)):
            weight = chance * ((whole + more) * scale) ** 2
            joint += weight[..., None] * self.family.stratified_variance(means, whole + more, of_means)
        return by_class(labels, joint)


def by_class(labels: Array, within: Array) -> Array:
    """Joins the entries of the k labels, `[..., k]`, and those within each class, `[..., k, d]`, to `[..., size]`."""
    return np.concatenate([labels, within.reshape(*labels.shape[:-1], -1)], axis=-1)
