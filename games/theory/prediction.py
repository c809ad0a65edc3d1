"""The predicted convergence rate and noise floor of a game under a schedule.

`predict` computes the rate from the eigenvalues of W. It computes the floor from the stationary covariance of the
errors or, if no formula applies, from a replay of simulated moves. docs/explanation/theory.md derives the equations.
"""

import contextlib
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from itertools import chain, islice, pairwise
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from ...topology import named, spectral_radius
from ...topology._compat.adapters import warn_old
from ..families.base import Array
from ..families.discrete import TableSizeError
from ..game import Game
from ..gossip import Memory, heard_by
from ..training_weights import weights_with_echo
from .equilibrium import ClosedForm, NoClosedFormError, is_of_bits, rms
from .error_process import ErrorProcess, update_matrix
from .joint_tables import Linearised, TableClosedForm, closed_form_of
from .message_noise import effective_rows, has_plain_noise, message_covariances, message_variances
from .replay import MoveLog, Replay, ReplayError, replay
from .sampled_floor import walked_floor
from .schedule import Schedule, mode_rates

_ROUNDING = 1e-9

_NEARLY = 4.0
"""If messages of this many times the length would make a mode measurable, its exact noise replaces the estimate."""

MOST_SOLVED = 1000
"""The largest number of players for which the modes and the exact noise floors are computed."""

_SMALL, _FEW = 300, 16
"""The thresholds for choosing an eigenvalue solver.

`_SMALL` is the largest number of players for which dense solvers are used. In larger games, the `_FEW` slowest modes
are computed first.
"""


_SCHEDULES = {"rounds": Schedule("rounds"), "poisson": Schedule("poisson")}


@dataclass(frozen=True, eq=False)
class Mode:
    """A left eigenvector of the update matrix. The projection of the mean error on it decays exponentially.

    Arguments:
        vector: the unit vector v, `[N]`, with vᴴW = λvᴴ. For joint tables, v has one entry for each cell of all tables,
            `[D]`, and is an eigenvector of the linearised update matrix A.
        rate: the decay rate, which is the slope of log‖vᴴ(μ − μ*)‖ per unit of time. It assumes that every message
            arrives before the next move.
        noise: the predicted stationary root mean square of ‖vᴴ(μ − μ*)‖, with the norm over all statistics; None if
            unknown.
        after: the time, in moves per player, from which the decay is a single exponential. It is above 0 only for joint
            tables.
    """

    vector: Any
    rate: float
    noise: float | None
    after: float = 0.0

    def amplitude(self, error: Array) -> float:
        """Returns the amplitude ‖vᴴ e‖ of an error e along this mode. e has the shape `[N, d]`, or `[D]` for tables."""
        return float(np.linalg.norm(self.vector.conj() @ error))


