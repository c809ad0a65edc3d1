"""The loops of `virtual` and `rounds`, which advance a `Simulation` from one observation to the next."""

import math
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import numpy as np

from ....agents import Message, Player
from ....agents.models.protocol import limited_threads
from ....agents.models.seeding import mark_game_thread
from ....games import Game
from ....games.game import with_exchange
from ....topology import GraphSequence
from ...network.settings import Network
from ..measurements import Measurements
from ..observation import Observation, require_whole
from ..usage import checked
from .simulation import Simulation
from .waiting import Mode

type Resume = Mapping[str, Any] | Callable[[], Mapping[str, Any]]
"""A saved `Simulation.state()` to resume from, or a function that returns such a state.

Passing a function allows the memory of the state to be freed once the state is loaded.
"""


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
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None,
) -> Iterator[Observation]:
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
    for observation in simulate(simulation, timetable, resume):
        if observation is None:
            if on_pause is not None:
                on_pause(simulation)
            continue
        yield observation
        if on_observation is not None and not simulation.is_at_limit:
            on_observation(simulation)


def simulate(simulation: Simulation, timetable: Timetable, resume: Resume | None) -> Iterator[Observation | None]:
    """Plays a simulation to its end, wherever its moves are computed.

    Yields:
        Each observation, and None at each pause between two observations. At both, the simulation can be saved.
    """

    def advance(until: float) -> Iterator[None]:
        # A pause runs the deferred calls. Pauses are at fixed times, so that saving at one cannot change the results.
        while simulation.time + 1 < until - 2e-9 * timetable.every:  # A later time would count as the observation.
            simulation.advance(simulation.time + 1)
            if simulation.is_at_limit:
                return
            yield None
        simulation.advance(until)

    simulation.time_limit = timetable.time_limit or math.inf
    if resume is not None:
        simulation.load(_saved_state(resume))
    yield from timetable.observations(simulation, advance, resumed=resume is not None)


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
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None,
) -> Iterator[Observation]:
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

    simulation = Simulation(game, seed, Network(), each=side_by_side if workers > 1 else map)
    simulation.on_delivery = on_delivery

    def advance(until: float) -> Iterator[None]:
        for number in range(simulation.number, int(until) + 1):
            if on_round is not None:
                simulation.hear()
                yield None
            simulation.advance(number)

    if resume is not None:
        simulation.load({**_saved_state(resume), "every": every})
    timetable = Timetable(moves, every, measurements or Measurements(), keep_states)
    try:
        for observation in timetable.observations(simulation, advance, resumed=resume is not None):
            if observation is not None:
                yield observation
            elif on_round is not None:
                on_round(simulation)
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

    def observations(
        self, simulation: Simulation, advance: Callable[[float], Iterator[None]], *, resumed: bool
    ) -> Iterator[Observation | None]:
        """Calls `advance` with the time of each observation, and yields its pauses and then the observation."""
        if not resumed:
            simulation.open(self.every)
            yield simulation.observe(simulation.began, self.measurements, first=True)
        last = simulation.time >= self.moves
        while not last:
            # The run has come as far as its moves or its time limit say, whichever is nearer to its end.
            before = max(simulation.observations * simulation.every, simulation.scaled_clock(self.moves))
            yield from advance(min(simulation.next_observation, float(self.moves)))
            simulation.read_clock()
            now = max(simulation.time, simulation.scaled_clock(self.moves))
            last = simulation.time >= self.moves or simulation.is_at_limit
            due = self.measurements if last or self.measurements.due(before, now, self.moves) else None
            yield simulation.observe(simulation.began, due, last=last, keep_states=self.keep_states)


def _saved_state(resume: Resume) -> Mapping[str, Any]:
    return resume() if callable(resume) else resume


def require_times(moves: int, every: float, time_limit: float | None, mode: Mode) -> None:
    """Raises ValueError unless these arguments of `virtual` are valid."""
    require_whole(moves=moves)
    if not (np.isfinite(every) and every > 0):
        raise ValueError(f"every is {every}, expected a finite number of units of time above 0")
    if time_limit is not None and not 0 < time_limit < math.inf:
        raise ValueError(f"time_limit is {time_limit}, expected a finite time above 0")
    if mode != "asynchronous":
        require_whole(every=every)
