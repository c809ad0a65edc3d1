"""Finds the clusters of a table, and estimates how its columns depend on them."""

from collections.abc import Mapping, Sequence
from typing import final

import numpy as np
from scipy import sparse
from scipy.spatial.distance import cdist
from scipy.special import chdtrc

from .....games.data.preprocessing.schemas.rules import EVIDENCE, Rule
from .....games.variables.variable import FEWEST_ROWS
from .....topology._support.values.shares import row_shares_or_zeros
from ...numerics import normalised
from ...protocol import Array
from ..coding import Codes
from ..link import Link
from ..pairs import Coded
from .clusters import Clusters
from .effects import category_effects, group_means
from .gaussians import Smoothing, fit_copula, latent_scores

MOSTLY = 0.6
"""The share of the training weight that must have a label for clusters, or a number for a column of the copula."""

USUAL_LEAF = 10
"""The default number of rows in the smallest leaf of a tree, and the least for private rows."""

_MOST_COLUMNS = 80
"""The largest number of columns in the copula, whose cost is quadratic in it."""

_PARTITIONS, _USUAL_CLUSTERS, _USUAL_VALUES = 4, 200, 200_000
"""Up to this many partitions are mixed, until they have this many clusters or entries of covariance matrices."""

_CLUSTER_SIZE = 0.7
"""The smallest cluster, relative to the smallest leaf of a tree."""

_SIZE_PER_COLUMN, _FREE_COLUMNS = 0.2, 4
"""In a wide table with two classes, that size is this much for each numeric column beyond the first few."""

_ROWS_IF_LUMPY, _SMOOTHEST = 0.1, 0.02
"""With the usual leaf, a cluster of private rows has 0.1 × columns / `_lumpiness` rows or more, but needs at most five
for each column. Small clusters of a smooth distribution add nothing but the positions of their rows.
"""

_UNUSUAL_ROWS, _MOST_UNUSUAL = 4, 0.35
"""This multiple of columns² private rows count as unusual and weigh less, but at most this share of them."""

_RIDGE = 0.05
"""The ridge of the covariance with which unusual rows are found."""

_COMPARED_ROWS = 300
"""The number of rows of a class on which `_lumpiness` is measured."""

_FEW_ROWS = 2000
"""With fewer rows, pruned trees miss most of the small effects that categories have on numbers."""

_FINEST = 400
"""The inverse of the smallest share of the rows to which a class is divided."""

_MOST_CATEGORIES = 300
"""The largest number of categories that count in the distance between rows."""

_CLASS_PRIOR, _CLUSTER_PRIOR = 1.0, 3.0
"""The pseudo-counts that shrink the factors of a class towards 1, and those of a cluster towards its class's."""


_ITERATIONS = 2
"""The steps of two-means in a split. With so few, repeated partitions differ, and their mixture is smooth."""


def copula_roles(
    data: Coded,
    order: Sequence[int],
    rules: Sequence[Rule],
    strength: Sequence[Mapping[int, float]],
    label: int,
) -> tuple[list[int], list[int], list[int]]:
    """Returns the inputs of the copula, its columns, and the order of all columns, which begins with the inputs.

    The copula takes the numeric columns that all rows know, unless a rule ties them to another column.
    """
    exact = {j for rule in rules if rule.kind == "determines" for j in rule[1:3]}
    bands = {rule.second for rule in rules if rule.kind == "bands"}
    inputs = []
    numeric = []
    for j in order:
        coding = data.codings[j]
        if j == label or j in bands - exact or coding.base >= 0 or not data.observed[:, j].all():
            continue
        if coding.marginal is None or j in exact:
            inputs.append(j)
        elif data.weights @ (data.codes[:, j] < coding.values) >= MOSTLY * data.weights.sum():
            numeric.append(j)
    strongest = sorted(numeric, key=lambda j: -strength[j].get(label, 0.0))[:_MOST_COLUMNS]
    numeric = [j for j in numeric if j in strongest]
    # Whether a value is missing often follows from a complete column, or from its bands.
    numeric.sort(key=lambda j: bool((data.codes[:, j] >= data.codings[j].values).any()))
    drawn = list(inputs)
    for j in numeric:
        drawn += [j, *(rule.second for rule in rules if rule[:2] == ("bands", j) and rule.second != label)]
    return inputs, numeric, list(dict.fromkeys([*drawn, *order]))


