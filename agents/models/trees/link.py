"""The conditional distribution of one column of a table, given the columns that are drawn before it."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import final

import numpy as np

from ..protocol import Array, Mask
from .coding import Codes
from .logistic import Logistic
from .pairs import Coded
from .tree import Tree

_NOVEL = 2.0
"""The pseudo-count, in rows, for values that the model would never generate. It is used in log-densities."""


@final
@dataclass(frozen=True, eq=False)
class Link:
    """The conditional distribution of one column given the columns before it in the chain.

    The distribution is over the column's integer codes, which stand for categories, bins and kinds of missing value.

    Arguments:
        column: the position of the column in the table.
        tree: the decision tree that gives the conditional distribution. For the label column, the tree only provides
            interaction features for `logistic`.
        logistic: the conditional distribution of the label; None for other columns.
        masks: the constraints from earlier columns, as pairs (earlier column, mask). The mask marks the allowed
            combinations of codes, `[codes of the earlier column, codes of this column]`.
        factors: a factor for each code, `[codes]`. The probabilities are multiplied by these factors so that the
            marginal distribution of the column matches the data.
        novelty: the probability of a value that the model would never generate. It is used to evaluate probabilities,
            and not to generate rows.
        cluster_factors: further factors for the rows of each cluster, `[clusters, codes]`, or None.
    """

    column: int
    tree: Tree
    logistic: Logistic | None
    masks: Sequence[tuple[int, Mask]]
    factors: Array
    novelty: float = 0.0
    cluster_factors: Array | None = None

    def probabilities(
        self, codes: Codes, leaves: Codes | None = None, clusters: Codes | None = None
    ) -> tuple[Array, Mask]:
        """Returns the distribution of this column's code in each row, given the earlier columns.

        A code is the index of a category, a bin or a kind of missing value. The result is a pair of arrays. The first,
        `[n, codes]`, has the probabilities. The second, `[n]`, is False for rows in which the constraints from earlier
        columns (`masks`) exclude every code. The constraints are ignored for these rows. `clusters` has the cluster of
        each row, if it is known.
        """
        leaves = self.tree.leaves(codes) if leaves is None else leaves
        free = self.tree.table.take(leaves, 0) if self.logistic is None else self.logistic.probabilities(codes, leaves)
        free = free * self.factors
        if clusters is not None and self.cluster_factors is not None:
            free *= self.cluster_factors.take(clusters, 0)
        p = free
        for column, mask in self.masks:
            p = p * mask.take(codes[:, column], 0)
        total = p @ np.ones(p.shape[1])
        possible = total > 0
        if not possible.all():
            p = np.where(possible[:, None], p, free)
            total = p.sum(axis=1)
        return p / total[:, None], possible


def calibrated(link: Link, data: Coded) -> Link:
    """Adjusts a column's conditional distribution, `link`, so that each code is as frequent as in the training rows.

    Iterative proportional fitting finds a factor for each code, so that the expected weight of the code equals its
    weight in the data. The result is a copy of `link` with these factors. The copy also has an estimate of `novelty`,
    the probability of a value that the model would never generate.
    """
    j, coding = link.column, data.codings[link.column]
    rows = np.flatnonzero(data.observed[:, j])
    if not len(rows):
        return replace(link, novelty=1.0)
    weights, factors = data.weights[rows], link.factors
    total = np.bincount(data.codes[rows, j], weights, len(coding))
    if link.masks or link.logistic is not None or len(link.tree.table) > 1:
        p = link.probabilities(data.codes if len(rows) == len(data.codes) else data.codes[rows])[0]
        for _ in range(4):
            expected = (weights / (p @ factors)) @ p * factors
            factors = factors * np.clip(total / np.maximum(expected, 1e-300), 0.2, 5.0)
    unseen = (
        (np.bincount(data.codes[rows, j]) == 1).sum() / len(rows)
        if coding.marginal is None
        else coding.marginal.novelty
    )
    return replace(link, factors=factors, novelty=float(min(0.5, unseen + _NOVEL / (total.sum() + 2))))
