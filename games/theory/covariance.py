"""The stationary covariance of the players' errors, its bounds, and the regrets that follow from it."""

from collections.abc import Callable
from typing import Any

import numpy as np

from ..families.base import Array
from ..game import Game, specs_of, step_sizes
from .equilibrium import ClosedForm, NoClosedFormError
from .error_process import dense_update
from .message_noise import effective_rows, message_covariances, message_variances, row_variances
from .schedule import Schedule

MOST_SOLVED = 1000
"""The largest number of players for which the modes and the exact noise floors are computed."""

_MOST_DECOMPOSED = 300
"""The largest number of players for which SciPy solves the Lyapunov equation of rounds."""

_DIRECT = 32
"""The largest number of players for which the covariance on Poisson clocks is computed by a direct solver."""

_SPARSE = 200
"""The number of players above which the weight matrix W is stored as a sparse array."""

# GMRES: relative tolerance, vectors kept between restarts, restarts.
_TOLERANCE, _KEPT, _RESTARTS = 1e-10, 30, 20

_MOST_LIMITED = 300
"""The largest number of players for which `floor_limits` computes bounds."""


def stationary_covariance(
    eta: Array, noise: Array, w: Any, schedule: Schedule, drawn: Array | None = None
) -> Array | None:
    """Returns the stationary covariance S between the players' errors μ − μ*.

    S_ik is the covariance between the errors of players i and k in one statistic. Messages are assumed to arrive
    without delay or loss.

    Arguments:
        eta: the step sizes, `[N]`.
        noise: the variance v_j of each player j's message mean, `[N]`.
        w: the matrix W of message weights, `[N, N]`, dense or sparse.
        schedule: the schedule. Only its clock, its reading and its `fresh` flag are used.
        drawn: the covariance that is added by resampling the private rows at each move; see `ClosedForm`.

    Returns:
        The covariance matrix S, `[N, N]`. It is None for more than 1,000 players, and if players on Poisson clocks
        share resampled rows, or have an echo and read at the start of a move.
    """
    if len(eta) > MOST_SOLVED:
        return None
    dense = w if isinstance(w, np.ndarray) else w.toarray()
    drawn = np.zeros_like(dense) if drawn is None else drawn
    if schedule.clock == "rounds":
        return _rounds(eta, noise, dense, drawn, fresh=schedule.fresh)
    if np.count_nonzero(drawn) > np.count_nonzero(np.diag(drawn)):
        return None
    if not schedule.overlapping:
        return _clocks(eta, noise, dense, np.diag(drawn), fresh=schedule.fresh)
    if dense.diagonal().any():
        return None
    return _overlapping_moves(eta, noise, dense, np.diag(drawn), fresh=schedule.fresh)


def _rounds(eta: Array, noise: Array, w: Array, drawn: Array, *, fresh: bool) -> Array | None:
    """Solves the Lyapunov equation S = W_η S W_ηᵀ + Q for the stationary covariance S in synchronous rounds.

    Q is the covariance of the noise that a round adds. It is η² W diag(v) Wᵀ if all receivers get the same batch, and
    η² diag(Σ_j w_ij² v_j) if each receiver gets its own batch. Resampled private rows add η² times their covariance to
    Q.
    """
    from scipy.linalg import solve_discrete_lyapunov

    heard = drawn + (np.diag(w**2 @ noise) if fresh else (w * noise) @ w.T)
    step, covariance = dense_update(eta, w), eta[:, None] * heard * eta
    if len(eta) <= _MOST_DECOMPOSED:
        return np.asarray(solve_discrete_lyapunov(step, covariance), np.float64)
    return lyapunov_series(step, covariance, tol=1e-16)


def lyapunov_series(step: Array, drive: Array, *, tol: float) -> Array:
    """Sums S = Σ_t A^t Q A^tᵀ for A = `step` and Q = `drive`, `[N, N]` each, to the relative tolerance `tol`.

    Each pass doubles the number of terms. The method needs only matrix products, whereas SciPy's solver needs
    eigenvalues.

    Source: Smith, *Matrix equation XA + BX = C*, 1968.
    """
    covariance = drive
    while (more := step @ covariance @ step.T).max() > tol * covariance.max():
        covariance, step = covariance + more, step @ step
    return covariance


