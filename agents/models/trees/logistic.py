"""The conditional distribution of the label: a penalised logistic regression on the codes of all other columns."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from scipy import sparse
from scipy.special import softmax

from ..protocol import Array, Indices, Mask
from .coding import Codes, Coding
from .pairs import Coded
from .tree import Tree

_CATEGORY, _STEP, _SLOPE, _LEAF = 0.5, 0.5, 1.0, 0.15
"""Prior standard deviations of the log-odds effects.

`_CATEGORY` is for the effect of a category. `_STEP` is for a random walk over the bins of a numeric column, and
`_SLOPE` is for a linear trend over these bins. `_LEAF` is for the effect of a leaf of the label's tree, which adds
interactions.
"""


@final
@dataclass(frozen=True, eq=False)
class Logistic:
    """A logistic regression that predicts the label of a table's row from the other columns.

    The log-odds are a sum of effects. Each column contributes the effect of its code, which is the index of the row's
    category or bin. A decision tree for the label contributes the effect of the leaf into which the row falls.

    Arguments:
        effects: the log-odds effect of each code on each class, `[codes of all columns + leaves + 1, classes]`. The
            effects of each column have mean 0 over the training rows, so that a column can be left out. The last row is
            the intercept.
        starts: the row of `effects` at which the effects of each column begin, `[columns + 1]`. The last entry is the
            row at which the effects of the tree's leaves begin.
    """

    effects: Array
    starts: Indices

    @staticmethod
    def fit(data: Coded, target: int, tree: Tree, effect_scale: float) -> Logistic:
        """Fits the logistic regression, by finding the maximum a posteriori effects with L-BFGS.

        `effect_scale` multiplies the prior standard deviations for the bins of numeric columns.
        """
        from scipy.optimize import minimize

        rows = np.flatnonzero(data.observed[:, target])
        y, weights = data.codes[rows, target], data.weights[rows]
        total = np.bincount(y, weights, len(data.codings[target]))
        codes = np.c_[data.codes[rows], tree.leaves(data.codes[rows])]
        sizes = [*map(len, data.codings), len(tree.table)]
        starts = np.cumsum([0, *sizes])
        effects, classes = np.zeros((starts[-1] + 1, len(total))), np.flatnonzero(total)
        effects[-1] = np.where(total > 0, np.log(np.maximum(total, 1e-300)), -np.inf) if total.any() else 0.0
        if len(classes) < 2:
            return Logistic(effects, starts[:-1])

        pointers = np.arange(len(rows) + 1) * len(sizes)
        hot = sparse.csr_array((np.ones(codes.size), (codes + starts[:-1]).ravel(), pointers), (len(rows), starts[-1]))
        transposed = hot.T.tocsr()
        shares = transposed @ weights / weights.sum()
        of_column = np.split(shares, starts[1:-1])
        blocks = [_basis(coding, own, effect_scale) for coding, own in zip(data.codings, of_column, strict=False)]
        blocks[target] = np.zeros((sizes[target], 0))
        blocks.append(_LEAF * np.eye(sizes[-1]))
        blocks = [block - own @ block for own, block in zip(of_column, blocks, strict=True)]
        basis = sparse.block_diag([*blocks, sparse.coo_array([[10.0]])], format="csr")
        # Parameters are rescaled by their curvature, so that L-BFGS needs few iterations.
        scale = 1 / np.sqrt(1 + 0.15 * weights.sum() * (basis.multiply(basis).T @ np.r_[shares, 1.0]))[:, None]
        back, free = basis.T.tocsr(), 1 if len(classes) == 2 else len(classes)
        truth, prior = (y[:, None] == classes) * weights[:, None], effects[-1, classes]

        def effects_of(flat: Array) -> Array:
            found = basis @ (flat.reshape(-1, free) * scale)
            return np.asarray(np.c_[-found, found] / 2 if free == 1 else found / np.sqrt(2))

        def loss(flat: Array) -> tuple[float, Array]:
            found, parameters = effects_of(flat), flat.reshape(-1, free) * scale
            logits = (hot @ found[:-1] + (found[-1] + prior)).T.copy()
            logits -= logits.max(axis=0)
            odds = np.exp(logits)
            sums = odds.sum(axis=0)
            errors = (odds * (weights / sums)).T - truth
            errors = errors[:, 1:] if free == 1 else errors / np.sqrt(2)
            gradient = (back @ np.vstack([transposed @ errors, errors.sum(axis=0)]) + parameters) * scale
            value = weights @ np.log(sums) - (truth.T * logits).sum() + (parameters**2).sum() / 2
            return float(value), gradient.ravel()

        options: Any = {"maxiter": 50, "ftol": 1e-5}
        best = minimize(loss, np.zeros(basis.shape[1] * free), jac=True, method="L-BFGS-B", options=options)
        effects[:, classes] += effects_of(best.x)
        return Logistic(effects, starts[:-1])

    def probabilities(self, codes: Codes, leaves: Codes, used: Mask | None = None) -> Array:
        """Returns the probability of each code of the label, `[n, classes]`.

        Arguments:
            codes, leaves: the codes of the rows, `[n, columns]`, and the leaf of each row in the label's tree.
            used: a mask, `[n, columns + 1]`, of the columns whose effects are included for each row. The last entry of
                a row says whether the effect of the leaf is included. If None, all effects are included.
        """
        logits = np.tile(self.effects[-1], (len(codes), 1))
        columns: Sequence[Codes] = [*codes.T, leaves]
        for j, column in enumerate(columns):
            effect = self.effects[self.starts[j] + column]
            logits += effect if used is None else effect * used[:, j, None]
        return np.asarray(softmax(logits, axis=1))


def _basis(coding: Coding, shares: Array, effect_scale: float) -> Array:
    """Returns the matrix that maps the regression parameters of one column to the log-odds effect of each code.

    The matrix is scaled so that the parameters have a standard normal prior.
    """
    if coding.marginal is None:
        return _CATEGORY * np.eye(len(coding))
    bins = coding.values
    amounts = shares[:bins] / (shares[:bins].sum() or 1.0)
    rank = np.sqrt(12) * (np.cumsum(amounts) - amounts / 2 - 0.5)
    steps = np.tri(bins, bins - 1, -1) * np.sqrt(np.clip(np.diff(rank), 0.2, 1.0))
    smooth = effect_scale * np.c_[_SLOPE * rank, _STEP * steps]
    smooth = np.vstack([smooth - amounts @ smooth, np.zeros((len(coding) - bins, smooth.shape[1]))])
    return np.hstack([smooth, _CATEGORY * np.eye(len(coding))[:, coding.apart]])