def suits_clusters(data: Coded, numeric: Sequence[int], label: int, rows: float) -> bool:
    """Returns whether to use clusters. Trees alone model a table better if most of its columns are categories.

    Arguments:
        numeric, label: the columns that the copula would take, and the label column or −1.
        rows: the number of real rows that the training rows are worth.
    """
    if not numeric:
        return False
    if label < 0:
        return 2 * len(numeric) >= len(data.codings) or rows < _FEW_ROWS
    is_labelled = data.weights @ data.observed[:, label] >= MOSTLY * data.weights.sum()
    return bool(is_labelled) and 2 * len(numeric) >= len(data.codings) - 1


@final
class Clustering:
    """Several partitions of the labelled training rows into small clusters of one class each.

    Arguments:
        data, values: the codes and the values of the training rows.
        inputs, numeric: the inputs and the columns of the copula.
        label: the label column, or −1.
        leaf: the smallest weight of a tree's leaf.
        rng: the random generator.
        smooth: whether to leave out detail that mainly describes single rows. Clusters are then larger, and classes
            within which the numeric columns seem independent get one diagonal Gaussian each.
    """

    def __init__(
        self,
        data: Coded,
        values: Array,
        inputs: Sequence[int],
        numeric: Sequence[int],
        label: int,
        leaf: float,
        rng: np.random.Generator,
        *,
        smooth: bool,
    ) -> None:
        self._classes = np.zeros(len(values), np.int64)
        if label >= 0:
            rows = data.observed[:, label]
            real = int(rows[: data.real].sum())
            data = Coded(data.codings, data.codes[rows], data.observed[rows], data.weights[rows], real, data.fewest)
            values = values[rows]
            self._classes = data.codes[:, label]
        self._data = data
        self._numeric = numeric
        self._label = label
        self._scores = latent_scores(data, values, inputs, numeric, self._classes, rng)
        self._effects = category_effects(data, self._scores, self._classes, inputs)
        residuals = self._scores - self._effects.shifts
        points = np.hstack([residuals, _indicators(data, inputs)])
        classes = data.codings[label].values if label >= 0 else 0
        size = _cluster_size(len(numeric), classes)
        self._smoothing = None
        weights = data.weights
        if smooth:
            weights = _robust_weights(residuals, self._classes, data.weights)
            is_diagonal = label >= 0 and not _are_dependent(residuals, self._classes)
            rows_needed = _ROWS_IF_LUMPY * len(numeric) / max(_lumpiness(residuals, self._classes, rng), _SMOOTHEST)
            self._smoothing = Smoothing(rows_needed, is_diagonal, weights)
            size = np.inf if is_diagonal else max(size, rows_needed / USUAL_LEAF)
        leaf = max(size * leaf, data.weights.sum() / _FINEST)
        leaf *= 1 - 1e-9  # Sums of equal weights are inexact.
        self._members: list[Codes] = []
        for _ in range(_PARTITIONS):
            if len(self._members) < min(_USUAL_CLUSTERS, _USUAL_VALUES / len(numeric) ** 2):
                self._members += partition(points, self._classes, weights, leaf, rng)
        members = np.concatenate(self._members)
        starts = np.cumsum([0, *map(len, self._members)])
        self._by_cluster = sparse.csr_array((data.weights[members], members, starts))
        self._by_class = sparse.csr_array((data.weights, (self._classes, np.arange(len(values)))))
        self._cluster_classes = self._classes[members[starts[:-1]]]

    def determines(self, column: int) -> bool:
        """Returns whether a column needs no tree, because the clusters give its whole distribution."""
        if column in self._numeric:
            return bool((self._data.codes[:, column] < self._data.codings[column].values).all())
        return column == self._label

    def factors(self, link: Link) -> Array | None:
        """Returns the `cluster_factors` of a link: the shrunk ratios of observed to expected counts, `[K, codes]`.

        Shrinking would make a rare category more frequent, which is corrected.
        """
        data, j = self._data, link.column
        codes = np.arange(len(data.codings[j]))
        if j == self._label:
            return np.asarray(self._cluster_classes[:, None] == codes, np.float64)
        if self.determines(j):
            return None
        p = link.probabilities(data.codes)[0] * data.observed[:, j, None]
        seen = (data.codes[:, j, None] == codes) * data.observed[:, j, None].astype(np.float64)
        if j in self._numeric:  # The copula chooses the bin, so all bins share a factor.
            starts = np.r_[0, codes[data.codings[j].values :]]
            p, seen = (np.add.reduceat(table, starts, axis=1) for table in (p, seen))
            codes = np.searchsorted(starts, codes, "right") - 1
        of_class = np.ones((self._by_class.shape[0], p.shape[1]))
        counts = self._by_class @ seen
        for _ in range(4):
            expected = np.asarray(self._by_class @ row_shares_or_zeros(p * of_class[self._classes]))
            of_class = (counts + _CLASS_PRIOR) / (expected / of_class + _CLASS_PRIOR)
        expected = np.asarray(self._by_cluster @ row_shares_or_zeros(p * of_class[self._classes]))
        of_cluster = (self._by_cluster @ seen + _CLUSTER_PRIOR) / (expected + _CLUSTER_PRIOR)
        sizes = expected.sum(axis=1)
        for _ in range(4):
            found = sizes @ row_shares_or_zeros(expected * of_cluster)
            of_cluster *= np.divide(expected.sum(axis=0), found, out=np.ones_like(found), where=found > 0)
        return np.asarray((of_class[self._cluster_classes] * of_cluster)[:, codes])

    def clusters(self, rng: np.random.Generator) -> Clusters:
        """Returns the shares and the Gaussians of the clusters."""
        copula = fit_copula(
            self._data, self._scores, self._classes, self._effects, self._numeric, self._members, self._smoothing, rng
        )
        return Clusters(normalised(self._by_cluster.sum(axis=1)), copula)


