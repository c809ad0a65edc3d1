"""The conditional distribution of one column: a pruned decision tree with a smoothed histogram in each leaf."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from scipy.special import ndtri, xlogy

from ....topology._support.values.shares import row_shares, row_shares_or_zeros
from ..numerics import normalised, totals_by
from ..protocol import Array, Indices, Mask, Matrix
from .coding import Codes
from .pairs import Coded

_MOST_CLASSES = 24
"""The maximum number of target categories that are distinguished while a tree is grown.

The most frequent categories are kept, and all other categories are merged into one class.
"""

_MOST_LEAVES = 400

_SPLIT_COST, _FREEDOM = 3.0, 0.75
"""The penalties for a split. A split's gain in log-likelihood must exceed them.

`_SPLIT_COST` is a constant that corrects for choosing the best of many splits. `_FREEDOM` is the penalty per degree of
freedom.
"""

_SHRINKAGE = 2.0
"""The factor that strengthens the shrinkage of each node's histogram towards its parent's histogram.

Choosing the best split exaggerates the differences between a node and its parent.
"""

_MOMENTS = 3.0
"""The pseudo-count with which the mean and the spread of a node are shrunk towards those of its parent."""


@final
@dataclass(frozen=True, eq=False)
class Tree:
    """A decision tree that predicts the code of one column from the codes of other columns.

    A code is the integer index of a category, of a bin or of a kind of missing value.

    Arguments:
        columns: `[nodes]`, the column that each node splits on.
        rights: `[nodes, codes]`, whether a code leads to the right child.
        children: `[nodes, 2]`, the left and the right child of each node. A negative entry −1 − k stands for leaf k.
        table: `[leaves, codes of the target]`, the probabilities in each leaf.
    """

    columns: Indices
    rights: Mask
    children: Indices
    table: Array

    @staticmethod
    def fit(data: Coded, target: int, parents: Sequence[int], leaf: float, seed: int) -> Tree:
        """Grows a tree on the rows in which the target was observed, prunes it, and smooths its histograms.

        Arguments:
            data: the training rows.
            target: the column to predict.
            parents: the columns that the tree may split on.
            leaf: the minimum total weight of the rows in a leaf, as an effective number of rows.
            seed: the random seed that breaks ties between splits.
        """
        rows = slice(None) if data.observed[:, target].all() else np.flatnonzero(data.observed[:, target])
        goal = data.codings[target]
        y, weights, size = data.codes[rows, target], data.weights[rows], len(goal)
        total = totals_by(y, weights, size)
        if not total.any():
            return _stump(np.where(np.arange(size) < goal.values, 1.0, 0.0))
        leaf = max(leaf, total.sum() / _MOST_LEAVES)
        if not parents or total.sum() < 2 * leaf or np.count_nonzero(total) < 2:
            return _stump(total)

        features = [(i, lookup) for i in parents for lookup in _features(data, i, target)]
        inputs = np.stack([lookup[data.codes[rows, i]] for i, lookup in features]).T
        ordered = 0 if goal.marginal is None else goal.values
        scores = _normal_scores(total[:ordered])
        grown = _grow(inputs, y, weights, total, scores, goal.apart, leaf / total.sum(), seed)

        left, right = grown.children_left, grown.children_right
        nodes = grown.apply(np.ascontiguousarray(inputs))
        counts = totals_by(nodes * size + y, weights, grown.node_count * size).reshape(-1, size)
        depths = grown.compute_node_depths()
        levels = [np.flatnonzero((depths == depth) & (left >= 0)) for depth in range(1, depths.max())]
        for inner in reversed(levels):
            counts[inner] = counts[left[inner]] + counts[right[inner]]
        kept = _worth_splitting(counts, left, right, levels, scores, goal.apart)
        if not kept[0]:
            return _stump(total)

        table = counts / total.sum()
        reached = np.arange(len(kept)) == 0
        for inner in levels:
            inner = inner[reached[inner] & kept[inner]]
            children, above = np.r_[left[inner], right[inner]], np.r_[inner, inner]
            reached[children] = True
            table[children] = _smoothed(counts[children], table[above], counts[above].sum(axis=1), scores, goal.apart)
        splits, leaves = np.flatnonzero(reached & kept), np.flatnonzero(reached & ~kept)
        number = np.zeros(len(kept), np.int64)
        number[splits], number[leaves] = np.arange(len(splits)), -1 - np.arange(len(leaves))
        lookups = np.zeros((len(features), max(len(lookup) for _, lookup in features)), np.float32)
        for k, (_, lookup) in enumerate(features):
            lookups[k, : len(lookup)] = lookup
        return Tree(
            np.array([i for i, _ in features])[grown.feature[splits]],
            lookups[grown.feature[splits]] > grown.threshold[splits, None],
            np.stack([number[left[splits]], number[right[splits]]], axis=1),
            table[leaves],
        )

    def leaves(self, codes: Codes) -> Codes:
        """Returns the index of the leaf into which each row falls."""
        nodes = np.full(len(codes), 0 if len(self.columns) else -1)
        active = np.flatnonzero(nodes >= 0)
        while len(active):
            at = nodes[active]
            nodes[active] = at = self.children[at, self.rights[at, codes[active, self.columns[at]]].view(np.uint8)]
            active = active[at >= 0]
        return np.asarray(-1 - nodes)


def _stump(total: Array) -> Tree:
    return Tree(np.zeros(0, np.int64), np.zeros((0, 0), bool), np.zeros((0, 2), np.int64), total[None] / total.sum())


def _normal_scores(counts: Array) -> Array:
    """Returns the standard normal quantile of the cumulative probability at the middle of each bin of a histogram."""
    return np.asarray(ndtri(np.clip((np.cumsum(counts) - counts / 2) / (counts.sum() or 1.0), 1e-3, 1 - 1e-3)))


def _features(data: Coded, column: int, target: int) -> list[Matrix]:
    """Returns lookup tables that map each code of a column to a number on which a decision tree can split.

    Bins keep their order. Categories are placed on the first two principal axes of the target's conditional
    distribution (Coppersmith, Hong & Hosking, *Partitioning nominal attributes in decision trees*, 1999).
    """
    coding = data.codings[column]
    if coding.marginal is not None or len(coding) <= 2:
        return [np.arange(len(coding), dtype=np.float32)]
    table = data.table(column, target)
    goal = data.codings[target]
    if goal.marginal is not None:  # cumulative shares, so that neighbouring bins count as similar
        table[:, : goal.values] = np.cumsum(table[:, : goal.values], axis=1)
        sizes = table[:, goal.values - 1 :].sum(axis=1, keepdims=True)
    else:
        sizes = table.sum(axis=1, keepdims=True)
        table = table[:, np.argsort(-table.sum(axis=0), kind="stable")[:_MOST_CLASSES]]
    overall = table.sum(axis=0) / (sizes.sum() or 1.0)
    deviations = (table - sizes * overall) / (sizes + 5.0)  # rare categories are placed near the centre
    deviations *= sizes >= data.fewest
    _, axes = np.linalg.eigh(deviations.T @ (sizes * deviations))
    return [(deviations @ axis).astype(np.float32) for axis in axes.T[::-1][: 2 if len(goal) > 2 else 1]]


def _grow(
    inputs: Matrix,
    y: Codes,
    weights: Array,
    total: Array,
    scores: Array,
    apart: Mask,
    leaf: float,
    seed: int,
) -> Any:
    """Grows an unpruned decision tree with scikit-learn.

    A numeric target gets a regression tree that minimises squared error. A categorical target gets a classification
    tree that minimises entropy.
    """
    from sklearn import config_context  # players of other models start without scikit-learn
    from sklearn.tree import DecisionTreeClassifier, DecisionTreeRegressor

    options = {"min_weight_fraction_leaf": min(leaf, 0.5), "random_state": seed}
    with config_context(skip_parameter_validation=True, assume_finite=True):
        if len(scores):
            shares = normalised(total)
            indicators = (np.eye(len(total)) / np.sqrt(np.maximum(shares * (1 - shares), 0.05)))[apart & (shares > 0)]
            targets = np.vstack([np.r_[scores, np.zeros(len(total) - len(scores))], indicators[:4]]).T
            return DecisionTreeRegressor(**options).fit(inputs, targets[y], weights, check_input=False).tree_
        classes = np.minimum(np.argsort(np.argsort(-total, kind="stable")), _MOST_CLASSES)
        grower = DecisionTreeClassifier(criterion="entropy", **options)
        return grower.fit(inputs, classes[y], weights, check_input=False).tree_


def _smoothed(counts: Array, prior: Array, above: Array, scores: Array, apart: Mask) -> Array:
    """Returns the histograms of the given nodes, each shrunk towards its parent's histogram, `[nodes, codes]`.

    The shrinkage is an empirical Bayes estimate. It is strong if a node differs from its parent about as much as
    expected by chance, and weak if it differs more. For numeric columns, the parent's histogram is first adjusted to
    the node's mean and spread, and to its proportions of frequent and missing values.

    Arguments:
        counts: the weighted count of each code in each node.
        prior, above: the smoothed histogram, and the total weight, of each node's parent.
        scores: the normal scores of the bins; empty for categories.
        apart: a mask of the codes that are not ordinary bins, such as frequent values and missing values.
    """
    sizes = counts.sum(axis=1, keepdims=True)
    if len(scores) and (~apart).sum() > 1:
        z, parent, seen = scores[~apart[: len(scores)]], prior[:, ~apart], counts[:, ~apart]
        parent = row_shares_or_zeros(parent)
        exponents = []
        for weights in (seen + _MOMENTS * parent, parent):
            weights = row_shares_or_zeros(weights)
            squares = (z - weights @ z[:, None]) ** 2
            exponents.append(squares / (2 * (weights * squares).sum(axis=1, keepdims=True) + 2 / len(z) ** 2))
        tilted = parent * np.exp(np.clip(exponents[1] - exponents[0], -30, 3))
        prior = np.where(apart, (counts + _MOMENTS * prior) / (sizes + _MOMENTS), 0.0)
        rest = np.maximum(1 - prior.sum(axis=1, keepdims=True), 0.0)
        prior[:, ~apart] = rest * tilted / np.maximum(tilted.sum(axis=1, keepdims=True), 1e-300)
    expected = np.maximum(sizes * prior, 1e-300)
    deviance = 2 * xlogy(counts, counts / expected).sum(axis=1, keepdims=True)
    freedom = np.maximum(np.minimum(2 * expected, 1.0).sum(axis=1, keepdims=True) - 1, 0.5)
    chance = freedom * np.maximum(1 - sizes / above[:, None], 0.2)
    pull = np.maximum(_SHRINKAGE * sizes * chance / np.maximum(deviance - chance, 0.01 * chance), 0.5)
    smoothed = counts + pull * prior
    return row_shares(smoothed)


def _worth_splitting(
    counts: Array, left: Codes, right: Codes, levels: Sequence[Codes], scores: Array, apart: Mask
) -> Mask:
    """Returns a mask of the nodes whose splits are kept when the tree is pruned.

    A split is kept if its subtree gains more log-likelihood than the penalty for its parameters, as in the Akaike
    information criterion.
    """

    def gain(table: Array, inner: Codes) -> Array:
        sizes = table.sum(axis=1)
        fit = xlogy(table, table).sum(axis=1) - xlogy(sizes, sizes)
        freedom = np.maximum(np.minimum(table[inner] / 2, 1.0).sum(axis=1) - 1, 0.5)
        return np.asarray(fit[left[inner]] + fit[right[inner]] - fit[inner] - _FREEDOM * freedom)

    inner = np.flatnonzero(left >= 0)
    net = np.zeros(len(counts))
    net[inner] = gain(counts, inner)
    if len(scores):  # a shift of the mean needs one parameter, not one for each bin
        amounts = counts[:, : len(scores)]
        sizes = amounts.sum(axis=1) + 1e-12
        squares = amounts @ scores**2 - (amounts @ scores) ** 2 / sizes + sizes / len(scores) ** 2
        shift = sizes[inner] / 2 * np.log(squares[inner] / (squares[left[inner]] + squares[right[inner]])) - 1
        kinds = gain(np.c_[counts[:, apart], counts[:, ~apart].sum(axis=1)], inner)
        net[inner] = np.maximum.reduce([net[inner], shift, kinds])
    value = np.zeros(len(counts))
    for level in reversed(levels):
        value[level] = np.maximum(net[level] - _SPLIT_COST + value[left[level]] + value[right[level]], 0.0)
    return value > 0
