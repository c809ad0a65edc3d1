"""Lets a paused game give up Ray, which one process can use for only one game at a time."""

from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, final

from ....agents import State
from ..pause import Pause

_IDLE: list[IdleActors] = []
"""The actors of the game that is paused, if there is one. Like a session of Ray, they belong to the whole process."""


@final
class IdleActors:
    """The actors of a paused game. They end when another game needs Ray, and the driver then keeps their state.

    Arguments:
        players: the players of the game, in its order.
        end: a function that ends the actors, and the session of Ray if it was opened for them.

    Attributes:
        state: the state of the game if its actors have ended, or else None.
    """

    def __init__(self, pause: Pause, players: Sequence[Hashable], end: Callable[[], object]) -> None:
        self._pause = pause
        self._players = players
        self._end = end
        self.state: dict[str, Any] | None = None

    @contextmanager
    def waiting(self) -> Iterator[Pause]:
        """Yields a pause that stays valid if the actors end in the block."""
        _IDLE.append(self)
        try:
            yield replace(self._pause, state=self._whole_state, player_state=self._player_state)
        finally:
            if self in _IDLE:
                _IDLE.remove(self)

    def end(self) -> None:
        """Fetches the state of the game, and ends its actors."""
        try:
            self.state = self._pause.state()
        finally:
            self._end()

    def _whole_state(self) -> dict[str, Any]:
        return self.state or self._pause.state()

    def _player_state(self, player: Hashable) -> State:
        if self.state is None:
            return self._pause.player_state(player)
        saved: State = self.state["players"][self._players.index(player)]
        return saved


def end_idle_actors() -> None:
    """Ends the actors of a paused game. That game starts new ones when it continues."""
    while _IDLE:
        _IDLE.pop().end()
