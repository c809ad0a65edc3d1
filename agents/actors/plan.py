"""The data that the driver and an actor exchange: the plan from which the actor is built, and its reports."""

import logging
import traceback
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, Protocol

import numpy as np
from numpy.typing import NDArray

from ..blueprint import Blueprint
from ..messages import Message
from ..metrics.views import PlayerView
from ..models.protocol import ModelError
from ..player_loops import LoopProgress
from ..plugins import PluginError


class Store(Protocol):
    """The storage for an actor's checkpoints. Another process may read it, possibly on another machine."""

    def save(self, tree: Any, number: int) -> None:
        """Writes a checkpoint atomically."""
        ...

    def latest(self) -> tuple[int, Any] | None:
        """Returns the number and the contents of the newest readable checkpoint, or None if there is none."""
        ...

    def load(self, number: int) -> Any:
        """Returns the contents of the checkpoint with the given number."""
        ...

    def forget_after(self, number: int) -> None:
        """Removes all checkpoints whose number is greater than `number`."""
        ...


class Log(Protocol):
    """The event log of an actor and its players."""

    def write(self, event: str, *, level: str = "info", player: str | None = None, **fields: Any) -> None:
        """Adds one event to the log."""
        ...


class Archive(Protocol):
    """A bounded record of the messages that an actor's players have sent, for privacy audits."""

    def add(self, sender: Hashable, listener: Hashable, message: Message) -> None:
        """Records a delivered message."""
        ...

    @property
    def batches(self) -> Any:
        """The recorded messages, which the driver collects."""
        ...

    def state(self) -> Any:
        """Returns the recorded messages in a form that a checkpoint can store."""
        ...

    def load(self, state: Any) -> None:
        """Replaces the recorded messages with the messages in a result of `state()`."""
        ...


def tell(log: Log | None, origin: str, event: str, **fields: Any) -> None:
    """Writes an event to the log, if there is one. If writing fails, the event goes to Python's `logging`."""
    if log is None:
        return
    try:
        log.write(event, **fields)
    except OSError as error:
        logging.getLogger(__name__).error("%s: %s, %s (%s)", origin, event, fields, error)


