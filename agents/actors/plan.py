"""What an actor is made from: the blueprints of its players, where all the others live, and what to do in trouble."""

import logging
import traceback
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from ...topology.old_names import compatible
from ..blueprint import Blueprint
from ..messages import Message
from ..models.protocol import ModelError
from ..plugins import PluginError
from ..views import PlayerView


class Store(Protocol):
    """Where an actor keeps its checkpoints; it may be read by another process, on another machine."""

    def save(self, tree: Any, number: int) -> None:
        """Writes a checkpoint, whole or not at all."""
        ...

    def latest(self) -> tuple[int, Any] | None:
        """Number and tree of the newest checkpoint that can be read; None if there is none."""
        ...

    def load(self, number: int) -> Any:
        """The tree of one checkpoint."""
        ...

    def forget_after(self, number: int) -> None:
        """Removes all checkpoints of higher numbers."""
        ...


class Log(Protocol):
    """Where an actor writes what happens to it and its players."""

    def write(self, event: str, *, level: str = "info", player: str | None = None, **fields: Any) -> None:
        """Adds one event."""
        ...


class Archive(Protocol):
    """Where an actor keeps what its players have published, bounded, for audits of privacy."""

    def add(self, sender: Hashable, listener: Hashable, message: Message) -> None:
        """Takes note that a message has arrived."""
        ...

    @property
    def batches(self) -> Any:
        """What is kept, for the supervisor."""
        ...

    def state(self) -> Any:
        """What is kept, as a tree for a checkpoint."""
        ...

    def load(self, state: Any) -> None:
        """Replaces all that is kept by a `state()`."""
        ...


def tell(log: Log | None, origin: str, event: str, **fields: Any) -> None:
    """Writes an event to a log, if there is one; what it cannot take goes to the process's own output."""
    if log is None:
        return
    try:
        log.write(event, **fields)
    except OSError as error:
        logging.getLogger(__name__).error("%s: %s, %s (%s)", origin, event, fields, error)


@compatible
@dataclass(frozen=True, eq=False)
class HostPlan:
    """What an actor is made from, and made anew from after a crash.

    Arguments:
        index: number of the actor in its run.
        blueprints_by_graph: for each graph of the run in turn, the blueprints of the actor's players, absent ones
            included.
        absent: for each graph, the absent players.
        homes: every player that these listen to or tell → number of its actor.
        positions: every player of `homes` and of the blueprints → its position in the graph's order.
        find: number of an actor → its handle; called in a thread.
        put: stores a large content once for all its listeners, and returns what travels in its place.
        restarted: whether the process was started again because the one before died. Such an actor plays at once,
            while one of a resumed run waits for the others.
        shared: whether this process sees the files that the supervisor has written where checkpoints go.
        rate: moves per second of each player's Poisson clock; None moves without pause.
        synchronous: whether it plays in rounds.
        pulls: whether some players of the game ask others, so that rounds have time for questions and answers.
        policy: after a failure of a model: `fail` ends the run, `skip` sets the player aside, `restart` goes on from
            its last checkpoint.
        restarts: times that a model is restarted.
        store: for checkpoints; None saves none.
        checkpoint_seconds: between checkpoints in asynchronous play.
        log: for what happens; None for nowhere.
        archive: makes what keeps publications; None keeps none.
        settled: called when all players have been built, where they read their data themselves.
        graph_index: number of the graph in force at the start.
        trusted: modules whose names the players may use, see `topology.trust`.
    """

    index: int
    blueprints_by_graph: Sequence[Sequence[Blueprint]]
    absent: Sequence[frozenset[Hashable]]
    homes: Mapping[Hashable, int]
    positions: Mapping[Hashable, int]
    find: Callable[[int], Any]
    put: Callable[[Any], Any]
    restarted: Callable[[], bool]
    rate: float | None = None
    synchronous: bool = False
    pulls: bool = False
    policy: Literal["fail", "skip", "restart"] = "fail"
    restarts: int = 3
    store: Store | None = None
    checkpoint_seconds: float = 10.0
    log: Log | None = None
    archive: Callable[[], Archive] | None = None
    settled: Callable[[], None] | None = None
    shared: Callable[[], bool] = lambda: True
    graph_index: int = 0
    trusted: tuple[str, ...] = ()

    def tell(self, event: str, player: Hashable = None, *, level: str = "info", **fields: Any) -> None:
        """Writes to the log what happens to the actor, or to one of its players.

        A full disk ends no play: a line that the log cannot take goes to the process's own output.
        """
        name = None if player is None else str(player)
        tell(self.log, f"actor {self.index}", event, level=level, player=name, actor=self.index, **fields)


@dataclass(frozen=True)
class Failure:
    """The failure of a model, as plain values for reports and checkpoints.

    Arguments:
        player: its name.
        move: the number of the move.
        cause: what it raised.
        trace: the traceback, as text.
        plugin: the plug-in that failed; None if it was the model.
    """

    player: str
    move: int
    cause: str
    trace: str
    plugin: str | None = None

    @staticmethod
    def of(error: ModelError) -> "Failure":
        """The failure that an error tells of."""
        origin = error.__cause__ or error
        # without columns, for which Python 3.11 would parse the source: its parser fails where two threads use it
        frames = [(f.f_code.co_filename, n, f.f_code.co_name, None) for f, n in traceback.walk_tb(origin.__traceback__)]
        trace = traceback.format_list(frames) + traceback.format_exception_only(origin)
        plugin = error.plugin if isinstance(error, PluginError) else None
        return Failure(error.player, error.move, error.cause, "Traceback:\n" + "".join(trace), plugin)

    @property
    def error(self) -> ModelError:
        """The error to raise, with the traceback as a note."""
        where = self.player, self.move, self.cause
        error = ModelError(*where) if self.plugin is None else PluginError(*where, self.plugin)
        error.add_note(self.trace)
        return error


@compatible
@dataclass(frozen=True, eq=False)
class Report:
    """What the supervisor reads of an actor at one moment.

    Arguments:
        process: number of its process.
        incarnation: times that it has been restored from a checkpoint.
        graph_index: number of the graph that its players are on.
        players: those that are there, in order.
        superseded: messages replaced by newer ones before they could be sent.
        unreachable: messages that could not be delivered, because the neighbour's actor was away.
        failure: what ended its play, or None.
        aside: players set aside after a failure.
        restarted: times that a model was restarted.
    """

    process: int
    incarnation: int
    graph_index: int
    players: Sequence[PlayerView]
    superseded: int
    unreachable: int
    failure: Failure | None = None
    aside: Mapping[Hashable, Failure] = field(default_factory=dict)
    restarted: int = 0
