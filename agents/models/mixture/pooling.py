"""The fit of one Gaussian per class to few or incomplete rows, by EM with covariances that the classes share."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from scipy.linalg import block_diag

from ....topology._support.values.mappings import by_key
from ..conditional_gaussian import ClassGaussians
from ..numerics import factors_of, normalised, slices_of
from ..protocol import Array, Indices, Mask, Matrix, Source
from ..sampling import row_weights
from .clustering import effective_rows, principal_factors
from .columns import Columns
from .component import Component

_DIMENSIONS = 80
"""The largest number of principal components of one variable. Its other directions are independent."""

_PRIOR_ROWS = 1.0
"""The weight of the pooled covariance in the covariance of a class, in rows per dimension."""

_FLOOR = 1e-3
"""The variance that is added to every direction, so that no covariance is singular."""

_STARTS, _STEPS = 3, 3
"""The fewest iterations that treat the variables as independent given the class, and the EM steps after them."""


def pooled_components(
    columns: Columns, sources: Sequence[Source], labels: Sequence[Indices], rng: np.random.Generator, *, noisy: bool
) -> list[Component]:
    """Fits a Gaussian to each class that occurs in `labels`. Missing variables and labels are completed by EM.

    A group of n rows of a class, with k dimensions, contributes (n S + k P) / (n + k) to the covariance of the class,
    where S is its own scatter and P the covariance within all classes. Classes with few rows thus share a covariance,
    as in linear discriminant analysis, and classes with many rows have their own. With m private rows, the ridge
    (k / (k + m))² is added to their scatter. Received rows get none, so that it does not accumulate in the graph.

    Arguments:
        labels: the classes of the rows of each source, which are negative if the source lacks the label.
        noisy: whether the sources are protected by noise, which gives each another spread. Rows without a label then
            contribute only to P, or else one class would take the spread of their source, and with it all its rows.

    Sources: Friedman, *Regularized Discriminant Analysis*, 1989; Ghahramani & Jordan, *Supervised Learning from
    Incomplete Data via an EM Approach*, 1994.
    """
    classes = np.unique(np.concatenate(labels))
    classes = classes[classes >= 0] if classes[-1] >= 0 else classes
    matrices = [columns.standardised(s.batch) for s in sources]
    basis, blocks = _principal_basis(columns, sources, matrices, rng)
    groups = _groups(columns, sources, matrices, labels, classes, basis)
    members = [np.zeros((len(g.z), len(classes))) if g.member is None else g.member for g in groups]
    labelled = all(g.member is not None for g in groups)
    for _ in range(1 if labelled else max(_STARTS, len(blocks) + 1)):  # Labels cross one variable in each iteration.
        fit = _independent_fit(groups, members, blocks)
        members = _members(fit, groups)
    for _ in range(1 if labelled and all(g.seen.all() for g in groups) else _STEPS):
        fit = _em_step(fit, groups, members, noisy)
        members = _members(fit, groups)
    offsets, residual = _remainder(columns, groups, members, basis)
    rows = effective_rows(np.concatenate([g.weights for g in groups]))
    components = []
    for c, label in enumerate(classes.tolist()):
        factors = factors_of(fit.covariances[c], _FLOOR)[::-1] @ basis
        mean = fit.means[c] @ basis + offsets[c]
        components.append(Component.of_gaussian(label, float(fit.shares[c]), rows, mean, factors, residual, columns))
    return components


@dataclass(frozen=True, eq=False)
class _Group:
    """Rows that have the same variables, and are all private or all received.

    Arguments:
        x: the standardised rows, `[n, d]`, and `held` marks the columns that they have, `[d]`.
        z: their coordinates in the principal directions that `seen` marks, `[n, |seen|]`.
        weights: `[n]`.
        member: the indicators of their classes, `[n, classes]`, or None without labels.
        ridge: the variance that is added to each of their dimensions.
    """

    x: Matrix
    held: Mask
    z: Array
    seen: Mask
    weights: Array
    member: Array | None
    ridge: float


def _members(fit: ClassGaussians, groups: Sequence[_Group]) -> list[Array]:
    """Returns p(c | row) for the rows of each group, each `[n, classes]`."""
    return [fit.posterior(g.z, np.flatnonzero(g.seen)) if g.member is None else g.member for g in groups]


def _moments(fit: ClassGaussians, c: int, group: _Group, weights: Array) -> tuple[Array, Array]:
    """Returns the expected mean and covariance of weighted rows of class c. The `weights` sum to 1."""
    seen, z = group.seen, group.z[weights > 1e-8]
    mean, weights = weights @ group.z, weights[weights > 1e-8]
    centred = (z - mean) * np.sqrt(weights)[:, None]
    scatter = centred.T @ centred + group.ridge * np.eye(len(mean))
    if seen.all():
        return mean, scatter
    covariance = fit.covariances[c]
    known = covariance[np.ix_(seen, seen)]
    slope = np.linalg.solve(known, covariance[seen])
    return fit.means[c] + (mean - fit.means[c, seen]) @ slope, covariance + slope.T @ (scatter - known) @ slope


def _em_step(fit: ClassGaussians, groups: Sequence[_Group], members: Sequence[Array], noisy: bool) -> ClassGaussians:
    """Returns the Gaussians of the rows after `fit` has completed them."""
    shares, borrowed = np.zeros_like(fit.shares), np.zeros_like(fit.shares)
    means, covariances, pooled = fit.means.copy(), np.zeros_like(fit.covariances), np.zeros_like(fit.covariances[0])
    for c in range(len(shares)):
        parts = [(g, w) for g, m in zip(groups, members, strict=True) if (w := g.weights * m[:, c]).sum() > 1e-12]
        masses = np.array([w.sum() for _, w in parts])
        moments = [_moments(fit, c, g, normalised(w)) for g, w in parts]
        shares[c], means[c] = masses.sum(), np.average([mean for mean, _ in moments], axis=0, weights=masses)
        for (group, weights), mass, (mean, scatter) in zip(parts, masses, moments, strict=True):
            scatter = mass * (scatter + np.outer(mean - means[c], mean - means[c]))
            rows = min(effective_rows(weights), mass / group.weights.min())
            own = rows / (rows + _PRIOR_ROWS * max(int(group.seen.sum()), 1))
            if noisy and group.member is None:
                own = 0.0
            pooled += scatter
            covariances[c] += own * scatter
            borrowed[c] += (1 - own) * mass
    covariances += borrowed[:, None, None] * (pooled / shares.sum())
    return ClassGaussians(shares, means, covariances / shares[:, None, None] + _FLOOR * np.eye(len(pooled)))


def _independent_fit(groups: Sequence[_Group], members: Sequence[Array], blocks: Sequence[slice]) -> ClassGaussians:
    """Fits each variable to the rows that have it, with one covariance for all classes. This is the start of EM."""
    shares = np.sum([g.weights @ member for g, member in zip(groups, members, strict=True)], axis=0)
    means, covariances = [], []
    for block in blocks:
        having = [(g, m) for g, m in zip(groups, members, strict=True) if g.seen[block].all()]
        width = block.stop - block.start
        z = np.concatenate([g.z[:, g.seen[: block.start].sum() :][:, :width] for g, _ in having])
        weights, member = np.concatenate([g.weights for g, _ in having]), np.concatenate([m for _, m in having])
        ridge = sum(g.ridge * g.weights.sum() for g, _ in having) / weights.sum()
        # Rows whose class is still unknown count slightly for every class, and decide only if no other row does.
        member = (member + 1e-9) * weights[:, None]
        member /= member.sum()
        means.append(member.T @ z / member.sum(axis=0)[:, None])
        within = (z.T * member.sum(axis=1)) @ z - (means[-1].T * member.sum(axis=0)) @ means[-1]
        covariances.append(within + (ridge + _FLOOR) * np.eye(width))
    covariance = block_diag(*covariances)
    return ClassGaussians(shares, np.hstack(means), np.repeat(covariance[None], len(shares), axis=0))


def _principal_basis(
    columns: Columns, sources: Sequence[Source], matrices: Sequence[Matrix], rng: np.random.Generator
) -> tuple[Array, list[slice]]:
    """Returns orthonormal directions `[k, d]`, each within one variable, and the positions of each variable's."""
    bases = []
    for variable, _, at in columns:
        having = [(s, x[:, at]) for s, x in zip(sources, matrices, strict=True) if variable.name in s.batch.space]
        axes = np.zeros((0, variable.size))
        if having:
            x = np.concatenate([x for _, x in having])
            weights = row_weights([s for s, _ in having])
            varies = np.ptp(x, axis=0) > 0
            axes = np.eye(variable.size)[varies] if varies.sum() <= _DIMENSIONS else _leading(x, weights, rng)
        bases.append(axes)
    return block_diag(*bases), slices_of(len(axes) for axes in bases if len(axes))