@dataclass(frozen=True, eq=False)
class Prediction:
    """The predicted convergence rate and noise floor of a run.

    Before the run, the values come from formulas. After the run, they come from the `replay` of its moves. A value is
    None if the theory does not provide it. For more than 1,000 players, there is no mode, and the floors are Monte
    Carlo estimates. On Poisson clocks, only `noise_floor_rms` is then estimated before the run.

    Time is counted in moves per player: one round, or one unit of a Poisson clock of rate 1.

    Arguments:
        schedule: the schedule to which the prediction applies.
        spectral_radius: the spectral radius ρ(W) of the matrix of message weights. The diagonal of W holds the weight
            that each player gives to its own last message (`Gossip.echo`).
        asymptotic_rate: the slope of the log-error for a generic initial state. It is log ρ in rounds and ρ − 1 on
            Poisson clocks; see `mode_rates` for other schedules.
        rate: the slope of the slowest measurable mode, or `asymptotic_rate` if no mode is measurable. A mode is
            measurable if its amplitude stays 5 times above its noise for at least 3 units of time. `rate` differs from
            `asymptotic_rate` if the initial error is orthogonal to the slowest mode. This happens when players start
            from their own data and have equal self-weights α_ii.
        floors: the noise floor of each player, which is the stationary root mean square of μ_i − μ*_i over time and
            statistics, `[N]`.
        noise_floor_rms: the root mean square of `floors` over all players.
        mode: the mode that `rate` belongs to. A run measures its actual convergence rate along this mode.
        samples_factor: the factor by which messages must be longer to make a mode measurable, if no mode is measurable
            at present. It is None if longer messages do not help, and for stratified or rounded messages. Above 300
            players it may refer to the slowest modes alone, so that a smaller factor can suffice.
        replay: the expected error of a completed run, given the moves that the run actually made. There is a value for
            each time at which the run recorded metrics. If a replay is present, `floors` and `rate` refer to these
            moves.
        long_run: the source of the prediction if the graph keeps changing. It is `formula`, `simulation` (of a pilot
            run), or `unknown` if there is no prediction. For such graphs, the long-run mean takes the place of the
            equilibrium μ*, and a replay does not change the predicted values. For all other graphs, this field is None.
        floor_error: the standard error of `noise_floor_rms` if that comes from random probes, random walks or the
            replay of the run, and otherwise 0.
    """

    schedule: Schedule
    spectral_radius: float
    asymptotic_rate: float | None = None
    rate: float | None = None
    floors: Array | None = None
    noise_floor_rms: float | None = None
    mode: Mode | None = None
    replay: Replay | None = field(default=None, repr=False)
    samples_factor: float | None = None
    long_run: Literal["formula", "simulation", "unknown"] | None = None
    floor_error: float = 0.0


def predict(
    game: Game, schedule: Schedule | str = "rounds", *, closed_form: ClosedForm | TableClosedForm | None = None
) -> Prediction:
    """Predicts the convergence rate and the noise floor of a game under a schedule.

    The rates are computed by `mode_rates`. If messages arrive without delay or loss, the floors come from the
    stationary covariance, with the variance of a row evaluated at the equilibrium. For other schedules, the floors
    come from a replay of moves. These are either the logged moves of a run or, if `Schedule.simulate` is set, simulated
    moves (`simulate_schedule`). For games of joint tables see `predict_tables`.

    Arguments:
        game: the game.
        schedule: a `Schedule`, or the name `rounds` or `poisson` for that clock without delay or loss.
        closed_form: `closed_form_of(game)`, if the caller has already computed it.

    Returns:
        The prediction. With a decreasing step size the floor is 0 and there is no rate. A game without a closed form
        has neither a floor nor a rate.

    Raises:
        UnknownNameError: no schedule has this name.

    Source: Chazan & Miranker, *Chaotic relaxation*, 1969, for convergence; the rates and covariances are derived in
    docs/explanation/theory.md.
    """
    from scipy.sparse import csr_array

    if schedule == "synchronous":
        warn_old("schedule 'synchronous' of predict()", "it is now 'rounds'")
        schedule = "rounds"
    schedule = schedule_of(schedule)
    try:
        closed_form = closed_form or closed_form_of(game)
    except NoClosedFormError:
        return Prediction(schedule, game_radius(game))
    if isinstance(closed_form, TableClosedForm):
        return predict_tables(game, schedule, closed_form)
    specs = [game.specs[player] for player in game.players]
    if not _is_linear(game, closed_form):
        return Prediction(schedule, game_radius(game))
    w = csr_array(closed_form.listening)
    radius = spectral_radius(w)
    if all(spec.step.horizon is not None for spec in specs):
        return Prediction(schedule, radius, floors=np.zeros(len(specs)), noise_floor_rms=0.0)
    if any(spec.step.horizon is not None for spec in specs):
        return Prediction(schedule, radius)
    eta = np.array([spec.step.size for spec in specs])
    slowest = radius if (eta == 1).all() else spectral_radius(update_matrix(eta, w))
    noise = closed_form.family.variance(closed_form.equilibrium).mean(axis=-1) / effective_rows(game, closed_form)
    process = ErrorProcess(eta, noise, w, schedule, slowest)
    covariance = _covariance(game, closed_form, schedule) if _needs_covariance(process, closed_form) else None
    mode, value, factor = _measurable_mode(closed_form, process, covariance)
    if covariance is None and schedule.clock != "rounds" and (mode is not None or (factor or np.inf) < _NEARLY):
        mode, value, factor = _measurable_mode(closed_form, process, _covariance(game, closed_form, schedule))
    factor = factor if has_plain_noise(game) else None
    asymptotic = _slope(slowest, eta, schedule)
    rate = asymptotic if mode is None else _slope(value, eta, schedule)
    prediction = Prediction(schedule, radius, asymptotic, rate, mode=mode, samples_factor=factor)
    floors = None
    if schedule.prompt and covariance is not None:
        floors = np.sqrt(np.maximum(np.diag(covariance), 0.0))
    elif schedule.prompt and not _needs_covariance(process, closed_form):
        return _with_sparse_floors(prediction, process)
    elif schedule.simulate:
        floors = simulate_schedule(game, closed_form, schedule)
    return replace(prediction, floors=floors, noise_floor_rms=rms(floors))


