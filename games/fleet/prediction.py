"""Predicts the convergence rate and the noise floor of a `FleetGame`. The floor is a Monte Carlo estimate."""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Literal, get_args

import numpy as np

from ...topology import require_name, spectral_radius
from ...topology._support.values.counts import require_number
from ...topology.matrices import left_eigenvector
from ..theory.error_process import ErrorProcess
from ..theory.prediction import Mode, Prediction, is_measurable
from ..theory.sampled_floor import Floor, probed_floor, sign_probes, walked_floor
from ..theory.schedule import ReadAt, Schedule, mode_rates, settling_time
from .closed_form import FleetClosedForm
from .game import FleetGame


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
        read_at: whether a move on a Poisson clock reads its messages at its `start` or its `end`; see `Schedule`.

    Raises:
        ValueError: a name is unknown, a number is out of range, or a delay, loss or fan-out is combined with `rounds`.
    """

    clock: Literal["rounds", "poisson"] = "rounds"
    fresh: bool = False
    delay: float = 0.0
    loss: float = 0.0
    fan_out: int | None = None
    read_at: ReadAt = field(default="start", kw_only=True)

    def __post_init__(self) -> None:
        require_name("clock", self.clock, ("rounds", "poisson"))
        require_name("read_at", self.read_at, get_args(ReadAt))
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
                return Schedule(self.clock, known=False, read_at=self.read_at)
            arrives *= shares.pop()
        return Schedule(self.clock, delay=self.delay, delivery=arrives, fresh=self.fresh, read_at=self.read_at)


def predict_fleet(
    game: FleetGame, schedule: FleetSchedule, *, closed_form: FleetClosedForm | None = None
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
    eta, rng = float(game.step_sizes), np.random.default_rng(0)
    steps = np.full(game.size, eta)
    process = ErrorProcess(
        steps, closed_form.variances(), game.listening.astype(np.float64), played, 1 - eta + eta * rho
    )
    floor = None
    if schedule.clock == "rounds":
        floor = probed_floor(process.loadings @ sign_probes(game.size, rng), process.update.dot)
    elif eta == 1 and schedule == FleetSchedule("poisson", read_at=schedule.read_at):
        floor = walked_floor(game.listening, process.noise, rng, schedule.read_at)

    slope = next(iter(mode_rates(rho, eta, played)), None)
    mode = None
    if slope is not None and (vector := left_eigenvector(game.listening, rho)) is not None:
        noise = float(np.sqrt(process.mode_variance(vector, process.radius) * game.family.size))
        mode = Mode(vector, slope, noise, settling_time(rho, eta, played))
        if not is_measurable(mode, closed_form.start - closed_form.equilibrium):
            mode = None
    rms, error = (floor.rms, floor.standard_error) if floor else (None, 0.0)
    return Prediction(played, rho, slope, slope, noise_floor_rms=rms, mode=mode, floor_error=error), floor
