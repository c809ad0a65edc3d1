"""The differentially private release of a mixture: the only place where a model with a budget reads private rows."""

import math
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ....games import Batch, Variable
from ....games.privacy import PrivacyWarning
from ....topology._support.ignored import warn_caller
from ..protocol import Array
from .columns import CODES, Columns, Indices, Scale
from .component import Component
from .domain import Domain, Range
from .mixture import ANY_CLASS, Mixture
from .private_clusters import Cluster, private_clusters
from .queries import Queries

_SIGNIFICANT = 5.0
"""The number of standard deviations by which a noisy count must exceed 0. Noise does so with probability 3 × 10⁻⁷."""

_COUNT_SHARES = 0.005, 0.25
"""The least and the largest share of the budget for the class counts. Few rows need the larger one."""

_GAP_SHARE = 0.2
"""The share of the budget for the counts of missing variables, as a fraction of that for the class counts."""

_INDEPENDENT = 0.15
"""The fraction of a pixel's unexplained variance that is drawn independently. The rest follows its factors."""


def released_mixture(
    batches: Sequence[Batch],
    rows: int,
    label: Variable | None,
    domain: Domain,
    queries: Queries,
    rng: np.random.Generator,
) -> Mixture:
    """Returns a mixture that depends on the private rows only through `queries`, and spends their whole budget.

    Noisy counts decide which classes and variables the player has, and the mixture has only these. Rows without a label
    count as one further class. A row adds 1 to the count of each variable that it lacks, so v such counts have the
    sensitivity √v. The remaining budget goes to `private_clusters` in full for each class, since a row has one class.

    If no class count is significant, the class with the largest noisy count is released. A warning is issued if
    there are too few rows, or if rows were clipped to the domain.

    Arguments:
        batches: the private rows, which may lack variables.
        rows: their number, which is public.
        label: the class variable, whose categories are public.
        rng: the generator of the release.
    """
    classes = 0 if label is None else label.categories or 0
    x, groups = _matrix(batches, domain), np.concatenate([_groups(batch, label, classes) for batch in batches])
    share = float(np.clip((3 * _SIGNIFICANT * max(classes, 1) * queries.sigma / rows) ** 2, *_COUNT_SHARES))
    counts = np.array([rows], np.float64) if label is None else queries.counts(groups, classes + 1, share)
    least = 0.0 if label is None else max(_SIGNIFICANT * queries.deviation(share), 1.5)
    kept = np.flatnonzero(counts > least)
    significant, kept = len(kept) > 0, kept if len(kept) else np.array([counts[:classes].argmax()])
    counts = counts.clip(max(least, 1.0), None).clip(None, rows)

    present = _present(x, rows, domain, queries, _GAP_SHARE * share)
    x, domain = x[:, domain.by_column(present) > 0], Domain(tuple(domain.ranges[v] for v in np.flatnonzero(present)))
    rest = replace(queries, sigma=queries.deviation(1 - _GAP_SHARE * share - (0.0 if label is None else share)))
    fractions, clusters = domain.by_column(present[present > 0]), []
    for group in kept.tolist():
        found = private_clusters(x[groups == group], fractions, float(counts[group]), domain, rest, rng)
        clusters += [(ANY_CLASS if group == classes else group, _feasible(one, domain)) for one in found]

    left_out = rows - counts[kept].sum() > max(rows / 10, least * np.sqrt(len(kept)))
    if not significant or left_out or counts[kept].min() < rows_per_class(domain, queries.sigma):
        warn_caller(
            "some classes have too few private rows for the privacy budget, and are left out or are mostly noise; add "
            "rows, or raise privacy.epsilon",
            PrivacyWarning,
        )
    return _mixture(clusters, domain)


def rows_per_class(domain: Domain, sigma: float) -> int:
    """Returns the number of rows below which the noise of a class's mean or variance rivals its spread."""
    return math.ceil(sigma * max(2 * math.sqrt(domain.size), 20))


def _matrix(batches: Sequence[Batch], domain: Domain) -> Array:
    """Returns the rows in the units of the domain, `[n, d]`, with NaN for the variables that they lack."""
    x, start, outside = np.full((sum(map(len, batches)), domain.size), np.nan), 0, set()
    for batch in batches:
        for one, at in domain:
            if one.variable.name in batch.space:
                x[start : start + len(batch), at], clipped = one.scaled(batch)
                outside |= {one.variable.name} if clipped else set()
        start += len(batch)
    if outside:
        warn_caller(
            f"private values of {', '.join(sorted(outside))} exceed the declared bounds or privacy.clip, and were "
            "clipped to them; check the declaration. This warning depends on the private rows, so do not share it",
            PrivacyWarning,
        )
    return x


