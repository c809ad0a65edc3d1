"""What theory says before play: how fast players approach the equilibrium, and the noise floor on which they end."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import islice, pairwise
from typing import Any

import numpy as np

from ...topology import named, spectral_radius
from ...topology.old_names import takes_old, warn_old
from ..families.base import Array
from ..families.discrete import TableSizeError
from ..game import Game, weights_with_echo
from .equilibrium import ClosedForm, NoClosedFormError, is_of_bits, rms
from .noise_floor import simulate_schedule, stationary_covariance
from .replay import Replay
from .schedule import Schedule, mode_rates
from .tables import Linearised, TableClosedForm, closed_form_of

_SCHEDULES = {"rounds": Schedule("rounds"), "poisson": Schedule("poisson")}

ABOVE_NOISE = 5.0
"""A mode counts as measurable while it stands this many times above its own noise."""

_SHORTEST = 3.0
"""Units of time for which a mode must be measurable."""

_FELT = 0.01
"""Share of a message's noise below which a change of it does not matter."""

_MOST_SWINGING, _STEPS = 300, 50
"""The most players for which `_covariance` corrects the noise of bits, and the most steps that it takes."""

_ROUNDING = 1e-9

_MOST_PLAYERS = 1000
"""The most players whose modes are computed."""

_SMALL, _FEW = 300, 16
"""The most players whose modes are all computed at once, and how many slow modes of larger games are tried first."""

_PATH = 2000
"""Rounds of play without noise on which the mode of a game of tables is looked for."""

_FADED = 1e-4
"""Share of its first amplitude below which a mode is followed no further."""

_STRAIGHT = 0.02
"""How far a slope may be off that of its mode, relative to it, where the mode counts as alone."""


@dataclass(frozen=True, eq=False)
class Mode:
    """A left eigenvector of the step's matrix: the mean error projected on it decays exponentially.

    Arguments:
        vector: v, `[N]`, with vᴴW = λvᴴ, of Euclidean length 1; of tables `[D]`, over all cells, with vᴴA = λvᴴ.
        rate: slope of log‖vᴴ(μ − μ*)‖ per unit of time, where everything arrives by the next move.
        noise: predicted stationary root mean square of ‖vᴴ(μ − μ*)‖, over the statistics together; None if unknown.
        after: time from which there is one exponential alone; above 0 for tables only.
    """

    vector: Any
    rate: float
    noise: float | None
    after: float = 0.0

    def amplitude(self, error: Array) -> float:
        """‖vᴴ e‖ of an error `[N, d]`, of tables `[D]`."""
        return float(np.linalg.norm(self.vector.conj() @ error))


