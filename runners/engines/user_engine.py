"""The adapter for an engine that a user has written as a function."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Self, final

from ...games import FleetGame, Game
from ...games.fleet.prediction import FleetSchedule
from ...games.theory.schedule import Schedule
from .base import BaseEngine, Traits
from .checkpointing import Checkpointing, LocalCheckpointing, RunStorage
from .fleet import fleet
from .network import Network
from .observation import Engine, Measurements, Observation
from .published import PublishedBatches


@final
@dataclass(frozen=True)
class UserEngine(BaseEngine):
    """A function that follows the contract of `Engine`, with its options.

    Its timing is unknown. The options `graphs`, `network`, `resume`, `on_observation` and `on_delivery` are taken to
    mean what they mean for `virtual`.

    Arguments:
        name: the name by which the function was found, such as `my_module:engine`.
        function: the engine.
        arguments: its keyword arguments.
    """

    name: str
    function: Engine
    arguments: Mapping[str, Any]

    def __call__(
        self,
        game: Game | FleetGame,
        *,
        seed: int,
        moves: int,
        measurements: Measurements | None = None,
        keep_states: bool = False,
    ) -> Iterator[Observation]:
        """Calls the function."""
        return self.function(
            game, seed=seed, moves=moves, measurements=measurements, keep_states=keep_states, **self.arguments
        )

    @property
    def traits(self) -> Traits:
        """The properties on which monitoring and recording depend."""
        option = self.arguments.get
        return Traits(
            name=self.name,
            graphs=option("graphs"),
            time_unit=(option("network") or Network()).compute.average,
            wall_clock=False,
            array_schedule=(option("schedule") or FleetSchedule()) if self.function is fleet else None,
        )

    @property
    def options(self) -> dict[str, Any]:
        """The keyword arguments of the function."""
        return dict(self.arguments)

    def with_options(self, **options: Any) -> Self:
        """Returns a copy in which some keyword arguments are added or replaced."""
        return replace(self, arguments={**self.arguments, **options})

    def played_schedule(self, game: Game) -> Schedule:
        """Returns a schedule for which there is no formula."""
        return Schedule(known=False)

    def stand_in(self, game: Game) -> None:
        """Returns None, because the timing is unknown."""

    def checkpointing(self, storage: RunStorage) -> Checkpointing:
        """Returns checkpointing that passes `on_observation` and `resume` to the function."""
        return LocalCheckpointing(storage, self, in_rounds=False)

    def with_outputs(self, published: PublishedBatches | None, say: Callable[[str], None] | None = None) -> Self:
        """Returns a copy that passes `on_delivery` to the function, if batches are collected."""
        return self if published is None else self.with_options(on_delivery=published.add)