def prompt_rate(game: Game, closed_form: ClosedForm, schedule: Schedule) -> float | None:
    """Returns only the `asymptotic_rate` that `predict` gives on the clock of a schedule, without delay or loss."""
    steps = [game.specs[player].step for player in game.players]
    if not _is_linear(game, closed_form) or any(step.horizon is not None for step in steps):
        return None
    eta = np.array([step.size for step in steps])
    return _prompt_slope(spectral_radius(update_matrix(eta, closed_form.listening)), schedule)


def _is_linear(game: Game, closed_form: ClosedForm) -> bool:
    """Returns False if the weights never settle, or if a verifier's output or a pool's variance is not linear in μ."""
    pools = any(spec.commons for spec in game.specs.values())
    return closed_form.limit is None and not closed_form.verifiers and (not pools or is_of_bits(closed_form))


def schedule_of(schedule: Schedule | str) -> Schedule:
    """Returns the schedule with the name `rounds` or `poisson`. A `Schedule` is returned unchanged."""
    return named("schedule", schedule, _SCHEDULES) if isinstance(schedule, str) else schedule


def game_radius(game: Game) -> float:
    """Returns the spectral radius ρ(W) of a game's message weights, including echo weights, for any kind of model."""
    return spectral_radius(weights_with_echo(game, sparse=True)[1])


# --- speed ------------------------------------------------------------------------------------------------------------

ABOVE_NOISE = 5.0
"""The signal-to-noise ratio that a mode needs to be measurable, as its amplitude divided by its noise."""

_SHORTEST = 3.0
"""The shortest time, in moves per player, for which a mode must stay above its noise to count as measurable."""


def _slope(value: complex, eta: Array, schedule: Schedule) -> float | None:
    """Returns the slope of the log-error over time for one eigenvalue, or None if no formula applies.

    `value` is an eigenvalue of the update matrix I − diag(η) + diag(η) W, where η holds the step sizes and W holds the
    message weights.
    """
    if schedule.prompt:
        return _prompt_slope(value, schedule)
    if (eta != eta[0]).any():
        return None
    size = float(eta[0])
    return next(iter(mode_rates((value - 1 + size) / size, size, schedule)), None)


def _prompt_slope(value: complex, schedule: Schedule) -> float | None:
    if schedule.clock == "rounds":
        return float(np.log(abs(value))) if abs(value) > _ROUNDING else None
    return float(np.real(value)) - 1