def _cluster_size(columns: int, classes: int) -> float:
    """Returns the size of the smallest cluster, relative to the smallest leaf of a tree.

    The covariance of a cluster with fewer rows than columns gives these rows away. Such detail helps the receivers only
    if they must separate many classes. All classes of the task count, including those that the player lacks.
    """
    for_two_classes = _SIZE_PER_COLUMN * (columns - _FREE_COLUMNS)
    return max(_CLUSTER_SIZE, for_two_classes * float(np.sqrt(2 / max(classes, 2))))


def _robust_weights(scores: Array, classes: Codes, weights: Array) -> Array:
    """Lowers the weights of unusual rows, because they would leave the clearest traces. Each class keeps its total.

    Moving these rows towards the mean instead would heap them up, and so separate related columns in the tails.
    """
    residuals = scores - group_means(scores, classes, weights)[classes]
    precision = np.linalg.inv(residuals.T @ residuals / len(scores) + _RIDGE * np.eye(scores.shape[1]))
    squares = (residuals @ precision * residuals).sum(axis=1) + 1e-12
    unusual = min(_MOST_UNUSUAL, _UNUSUAL_ROWS * scores.shape[1] ** 2 / len(scores))
    lowered = weights * np.clip(np.quantile(squares, 1 - unusual) / squares, 1e-2, 1.0) ** 3
    return np.asarray(lowered * np.bincount(classes, weights)[classes] / np.bincount(classes, lowered)[classes])


def _lumpiness(scores: Array, classes: Codes, rng: np.random.Generator) -> float:
    """Returns by what fraction rows are nearer to their neighbours than Gaussian rows of the same covariance."""
    ratios: list[float] = []
    for c in np.flatnonzero(np.bincount(classes) > FEWEST_ROWS):
        rows = scores[rng.permutation(np.flatnonzero(classes == c))[:_COMPARED_ROWS]]
        spreads = np.linalg.svd(rows - rows.mean(axis=0), compute_uv=False)
        noise = rng.standard_normal((len(rows), len(spreads)))
        gaussian = np.linalg.qr(noise - noise.mean(axis=0))[0] * spreads
        real, usual = (np.median(np.sort(cdist(points, points))[:, 1]) for points in (rows, gaussian))
        ratios += [float(real / max(usual, 1e-12))] * len(rows)
    return 1 - float(np.mean(ratios or [1.0]))


