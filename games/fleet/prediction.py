"""Predicts the convergence rate and the noise floor of a `FleetGame`. The floor is a Monte Carlo estimate."""

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np

from ...topology import require_name, spectral_radius
from ...topology._support.values.counts import require_number
from ...topology.matrices import left_eigenvector
from ..families.base import Array
from ..theory.prediction import ABOVE_NOISE, Mode, Prediction, lasts
from ..theory.sampled_floor import Floor, probed_floor, sign_probes, walked_floor
from ..theory.schedule import Schedule, mode_rates, settling_time
from .blocks import Blocks
from .closed_form import FleetClosedForm
from .game import FleetGame
from .message_noise import fresh_variances


@dataclass(frozen=True)
class FleetSchedule:
    """The timing of the moves in a fleet, and the delay and loss of its messages.

    Arguments:
        clock: with `rounds`, all players move at times 1, 2, … With `poisson`, each player moves on its own Poisson
            clock of rate 1.
        fresh: whether each receiver gets a separately generated batch.
        delay: the delay of every message, in moves per player.
        loss: the probability that a message is lost.
        fan_out: the number of random receivers that a player sends to after a move; None for all.

    Raises:
        ValueError: a number is out of range, or a delay, loss or fan-out is combined with `rounds`.
    """

    clock: Literal["rounds", "poisson"] = "rounds"
    fresh: bool = False
    delay: float = 0.0
    loss: float = 0.0
    fan_out: int | None = None

    def __post_init__(self) -> None:
        require_name("clock", self.clock, ("rounds", "poisson"))
        require_number("delay is", self.delay, least=0)
        require_number("loss is", self.loss, least=0, below=1)
        if self.fan_out is not None:
            require_number("fan_out is", self.fan_out, least=1)
        if self.clock == "rounds" and (self.delay or self.loss or self.fan_out is not None):
            raise ValueError("delay, loss and fan_out belong to asynchronous play; set mode to asynchronous")

    def played(self, listeners: Collection[int]) -> Schedule:
        """Converts this schedule to a `Schedule`, the type that predictions use for games other than a `FleetGame`.

        Arguments:
            listeners: the distinct out-degrees of the players.
        """
        arrives = 1 - self.loss
        if self.fan_out is not None:
            shares = {min(1.0, self.fan_out / max(count, 1)) for count in listeners}
            if len(shares) > 1:
                return Schedule(self.clock, known=False)
            arrives *= shares.pop()
        return Schedule(self.clock, delay=self.delay, delivery=arrives, fresh=self.fresh)


def predict_fleet(
    game: FleetGame, schedule: FleetSchedule, *, closed_form: FleetClosedForm | None = None, seed: int = 0
) -> tuple[Prediction, Floor | None]:
    """Predicts the convergence rate and the noise floor of a `FleetGame`. Values without a formula are None.

    The noise floor is the long-run root mean square distance from the equilibrium. Below, W holds the weights of the
    neighbours, η is the step size, V_j is the variance of the statistics of player j, and n_j is the number of rows in
    its messages.

    In rounds, the stationary covariance is S = Σ_t W_η^t Q W_η^tᵀ with W_η = (1 − η)I + ηW. Here Q = η² W diag(V/n) Wᵀ
    for broadcast batches, and Q = η² diag(Σ_j w_ij² V_j/n_j) for batches that are generated separately for each
    receiver. Hutchinson's estimator gives tr S = E Σ_t ‖W_η^t Q^½ z‖² from 4 to 64 random sign vectors z.

    With Poisson clocks, η = 1 and instant broadcast, the floor is estimated from 250,000 pairs of random walks on W.
    Both walks start at the same player and move one at a time, or together when they meet. Each meeting at player j
    adds V_j/n_j to the variance.

    The convergence rates (slopes) come from `mode_rates` with λ = ρ(W), the spectral radius of W. They are unknown if
    the step sizes decrease or differ, or if there is a fan-out and the out-degrees differ.

    Arguments:
        closed_form: the closed form of the game, if it has been computed already.
        seed: the random seed of the estimate.

    Source: Hutchinson, *A stochastic estimator of the trace of the influence matrix*, 1989; the walkers are the dual of
    the voter model, Holley & Liggett, *Ergodic theorems for weakly interacting infinite systems*, 1975.
    """
    closed_form = closed_form or FleetClosedForm(game)
    listeners = np.unique(np.bincount(game.listening.indices, minlength=game.size)).tolist()
    rho, played = spectral_radius(game.listening), schedule.played(listeners)
    uniform = np.ndim(game.step_sizes) == 0 and np.ndim(game.horizons) == 0
    if not uniform or np.isfinite(game.horizons).any():
        decreasing = bool(np.isfinite(game.horizons).all())
        return Prediction(played, rho, noise_floor_rms=0.0 if decreasing else None), None
    eta, rng = float(game.step_sizes), np.random.default_rng(seed)
    noise = closed_form.variances()
    floor = None
    if schedule.clock == "rounds":
        floor = _rounds_floor(game, eta, noise, schedule.fresh, rng, closed_form.threads)
    elif eta == 1 and schedule == FleetSchedule("poisson"):
        floor = walked_floor(game.listening, noise, rng)
    slope = next(iter(mode_rates(rho, eta, played)), None)
    mode = None if slope is None else _slowest_mode(game, closed_form, noise, rho, slope, schedule)
    mode = mode and replace(mode, after=settling_time(rho, eta, played))
    rms, error = (floor.rms, floor.standard_error) if floor else (None, 0.0)
    return Prediction(played, rho, slope, slope, noise_floor_rms=rms, mode=mode, floor_error=error), floor