def _measurable_mode(
    closed_form: ClosedForm, process: ErrorProcess, covariance: Array | None
) -> tuple[Mode | None, complex, float | None]:
    """Finds the slowest mode that stays above its noise long enough to be measured.

    Returns a tuple of the mode, its eigenvalue, and a length factor. If a mode is measurable, the length factor is
    None. Otherwise the mode is None, the eigenvalue is 0, and the length factor says how many times longer the messages
    must be to make a mode measurable. That factor assumes that the noise falls with the square root of the message
    length. Rates and noise are computed without delay or loss, for any schedule.

    In a large game, the search ends after the slowest modes if no other mode can stay above their detection threshold.
    """
    schedule = process.schedule
    if len(process.eta) > MOST_SOLVED:
        return None, 0.0, None
    error = closed_form.start - closed_form.equilibrium
    scale, statistics = float(np.linalg.norm(error)), error.shape[1]
    factors = list[float]()
    for values, vectors in _eigenvectors(process.update.T, schedule):
        rates, factors, noises = [_prompt_slope(value, schedule) for value in values], [], []
        for rate, k in sorted(((rate, k) for k, rate in enumerate(rates) if rate is not None), reverse=True):
            vector, noise = vectors[:, k].conj(), None
            if covariance is not None:
                noise = float(np.sqrt(max((vector.conj() @ covariance @ vector).real, 0.0) * statistics))
            elif closed_form.drawn is None:
                noise = float(np.sqrt(process.mode_variance(vector, values[k]) * statistics))
            noises.append(noise or 0.0)
            mode = Mode(vector, rate, noise)
            span = mode.amplitude(error) / max(ABOVE_NOISE * (noise or 0.0), _ROUNDING * scale, np.finfo(float).tiny)
            if lasts(span, rate):
                return mode, complex(values[k]), None
            if noise and mode.amplitude(error) > _ROUNDING * scale:
                factors.append((np.exp(-rate * _SHORTEST) / span) ** 2)
        # One move fewer allows for the smaller noise of faster modes.
        if (
            factors
            and len(values) < len(error)
            and process.largest_amplitude(error, _SHORTEST - 1) < ABOVE_NOISE * min(noises)
        ):
            break
    return None, 0.0, min(factors, default=None)


def lasts(span: float, rate: float) -> bool:
    """Returns whether a decaying mode stays above its detection threshold long enough for its rate to be measured.

    `span` is the initial amplitude divided by the threshold, and `rate` is the slope of the logarithm of the amplitude.
    """
    return span > 1 and bool(np.log(span) > -rate * _SHORTEST)


def _eigenvectors(matrix: Any, schedule: Schedule) -> Iterator[tuple[Any, Any]]:
    """Yields the eigenvalues of a sparse matrix, and a second matrix whose columns are the eigenvectors.

    For a large matrix it first yields only the few slowest modes, which are cheap to compute. The last result contains
    all modes.
    """
    if matrix.shape[0] > _SMALL:
        from scipy.sparse import csr_array
        from scipy.sparse.linalg import ArpackError, eigs

        first = np.random.default_rng(0).standard_normal(matrix.shape[0])  # ARPACK's own start is not reproducible
        with contextlib.suppress(ArpackError):
            yield eigs(csr_array(matrix), k=_FEW, which="LM" if schedule.clock == "rounds" else "LR", v0=first)
    yield np.linalg.eig(matrix.toarray())


# --- the noise floor without delay or loss ----------------------------------------------------------------------------

_FELT = 0.01
"""The relative change in a message's noise below which `_covariance` skips its correction for binary variables."""

_MOST_SWINGING, _STEPS = 300, 50
"""The limits of the correction that `_covariance` applies to the noise of binary variables.

`_MOST_SWINGING` is the largest number of players for which the correction is made, and `_STEPS` is its maximum number
of iterations.
"""

_DIRECT = 32
"""The largest number of players for which the covariance on Poisson clocks is computed by a direct solver."""

_SPARSE = 200
"""The number of players above which the weight matrix W is stored as a sparse array."""

# GMRES: relative tolerance, vectors kept between restarts, restarts.
_TOLERANCE, _KEPT, _RESTARTS = 1e-10, 30, 20


_TERMS = 20
"""The approximate number of terms that `ErrorProcess.variances` sums for each round of `ErrorProcess.memory`."""

_LONGEST_MEMORY = 100
"""The largest `ErrorProcess.memory` for which a floor is sampled. The cost of sampling is proportional to it."""


def _needs_covariance(process: ErrorProcess, closed_form: ClosedForm) -> bool:
    """Returns whether the dense covariance matrix is the only way to a prediction, or the cheapest exact one."""
    n, schedule = len(process.eta), process.schedule
    if closed_form.drawn is not None or n <= _SMALL:
        return True
    if n > MOST_SOLVED or not schedule.prompt:
        return False
    return schedule.clock != "rounds" or bool(_TERMS * process.memory * process.update.nnz > n**2)


