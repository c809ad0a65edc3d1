"""The engines whose players run in the calling process: synchronous rounds and discrete-event simulation."""

import math
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import Any, Self, cast, final

from ....games import FleetGame, Game
from ....games.game import with_exchange
from ....games.theory.schedule import Schedule
from ....topology import GraphSequence
from ....topology._support.units import Timed, quantity
from ...network.settings import Link, Network, schedule_of, training_lengthens_moves
from ..base import BuiltInEngine, StandIn, Traits
from ..checkpointing import RunStorage
from ..pause import Resume, Timing, Wanted
from ..published import PublishedBatches
from .executor import OnDelivery
from .simulation import Simulation
from .waiting import Mode, require_mode


class _InProcess(BuiltInEngine):
    """The base class of the engines whose players are objects in the calling process."""

    def checkpointing(self, storage: RunStorage) -> None:
        """Returns None, because the caller saves the states of this engine's pauses."""

    def with_outputs(self, published: PublishedBatches | None, say: Callable[[str], None] | None = None) -> Self:
        """Returns a copy of the engine that adds every delivered batch to `published`."""
        return self if published is None else self.with_options(on_delivery=published)


@final
@dataclass(frozen=True)
class Rounds(_InProcess):
    """Synchronous rounds in this process: every message of a round is delivered before any player moves.

    Arguments:
        every: the number of rounds between observations.
        workers: the number of threads in which players move. It does not change the results, and helps when a move is
            long and releases the GIL, as with neural networks.
        exchange: an exchange of parameters for all players, in place of their `PlayerSpec.exchange`. With `data`, the
            players keep their own setting.
        resume: a `Simulation.state()` to continue from, or a function that returns such a state.
        on_round: a callback that gets the `Simulation` before the moves of each round. At that point the simulation can
            be saved.
        on_delivery: a callback that gets the sender, the receiver and the message of each delivery.

    >>> Rounds(every=10)
    Rounds(every=10, workers=1, exchange='data')
    """

    every: int = 1
    workers: int = 1
    exchange: Any = "data"
    _: KW_ONLY
    resume: Resume | None = field(default=None, repr=False)
    on_round: Callable[[Simulation], None] | None = field(default=None, repr=False)
    on_delivery: OnDelivery | None = field(default=None, repr=False)
    _wanted: Wanted | None = field(default=None, repr=False)

    @property
    def traits(self) -> Traits:
        """The properties of this engine that determine how a run is monitored and recorded."""
        return Traits(name="rounds", timing=Timing())

    def _played(self, game: Game | FleetGame) -> Game | FleetGame:
        """Returns the game with the option `exchange` applied to its players."""
        return with_exchange(game, self.exchange) if isinstance(game, Game) else game

    def played_schedule(self, game: Game) -> Schedule:
        """Returns the `Schedule` of synchronous rounds that theoretical predictions assume."""
        schedule = schedule_of(Network(), game, changing=False)
        return schedule if self.exchange == "data" else replace(schedule, known=False)

    def stand_in(self, game: Game) -> StandIn | None:
        """Returns a plain `Rounds` engine with the same timing, or None if players exchange parameters."""
        return StandIn(Rounds()) if self.exchange == "data" else None


