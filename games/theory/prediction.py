"""The predicted convergence rate and noise floor of a game under a schedule.

`predict` computes the rate from the eigenvalues of W. It computes the floor from the stationary covariance of the
errors or, if no formula applies, from a replay of simulated moves. docs/explanation/theory.md derives the equations.
"""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Any, Literal

import numpy as np

from ...topology import named, spectral_radius
from ...topology._support.reprs import short_repr
from ..families.base import Array
from ..families.discrete import TableSizeError
from ..game import Game, decreasing_steps, step_sizes
from ..training_weights import weights_with_echo
from .covariance import MOST_SOLVED, stationary_covariance
from .equilibrium import ClosedForm, NoClosedFormError, is_of_bits, rms
from .error_process import ErrorProcess, overlapping_update, update_matrix
from .joint_tables import Linearised, TableClosedForm, closed_form_of
from .message_noise import effective_rows, has_plain_noise, row_variances
from .replays.result import Replay
from .sampled_floor import walked_floor
from .schedule import Schedule, mode_rates, prompt_slopes, settling_time
from .simulated_floor import simulate_schedule

_ROUNDING = 1e-9

_NEARLY = 4.0
"""If messages of this many times the length would make a mode measurable, its exact noise replaces the estimate."""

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
        rate: the decay rate, which is the slope of log‖vᴴ(μ − μ*)‖ per unit of time. It assumes that no message is
            delayed or lost.
        noise: the predicted stationary root mean square of ‖vᴴ(μ − μ*)‖, with the norm over all statistics; None if
            unknown.
        after: the time, in moves per player, from which the decay is a single exponential. It is above 0 for joint
            tables, and for moves on Poisson clocks that read at their start.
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
        asymptotic_rate: the slope of the log-error for a generic initial state. It is log ρ in rounds and √ρ − 1 on
            Poisson clocks, or ρ − 1 if moves read at their end; see `mode_rates` for other schedules.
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

    __repr__ = short_repr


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

    schedule = schedule_of(schedule)
    try:
        closed_form = closed_form or closed_form_of(game)
    except NoClosedFormError:
        return Prediction(schedule, game_radius(game))
    if isinstance(closed_form, TableClosedForm):
        return predict_tables(game, schedule, closed_form)
    if not _is_linear(game, closed_form):
        return Prediction(schedule, game_radius(game))
    w = csr_array(closed_form.listening)
    radius = spectral_radius(w)
    decreasing = decreasing_steps(game)
    if decreasing.all():
        return Prediction(schedule, radius, floors=np.zeros(len(decreasing)), noise_floor_rms=0.0)
    if decreasing.any():
        return Prediction(schedule, radius)
    eta = step_sizes(game)
    slowest = radius if (eta == 1).all() else spectral_radius(update_matrix(eta, w))
    noise = row_variances(closed_form) / effective_rows(game, closed_form)
    process = ErrorProcess(eta, noise, w, schedule, slowest)
    covariance = _covariance(game, closed_form, schedule) if _needs_covariance(process, closed_form) else None
    mode, value, factor = _measurable_mode(closed_form, process, covariance)
    if covariance is None and schedule.clock != "rounds" and (mode is not None or (factor or np.inf) < _NEARLY):
        mode, value, factor = _measurable_mode(closed_form, process, _covariance(game, closed_form, schedule))
    factor = factor if has_plain_noise(game) else None
    if schedule.prompt:
        asymptotic = _slowest_prompt_slope(process.update, slowest, schedule)
    else:
        asymptotic = _slope(slowest, process)
    rate = asymptotic if mode is None else _slope(value, process)
    if rate is None and abs(value - slowest) < _ROUNDING:
        rate = asymptotic
    if mode is not None and schedule.overlapping:
        mode = _settled(mode, value, process, closed_form.start - closed_form.equilibrium)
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
    if not _is_linear(game, closed_form) or decreasing_steps(game).any():
        return None
    update = update_matrix(step_sizes(game), closed_form.listening)
    return _slowest_prompt_slope(update, spectral_radius(update), schedule)