def _with_sparse_floors(prediction: Prediction, process: ErrorProcess) -> Prediction:
    """Adds the noise floors that follow from sparse products. They are sampled for more than 1,000 players."""
    if len(process.eta) <= MOST_SOLVED:
        floors = np.sqrt(process.variances())
        return replace(prediction, floors=floors, noise_floor_rms=rms(floors))
    if process.memory > _LONGEST_MEMORY:
        return prediction
    rng = np.random.default_rng(0)
    if process.schedule.clock == "rounds":
        variances, floor = process.probed(rng)
        prediction = replace(prediction, floors=np.sqrt(variances))
    elif (process.eta == 1).all() and not process.schedule.fresh and not process.w.diagonal().any():
        floor = walked_floor(process.w, process.noise, rng)
    else:
        return prediction
    return replace(prediction, noise_floor_rms=floor.rms, floor_error=floor.standard_error)


def _covariance(game: Game, closed_form: ClosedForm, schedule: Schedule) -> Array | None:
    """Returns `stationary_covariance` for the noise that messages have in the stationary state.

    A binary variable with the probability μ has the variance V(μ) = μ (1 − μ). The mean of V(μ) over time is V(μ*) −
    Var μ, where μ* is the equilibrium. This mean is below V(μ*), because a widely fluctuating μ is often near 0 or 1. A
    damped iteration corrects for this difference if the correction changes the noise by more than 1 %. For stratified
    messages, `message_variances` already includes the correction.
    """
    eta, samples = np.array([game.specs[p].step.size for p in game.players]), effective_rows(game, closed_form)
    variance = closed_form.family.variance(closed_form.equilibrium).mean(axis=-1)
    w, drawn = closed_form.listening, closed_form.drawn
    covariance = stationary_covariance(eta, variance / samples, w, schedule, drawn)
    if covariance is None or not is_of_bits(closed_form) or len(eta) > _MOST_SWINGING or not has_plain_noise(game):
        return covariance
    spread = np.zeros(len(eta))
    step = 1 / (1 + float((np.diag(covariance) / np.maximum(variance, np.finfo(float).tiny)).max()))
    for _ in range(_STEPS):  # Var μ is linear in the noise, by a matrix whose largest eigenvalue is below 1/step − 1
        change = np.diag(covariance) - spread
        if (np.abs(change) <= _FELT * variance).all():
            break
        spread = spread + step * change
        covariance = stationary_covariance(eta, np.maximum(variance - spread, 0.0) / samples, w, schedule, drawn)
        assert covariance is not None  # the number of players is the same
    return covariance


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
        schedule: the schedule. Only its clock and its `fresh` flag are used.
        drawn: the covariance that is added by resampling the private rows at each move; see `ClosedForm`.

    Returns:
        The covariance matrix S, `[N, N]`. It is None for more than 1,000 players, and if players on Poisson clocks
        share resampled rows.
    """
    if len(eta) > MOST_SOLVED:
        return None
    dense = w if isinstance(w, np.ndarray) else w.toarray()
    drawn = np.zeros_like(dense) if drawn is None else drawn
    if schedule.clock == "rounds":
        return _rounds(eta, noise, dense, drawn, fresh=schedule.fresh)
    if np.count_nonzero(drawn) > np.count_nonzero(np.diag(drawn)):
        return None
    return _clocks(eta, noise, dense, np.diag(drawn), fresh=schedule.fresh)


def _rounds(eta: Array, noise: Array, w: Array, drawn: Array, *, fresh: bool) -> Array | None:
    """Solves the Lyapunov equation S = W_η S W_ηᵀ + Q for the stationary covariance S in synchronous rounds.

    Q is the covariance of the noise that a round adds. It is η² W diag(v) Wᵀ if all receivers get the same batch, and
    η² diag(Σ_j w_ij² v_j) if each receiver gets its own batch. Resampled private rows add η² times their covariance to
    Q.
    """
    from scipy.linalg import solve_discrete_lyapunov

    heard = drawn + (np.diag(w**2 @ noise) if fresh else (w * noise) @ w.T)
    step, covariance = np.diag(1 - eta) + eta[:, None] * w, eta[:, None] * heard * eta
    if len(eta) <= _SMALL:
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
    """Returns the stationary covariance S on Poisson clocks with instant delivery.

    Player i holds the latest message from player j. This message has the error z_ij = e_j + ε_ij. Here e_j is the error
    of j's model, and ε_ij is the sampling noise of j's last batch. `_heard_noise` gives G_ik = Σ_j w_ij E ε_ij e_k in
    closed form. Then, for i ≠ k, (η_i + η_k) S_ik = η_i (WS + G)_ik + η_k (WS + G)_ki, and (2 − η_i) S_ii = 2 (1 −
    η_i)(WS + G)_ii + η_i (WSWᵀ + 2WGᵀ)_ii + η_i (Σ_j w_ij² v_j + d_i), with d_i the variance of resampled private rows.
    """
    from scipy.sparse import csr_array

    w: Any = dense if len(eta) <= _SPARSE else csr_array(dense)
    heard = _heard_noise(dense, eta, noise, fresh=fresh)
    diagonal = np.diag_indices(len(eta))
    rates = eta[:, None] + eta

    def pull(ws: Array, own: Array) -> Array:
        """Evaluates the right-hand sides of the equations for the covariance S in `_clocks`.

        `ws` is the matrix WS or the matrix G. `own` contains the diagonal terms that are quadratic in W.
        """
        s: Array = (eta[:, None] * ws + (eta[:, None] * ws).T) / rates
        s[diagonal] = (2 * (1 - eta) * np.diag(ws) + eta * own) / (2 - eta)
        return s

    def linear(s: Array) -> Array:
        ws = np.asarray(w @ s)
        return pull(ws, (w * ws).sum(axis=1))

    return solve_affine(linear, pull(heard, 2 * (w * heard).sum(axis=1) + (w**2) @ noise + drawn))


def _heard_noise(w: Array, eta: Array, noise: Array, *, fresh: bool) -> Array:
    """Returns the covariance G between the noise that players receive and the players' errors, `[N, N]`.

    Players move on Poisson clocks. G_ik is the covariance between the weighted noise of the messages that player i
    holds and the error of player k. W = (w_ij) holds the message weights, η the step sizes, and v the variances of the
    messages (`noise`).

    Let e_k be the error of player k, and ε_ij the sampling noise of the last batch from j to i. Their covariance c_k =
    E ε_ij e_k is 0 for k = j, because j replaces its error and its noise in the same move. Another player k absorbs the
    noise when it moves, and the covariance is reset when j moves. This gives (1 + η_k) c_k − η_k Σ_{l≠j} w_kl c_l =
    r_k, where r_k = η_k w_kj v_j for all k that receive this batch. The matrix of this system is K = I + diag(η) −
    diag(η) W without row and column j. The solution is therefore c_k = (K⁻¹r)_k − K⁻¹_kj (K⁻¹r)_j / K⁻¹_jj.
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


