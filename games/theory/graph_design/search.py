"""Searches the graphs on which players reach their pooled data soonest, for their data and their network together."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import final

import numpy as np

from ....topology._support.values.arrays import Mask
from ...families.base import Array
from .candidates import Candidate, Grid, shares_of
from .fast_edges import FastEdges
from .links import Degrees, Links, assigned_links, one_way, usual_links
from .swaps import Swapping
from .timing import in_ticks

DEGREES = (1, 2, 3, 4, 6, 8, 12, 16)
"""The numbers of neighbours that are tried, up to any limit."""

_FAST_SHARES = (1.0, 0.9, 0.75, 0.6, 0.45, 0.3, 0.2, 0.12, 0.06, 0.03)
"""The shares of the fastest edges to which the first graphs are restricted."""

_FEW_FAST_SHARES = (1.0, 0.5, 0.2, 0.06)
"""The same for a search that is not thorough."""

_REFINED_PLAYERS = 400
"""The number of first graphs that are refined, times the number of players, but from 1 to 6."""

_SWAP_STEPS = 100

_RESTARTED_PLAYERS = 64
"""The number of searches by swaps, times the number of players. Few players have many poor local optima."""

_SCREENED_SELF_WEIGHT = 0.05

_MOST_BEHIND = 1.6
"""The factor by which the cost of a first graph may exceed that of the best one if it is to be refined."""

_TIGHTENING = 0.92
"""The factor by which the time of the slowest edge is lowered in one step."""

_MOST_REPEATS = 6
"""How often the best graph is searched again, with faster edges or for an earlier tick."""

_MOST_LACKING = 0.01
"""The share of the pooled rows, averaged over the players, whose classes may fail to reach them."""


@dataclass(frozen=True, eq=False)
class _Start:
    """A first graph with its best settings, and the edges and the limits with which it was built."""

    candidate: Candidate
    allowed: Links
    limits: Degrees


@final
class Search:
    """The search for a design.

    A round lasts as long as its slowest edge, so a price for each edge's latency would buy little. Instead, senders are
    assigned among the edges that are faster than each of several bounds. The best of these graphs are refined by
    `Swapping`, in asynchronous play with the hop of each edge, and their weights are tuned.

    Arguments:
        allowed: the edges that may be used.
        limit: the largest number of senders of a player, and of its receivers, or None.
        class_shares: the shares of the classes among each player's rows, `[N, K]`. K is 0 without classes.
    """

    def __init__(self, grid: Grid, allowed: Links, limit: int | None, class_shares: Array) -> None:
        self._grid = grid
        self._allowed = allowed
        self._has_class = class_shares > 0
        self._pooled_shares = np.average(class_shares, axis=0, weights=grid.rows)
        self._can_have = _spread(self._has_class, allowed)
        self._count = len(allowed)
        self._widest = Degrees.of(allowed).most
        self._limit = min(limit or self._widest, self._widest)
        self._is_complete = allowed.sum() == self._count * (self._count - 1)
        self._offsets = grid.mixing.offsets * (grid.rows / grid.rows.mean())[:, None]  # Senders count by their rows.
        self._screening = grid if len(grid.self_weights) == 1 else grid._replace(self_weights=[_SCREENED_SELF_WEIGHT])

    def candidates(self) -> list[Candidate]:
        """Returns the candidates of all graphs that were tried, the best first.

        A graph is left out if it is faster at the expense of some sites, as long as another one remains.
        """
        found = [one for start in self._promising(list(self._starts())) for one in self._refined(start)]
        if self._grid.is_thorough:
            best = self._fair(found)[0]
            found += self._hastened(best) if self._grid.timing.mode == "asynchronous" else self._tightened(best)
        for links in self._plain_graphs():
            found += self._grid.on_links(links)
        return self._fair(found)

    def _starts(self) -> Iterator[_Start]:
        is_thorough = self._grid.is_thorough
        degrees = sorted({min(degree, self._limit) for degree in DEGREES}, reverse=True)
        for degree in degrees if is_thorough else degrees[:1]:
            edges = FastEdges(self._grid.timing, self._allowed, self._grid.sizes[0], degree)
            for bound in edges.bounds(_FAST_SHARES if is_thorough else _FEW_FAST_SHARES):
                fast, limits = edges.within(bound)
                graphs = [assigned_links(self._offsets, limits, fast, sweeps=2 if is_thorough else 1)]
                if degree == 1 and not self._is_complete:
                    graphs.append(assigned_links(self._offsets, limits, one_way(fast)))
                for links in graphs:
                    yield _Start(self._screened(links), fast, limits)
                if degree == DEGREES[-1] < self._limit == self._widest and is_thorough:
                    yield _Start(self._screened(fast), fast, Degrees.of(fast))

    def _screened(self, links: Links) -> Candidate:
        return self._screening.candidates(shares_of(links, self._grid.rows))[0]

    def _promising(self, starts: list[_Start]) -> list[_Start]:
        """Returns the first graphs that are worth refining."""
        is_timed = self._grid.timing.mode == "asynchronous" and starts[0].candidate.pace.usual_hop > 1
        count = max(min(_REFINED_PLAYERS // self._count, 2 if is_timed else 6), 1)
        fair = [one for one in starts if self._is_fair(one.candidate)] or starts
        reaching = sorted((one for one in fair if one.candidate.score.reaches), key=self._estimated_cost)
        near = [
            one for one in reaching if self._estimated_cost(one) <= _MOST_BEHIND * self._estimated_cost(reaching[0])
        ]
        # Swaps and weights may bring the others to the target. They are worth it if their ticks are shorter.
        tick = near[0].candidate.pace.tick if near else math.inf
        others = [one for one in starts if one not in reaching and one.candidate.pace.tick < tick]
        others.sort(key=lambda one: one.candidate.distances[-1])
        return [*near[:count], *others[: count // 3 if near else count]]

    def _estimated_cost(self, start: _Start) -> float:
        """Returns the cost of reaching the target. Fractions of a tick count, because refining gains some."""
        candidate = start.candidate
        goal = self._grid.goal
        ticks = float(candidate.ticks)
        if candidate.ticks:
            before, after = candidate.distances[candidate.ticks - 1 : candidate.ticks + 1]
            ticks -= (goal.target - after) / (before - after)
        return candidate.cost_at(ticks, goal.objective)

    def _refined(self, start: _Start) -> list[Candidate]:
        candidate = start.candidate
        if not _can_swap(start.limits):
            return self._grid.on_links(candidate.links)
        allowed = self._allowed if self._grid.timing.mode == "asynchronous" else start.allowed
        horizons = candidate.horizons()
        found = self._grid.candidates(candidate.shares) if self._grid.is_thorough else []
        for ends in horizons if self._grid.is_thorough and candidate.pace.usual_hop == 1 else horizons[-1:]:
            found += self._grid.on_links(self._swapped(candidate, candidate.links, allowed, start.limits, ends))
        return found

    def _hastened(self, best: Candidate) -> list[Candidate]:
        """Swaps edges for an earlier tick again and again, as long as that helps."""
        edges = self._edges_like(best)
        _, limits = edges.within(edges.slowest(best.links))
        found: list[Candidate] = []
        for _ in range(_MOST_REPEATS if _can_swap(limits) else 0):
            ends = [max(tick - 1, 1) for tick in best.horizons()[0]]
            new = self._grid.on_links(self._swapped(best, best.links, self._allowed, limits, ends))
            found += new
            if new[0].score[:2] >= best.score[:2]:
                break
            best = new[0]
        return found

    def _tightened(self, best: Candidate) -> list[Candidate]:
        """Replaces the slowest edges again and again, as long as the graph needs no further round."""
        edges = self._edges_like(best)
        links = best.links
        bound = math.inf
        found: list[Candidate] = []
        for _ in range(_MOST_REPEATS):
            last = bound
            bound = max(_TIGHTENING * edges.slowest(links), edges.least_bound)
            fast, limits = edges.within(bound)
            if bound >= last or not (links & ~fast).any() or not _can_swap(limits):
                break
            links = self._swapped(best, links & fast, fast, limits, best.horizons()[0])
            new = self._grid.on_links(links)
            found += new
            if new[0].ticks > best.ticks:
                break
        return found

    def _edges_like(self, candidate: Candidate) -> FastEdges:
        degree = int(np.clip(Degrees.of(candidate.links).most, 1, DEGREES[-1] + 1))
        return FastEdges(self._grid.timing, self._allowed, candidate.samples, degree)

    def _swapped(self, like: Candidate, links: Links, allowed: Links, limits: Degrees, ends: list[int]) -> Links:
        grid = self._grid
        hops = np.ones(allowed.shape, np.int64)
        if grid.timing.mode == "asynchronous":
            players = np.arange(self._count)
            hops = in_ticks(grid.timing.hop_times(players[:, None], players, like.samples, limits), like.pace.tick)
        if like.pace.usual_hop == 1:  # Later rounds mix further.
            ends = ends[:1]
        return self._best_of_tries(Swapping(grid.mixing.offsets, grid.rows, allowed, hops, limits, ends), links)

    def _best_of_tries(self, swapping: Swapping, links: Links) -> Links:
        tries = max(min(_RESTARTED_PLAYERS // self._count, _MOST_REPEATS), 1)
        firsts = [links, *[np.zeros_like(links)] * (tries - 1)]
        return min((swapping.improved(first, _SWAP_STEPS) for first in firsts), key=swapping.loss_of)

    def _plain_graphs(self) -> Iterator[Links]:
        """Yields graphs that ignore the network. They can win if its edges differ little."""
        limits = Degrees.equal(self._count, min(self._limit, DEGREES[-1]))
        if self._grid.is_thorough and self._grid.timing.mode == "asynchronous" and _can_swap(limits):
            hops = np.ones(self._allowed.shape, np.int64)
            swapping = Swapping(self._grid.mixing.offsets, self._grid.rows, self._allowed, hops, limits, [2])
            yield self._best_of_tries(swapping, assigned_links(self._offsets, limits, self._allowed))
        if self._limit == self._widest and not self._is_complete:
            yield self._allowed
        if self._is_complete and self._grid.is_thorough:
            yield from usual_links(self._count, min(self._limit, DEGREES[-1]))

    def _fair(self, candidates: list[Candidate]) -> list[Candidate]:
        """Sorts the candidates, and keeps only the fair ones if there are any."""
        graphs = {id(one.shares): one for one in candidates}
        fair = {key for key, one in graphs.items() if self._is_fair(one)}
        return sorted((one for one in candidates if not fair or id(one.shares) in fair), key=lambda one: one.rank)

    def _is_fair(self, candidate: Candidate) -> bool:
        """Returns whether each site has a sender and gets nearly all classes, as far as the allowed edges permit."""
        links = candidate.links
        lacking = (self._can_have & ~_spread(self._has_class, links)) @ self._pooled_shares
        return bool(links.any(axis=1)[self._allowed.any(axis=1)].all() and lacking.mean() <= _MOST_LACKING)


def _can_swap(limits: Degrees) -> bool:
    """Returns whether swaps pay. A cycle is assigned as a whole, and the edges of a dense graph hardly matter."""
    return 1 < limits.most <= DEGREES[-1]


def _spread(has: Mask, links: Links) -> Mask:
    """Returns which classes reach each player along the links, given those that it has, `[N, K]`."""
    matrix = shares_of(links, np.ones(len(links)))
    while (more := has | (matrix @ has.astype(np.float64) > 0)).sum() > has.sum():
        has = more
    return has
