"""Saves and restores the model of a player.

A model that postpones a fit would have to carry it out for every checkpoint, or else store its private rows. With the
methods of `PostponesFits`, it does neither, because the player supplies these rows again.
"""

from collections.abc import Sequence
from typing import Any

from ...games import Batch
from ...games.model_hooks import PostponesFits
from .protocol import State


def checkpoint_of(model: Any, private: Sequence[Batch]) -> State:
    """Returns the state of the model of a player with these private rows."""
    state: State = model._state_given(private) if _postpones(model) else model.state()
    return state


def restore(model: Any, state: State, private: Sequence[Batch]) -> None:
    """Loads a result of `checkpoint_of`."""
    if _postpones(model):
        model._load_given(state, private)
    else:
        model.load(state)


def _postpones(model: Any) -> bool:
    """Inherited methods do not count, because a subclass may add to `state`."""
    return PostponesFits._state_given.__name__ in vars(type(model))
