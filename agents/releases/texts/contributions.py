"""Counts over texts to which each person contributes a bounded amount."""

from dataclasses import dataclass

import numpy as np

from ...models.protocol import Array, Indices


@dataclass(frozen=True, eq=False)
class Authors:
    """The people who wrote the n texts of one class.

    Arguments:
        of_texts: the number of each text's author, `[n]`.
        shares: for each number, the share of that person's texts that are in this class.
        fewest: the number of people that a cell needs to be counted at all. With more than 0, one person can change
            the counts by more than the bound, so a privacy budget needs 0.
    """

    of_texts: Indices
    shares: Array
    fewest: int

    def counts(self, cells: Indices, texts: Indices, size: int) -> Array:
        """Counts items by cell, `[size]`. A cell of too few people gets −∞, which no noise raises above a threshold.

        Each person's counts are scaled to the Euclidean norm √share, so they have the norm 1 over all classes.

        Arguments:
            cells: the cell of each item, `[m]`.
            texts: the text in which each item occurs, `[m]`.

        >>> authors = Authors(np.array([0, 0, 1]), np.ones(2), fewest=1)
        >>> authors.counts(np.array([0, 0, 0, 0]), np.array([0, 1, 1, 2]), 2).tolist()
        [2.0, -inf]
        """
        pairs, counts = np.unique(self.of_texts[texts] * size + cells, return_counts=True)
        people, cells = np.divmod(pairs, max(size, 1))
        has_enough = np.bincount(cells, minlength=size) >= self.fewest
        counts = counts * has_enough[cells]
        norms = np.sqrt(np.bincount(people, counts**2)).clip(min=1)
        scaled = counts / norms[people] * np.sqrt(self.shares[people])
        return np.where(has_enough, np.bincount(cells, scaled, size), -np.inf)

    def total(self, values: Array) -> Array:
        """Sums each person's mean of the values of texts, `[n, d]`, times the share. A row's norm must be at most 1."""
        weights = self.shares[self.of_texts] / np.bincount(self.of_texts)[self.of_texts]
        return np.asarray(weights @ values)