def _groups(batch: Batch, label: Variable | None, classes: int) -> Indices:
    if label is None or label.name not in batch.space:
        return np.full(len(batch), classes)
    return batch[label.name].astype(np.int64)


def _present(x: Array, rows: int, domain: Domain, queries: Queries, share: float) -> Array:
    """Returns the noisy fraction of rows that have each variable. It is 1 or 0 unless the difference is significant."""
    lacking = np.isnan(x[:, [at.start for _, at in domain]]).astype(np.float64)
    bound = np.sqrt(len(domain.ranges))
    gaps, least = queries.total(lacking, bound, share), _SIGNIFICANT * bound * queries.deviation(share)
    present = np.where(gaps < least, 1.0, np.where(rows - gaps < max(least, 1.5), 0.0, 1 - gaps / rows))
    return present if present.any() else np.ones(len(present))


def _feasible(cluster: Cluster, domain: Domain) -> Cluster:
    """Returns the cluster with moments that values within the bounds can have."""
    mean, variances, factors = cluster.mean.copy(), cluster.variances.copy(), cluster.factors.copy()
    for one, at in domain:
        variances[at] = variances[at].clip(min=max(1e-4 * variances[at].mean(), 1e-12))
        if one.bounded:
            # Noise would turn a black background grey, because only its positive half survives the bounds.
            room = (0.5 - np.abs(mean[at])).clip(min=0)
            if one.is_image:
                room = np.minimum(room, 2 * (room - min(cluster.noise, 0.05)).clip(min=0))
            mean[at], largest = np.sign(mean[at]) * (0.5 - room), room * (1 - room) + 1e-12
            variances[at] = largest if one.variable.kind == "binary" else np.minimum(variances[at], largest)
        explained = (factors[:, at] ** 2).sum(axis=0)
        wanted = np.minimum(explained, variances[at])
        if one.is_image:
            wanted += (1 - _INDEPENDENT) * (variances[at] - wanted)
        factors[:, at] *= np.sqrt(wanted / explained.clip(min=1e-30))
    return cluster._replace(mean=mean, factors=factors, variances=variances)


def _mixture(clusters: Sequence[tuple[int, Cluster]], domain: Domain) -> Mixture:
    """Converts labelled clusters to a mixture, whose columns are standardised by the noisy moments."""
    weights, means = np.array([c.rows for _, c in clusters]), np.stack([c.mean for _, c in clusters])
    centre = np.average(means, axis=0, weights=weights)
    variance = np.average([c.variances + (c.mean - centre) ** 2 for _, c in clusters], axis=0, weights=weights)
    centres, spreads = [centre[at].mean() for _, at in domain], [np.sqrt(variance[at].mean()) for _, at in domain]
    scales = tuple(
        Scale(float(one.centre + one.width * middle), float(one.width * spread), _levels(one))
        for one, middle, spread in zip(domain.ranges, centres, spreads, strict=True)
    )
    columns = Columns(tuple(one.variable for one in domain.ranges), scales)
    centre, spread = domain.by_column(centres), domain.by_column(spreads)
    limit = domain.by_column([0.5 if one.bounded else np.inf for one in domain.ranges])
    components = []
    for label, (rows, mean, factors, variances, _) in clusters:
        residual = (variances - (factors**2).sum(axis=0)).clip(min=0) / spread**2
        whole = Component.of_gaussian(label, rows, rows, (mean - centre) / spread, factors / spread, residual, columns)
        components.append(whole.within((-limit - centre) / spread, (limit - centre) / spread, columns))
    return Mixture(columns, tuple(components), known={})


def _levels(one: Range) -> Array:
    """Returns the values that are generated: both bits, 256 grey levels for a bounded image, or none if any may be."""
    if one.variable.kind == "binary":
        return np.array([0.0, 1.0])
    if not (one.is_image and one.bounded):
        return np.empty(0)
    return np.clip(one.centre - one.width / 2 + one.width * np.arange(CODES) / (CODES - 1), *one.variable.bounds)
