"""The weights of a graph, with its best self-weight and message size."""

import math
from collections.abc import Callable, Iterator, Sequence
from itertools import groupby
from typing import Any, NamedTuple

import numpy as np
from scipy.optimize import minimize
from scipy.sparse import csr_array, eye_array

from ...families.base import Array
from .goal import LEVELS, Goal, Objective, Score
from .links import Links
from .mixing import HELD, Edges, Mixing, ends_of
from .timing import MOST_TICKS, Pace, Timing

SELF_WEIGHTS = (0.5, 0.4, 0.3, 0.25, 0.2, 0.15, 0.1, 0.05, 0.02)
"""The self-weights that are tried."""

SIZES = (100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000, 10_000, 20_000)
"""The rows of a message that are tried."""

_MOST_THOROUGH = 300

_FIRST_HOPS = 5
"""The hops for which a graph is followed at first. They are doubled while its distance changes."""

_MOST_TUNED_HOPS = 8

_TUNING_STEPS = 20
_FIRST_OWN_SHARE = 0.03
_LARGEST_LOG_SHARE = 3.0
"""The bound on the change of the logarithm of a share."""

_NEGLIGIBLE = 0.03
"""The fraction of a player's mean share below which an edge is not worth its messages."""


class Candidate(NamedTuple):
    """A graph with its settings.

    Arguments:
        shares: the share of each sender in each player's received rows, `[N, N]`; see `Edges.of`.
        distances: the expected mean distance to the pooled data at each tick of its `pace`.
        ticks: the ticks after which it holds the target, or else all of them.
    """

    shares: csr_array
    self_weight: float
    samples: int
    pace: Pace
    distances: Array
    ticks: int
    score: Score

    @property
    def rank(self) -> tuple[Score, int, float]:
        """The sort key. Of equal scores, the highest self-weight amplifies the error of a real model least."""
        return self.score, self.samples, -self.self_weight

    def cost_at(self, ticks: float, objective: Objective) -> float:
        """Returns the time of some ticks, or the rows that are sent in them."""
        pace = self.pace
        if objective == "bytes":
            return ticks * pace.moves * len(pace.hops) * self.samples
        return pace.start + ticks * pace.tick

    @property
    def links(self) -> Links:
        """The senders of each player."""
        links = np.zeros(self.shares.shape, bool)
        links[ends_of(self.shares)] = True
        return links

    def horizons(self) -> list[list[int]]:
        """Returns the ticks at which a search should lower the distance: those of the target, and earlier ones."""
        hop = self.pace.usual_hop
        ticks = min(self.ticks, _MOST_TUNED_HOPS * hop)
        firsts = dict.fromkeys(max(one, 1) for one in (ticks, ticks - math.ceil(hop / 2)))
        # A later tick counts too, or the players could pass through the target and leave it again.
        return [[first, first + math.ceil(hop / 2)] for first in firsts]


def senders_of(shares: csr_array) -> Array:
    """Returns the number of each player's senders, `[N]`."""
    return np.asarray(np.diff(shares.indptr) - (shares.diagonal() > 0))


def shares_of(links: Links, rows: Array) -> csr_array:
    """Returns the shares in which each player weights its senders by their `rows`."""
    weights = np.where(links.any(axis=1, keepdims=True), links * rows, np.eye(len(rows)))
    return csr_array(weights / weights.sum(axis=1, keepdims=True))


