"""The long-run mean of a game whose graph keeps changing, and the fluctuation around it.

In round t, player i trains on its private rows with the weight d_i(t) and on messages with the weights W(t):

    μ(t) = A(t) μ(t − 1) + η d(t) μ̂ + η W(t) ε(t),    A(t) = I − η + η W(t),

where ε is the noise of messages. The mean parameters μ never converge. Their error is measured from their time
average, so the noise floor includes the fluctuation from the changing graphs. docs/explanation/theory.md derives the
formulas.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

import numpy as np

from ...topology import listening_matrix, self_weights
from ...topology.changing import Recurrence
from ...topology.matrices import dense_radius
from ...topology.recurring import Cycle, Draws
from ..families.base import Array
from ..game import Game, decreasing_steps, specs_of, step_sizes
from .covariance import lyapunov_series, solve_affine
from .equilibrium import ClosedForm, is_of_bits, rms
from .error_process import dense_update
from .message_noise import effective_rows
from .prediction import Mode, Prediction, is_measurable
from .schedule import Schedule

MOST_PLAYERS = 1000
"""The largest number of players for which the long run is predicted, because the prediction uses dense matrices."""

_MOST_ENTRIES = 20_000_000
"""The size limit for predicting the long run of a repeating sequence of graphs.

The size is the number of rounds in one period times the squared number of players.
"""

_ROUNDING = 1e-9


@dataclass(frozen=True, eq=False)
class LongRun:
    """The predicted behaviour of a game whose graph keeps changing.

    The players' mean parameters μ do not converge, so their error is measured from their long-run mean over time.

    Arguments:
        closed_form: the closed form of the game with the weights averaged over time. Its attribute `equilibrium` is the
            long-run mean m, `[N, d]`.
        prediction: the predicted convergence rate and noise floor. The floor is the root mean square of μ − m.
    """

    closed_form: ClosedForm
    prediction: Prediction

    def regrets(self, mu: Array) -> Array:
        """Returns each player's regret with respect to the time average of its training data, `[N]`.

        The regret is KL(p_{m_i} ‖ p_{μ_i}), where m_i holds the mean statistics of that data, and μ_i is row i of `mu`.
        """
        return np.maximum(self.closed_form.family.kl(self.closed_form.equilibrium, mu), 0.0)


def long_run_in_rounds(
    game: Game, closed_form: ClosedForm, recurrence: Recurrence, rounds: int, schedule: Schedule
) -> LongRun | None:
    """Predicts the long-run behaviour of synchronous rounds in which every message arrives in time.

    Arguments:
        closed_form: the closed form of the game with the weights averaged over time.
        rounds: the number of rounds for which each graph applies.
        schedule: the schedule that the engine would have on a fixed graph.

    Returns:
        The prediction, or None if no formula applies. There is no formula for other schedules, for gossip other than
        plain push, and for random graphs other than a new regular graph or matching in each round.
    """
    specs = specs_of(game)
    plain = all(
        not (s.stream or s.commons or s.gossip.echo or s.gossip.fan_out) and s.gossip.weights == "alpha" for s in specs
    )
    decreasing = decreasing_steps(game)
    if not (plain and schedule.clock == "rounds" and schedule.prompt) or decreasing.any() != decreasing.all():
        return None
    if isinstance(recurrence, Cycle):
        if rounds * len(recurrence.graphs) * len(specs) ** 2 > _MOST_ENTRIES:
            return None
        weights = round_weights([G for G in recurrence.graphs for _ in range(rounds)])
        own, w = (np.mean(part, axis=0) for part in zip(*weights, strict=True))
        closed_form = replace(closed_form, self_weights=own, listening=w)
    elif isinstance(recurrence, Draws) and _independent_rounds(recurrence, rounds):
        draws = recurrence
    else:
        return None
    if decreasing.all():  # Ever smaller steps average over all graphs, and over the noise.
        return long_run_of(closed_form, closed_form.equilibrium, np.zeros(len(specs)), None, schedule, "formula")

    eta = step_sizes(game)
    if isinstance(recurrence, Cycle):
        if (orbit := _periodic(game, closed_form, weights, eta, fresh=schedule.fresh)) is None:
            return None
        mean, moments, rate = orbit
        steps = [dense_update(eta, w) for _, w in weights]
    else:
        mean, step = closed_form.equilibrium, dense_update(eta, closed_form.listening)
        if (solved := _independent(game, closed_form, draws, eta, fresh=schedule.fresh)) is None:
            return None
        moments, rate = solved, _log_radius(step)
        # If the sums of the columns are the same in the mean graph and in one of the draws, they are so in all.
        steps = [step, dense_update(eta, listening_matrix(recurrence.sequence(0).graphs[0]))]
    result = long_run_of(closed_form, mean, np.diag(moments), rate, schedule, "formula")
    mode = _average_mode(steps, closed_form.start - mean, moments)
    return replace(result, prediction=replace(result.prediction, mode=mode))


def long_run_of(
    closed_form: ClosedForm,
    mean: Array,
    squares: Array,
    rate: float | None,
    schedule: Schedule,
    method: Literal["formula", "simulation"],
) -> LongRun:
    """Builds a `LongRun` from the long-run mean, `[N, d]`, and the mean square error of each player, `[N]`."""
    floors, radius = np.sqrt(np.maximum(squares, 0.0)), dense_radius(closed_form.listening)
    prediction = Prediction(replace(schedule, known=False), radius, rate, rate, floors, rms(floors), long_run=method)
    return LongRun(replace(closed_form, limit=mean), prediction)


def round_weights(graphs: Sequence[Any]) -> list[tuple[Array, Array]]:
    """Returns the training weights for each round of a repeating sequence of graphs.

    The result has one pair for each round, which holds the self-weights d(t), `[N]`, and the message weights W(t),
    `[N, N]`.

    The messages of a round were sent along the graph of the previous round, and have its weights; see
    `games.former_edges`.
    """
    matrices = {id(G): (self_weights(G), listening_matrix(G)) for G in {id(G): G for G in graphs}.values()}
    return [matrices[id(G)] for G in (graphs[-1], *graphs[:-1])]


def _log_radius(step: Array) -> float | None:
    radius = dense_radius(step)
    return float(np.log(radius)) if radius > _ROUNDING else None


def _message_noise(game: Game, closed_form: ClosedForm) -> tuple[Array, Array]:
    """Returns the two coefficients that give the variance of each player's messages, `[N]` each.

    The coefficients are 1/n and κ/n, where n is the effective sample size. A message has the variance (V(E μ) − κ Var
    μ)/n, where V(μ) is the variance of one row under the sender's mean parameters μ. κ is 1 for independent rows of
    binary or categorical variables, and 0 otherwise.
    """
    inverse = 1 / effective_rows(game, closed_form)
    independent = np.array([not (spec.stratified or spec.balanced) for spec in specs_of(game)])
    return inverse, inverse * independent * is_of_bits(closed_form)


def _periodic(
    game: Game, closed_form: ClosedForm, weights: Sequence[tuple[Array, Array]], eta: Array, *, fresh: bool
) -> tuple[Array, Array, float | None] | None:
    """Computes the long-run behaviour of a game on a repeating sequence of graphs.

    Returns three values. The first is the long-run mean m. The second is a matrix, `[N, N]`, that holds the second
    moments of μ − m for each pair of players. The third is the convergence rate per round. Returns None if the equation
    for the covariance cannot be solved.
    """
    n, steps = len(eta), [dense_update(eta, w) for _, w in weights]
    inputs = [(eta * own)[:, None] * closed_form.anchors for own, _ in weights]
    period, gained, log_scale = np.eye(n), np.zeros_like(closed_form.anchors), 0.0
    for step, added in zip(steps, inputs, strict=True):
        period, gained = step @ period, step @ gained + added
        if (size := period.max()) > 0:  # The product of a long cycle would underflow.
            period, log_scale = period / size, log_scale + np.log(size)
    rate, period = _log_radius(period), period * np.exp(log_scale)
    orbit = [np.linalg.solve(np.eye(n) - period, gained)]  # E μ before each round
    for step, added in zip(steps[:-1], inputs, strict=False):
        orbit.append(step @ orbit[-1] + added)
    mean = np.mean(orbit, axis=0)
    inverse, feedback = _message_noise(game, closed_form)
    noise = [closed_form.family.variance(mu).mean(axis=-1) * inverse for mu in orbit]

    def follow(covariance: Array) -> tuple[Array, Array]:
        """Returns the covariance after one period of the graph sequence, and the mean covariance over that period."""
        total = np.zeros((n, n))
        for step, (_, w), plain in zip(steps, weights, noise, strict=True):
            heard, v = eta[:, None] * w, plain - feedback * np.diag(covariance)
            covariance = step @ covariance @ step.T + (np.diag(heard**2 @ v) if fresh else (heard * v) @ heard.T)
            total += covariance
        return covariance, total / len(steps)

    added, covariance = follow(np.zeros((n, n)))
    if not feedback.any():
        covariance = follow(lyapunov_series(period, added, tol=1e-16))[1]
    elif (start := solve_affine(lambda s: follow(s)[0] - added, added)) is not None:
        covariance = follow(start)[1]
    else:
        return None
    swing = sum((mu - mean) @ (mu - mean).T for mu in orbit) / (len(orbit) * mean.shape[1])
    return mean, covariance + swing, None if rate is None else (rate + log_scale) / len(steps)


def _independent_rounds(draws: Draws, rounds: int) -> bool:
    """Returns whether each round has a new regular graph or matching, as the formula of `_independent` requires."""
    all_use_own_data = draws.scheme == "equal" or all(draws.self_weights.values())
    return rounds <= 1 and draws.kind != "out" and all_use_own_data


def _independent(game: Game, closed_form: ClosedForm, draws: Draws, eta: Array, *, fresh: bool) -> Array | None:
    """Returns the second moments of μ − m for each pair of players, `[N, N]`. Here m is the long-run mean of μ.

    The formula applies if each round has a new random regular graph or a new random matching.

    The best response of player i is then μ̂_i + c_i Σ_j a_ij (z_j − μ̂_i). Here μ̂_i holds its private statistics, c_i
    is the weight of each of its edges, a is the adjacency matrix, and z_j is the message of player j.
    """
    n, mean = len(eta), closed_form.equilibrium
    gain = eta * (1 - np.array(list(draws.self_weights.values()))) / draws.shares
    step, heard = dense_update(eta, closed_form.listening), eta[:, None] * closed_form.listening
    p, *covariances = _edge_moments(n, draws.degree)
    inverse, feedback = _message_noise(game, closed_form)

    def drive(states: Array, v: Array, crossed: Array, private: Array) -> Array:
        """Returns the covariance between players that one round adds through message noise and the random graph.

        `v` holds the variance of each player's message. The other arguments are matrices of inner products: `states`
        among the players' mean parameters, `private` among their private statistics, and `crossed` between the two.
        """
        messages = states if fresh else states + np.diag(v)
        noise = np.diag(gain**2 * p * (v.sum() - v)) if fresh else (heard * v) @ heard.T
        return np.asarray(noise + np.outer(gain, gain) * _graph_variance(messages, crossed, private, *covariances))

    centre, zero = closed_form.anchors.mean(axis=0), np.zeros((n, n))
    m, anchors = ((x - centre) / np.sqrt(mean.shape[1]) for x in (mean, closed_form.anchors))
    v = closed_form.family.variance(mean).mean(axis=-1) * inverse
    return solve_affine(
        lambda s: step @ s @ step.T + drive(s, -feedback * np.diag(s), zero, zero),
        drive(m @ m.T, v, m @ anchors.T, anchors @ anchors.T),
    )


def _edge_moments(n: int, degree: int) -> tuple[float, float, float, float]:
    """Returns four moments of the indicator that an edge is present in a random regular graph.

    The moments are the mean of the indicator, its variance, and two covariances. The first covariance is with the
    indicator of an edge that shares a player, and the second is with the indicator of an edge that shares no player.

    The moments follow from the symmetry between players, and from the fixed degree and number of edges.
    """
    edges = n * degree // 2
    p = 2 * edges / (n * (n - 1))
    adjacent = p * (degree - 1) / max(n - 2, 1)
    disjoint = (p * (edges - 1) - 2 * (n - 2) * adjacent) * 2 / max((n - 2) * (n - 3), 1)
    return p, p - p**2, adjacent - p**2, disjoint - p**2


def _graph_variance(z: Array, h: Array, k: Array, same: float, adjacent: float, disjoint: float) -> Array:
    """Returns the covariance that the random choice of a graph causes between players, `[N, N]`.

    The entry for players i and k is Σ_jl Cov(a_ij, a_kl) ⟨z_j − μ̂_i, z_l − μ̂_k⟩, where a is the adjacency matrix and
    z contains the messages.

    Arguments:
        z, h, k: the inner products ⟨z_j, z_l⟩, ⟨z_j, μ̂_k⟩ and ⟨μ̂_i, μ̂_k⟩, `[N, N]` each.
        same, adjacent, disjoint: the covariance of the indicators of two edges if they are the same edge, if they share
            one player, and if they share no player.
    """
    n, zz, hh = len(z), np.diag(z), np.diag(h)
    # The inner products of z_j and of μ̂_i with u_k = Σ_{l≠k} (z_l − μ̂_k), and those of the u_k with each other.
    zu = z.sum(axis=1)[:, None] - z - (n - 1) * h
    ku = h.sum(axis=0)[:, None] - h.T - (n - 1) * k
    uu = zu.sum(axis=0) - zu - (n - 1) * ku
    mutual = z.T - hh - hh[:, None] + k  # j = k and l = i
    chain = np.diag(zu) - ku - mutual  # j = k and l ≠ i
    own = zz + h.sum(axis=0) - hh
    common = zz.sum() - own - own[:, None] + h + h.T + (n - 2) * k  # j = l
    result: Array = disjoint * uu + (adjacent - disjoint) * (common + chain + chain.T) + (same - disjoint) * mutual
    squares = zz.sum() - zz - 2 * (h.sum(axis=0) - hh) + (n - 1) * np.diag(k)
    np.fill_diagonal(result, adjacent * np.diag(uu) + (same - adjacent) * squares)
    return result


def _average_mode(steps: Sequence[Array], error: Array, moments: Array) -> Mode | None:
    """Returns the `Mode` that tracks the average error over all players, or None if that average is not usable.

    The average is usable if every round shrinks it by the same factor, and if it stays above the noise long enough for
    a run to measure its decay.
    """
    sums, vector = np.array([step.sum(axis=0) for step in steps]), np.full(len(error), len(error) ** -0.5)
    if np.ptp(sums) > _ROUNDING or not sums.min() > _ROUNDING:
        return None
    noise = float(np.sqrt(max(vector @ moments @ vector, 0.0) * error.shape[1]))
    mode = Mode(vector, float(np.log(sums.mean())), noise)
    return mode if is_measurable(mode, error) else None
