"""The engine whose players run in Ray actors. This module does not import Ray."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal, Self, final

from ....games import FleetGame, Game
from ....games.theory.schedule import Schedule
from ....topology import GraphSequence, require_name
from ...network.durations import Duration
from ...network.settings import Network, schedule_of
from ..arguments import cluster_usage
from ..base import BaseEngine, BuiltInEngine, StandIn, Traits
from ..checkpointing import Checkpointing, RunStorage
from ..local.engine import Rounds, Virtual
from ..observation import Measurements
from ..published import PublishedBatches
from ..usage import Usage
from .checkpointing import ClusterCheckpointing
from .deployment import Deployment

_POISSON = Network(compute=Duration("exponential"))


@final
@dataclass(frozen=True)
class Cluster(BuiltInEngine):
    """An engine that plays in real time in Ray actors, on this machine or on a cluster. Its name is `ray`.

    Ray is imported and started only when a game is played.

    Arguments:
        deployment: where the actors run, their move rate, and what happens when an actor fails. By default the engine
            uses the open Ray session or starts a session on this machine, and a failure ends the run.
        mode: `asynchronous` for gossip, or `synchronous` for rounds. Asynchronous results depend on the timing of the
            machine. Synchronous results equal the results of the engine `Rounds`.
        graphs: a sequence of graphs in which players join and leave, with times in moves.
        every: the interval between observations. In asynchronous mode it is in seconds, and the default is the larger
            of 0.1 s and 0.5 ms per player. In synchronous mode it is in rounds, and the default is 1.

    Raises:
        UnknownNameError: the mode is unknown.

    >>> Cluster(mode="synchronous")
    Cluster(deployment=None, mode='synchronous', graphs=None, every=None)
    """

    deployment: Deployment | None = None
    mode: Literal["asynchronous", "synchronous"] = "asynchronous"
    graphs: GraphSequence | None = None
    every: float | None = None

    def __post_init__(self) -> None:
        require_name("mode", self.mode, ("asynchronous", "synchronous"))

    @property
    def traits(self) -> Traits:
        """The properties of this engine that determine how a run is monitored and recorded."""
        waits = self.mode == "synchronous"
        return Traits(name="ray", graphs=self.graphs, waits=waits, in_process=False, ray_run=self._deployment.run)

    def _usage(self, game: Game | FleetGame, measurements: Measurements | None = None) -> Usage:
        return cluster_usage(game, self.mode)

    def played_schedule(self, game: Game) -> Schedule:
        """Returns the schedule for predictions: rounds in synchronous mode, and otherwise Poisson clocks.

        The schedule is marked as unknown if players move without pause, because no formula covers that case.
        """
        if self.mode == "synchronous":
            return Rounds().played_schedule(game)
        schedule = schedule_of(_POISSON, game, changing=False)
        return replace(schedule, known=schedule.known and self._deployment.rate is not None)

    def stand_in(self, game: Game) -> StandIn:
        """Returns an in-process engine that imitates the timing of this engine.

        It uses Poisson clocks for asynchronous play, and moves of constant length for synchronous play.
        """
        if self.mode == "asynchronous":
            return StandIn(Virtual(_POISSON, self.graphs))
        return StandIn(Rounds() if self.graphs is None else Virtual(graphs=self.graphs))

    def checkpointing(self, storage: RunStorage) -> Checkpointing[BaseEngine]:
        """Returns the object that saves and restores a run on Ray, where each actor saves its own state."""
        return ClusterCheckpointing(storage, self, self._deployment, in_rounds=self.mode == "synchronous")

    def with_outputs(self, published: PublishedBatches | None, say: Callable[[str], None] | None = None) -> Self:
        """Returns a copy of the engine that archives published batches and reports slow steps.

        Each actor stores the batches that its players publish, and these batches are merged into the archive
        `published`. The callback `say` receives a progress message about each step that takes more than a few seconds.
        """
        before = self._deployment.persistence
        persistence = replace(before, kept=published or before.kept, say=say or before.say)
        return replace(self, deployment=replace(self._deployment, persistence=persistence))

    @property
    def _deployment(self) -> Deployment:
        return self.deployment or Deployment()
