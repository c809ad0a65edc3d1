"""How a run on a cluster ends before its time, and how it is set back."""

import re
from collections.abc import Hashable, Sequence


class LoopbackError(ValueError):
    """This version of Ray has no switch that keeps it on loopback.

    Not `StartError`: nothing has been started.
    """


class TooLargeError(ValueError):
    """A run needs more memory, or more processes, than this machine or cluster has room for.

    Not `StartError`: no actor has been started.
    """


class StartError(RuntimeError):
    """The players' actors, or the tasks that read their data, did not start in time, or died while starting.

    Not `ModelError`: no model was asked to do anything yet.
    """


class PlayerLostError(RuntimeError):
    """A player's process died during the run, and was not to be restarted, or not as often.

    Not `ModelError`: its model did not raise, the process ended. Memory is the usual cause.
    """


class StallError(RuntimeError):
    """A player has not moved, or not answered, for as long as `patience` allows.

    Not `PlayerLostError`: its process lives, or is being restarted.
    """


class StoreError(RuntimeError):
    """An actor could not save a checkpoint, or read the one that it is to go back to.

    Not `StorageError`, which tells of a storage that cannot be had at all.
    """


class Rollback(Exception):
    """A process died in synchronous play: all actors go back to the last checkpoint.

    Not `PlayerLostError`: the run goes on.
    """


class Lost(Exception):
    """A call of an actor was lost. What becomes of that is up to the `FailurePolicy`.

    Not `PlayerLostError`, which tells the user that the run has ended over it.

    Arguments:
        index: number of the actor.
        error: what Ray said.
        lives: whether the process may live, so that the way to it alone was cut off.
        forever: whether the process is dead and will not be restarted.
    """

    def __init__(self, index: int, error: Exception, *, lives: bool = False, forever: bool = False) -> None:
        super().__init__(f"actor {index}: {error}")
        self.index, self.error, self.lives, self.forever = index, error, lives, forever


class Silent(Exception):
    """Actors have not answered for as long as patience allows; `indices` are their numbers.

    Not `TimeoutError`, which is an `OSError` and drops some of three to five arguments.
    """

    def __init__(self, *indices: int) -> None:
        super().__init__(*indices)
        self.indices = indices


_NODE = re.compile(r"\bip(?:=|: )([\w.:]+)")


def reason_of(error: Exception) -> str:
    """The last line of an error of Ray's, and the node that it happened on."""
    text = str(error).strip()
    node = _NODE.search(text)
    return text.splitlines()[-1].strip() + (f" (on node {node[1]})" if node else "")


def named(players: Sequence[Hashable]) -> str:
    """The first ten players of some, for a message."""
    shown = ", ".join(map(str, players[:10])) + (", …" if len(players) > 10 else "")
    return f"player {shown}" if players else "a player"
