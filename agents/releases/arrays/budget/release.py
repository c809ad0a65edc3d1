"""The differentially private release of a mixture: the only place where a model with a budget reads private rows."""

import math
from collections.abc import Sequence

import numpy as np

from .....games import Batch, Variable
from .....games.privacy import PrivacyWarning
from .....games.releases.queries import Queries
from .....topology._support.ignored import warn_caller
from ....models.mixture.class_rows import FEWEST_CLUSTERED
from ....models.mixture.columns import Columns, Scale
from ....models.mixture.component import Component
from ....models.mixture.mixture import ANY_CLASS, Mixture
from ....models.protocol import Array, Indices
from ....models.sampling import classes_or
from ...estimation.moments import Classes, noisy_classes, noisy_moments, rows_per_class, warn_of_small_classes
from ...estimation.sums import share_for
from .class_gaussians import class_gaussians
from .clusters import Cluster, private_clusters
from .coordinates import Coordinates
from .domain import Domain

_SIGNIFICANT = 5.0
"""The number of standard deviations by which a noisy count must exceed 0. Noise does so with probability 3 × 10⁻⁷."""

_COUNT_SHARES = 0.005, 0.25
"""The least and the largest share of the budget for the class counts. Few rows need the larger one."""

_GAP_SHARE = 0.2
"""The share of the budget for the counts of missing variables, as a fraction of that for the class counts."""

_IMAGE_VALUES = 256
"""The number of values that an image counts for at most, because an adaptive release keeps only low frequencies."""