def _clocks(eta: Array, noise: Array, dense: Array, drawn: Array, *, fresh: bool) -> Array | None:
    """Returns the stationary covariance S on Poisson clocks with instant delivery, if moves read at their end.

    Player i holds the latest message from player j. This message has the error z_ij = e_j + ε_ij. Here e_j is the error
    of j's model, and ε_ij is the sampling noise of j's last batch. `_heard_noise` gives G_ik = Σ_j w_ij E ε_ij e_k in
    closed form. Then, for i ≠ k, (η_i + η_k) S_ik = η_i (WS + G)_ik + η_k (WS + G)_ki, and (2 − η_i) S_ii = 2 (1 −
    η_i)(WS + G)_ii + η_i (WSWᵀ + 2WGᵀ)_ii + η_i (Σ_j w_ij² v_j + d_i), with d_i the variance of resampled private rows.
    """
    from scipy.sparse import csr_array

    w: Any = dense if len(eta) <= _SPARSE else csr_array(dense)
    heard = _heard_noise(dense, eta, noise, stages=1, fresh=fresh)
    rates = eta[:, None] + eta

    def pull(ws: Array, own: Array) -> Array:
        """Evaluates the right-hand sides of the equations for the covariance S in `_clocks`.

        `ws` is the matrix WS or the matrix G. `own` contains the diagonal terms that are quadratic in W.
        """
        s: Array = (eta[:, None] * ws + (eta[:, None] * ws).T) / rates
        np.fill_diagonal(s, (2 * (1 - eta) * np.diag(ws) + eta * own) / (2 - eta))
        return s

    def linear(s: Array) -> Array:
        ws = np.asarray(w @ s)
        return pull(ws, (w * ws).sum(axis=1))

    return solve_affine(linear, pull(heard, 2 * (w * heard).sum(axis=1) + (w**2) @ noise + drawn))


def _overlapping_moves(eta: Array, noise: Array, dense: Array, drawn: Array, *, fresh: bool) -> Array | None:
    """Returns the stationary covariance S on Poisson clocks with instant delivery, if moves read at their start.

    Let y_i be the error of the best response that the current move of player i has read. At a tick, the player sets e_i
    ← (1 − η_i) e_i + η_i y_i, and reads the next response m_i = Σ_j w_ij (e_j + ε_ij). The noise ε is as in `_clocks`.
    With X = E yeᵀ and Y = E yyᵀ, we have E meᵀ = WS + G and E myᵀ = WXᵀ + H, where H_ik = G_ik (1 + η_k) / η_k.
    docs/explanation/theory.md gives the stationary equations. Their unknowns are X and the diagonal of S, from which
    the rest of S and Y follow.
    """
    from scipy.sparse import csr_array

    w: Any = dense if len(eta) <= _SPARSE else csr_array(dense)
    rates = eta[:, None] + eta

    def covariance(unknowns: Array) -> Array:
        """Returns S, given the unknowns `[N + 1, N]`, which are the rows of X followed by the diagonal of S."""
        pulled = eta[:, None] * unknowns[:-1]
        s: Array = (pulled + pulled.T) / rates
        np.fill_diagonal(s, unknowns[-1])
        return s

    def right_sides(me: Array, my: Array, mm: Array, xy: Array) -> Array:
        """Returns the unknowns that follow from E meᵀ, E myᵀ, and the diagonals of E mmᵀ and X."""
        x = (me + eta * (my + my.T) / 2) / (1 + eta)
        np.fill_diagonal(x, (1 - eta) * np.diag(me) + eta * np.diag(my))
        return np.vstack([x, (2 * (1 - eta) * xy + eta * mm) / (2 - eta)])

    def linear(unknowns: Array) -> Array:
        x = unknowns[:-1]
        ws = np.asarray(w @ covariance(unknowns))
        return right_sides(ws, np.asarray(w @ x.T), (w * ws).sum(axis=1), np.diag(x))

    heard = _heard_noise(dense, eta, noise, stages=2, fresh=fresh)
    squares = 2 * (w * heard).sum(axis=1) + (w**2) @ noise + drawn
    solution = solve_affine(linear, right_sides(heard, heard * (1 + eta) / eta, squares, np.zeros(len(eta))))
    return None if solution is None else covariance(solution)


def _heard_noise(w: Array, eta: Array, noise: Array, *, stages: int, fresh: bool) -> Array:
    """Returns the covariance G between the noise that players receive and the players' errors, `[N, N]`.

    Players move on Poisson clocks. G_ik is the covariance between the weighted noise of the messages that player i
    holds and the error of player k. W = (w_ij) holds the message weights, η the step sizes, and v the variances of the
    messages (`noise`).

    Let e_k be the error of player k, and ε_ij the sampling noise of the last batch from j to i. Their covariance c_k =
    E ε_ij e_k is 0 for k = j, because j replaces its error and its noise in the same move. Another player k absorbs the
    noise when it moves, and the covariance is reset when j moves. This gives (1 + η_k) c_k − η_k Σ_{l≠j} w_kl c_l =
    r_k, where r_k = η_k w_kj v_j for all k that receive this batch. The matrix of this system is K = I + diag(η) −
    diag(η) W without row and column j. The solution is therefore c_k = (K⁻¹r)_k − K⁻¹_kj (K⁻¹r)_j / K⁻¹_jj.

    `stages` is the number of ticks that player k needs to absorb the noise. It is 2 if moves read at their start. The
    batch is then still current after the first tick with probability ½, which doubles the term 1 + η_k.
    """
    k = np.linalg.inv(np.diag(stages * (1 + eta)) - eta[:, None] * w)
    scaled = k / np.diag(k)  # K⁻¹_kj / K⁻¹_jj
    if fresh:
        drive = w**2 * noise
        g = eta[:, None] * (drive.sum(axis=1)[:, None] * k.T - (drive * k.T) @ scaled.T)
        return np.asarray(g, np.float64)
    response = k @ (eta[:, None] * w)
    c = (response - scaled * np.diag(response)) * noise  # [k, j]
    return np.asarray(w @ c.T, np.float64)