@dataclass(frozen=True, eq=False)
class HostPlan:
    """The settings from which an actor is built, and rebuilt after a crash.

    Arguments:
        index: the index of the actor in its run.
        blueprints_by_graph: the blueprints of the actor's players, for each graph of the run. Absent players are
            included.
        absent: the absent players, for each graph.
        homes: maps a player to the index of the actor that hosts it. It covers this actor's players, and every player
            that exchanges messages with them.
        positions: each player's position in the graph's order. It covers every player in `homes` and in the blueprints.
        find: a function that returns the handle of the actor with a given index. It is called in a thread.
        put: a function that stores a large payload once for all its receivers, and returns a reference to the payload.
        restarted: a function that returns whether this process replaces a process that died. A replacement starts to
            play at once, whereas an actor of a resumed run waits for the other actors.
        shared: a function that returns whether this process can see the files that the driver wrote to the checkpoint
            location.
        rate: the rate of each player's Poisson clock, in moves per second; None to move without pauses.
        synchronous: whether the actor plays in rounds.
        pulls: whether any player of the game requests messages (pull gossip). Each round then needs phases for requests
            and replies.
        policy: the response to a model failure. `fail` ends the run, `skip` sets the player aside, and `restart` rolls
            it back to its last checkpoint.
        restarts: the maximum number of model restarts in this actor.
        store: the storage for checkpoints; None to save none.
        checkpoint_seconds: the interval between checkpoints in asynchronous play.
        log: the event log; None to log nothing.
        archive: a function that creates the archive of sent messages. If None, messages are not recorded.
        settled: a function that is called after players have been built. It releases the data that the `source` of
            their blueprints has cached.
        graph_index: the index of the initial graph.
        trusted: the modules from which the players may load names; see `topology.trust`.
        simulated: whether the actor plays in simulated time. The driver then decides which checkpoint it loads.
        moves: the number of moves after which each player stops in asynchronous play. Other players never stop.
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
    simulated: bool = False
    moves: Mapping[Hashable, float] = field(default_factory=dict)

    def tell(self, event: str, player: Hashable = None, *, level: str = "info", **fields: Any) -> None:
        """Logs an event of the actor or of one of its players.

        A full disk does not end the run: if an event cannot be written, it goes to Python's `logging`.

        Every entry has the fields `time`, `level`, `event`, `player`, and `actor`, which is the number of the actor.
        The field `player` is null if the event concerns the whole actor.

        When an actor starts without a checkpoint, it logs `begun` with the number of its `players` and its `process`
        ID. When it starts from a checkpoint, it logs `restored` with the fields `checkpoint`, `incarnation` and
        `process`. It logs `stopped` when play stops, and the field `saved` is whether it then saved a checkpoint.

        The events `joined` and `left` report that a player joined or left the graph. The event `failed` reports the
        failure of a model, with the fields `move`, `cause`, `trace` and `policy`. The event `restarted` reports that
        one player was rolled back, with the fields `checkpoint` and `incarnation`.

        The event `checkpoint failed` has the field `cause`. For a periodic checkpoint it also has `attempt`, the number
        of consecutive failures, and `of`, the limit at which these failures end the run.
        """
        name = None if player is None else str(player)
        tell(self.log, f"actor {self.index}", event, level=level, player=name, actor=self.index, **fields)


@dataclass(frozen=True)
class Failure:
    """The failure of a model or a plug-in, as plain values for reports and checkpoints.

    Arguments:
        player: the name of the player.
        move: the number of the move.
        cause: a description of the exception.
        trace: the traceback, as text.
        plugin: the name of the plug-in that failed, or None if the model failed.
    """

    player: str
    move: int
    cause: str
    trace: str
    plugin: str | None = None

    @staticmethod
    def of(error: ModelError) -> Failure:
        """Converts an error into a `Failure`."""
        origin = error.__cause__ or error
        trace = traceback.format_tb(origin.__traceback__) + traceback.format_exception_only(origin)
        plugin = error.plugin if isinstance(error, PluginError) else None
        return Failure(error.player, error.move, error.cause, "Traceback:\n" + "".join(trace), plugin)

    @property
    def error(self) -> ModelError:
        """This failure as a `ModelError` or a `PluginError`, with the original traceback attached as a note."""
        where = self.player, self.move, self.cause
        error = ModelError(*where) if self.plugin is None else PluginError(*where, self.plugin)
        error.add_note(self.trace)
        return error


@dataclass(frozen=True, eq=False)
class Report:
    """A snapshot of an actor, which the driver reads.

    Arguments:
        process: the id of the actor's process.
        incarnation: the number of times that the actor has been restored from a checkpoint.
        graph_index: the index of the actor's current graph.
        players: a `PlayerView` (a snapshot) of each player that is present, in order, stored as a `ViewTable`.
        superseded: the number of queued messages that were replaced by a newer message before they could be sent.
        unreachable: the number of messages that were not delivered because the receiver's actor was unreachable.
        failure: the failure that ended play in this actor, or None.
        aside: maps each player that was taken out of play after a failure to that failure.
        restarted: the number of model restarts.
        positions: the position of each of `players` in the graph's order.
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
    positions: NDArray[np.int64] = field(default_factory=lambda: np.empty(0, np.int64))


class Pulse(NamedTuple):
    """What an actor is doing.

    Arguments:
        busy: the players whose call is running. There are several if their models are batched.
        seconds: the time since a call last began or ended, or since the actor last waited for a player's clock.
        loop: how many players have finished the latest move or evaluation.
    """

    busy: Sequence[Hashable]
    seconds: float
    loop: LoopProgress | None
