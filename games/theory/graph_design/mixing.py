"""The expected distance to the pooled data over time, for any weights and message size, with its gradient."""

import math
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_array

from ....topology._support.values.arrays import Integers
from ...families.base import Array
from .timing import MOST_TICKS

type Floats = NDArray[Any]
"""An array in single or double precision."""

HELD = 2
"""The further rounds for which a distance must stay at a target, since players can overshoot the pooled data."""

_COMPONENTS = 48
"""The number of principal components of the players' means that are followed."""

_MOST_DENSE = 64 * 64
"""The number of entries up to which dense matrices are faster."""

_PROBES = 16
"""The number of simulated histories of the noise of messages."""

_LEAST_OWN = 1e-6
"""The weight with which a player without a self-weight keeps its private rows until a message arrives."""


class Edges(NamedTuple):
    """A weighted graph of N players with E edges. A player divides its weights by the sum of those that it can use.

    Arguments:
        own: the weight of each player's private rows, `[N]`.
        hops: the ticks after which a sender's state has reached that of the receiver, `[E]`; see `Pace`.
    """

    own: Array
    receivers: Integers
    senders: Integers
    weights: Floats
    hops: Integers

    @staticmethod
    def of(shares: csr_array, self_weight: float, hops: Integers) -> Edges:
        """Returns the edges of a matrix of shares, `[N, N]`, in the order of `ends_of`.

        Row i holds the shares of the senders of player i. The diagonal is a further share of the private rows, and is
        1 without senders.
        """
        entries = shares.tocoo()
        own = np.maximum(self_weight + (1 - self_weight) * shares.diagonal(), _LEAST_OWN)
        return Edges(own, *ends_of(shares), (1 - self_weight) * entries.data[entries.row != entries.col], hops)


def ends_of(shares: csr_array) -> tuple[Integers, Integers]:
    """Returns the receivers and the senders of the edges of a matrix of shares."""
    receivers, senders = shares.tocoo().coords
    is_edge = receivers != senders
    return receivers[is_edge].astype(np.int64), senders[is_edge].astype(np.int64)


@final
class History:
    """The values that N players send at each tick, `[N, d]` each, and their weighted sums at the receivers."""

    def __init__(self, edges: Edges, like: Floats, ticks: int) -> None:
        count = len(edges.own)
        hops = np.minimum(edges.hops, ticks + 1)
        self._longest = int(hops.max(initial=1))
        self._count = count
        columns = (self._longest - hops) * count + edges.senders
        shape = count, self._longest * count
        matrix = csr_array((edges.weights.astype(like.dtype), (edges.receivers, columns)), shape=shape)
        self._matrix = matrix.toarray() if math.prod(shape) <= _MOST_DENSE else matrix
        self._rows = np.zeros(((self._longest + ticks + 1) * count, like.shape[1]), like.dtype)
        self.sent = self._rows[self._longest * count :].reshape(ticks + 1, *like.shape)

    def received(self, tick: int) -> Array:
        """Returns the weighted sum of what each player has from its senders at a tick, `[N, d]`."""
        return np.asarray(self._matrix @ self._rows[tick * self._count : (tick + self._longest) * self._count])


@final
class Flow:
    """The states x of N players, which follow x_i(t) = (a_i m_i + Σ_j w_ij z_j(t − k_ij)) / s_i(t).

    Here m holds the means of the private rows, a their weights, and k the hops. A message z is its sender's state plus
    any noise. The sum covers the senders whose first message has arrived, and s is the sum of the weights in use.

    Attributes:
        states: x, `[T + 1, N, d]`.
        messages: z, of the same shape.
        totals: s, `[T + 1, N]`.
    """

    def __init__(self, edges: Edges, means: Floats, ticks: int, noise: Array | None = None) -> None:
        """Plays T `ticks`. `noise`, `[T + 1, N, P]`, is added to the last P components of the messages."""
        self._edges = edges
        arriving = np.zeros((ticks + 2, len(means)), means.dtype)
        np.add.at(arriving, (np.minimum(edges.hops, ticks + 1), edges.receivers), edges.weights)
        self.totals = (edges.own + arriving.cumsum(axis=0)[:-1]).astype(means.dtype)
        history = History(edges, means, ticks)
        self.messages = history.sent
        self.states = self.messages if noise is None else np.empty_like(self.messages)
        anchors = (edges.own[:, None] * means).astype(means.dtype)
        for tick in range(ticks + 1):
            self.states[tick] = (anchors + history.received(tick)) / self.totals[tick][:, None]
            if noise is not None:
                self.messages[tick] = self.states[tick]
                self.messages[tick, :, -noise.shape[2] :] += noise[tick]

    def adjoints(self, slopes: Floats) -> Floats:
        """Returns the total derivative of a loss by each state, given its partial ones, `[T + 1, N, d]` each."""
        edges = self._edges
        last = len(slopes) - 1
        history = History(edges._replace(receivers=edges.senders, senders=edges.receivers), slopes[0], last)
        adjoints = np.empty_like(slopes)
        for tick in range(last, -1, -1):
            adjoints[tick] = slopes[tick] + history.received(last - tick)
            history.sent[last - tick] = adjoints[tick] / self.totals[tick][:, None]
        return adjoints


