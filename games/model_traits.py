"""The properties of a black-box model that a game needs to know before it is played."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Protocol, final, runtime_checkable

import numpy as np
from numpy.typing import NDArray

from .privacy import Privacy
from .space import Space
from .step_size import StepSize


@runtime_checkable
class Tabulated(Protocol):
    """A model that is a joint table and learns by p ← (1 − η_t) p + η_t F(p), F the map of `TableGame`."""

    @property
    def space(self) -> Space:
        """Its variables."""
        ...

    @property
    def probabilities(self) -> NDArray[np.float64]:
        """p, `[cells]`."""
        ...

    @property
    def step(self) -> StepSize:
        """η_t."""
        ...

    @property
    def smoothing(self) -> float:
        """Pseudo-count λ of a uniform table beside the private rows."""
        ...


@dataclass(frozen=True, eq=False)
class ModelTraits:
    """What a game must know of a black box.

    Arguments:
        name: of its class.
        space: its variables.
        completes: whether it fills in variables that rows lack (`agents.HasCompletion`).
        table: the model itself, as made, if it is a joint table.
        budget: the budget of privacy that it learns with; None for a model that learns without privacy.
    """

    name: str
    space: Space
    completes: bool
    table: Tabulated | None
    budget: Privacy | None

    @staticmethod
    def of(model: Any) -> "ModelTraits":
        """The traits of a model that has not learned yet."""
        return ModelTraits(
            name=type(model).__name__,
            space=model.space,
            completes=callable(getattr(model, "complete", None)),
            table=model if isinstance(model, Tabulated) else None,
            budget=getattr(getattr(model, "accountant", None), "budget", None),
        )


@final
class ModelFactory:
    """Makes a player's black boxes, and caches their traits.

    Arguments:
        make: a function without arguments that makes one.
        traits: of the models; None to build one and see, which takes long where models are large.
    """

    def __init__(self, make: Callable[[], Any], traits: ModelTraits | None = None) -> None:
        self.make = make
        if traits is not None:
            self.__dict__["traits"] = traits

    def __call__(self) -> Any:
        return self.make()

    @cached_property
    def traits(self) -> ModelTraits:
        """What a game must know of the models; one is built to see it, and only once."""
        return ModelTraits.of(self.make())

    def __reduce__(self) -> tuple[Any, ...]:
        return ModelFactory, (self.make,)  # players are built elsewhere without the traits