def solve_affine(linear: Callable[[Array], Array], constant: Array) -> Array | None:
    """Solves X = L(X) + C, directly for small matrices and otherwise by GMRES. Returns None if the solver fails.

    Arguments:
        linear: the linear map L, which takes and returns a matrix `[n, n]`.
        constant: the constant matrix C, `[n, n]`.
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
    specs = [game.specs[player] for player in game.players]
    plain = all(s.step.horizon is None and s.gossip.keeps == Memory.of("replace") and not s.commons for s in specs)
    steady = all(s.gossip.weights == "alpha" and s.stream is None and s.weighting is None for s in specs)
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
    family, at = closed_form.family, closed_form.equilibrium
    if family.size > _MOST_STATISTICS:
        own = family.variance(at)
        ratios = np.divide(shares @ message_variances(game, closed_form), own, out=np.zeros_like(own), where=own > 0)
        return np.asarray(ratios.sum(axis=1) / 2)
    covariances = family.covariance(at)
    differences = np.einsum("ij,jab->iab", shares, message_covariances(game, closed_form))
    return np.array([np.trace(np.linalg.pinv(v) @ c) / 2 for v, c in zip(covariances, differences, strict=True)])


# --- the noise floor of other schedules -------------------------------------------------------------------------------

_MOST_MOVES = 10_000
"""The maximum number of moves, summed over all players, that `simulate_schedule` simulates."""

_FEWEST, _MOST = 50, 400
"""The minimum and maximum number of moves per player that `simulate_schedule` simulates."""

_MOST_LIMITED = 300
"""The largest number of players for which `floor_limits` computes bounds."""


def simulate_schedule(game: Game, closed_form: ClosedForm, schedule: Schedule) -> Array | None:
    """Estimates each player's noise floor under any clock, delay and loss, `[N]`, to within about 2 %.

    The times of moves and messages are simulated with a fixed seed and then replayed. No model is trained, because a
    replay needs only the newest message of each neighbour at each move. The floor is the root mean square of the noise,
    taken over the second half of the simulation.

    Returns:
        The floors, or None for more than 200 players and for games that cannot be replayed, such as games with a
        defence.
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
    # A publication is one message or, with fresh batches, one per receiver, numbered in the order of the receivers.
    batches = Counter(chain(*senders)) if schedule.fresh else dict.fromkeys(place.values(), 1)
    log, offsets, numbers = MoveLog(len(players)), [0] * len(players), np.arange(1, moves + 1)
    for i in range(len(players)):
        heard = []
        for j in senders[i]:
            # an echo is never late
            newest = numbers - 1 if i == j else _newest_heard(times[i], times[j], schedule, rng)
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