_CLUSTER_ROWS = 90.0
"""Classes get clusters from `_CLUSTER_ROWS` × σ√d rows on, and never below `FEWEST_CLUSTERED` × σ rows."""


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
    """Returns clusters that depend on the private rows only through `queries`, and spends their whole budget.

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
    x, groups = _matrix(batches, domain), np.concatenate([classes_or(batch, label, classes) for batch in batches])
    share = float(np.clip((3 * _SIGNIFICANT * max(classes, 1) * queries.sigma / rows) ** 2, *_COUNT_SHARES))
    counts = np.array([rows], np.float64) if label is None else queries.counts(groups, classes + 1, share)
    least = 0.0 if label is None else max(_SIGNIFICANT * queries.deviation(share), 1.5)
    kept = np.flatnonzero(counts > least)
    significant, kept = len(kept) > 0, kept if len(kept) else np.array([counts[:classes].argmax()])
    counts = counts.clip(max(least, 1.0), rows)

    present = _present(x, rows, domain, queries, _GAP_SHARE * share)
    x, domain, fractions = _of_present(x, domain, present)
    rest = queries.part(1 - _GAP_SHARE * share - (0.0 if label is None else share))
    found = Classes(kept, counts[kept], significant)
    _warn_of_few_rows(found, rows, least, rows_needed(domain, queries.sigma))
    return _clustered(x, groups, found, _labels(found, classes), fractions, domain, rest, rng)


def adaptive_mixture(
    batches: Sequence[Batch],
    rows: int,
    label: Variable | None,
    domain: Domain,
    queries: Queries,
    rng: np.random.Generator,
) -> Mixture:
    """Returns a mixture like `released_mixture`, but needs no ranges, and has the capacity that the counts allow.

    The centres and scales of the values are estimated first. Small classes then get a mean each and a common
    covariance, larger ones a covariance each, and the largest get clusters.
    """
    classes = 0 if label is None else label.categories or 0
    x, groups = _matrix(batches, domain), np.concatenate([classes_or(batch, label, classes) for batch in batches])
    found = noisy_classes(groups, classes + 1, rows, queries)
    present = np.ones(len(domain.ranges))
    if len(present) > 1:
        share = share_for(queries, rows, 1 / (3 * _SIGNIFICANT * np.sqrt(len(present))), 0.05)
        present = _present(x, rows, domain, queries, share)
    x, domain, fractions = _of_present(x, domain, present)
    _warn_of_few_rows(found, rows, rows / 4, rows_needed(domain, queries.sigma, adaptive=True))

    coordinates = Coordinates.fit(x, rows, domain, queries)
    labels = _labels(found, classes)
    usual_count = np.average(found.counts, weights=found.counts)
    if usual_count < rows_for_clusters(domain, queries.sigma):
        moments = noisy_moments(coordinates.transform(x), groups, found, coordinates.radius, queries)
        return class_gaussians(labels, found, moments, coordinates)
    located = coordinates.located_domain()
    x = _matrix(batches, located, declared=False)
    return _clustered(x, groups, found, labels, fractions, located, queries.part(queries.left), rng)


def rows_needed(domain: Domain, sigma: float, *, adaptive: bool = False) -> int:
    """Returns the number of rows of a class below which its release is mostly noise."""
    return rows_per_class(_released_values(domain) if adaptive else domain.size, sigma)


def rows_for_clusters(domain: Domain, sigma: float) -> float:
    """Returns the number of rows of a class from which on an adaptive release has clusters."""
    return sigma * max(_CLUSTER_ROWS * math.sqrt(_released_values(domain)), FEWEST_CLUSTERED)


def _released_values(domain: Domain) -> int:
    return sum(min(one.variable.size, _IMAGE_VALUES) if one.is_image else one.variable.size for one in domain.ranges)


def _labels(found: Classes, classes: int) -> list[int]:
    return [ANY_CLASS if group == classes else group for group in found.groups.tolist()]


def _clustered(
    x: Array,
    groups: Indices,
    found: Classes,
    labels: Sequence[int],
    fractions: Array,
    domain: Domain,
    queries: Queries,
    rng: np.random.Generator,
) -> Mixture:
    clusters: list[tuple[int, Cluster]] = []
    for group, count, label in queries.disjoint(zip(found.groups, found.counts.tolist(), labels, strict=True)):
        clusters += [
            (label, one) for one in private_clusters(x[groups == group], fractions, count, domain, queries, rng)
        ]
    return cluster_mixture(clusters, domain)


def _warn_of_few_rows(found: Classes, rows: int, doubt: float, needed: int) -> None:
    """Warns if classes are small or missing. `doubt` is the number of rows by which a count may be wrong."""
    left_out = rows - found.counts.sum() > max(rows / 10, doubt * np.sqrt(len(found.counts)))
    if not found.significant or left_out or found.counts.min() < needed:
        warn_of_small_classes(needed)


def _of_present(x: Array, domain: Domain, present: Array) -> tuple[Array, Domain, Array]:
    """Returns the columns and the domain of the variables that rows have, and the fraction that has each column."""
    kept = Domain(tuple(domain.ranges[v] for v in np.flatnonzero(present)))
    return x[:, domain.by_column(present) > 0], kept, kept.by_column(present[present > 0])


def _matrix(batches: Sequence[Batch], domain: Domain, *, declared: bool = True) -> Array:
    """Returns the rows in the units of the domain, `[n, d]`, with NaN for the variables that they lack.

    A warning is issued if they exceed a domain that was `declared`.
    """
    x, start, outside = np.full((sum(map(len, batches)), domain.size), np.nan), 0, set()
    for batch in batches:
        for one, at in domain:
            if one.variable.name in batch.space:
                x[start : start + len(batch), at], clipped = one.scaled(batch)
                if clipped:
                    outside.add(one.variable.name)
        start += len(batch)
    if outside and declared:
        warn_caller(
            f"private values of {', '.join(sorted(outside))} exceed the declared bounds or privacy.clip, and were "
            "clipped to them; check the declaration. This warning depends on the private rows, so do not share it",
            PrivacyWarning,
        )
    return x


def _present(x: Array, rows: int, domain: Domain, queries: Queries, share: float) -> Array:
    """Returns the noisy fraction of rows that have each variable. It is 1 or 0 unless the difference is significant."""
    lacking = np.isnan(x[:, [at.start for _, at in domain]]).astype(np.float64)
    bound = np.sqrt(len(domain.ranges))
    gaps, least = queries.total(lacking, bound, share), _SIGNIFICANT * bound * queries.deviation(share)
    present = np.where(gaps < least, 1.0, np.where(rows - gaps < max(least, 1.5), 0.0, 1 - gaps / rows))
    return present if present.any() else np.ones(len(present))


def cluster_mixture(clusters: Sequence[tuple[int, Cluster]], domain: Domain) -> Mixture:
    """Converts labelled clusters to a mixture, whose columns are standardised by the noisy moments."""
    clusters = [(label, _feasible(cluster, domain)) for label, cluster in clusters]
    weights = [c.rows for _, c in clusters]
    centre = np.average([c.mean for _, c in clusters], axis=0, weights=weights)
    variance = np.average([c.variances + (c.mean - centre) ** 2 for _, c in clusters], axis=0, weights=weights)
    centres, spreads = [centre[at].mean() for _, at in domain], [np.sqrt(variance[at].mean()) for _, at in domain]
    scales = tuple(
        Scale(one.centre + one.width * float(middle), one.width * float(spread), one.levels())
        for one, middle, spread in zip(domain.ranges, centres, spreads, strict=True)
    )
    columns = Columns(tuple(one.variable for one in domain.ranges), scales)
    centre, spread = domain.by_column(centres), domain.by_column(spreads)
    limit = domain.limits
    components = []
    for label, (rows, mean, factors, variances, _) in clusters:
        residual = (variances - (factors**2).sum(axis=0)).clip(min=0) / spread**2
        whole = Component.of_gaussian(label, rows, rows, (mean - centre) / spread, factors / spread, residual, columns)
        components.append(whole.within((-limit - centre) / spread, (limit - centre) / spread, columns))
    return Mixture(columns, tuple(components), known={})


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
