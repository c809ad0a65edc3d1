"""Vectorised simulation of exponential-family players, in rounds or on Poisson clocks."""

import time as wall
from collections.abc import Callable, Hashable, Iterator, Mapping
from typing import Any, Literal, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, BoundaryError, FleetGame, Game
from ....games.families.base import ExponentialFamily
from ....games.fleet.blocks import Blocks
from ....games.fleet.game import as_arrays
from ....games.fleet.prediction import FleetSchedule
from ....games.theory.schedule import Schedule
from ....topology._support.machine_limits import usable_cpus
from ....topology._support.phrases import error_text
from ...storage.checkpoints import CheckpointError
from ..capabilities import MOST_MEASURED
from ..measurements import Measurements
from ..observation import Observation, PlayerArrays
from ..pause import Resume, saved_state
from ..usage import checked
from .clocks import ROUNDING, Clocks
from .rounds import Rounds
from .streams import MEASURE


@checked("fleet")
def fleet(
    game: Game | FleetGame,
    *,
    seed: int,
    moves: int,
    every: float = 1.0,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    schedule: FleetSchedule | None = None,
    precision: Literal["float32", "float64"] = "float32",
    threads: int | None = None,
    resume: Resume | None = None,
    on_pause: Callable[[FleetRun], None] | None = None,
) -> Iterator[Observation]:
    """Plays a game of one exponential family as arrays, sampling only the mean statistics of each message.

    Let μ_j be the mean parameters of player j, and y_j the mean sufficient statistics of its batch of n_j rows. A round
    samples y_j from its exact distribution given μ_j and n_j. It then computes m = D μ̂ + W y, and updates μ ← (1 −
    η_t)μ + η_t m. Here μ̂ holds the mean statistics of the private rows, D holds the self-weights, W holds the weights
    of the neighbours, and η_t is the step size.

    On Poisson clocks, one player at a time makes this update with the newest y_j that it had received when its move
    began (`FleetSchedule.read_at`). With independent rows, floating-point rounding is the only approximation; see
    docs/explanation/engines.md#the-vectorised-engine-fleet.

    Arguments:
        game: a `Game`, or a `FleetGame` that is already stored as arrays.
        seed: the seed of all random streams. The result does not depend on the number of threads.
        moves: the number of rounds, or the mean number of moves per player.
        every: the number of rounds or moves per player between observations. On Poisson clocks, an observation is made
            at the end of a time slice. A slice lasts a quarter of a move, or less if the delay requires it.
        measurements: the measurement settings, of which only `rows` is used. If the game is a `Game` with at most 1,000
            players, each player generates that many rows at the first and the last observation.
        keep_states: must be False, because there are no player objects.
        schedule: the timing and the gossip policy. It sets the clock (rounds or Poisson), the delay, the loss and the
            fan-out. It also sets whether a sender broadcasts one batch or samples a fresh batch for each receiver. The
            default is rounds, with the batch policy of the game's players.
        precision: the floating-point type of μ and of the random samples.
        threads: the number of threads. The default is one for each available CPU.
        resume, on_pause: as for `Fleet`. Earlier observations are not repeated.

    Yields:
        An observation before the first move, one at each interval of `every`, and one after the last move.

    Raises:
        NoShortcutError: the game cannot be played as arrays; the message names the families that can.
        ValueError: `keep_states` is set, the precision is unknown, or `every` is not positive.
    """
    if keep_states:
        raise ValueError("the fleet has no player objects whose states it could keep; use runner rounds")
    if precision not in ("float32", "float64"):
        raise ValueError(f"precision is {precision!r}, expected float32 or float64")
    if not every > 0:
        raise ValueError(f"every is {every}, expected above 0")
    arrays = game if isinstance(game, FleetGame) else as_arrays(game)
    schedule = schedule or fleet_schedule(game)
    require_listeners(arrays, schedule)

    with Blocks(usable_cpus() if threads is None else threads) as blocks:
        state: Clocks | Rounds
        if schedule.clock == "poisson":
            state = Clocks(arrays, seed, np.dtype(precision), blocks, schedule)
        else:
            state = Rounds(arrays, seed, np.dtype(precision), blocks, fresh=schedule.fresh)
            every = max(1, round(every))
        rows = measurements.rows if measurements else 0
        rng = np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(MEASURE,)))
        run = FleetRun(state, rng)
        last = False
        if resume is not None:
            run.load(saved_state(resume))
        while not last:
            while state.time < min(run.due, moves) - ROUNDING:
                if on_pause is not None:
                    on_pause(run)
                state.play(state.time + 2 * ROUNDING)  # one round or time slice
            first = run.due == 0
            last = state.time >= moves - ROUNDING
            mean, age = state.mean.copy(), state.staleness  # in rounds, messages arrive as they are sent
            is_due = first or last
            measured = _measured(game, arrays.family, mean, rows, rng, last=last) if is_due else {}
            yield Observation(
                time=float(state.time),
                seconds=wall.perf_counter() - run.began,
                messages=state.messages,
                bytes=int(state.messages * arrays.message_bytes),
                players=PlayerArrays(state.moves.copy(), mean, state.received, age, staleness_since_sent=age),
                simulated_time=float(state.time) if isinstance(state, Clocks) else None,
                has_measurement=is_due,
                mean_parameters=mean,
                **measured,
            )
            while run.due <= state.time + ROUNDING:
                run.due += every


