"""The closed-form equilibrium of a game of exponential families, and the distance of a state from it."""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np

from ...topology import self_weights, solve_listening
from ...topology._support.reprs import short_repr
from ...topology.graph import names_of
from ...topology.matrices import left_eigenvector
from ..adversaries import Near, Verifier
from ..families.base import Array, ExponentialFamily
from ..game import Game, common_family, message_rows, specs_of
from ..gossip import Memory
from ..player_spec import PlayerSpec
from ..training_weights import drawing_noise, lacks_fixed_equilibrium, learned_weights, own_rows, unreached_players
from .coverage import not_covered

_DENSE = 2000
"""The largest number of players for which the weight matrix W is stored as a dense array."""

_ROWS, _NUMBERS = 20_000, 4_000_000
"""The sample sizes for estimating the effect of a verifier by simulation.

`_ROWS` is the maximum number of rows per player, and `_NUMBERS` is the target for the total number of values.
"""

_MOST_RESPONSES, _SETTLED, _STILL = 2000, 20, 1e-4
"""The stopping rule of the best-response iteration in games with verifiers.

`_MOST_RESPONSES` is the maximum number of iterations. The iteration has converged when the relative change over the
last `_SETTLED` iterations is at most `_STILL`.
"""

_POOLED = 2000
"""If players keep and pool all rows, this many rounds are computed to find the limit of the game.

After this many rounds the players agree, up to an error that they have in common.
"""


class NoClosedFormError(ValueError):
    """The equilibrium of a game has no closed form; `ClosedForm.of` lists the causes.

    It differs from `GameError`, as such a game can be played. The metrics that need the closed form are then missing
    (null), and the other metrics are unaffected.
    """


def equilibrium(game: Game) -> Array:
    """Returns the mean parameters μ* of the N players at the unique Nash equilibrium, `[N, d]`.

    They are μ* = (I − W)⁻¹ D μ̂. Here W holds the weights of messages, the diagonal matrix D holds the weights of the
    private rows, and μ̂ holds the d smoothed mean statistics of each player's private rows.

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025, for the game.

    Raises:
        NoClosedFormError: see `ClosedForm.of`.
    """
    return ClosedForm.of(game).equilibrium


def regrets(game: Game, state: Array) -> Array:
    """Returns the regret of each player in nats, `[N]`, at the mean parameters `state`, `[N, d]`."""
    closed_form, state = ClosedForm.of(game), np.asarray(state, np.float64)
    expected = closed_form.anchors.shape
    if state.shape != expected:
        raise ValueError(f"state has shape {state.shape}, expected mean parameters {expected} (players, statistics)")
    return closed_form.regrets(state)


def nash_gap(game: Game, state: Array) -> float:
    """Returns the largest regret in nats at the mean parameters `state`, `[N, d]`. It is 0 only at equilibrium."""
    return float(regrets(game, state).max())


def nash_conv(game: Game, state: Array) -> float:
    """Returns the sum of the regrets in nats (OpenSpiel's NashConv) at the mean parameters `state`, `[N, d]`."""
    return float(regrets(game, state).sum())