def _newest_heard(listening: Array, speaking: Array, schedule: Schedule, rng: np.random.Generator) -> NDArray[np.int64]:
    """Simulates the delivery of messages along one edge, and returns the message that each move of the receiver uses.

    `listening` contains the times of the receiver's moves, and `speaking` contains the times of the sender's moves. For
    each move of the receiver, the result is the sequence number of the newest message that has arrived, or -1 if no
    message has arrived.
    """
    arrives = np.flatnonzero(rng.random(len(speaking) + 1) < schedule.delivery)
    sent = np.concatenate([[0.0], speaking])[arrives]
    latest = np.searchsorted(sent + schedule.delay, listening, "left")  # a simultaneous arrival is too late
    return np.concatenate([[-1], arrives])[latest]


def floor_limits(game: Game) -> tuple[float, float] | None:
    """Returns a lower and an upper bound on the noise floor of all players. Both hold for any clock, delay and loss.

    The lower bound comes from the solution s of (2 − η) s = η (W∘W)(s + v). This bound is attained when messages are so
    stale that they are uncorrelated. The upper bound comes from the fixed point of T_ik = max((WT)_ik, (WT)_ki), T_ii =
    (WT)_ii + v_i.

    Returns:
        The lower bound and the upper bound, as root mean squares. The result is None for more than 300 players, a game
        without a closed form, decreasing step sizes, an echo or streams of new rows.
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
    noise = closed_form.family.variance(closed_form.equilibrium).mean(axis=-1) / effective_rows(game, closed_form)
    independent = eta[:, None] * w**2
    lower = np.linalg.solve(np.diag(2 - eta) - independent, independent @ noise)
    upper, last = np.diag(noise), np.zeros_like(w)
    while np.abs(upper - last).max() > _TOLERANCE * upper.max():
        last, heard = upper, w @ upper
        upper = np.maximum(heard, heard.T)
        upper[np.diag_indices_from(upper)] = np.diag(heard) + noise
    return float(np.sqrt(lower.mean())), float(np.sqrt(np.diag(w @ upper).mean()))


# --- games of joint tables --------------------------------------------------------------------------------------------

_PATH = 2000
"""In a game of joint tables, at most this many noise-free rounds are computed to check the slowest mode."""

_FADED = 1e-4
"""In a game of joint tables, a mode is no longer tracked once it falls below this fraction of its initial amplitude."""

_STRAIGHT = 0.02
"""The relative tolerance within which an observed slope must match a mode's rate for the decay to be exponential."""


