"""The errors that end a run on a Ray cluster."""

from collections.abc import Hashable, Sequence

from ....topology.old_names import forward_moved_names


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


def named(players: Sequence[Hashable]) -> str:
    """The first ten players of some, for a message."""
    shown = ", ".join(map(str, players[:10])) + (", …" if len(players) > 10 else "")
    return f"player {shown}" if players else "a player"


forward_moved_names(__name__)