def _are_dependent(scores: Array, classes: Codes) -> bool:
    """Returns whether the columns of `scores`, or their magnitudes, are significantly correlated within the classes.

    For independent columns, each squared correlation times the degrees of freedom is about χ² with one degree. Both
    their sum and the largest are tested. So is the largest correlation of all classes together, by Fisher's
    transformation, because small classes cannot show even a strong one alone.
    """
    pairs = np.triu_indices(scores.shape[1], 1)

    def correlations(columns: Array) -> Array:
        unit = columns / np.maximum(np.linalg.norm(columns, axis=0), 1e-12)
        return np.asarray((unit.T @ unit)[pairs])

    by_class = [scores[classes == c] for c in np.flatnonzero(np.bincount(classes) > 2)]
    if not by_class or scores.shape[1] < 2:
        return True
    by_class = [rows - rows.mean(axis=0) for rows in by_class]
    magnitudes = [np.abs(rows) - np.abs(rows).mean(axis=0) for rows in by_class]
    squares = np.concatenate([(len(rows) - 1) * correlations(rows) ** 2 for rows in by_class + magnitudes])
    pooled = np.concatenate(by_class)
    strongest = np.arctanh(min(np.abs(correlations(pooled)).max(), 1 - 1e-9))
    chances = (
        chdtrc(len(squares), squares.sum()),
        len(squares) * chdtrc(1, squares.max()),
        len(pairs[0]) * chdtrc(1, (len(pooled) - len(by_class) - 2) * strongest**2),
    )
    return bool(min(chances) < np.exp(-EVIDENCE))


def _indicators(data: Coded, columns: Sequence[int]) -> Array:
    """Returns the indicators of those categories of the columns that vary most, `[n, categories]`."""
    variances: dict[tuple[int, int], float] = {}
    for j in columns:
        shares = np.bincount(data.codes[:, j], data.weights) / data.weights.sum()
        variances |= {(j, code): share * (1 - share) for code, share in enumerate(shares) if share > 0}
    chosen = sorted(variances, key=lambda category: -variances[category])[:_MOST_CATEGORIES]
    return np.asarray(data.codes[:, [j for j, _ in chosen]] == [code for _, code in chosen], np.float64)


def partition(points: Array, classes: Codes, weights: Array, leaf: float, rng: np.random.Generator) -> list[Codes]:
    """Returns the rows of each cluster. A cluster has one class, and at least the weight `leaf` if its class has.

    Arguments:
        points: the coordinates in which distances are measured, `[n, d]`.
        classes, weights: the class and the weight of each row, `[n]`.
    """
    clusters = []
    pending = [np.flatnonzero(classes == c) for c in np.unique(classes)]
    while pending:
        rows = pending.pop()
        halves = _split(points.take(rows, 0), weights[rows], leaf, rng)
        if halves is None:
            clusters.append(rows)
        else:
            pending += [rows[half] for half in halves]
    return clusters


def _split(points: Array, weights: Array, leaf: float, rng: np.random.Generator) -> tuple[Codes, Codes] | None:
    """Returns the positions of two halves that each weigh at least `leaf`, or None if there are no such halves."""
    total = weights.sum()
    if total < 2 * leaf:
        return None
    first, second = points[rng.permutation(len(points))[[0, -1]]]
    halves = None
    for _ in range(_ITERATIONS):
        if halves is not None:
            first, second = (np.einsum("nd->d", points.take(half, 0)) / len(half) for half in halves)
        direction = first - second
        along = points @ direction
        order = along.argsort(kind="stable")
        below = weights[order].cumsum()
        fewest = int(below.searchsorted(leaf)) + 1
        most = int(below.searchsorted(total - leaf, "right"))
        if fewest > most:
            break
        nearer = int(np.count_nonzero(along < (first + second) @ direction / 2))
        cut = min(max(nearer, fewest), most)
        halves = order[:cut], order[cut:]
    return halves