def solve_affine(linear: Callable[[Array], Array], constant: Array) -> Array | None:
    """Solves X = L(X) + C, directly for small matrices and otherwise by GMRES. Returns None if the solver fails.

    Arguments:
        linear: the linear map L, which takes and returns a matrix `[m, n]`.
        constant: the constant matrix C, `[m, n]`.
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
"""The largest number of players for `expected_regrets`, which solves for one covariance per sender."""

_MOST_STATISTICS = 100
"""The number of statistics above which `expected_regrets` treats the statistics as independent."""


def expected_regrets(game: Game, schedule: Schedule | None = None) -> Array | None:
    """Returns each player's expected stationary regret to second order, ½ tr(V_i⁻¹ Cov(μ_i − m_i)), in nats, `[N]`.

    Let m be the best responses, and S the stationary covariance between the players' errors μ − μ*. The covariance of
    μ − m is then (I − W) S (I − W)ᵀ. This covariance is a sum over the senders j. If the rows of sender j are
    independent, its messages add noise with the covariance V_j / n_j.

    Arguments:
        game: a game of one exponential family.
        schedule: the schedule. The default is synchronous rounds.

    Returns:
        The expected regrets. The result is None for more than 50 players, decreasing step sizes, delayed or accumulated
        messages, changing weights, resampled private rows or verifiers.

    Raises:
        NoClosedFormError: the game has no closed form.
    """
    closed_form, schedule = ClosedForm.of(game), schedule or Schedule("rounds")
    specs = specs_of(game)
    plain = all(s.gossip.keeps.window == 1 and s.gossip.weights == "alpha" for s in specs)
    varying = any(s.step.horizon or s.commons or s.stream or s.verifier or s.weighting is not None for s in specs)
    if len(specs) > _MOST_SENDERS or varying or not (plain and schedule.prompt):
        return None
    w = closed_form.listening  # dense, of so few players
    eye, eta = np.eye(len(specs)), step_sizes(game)
    shares = np.empty_like(w)
    for sender, noise in enumerate(eye):
        covariance = stationary_covariance(eta, noise, w, schedule)
        if covariance is None:
            return None
        shares[:, sender] = np.einsum("ik,kl,il->i", eye - w, covariance, eye - w)
    family, at = closed_form.family, closed_form.equilibrium
    if family.size > _MOST_STATISTICS:
        own = family.variance(at)
        ratios = np.divide(shares @ message_variances(game, closed_form), own, out=np.zeros_like(own), where=own > 0)
        return np.asarray(ratios.sum(axis=1) / 2)
    covariances = family.covariance(at)
    differences = np.einsum("ij,jab->iab", shares, message_covariances(game, closed_form))
    return np.array([np.trace(np.linalg.pinv(v) @ c) / 2 for v, c in zip(covariances, differences, strict=True)])


def floor_limits(game: Game) -> tuple[float, float] | None:
    """Returns a lower and an upper bound on the noise floor of all players. Both hold for any clock, delay and loss.

    The lower bound comes from the solution s of (2 − η) s = η (W∘W)(s + v). This bound is attained when messages are so
    stale that they are uncorrelated. The upper bound comes from the fixed point of T_ik = max((WT)_ik, (WT)_ki), T_ii =
    (WT)_ii + v_i.

    Returns:
        The lower bound and the upper bound, as root mean squares. The result is None for more than 300 players, a game
        without a closed form, decreasing step sizes, an echo or streams of new rows.
    """
    specs = specs_of(game)
    if len(specs) > _MOST_LIMITED or any(spec.step.horizon or spec.stream or spec.gossip.echo for spec in specs):
        return None
    try:
        closed_form = ClosedForm.of(game)
    except NoClosedFormError:
        return None
    if closed_form.limit is not None:
        return None
    w, eta = np.asarray(closed_form.listening), step_sizes(game)
    noise = row_variances(closed_form) / effective_rows(game, closed_form)
    independent = eta[:, None] * w**2
    lower = np.linalg.solve(np.diag(2 - eta) - independent, independent @ noise)
    upper, last = np.diag(noise), np.zeros_like(w)
    while np.abs(upper - last).max() > _TOLERANCE * upper.max():
        last, heard = upper, w @ upper
        upper = np.maximum(heard, heard.T)
        np.fill_diagonal(upper, np.diag(heard) + noise)
    return float(np.sqrt(lower.mean())), float(np.sqrt(np.diag(w @ upper).mean()))
