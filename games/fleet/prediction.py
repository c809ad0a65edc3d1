"""Predicts the convergence rate and the noise floor of a `FleetGame`. The floor is a Monte Carlo estimate."""

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from ...topology import spectral_radius
from ...topology.matrices import left_eigenvector
from ..families.base import Array
from ..theory.prediction import ABOVE_NOISE, Mode, Prediction, lasts
from ..theory.schedule import Schedule, mode_rates, settling_time
from .blocks import Blocks
from .closed_form import FleetClosedForm
from .game import FleetGame
from .message_noise import fresh_variances

_PROBES = (4, 64)
"""The minimum and maximum number of random sign vectors for Hutchinson's trace estimator."""

_SIGNS = 4_000_000
"""The random sign vectors of Hutchinson's trace estimator should have about this many entries in total."""

_PAIRS = 250_000
"""Under Poisson clocks, the noise floor is estimated from this many pairs of random walks."""

_LEFT = 1e-4
"""The series for the noise floor is truncated when its remainder is below this fraction of its sum."""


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
        if self.clock not in ("rounds", "poisson"):
            raise ValueError(f"clock is {self.clock!r}, expected rounds or poisson")
        if not (np.isfinite(self.delay) and self.delay >= 0):
            raise ValueError(f"delay is {self.delay}, expected a finite time of at least 0")
        if not 0 <= self.loss < 1:
            raise ValueError(f"loss is {self.loss}, expected a probability of at least 0 and below 1")
        if self.fan_out is not None and self.fan_out < 1:
            raise ValueError(f"fan_out is {self.fan_out}, expected at least 1")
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


@dataclass(frozen=True)
class Floor:
    """An estimate of the noise floor, with its standard error.

    The noise floor is the distance from the equilibrium that remains in the long run because messages are random
    samples. It is a root mean square over all players and sufficient statistics.
    """

    rms: float
    standard_error: float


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
        floor = _clocks_floor(game, noise, rng)
    slope = next(iter(mode_rates(rho, eta, played)), None)
    mode = None if slope is None else _slowest_mode(game, closed_form, noise, rho, slope, schedule)
    mode = mode and replace(mode, after=settling_time(rho, eta, played))
    return Prediction(played, rho, slope, slope, noise_floor_rms=floor.rms if floor else None, mode=mode), floor


def _rounds_floor(
    game: FleetGame, eta: float, noise: Array, fresh: bool, rng: np.random.Generator, threads: int | None
) -> Floor:
    """Estimates the noise floor √(tr S / N) of N players that move in rounds, without forming the N × N matrix S.

    S = Σ_t W_η^t Q W_η^tᵀ is the stationary covariance of the players' parameters. Q is the covariance of the noise
    that one round adds, and W_η = (1 − η)I + ηW for the step size η and the weights W of the neighbours.

    A random sign vector z has E zzᵀ = I, so tr W_η^t Q W_η^tᵀ = E ‖W_η^t Q^½ z‖². A few such vectors are multiplied by
    W_η repeatedly. The sum stops when less than 10⁻⁴ of it remains, and the remainder is added as a geometric tail.
    """
    n, w = game.size, game.listening.astype(np.float64)
    probes = int(np.clip(_SIGNS // n, *_PROBES))
    signs = rng.integers(0, 2, size=(n, probes)) * 2.0 - 1.0
    if fresh:
        x = eta * np.sqrt(fresh_variances(w, noise))[:, None] * signs
    else:
        x = eta * (w @ (np.sqrt(noise)[:, None] * signs))
    following = np.empty_like(x)
    total, ratio = np.zeros(probes), 0.999
    last: Array | None = None

    def sweep(_: int, rows: slice) -> None:
        following[rows] = w[rows] @ x
        if eta != 1:
            following[rows] *= eta
            following[rows] += (1 - eta) * x[rows]

    with Blocks(threads) as blocks:
        while True:
            now = np.einsum("ij,ij->j", x, x)
            total += now
            if last is not None:
                ratio = min(float((now / np.maximum(last, 1e-300)).max()), 0.999)
            if now.max() * ratio / (1 - ratio) <= _LEFT * max(total.min(), 1e-300):
                break
            last = now
            blocks.run(n, sweep)
            x, following = following, x
    return _estimate((total + now * ratio / (1 - ratio)) / n)


def _clocks_floor(game: FleetGame, noise: Array, rng: np.random.Generator) -> Floor:
    """Estimates the noise floor √(tr S / N) under Poisson clocks, for step size 1 and messages without delay.

    S is the stationary covariance of the parameters of the N players, and W holds the weights of the neighbours. v_i =
    V_i/n_i is the variance of the mean of a message of player i, which has n_i rows of variance V_i.

    The covariance T of the players' latest messages solves 2T_ik = (WT)_ik + (TWᵀ)_ik for i ≠ k and T_ii = (WTWᵀ)_ii +
    v_i, and S_ii = T_ii − v_i. Forming T would need N² entries, but T_ik is also the expected reward of two random
    walks that start at i and k. While they are apart, one of them, chosen by a fair coin, takes a step according to W.
    When both are at i, they earn v_i and both take a step. A walk at i stops with probability α_ii, which ends the
    pair. Both walks of a pair start at the same random player, and this first meeting earns nothing. The mean reward of
    such pairs is tr S / N.
    """
    w = game.listening
    sums = np.concatenate([[0.0], np.cumsum(w.data, dtype=np.float64)])  # one search then finds an edge of any row

    def onward(at: NDArray[Any]) -> NDArray[Any]:
        """Advances random walks by one step from the players `at`, and returns the players that they reach.

        The result is −1 for a walk that stops.
        """
        edge = np.searchsorted(sums, sums[w.indptr[at]] + rng.random(len(at)), side="right") - 1
        return np.where(edge >= w.indptr[at + 1], -1, w.indices[np.minimum(edge, w.nnz - 1)])

    first = rng.integers(0, game.size, size=_PAIRS)
    gained = np.zeros(_PAIRS)
    pair, here, there = np.arange(_PAIRS), first, first.copy()
    while len(pair):
        together = here == there
        one = together | (rng.random(len(pair)) < 0.5)
        other = together | ~one
        here = np.where(one, onward(here), here)
        there = np.where(other, onward(there), there)
        alive = (here >= 0) & (there >= 0)
        pair, here, there = pair[alive], here[alive], there[alive]
        met = here == there
        gained[pair[met]] += noise[here[met]]
    return _estimate(gained)


def _estimate(squares: Array) -> Floor:
    """Returns the noise floor and its standard error from independent estimates of the squared floor."""
    mean = float(squares.mean())
    error = float(squares.std(ddof=1) / np.sqrt(len(squares)))
    rms = float(np.sqrt(mean))
    return Floor(rms, error / (2 * rms) if rms else 0.0)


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
