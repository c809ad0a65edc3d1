"""Loads the states of players that were saved before a mailbox kept the messages of former neighbours."""

from collections.abc import Callable
from functools import wraps
from typing import Any


def loads_without_former_neighbours(load: Callable[[Any, Any], None]) -> Callable[[Any, Any], None]:
    """Decorates `Player.load`. Such a state has an entry only for each current neighbour."""

    @wraps(load)
    def loading(player: Any, state: Any) -> None:
        former = player.former
        if former and len(state["mailbox"]["received"]) == len(player.neighbours):
            player._accept({})
            load(player, state)
            player._accept(former)
        else:
            load(player, state)

    return loading
