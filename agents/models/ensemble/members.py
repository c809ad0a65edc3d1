"""Fitted scikit-learn trees and networks as plain arrays, which a run can store without pickle or training rows."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias, final

import numpy as np
from numpy.typing import NDArray

from ..protocol import Array

Matrix: TypeAlias = NDArray[np.float32]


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

    roots: NDArray[np.int64]
    features: NDArray[np.int32]
    thresholds: Matrix
    children: NDArray[np.int32]
    values: Matrix
    outputs: NDArray[np.int32]
    starts: NDArray[np.int32]
    offset: Array

    @staticmethod
    def of(estimators: Sequence[Any], factor: float, offset: float = 0.0) -> "Forest":
        """Converts fitted trees, and multiplies their values by `factor`."""
        from scipy import sparse

        trees = [estimator.tree_ for estimator in estimators]
        roots = np.cumsum([0, *(tree.node_count for tree in trees[:-1])])
        children = [root + np.c_[t.children_left, t.children_right] for root, t in zip(roots, trees, strict=True)]
        of_leaves = [sparse.csr_array(tree.value[:, 0] * (tree.feature < 0)[:, None]) for tree in trees]
        values = sparse.vstack(of_leaves, format="csr")
        return Forest(
            roots,
            np.concatenate([tree.feature for tree in trees]).astype(np.int32),
            np.concatenate([tree.threshold for tree in trees]).astype(np.float32),
            np.concatenate(children).astype(np.int32),
            (factor * values.data).astype(np.float32),
            values.indices.astype(np.int32),
            values.indptr.astype(np.int32),
            np.full(values.shape[1], offset),
        )

    def __call__(self, x: Matrix) -> Array:
        """Returns the outputs of the rows, `[n, outputs]`."""
        from scipy import sparse

        trees = len(self.roots)
        nodes = np.tile(self.roots, len(x))
        active = np.arange(len(nodes))
        while len(active := active[self.features[nodes[active]] >= 0]):
            at = nodes[active]
            goes_right = x[active // trees, self.features[at]] > self.thresholds[at]
            nodes[active] = self.children[at, goes_right.view(np.uint8)]
        values = sparse.csr_array((self.values, self.outputs, self.starts), (len(self.features), len(self.offset)))
        reached = sparse.csr_array(
            (np.ones(len(nodes)), nodes, trees * np.arange(len(x) + 1)), (len(x), values.shape[0])
        )
        return np.asarray(self.offset + sparse.csr_array(reached @ values).toarray())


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
