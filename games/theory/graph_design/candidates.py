"""The weights of a graph, with the best self-weight and message size for each number of rounds."""

from collections.abc import Callable, Sequence
from itertools import islice
from typing import Any, NamedTuple

import numpy as np
from scipy.optimize import minimize
from scipy.sparse import csr_array, eye_array

from ...families.base import Array
from .links import Links
from .mixing import HELD, Mixing, held

SELF_WEIGHTS = (0.5, 0.4, 0.3, 0.25, 0.2, 0.15, 0.1, 0.05, 0.02)
"""The self-weights that are tried."""

MARGIN = 0.75
"""Of equally good settings, one that reaches this fraction of the target is preferred, since real models lag behind."""

SIZES = (100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000, 10_000, 20_000)
"""The rows of a message that are tried."""

_MOST_ROUNDS = 40

_TUNING_STEPS = 20
_FIRST_OWN_SHARE = 0.03
_LARGEST_LOG_SHARE = 3.0
"""The bound on the change of the logarithm of a share."""

_NEGLIGIBLE = 0.03
"""The fraction of a player's mean share below which an edge is not worth its messages."""


class Candidate(NamedTuple):
    """A graph with its settings.

    Arguments:
        shares: the share of each sender in each player's received rows, `[N, N]`; see `Mixing`.
        rounds: the rounds after which it reaches the target, or else comes no nearer.
        distance: the mean distance to the pooled data after these rounds.
    """

    shares: csr_array
    self_weight: float
    samples: int
    rounds: int
    distance: float

    @property
    def rows_per_round(self) -> int:
        """The rows that all players send in one round."""
        return int(senders_of(self.shares).sum()) * self.samples


def senders_of(shares: csr_array) -> Array:
    """Returns the number of each player's senders, `[N]`."""
    return np.asarray(np.diff(shares.indptr) - (shares.diagonal() > 0))


def shares_of(links: Links, rows: Array) -> csr_array:
    """Returns the shares in which each player weights its senders by their `rows`."""
    weights = np.where(links.any(axis=1, keepdims=True), links * rows, np.eye(len(rows)))
    return csr_array(weights / weights.sum(axis=1, keepdims=True))


def tuned_shares(mixing: Mixing, candidate: Candidate, rounds: int, variance: float, *, with_own: bool) -> csr_array:
    """Returns shares on these edges that lower the squared distance after some rounds.

    `variance` is that of one row. `with_own` lets players raise their self-weights, as a large site must.
    """
    shares = csr_array(candidate.shares + _FIRST_OWN_SHARE * with_own * eye_array(len(mixing.offsets)))
    shares.eliminate_zeros()
    receivers = shares.tocoo().row
    logs = np.log(shares.data)

    def set_shares(change: Array) -> None:
        weights = np.exp(logs + change)
        shares.data = weights / np.bincount(receivers, weights)[receivers]

    def log_loss(change: Array) -> tuple[float, Array]:
        set_shares(change)
        noise = variance / candidate.samples
        # The next round counts too, or the players could pass through the target and leave it again.
        now, then = (mixing.gradient(shares, candidate.self_weight, one, noise) for one in (rounds, rounds + 1))
        loss = now[0] + then[0]
        slopes = (now[1] + then[1]) / loss
        return np.log(loss), shares.data * (slopes - np.bincount(receivers, shares.data * slopes)[receivers])

    bounds = [(-_LARGEST_LOG_SHARE, _LARGEST_LOG_SHARE)] * len(logs)
    options: Any = {"maxiter": _TUNING_STEPS}
    set_shares(minimize(log_loss, np.zeros(len(logs)), jac=True, method="L-BFGS-B", bounds=bounds, options=options).x)
    is_negligible = shares.data * np.diff(shares.indptr)[receivers] < _NEGLIGIBLE
    set_shares(np.where(is_negligible, -np.inf, np.log(shares.data) - logs))
    shares.eliminate_zeros()
    return shares


class Grid(NamedTuple):
    """The settings among which a design chooses.

    Arguments:
        variance: returns the variance of one row of a message on a graph with these shares.
    """

    mixing: Mixing
    variance: Callable[[csr_array], float]
    self_weights: Sequence[float] = SELF_WEIGHTS
    sizes: Sequence[int] = SIZES

    def candidates(self, shares: csr_array, target: float) -> list[Candidate]:
        """Returns the `front` of the settings that reach the target on a graph, or else the one that comes nearest."""
        noise = self.variance(shares) / np.array(self.sizes)[:, None]
        reaching = []
        nearest = []
        for self_weight in self.self_weights:
            distances = self._distances(shares, self_weight, noise, target)
            if distances.min() <= target < (limit := self.mixing.limit(shares, self_weight)):
                distances = np.maximum(distances, limit)  # The players would only pass through the target.
            for rounds, by_size in enumerate(held(distances)[:-HELD], 1):
                for size in np.flatnonzero(by_size <= target)[:1]:
                    reaching.append(Candidate(shares, self_weight, self.sizes[size], rounds, by_size[size]))
            final = distances[-HELD:, -1].max()
            nearest.append(Candidate(shares, self_weight, self.sizes[-1], len(distances), final))
        return front(reaching, target) or [min(nearest, key=lambda one: one.distance)]

    def _distances(self, shares: csr_array, self_weight: float, noise: Array, target: float) -> Array:
        """Returns the distance by round and size, until it has settled or the smallest size has held the target."""
        distances: list[Array] = []
        for bias, variance in islice(self.mixing.course(shares, self_weight), _MOST_ROUNDS):
            distances.append(np.sqrt(bias + variance * noise).mean(axis=1))
            recent = np.array(distances[-HELD - 1 :])
            has_settled = np.ptp(recent[:, -1]) <= 1e-2 * recent[-1, -1]
            if len(recent) > HELD and (has_settled or recent[:, 0].max() <= target):
                break
        return np.array(distances)

    def on_links(self, links: Links, rows: Array, target: float) -> list[Candidate]:
        """Returns the candidates on a graph, with shares by rows, and with shares that are tuned for fewer rounds."""
        found = self.candidates(shares_of(links, rows), target)
        fastest = found[0]
        for rounds in {min(max(fastest.rounds - fewer, 1), 8) for fewer in (0, 1)}:
            shares = tuned_shares(
                self.mixing, fastest, rounds, self.variance(fastest.shares), with_own=len(self.self_weights) > 1
            )
            found += self.candidates(shares, target)
        return found


def front(candidates: Sequence[Candidate], target: float) -> list[Candidate]:
    """Returns the candidates that send fewer rows in a round than all faster ones, the fastest first.

    On any network, the best time and the fewest bytes are among them. Within the `MARGIN`, the highest self-weight is
    taken, because it amplifies the error of a real model least.
    """

    def order(one: Candidate) -> tuple[float, ...]:
        return one.rounds, one.rows_per_round, max(one.distance, MARGIN * target), -one.self_weight

    best: list[Candidate] = []
    for one in sorted(candidates, key=order):
        if not best or one.rows_per_round < best[-1].rows_per_round:
            best.append(one)
    return best
