"""Fitted trees and networks as plain arrays, which a run can store without pickle or training rows."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ..narrow_types import narrowed
from ..protocol import Array, Indices, Matrix

_STEPS = 4
"""The number of levels that all rows descend together."""


@final
@dataclass(frozen=True, eq=False)
class Forest:
    """A sum of decision trees, whose nodes are numbered together.

    Arguments:
        roots: the first node of each tree.
        features, thresholds, children: the split of each node, with children `[nodes, 2]`. Leaves have the feature −2.
        values, outputs, starts: the values of the leaves, as a sparse matrix `[nodes, outputs]` in CSR format.
        offset: the constant term, `[outputs]`.
    """

    roots: Indices
    features: NDArray[np.signedinteger[Any]]
    thresholds: Matrix
    children: NDArray[np.int32]
    values: Matrix
    outputs: NDArray[np.signedinteger[Any]]
    starts: NDArray[np.int32]
    offset: Array

    @staticmethod
    def of(estimators: Sequence[Any], factor: float, offset: float = 0.0) -> Forest:
        """Converts fitted trees, and multiplies their values by `factor`."""
        trees = [estimator.tree_ for estimator in estimators]
        sizes = [tree.node_count for tree in trees]
        roots = np.cumsum(sizes) - sizes
        children = np.concatenate([np.column_stack([tree.children_left, tree.children_right]) for tree in trees])
        features = np.concatenate([tree.feature for tree in trees])
        leaves = np.flatnonzero(features < 0)
        table = np.concatenate([tree.value[tree.feature < 0] for tree in trees]).reshape(len(leaves), -1)
        rows, outputs = np.nonzero(table)
        return Forest(
            roots,
            narrowed(features),
            np.concatenate([tree.threshold for tree in trees]).astype(np.float32),
            (children + roots.repeat(sizes)[:, None]).astype(np.int32),
            (factor * table[rows, outputs]).astype(np.float32),
            narrowed(outputs),
            np.searchsorted(leaves[rows], np.arange(len(features) + 1)).astype(np.int32),
            np.full(table.shape[1], offset),
        )

    def __call__(self, x: Matrix) -> Array:
        """Returns the outputs of the rows, `[n, outputs]`."""
        from scipy import sparse

        nodes = self._leaves(x)
        values = sparse.csr_array((self.values, self.outputs, self.starts), (len(self.features), len(self.offset)))
        reached = sparse.csr_array(
            (np.ones(len(nodes)), nodes, len(self.roots) * np.arange(len(x) + 1)), (len(x), values.shape[0])
        )
        return np.asarray(self.offset + sparse.csr_array(reached @ values).toarray())

    def _leaves(self, x: Matrix) -> NDArray[np.intp]:
        """Returns the leaf of each row in each tree, `[n × trees]`."""
        is_leaf = self.features < 0
        # A leaf is its own child, so that rows which have arrived need to be removed only now and then.
        children = np.where(is_leaf[:, None], np.arange(len(is_leaf))[:, None], self.children).ravel()
        features = self.features.clip(min=0).astype(np.intp)
        values = x.ravel()
        leaves = np.tile(self.roots, len(x))
        active = np.arange(len(leaves))
        while len(active := active[~is_leaf.take(leaves.take(active))]):
            at = leaves.take(active)
            starts = active // len(self.roots) * x.shape[1]
            for _ in range(_STEPS):
                goes_right = values.take(starts + features.take(at)) > self.thresholds.take(at)
                at = children.take(2 * at + goes_right)
            leaves[active] = at
        return leaves


@final
@dataclass(frozen=True, eq=False)
class Network:
    """Linear layers with rectifiers between them. A single layer is a linear model."""

    weights: Sequence[NDArray[Any]]
    biases: Sequence[NDArray[Any]]

    def __call__(self, x: Matrix) -> Array:
        """Returns the outputs of the last layer, `[n, outputs]`."""
        values = x.astype(np.float64)
        for weights, bias in zip(self.weights[:-1], self.biases, strict=False):
            values = np.maximum(values @ weights + bias, 0)
        return np.asarray(values @ self.weights[-1] + self.biases[-1])