def _is_linear(game: Game, closed_form: ClosedForm) -> bool:
    """Returns False if the weights never settle, or if a verifier's output or a pool's variance is not linear in μ."""
    pools = any(spec.commons for spec in game.specs.values())
    return closed_form.limit is None and not closed_form.verifiers and (not pools or is_of_bits(closed_form))


def schedule_of(schedule: Schedule | str) -> Schedule:
    """Returns the schedule with the name `rounds` or `poisson`. A `Schedule` is returned unchanged."""
    return named("schedule", schedule, _SCHEDULES) if isinstance(schedule, str) else schedule


def game_radius(game: Game) -> float:
    """Returns the spectral radius ρ(W) of a game's message weights, including echo weights, for any kind of model."""
    return spectral_radius(weights_with_echo(game)[1])


# --- speed ------------------------------------------------------------------------------------------------------------

ABOVE_NOISE = 5.0
"""The signal-to-noise ratio that a mode needs to be measurable, as its amplitude divided by its noise."""

_SHORTEST = 3.0
"""The shortest time, in moves per player, for which a mode must stay above its noise to count as measurable."""


_SPARE = 5.0
"""The factor by which a mode must exceed the least measurable amplitude after its faster start, to skip that start."""


def _slope(value: complex, process: ErrorProcess) -> float | None:
    """Returns the slope of the log-error over time for one eigenvalue, or None if no formula applies.

    `value` is an eigenvalue of the update matrix I − diag(η) + diag(η) W, where η holds the step sizes and W holds the
    message weights.
    """
    eta = process.eta
    schedule = process.schedule
    if schedule.prompt:
        is_exact = not schedule.overlapping or _has_equal_steps(process.update)
        return _prompt_slope(value, process) if is_exact else None
    if (eta != eta[0]).any():
        return None
    size = float(eta[0])
    return next(iter(mode_rates((value - 1 + size) / size, size, schedule)), None)


def _prompt_slope(value: complex, process: ErrorProcess) -> float | None:
    vanishes = process.schedule.clock == "rounds" and abs(value) <= _ROUNDING
    return None if vanishes else float(process.slopes(value))


def _slowest_prompt_slope(update: Any, radius: float, schedule: Schedule) -> float | None:
    """Returns the slope of the slowest mode without delay or loss, given the update matrix and its spectral radius."""
    from scipy.sparse import diags_array

    if schedule.clock == "rounds" and radius <= _ROUNDING:
        return None
    kept = update.diagonal()
    if schedule.overlapping and not _has_equal_steps(update):
        own = diags_array(kept)
        return spectral_radius(overlapping_update(own, update - own)) - 1
    return float(prompt_slopes(radius, 1 - kept[0], schedule))


def _has_equal_steps(update: Any) -> bool:
    """Returns whether all players keep the same fraction of their own error in a move."""
    return bool(np.ptp(update.diagonal()) < _ROUNDING)


def _settled(mode: Mode, value: complex, process: ErrorProcess, error: Array) -> Mode:
    """Postpones the measurement of a mode until its faster start has passed, if much of its decay is left then."""
    size = 1 - float(process.update.diagonal().mean())
    after = settling_time((value - 1 + size) / size, size, process.schedule.lossless) if size else 0.0
    return replace(mode, after=after) if is_measurable(mode, error * np.exp(mode.rate * after) / _SPARE) else mode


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
    factors = list[float]()
    for values, vectors in _eigenvectors(process.update.T, schedule):
        rates, factors, noises = [_prompt_slope(value, process) for value in values], [], []
        for rate, k in sorted(((rate, k) for k, rate in enumerate(rates) if rate is not None), reverse=True):
            vector, noise = vectors[:, k].conj(), None
            if covariance is not None:
                noise = float(np.sqrt(max((vector.conj() @ covariance @ vector).real, 0.0) * error.shape[1]))
            elif closed_form.drawn is None:
                noise = float(np.sqrt(process.mode_variance(vector, values[k]) * error.shape[1]))
            noises.append(noise or 0.0)
            mode = Mode(vector, rate, noise)
            if (shortfall := _shortfall(mode, error)) < 1:
                return mode, complex(values[k]), None
            if noise and shortfall < np.inf:
                factors.append(shortfall**2)
        # One move fewer allows for the smaller noise of faster modes.
        if (
            factors
            and len(values) < len(error)
            and process.largest_amplitude(error, _SHORTEST - 1) < ABOVE_NOISE * min(noises)
        ):
            break
    return None, 0.0, min(factors, default=None)


