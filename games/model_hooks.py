"""Reads the optional members of a model. `agents.GenerativeModel` lists those that any generator may have.

Built-in predictors and torch adapters also have a few private members. Each is declared by a protocol beside the code
that reads it, which asks for it with `implements`, and never by name.
"""

from collections.abc import Callable
from functools import cache
from inspect import get_annotations, getmembers, isfunction
from typing import Any, NamedTuple, TypeGuard


def implements[Hooks](model: object, protocol: Callable[[], Hooks]) -> TypeGuard[Hooks]:
    """Returns whether a model has all members of a protocol. Pass its class to leave out what a wrapper delegates.

    `isinstance` would miss the members that `__getattr__` supplies.

    >>> from typing import Protocol
    >>> class HasReal(Protocol):
    ...     real: float
    >>> implements(1.5, HasReal), implements("text", HasReal)
    (True, False)
    """
    return all(hasattr(model, name) for name in _members(protocol))


def users_model(model: object) -> Any:
    """Returns the object that a model wraps, or else the model."""
    while (wrapped := getattr(model, "model_for_user", None)) is not None:
        model = wrapped
    return model


class Computation(NamedTuple):
    """How the network of a player was computed.

    Arguments:
        device: the type of its device, such as `cuda`.
        why_alone: why it was not trained in a stack, or None if it was.
        why_sampled_alone: why a network that was trained in a stack was not sampled in one, or None.
        notes: sentences on why it left the GPU, and on what changed its rows.
    """

    device: str
    why_alone: str | None
    why_sampled_alone: str | None = None
    notes: tuple[str, ...] = ()


LONG_MOVE = 40
"""The fewest gradient steps of a move that has its own cycle of learning rates, and is taken for a best response."""


def is_short_move(steps: int | None) -> bool:
    """Returns whether a given number of gradient steps only approaches a best response."""
    return steps is not None and steps < LONG_MOVE


@cache
def _members(protocol: type) -> list[str]:
    """Returns the names of the attributes and methods that a protocol declares."""
    methods = [name for name, _ in getmembers(protocol, isfunction) if not name.startswith("__")]
    return [*get_annotations(protocol), *methods]
