"""The interface of an exchange method."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray

from ...topology._support.reprs import short_repr
from ...topology._support.values.arrays import Mask

type Vector = NDArray[np.floating[Any]]
"""All parameters of a model in one array, `[d]`."""

type Arrays = Mapping[str, NDArray[Any]]
"""The content of a message that a method has composed, as arrays by name."""

PARAMETERS, NUMBER = "<parameters>", "<number>"
"""The names of the variables of a message, under which an attack finds them."""


@dataclass(frozen=True, eq=False)
class ExchangeContext:
    """The information from which an exchange method computes a player's new parameters. Its arrays are read-only.

    Arguments:
        player: the name of the player, or of the server.
        move: the number of the move.
        own: the parameters after the player's last local training, `[d]`. For a server, they are the global model.
        self_weight: the weight of `own`. It is α_ii, plus the weights of the neighbours that have sent nothing new. For
            a peer, it and `weights` sum to 1. On a changing graph, both are those of the graph of the previous move.
        received: the newest parameters of each sender, `[d]`. It has only valid messages that no earlier move has used.
        weights: the weight α_ij of each sender of a new message. For a server, it is the sender's number of private
            rows, or of labelled rows if the players train a personal network.
        numbers: the number that came with each message, if the method has a method `send`.
        rng: a random generator that depends only on the seed, the player and the move.
        arrays: the new messages that hold named arrays, by sender. These senders are not in `received`.
        buffers: a mask of the entries that are buffers and not trainable parameters, `[d]`, such as the running
            variances of batch normalisation. A method should only average them, because an extrapolated variance can
            be negative. The default is a scalar False.
    """

    player: Hashable
    move: int
    own: Vector
    self_weight: float
    received: Mapping[Hashable, Vector]
    weights: Mapping[Hashable, float]
    numbers: Mapping[Hashable, float]
    rng: np.random.Generator
    arrays: Mapping[Hashable, Arrays] = field(default_factory=dict)
    buffers: Mask = field(default_factory=lambda: np.zeros((), bool))

    __repr__ = short_repr


class ExchangeMethod(Protocol):
    """Merges received parameters into a player's own. Any function of an `ExchangeContext` is an exchange method.

    Each player has its own copy of a method. The following members are optional:

    - `send(parameters, receivers)` returns the message of each receiver that is to get one. A message is a mapping from
      names to arrays of any numeric types and shapes, or a pair of an array, which is sent in the precision of the
      model, and a number. Without `send`, every receiver gets the parameters themselves.
    - `accepts_message(arrays, d)` returns whether the method can use a message. If it returns False or raises an
      exception, the message is rejected. It must not change the method, because it may run during a move.
    - `sends_vectors` is True if `send` returns a pair with an array `[d]` for every receiver. Other messages are then
      rejected, a simulated clock knows the sizes in advance, and `Exchange.bits` applies.
    - `needs_full_precision` is True if `Exchange.bits` is to be refused.
    - `needs_tree` is True if messages are to travel only along a spanning tree of the graph.
    - `fan_out` is the default of `Gossip.fan_out`.
    - `reciprocal` is True if each receiver is asked for a message in return. It merges its new messages at once, and
      answers with the result of `send`. Such a method sends nothing before the first move.
    - `gain` is a factor of the learning rate, which is read after each merge.
    - `skips_offline` is True if nothing is to be sent to players that a simulated network has taken offline.
    - `server` is True if the method runs on a server, to which all players send their parameters. In each round, the
      server then sends its result to the share `fraction` of the players, by default to all.

    Receivers reject values that are not finite, more than 4,096 arrays, and more bytes than 64 vectors of parameters
    plus 1 MiB.
    """

    def __call__(self, context: ExchangeContext, /) -> Vector:
        """Returns the merged parameters, `[d]`, from which the player's next local training starts."""
        ...


def sends_any_arrays(method: object) -> bool:
    """Returns whether only the method's `send` determines who gets a message, and which arrays it holds."""
    has_fixed_messages = getattr(method, "server", False) or getattr(method, "sends_vectors", False)
    return hasattr(method, "send") and not has_fixed_messages


def is_reciprocal(method: object) -> bool:
    """Returns whether the receivers of a method's messages are asked for a message in return."""
    return hasattr(method, "send") and bool(getattr(method, "reciprocal", False))
