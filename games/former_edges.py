"""Weights of messages that arrive along an edge that has since been removed from the graph.

Such a message is used once, in the receiver's next move, with the last weight that its edge had. The players follow
this rule, and so does the replay of a run. If play is in synchronous rounds and the graphs share no edge, the rule
gives the update μ(t + 1) = D(t) μ̂ + W(t) μ(t), where t is the time at which the messages were sent.
"""

from collections.abc import Container, Hashable, Mapping
from itertools import islice
from typing import Any, TypeVar

import numpy as np

T = TypeVar("T")

MOST_FORMER = 128
"""The maximum number of former peers that a player remembers, not counting its peers in the previous graph.

The limit bounds the cost of a move.
"""


def former_peers(
    former: Mapping[Hashable, T], before: Mapping[Hashable, T], now: Container[Hashable], absent: Container[Hashable]
) -> dict[Hashable, T]:
    """Returns the peers that a player had in earlier graphs but does not have in the new graph, most recent first.

    The result includes such peers from the previous graph, and at most 128 (`MOST_FORMER`) peers from graphs before it.
    Besides its current senders, a player therefore accepts messages from the senders of the previous graph, and from at
    most 128 earlier senders.

    Arguments:
        former: the result of this function for the previous graph.
        before: the peers in the previous graph, each with a value such as its weight.
        now: the peers in the new graph.
        absent: the players that are absent from the new graph. Their messages are discarded.

    >>> former_peers({"a": 0.2, "b": 0.3}, {"c": 0.7}, now={"b"}, absent=())
    {'c': 0.7, 'a': 0.2}
    """
    peers = (*before.items(), *islice(former.items(), MOST_FORMER))
    return {peer: value for peer, value in peers if peer not in now and peer not in absent}


def weights_with_former(own: Any, former_own: Any, received: Any) -> tuple[Any, Any]:
    """Computes the training weights for a move that uses messages from edges that have since been removed.

    Returns the weight of the private rows, and the factor by which the weights of all messages are multiplied.

    The private rows get the smallest self-weight of the graphs involved. If the weights of the old and new edges
    together exceed the remaining weight, they are scaled down. A change of the graph therefore never reduces the weight
    of the private rows below that self-weight.

    Arguments:
        own: α_ii in the current graph.
        former_own: the smallest α_ii among the earlier graphs whose edges are used.
        received: the sum of α over the old and new edges whose messages are used. The sum must be above 0.

    >>> [float(value) for value in weights_with_former(0.3, 0.3, 1.4)]
    [0.3, 0.5]
    """
    own = np.minimum(own, former_own)
    return own, np.minimum(1.0, (1 - own) / received)
