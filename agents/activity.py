"""Records which models this process is calling and how far they have come, for progress displays and watchdogs."""

from collections.abc import Callable, Hashable, Sequence
from threading import get_ident
from time import perf_counter
from typing import Any, NamedTuple, final

_WAITING: dict[int, WaitingFor] = {}
"""The model call that each thread is waiting for, by thread id."""

_ACTIVITY = {"time": perf_counter()}
"""The time of the last call of `note_activity`."""


@final
class WaitingFor:
    """A context manager that records which players' models this thread is waiting for; see `busy_players`.

    If blocks are nested, the innermost one counts.

    Arguments:
        players: a function that returns the names of the players whose models have not finished yet. It may be called
            in another thread.
        model: the model that is running, if there is only one.
    """

    __slots__ = ("_outer", "begun", "model", "number", "players", "steps")

    def __init__(self, players: Callable[[], Sequence[Hashable]], model: Any = None) -> None:
        self.players, self.model = players, model
        self.number, self.steps, self.begun = 0, 0, 0.0

    def __enter__(self) -> None:
        note_activity()
        self._outer: WaitingFor | None = _WAITING.get(get_ident())
        _WAITING[get_ident()] = self

    def __exit__(self, *_: object) -> None:
        note_activity()
        if self._outer is None:
            _WAITING.pop(get_ident(), None)
        else:
            _WAITING[get_ident()] = self._outer


def note_activity() -> None:
    """Records that this process does not hang. The start and the end of a `WaitingFor` block do so too."""
    _ACTIVITY["time"] = perf_counter()


def inactive_seconds() -> float:
    """Returns the seconds since the last call of `note_activity`."""
    return perf_counter() - _ACTIVITY["time"]


def busy_players() -> list[Hashable]:
    """Returns the players whose models this process is currently waiting for.

    >>> with WaitingFor(lambda: ["Oslo"]):
    ...     busy_players()
    ['Oslo']
    >>> busy_players()
    []
    """
    return list(dict.fromkeys(player for waiting in list(_WAITING.values()) for player in waiting.players()))


def players_waited_for() -> Sequence[Hashable]:
    """Returns the players of the innermost `WaitingFor` block of this thread, in their order."""
    waiting = _WAITING.get(get_ident())
    return () if waiting is None else waiting.players()


class LearningProgress(NamedTuple):
    """The progress of a call of `learn`.

    Arguments:
        player, model: the player and its model that is being trained.
        number, steps: the number of gradient steps taken, and the total number in this call of `learn`.
        seconds: the mean duration of a step.
    """

    player: Hashable
    model: Any
    number: int
    steps: int
    seconds: float


def took_step(number: int, steps: int) -> None:
    """Records training progress for the progress display. A model calls it before each gradient step of `learn`."""
    waiting = _WAITING.get(get_ident())
    if waiting is not None:
        waiting.begun = waiting.begun if number else perf_counter()
        waiting.number, waiting.steps = number, steps


def steps_taken() -> list[LearningProgress]:
    """Returns the progress of each model that is training in this process and has taken a step; see `took_step`."""
    progress = []
    for waiting in list(_WAITING.values()):
        if waiting.number and waiting.model is not None:
            seconds = (perf_counter() - waiting.begun) / (waiting.number + 0.5)
            progress += [
                LearningProgress(p, waiting.model, waiting.number, waiting.steps, seconds) for p in waiting.players()
            ]
    return progress
