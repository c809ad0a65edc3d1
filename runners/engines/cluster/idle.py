"""Lets a paused game give up Ray, which one process can use for only one game at a time."""

import atexit
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Any, final

from ....agents import State
from ..pause import Pause
from .errors import PlayerLostError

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
        self._has_ended = False
        self.state: dict[str, Any] | None = None

    @contextmanager
    def waiting(self) -> Iterator[Pause]:
        """Yields a pause that stays valid if the actors end in the block."""
        _IDLE.append(self)
        atexit.register(end_idle_actors)  # It is registered after the shutdown of Ray, and so precedes it.
        try:
            yield replace(self._pause, state=self._whole_state, player_state=self._player_state)
            if self.state is None:
                self._live()
        finally:
            atexit.unregister(end_idle_actors)
            if self in _IDLE:
                _IDLE.remove(self)

    def end(self) -> None:
        """Fetches the state of the game, and ends its actors."""
        try:
            with suppress(PlayerLostError):  # Its game reports this when it is used again.
                self.state = self._live().state()
        finally:
            self._has_ended = True
            self._end()

    def _live(self) -> Pause:
        """Returns the pause if its actors can be called. Without a session, such a call would start another Ray."""
        import ray

        if self._has_ended or not ray.is_initialized():
            raise PlayerLostError("the actors of the paused game have ended, so its state is lost; start it again")
        return self._pause

    def _whole_state(self) -> dict[str, Any]:
        return self.state or self._live().state()

    def _player_state(self, player: Hashable) -> State:
        if self.state is None:
            return self._live().player_state(player)
        saved: State = self.state["players"][self._players.index(player)]
        return saved


def end_idle_actors() -> None:
    """Ends the actors of a paused game. That game starts new ones when it continues."""
    while _IDLE:
        _IDLE.pop().end()