def _leading(x: Matrix, weights: Array, rng: np.random.Generator) -> Array:
    """Returns the leading principal directions of weighted rows, without those in which the rows do not vary."""
    shares = (normalised(weights)).astype(np.float32)
    factors = principal_factors((x - shares @ x) * np.sqrt(shares)[:, None], _DIMENSIONS, rng).astype(np.float64)
    lengths = np.linalg.norm(factors, axis=1)
    kept = lengths > 1e-3 * lengths.max()
    return np.asarray(factors[kept] / lengths[kept, None])


def _groups(
    columns: Columns,
    sources: Sequence[Source],
    matrices: Sequence[Matrix],
    labels: Sequence[Indices],
    classes: Indices,
    basis: Array,
) -> list[_Group]:
    """Joins the sources that have the same variables and origin."""
    positions = by_key(((source.own, frozenset(source.batch.space.names)), k) for k, source in enumerate(sources))
    private = sum(len(s.batch) for s in sources if s.own)
    groups = []
    for (own, names), chosen in positions.items():
        x = np.concatenate([matrices[k] for k in chosen])
        y = np.concatenate([labels[k] for k in chosen])
        weights = row_weights([sources[k] for k in chosen])
        held = columns.mask(names)
        seen = np.asarray(basis[:, held].any(axis=1))
        member = (y[:, None] == classes).astype(np.float64) if y[0] in classes else None
        ridge = (len(basis) / (len(basis) + private)) ** 2 if own else 0.0
        groups.append(_Group(x, held, x @ basis[seen].T, seen, weights, member, ridge))
    return groups


def _remainder(
    columns: Columns, groups: Sequence[_Group], members: Sequence[Array], basis: Array
) -> tuple[Array, Array]:
    """Returns the class means `[classes, d]` and the variances `[d]` of what the principal directions leave."""
    sums, masses = np.zeros((2, members[0].shape[1], columns.size))
    squares, ridge = np.zeros((2, columns.size))
    for group, member in zip(groups, members, strict=True):
        rest = group.x - group.z @ basis[group.seen]
        weighted = (member + 1e-9) * group.weights[:, None]
        sums += weighted.T @ rest
        masses += np.outer(weighted.sum(axis=0), group.held)
        squares += weighted.sum(axis=1) @ rest**2
        ridge += group.ridge * group.weights.sum() * group.x.var(axis=0).astype(np.float64)
    means = sums / masses.clip(min=1e-300)
    within = (squares - (means * sums).sum(axis=0)).clip(min=0)
    outside = (1 - (basis**2).sum(axis=0)).clip(min=0)
    return means, (within + ridge * outside) / masses.sum(axis=0).clip(min=1e-300)