@dataclass(frozen=True, eq=False)
class Prediction:
    """Figures known before the run; None where theory gives none, or beyond 1,000 players for floors and modes.

    Time is counted in moves per player: one round, or one unit of a Poisson clock of rate 1.

    Arguments:
        schedule: the schedule predicted for.
        spectral_radius: ρ(W), with `Gossip.echo` on the diagonal of W.
        asymptotic_rate: slope of the log-error for a start in general position: log ρ in rounds, ρ − 1 on Poisson
            clocks; see `schedule.mode_rates` for the others.
        rate: slope of the slowest mode that this start lifts so far above the noise that a run can measure it (5 times,
            for at least 3 units of time); where there is no such mode, `asymptotic_rate`. The two differ where the
            start is orthogonal to the slowest mode, as it is when players start from their own data and α_ii is
            uniform.
        floors: `[N]`, stationary root mean square of μ_i − μ*_i over time and statistics.
        noise_floor_rms: the same over all players.
        mode: the mode that `rate` belongs to, on which a run measures its own rate.
        samples_factor: where there is no such mode, how many times as many samples a message needs for one; None where
            samples do not help.
        replay: of a run that was played: the error expected of its schedule at each record. `floors` and `rate` are
            those of that schedule then.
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


@takes_old(oracle="closed_form")
def predict(
    game: Game, schedule: Schedule | str = "rounds", *, closed_form: ClosedForm | TableClosedForm | None = None
) -> Prediction:
    """Speed and noise floor of a game under a schedule, as far as formulas know them.

    The slopes are those of `schedule.mode_rates`. The floors come from `noise_floor.stationary_covariance`, with V
    taken at μ*, where everything arrives at once. Those of other schedules come from a replay: of a run, or of made-up
    moves (`noise_floor.simulate_schedule`), where the schedule asks for it. For games of joint tables see
    `predict_tables`.

    Arguments:
        game: the game.
        schedule: a schedule, or `rounds` or `poisson` for rounds and Poisson clocks where everything arrives at once.
        closed_form: `closed_form_of(game)`, where the caller has it already.

    Returns:
        The prediction. A decreasing step has a floor of 0 and no rate; games without closed form have neither.

    Raises:
        UnknownNameError: no schedule has this name.

    Source: Chazan & Miranker, *Chaotic relaxation*, 1969, for convergence; the rates and covariances are derived in
    docs/theory.md.
    """
    if schedule == "synchronous":
        warn_old("schedule 'synchronous' of predict()", "it is now 'rounds'")
        schedule = "rounds"
    if isinstance(schedule, str):
        schedule = named("schedule", schedule, _SCHEDULES)
    radius = game_radius(game)
    unknown = Prediction(schedule, radius)
    try:
        closed_form = closed_form or closed_form_of(game)
    except NoClosedFormError:
        return unknown
    if isinstance(closed_form, TableClosedForm):
        return predict_tables(game, schedule, closed_form)
    specs = [game.specs[player] for player in game.players]
    pools = any(spec.commons for spec in specs)
    if closed_form.limit is not None or closed_form.verifiers or (pools and not is_of_bits(closed_form)):
        # weights change for ever, or what passes is no linear function of the means, nor the variance of a pool
        return unknown
    if any(spec.gossip.echo or spec.gossip.weights == "rows" for spec in specs):
        radius = _damped_radius(np.ones(len(specs)), closed_form.listening)  # of the W that the modes belong to
    if all(spec.step.horizon is not None for spec in specs):
        return Prediction(schedule, radius, floors=np.zeros(len(specs)), noise_floor_rms=0.0)
    if any(spec.step.horizon is not None for spec in specs):
        return Prediction(schedule, radius)
    eta, samples = np.array([spec.step.size for spec in specs]), np.array([spec.samples for spec in specs])
    covariance = _covariance(eta, samples, closed_form, schedule)
    mode, value, factor = _mode(closed_form, eta, covariance, schedule)
    asymptotic = _rate(radius if bool((eta == 1).all()) else _damped_radius(eta, closed_form.listening), eta, schedule)
    rate = asymptotic if mode is None else _rate(value, eta, schedule)
    floors = None
    if covariance is not None and schedule.prompt:
        floors = np.sqrt(np.maximum(np.diag(covariance), 0.0))
    elif schedule.simulate:
        floors = simulate_schedule(game, closed_form, schedule)
    return Prediction(schedule, radius, asymptotic, rate, floors, rms(floors), mode, samples_factor=factor)


def game_radius(game: Game) -> float:
    """ρ(W) of the α of a game and the echoes of its players, whatever their models."""
    return spectral_radius(weights_with_echo(game, sparse=True)[1])


def _covariance(eta: Array, samples: Array, closed_form: ClosedForm, schedule: Schedule) -> Array | None:
    """`stationary_covariance` with the noise of messages that players write there.

    The variance of a bit is μ (1 − μ), on average V(μ*) − Var μ: players that swing widely are often near 0 or 1, where
    rows vary less. That is taken into account, by damped steps, where it changes the noise by more than 1 %.
    """
    variance = closed_form.family.variance(closed_form.equilibrium).mean(axis=-1)
    w, drawn = closed_form.listening, closed_form.drawn
    covariance = stationary_covariance(eta, variance / samples, w, schedule, drawn)
    if covariance is None or not is_of_bits(closed_form) or len(eta) > _MOST_SWINGING:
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


def _damped_radius(eta: Array, w: Any) -> float:
    """ρ(W_η), W_η = I − diag(η) + diag(η) W."""
    from scipy.sparse import csr_array, diags_array

    return spectral_radius(csr_array(diags_array(1 - eta) + diags_array(eta) @ csr_array(w)))


def _rate(value: complex, eta: Array, schedule: Schedule) -> float | None:
    """Slope of the log-error along an eigenvector of W_η of this eigenvalue; None where no formula knows it."""
    if schedule.prompt:
        return _prompt_rate(value, schedule)
    if not bool((eta == eta[0]).all()):
        return None
    size = float(eta[0])
    return next(iter(mode_rates((value - 1 + size) / size, size, schedule)), None)


def _prompt_rate(value: complex, schedule: Schedule) -> float | None:
    if schedule.clock == "rounds":
        return float(np.log(abs(value))) if abs(value) > _ROUNDING else None
    return float(np.real(value)) - 1


def _mode(
    closed_form: ClosedForm, eta: Array, covariance: Array | None, schedule: Schedule
) -> tuple[Mode | None, complex, float | None]:
    """The slowest mode that the start lifts above the noise, for long enough to be measured, and its eigenvalue.

    If there is none, how many times as many samples it takes for one: noise falls with their square root.

    Speed and noise are those of prompt delivery, whatever the schedule.
    """
    if not isinstance(closed_form.listening, np.ndarray) or len(eta) > _MOST_PLAYERS:
        return None, 0.0, None
    error = closed_form.start - closed_form.equilibrium
    scale, statistics = float(np.linalg.norm(error)), error.shape[1]
    factors = list[float]()
    for values, vectors in _eigenvectors((np.diag(1 - eta) + eta[:, None] * closed_form.listening).T, schedule):
        rates, factors = [_prompt_rate(value, schedule) for value in values], []
        for rate, k in sorted(((rate, k) for k, rate in enumerate(rates) if rate is not None), reverse=True):
            vector, noise = vectors[:, k].conj(), None
            if covariance is not None:
                noise = float(np.sqrt(max((vector.conj() @ covariance @ vector).real, 0.0) * statistics))
            mode = Mode(vector, rate, noise)
            span = mode.amplitude(error) / max(ABOVE_NOISE * (noise or 0.0), _ROUNDING * scale, np.finfo(float).tiny)
            if lasts(span, rate):
                return mode, complex(values[k]), None
            if noise and mode.amplitude(error) > _ROUNDING * scale:
                factors.append((np.exp(-rate * _SHORTEST) / span) ** 2)
    return None, 0.0, min(factors, default=None)


def lasts(span: float, rate: float) -> bool:
    """Whether a run can measure a mode that begins `span` times above the least that can be told from its noise."""
    return span > 1 and bool(np.log(span) > -rate * _SHORTEST)


def _eigenvectors(matrix: Array, schedule: Schedule) -> Iterator[tuple[Any, Any]]:
    """Eigenvalues, and eigenvectors in columns: of large matrices first the slowest, one of which may do, then all."""
    if len(matrix) > _SMALL:
        from scipy.sparse import csr_array
        from scipy.sparse.linalg import ArpackError, eigs

        first = np.random.default_rng(0).standard_normal(len(matrix))  # ARPACK's own start is not reproducible
        with contextlib.suppress(ArpackError):
            yield eigs(csr_array(matrix), k=_FEW, which="LM" if schedule.clock == "rounds" else "LR", v0=first)
    yield np.linalg.eig(matrix)


@takes_old(oracle="closed_form")
def predict_tables(game: Game, schedule: Schedule, closed_form: TableClosedForm) -> Prediction:
    """Speed and noise floor of a game of tables near its fixed point.

    Rounds in which everything arrives: slope log ρ(A), A the linearised step, and floors from Σ = A Σ Aᵀ + noise. On
    Poisson clocks with prompt delivery the slope alone, max Re λ(A) − 1. Of other schedules, of decreasing steps and
    beside other equilibria (ρ(A) = 1) nothing is predicted, nor of more than 1,500 cells.

    The mode to measure the slope on is that of the largest eigenvalue, from when play without noise follows it within
    2 %, if it is then still 5 times above its noise for 3 units of time.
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
    return Prediction(schedule, radius, rate, rate, floors, rms(floors), mode, samples_factor=factor)


def _table_mode(
    closed_form: TableClosedForm, owner: Any, vector: Any, rate: float, covariance: Array
) -> tuple[Mode | None, float | None]:
    """The mode of a left eigenvector, if the start lifts it above the noise for long enough to be measured.

    If not, how many times as many samples it takes.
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
    for least in (noise, 0.0):  # a bend below the noise does not matter, if what is above it suffices
        above = [amplitude for amplitude in path if amplitude > least]
        slopes = np.array([np.log(b / a) for a, b in pairwise(above)])
        bent = np.flatnonzero(np.abs(slopes - rate) > _STRAIGHT * abs(rate))
        after = 0 if not len(bent) else int(bent[-1]) + 1
        if after < len(above) and above[after] > needed:
            return Mode(left, rate, noise, float(after)), None
    return None, float((needed / above[after]) ** 2) if after < len(above) else None