@final
@dataclass(frozen=True)
class Virtual(_InProcess):
    """A reproducible discrete-event simulation, which plays in simulated (virtual) time in this process.

    The length of an asynchronous run is counted in mean compute times. One mean compute time is the average time that a
    player of speed 1 takes for a move. In the other modes, the length is counted in rounds. In all modes,
    `Observation.simulated_time` gives the time on the simulated clock.

    Arguments:
        network: compute times, latencies, losses and churn. The default is a perfect network, on which the results
            equal those of `Rounds`.
        graphs: a sequence of graphs that replace each other. By default the game's graph is fixed.
        every: the interval between observations, in the unit of the run's length.
        mode: the rule by which a player waits before it begins a move. With `asynchronous`, a player never waits. With
            `synchronous`, there is a global barrier, so a round ends when all its moves have ended and its messages
            have arrived. Round r then uses the graph that applies after r mean compute times. With `neighbours`, a
            player waits only for its neighbours' messages of the previous round. If nothing fails, `synchronous` gives
            the same moves as `Rounds`, and so does `neighbours` with push gossip. In these two modes, no player waits
            for an offline player or sends to it. A receiver waits for a lost message until the time at which it would
            have arrived.
        deadline: the time after the start of a round at which players stop waiting. It is a number in the network's
            unit of time, or a text such as `2 s`. A player that misses the deadline still finishes its move. A late
            message is used by the next move that its receiver begins.
        time_limit: a simulated time, given like `deadline`. The run ends at that time if it has not made all of its
            moves, even in the middle of a round. Moves and messages that would end later have no effect. Measurements
            are spaced over whichever limit is nearer.
        resume: a `Simulation.state()` to continue from, or a function that returns such a state.
        on_observation: a callback that gets the `Simulation` after each observation. At that point the simulation can
            be saved.
        on_pause: a callback that gets the `Simulation` after each unit of the run's length between two observations.
            At that point the simulation can be saved too.
        on_delivery: a callback that gets the sender, the receiver and the message of each delivery.

    Raises:
        ValueError: the mode is unknown, a deadline is given in asynchronous mode, or `graphs` is given in the mode
            `neighbours`.

    >>> Virtual(Network(compute=2.0)).traits.time_unit
    2.0
    """

    network: Network | None = None
    graphs: GraphSequence | None = None
    every: float = 1.0
    mode: Mode = "asynchronous"
    deadline: float | str | None = None
    _: KW_ONLY
    time_limit: float | str | None = field(default=None, repr=False)
    resume: Resume | None = field(default=None, repr=False)
    on_observation: Callable[[Simulation], None] | None = field(default=None, repr=False)
    on_pause: Callable[[Simulation], None] | None = field(default=None, repr=False)
    on_delivery: OnDelivery | None = field(default=None, repr=False)
    _wanted: Wanted | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "deadline", quantity(self.deadline, "time", "deadline"))
        object.__setattr__(self, "time_limit", quantity(self.time_limit, "time", "time_limit"))
        require_mode(self.mode, cast("float | None", self.deadline), changing=self.graphs is not None)

    @property
    def traits(self) -> Traits:
        """The properties of this engine that determine how a run is monitored and recorded."""
        network = self.network or Network()
        return Traits(
            name="virtual",
            graphs=self.graphs,
            time_unit=network.compute.average,
            waits=self.mode != "asynchronous",
            in_seconds=network.in_seconds or isinstance(self.deadline, Timed),
            wall_clock=False,
            mean_outage=_mean_outage(network),
            time_limit=cast("float | None", self.time_limit),
            simulated=True,
            timing=Timing(network, self.graphs, self.mode, cast("float | None", self.deadline), timed=True),
        )

    def played_schedule(self, game: Game) -> Schedule:
        """Returns the `Schedule` that theoretical predictions assume.

        With a global barrier, the schedule depends on the failures of the network, but not on its latencies or compute
        times.
        """
        network = self.network or Network()
        changing = self.graphs is not None
        if self.mode == "asynchronous":
            return schedule_of(network, game, changing=changing)
        losses = {one.loss for one in network._all_links}
        fails = any((network.churn, network.link_churn, network.events, network.partitions)) or len(losses) > 1
        if self.mode == "neighbours" or self.deadline is not None or fails:
            return Schedule("rounds", known=False)
        return schedule_of(Network(link=Link(loss=losses.pop())), game, changing=changing)

    def stand_in(self, game: Game) -> StandIn | None:
        """Returns a `Virtual` engine with the same network, graphs, mode and deadline.

        The result is None if the timing depends on personal networks, which the players of a substitute lack.
        """
        network = self.network or Network()
        if training_lengthens_moves(network, game):
            return None
        engine = Virtual(network, self.graphs, mode=self.mode, deadline=self.deadline)
        return StandIn(engine, sizes_matter=network.has_bandwidth and network.message_size is None)


def _mean_outage(network: Network) -> float:
    """Returns the mean duration of a failure of a player or a link, or infinity if a failure may be permanent."""
    if network.events or network.partitions or any(link.loss == 1 for link in network._all_links):
        return math.inf
    return max((churn.down for churn in (network.churn, network.link_churn) if churn is not None), default=0.0)
