"""The loops of `virtual` and `rounds`, which advance a `Simulation` from one observation to the next."""

import math
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import numpy as np

from ....agents import Player
from ....agents.garbage import allocating_in_bulk
from ....agents.models.protocol import limited_threads
from ....agents.models.seeding import mark_game_thread
from ....games import Game
from ....games.game import with_exchange
from ....topology import GraphSequence
from ...network.settings import Network
from ..measurements import Measurements
from ..observation import Observation, require_whole
from ..pause import Pause, Resume, Timing, Wanted, saved_state
from ..usage import checked
from .executor import OnDelivery
from .simulation import Simulation
from .waiting import Mode


@checked("virtual")
def virtual(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: float = 1.0,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    network: Network | None = None,
    graphs: GraphSequence | None = None,
    mode: Mode = "asynchronous",
    deadline: float | None = None,
    time_limit: float | None = None,
    resume: Resume | None = None,
    on_observation: Callable[[Simulation], None] | None = None,
    on_pause: Callable[[Simulation], None] | None = None,
    on_delivery: OnDelivery | None = None,
    _wanted: Wanted | None = None,
) -> Iterator[Observation | Pause]:
    """Plays a game as a discrete-event simulation. `Virtual` calls this function, and documents the modes.

    Calls to models are deferred until their rows are needed, and at most for one unit of time. If neural networks
    have the same shape, their deferred calls are computed in one batch. Changing `every` can change these batches, and
    therefore the last digits of the results.

    Arguments:
        seed: the seed of all random streams.
        moves: the length of the run, in mean compute times, or in rounds if players wait for them.
        every: the interval between observations, in the same unit.
        measurements: what is measured of the players, and when.
        keep_states: whether the last observation holds the players' states.
        network: compute times, latencies and failures. The default is a perfect network.
        graphs: a sequence of graphs that replace the game's own. A player that is absent from the current graph does
            not move, send or receive. A player that joins for the first time trains on its private data and then
            publishes. A player that returns continues from its previous state. A move uses the weights of the graph
            along which its messages were sent; see `games.former_edges`.
        mode, deadline: the rule by which players wait for each other, and the longest wait in a round; see `Virtual`.
        time_limit: the simulated time at which the run ends early; see `Virtual`.
        resume: a `Simulation.state()` to continue from, or a function that returns such a state. Earlier observations
            are not repeated.
        on_observation: a callback that gets the simulation after the caller has processed an observation and asks for
            the next one. At that point the simulation can be saved.
        on_pause: a callback that gets the `Simulation` after each unit of the run's length between two observations.
            At that point the simulation can be saved too.
        on_delivery: a callback that gets the sender, the receiver and the message of each delivery.

    Yields:
        An observation before the first move, one every `every` units of time, and one at the end.

    Raises:
        ModelError: a model failed.
        ValueError: the network or the graphs do not fit the game.
    """
    require_times(moves, every, time_limit, mode)
    simulation = Simulation(game, seed, network or Network(), graphs, timed=True, mode=mode, deadline=deadline)
    simulation.on_delivery = on_delivery
    timetable = Timetable(moves, every, measurements or Measurements(), keep_states, time_limit)
    for stop in timetable.stops(simulation, resume):
        if isinstance(stop, Observation):
            yield stop
            if on_observation is not None and not simulation.is_at_limit:
                on_observation(simulation)
            continue
        if on_pause is not None and simulation.time > simulation.observed and not stop.is_last:
            on_pause(simulation)
        if _wanted is not None and _wanted(stop):
            yield from simulation.wait_at(stop)


