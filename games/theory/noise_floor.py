"""The noise floor of errors and regrets: by formula, by replay of a simulated schedule, and its limits."""

from collections import Counter
from collections.abc import Callable
from itertools import chain
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..families.base import Array
from ..game import Game, heard_by
from ..player_spec import Memory
from .equilibrium import ClosedForm, NoClosedFormError
from .replay import MoveLog, ReplayError, replay
from .schedule import Schedule

_MOST_PLAYERS = 1000
"""The most players whose covariance is solved for."""

_MOST_LIMITED = 300
"""The most players for which limits for every schedule are given."""

_DIRECT = 32
"""The most players whose covariance on clocks is solved for directly."""

_SMALL = 300
"""The most players whose covariance in rounds SciPy solves for."""

_ROUNDING = 1e-16

_SPARSE = 200
"""W of more players than this is held sparse."""

# GMRES: relative tolerance, vectors kept between restarts, restarts.
_TOLERANCE, _KEPT, _RESTARTS = 1e-10, 30, 20

_MOST_MOVES = 10_000
"""Moves of all players together that are made up."""

_FEWEST, _MOST = 50, 400
"""Moves that are made up of each player, of which the second half counts."""


def stationary_covariance(
    eta: Array, noise: Array, w: Any, schedule: Schedule, drawn: Array | None = None
) -> Array | None:
    """S, the stationary covariance over players of one coordinate of μ − μ*, where everything arrives at once.

    Arguments:
        eta: step sizes, `[N]`.
        noise: v_j, variance of the mean of a message of j, `[N]`.
        w: W, `[N, N]`, dense or sparse.
        schedule: the schedule, of which only the clock counts, and whether batches are fresh.
        drawn: covariance that private rows add which each move draws anew, see `ClosedForm`.

    Returns:
        `[N, N]`; None for more than 1,000 players, and where moves of different times draw the same rows.
    """
    if len(eta) > _MOST_PLAYERS:
        return None
    dense = w if isinstance(w, np.ndarray) else w.toarray()
    drawn = np.zeros_like(dense) if drawn is None else drawn
    if schedule.clock == "rounds":
        return _rounds(eta, noise, dense, drawn, fresh=schedule.fresh)
    if np.count_nonzero(drawn) > np.count_nonzero(np.diag(drawn)):
        return None
    return _clocks(eta, noise, dense, np.diag(drawn), fresh=schedule.fresh)


def _rounds(eta: Array, noise: Array, w: Array, drawn: Array, *, fresh: bool) -> Array | None:
    """S = W_η S W_ηᵀ + Q, Q = η² W diag(v) Wᵀ for broadcast batches, η² diag(Σ_j w_ij² v_j) for fresh ones.

    Private rows that are drawn anew add η² times their covariance to Q.
    """
    from scipy.linalg import solve_discrete_lyapunov

    heard = drawn + (np.diag(w**2 @ noise) if fresh else (w * noise) @ w.T)
    step, covariance = np.diag(1 - eta) + eta[:, None] * w, eta[:, None] * heard * eta
    if len(eta) <= _SMALL:
        return np.asarray(solve_discrete_lyapunov(step, covariance), np.float64)
    return lyapunov_series(step, covariance, tol=_ROUNDING)


def lyapunov_series(step: Array, drive: Array, *, tol: float) -> Array:
    """S = Σ_t A^t Q A^tᵀ for A = `step` and Q = `drive`, `[N, N]` each, until terms are below the share `tol` of it.

    Each pass doubles the number of terms. It needs products of matrices alone, where SciPy's solver needs eigenvalues.

    Source: Smith, *Matrix equation XA + BX = C*, 1968.
    """
    covariance = drive
    while (more := step @ covariance @ step.T).max() > tol * covariance.max():
        covariance, step = covariance + more, step @ step
    return covariance


def _clocks(eta: Array, noise: Array, dense: Array, drawn: Array, *, fresh: bool) -> Array | None:
    """S on Poisson clocks with instant delivery: mailboxes hold z_ij = e_j + ε_ij, ε_ij the noise of j's last batch.

    G_ik = Σ_j w_ij E ε_ij e_k is closed, `_heard_noise`. Then, for i ≠ k,
    (η_i + η_k) S_ik = η_i (WS + G)_ik + η_k (WS + G)_ki, and
    (2 − η_i) S_ii = 2 (1 − η_i)(WS + G)_ii + η_i (WSWᵀ + 2WGᵀ)_ii + η_i (Σ_j w_ij² v_j + d_i), with d_i the variance
    of private rows that are drawn anew.
    """
    from scipy.sparse import csr_array

    w: Any = dense if len(eta) <= _SPARSE else csr_array(dense)
    heard = _heard_noise(dense, eta, noise, fresh=fresh)
    diagonal = np.diag_indices(len(eta))
    rates = eta[:, None] + eta

    def pull(ws: Array, own: Array) -> Array:
        """The right sides from WS or G, and the part of the diagonal that is quadratic in W."""
        s: Array = (eta[:, None] * ws + (eta[:, None] * ws).T) / rates
        s[diagonal] = (2 * (1 - eta) * np.diag(ws) + eta * own) / (2 - eta)
        return s

    def linear(s: Array) -> Array:
        ws = np.asarray(w @ s)
        return pull(ws, (w * ws).sum(axis=1))

    return _fixed_point(linear, pull(heard, 2 * (w * heard).sum(axis=1) + (w**2) @ noise + drawn))


