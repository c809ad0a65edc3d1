"""The interface through which the rest of the package uses an engine."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping
from dataclasses import Field, dataclass, field, fields, replace
from typing import TYPE_CHECKING, Any, ClassVar, Self

from ...agents.releases.secret import releases_of
from ...games import FleetGame, Game
from ...games.fleet.prediction import FleetSchedule
from ...games.phases import Phases
from ...games.theory.schedule import Schedule
from ...topology import GraphSequence
from .checkpointing import Checkpointing, RunStorage
from .functions import unchecked
from .measurements import Measurements
from .observation import Observation
from .pause import Resume, Timing, Wanted
from .published import PublishedBatches
from .usage import Usage, usage_of


@dataclass(frozen=True, kw_only=True)
class Traits:
    """The properties that determine how a run of a configured engine is monitored and recorded.

    Arguments:
        name: the name of the engine in experiment files and in outcomes.
        graphs: the sequence of graphs of the run, or None if the game's graph is fixed.
        time_unit: the mean duration of one move, in the unit in which `graphs` gives its times.
        waits: whether the engine's `mode`, if it has one, makes players wait for rounds.
        in_seconds: whether `Observation.simulated_time` is in seconds, instead of an arbitrary unit.
        wall_clock: whether records store the elapsed wall-clock seconds. If they do not, a repeated run writes
            identical files.
        has_states: whether there are player objects whose states can be kept.
        in_process: whether the players run in the calling process.
        array_schedule: the schedule on which a `FleetGame` is played, or None if the engine cannot play one.
        ray_run: the name of the run on a Ray cluster, or None if the engine does not use Ray.
        mean_outage: the mean duration of a failure of a player or a link, in simulated time. It is infinite if a
            failure may be permanent.
        time_limit: the simulated time at which a run ends even if moves remain, or None.
        simulated: whether the run is a discrete-event simulation.
        move_rate: the moves per second of Poisson clocks that run in real time, or None.
        timing: the settings of the scheduler with which a run can pause, or None if it cannot.
    """

    name: str
    graphs: GraphSequence | None = None
    time_unit: float = 1.0
    waits: bool = False
    in_seconds: bool = False
    wall_clock: bool = True
    has_states: bool = True
    in_process: bool = True
    array_schedule: FleetSchedule | None = None
    ray_run: str | None = None
    mean_outage: float = float("inf")
    time_limit: float | None = None
    simulated: bool = False
    move_rate: float | None = None
    timing: Timing | None = None


@dataclass(frozen=True)
class StandIn:
    """A substitute engine that runs in this process and reproduces the timing of another engine.

    It is used to predict a run of the other engine by simulation.

    Arguments:
        engine: the engine to play on.
        gossip: fields of `Gossip` that are overridden for every player.
        sizes_matter: whether the size of a message affects when it arrives.
    """

    engine: BaseEngine
    gossip: Mapping[str, Any] = field(default_factory=dict)
    sizes_matter: bool = False


class BaseEngine(ABC):
    """An engine together with its settings. Instances are immutable, and can play any number of games.

    Code outside `engines` and `experiments` uses only this interface, and never checks the type of the engine.
    """

    def __call__(
        self,
        game: Game | FleetGame,
        *,
        seed: int,
        moves: int,
        measurements: Measurements | None = None,
        keep_states: bool = False,
    ) -> Iterator[Observation]:
        """Checks a game with `require`, plays it, and yields its observations, as `Engine` specifies."""
        self.require(game, measurements)
        return self._observe(game, seed=seed, moves=moves, measurements=measurements, keep_states=keep_states)

    @abstractmethod
    def _observe(self, game: Game | FleetGame, **arguments: Any) -> Iterator[Observation]:
        """Plays a game that the caller has checked, given the keyword arguments of `__call__`."""

    @property
    @abstractmethod
    def traits(self) -> Traits:
        """The properties of this engine that determine how a run is monitored and recorded."""

    @property
    @abstractmethod
    def options(self) -> dict[str, Any]:
        """The engine's settings, as the keyword arguments that `play` takes together with the engine's name."""

    @abstractmethod
    def with_options(self, **options: Any) -> Self:
        """Returns a copy of the engine in which the given settings are replaced."""

    def require(self, game: Game | FleetGame, measurements: Measurements | None = None) -> None:
        """Checks that this engine supports the features of a game.

        Raises:
            ValueError: the engine does not support a feature, or would ignore it. The message names an engine that
                uses it.
        """
        self._usage(game, measurements).check()

    @abstractmethod
    def _usage(self, game: Game | FleetGame, measurements: Measurements | None = None) -> Usage:
        """Returns the features that a game uses on this engine."""

    @abstractmethod
    def played_schedule(self, game: Game) -> Schedule:
        """Returns the `Schedule` that theoretical predictions assume when this engine plays the game.

        The schedule also depends on the gossip policy of the game.
        """

    @abstractmethod
    def stand_in(self, game: Game) -> StandIn | None:
        """Returns a substitute engine that simulates the timing of this engine in the calling process.

        The result is None if the timing cannot be simulated.
        """

    @abstractmethod
    def checkpointing(self, storage: RunStorage) -> Checkpointing[BaseEngine] | None:
        """Returns the object that saves and restores a run, or None if the engine itself saves no checkpoints."""

    @abstractmethod
    def with_outputs(self, published: PublishedBatches | None, say: Callable[[str], None] | None = None) -> Self:
        """Returns a copy of the engine that archives delivered batches and reports slow steps.

        The batches are added to `published`, and the reports are passed to the callback `say`. Either argument may be
        None.
        """

    def _pausing(self, wanted: Wanted, resume: Resume | None) -> Self:
        """Returns a copy of an engine with a `Traits.timing`, which also yields each `Pause` that is wanted."""
        return self.with_options(_wanted=wanted, resume=resume)

    def _draw_releases(self, game: Game) -> None:
        """Draws the missing releases of players with secret noise, so that all copies of the game have the same."""
        releases_of(game)

    def without_graphs(self) -> Self:
        """Returns a version of this engine that plays on the game's fixed graph instead of a sequence of graphs."""
        return self if self.traits.graphs is None else self.with_options(graphs=None)

    def phases(self, game: Game) -> Phases | None:
        """Returns the phases of a game, or None if no player joins or leaves.

        A phase is a period with a fixed set of players. Each phase has its own theoretical prediction.
        """
        traits = self.traits
        if traits.graphs is None or not traits.graphs.elastic:
            return None
        return Phases(game, traits.graphs, traits.time_unit, self.without_graphs().played_schedule)

    def array_schedule(self) -> FleetSchedule:
        """Returns the schedule on which a `FleetGame` is played.

        Raises:
            ValueError: the engine cannot play a `FleetGame`, whose players are stored as arrays.
        """
        traits = self.traits
        if traits.array_schedule is None:
            raise ValueError(
                f"runner {traits.name!r} needs one object for each player; a game of arrays is played by runner 'fleet'"
            )
        return traits.array_schedule


class BuiltInEngine(BaseEngine):
    """The base class of the built-in engines, which play a game by calling a function in `ENGINES`.

    Each subclass is a dataclass whose fields are the options of that function. A keyword-only field is passed only if
    it differs from its default.
    """

    if TYPE_CHECKING:
        __dataclass_fields__: ClassVar[dict[str, Field[Any]]]

    def _observe(self, game: Game | FleetGame, **arguments: Any) -> Iterator[Observation]:
        return unchecked(self.traits.name)(game, **arguments, **self.options)

    def _usage(self, game: Game | FleetGame, measurements: Measurements | None = None) -> Usage:
        return usage_of(self.traits.name, game, measurements=measurements, **self.options)

    @property
    def options(self) -> dict[str, Any]:
        """The engine's settings, as the keyword arguments that `play` takes together with the engine's name."""
        values = ((one, getattr(self, one.name)) for one in fields(self))
        return {one.name: value for one, value in values if not one.kw_only or value != one.default}

    def with_options(self, **options: Any) -> Self:
        """Returns a copy of the engine in which the given settings are replaced."""
        return replace(self, **options)