def predict_tables(game: Game, schedule: Schedule, closed_form: TableClosedForm) -> Prediction:
    """Predicts the convergence rate and the noise floor of a game of joint tables near its fixed point.

    In rounds without delay or loss, the rate is log ρ(A) for the linearised update A, and the floors follow from Σ = A
    Σ Aᵀ + noise. On Poisson clocks without delay or loss, only the rate max Re λ(A) − 1 is predicted. There is no
    prediction for other schedules, decreasing step sizes, non-isolated equilibria (ρ(A) = 1) or more than 1,500 cells.

    The rate is measured along the mode of the largest eigenvalue. The measurement starts when the slope of the
    log-error in noise-free play is within 2 % of the predicted rate. From then on, the mode must stay 5 times above its
    noise for 3 units of time.
    """
    radius = game_radius(game)
    unknown = Prediction(schedule, radius)
    if not schedule.prompt or schedule.fresh or any(s.horizon is not None for s in closed_form.game.steps):
        return unknown
    try:
        linear = Linearised.of(closed_form.game, closed_form.equilibrium)
    except TableSizeError:
        return unknown
    values, vectors = np.linalg.eig(linear.tangent.T)
    if schedule.clock != "rounds":
        rate = float(values.real.max()) - 1
        return Prediction(schedule, radius, rate, rate) if rate < -_ROUNDING else unknown
    slowest = int(np.abs(values).argmax())
    size = float(np.abs(values[slowest]))
    if not 0 < size < 1 - _ROUNDING:
        return unknown
    rate, covariance = float(np.log(size)), linear.stationary()
    squares = np.bincount(linear.owner, np.maximum(np.diag(covariance), 0.0), minlength=len(game.players))
    floors = np.sqrt(squares / [cells.count for cells in closed_form.game.cells])
    mode, factor = _table_mode(closed_form, linear.owner, vectors[:, slowest], rate, covariance)
    factor = factor if has_plain_noise(game) else None
    return Prediction(schedule, radius, rate, rate, floors, rms(floors), mode, samples_factor=factor)


def _table_mode(
    closed_form: TableClosedForm, owner: Any, vector: Any, rate: float, covariance: Array
) -> tuple[Mode | None, float | None]:
    """Builds the mode for a left eigenvector of a game of tables, and checks that the mode can be measured.

    Returns a pair of the mode and a length factor. If the mode stays above its noise long enough, the length factor is
    None. Otherwise the mode is None, and the length factor says how many times longer the messages must be to make the
    mode measurable.
    """
    sums = np.bincount(owner, vector.real) + 1j * np.bincount(owner, vector.imag)
    vector = vector - (sums / np.bincount(owner))[owner]  # deviations sum to 0 over each table
    vector = vector / np.linalg.norm(vector)
    left = vector.conj()
    noise = float(np.sqrt(max((vector.T @ covariance @ left).real, 0.0)))
    path: list[float] = []
    for tables in islice(closed_form.game.rounds(), _PATH):
        amplitude = float(np.abs(vector @ closed_form.deviation(tables)))
        if not amplitude > max(_FADED * path[0] if path else 0.0, np.finfo(float).tiny):
            break
        path.append(amplitude)
    needed = ABOVE_NOISE * noise * np.exp(-rate * _SHORTEST)
    for least in (noise, 0.0):  # ignore a bend below the noise if the path above it is long enough
        above = [amplitude for amplitude in path if amplitude > least]
        slopes = np.array([np.log(b / a) for a, b in pairwise(above)])
        bent = np.flatnonzero(np.abs(slopes - rate) > _STRAIGHT * abs(rate))
        after = 0 if not len(bent) else int(bent[-1]) + 1
        if after < len(above) and above[after] > needed:
            return Mode(left, rate, noise, float(after)), None
    return None, float((needed / above[after]) ** 2) if after < len(above) else None