def is_measurable(mode: Mode, error: Array) -> bool:
    """Returns whether a mode of the initial `error` stays above its noise long enough for its rate to be measured."""
    return _shortfall(mode, error) < 1


def _shortfall(mode: Mode, error: Array) -> float:
    """Returns the factor by which the amplitude of a mode must grow to be measurable. It is infinite without one."""
    amplitude = mode.amplitude(error)
    rounding = _ROUNDING * float(np.linalg.norm(error))
    if amplitude <= rounding:
        return np.inf
    return float(max(ABOVE_NOISE * (mode.noise or 0.0), rounding) / amplitude * np.exp(-min(mode.rate, 0) * _SHORTEST))


def _eigenvectors(matrix: Any, schedule: Schedule) -> Iterator[tuple[Any, Any]]:
    """Yields the eigenvalues of a sparse matrix, and a second matrix whose columns are the eigenvectors.

    For a large matrix it first yields only the few slowest modes, which are cheap to compute. The last result contains
    all modes.
    """
    if matrix.shape[0] > _SMALL:
        from scipy.sparse.linalg import ArpackError, eigs

        first = np.random.default_rng(0).standard_normal(matrix.shape[0])  # ARPACK's own start is not reproducible
        with contextlib.suppress(ArpackError):
            yield eigs(matrix.tocsr(), k=_FEW, which="LM" if schedule.clock == "rounds" else "LR", v0=first)
    yield np.linalg.eig(matrix.toarray())


# --- the noise floor without delay or loss ----------------------------------------------------------------------------

_FELT = 0.01
"""The relative change in a message's noise below which `_covariance` skips its correction for binary variables."""

_MOST_SWINGING, _STEPS = 300, 50
"""The limits of the correction that `_covariance` applies to the noise of binary variables.

`_MOST_SWINGING` is the largest number of players for which the correction is made, and `_STEPS` is its maximum number
of iterations.
"""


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
        floor = walked_floor(process.w, process.noise, rng, process.schedule.read_at)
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
    eta, samples = step_sizes(game), effective_rows(game, closed_form)
    variance = row_variances(closed_form)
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
    Σ Aᵀ + noise. On Poisson clocks without delay or loss, only the rate max Re λ(A) − 1 is predicted, where A is
    the `overlapping_update` if moves read at their start. There is no prediction for other schedules, decreasing step
    sizes, non-isolated equilibria (ρ(A) = 1) or more than 1,500 cells.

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
    if schedule.clock != "rounds":
        update = linear.tangent
        if schedule.overlapping:
            own = np.where(linear.owner[:, None] == linear.owner, update, 0.0)
            update = overlapping_update(own, update - own).toarray()
        rate = float(np.linalg.eigvals(update).real.max()) - 1
        return Prediction(schedule, radius, rate, rate) if rate < -_ROUNDING else unknown
    values, vectors = np.linalg.eig(linear.tangent.T)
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
        bent = np.flatnonzero(np.abs(np.diff(np.log(above)) - rate) > _STRAIGHT * abs(rate))
        after = int(bent.max(initial=-1)) + 1
        if after < len(above) and above[after] > needed:
            return Mode(left, rate, noise, float(after)), None
    return None, float((needed / above[after]) ** 2) if after < len(above) else None
