"""The errors that end a run on a Ray cluster."""

from collections.abc import Hashable, Sequence

from ....topology._support.phrases import abridged

CHECK_CLUSTER = (
    "on a cluster, leave CPUs free for restarts, and let all nodes reach each other on the ports that Ray uses, see "
    "docs/explanation/limits.md#securing-a-cluster"
)
"""The advice for actors that are silent."""


class LoopbackError(ValueError):
    """This version of Ray cannot be restricted to the loopback interface.

    Unlike with `StartError`, nothing has been started.
    """


class TooLargeError(ValueError):
    """A run needs more CPUs, GPUs, memory or processes than the cluster can provide, or labels that no node has.

    Unlike with `StartError`, no actor has been started.
    """


class StartError(RuntimeError):
    """A player's actor or a data-reading task timed out or died while starting.

    Unlike with `ModelError`, no model has been called yet.
    """


class ShortageError(TooLargeError):
    """The cluster can never provide a resource or a label that a run requests."""


class PlayerLostError(RuntimeError):
    """A player's process died during the run, and restarts were disabled or used up.

    Unlike with `ModelError`, the model raised no exception. The usual cause is lack of memory.
    """


class StallError(RuntimeError):
    """A player did not move or answer within the timeout `patience`.

    Unlike with `PlayerLostError`, the player's process is alive or is being restarted.
    """


class StoreError(RuntimeError):
    """An actor could not save a checkpoint, or could not read the one to roll back to.

    `StorageError`, in contrast, means that the storage is not accessible at all.
    """


def named(players: Sequence[Hashable]) -> str:
    """Lists at most ten players for an error message."""
    return f"player {abridged(list(map(str, players)), 10)}" if players else "a player"