def _heard_noise(w: Array, eta: Array, noise: Array, *, fresh: bool) -> Array:
    """G of `_clocks`, `[N, N]`.

    c_k = E ε_ij e_k is 0 for k = j, which forgets e and makes new noise at once. Others take it in when they move and
    lose it when j does: (1 + η_k) c_k − η_k Σ_{l≠j} w_kl c_l = η_k w_kj v_j for all k that hear this ε. With
    K = I + diag(η) − diag(η) W its solution is that of K without row and column j,
    c_k = (K⁻¹r)_k − K⁻¹_kj (K⁻¹r)_j / K⁻¹_jj.
    """
    k = np.linalg.inv(np.diag(1 + eta) - eta[:, None] * w)
    scaled = k / np.diag(k)  # K⁻¹_kj / K⁻¹_jj
    if fresh:
        drive = w**2 * noise
        g = eta[:, None] * (drive.sum(axis=1)[:, None] * k.T - (drive * k.T) @ scaled.T)
        return np.asarray(g, np.float64)
    response = k @ (eta[:, None] * w)
    c = (response - scaled * np.diag(response)) * noise  # [k, j]
    return np.asarray(w @ c.T, np.float64)


def simulate_schedule(game: Game, closed_form: ClosedForm, schedule: Schedule) -> Array | None:
    """The noise floor of each player under any schedule of clocks, delays and losses, `[N]`, to a per cent or two.

    Moves and messages are made up, always the same ones, and replayed. No model plays: a move needs to know only which
    message of each neighbour was the newest. The floor is the root mean square of the noise in the second half.

    Returns:
        None where no replay tells the noise, as of players with a defence, and for more than 200 players.
    """
    players, rng = game.players, np.random.default_rng(0)
    moves = min(_MOST_MOVES // len(players), _MOST)
    if moves < _FEWEST or not schedule.known:
        return None
    times = np.tile(np.arange(1.0, moves + 1), (len(players), 1))
    if schedule.clock == "poisson":
        times = np.cumsum(rng.exponential(size=times.shape), axis=1)
    place = {player: k for k, player in enumerate(players)}
    senders = [sorted(place[j] for j in heard_by(game.graph, i, game.specs[i].gossip)[1]) for i in players]
    # A publication is one message, or with fresh batches one for each listener, numbered in the order of listeners.
    batches = Counter(chain(*senders)) if schedule.fresh else dict.fromkeys(place.values(), 1)
    log, offsets, numbers = MoveLog(len(players)), [0] * len(players), np.arange(1, moves + 1)
    for i in range(len(players)):
        heard = []
        for j in senders[i]:
            newest = numbers - 1 if i == j else _newest(times[i], times[j], schedule, rng)  # an echo is never late
            heard.append(np.where(newest < 0, -1, newest * batches[j] + offsets[j]))
            if schedule.fresh:
                offsets[j] += 1
        log.add(i, np.stack([numbers, 0 * numbers, numbers * batches[i], *heard], axis=1).astype(np.int32))
    record_times = np.arange(1.0, times[:, -1].min())
    records = np.stack([np.searchsorted(own, record_times, "right") for own in times], axis=1)
    try:
        replayed = replay(game, log, records, closed_form=closed_form)
    except ReplayError:
        return None
    return np.asarray(np.sqrt(replayed.variances[len(record_times) // 2 :].mean(axis=0)), np.float64)


def _newest(listening: Array, speaking: Array, schedule: Schedule, rng: np.random.Generator) -> NDArray[np.int64]:
    """The newest publication of a speaker that a listener has at each of its moves; -1 for none."""
    arrives = np.flatnonzero(rng.random(len(speaking) + 1) < schedule.delivery)
    sent = np.concatenate([[0.0], speaking])[arrives]
    latest = np.searchsorted(sent + schedule.delay, listening, "left")  # what comes at the very moment is too late
    return np.concatenate([[-1], arrives])[latest]


def floor_limits(game: Game) -> tuple[float, float] | None:
    """Between which root mean squares the error of all players settles, whatever the clocks, delays and losses.

    No schedule settles below the solution s of (2 − η) s = η (W∘W)(s + v), which is reached as messages become so old
    that they have nothing in common. None settles above the fixed point of T_ik = max((WT)_ik, (WT)_ki),
    T_ii = (WT)_ii + v_i, see docs/theory.md.

    Returns:
        None of more than 300 players, without closed form, with steps that change, an echo, or streams of new rows.
    """
    specs = [game.specs[p] for p in game.players]
    if len(specs) > _MOST_LIMITED or any(
        spec.step.horizon is not None or spec.stream is not None or spec.gossip.echo for spec in specs
    ):
        return None
    try:
        closed_form = ClosedForm.of(game)
    except NoClosedFormError:
        return None
    if closed_form.limit is not None:
        return None
    w, eta = np.asarray(closed_form.listening), np.array([spec.step.size for spec in specs])
    noise = closed_form.family.variance(closed_form.equilibrium).mean(axis=-1) / [spec.samples for spec in specs]
    independent = eta[:, None] * w**2
    lower = np.linalg.solve(np.diag(2 - eta) - independent, independent @ noise)
    upper, last = np.diag(noise), np.zeros_like(w)
    while np.abs(upper - last).max() > _TOLERANCE * upper.max():
        last, heard = upper, w @ upper
        upper = np.maximum(heard, heard.T)
        upper[np.diag_indices_from(upper)] = np.diag(heard) + noise
    return float(np.sqrt(lower.mean())), float(np.sqrt(np.diag(w @ upper).mean()))


def _fixed_point(linear: Callable[[Array], Array], constant: Array) -> Array | None:
    """X with X = L(X) + C: directly for small matrices, else by GMRES; None where that does not converge.

    Arguments:
        linear: L, a linear map of matrices `[n, n]`.
        constant: C, `[n, n]`.
    """
    from scipy.sparse.linalg import LinearOperator, gmres

    shape, size = constant.shape, constant.size

    def residual(x: Array) -> Array:
        return x.reshape(-1) - linear(x.reshape(shape)).reshape(-1)

    if len(constant) <= _DIRECT:
        matrix = np.stack([residual(unit) for unit in np.eye(size)], axis=1)
        try:
            return np.asarray(np.linalg.solve(matrix, constant.reshape(-1)).reshape(shape), np.float64)
        except np.linalg.LinAlgError:
            return None
    operator: Any = LinearOperator((size, size), matvec=residual, dtype=np.float64)
    solution, info = gmres(operator, constant.reshape(-1), rtol=_TOLERANCE, restart=_KEPT, maxiter=_RESTARTS)
    return np.asarray(solution, np.float64).reshape(shape) if info == 0 else None


_MOST_SENDERS = 50
"""The covariance is solved for once for each sender."""

_MOST_STATISTICS = 100
"""Beyond, statistics count as independent of each other."""


def expected_regrets(game: Game, schedule: Schedule | None = None) -> Array | None:
    """½ tr(V_i⁻¹ Cov(μ_i − m_i)) at the equilibrium, to which the regret of player i expands: `[N]`, in nats.

    With S the stationary covariance over players of μ − μ*, that of μ − m is (I − W) S (I − W)ᵀ. It is a sum over
    senders j, whose messages bring noise of covariance V_j / n_j.

    Arguments:
        game: of one exponential family.
        schedule: rounds if left out.

    Returns:
        None of more than 50 players, of steps that decrease, messages that are late or remembered, weights that change,
        rows that are drawn anew, and verifiers.

    Raises:
        NoClosedFormError: the game has no closed form.
    """
    closed_form, schedule = ClosedForm.of(game), schedule or Schedule("rounds")
    specs = [game.specs[player] for player in game.players]
    plain = all(s.step.horizon is None and s.gossip.keeps == Memory.of("replace") and not s.commons for s in specs)
    steady = all(s.gossip.weights == "alpha" and s.stream is None and s.defence is None for s in specs)
    if len(specs) > _MOST_SENDERS or not (plain and steady) or not schedule.prompt or closed_form.verifiers:
        return None
    w = closed_form.listening  # dense, of so few players
    eye, eta = np.eye(len(specs)), np.array([spec.step.size for spec in specs])
    shares = np.empty_like(w)
    for sender, noise in enumerate(eye):
        covariance = stationary_covariance(eta, noise, w, schedule)
        if covariance is None:
            return None
        shares[:, sender] = np.einsum("ik,kl,il->i", eye - w, covariance, eye - w)
    shares /= np.array([spec.samples for spec in specs])
    family, at = closed_form.family, closed_form.equilibrium
    if family.size > _MOST_STATISTICS:
        own = family.variance(at)
        ratios = np.divide(shares @ own, own, out=np.zeros_like(own), where=own > 0)
        return np.asarray(ratios.sum(axis=1) / 2)
    covariances = family.covariance(at)
    differences = np.einsum("ij,jab->iab", shares, covariances)
    return np.array([np.trace(np.linalg.pinv(v) @ c) / 2 for v, c in zip(covariances, differences, strict=True)])
