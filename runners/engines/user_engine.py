"""The adapter for an engine that a user has written as a function."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Self, final

from ...games import FleetGame, Game
from ...games.checks.personal_scope import has_personal
from ...games.theory.schedule import Schedule
from ..network.settings import Network
from .base import BaseEngine, Traits
from .checkpointing import RunStorage
from .measurements import Measurements
from .observation import Engine, Observation
from .published import PublishedBatches
from .usage import Setup, Usage


@final
@dataclass(frozen=True)
class UserEngine(BaseEngine):
    """An engine that plays a game by calling a user's function. The function must follow the contract of `Engine`.

    The object also holds the options that are passed to the function.

    The timing of a user's engine is unknown. The options `graphs`, `network` and `on_delivery` are assumed to have
    the same meaning as for the engine `virtual`.

    Arguments:
        name: the name by which the function was found, such as `my_module:engine`.
        function: the user's engine function.
        arguments: the keyword arguments that are passed to the function.
    """

    name: str
    function: Engine
    arguments: Mapping[str, Any]

    def _observe(self, game: Game | FleetGame, **arguments: Any) -> Iterator[Observation]:
        return self.function(game, **arguments, **self.arguments)

    @property
    def traits(self) -> Traits:
        """The properties of this engine that determine how a run is monitored and recorded."""
        option = self.arguments.get
        return Traits(
            name=self.name,
            graphs=option("graphs"),
            time_unit=(option("network") or Network()).compute.average,
            wall_clock=False,
        )

    @property
    def options(self) -> dict[str, Any]:
        """The keyword arguments that are passed to the user's engine function."""
        return dict(self.arguments)

    def with_options(self, **options: Any) -> Self:
        """Returns a copy of the engine in which some keyword arguments are added or replaced."""
        return replace(self, arguments={**self.arguments, **options})

    def _usage(self, game: Game | FleetGame, measurements: Measurements | None = None) -> Usage:
        """Refuses personal models, which only the built-in engines train, and leaves other games to the function."""
        if isinstance(game, Game) and has_personal(game):
            return Usage(Setup(self.name), game)
        return Usage(Setup(self.name))

    def played_schedule(self, game: Game) -> Schedule:
        """Returns a schedule that is marked as unknown, because no formula covers the timing of a user's engine."""
        return Schedule(known=False)

    def stand_in(self, game: Game) -> None:
        """Returns None, because the timing of a user's engine is unknown and cannot be simulated."""

    def checkpointing(self, storage: RunStorage) -> None:
        """Returns None, because `Engine` has no way to save a state. A stopped run is played again from its start."""

    def with_outputs(self, published: PublishedBatches | None, say: Callable[[str], None] | None = None) -> Self:
        """Returns a copy of the engine that adds every delivered batch to `published`, unless `published` is None.

        The batches are collected by passing the callback `on_delivery` to the user's function.
        """
        return self if published is None else self.with_options(on_delivery=published.add)