@final
class FleetRun:
    """A run of a fleet, which can be saved and restored between rounds or time slices.

    Attributes:
        began: the wall-clock time at which play started.
        due: the time of the next observation.
    """

    def __init__(self, players: Clocks | Rounds, rng: np.random.Generator) -> None:
        self._players = players
        self._rng = rng
        self.began = wall.perf_counter()
        self.due = 0.0

    @property
    def time(self) -> float:
        """How far the run has been played, in moves per player."""
        return self._players.time

    def state(self) -> dict[str, Any]:
        """Returns the complete state. Its arrays are not copied, so save them before play continues."""
        seconds = wall.perf_counter() - self.began
        rng = self._rng.bit_generator.state
        return {"fleet": self._players.state(), "due": self.due, "seconds": seconds, "rng": rng}

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores the `state()` of a run with the same game, seed and schedule.

        Raises:
            CheckpointError: the state does not belong to such a run.
        """
        try:
            self._players.load(state["fleet"])
            self.began = wall.perf_counter() - state["seconds"]
            self.due = state["due"]
            self._rng.bit_generator.state = state["rng"]
        except (LookupError, TypeError, ValueError) as error:
            raise CheckpointError(
                f"the state does not belong to this fleet ({error_text(error):.200}); remove the "
                "checkpoint to resume from the previous one"
            ) from error


def _measured(
    game: Game | FleetGame,
    family: ExponentialFamily,
    mean: NDArray[Any],
    rows: int,
    rng: np.random.Generator,
    *,
    last: bool,
) -> dict[str, Any]:
    """Returns the samples and metrics of the players as fields of an `Observation`.

    The result is empty for a `FleetGame` and for more than `MOST_MEASURED` players. The only metric is the mean
    log-density of each player's held-out rows, because the other metrics of `agents.metrics.measures` need player
    objects.
    """
    if isinstance(game, FleetGame) or len(game.players) > MOST_MEASURED:
        return {}
    samples = dict[Hashable, Batch]()
    figures = dict[Hashable, dict[str, float | None]]()
    for player, mu in zip(game.players, np.asarray(mean, np.float64), strict=True):
        holdout = game.specs[player].holdout
        if rows:
            samples[player] = family.sample(mu, rows, rng)
        if last:
            try:
                held_out = float(family.log_density(holdout, mu).mean()) if holdout else None
            except BoundaryError:
                held_out = None
            figures[player] = {"held_out": held_out}
    return {"samples": samples, "figures": figures}


def require_listeners(game: FleetGame, schedule: FleetSchedule) -> None:
    """Raises ValueError if the fan-out exceeds the largest number of receivers that a player has."""
    most = int(np.bincount(game.listening.indices, minlength=1).max(initial=0))
    if schedule.fan_out is not None and schedule.fan_out > most:
        raise ValueError(f"fan_out is {schedule.fan_out}, but no player has more than {most} receivers; lower it")


def fleet_schedule(game: Game | FleetGame) -> FleetSchedule:
    """Returns the default schedule of a fleet, which is synchronous rounds.

    The game's gossip policy determines whether a sender broadcasts one batch or samples a fresh batch for each
    receiver.

    Raises:
        ValueError: the players differ in this respect.
    """
    if isinstance(game, FleetGame):
        return FleetSchedule()
    fresh = {spec.gossip.fresh for spec in game.specs.values()}
    if len(fresh) > 1:
        raise ValueError(
            "only some players generate a fresh batch for each receiver, but a fleet has one policy; give all players "
            "the same gossip.fresh, or use runner virtual"
        )
    return FleetSchedule(fresh=fresh.pop())


def prediction_schedule(game: Game, schedule: FleetSchedule) -> Schedule:
    """Converts a fleet's schedule to the `Schedule` that theoretical predictions take."""
    return schedule.played({sum(i != p for i in game.graph.succ[p]) for p in game.players})