def _rounds_floor(
    game: FleetGame, eta: float, noise: Array, fresh: bool, rng: np.random.Generator, threads: int | None
) -> Floor:
    """Estimates the noise floor in rounds by `probed_floor`, with the matrix products divided among threads."""
    n, w = game.size, game.listening.astype(np.float64)
    signs = sign_probes(n, rng)
    if fresh:
        x = eta * np.sqrt(fresh_variances(w, noise))[:, None] * signs
    else:
        x = eta * (w @ (np.sqrt(noise)[:, None] * signs))
    spare = [np.empty_like(x)]  # Two arrays take turns, which saves memory.

    def step(now: Array) -> Array:
        following, spare[0] = spare[0], now

        def sweep(_: int, rows: slice) -> None:
            following[rows] = w[rows] @ now
            if eta != 1:
                following[rows] *= eta
                following[rows] += (1 - eta) * now[rows]

        blocks.run(n, sweep)
        return following

    with Blocks(threads) as blocks:
        return probed_floor(x, step)


def _slowest_mode(
    game: FleetGame, closed_form: FleetClosedForm, noise: Array, rho: float, slope: float, schedule: FleetSchedule
) -> Mode | None:
    """Returns the slowest mode, which is the component of the players' error that decays most slowly.

    The result is None if the mode's initial amplitude is too close to the noise to be measured.

    The mode is vᵀ(μ − μ*), where μ − μ* is the deviation from the equilibrium, and v is the left eigenvector of the
    weight matrix W for its largest eigenvalue `rho`. The noise of the mode can be computed without the full covariance.
    Each step multiplies the mode by `kept` and adds noise of variance `drive`, so the stationary variance is
    `drive / (1 − kept²)`.
    """
    vector = left_eigenvector(game.listening, rho)
    if vector is None:
        return None
    error, eta = closed_form.start - closed_form.equilibrium, float(game.step_sizes)
    kept = 1 - eta + eta * rho
    if schedule.clock == "poisson":  # an upper estimate from the published values, whose noise is independent
        drive, kept = noise * eta, np.sqrt(kept)
    elif schedule.fresh:
        drive = fresh_variances(game.listening, noise) * eta**2
    else:
        drive = noise * (eta * rho) ** 2
    sigma = float(np.sqrt((vector**2 @ drive) / (1 - kept**2) * game.family.size))
    mode = Mode(vector, slope, sigma)
    span = mode.amplitude(error) / max(ABOVE_NOISE * sigma, np.finfo(float).tiny)
    return mode if lasts(span, slope) else None
