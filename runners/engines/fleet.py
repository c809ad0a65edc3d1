"""Exponential families as arrays, in rounds or on clocks."""

import time as wall
from collections.abc import Hashable, Iterator
from dataclasses import replace
from typing import Any, Literal, final

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, BoundaryError, FleetGame, Game, Gossip
from ...games.families.base import ExponentialFamily
from ...games.fleet.arrays import Blocks, Streams, aligned, edge_noise, law_of
from ...games.fleet.prediction import FleetSchedule
from ...games.theory.schedule import Schedule
from ...topology.old_names import takes_old
from .fleet_clocks import ROUNDING, Clocks, batch_sizes
from .observation import Measurements, Observation, PlayerArrays

_NOISE, _MEASURE = 0, 4
"""Random streams: of what players publish, and of rows for measurement. `Clocks` has those between."""

_MEASURED = 1000
"""Most players who are asked for rows and held-out density."""


@takes_old(looks="measurements")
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
) -> Iterator[Observation]:
    """Plays a game of one exponential family as arrays; of a message only its sample mean is drawn, from its exact law.

    In rounds, y_j being the mean statistics of a batch: y_j ~ law(μ_j, n_j), m = D μ̂ + W y, μ ← (1 − η_t)μ + η_t m.
    On Poisson clocks the same one player at a time, with the newest y_j that has reached the listener. Nothing but
    the rounding of numbers is approximated; see docs/fleet.md.

    Arguments:
        game: an ordinary game, or one made of arrays.
        seed: of all random streams. The result does not depend on the number of threads.
        moves: rounds, or moves per player on average.
        every: rounds or moves per player between observations; on clocks an observation waits for the end of a slice
            of a quarter of a move (or less, if a delay asks for it).
        measurements: how many rows each player generates for measurement at the first and the last observation, in
            ordinary games of up to 1,000 players; nothing else of it has a meaning here.
        keep_states: not possible, since there are no player objects.
        schedule: rounds or clocks, broadcast or fresh batches, delay, loss, fan-out; by default rounds, and the batches
            that the players of the game send.
        precision: of μ and of what is drawn.
        threads: by default one for each processor that may be used, see `joblib.cpu_count`.

    Yields:
        Observations: before the first move, then as `every` says, and after the last.

    Raises:
        NoShortcutError: the game cannot be played as arrays; the message names the families that can.
        ValueError: `keep_states`, an unknown precision, or no positive `every`.
    """
    if keep_states:
        raise ValueError("the fleet has no player objects whose states it could keep; take runner rounds")
    if precision not in ("float32", "float64"):
        raise ValueError(f"precision is {precision!r}, expected float32 or float64")
    if not every > 0:
        raise ValueError(f"every is {every}, expected above 0")
    arrays = game if isinstance(game, FleetGame) else FleetGame.of(game)
    schedule = schedule or fleet_schedule(game)
    require_listeners(arrays, schedule)
    import joblib  # takes a quarter of a second

    with Blocks(joblib.cpu_count() if threads is None else threads) as blocks:
        state: Clocks | Rounds
        if schedule.clock == "poisson":
            state = Clocks(arrays, seed, np.dtype(precision), blocks, schedule)
        else:
            state, every = Rounds(arrays, seed, np.dtype(precision), blocks, fresh=schedule.fresh), max(1, round(every))
        rows = measurements.rows if measurements else 0
        rng = np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(_MEASURE,)))
        row_bytes = arrays.row_bytes * float(np.mean(arrays.samples))
        began, due, last = wall.perf_counter(), 0.0, False
        while not last:
            state.play(min(due, moves))
            first, last = due == 0, state.time >= moves - ROUNDING
            mean = state.mean.copy()
            close = first or last
            measured = _measured(game, arrays.family, mean, rows, rng, last=last) if close else {}
            yield Observation(
                time=float(state.time),
                seconds=wall.perf_counter() - began,
                messages=state.messages,
                bytes=int(state.messages * row_bytes),
                players=PlayerArrays(state.moves.copy(), mean, state.received, state.staleness),
                close=close,
                mean_parameters=mean,
                **measured,
            )
            while due <= state.time + ROUNDING:
                due += every


def _measured(
    game: Game | FleetGame,
    family: ExponentialFamily,
    mean: NDArray[Any],
    rows: int,
    rng: np.random.Generator,
    *,
    last: bool,
) -> dict[str, Any]:
    """Samples and figures of the players of an ordinary game that is not too large, as fields of an `Observation`.

    Of `agents.measures` arrays can tell the held-out density alone.
    """
    if isinstance(game, FleetGame) or len(game.players) > _MEASURED:
        return {}
    samples, figures = dict[Hashable, Batch](), dict[Hashable, dict[str, float | None]]()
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
    """Raises ValueError if the fan-out is wider than any player's number of listeners."""
    most = int(np.bincount(game.listening.indices, minlength=1).max(initial=0))
    if schedule.fan_out is not None and schedule.fan_out > most:
        raise ValueError(f"fan_out is {schedule.fan_out}, but no player has more than {most} listeners; lower it")