@dataclass(frozen=True, eq=False)
class ClosedForm:
    """The equilibrium, best responses and regrets of one game in closed form. Build it once and reuse it.

    Arguments:
        family: the family that all players share.
        listening: the matrix W of message weights, `[N, N]`, dense or sparse. Row i is the receiver.
        self_weights: the weight α_ii of each player's private data, `[N]`.
        anchors: μ̂, the smoothed mean statistics of the private data, `[N, d]`.
        start: the mean parameters μ before the first move, `[N, d]`.
        verifiers: the verifier of each receiver; empty if no player has one.
        drawn: the covariance of the resampling noise, averaged over the statistics, `[N, N]`; None if no player has a
            stream of new rows. Resampling private rows at each move adds this noise to the best responses.
        limit: the equilibrium μ*, `[N, d]`, of a game in which the weight of the private rows tends to 0. In such a
            game W alone does not determine the equilibrium. It is None for other games.
    """

    family: ExponentialFamily
    listening: Any
    self_weights: Array
    anchors: Array
    start: Array
    verifiers: tuple[Verifier | None, ...] = ()
    drawn: Array | None = None
    limit: Array | None = None

    __repr__ = short_repr

    @staticmethod
    def of(game: Game) -> ClosedForm:
        """Returns the closed form of a game.

        Raises:
            NoClosedFormError: a player has no exponential family, the families differ, no real data reaches a player, a
                weighting rule changes the weights, or a verifier's score is not known before play.
        """
        require_fixed_weights(game)
        if not game.anchored and (lost := unreached_players(game)):
            raise NoClosedFormError(f"there is no unique equilibrium: no real data reaches {names_of(lost)}")
        specs = specs_of(game)
        if any(spec.model is not None for spec in specs):
            raise NoClosedFormError("a player is not an exponential family: the equilibrium has no closed form")
        if (family := common_family(game)) is None:
            raise NoClosedFormError("players have different families: the equilibrium has no closed form")
        anchors, start = anchors_and_start(specs, family)
        own, listening = learned_weights(game, sparse=len(specs) > _DENSE)
        noise = drawing_noise(game, family, anchors)
        drawn = None if noise is None else noise * np.outer(own, own)
        verifiers = tuple(s.verifier for s in specs)
        if any(v is not None and not isinstance(v.score, Near) for v in verifiers):
            raise NoClosedFormError("a verifier depends on its player's model, so the equilibrium has no closed form")
        verifiers = verifiers if any(verifiers) else ()
        limit = None
        if any(spec.gossip.weights == "rows" for spec in specs) and not (own > 0).all():
            limit = _pooled_limit(game, listening, anchors)
        return ClosedForm(family, listening, own, anchors, start, verifiers, drawn, limit)

    def _require_equilibrium(self) -> None:
        """Raises `NoClosedFormError` if the iteration that seeks the equilibrium with verifiers does not converge."""
        if self.verifiers:
            _ = self.equilibrium

    @cached_property
    def known_variances(self) -> dict[Hashable, Array]:
        """A cache of the results of `message_noise.message_variances`, keyed by the message settings."""
        return {}

    @cached_property
    def equilibrium(self) -> Array:
        """The players' mean parameters μ* at the equilibrium, `[N, d]`.

        They are μ* = (I − W)⁻¹ D μ̂, where W is `listening`, D is the diagonal matrix of `self_weights`, and μ̂ is
        `anchors`.

        With verifiers, the equilibrium is the fixed point of `best_response`. The fixed point is found by iteration
        from `start`.
        """
        if self.limit is not None:
            return self.limit
        if self.verifiers:
            # Dropping a row is discontinuous, so the responses never settle exactly. The last ones are averaged.
            mu, path = self.start, list[Array]()
            for _ in range(_MOST_RESPONSES):
                path.append(mu := self.best_response(mu))
                if len(path) > _SETTLED and np.abs(mu - path[-_SETTLED]).max() <= _STILL * (1 + np.abs(mu).max()):
                    return np.asarray(np.mean(path[-_SETTLED:], axis=0), np.float64)
            raise NoClosedFormError("the best-response iteration does not converge with these verifiers")
        anchored = self.self_weights[:, None] * self.anchors
        if isinstance(self.listening, np.ndarray):
            return np.asarray(np.linalg.solve(np.eye(len(anchored)) - self.listening, anchored), np.float64)
        return solve_listening(self.listening, anchored)

    @cached_property
    def _anchored(self) -> Array:
        """D μ̂, the part of each best response that comes from the private rows, `[N, d]`."""
        return self.self_weights[:, None] * self.anchors

    def best_response(self, mu: Array) -> Array:
        """Returns each player's best response: the mean parameters that best fit its training mixture, `[N, d]`.

        The best response of player i is m_i = α_ii μ̂_i + Σ_j α_ij μ_j. Here α holds the weights of the graph, μ̂_i the
        mean statistics of the private rows, and μ_j the mean parameters of sender j.

        With verifiers, the rows of sender j are filtered by the verifier of receiver i, and μ_j is replaced by the mean
        statistics of the rows that pass. If no row passes, the weight of j is redistributed among the receiver's other
        sources.
        """
        response: Array
        if not self.verifiers:
            response = np.asarray(self.listening @ mu)
            response += self._anchored
            return response
        response = self._anchored.copy()
        total = self.self_weights.copy()
        for verifier in dict.fromkeys(self.verifiers):
            listeners = [i for i, own in enumerate(self.verifiers) if own == verifier]
            heard, passed = mu, np.ones(len(mu), bool)
            if verifier is not None:
                rows = int(np.clip(_NUMBERS // mu.size, _ROWS // 20, _ROWS))
                heard = np.stack([passing_mean(self.family, one, verifier, rows) for one in mu])
                passed = ~np.isnan(heard[:, 0])
            response[listeners] += self.listening[listeners] @ np.where(passed[:, None], heard, 0.0)
            total[listeners] += self.listening[listeners] @ passed
        weighed = total[:, None] > 0  # a player with no private or passing rows keeps its parameters
        return np.where(weighed, response / np.where(weighed, total[:, None], 1.0), mu)

    def regrets(self, mu: Array) -> Array:
        """Returns each player's regret, the log-likelihood that it would gain from a best response, `[N]`.

        The regret is max_θ L_i − L_i(θ_i) = KL(p_{m_i} ‖ p_{μ_i}). Here L_i is the expected log-likelihood on player
        i's training mixture, θ_i and μ_i are its current natural and mean parameters, and m_i is its best response.
        Negative rounding errors are clipped to 0.
        """
        return np.maximum(self.family.kl(self.best_response(mu), mu), 0.0)

    def utilities(self, mu: Array) -> Array:
        """Returns each player's utility in nats, `[N]`.

        The utility is U_i = ⟨θ_i, m_i⟩ − A(θ_i). Here θ_i are the natural parameters for the player's mean parameters
        μ_i, m_i is its best response, and A is the log-partition function.

        U_i is the expected log-likelihood of player i on its training mixture, Σ_j α_ij E_j log p_i(x), without the
        mean of the log base measure log h(x). The player cannot change that mean. The gain from a best response is the
        regret, so U_i = A*(m_i) − KL(p_{m_i} ‖ p_{μ_i}). Because θ is infinite on the boundary, U_i is computed from
        the reference distribution r as U(r) + KL(p_{m_i} ‖ p_r) − KL(p_{m_i} ‖ p_{μ_i}). The utility is −∞ if the
        player's model gives probability 0 to rows of its mixture, and NaN if m_i is degenerate.
        """
        family, response = self.family, self.best_response(mu)
        theta = family.natural(family.reference)
        with np.errstate(invalid="ignore"):
            gained = family.kl(response, family.reference) - family.kl(response, mu)
        return np.asarray(response @ theta - family.log_partition(theta) + gained, np.float64)

    def errors(self, mu: Array) -> Array:
        """Returns each player's error, which is the root mean square of μ_i − μ*_i over the statistics, `[N]`."""
        return row_rms(mu - self.equilibrium)


def require_fixed_weights(game: Game) -> None:
    """Raises `NoClosedFormError` if a weighting rule leaves the game without a fixed equilibrium to compare with.

    `lacks_fixed_equilibrium` describes when this is the case. The error is also raised for a feature that the theory
    does not cover, because such a feature may move the equilibrium.
    """
    if reason := not_covered(game):
        raise NoClosedFormError(reason)
    if lacks_fixed_equilibrium(game):
        raise NoClosedFormError(
            "a weighting rule changes the weights during play, so the equilibrium of the graph's weights does not apply"
        )


def anchors_and_start(specs: Sequence[PlayerSpec], family: ExponentialFamily) -> tuple[Array, Array]:
    """Returns the players' smoothed private statistics μ̂ and their initial mean parameters μ, each `[N, d]`.

    All players must fit the exponential family `family`.
    """
    anchors = np.stack([spec.private_mean() for spec in specs])
    start = anchors.copy()
    for k, spec in enumerate(specs):
        if (initial := spec.initial_mean()) is not None:
            start[k] = initial
    return anchors, start


def passing_mean(family: ExponentialFamily, mu: Array, verifier: Verifier, n: int = _ROWS) -> Array:
    """Estimates the mean statistics, `[size]`, of the rows that a verifier keeps. The rows are sampled from p_μ.

    The estimate is for the limit of long messages. It is computed from n rows that are sampled with a fixed seed.

    The result is NaN if no row passes.

    >>> from nashgossip.games import Gaussian
    >>> from nashgossip.games.adversaries import Near
    >>> half = passing_mean(Gaussian((1,)), np.array([1.0]), Verifier(Near(point=-1e6)))  # the smaller half
    >>> bool(abs(half[0] - (1 - np.sqrt(2 / np.pi))) < 0.01)
    True
    """
    rows = family.sample(mu, n, np.random.default_rng(0))
    kept = verifier.passes(rows)
    return family.mean_statistics(rows.select(kept)) if kept.any() else np.full(len(mu), np.nan)


def is_of_bits(closed_form: ClosedForm) -> bool:
    """Returns whether every statistic with the mean μ has the variance μ (1 − μ), at the equilibrium.

    This is the case for binary and categorical variables.
    """
    mu = closed_form.equilibrium
    return bool(np.allclose(closed_form.family.variance(mu), mu * (1 - mu)))


def rms(values: Array | None) -> float | None:
    """Returns the root mean square, or None if `values` is None."""
    return None if values is None else root_mean_square(values)


def root_mean_square(values: Array) -> float:
    """Returns the root mean square of all values."""
    return float(np.sqrt((values**2).mean()))


def row_rms(values: Array) -> Array:
    """Returns the root mean square of each row of `values`, `[N, d]`. The result has one number per player, `[N]`."""
    roots: Array = np.sqrt((values**2).mean(axis=-1))
    return roots


def _pooled_limit(game: Game, listening: Array, anchors: Array) -> Array:
    """Returns the limit of the mean parameters μ, `[N, d]`, if players keep all rows and give them equal weight.

    Suppose that player i has R_i private rows and receives h_i rows per round, and let P be the matrix of neighbour
    weights. Then μ_i(t) = (R_i μ̂_i + h_i Σ_{s<t} (Pμ(s))_i) / (R_i + t h_i). The players reach consensus. After t
    rounds the remaining change of πᵀμ is of order 1/t, where π is the left eigenvector of P.

    Raises:
        NoClosedFormError: not all players pool their rows, or consensus is not guaranteed.
    """
    specs = specs_of(game)
    weights = left_eigenvector(listening, 1.0)
    pools = all(s.gossip.weights == "rows" and s.gossip.keeps == Memory() for s in specs)
    if not (pools and (weights > 0).all() and np.allclose(weights @ listening, weights)):
        raise NoClosedFormError("the weight of some players' private rows tends to 0, and the limit has no closed form")
    heard = (listening > 0) @ message_rows(game)
    share = (own_rows(game) * (self_weights(game.graph) > 0) / heard)[:, None]
    mu, total = anchors, np.zeros_like(anchors)
    for t in range(1, _POOLED + 1):
        total = total + listening @ mu
        mu = (share * anchors + total) / (share + t)
    return np.tile(weights @ mu / weights.sum(), (len(specs), 1))
