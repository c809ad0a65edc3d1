"""The interface of an exchange method."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from typing import Any, Protocol, TypeAlias

import numpy as np
from numpy.typing import NDArray

Vector: TypeAlias = NDArray[np.floating[Any]]
"""All parameters of a model in one array, `[d]`."""

PARAMETERS, NUMBER = "<parameters>", "<number>"
"""The names of the variables of a message, under which an attack finds them."""


@dataclass(frozen=True, eq=False)
class ExchangeContext:
    """The information from which an exchange method computes a player's new parameters. Its arrays are read-only.

    Arguments:
        player: the name of the player, or of the server.
        move: the number of the move.
        own: the parameters after the player's last local training, `[d]`. For a server, they are the global model.
        self_weight: the weight of `own`. It is α_ii, plus the weights of the neighbours that have sent nothing new.
        received: the newest parameters of each sender, `[d]`. It has only valid messages that no earlier move has used.
        weights: the weight α_ij of each sender in `received`. For a server, it is the sender's number of private rows,
            or of labelled rows if the players train a personal network.
        numbers: the number that came with each message, if the method has a method `send`.
        rng: a random generator that depends only on the seed, the player and the move.
    """

    player: Hashable
    move: int
    own: Vector
    self_weight: float
    received: Mapping[Hashable, Vector]
    weights: Mapping[Hashable, float]
    numbers: Mapping[Hashable, float]
    rng: np.random.Generator


class ExchangeMethod(Protocol):
    """Merges received parameters into a player's own. Any function of an `ExchangeContext` is an exchange method.

    Each player has its own copy of a method. The following members are optional:

    - `send(parameters, receivers)` returns a pair of an array `[d]` and a number for each receiver. Without it, every
      receiver gets the parameters themselves.
    - `fan_out` is the default of `Gossip.fan_out`.
    - `gain` is a factor of the learning rate, which is read after each merge.
    - `skips_offline` is True if nothing is to be sent to players that a simulated network has taken offline.
    - `server` is True if the method runs on a server, to which all players send their parameters. In each round, the
      server then sends its result to the share `fraction` of the players, by default to all.
    """

    def __call__(self, context: ExchangeContext, /) -> Vector:
        """Returns the merged parameters, `[d]`, from which the player's next local training starts."""
        ...
