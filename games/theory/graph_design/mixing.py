"""The expected distance to the pooled data in rounds, for any self-weight and message size, with its gradient."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import final

import numpy as np
from scipy.sparse import csr_array, diags_array

from ...families.base import Array

HELD = 2
"""The further rounds for which a distance must stay at a target, since players can overshoot the pooled data."""

_COMPONENTS = 48
"""The number of principal components of the players' means that are followed."""

_MOST_DENSE = 64
"""The number of players up to which dense matrices are faster."""

_PROBES = 16
"""The number of simulated histories of the noise of messages."""


@final
@dataclass(frozen=True, eq=False)
class Mixing:
    """The means of N players, which mix by x ← a m + (1 − a) S (x + noise).

    Here m holds the means of the private rows, a is the self-weight, and row i of the sparse matrix S holds the shares
    of the senders of player i. Its diagonal is a further share of the private rows, and is 1 without senders.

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
        own, weights = _weights(shares, self_weight)
        state, noise = self.offsets, np.zeros((len(self.offsets), _PROBES))
        while True:
            state = own * self.offsets + weights @ state
            noise = weights @ (noise + rng.standard_normal(noise.shape))
            yield (state**2).sum(axis=1), (noise**2).mean(axis=1)

    def limit(self, shares: csr_array, self_weight: float) -> float:
        """Returns the mean distance of the equilibrium, to within 2 % of that of the private rows."""
        own, weights = _weights(shares, self_weight)
        anchors = own * self.offsets
        state = self.offsets
        for _ in range(math.ceil(4 / max(self_weight, 0.02))):
            state = anchors + weights @ state
        return float(np.linalg.norm(state, axis=1).mean())

    def gradient(self, shares: csr_array, self_weight: float, rounds: int, variance: float) -> tuple[float, Array]:
        """Returns the mean squared distance after some rounds, and its gradient in `shares.data`.

        `variance` is that of the mean of a message.
        """
        rng = np.random.default_rng(0)
        own, weights = _weights(shares, self_weight)
        count, width = self.offsets.shape
        anchors = state = np.hstack([self.offsets, np.zeros((count, _PROBES))])
        sent = []
        for _ in range(rounds):
            sent.append(state.copy())
            sent[-1][:, width:] += rng.standard_normal((count, _PROBES)) * np.sqrt(variance / _PROBES)
            state = own * anchors + weights @ sent[-1]
        receivers, senders = shares.tocoo().coords
        slopes = np.zeros(shares.nnz)
        adjoint = 2 * state / count
        for messages in reversed(sent):
            inputs = np.where((receivers == senders)[:, None], anchors[senders], messages[senders])
            slopes += (1 - self_weight) * np.einsum("ed,ed->e", adjoint[receivers], inputs)
            adjoint = weights.T @ adjoint
        return float((state**2).sum() / count), slopes


def held(distances: Array) -> Array:
    """Returns the largest distance from each round to `HELD` rounds later. The rounds are the first axis."""
    later = np.minimum(np.add.outer(np.arange(HELD + 1), np.arange(len(distances))), len(distances) - 1)
    return np.asarray(distances[later].max(axis=0))


def _weights(shares: csr_array, self_weight: float) -> tuple[Array, csr_array | Array]:
    """Returns the weights of the private rows, `[N, 1]`, and those of the messages, `[N, N]`."""
    own = shares.diagonal()
    others = shares.toarray() - np.diag(own) if len(own) <= _MOST_DENSE else shares - diags_array(own)
    return (self_weight + (1 - self_weight) * own)[:, None], (1 - self_weight) * others
