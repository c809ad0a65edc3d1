"""The `Fleet` engine, which simulates players of one exponential family with array operations."""

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, field
from typing import Literal, Self, final

from ....games import Game
from ....games.fleet.prediction import FleetSchedule
from ....games.theory.schedule import Schedule
from ...network.durations import Duration
from ...network.settings import Link, Network
from ..base import BaseEngine, BuiltInEngine, StandIn, Traits
from ..checkpointing import Checkpointing, LocalCheckpointing, RunStorage
from ..local.engine import Virtual
from ..pause import Resume
from ..published import PublishedBatches
from .simulation import FleetRun, fleet_schedule, prediction_schedule


@final
@dataclass(frozen=True)
class Fleet(BuiltInEngine):
    """A vectorised engine for players of one exponential family. The engine uses arrays in place of player objects.

    Arguments:
        schedule: rounds or Poisson clocks, with delay, loss and fan-out. The default is rounds.
        every: the number of moves per player between observations.
        precision: the floating-point type of the mean parameters and of the random draws.
        threads: the number of threads. This number does not change the results. The default is one for each available
            CPU.
        resume: a `FleetRun.state()` to continue from, or a function that returns such a state.
        on_pause: a callback that gets the `FleetRun` before each round or time slice, when it can be saved.

    >>> Fleet(precision="float64")
    Fleet(schedule=None, every=1.0, precision='float64', threads=None)
    """

    schedule: FleetSchedule | None = None
    every: float = 1.0
    precision: Literal["float32", "float64"] = "float32"
    threads: int | None = None
    _: KW_ONLY
    resume: Resume | None = field(default=None, repr=False)
    on_pause: Callable[[FleetRun], None] | None = field(default=None, repr=False)

    @property
    def traits(self) -> Traits:
        """The properties of this engine that determine how a run is monitored and recorded."""
        return Traits(name="fleet", has_states=False, array_schedule=self.schedule or FleetSchedule())

    def played_schedule(self, game: Game) -> Schedule:
        """Returns the fleet's schedule, converted to the `Schedule` that theoretical predictions take."""
        return prediction_schedule(game, self.schedule or fleet_schedule(game))

    def stand_in(self, game: Game) -> StandIn:
        """Returns a `Virtual` engine with the clocks, delay, loss, fan-out and reading of the schedule."""
        schedule = self.schedule or fleet_schedule(game)
        clock = Duration("exponential" if schedule.clock == "poisson" else "constant")
        link = Link(Duration("constant", schedule.delay), loss=schedule.loss)
        network = Network(compute=clock, link=link, read_at=schedule.read_at)
        return StandIn(Virtual(network), gossip={"fan_out": schedule.fan_out, "fresh": schedule.fresh})

    def checkpointing(self, storage: RunStorage) -> Checkpointing[BaseEngine]:
        """Returns the object that saves and restores a run. A run shorter than the interval saves no checkpoint."""
        return LocalCheckpointing(storage, self)

    def with_outputs(self, published: PublishedBatches | None, say: Callable[[str], None] | None = None) -> Self:
        """Returns the engine unchanged, because a fleet has no batches to archive and reports no slow steps.

        Raises:
            ValueError: `published` is given. A fleet samples only the mean statistics of a batch, and never its rows.
        """
        if published is not None:
            raise ValueError("a fleet sends no batches that could be kept; use another engine, or keep none")
        return self