class Grid(NamedTuple):
    """The settings among which a design chooses, and all that is needed to rank them.

    Arguments:
        rows: the number of each player's rows, `[N]`.
        variance: returns the variance of one row of a message on a graph with these shares.
        keeps_edges: whether tuning keeps the edges whose shares become negligible.
    """

    mixing: Mixing
    rows: Array
    timing: Timing
    goal: Goal
    variance: Callable[[csr_array], float]
    self_weights: Sequence[float] = SELF_WEIGHTS
    sizes: Sequence[int] = SIZES
    keeps_edges: bool = False

    @property
    def is_thorough(self) -> bool:
        """Whether the players are so few that all variants of the search are affordable."""
        return len(self.rows) <= _MOST_THOROUGH

    def candidates(self, shares: csr_array) -> list[Candidate]:
        """Returns the candidate with the best self-weight for each size that is worth trying, the best first."""
        ends = ends_of(shares)
        paces = ((size, self.timing.pace(*ends, size)) for size in self.sizes)
        variance = self.variance(shares)
        limits = {one: self.mixing.limit(Edges.of(shares, one, np.ones_like(ends[0]))) for one in self.self_weights}
        # A high self-weight never gets there, unless the run ends while the players pass through the target.
        enough = max(self.goal.target, 1.2 * min(limits.values())) if self.goal.moves > MOST_TICKS else math.inf
        limits = {self_weight: limit for self_weight, limit in limits.items() if limit <= enough}
        found: dict[int, Candidate] = {}
        for _, alike in groupby(paces, lambda pair: (pair[1].hops.tobytes(), pair[1].moves)):
            best = min((one.score for one in found.values()), default=None)
            sized = dict(alike)
            new = [one for pair in limits.items() for one in self._of_sizes(shares, *pair, sized, variance)]
            for one in sorted(new, key=lambda one: one.rank):
                found.setdefault(one.samples, one)
            latest = min(one.score for one in new)
            if not latest.missed and (not self.is_thorough or (best is not None and latest > best)):
                break  # Larger messages are only slower.
        return sorted(found.values(), key=lambda one: one.rank)

    def on_links(self, links: Links) -> list[Candidate]:
        """Returns the candidates on a graph, with shares by rows and with tuned shares, the best first."""
        found = self.candidates(shares_of(links, self.rows))
        horizons = found[0].horizons()
        for ends in horizons if self.is_thorough else horizons[-1:]:
            found += self.candidates(self.tuned_shares(found[0], ends))
        return sorted(found, key=lambda one: one.rank)

    def tuned_shares(self, candidate: Candidate, ends: list[int]) -> csr_array:
        """Returns shares on the edges of a candidate that lower the squared distance at the ticks `ends`.

        Unless the self-weight is given, players can raise theirs, as a large site must.
        """
        with_own = len(self.self_weights) > 1
        shares = csr_array(candidate.shares + _FIRST_OWN_SHARE * with_own * eye_array(len(self.rows)))
        shares.eliminate_zeros()
        receivers, senders = shares.tocoo().coords
        is_own = receivers == senders
        logs = np.log(shares.data)
        noise = self.variance(candidate.shares) / candidate.samples

        def set_shares(change: Array) -> None:
            weights = np.exp(logs + change)
            shares.data = weights / np.bincount(receivers, weights)[receivers]

        def log_loss(change: Array) -> tuple[float, Array]:
            set_shares(change)
            edges = Edges.of(shares, candidate.self_weight, candidate.pace.hops)
            loss, of_own, of_weights = self.mixing.gradient(edges, ends, noise)
            slopes = of_own[receivers]
            slopes[~is_own] = of_weights
            slopes *= (1 - candidate.self_weight) / loss
            return np.log(loss), shares.data * (slopes - np.bincount(receivers, shares.data * slopes)[receivers])

        bounds = [(-_LARGEST_LOG_SHARE, _LARGEST_LOG_SHARE)] * len(logs)
        options: Any = {"maxiter": _TUNING_STEPS}
        best = minimize(log_loss, np.zeros(len(logs)), jac=True, method="L-BFGS-B", bounds=bounds, options=options).x
        set_shares(best)
        is_negligible = shares.data * np.diff(shares.indptr)[receivers] < _NEGLIGIBLE
        set_shares(np.where(is_negligible & (is_own | (not self.keeps_edges)), -np.inf, best))
        shares.eliminate_zeros()
        return shares

    def _of_sizes(
        self, shares: csr_array, self_weight: float, limit: float, paces: dict[int, Pace], variance: float
    ) -> Iterator[Candidate]:
        """Yields the candidates of some sizes with equal hops. `limit` is the distance of their equilibrium."""
        smallest = paces[min(paces)]
        edges = Edges.of(shares, self_weight, smallest.hops)
        noise = variance / np.array(list(paces))[:, None, None]
        hop = smallest.usual_hop
        most = min(MOST_TICKS, self._playable_ticks(smallest))
        length = min(_FIRST_HOPS * hop, most)
        while True:
            bias, spread = self.mixing.course(edges, int(length))
            by_size = np.sqrt(bias + spread * noise).mean(axis=2)
            recent = by_size[:, -HELD * hop - 1 :]
            has_settled = np.ptp(recent[-1]) <= 0.02 * recent[-1, -1] and recent[-1, -1] <= 1.5 * limit
            if length == most or has_settled or recent[-1].max() <= LEVELS[-1] * self.goal.target:
                break
            length = min(2 * length, most)

        for (size, pace), distances in zip(paces.items(), by_size, strict=True):
            if (playable := self._playable_ticks(pace)) <= length:
                distances = distances[: int(playable) + 1]
            else:  # The players could only be passing through the target.
                distances[-1] = max(distances[-HELD * hop - 1 :].max(), limit)
            ticks = np.arange(len(distances), dtype=np.float64)
            score = self.goal.score(
                distances, pace.start + ticks * pace.tick, ticks * pace.moves * len(pace.hops) * size
            )
            arrival = min(self.goal.arrivals(distances), default=len(distances) - 1)
            yield Candidate(shares, self_weight, size, pace, distances, arrival, score)

    def _playable_ticks(self, pace: Pace) -> float:
        """Returns the whole ticks within the length of the run, which may be infinite."""
        return float(
            np.floor(max(min(self.goal.moves / pace.moves, (self.goal.time_limit - pace.start) / pace.tick), 0))
        )