def fleet_schedule(game: Game | FleetGame) -> FleetSchedule:
    """Rounds, with the batches that the players of the game send: one for all listeners, or one for each.

    Raises:
        ValueError: players gossip in a way that rounds of a fleet cannot play.
    """
    if isinstance(game, FleetGame):
        return FleetSchedule()
    gossips = {spec.gossip for spec in game.specs.values()}
    gossip = gossips.pop()
    if gossips or replace(gossip, fresh=False) != Gossip():
        raise ValueError(
            "the fleet plays players that all push to all listeners after every move, by default; give it a "
            "FleetSchedule of its own, or take runner virtual"
        )
    return FleetSchedule(fresh=gossip.fresh)


def prediction_schedule(game: Game, schedule: FleetSchedule) -> Schedule:
    """What predictions must know of a schedule."""
    return schedule.played({sum(i != p for i in game.graph.succ[p]) for p in game.players})


@final
class Rounds:
    """The state of a fleet in rounds: μ, and with broadcast batches the means of what was published last.

    A block of players is done in one pass while it is in the cache: m = D μ̂ + W y, μ ← (1 − η)μ + ηm, and the
    sample means that it publishes for the next round.

    Arguments:
        seed: of all random streams.
        dtype: float32 or float64.
        fresh: whether each listener gets a batch of its own.
        blocks: threads.
    """

    def __init__(self, game: FleetGame, seed: int, dtype: Any, blocks: Blocks, *, fresh: bool) -> None:
        self.time = 0
        self.mean = aligned((game.size, game.family.size), dtype)
        self._game, self._blocks, self._dtype = game, blocks, dtype
        self._listening = game.listening.astype(dtype)
        self._anchored = aligned(self.mean.shape, dtype)
        self._law = law_of(game.family, dtype)
        self._rngs = Streams(seed, _NOISE).upto(game.size)
        self._fresh = fresh
        self._edge_noise = edge_noise(game.family, game.listening, game.samples, dtype) if fresh else None
        # Listeners read `_current`: y, or μ itself where each draws batches of its own. Blocks write the values of the
        # next round to `_next`, because other blocks still read; the two arrays then change places.
        self._current = self.mean if fresh else aligned(self.mean.shape, dtype)
        self._next = aligned(self.mean.shape, dtype)
        self._blocks.run(game.size, self._open)

    def play(self, until: float) -> None:
        """Plays up to round `until`."""
        while self.time < until:
            self._blocks.run(self._game.size, self._move_fresh if self._fresh else self._move)
            self._current, self._next = self._next, self._current
            if self._fresh:
                self.mean = self._current
            self.time += 1

    @property
    def moves(self) -> NDArray[np.int64]:
        """Moves made: `[N]`."""
        return np.broadcast_to(np.int64(self.time), (self._game.size,))

    @property
    def messages(self) -> int:
        """Messages delivered."""
        return self.time * self._game.edges

    @property
    def received(self) -> dict[str, NDArray[np.int64]]:
        """What became of messages, name → `[N]`. Each is read before the next one comes."""
        none = np.broadcast_to(np.int64(0), (self._game.size,))
        accepted = np.diff(self._game.listening.indptr).astype(np.int64) * self.time
        return {"accepted": accepted, "duplicate": none, "outdated": none, "replaced": none}

    @property
    def staleness(self) -> float:
        """Mean age of the messages held: all came before the last move."""
        return float(min(self.time, 1))

    def _open(self, number: int, rows: slice) -> None:
        game = self._game
        self.mean[rows] = game.start[rows]
        np.multiply(game.self_weights[rows, None], game.anchors[rows], out=self._anchored[rows], casting="same_kind")
        if not self._fresh:
            self._publish(number, rows, self._current)

    def _move(self, number: int, rows: slice) -> None:
        self._step(rows, self._listening[rows] @ self._current, self.mean)
        self._publish(number, rows, self._next)

    def _move_fresh(self, number: int, rows: slice) -> None:
        heard = self._listening[rows]
        rng = self._rngs[number]
        if self._edge_noise is not None:  # the noise of all batches together is one normal variable
            response = heard @ self.mean
            noise = rng.standard_normal(response.shape, dtype=self._dtype)
            noise *= self._edge_noise[rows]
            response += noise
        else:
            batches = np.empty((heard.nnz, self.mean.shape[1]), self._dtype)
            self._law(self.mean[heard.indices], batch_sizes(self._game, heard.indices), rng, batches)
            columns = np.arange(heard.nnz, dtype=heard.indices.dtype)  # one for each edge instead of each speaker
            response = type(heard)((heard.data, columns, heard.indptr), shape=(heard.shape[0], heard.nnz)) @ batches
        self._next[rows] = self.mean[rows]
        self._step(rows, response, self._next)

    def _step(self, rows: slice, response: NDArray[Any], mean: NDArray[Any]) -> None:
        """μ ← (1 − η)μ + ηm in place, `response` being W y of these rows."""
        response += self._anchored[rows]
        eta = np.asarray(self._game.step(self.time, rows), self._dtype)
        if eta.ndim == 0 and eta == 1:
            mean[rows] = response
            return
        response -= mean[rows]
        response *= eta if eta.ndim == 0 else eta[:, None]
        mean[rows] += response

    def _publish(self, number: int, rows: slice, out: NDArray[Any]) -> None:
        self._law(self.mean[rows], batch_sizes(self._game, rows), self._rngs[number], out[rows])
