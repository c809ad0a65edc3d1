"""The expected distance to the pooled data in rounds, for any self-weight and message size, with its gradient."""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import final

import numpy as np
from scipy.sparse import csr_array

from ...families.base import Array

_COMPONENTS = 48
"""The number of principal components of the players' means that are followed."""

_PROBES = 16
"""The number of simulated histories of the noise of messages."""


@final
@dataclass(frozen=True, eq=False)
class Mixing:
    """The means of N players, which mix by x ← a m + (1 − a) S (x + noise).

    Here m holds the means of the private rows, a is the self-weight, and row i of the sparse matrix S holds the shares
    of the senders of player i. A player without senders has the share 1 of itself.

    Arguments:
        offsets: the players' means less the pooled mean, `[N, d]`, scaled so that a row's norm is its distance.
    """

    offsets: Array

    @staticmethod
    def of(means: Array, rows: Array) -> Mixing:
        """Returns the model of players with these mean features, `[N, d]`, and numbers of rows, `[N]`."""
        offsets = (means - np.average(means, axis=0, weights=rows)) / np.sqrt(means.shape[1])
        offsets[rows == 0] = 0
        _, _, directions = np.linalg.svd(offsets, full_matrices=False)
        leading, rest = offsets @ directions[:_COMPONENTS].T, offsets @ directions[_COMPONENTS:].T
        # A random projection keeps the expected norms of the other components.
        projection = np.random.default_rng(0).choice([-1.0, 1.0], (rest.shape[1], _PROBES)) / np.sqrt(_PROBES)
        return Mixing(np.hstack([leading, rest @ projection]))

    @cached_property
    def first(self) -> float:
        """The mean distance of the players before the first round."""
        return float(np.linalg.norm(self.offsets, axis=1).mean())

    def course(self, shares: csr_array, self_weight: float) -> Iterator[tuple[Array, Array]]:
        """Yields each player's squared bias after each round, and its variance if that of a message is 1."""
        rng = np.random.default_rng(0)
        state, noise = self.offsets, np.zeros((len(self.offsets), _PROBES))
        while True:
            state = self_weight * self.offsets + (1 - self_weight) * (shares @ state)
            noise = (1 - self_weight) * (shares @ (noise + rng.standard_normal(noise.shape)))
            yield (state**2).sum(axis=1), (noise**2).mean(axis=1)

    def gradient(
        self, shares: csr_array, self_weight: float, rounds: int, variance: float
    ) -> tuple[float, Array, Array]:
        """Returns the mean squared distance after some rounds, and the factors U and V of its gradient U Vᵀ in S.

        `variance` is that of the mean of a message.
        """
        rng = np.random.default_rng(0)
        count, width = self.offsets.shape
        anchors = state = np.hstack([self.offsets, np.zeros((count, _PROBES))])
        sent = []
        for _ in range(rounds):
            sent.append(state.copy())
            sent[-1][:, width:] += rng.standard_normal((count, _PROBES)) * np.sqrt(variance / _PROBES)
            state = self_weight * anchors + (1 - self_weight) * (shares @ sent[-1])
        adjoints = [2 * (1 - self_weight) * state / count]
        for _ in range(rounds - 1):
            adjoints.append((1 - self_weight) * (shares.T @ adjoints[-1]))
        return float((state**2).sum() / count), np.hstack(adjoints[::-1]), np.hstack(sent)
