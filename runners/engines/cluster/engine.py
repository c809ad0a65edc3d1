"""The engine whose players run in Ray actors. This module does not import Ray."""

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, replace
from typing import Self, final, get_args

from ....games import Game
from ....games.theory.schedule import Schedule
from ....topology import GraphSequence, require_name
from ...network.durations import Duration
from ...network.settings import Network, schedule_of
from ..base import BaseEngine, BuiltInEngine, StandIn, Traits
from ..capabilities import ClockChoice
from ..checkpointing import Checkpointing, RunStorage
from ..local.engine import Rounds, Virtual
from ..local.waiting import Mode
from ..pause import Resume, Timing, Wanted, saved_state
from ..published import PublishedBatches
from ..usage import is_simulated
from .checkpointing import ClusterCheckpointing
from .deployment import Deployment
from .driver.releases import draw_releases

_POISSON = Network(compute=Duration("exponential"), read_at="end")
"""The timing of asynchronous play in real time, where a player pauses, and then reads its messages and moves."""


@final
@dataclass(frozen=True)
class Cluster(BuiltInEngine):
    """An engine that plays in Ray actors, on this machine or on a cluster. Its name is `ray`.

    In simulated time, its results equal those of `Virtual` with the same options, on any number of machines. In real
    time, asynchronous results depend on the timing of the machines, and synchronous results equal those of `Rounds`.
    Ray is imported and started only when a game is played.

    Arguments:
        deployment: where the actors run, their move rate, and what happens when an actor fails. By default the engine
            uses the open Ray session or starts a session on this machine, and a failure ends the run.
        mode: `asynchronous` for gossip, `synchronous` for rounds, or `neighbours` as for `Virtual`.
        graphs: a sequence of graphs that replace each other. In real time, its times are in moves.
        every: the interval between observations, in the unit of the run's length. The default is 1. For asynchronous
            play in real time it is in seconds, and the default is the larger of 0.1 s and 0.5 ms per player. It
            grows up to 5 ms per player while that is less than a tenth of a move.
        network, deadline, time_limit: as for `Virtual`.
        clock: `simulated` or `real` time. `auto` chooses simulated time if there is a network, a deadline or a time
            limit, or if the mode is `neighbours`.

    Raises:
        UnknownNameError: the mode or the clock is unknown.
        ValueError: the clock is real but an option needs simulated time, or `Virtual` refuses the options.

    >>> Cluster(mode="synchronous")
    Cluster(deployment=None, mode='synchronous', graphs=None, every=None)
    >>> Cluster(network=Network(compute=2.0)).traits.time_unit
    2.0
    """

    deployment: Deployment | None = None
    mode: Mode = "asynchronous"
    graphs: GraphSequence | None = None
    every: float | None = None
    _: KW_ONLY
    network: Network | None = None
    deadline: float | str | None = None
    time_limit: float | str | None = None
    clock: ClockChoice = "auto"

    def __post_init__(self) -> None:
        require_name("mode", self.mode, get_args(Mode))
        if virtual := self._virtual:  # It checks the options, and converts texts such as `2 s`.
            object.__setattr__(self, "deadline", virtual.deadline)
            object.__setattr__(self, "time_limit", virtual.time_limit)

    def __repr__(self) -> str:
        options = ", ".join(f"{name}={value!r}" for name, value in self.options.items())
        return f"Cluster({options})"

    @property
    def traits(self) -> Traits:
        """The properties of this engine that determine how a run is monitored and recorded."""
        run = self._deployment.run
        if virtual := self._virtual:
            return replace(virtual.traits, name="ray", in_process=False, ray_run=run)
        waits = self.mode == "synchronous"
        rate = None if waits else self._deployment.rate
        timing = Timing(graphs=self.graphs) if waits and self._deployment.on_failure != "skip" else None
        return Traits(
            name="ray", graphs=self.graphs, waits=waits, in_process=False, ray_run=run, move_rate=rate, timing=timing
        )

    def played_schedule(self, game: Game) -> Schedule:
        """Returns the schedule for predictions. Real time has rounds in synchronous mode, and otherwise Poisson clocks.

        The schedule is marked as unknown if players move without pause, because no formula covers that case.
        """
        if virtual := self._virtual:
            return virtual.played_schedule(game)
        if self.mode == "synchronous":
            return Rounds().played_schedule(game)
        schedule = schedule_of(_POISSON, game, changing=False)
        return replace(schedule, known=schedule.known and self._deployment.rate is not None)

    def stand_in(self, game: Game) -> StandIn | None:
        """Returns an in-process engine that imitates the timing of this engine.

        For real time, it uses Poisson clocks in asynchronous play, and moves of constant length in synchronous play.
        """
        if virtual := self._virtual:
            return virtual.stand_in(game)
        if self.mode == "asynchronous":
            return StandIn(Virtual(_POISSON, self.graphs))
        return StandIn(Rounds() if self.graphs is None else Virtual(graphs=self.graphs))

    def checkpointing(self, storage: RunStorage) -> Checkpointing[BaseEngine]:
        """Returns the object that saves and restores a run on Ray, where each actor saves its own state."""
        saves_together = self.traits.simulated or self.mode == "synchronous"
        return ClusterCheckpointing(storage, self, self._deployment, in_rounds=saves_together)

    def with_outputs(self, published: PublishedBatches | None, say: Callable[[str], None] | None = None) -> Self:
        """Returns a copy of the engine that archives published batches and reports slow steps.

        Each actor stores the batches that its players publish, and these batches are merged into the archive
        `published`. The callback `say` receives a progress message about each step that takes more than a few seconds.
        """
        before = self._deployment.persistence
        persistence = replace(before, kept=published or before.kept, say=say or before.say)
        return replace(self, deployment=replace(self._deployment, persistence=persistence))

    def _pausing(self, wanted: Wanted, resume: Resume | None) -> Self:
        saved = None if resume is None else saved_state(resume)
        progress = None if saved is None else {"simulation": saved, "time": saved["progress"]}
        persistence = replace(self._deployment.persistence, resume=progress, whole_states=False, _wanted=wanted)
        return replace(self, deployment=replace(self._deployment, persistence=persistence))

    def _draw_releases(self, game: Game) -> None:
        draw_releases(game, self._deployment)
        super()._draw_releases(game)

    @property
    def _deployment(self) -> Deployment:
        return self.deployment or Deployment()

    @property
    def _virtual(self) -> Virtual | None:
        """The engine that plays the same simulation in one process, or None in real time."""
        if not is_simulated(self.clock, self.mode, self.network, self.deadline, self.time_limit):
            return None
        every = self.every or 1.0
        return Virtual(self.network, self.graphs, every, self.mode, self.deadline, time_limit=self.time_limit)
