"""Improves the edges of a graph by swapping their senders, so that the players are near the pooled data at a time."""

from typing import final

import numpy as np

from ....topology._support.values.arrays import Integers
from ...families.base import Array
from .links import Degrees, Links
from .mixing import Edges, Floats, Flow

_SLOTS_AT_ONCE = 160
"""The number of slots among which one step looks for swaps."""

_SELF_WEIGHT = 0.03
"""The self-weight of a player that uses all its slots."""

_PROBES = 16
"""The number of random directions from which the curvature of the loss is estimated."""

_PATIENCE = 6
"""The number of steps without an improvement after which the search ends."""


@final
class Swapping:
    """A local search for the edges with the least sum of squared distances at the ticks `ends`.

    The `limits` give each player its slots for senders and for receivers. An edge joins two slots. A free slot is
    joined to the further player N, so that one kind of swap also adds and moves edges. A step estimates the change of
    the loss for all pairs among some edges, and makes the best swaps with different receivers if they lower it.

    Arguments:
        offsets: as in `Mixing`.
        rows: the number of rows of each player, by which its receivers weight it, `[N]`.
        hops: the hop of each possible edge, `[N, N]`; see `Pace`.
    """

    def __init__(
        self, offsets: Array, rows: Array, allowed: Links, hops: Integers, limits: Degrees, ends: list[int]
    ) -> None:
        self._count = len(rows)
        self._means: Floats = np.pad(offsets, ((0, 1), (0, 0))).astype(np.float32)
        self._weights: Floats = np.append(rows / rows.mean(), 0.0).astype(np.float32)
        self._own = np.full(self._count + 1, limits.most * _SELF_WEIGHT)
        self._allowed = allowed
        self._hops = hops
        self._limits = limits
        self._ends = ends
        self._rng = np.random.default_rng(0)

    def improved(self, links: Links, steps: int) -> Links:
        """Returns allowed links that are at least as good as these, after at most some steps."""
        receivers, senders = self._slots(links)
        flow = self._flow(receivers, senders)
        failures = 0
        for _ in range(steps):
            chosen = self._rng.permutation(len(senders))[:_SLOTS_AT_ONCE]
            change = self._changes(flow, receivers[chosen], senders[chosen])
            change[~self._is_free(receivers, senders, chosen)] = np.inf
            swaps = _best_pairs(change + change.T, receivers[chosen], self._count)
            failures += 1
            while len(swaps):
                a, b = chosen[swaps.T]
                swapped = senders.copy()
                swapped[a], swapped[b] = senders[b], senders[a]
                if self._loss(new := self._flow(receivers, swapped)) < self._loss(flow):
                    senders, flow, failures = swapped, new, 0
                    break
                swaps = swaps[: len(swaps) // 2]
            if failures >= _PATIENCE:
                break
        links = np.zeros((self._count + 1,) * 2, bool)
        links[receivers, senders] = True
        return links[:-1, :-1]

    def loss_of(self, links: Links) -> float:
        """Returns the sum of squared distances on a graph."""
        return self._loss(self._flow(*np.nonzero(links)))

    def _slots(self, links: Links) -> tuple[Integers, Integers]:
        """Returns the receivers and the senders of all edges, followed by those of the free slots that can be used."""
        players = np.arange(self._count)
        free = np.minimum(Degrees.of(self._allowed), self._limits) - Degrees.of(links)
        receiving, sending = (players.repeat(counts) for counts in free.clip(min=0))
        receivers, senders = np.nonzero(links)
        return (
            np.concatenate([receivers, receiving, np.full(len(sending), self._count)]),
            np.concatenate([senders, np.full(len(receiving), self._count), sending]),
        )

    def _hops_of(self, receivers: Integers, senders: Integers) -> Integers:
        return self._hops[receivers % self._count, senders % self._count]

    def _flow(self, receivers: Integers, senders: Integers) -> Flow:
        weights = self._weights[senders] * (receivers < self._count)
        edges = Edges(self._own, receivers, senders, weights, self._hops_of(receivers, senders))
        return Flow(edges, self._means, max(self._ends))

    def _loss(self, flow: Flow) -> float:
        return float((flow.states[self._ends] ** 2).sum(dtype=np.float64))

    def _is_free(self, receivers: Integers, senders: Integers, chosen: Integers) -> Links:
        """Returns whether the receiver of each chosen slot may get the sender of each other one."""
        size = self._count + 1
        i, j = receivers[chosen, None], senders[chosen]
        is_new = ~np.isin(i * size + j, receivers * size + senders)
        return np.asarray(
            (i == self._count) | (j == self._count) | (self._allowed[i % self._count, j % self._count] & is_new)
        )

    def _changes(self, flow: Flow, i: Integers, j: Integers) -> Floats:
        """Returns the change of the loss, to second order, if the receiver of slot a gets the sender of slot b."""
        adjoints, curvatures = self._derivatives(flow)
        hops = self._hops_of(i[:, None], j)
        weights = self._weights[j]
        messages = flow.messages[:, j]
        squares = np.einsum("tbd,tbd->tb", messages, messages)
        slots = np.arange(len(i))
        change = np.zeros(hops.shape, np.float32)
        for tick in range(int(hops.min()), len(messages)):
            sent = tick - hops
            has_arrived = sent >= 0
            first = int(sent[has_arrived].min())
            sent = np.maximum(sent, first)

            # The state of each receiver without its present sender.
            old_weight = (weights * has_arrived.diagonal() * (i < self._count))[:, None]
            other_weight = np.maximum(flow.totals[tick, i, None] - old_weight, np.float32(self._own[0]))
            state = flow.states[tick, i]
            shift = old_weight / other_weight * (state - messages[sent.diagonal(), slots])
            rest = state + shift

            # A new sender moves it by its share of the way to the message.
            curvature = curvatures[tick, i, None]
            slope = adjoints[tick, i] + curvature * shift
            window = messages[first : int(sent.max()) + 1].reshape(-1, messages.shape[2])
            place = (sent - first) * len(j) + slots
            along = np.take_along_axis(slope @ window.T, place, 1) - _dot(slope, rest)
            gaps = squares[sent, slots] - 2 * np.take_along_axis(rest @ window.T, place, 1) + _dot(rest, rest)
            new_weight = weights * has_arrived
            share = new_weight / (other_weight + new_weight)
            change += _dot(adjoints[tick, i] + slope, shift) + share * (2 * along + curvature * share * gaps)
        change[i == self._count] = 0
        return change

    def _derivatives(self, flow: Flow) -> tuple[Floats, Floats]:
        """Returns half the gradient of the loss in each state, `[T + 1, N, d]`, and half its curvature there."""
        ticks, count, width = flow.states.shape
        slopes: Floats = np.zeros((ticks, count, width + _PROBES), np.float32)
        slopes[self._ends, :, :width] = flow.states[self._ends]
        slopes[self._ends, :, width:] = self._rng.choice([-1.0, 1.0], (len(self._ends), count, _PROBES))
        adjoints = flow.adjoints(slopes)
        return adjoints[..., :width], (adjoints[..., width:] ** 2).mean(axis=2)


def _dot(a: Floats, b: Floats) -> Floats:
    return np.asarray(np.einsum("ad,ad->a", a, b)[:, None])


def _best_pairs(change: Floats, receivers: Integers, nobody: int) -> Integers:
    """Returns pairs of slots with a negative change and different receivers, the best first, `[pairs, 2]`."""
    owners = np.where(receivers == nobody, nobody + np.arange(len(receivers)), receivers)
    change[owners[:, None] == owners] = np.inf
    partners = change.argmin(axis=1)
    gains = change.min(axis=1)
    taken: set[int] = set()
    pairs = []
    for a in np.argsort(gains)[: np.count_nonzero(gains < 0)].tolist():
        if taken.isdisjoint(own := owners[[a, partners[a]]].tolist()):
            taken.update(own)
            pairs.append((a, partners[a]))
    return np.array(pairs, np.int64).reshape(-1, 2)