@final
@dataclass(frozen=True, eq=False)
class Mixing:
    """The means of N players, which mix as a `Flow`.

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
        if not rest.size:
            return Mixing(leading)
        # A random projection keeps the expected norms of the other components.
        projection = np.random.default_rng(0).choice([-1.0, 1.0], (rest.shape[1], _PROBES)) / np.sqrt(_PROBES)
        return Mixing(np.hstack([leading, rest @ projection]))

    @cached_property
    def first(self) -> float:
        """The mean distance of the players before the first round."""
        return float(np.linalg.norm(self.offsets, axis=1).mean())

    def course(self, edges: Edges, ticks: int) -> tuple[Array, Array]:
        """Returns each player's squared bias at each tick, and its variance if that of a message is 1, `[T + 1, N]`."""
        states = Flow(edges, self._with_probes, ticks, self._noise[: ticks + 1]).states
        bias, noise = states[..., :-_PROBES], states[..., -_PROBES:]
        return np.einsum("tnd,tnd->tn", bias, bias), np.einsum("tnd,tnd->tn", noise, noise)

    def limit(self, edges: Edges) -> float:
        """Returns the mean distance of the equilibrium, to within 2 % of that of the private rows."""
        weights = csr_array((edges.weights, (edges.receivers, edges.senders)), shape=(len(edges.own),) * 2)
        anchors = edges.own[:, None] * self.offsets
        state = self.offsets
        least = max(edges.own.min(), 0.02)
        for _ in range(math.ceil(4 / least)):
            last = state
            state = anchors + weights @ state
            if np.linalg.norm(state - last, axis=1).mean() <= 0.005 * least * self.first:
                break
        return float(np.linalg.norm(state, axis=1).mean())

    def gradient(self, edges: Edges, ends: list[int], variance: float) -> tuple[float, Array, Array]:
        """Returns the mean squared distance at the ticks `ends`, and its gradients in `own` and in `weights`.

        `variance` is that of the mean of a message.
        """
        ticks = max(ends)
        flow = Flow(edges, self._with_probes, ticks, self._noise[: ticks + 1] * math.sqrt(variance))
        scale = 1 / (len(ends) * len(edges.own))
        slopes = np.zeros_like(flow.states)
        slopes[ends] = 2 * scale * flow.states[ends]
        pulls = flow.adjoints(slopes) / flow.totals[..., None]
        of_total = np.einsum("tnd,tnd->tn", pulls, flow.states)
        of_own = np.einsum("tnd,nd->n", pulls, self._with_probes) - of_total.sum(axis=0)
        of_weights = np.zeros(len(edges.weights))
        for tick in range(1, ticks + 1):
            used = np.flatnonzero(edges.hops <= tick)
            receivers = edges.receivers[used]
            messages = flow.messages[tick - edges.hops[used], edges.senders[used]]
            of_weights[used] += np.einsum("ed,ed->e", pulls[tick, receivers], messages) - of_total[tick, receivers]
        return scale * float((flow.states[ends] ** 2).sum()), of_own, of_weights

    @cached_property
    def _with_probes(self) -> Array:
        return np.hstack([self.offsets, np.zeros((len(self.offsets), _PROBES))])

    @cached_property
    def _noise(self) -> Array:
        """The noise of all messages, whose squares sum to 1 on average, `[T + 1, N, P]`."""
        shape = 2 * MOST_TICKS + 1, len(self.offsets), _PROBES
        return np.random.default_rng(0).standard_normal(shape) / math.sqrt(_PROBES)


def held(distances: Array) -> Array:
    """Returns the largest distance from each round to `HELD` rounds later. The rounds are the first axis."""
    later = np.minimum(np.add.outer(np.arange(HELD + 1), np.arange(len(distances))), len(distances) - 1)
    return np.asarray(distances[later].max(axis=0))