@checked("rounds")
def rounds(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: int = 1,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    workers: int = 1,
    exchange: Any = "data",
    resume: Resume | None = None,
    on_round: Callable[[Simulation], None] | None = None,
    on_delivery: OnDelivery | None = None,
    _wanted: Wanted | None = None,
) -> Iterator[Observation | Pause]:
    """Plays in rounds, in which all messages are delivered before any player moves. `Rounds` calls this function.

    Arguments:
        game, seed, measurements, keep_states, on_delivery: as for `virtual`.
        moves: the number of rounds.
        every, workers, exchange: as for `Rounds`.
        resume: a `Simulation.state()` to continue from, or a function that returns such a state. Earlier observations
            are not repeated.
        on_round: a callback that gets the simulation before the moves of each round. At that point the simulation can
            be saved, and `Simulation.number` is the number of the round.

    Yields:
        An observation before the first round, one every `every` rounds, and one after the last.

    Raises:
        ModelError: a model failed.
        ExchangeError: the parameters cannot be averaged.
        ValueError: `moves`, `every` or `workers` is not a whole number of at least 1.
    """
    require_whole(moves=moves, every=every, workers=workers)
    game = with_exchange(game, exchange)
    pool = ThreadPoolExecutor(workers, initializer=mark_game_thread)  # It starts no thread until it is used.

    def side_by_side(function: Callable[[Player], Any], players: Sequence[Player]) -> list[Any]:
        # Some libraries have one thread limit per process. This outer limit keeps the first player that finishes from
        # resetting it while the others are still running.
        with limited_threads(min((player.threads or 1 for player in players), default=1)):
            return list(pool.map(function, players))

    simulation = Simulation(game, seed, Timing().network, each=side_by_side if workers > 1 else map)
    simulation.on_delivery = on_delivery
    try:
        for stop in Timetable(moves, every, measurements or Measurements(), keep_states).stops(simulation, resume):
            if isinstance(stop, Observation):
                yield stop
                continue
            if on_round is not None and not stop.is_last:
                simulation.hear()
                on_round(simulation)
            if _wanted is not None and _wanted(stop):
                yield from simulation.wait_at(stop)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # An interrupted run does not wait for training to finish.


@dataclass(frozen=True)
class Timetable:
    """When a run is observed and measured, and when it ends. The arguments are those of `virtual`."""

    moves: int
    every: float
    measurements: Measurements
    keep_states: bool
    time_limit: float | None = None

    def stops(self, simulation: Simulation, resume: Resume | None) -> Iterator[Observation | Pause]:
        """Plays a simulation to its end, wherever its moves are computed, and yields its observations and pauses."""
        # Each round replaces all messages, and a collection after every round would visit the new ones in vain.
        with allocating_in_bulk(len(simulation.players)):
            yield from self._stops(simulation, resume)

    def _stops(self, simulation: Simulation, resume: Resume | None) -> Iterator[Observation | Pause]:
        simulation.every = self.every
        simulation.time_limit = self.time_limit or math.inf
        if resume is None:
            simulation.open()
            yield simulation.observe(self.measurements, first=True)
        else:
            simulation.load(saved_state(resume))
            if simulation.is_new_branch:
                yield simulation.observe(None)
        last = simulation.observed >= self.moves
        while not last:
            # The run has come as far as its moves or its time limit say, whichever is nearer to its end.
            before = max(simulation.observations * self.every, simulation.scaled_clock(self.moves))
            yield from self._advance(simulation, min(simulation.next_observation, float(self.moves)))
            last = simulation.time >= self.moves or simulation.is_at_limit
            if last:
                yield simulation.pause(is_last=True)
            simulation.read_clock()
            now = max(simulation.time, simulation.scaled_clock(self.moves))
            due = self.measurements if last or self.measurements.due(before, now, self.moves) else None
            yield simulation.observe(due, last=last, keep_states=self.keep_states)

    def _advance(self, simulation: Simulation, until: float) -> Iterator[Pause]:
        """Plays up to the next observation, and pauses first and at each whole unit of time."""
        nearly = until - 2e-9 * self.every  # A later time would count as that of the observation.
        while simulation.time < nearly and not simulation.is_at_limit:
            yield simulation.pause()
            whole = math.floor(simulation.time + 1e-9) + 1.0
            simulation.advance(whole if whole < nearly else until)


def require_times(moves: int, every: float, time_limit: float | None, mode: Mode) -> None:
    """Raises ValueError unless these arguments of `virtual` are valid."""
    require_whole(moves=moves)
    if not (np.isfinite(every) and every > 0):
        raise ValueError(f"every is {every}, expected a finite number of units of time above 0")
    if time_limit is not None and not 0 < time_limit < math.inf:
        raise ValueError(f"time_limit is {time_limit}, expected a finite time above 0")
    if mode != "asynchronous":
        require_whole(every=every)
